// Writes an answer whose length is not known when it begins. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <string>
#include <utility>

#include "broker/http/connection/connection.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/message/response.hpp"

namespace weir::broker::http {

/// Frames the body in chunks for HTTP/1.1. For HTTP/1.0, closing the connection ends the body, and a reset shows
/// that it was cut short.
///
/// A chunked body never comes with `Connection: close`, for which Node's fetch() takes a cut as the end of the body.
class BodyWriter {
 public:
  BodyWriter(std::shared_ptr<Connection> connection, std::shared_ptr<const Request> request)
      : connection_(std::move(connection)),
        request_(std::move(request)),
        framing_(request_->version == Version::http_1_1 ? BodyFraming::chunked : BodyFraming::until_close) {
    if (framing_ == BodyFraming::until_close) { connection_->set_closing(Closing::reset); }
  }

  [[nodiscard]] std::string head(const Response& response) const {
    return head_text(response, framing_, framing_ == BodyFraming::chunked ? After::keep_alive : After::close,
                     *request_);
  }
  [[nodiscard]] std::string piece(std::string text) const {
    if (framing_ != BodyFraming::chunked || text.empty()) { return text; }
    std::string chunk;
    chunk.reserve(text.size() + 16);
    append_chunk(chunk, text);
    return chunk;
  }
  /// The last bytes of the response, which the caller must write. Without them, the connection is closed.
  [[nodiscard]] std::string end() const {
    if (framing_ != BodyFraming::chunked) {
      connection_->set_closing(Closing::orderly);
      return {};
    }
    connection_->note_stream_end();
    return request_->method == Method::head ? std::string{} : std::string(kLastChunk);
  }
  boost::asio::awaitable<bool> write(std::string bytes) { return connection_->write(std::move(bytes)); }

 private:
  std::shared_ptr<Connection> connection_;
  std::shared_ptr<const Request> request_;
  BodyFraming framing_;
};

}  // namespace weir::broker::http
