// One HTTP/1.1 connection to the bucket's server, with one exchange after the other. One thread at a time.
#pragma once

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "broker/s3/failure.hpp"
#include "broker/s3/signature.hpp"
#include "broker/s3/timed_stream.hpp"

namespace weir::broker::s3 {

class Connection {
 public:
  /// `trust` is null for plain HTTP.
  [[nodiscard]] Attempted<void> open(const Addresses& addresses, const tls::Context* trust, const std::string& host,
                                     CallTimer& timer);

  /// Sends the request and reads the head of its response. `timer` must live until the body has been read.
  [[nodiscard]] Attempted<ResponseHead> exchange(const Request& request, CallTimer& timer);
  /// Fills `room` with the next bytes of the body. Returns fewer only if the body ends.
  [[nodiscard]] Attempted<std::size_t> read_body(std::span<char> room);
  /// Reads the rest of a body that must be short.
  [[nodiscard]] Attempted<std::string> read_document();
  /// Whether the whole response has been read, and the server takes another request.
  [[nodiscard]] bool is_reusable() const;

 private:
  [[nodiscard]] TimedStream::Code read_head(const Request& request);
  [[nodiscard]] Attempted<std::size_t> read_counted(std::span<char> room);
  [[nodiscard]] Attempted<std::size_t> read_parsed(std::span<char> room);

  TimedStream stream_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::response_parser<boost::beast::http::buffer_body>> parser_;
  /// What is left of a body with a Content-Length. It bypasses the parser, which would copy it.
  std::optional<std::uint64_t> body_left_;
  bool is_intact_ = false;
};

}  // namespace weir::broker::s3
