// Compresses the body of one response, as Accept-Encoding asks (docs/api/reading.md#compression). Runs on the
// connection's net thread, which offloads the work.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <string>

#include "broker/http/connection/connection.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/message/response.hpp"
#include "values/compression/compressor.hpp"

namespace weir::broker::http {

class ResponseCoding {
 public:
  using Rest = values::Compressor::Rest;

  /// Adds its headers to `head`. Null: the body stays as it is, because the client accepts no coding, or this process
  /// compresses too many responses already.
  [[nodiscard]] static std::unique_ptr<ResponseCoding> begin(const Request& request, Response& head);

  explicit ResponseCoding(values::Compression compression);
  ~ResponseCoding();
  ResponseCoding(const ResponseCoding&) = delete;
  ResponseCoding& operator=(const ResponseCoding&) = delete;

  /// The next piece of the body.
  boost::asio::awaitable<std::string> encode(std::shared_ptr<Connection> connection, std::string text, Rest rest);

 private:
  std::unique_ptr<values::Compressor> compressor_;
};

}  // namespace weir::broker::http
