#include "broker/http/websocket/handshake.hpp"

#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <cstddef>
#include <utility>

#include "broker/http/message/request_id.hpp"
#include "raft/check.hpp"

namespace weir::broker::http {

namespace {

namespace beast = boost::beast;

/// Collects what Beast writes. Its stream takes kilobytes, so it lives only for the handshake.
struct Transcript {
  using executor_type = boost::asio::any_io_executor;

  [[nodiscard]] executor_type get_executor() const { return executor; }
  template <class Buffers>
  std::size_t write_some(const Buffers& buffers) {
    text += beast::buffers_to_string(buffers);
    return beast::buffer_bytes(buffers);
  }
  template <class Buffers>
  std::size_t write_some(const Buffers& buffers, beast::error_code& code) {
    code = {};
    return write_some(buffers);
  }
  template <class Buffers>
  std::size_t read_some(const Buffers& /*buffers*/) {
    return 0;
  }
  template <class Buffers>
  std::size_t read_some(const Buffers& /*buffers*/, beast::error_code& code) {
    code = boost::asio::error::eof;
    return 0;
  }

  executor_type executor;
  std::string text = {};
};

}  // namespace

std::string accept_websocket(const boost::asio::any_io_executor& executor, const Request& request,
                             std::string_view subprotocol, std::string_view extensions) {
  using beast::http::field;
  // Beast looks only at the first line of each header, where a client may spread a list over several.
  beast::http::request<beast::http::empty_body> plain(beast::http::verb::get, "/", 11);
  plain.set(field::host, "weir");
  plain.set(field::connection, "upgrade");
  plain.set(field::upgrade, "websocket");
  plain.set(field::sec_websocket_version, "13");
  plain.set(field::sec_websocket_key, std::string(request.field("sec-websocket-key").value_or("")));
  Transcript transcript{.executor = executor};
  beast::websocket::stream<Transcript&, false> stream(transcript);
  stream.set_option(beast::websocket::stream_base::decorator([&](beast::websocket::response_type& response) {
    if (const auto id = request_id(request)) { response.set(kRequestIdHeader, std::string(*id)); }
    if (!extensions.empty()) { response.set(field::sec_websocket_extensions, std::string(extensions)); }
    if (!subprotocol.empty()) { response.set(field::sec_websocket_protocol, std::string(subprotocol)); }
  }));
  beast::error_code code;
  stream.accept(plain, code);
  WEIR_CHECK(!code, code.value());
  return std::move(transcript.text);
}

}  // namespace weir::broker::http
