// One HTTP/1.1 connection to a server or through its proxy, with one exchange after the other. One thread at a time.
// Its Server must outlive it.
#pragma once

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "tls/outgoing/message.hpp"
#include "tls/outgoing/server.hpp"
#include "tls/outgoing/timed_stream.hpp"

namespace weir::outgoing {

class Connection {
 public:
  explicit Connection(const Server& server);
  ~Connection();

  /// The calls below use this timer, which must outlive them.
  void use(Timer& timer) { stream_.use(timer); }

  /// `lookup` is that of the proxy, if there is one.
  [[nodiscard]] Result<void> open(NameLookup& lookup, const Timer& timer);
  /// Sends the request and reads the head of its response.
  [[nodiscard]] Result<Head> exchange(const Request& request);
  /// Fills `room` with the next bytes of the body. Returns fewer only if the body ends.
  [[nodiscard]] Result<std::size_t> read_body(std::span<char> room);

  /// Whether the whole response has been read, and the server takes another request.
  [[nodiscard]] bool is_reusable() const;
  /// False if the server has closed the connection or sent something since the last response.
  [[nodiscard]] bool is_quiet() { return stream_.is_quiet(); }

 private:
  [[nodiscard]] Result<void> connect(NameLookup& lookup, const Timer& timer);
  [[nodiscard]] Result<void> open_tunnel();
  [[nodiscard]] TimedStream::Code send(const Request& request);
  void begin_response(std::string_view method);
  [[nodiscard]] TimedStream::Code read_head(std::string_view method);
  /// Like read_head(), but sets `untidy` if the head has a status and the parser refuses it.
  [[nodiscard]] TimedStream::Code read_any_head(std::string_view method, std::optional<Head>& untidy);
  [[nodiscard]] Result<std::size_t> read_counted(std::span<char> room);
  [[nodiscard]] Result<std::size_t> read_parsed(std::span<char> room);

  const Server& server_;
  TimedStream stream_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::response_parser<boost::beast::http::buffer_body>> parser_;
  /// What is left of a body with a Content-Length. It bypasses the parser, which would copy it.
  std::optional<std::uint64_t> body_left_;
  bool is_intact_ = false;
};

}  // namespace weir::outgoing
