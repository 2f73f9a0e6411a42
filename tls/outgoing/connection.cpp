#include "tls/outgoing/connection.hpp"

#include <algorithm>
#include <boost/beast/http/read.hpp>
#include <utility>

#include "tls/outgoing/loose_head.hpp"
#include "tls/tls_error.hpp"

namespace weir::outgoing {
namespace {

namespace beast_http = boost::beast::http;

/// Of the buffer, and so of a head and a trailer. Servers send long cookies and policies; Beast throws at 64 KiB.
constexpr std::uint32_t kHeadBytesMax = 60U << 10U;
/// A body up to this size is sent in one write with its head.
constexpr std::size_t kJoinedBodyBytesMax = std::size_t{64} << 10U;
constexpr unsigned kProxyAuthenticationRequired = 407;

std::unexpected<Error> failed_step(Fault fault, const std::string& step, const TimedStream::Code& code) {
  return std::unexpected(Error{fault, step + ": " + code.message()});
}

/// With a 5xx, the proxy says that it cannot reach the server now.
std::unexpected<Error> proxy_refusal(unsigned status) {
  const bool asks_for_password = status == kProxyAuthenticationRequired || status == 401;
  return std::unexpected(Error{status >= 500 ? Fault::connect : Fault::proxy,
                               "the proxy responds with the status " + std::to_string(status) +
                                   (asks_for_password ? "; check its user and password" : "")});
}

std::string proxy_header(const Proxy& proxy) {
  return proxy.authorization.empty() ? "" : "Proxy-Authorization: " + proxy.authorization + "\r\n";
}

/// A proxy forwards plain requests itself. Encrypted ones pass it in a tunnel.
bool is_forwarded(const Server& server) {
  return server.proxy && !server.trust;
}

std::string head_text(const Request& request, const Server& server) {
  std::string text = std::string(request.method) + ' ' + (is_forwarded(server) ? "http://" + server.authority : "") +
                     request.target + " HTTP/1.1\r\n";
  if (header_in(request.headers, "host").empty()) { text += "Host: " + server.authority + "\r\n"; }
  if (header_in(request.headers, "user-agent").empty()) { text += "User-Agent: weir\r\n"; }
  if (is_forwarded(server)) { text += proxy_header(*server.proxy); }
  for (const auto& [name, value] : request.headers) { text.append(name).append(": ").append(value).append("\r\n"); }
  if (request.method == "PUT" || request.method == "POST") {
    text += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
  }
  return text + "\r\n";
}

}  // namespace

Connection::Connection(const Server& server) : server_(server), buffer_(kHeadBytesMax) {
  // Beast reads as much as its buffer has room for.
  buffer_.reserve(kHeadBytesMax);
}

Connection::~Connection() {
  if (is_intact_) { stream_.say_goodbye(); }
}

Result<void> Connection::open(NameLookup& lookup, const Timer& timer) {
  if (auto connected = connect(lookup, timer); !connected) {
    if (server_.proxy) { connected.error().text.insert(0, "proxy " + server_.proxy->address.text() + ": "); }
    return connected;
  }
  if (!server_.trust) { return {}; }
  if (server_.proxy) {
    if (auto opened = open_tunnel(); !opened) { return opened; }
  }
  const auto code = stream_.encrypt(*server_.trust, server_.address.host);
  if (code) { return failed_step(tls::is_refusal(code) ? Fault::tls : Fault::connect, "TLS", code); }
  return {};
}

Result<void> Connection::connect(NameLookup& lookup, const Timer& timer) {
  const auto addresses = lookup.resolve(timer);
  if (!addresses) { return std::unexpected(addresses.error()); }
  Addresses failed;
  if (const auto code = stream_.connect(*addresses, failed)) {
    return failed_step(Fault::connect, "cannot connect", code);
  }
  if (!failed.empty()) { lookup.avoid(std::move(failed)); }
  return {};
}

Result<void> Connection::open_tunnel() {
  const std::string to = server_.address.text();
  auto code = stream_.write("CONNECT " + to + " HTTP/1.1\r\nHost: " + to + "\r\nUser-Agent: weir\r\n" +
                            proxy_header(*server_.proxy) + "\r\n");
  if (!code) { code = read_head("CONNECT"); }
  if (code) { return failed_step(Fault::connect, "no response from the proxy", code); }
  if (const unsigned status = parser_->get().result_int(); status >= 300) { return proxy_refusal(status); }
  // These bytes would pass for the server's, without having been encrypted by it.
  if (buffer_.size() > 0) { return std::unexpected(Error{Fault::proxy, "the proxy sends data in place of a tunnel"}); }
  return {};
}

Result<Head> Connection::exchange(const Request& request) {
  is_intact_ = false;
  const auto unsent = send(request);
  std::optional<Head> untidy;
  // A server may respond and close before it has taken the body.
  if (const auto unread = request.needs_only_head ? read_any_head(request.method, untidy) : read_head(request.method)) {
    return unsent ? failed_step(Fault::exchange, "cannot send", unsent)
                  : failed_step(Fault::exchange, "no response", unread);
  }
  Head head = untidy.value_or(Head{.status = parser_->get().result_int()});
  head.is_early = unsent.failed();
  if (head.status == kProxyAuthenticationRequired && is_forwarded(server_)) { return proxy_refusal(head.status); }
  if (untidy) {
    body_left_ = 0;  // nobody knows where the body ends
    return head;
  }
  for (const auto& field : parser_->get()) {
    head.headers.emplace_back(std::string(field.name_string()), std::string(field.value()));
  }
  if (const auto length = parser_->content_length()) { head.content_length = *length; }
  body_left_ = parser_->is_done() ? 0 : head.content_length;
  is_intact_ = !unsent;
  return head;
}

TimedStream::Code Connection::send(const Request& request) {
  std::string head = head_text(request, server_);
  if (request.body.size() <= kJoinedBodyBytesMax) { return stream_.write(head.append(request.body)); }
  const auto code = stream_.write(head);
  return code ? code : stream_.write(request.body);
}

void Connection::begin_response(std::string_view method) {
  parser_.emplace();
  parser_->header_limit(kHeadBytesMax);
  parser_->body_limit(UINT64_MAX);
  parser_->skip(method == "HEAD" || method == "CONNECT");
}

TimedStream::Code Connection::read_head(std::string_view method) {
  // RFC 9110 §15.2: interim responses may precede the final one. The timer bounds them.
  TimedStream::Code code;
  do {
    begin_response(method);
    beast_http::read_header(stream_, buffer_, *parser_, code);
  } while (!code && parser_->get().result_int() < 200);
  return code;
}

TimedStream::Code Connection::read_any_head(std::string_view method, std::optional<Head>& untidy) {
  TimedStream::Code code;
  while (!code) {
    auto loose = parse_loose_head({static_cast<const char*>(buffer_.data().data()), buffer_.size()});
    const bool is_full = buffer_.size() == kHeadBytesMax;
    const bool is_complete = loose && loose->size > 0;
    if (loose && loose->head.status == 0) { return beast_http::error::bad_status; }
    if (!is_complete && !is_full) {
      buffer_.commit(stream_.read_into(buffer_.prepare(kHeadBytesMax - buffer_.size()), code));
    } else if (loose && loose->head.status >= 200) {
      begin_response(method);
      buffer_.consume(parser_->put(buffer_.data(), code));
      if (code || !parser_->is_header_done()) { untidy = std::move(loose->head); }
      return {};
    } else if (is_complete) {
      buffer_.consume(loose->size);  // an interim response
    } else {
      return beast_http::error::header_limit;
    }
  }
  return code;
}

Result<std::size_t> Connection::read_body(std::span<char> room) {
  auto bytes = body_left_ ? read_counted(room) : read_parsed(room);
  is_intact_ = is_intact_ && bytes.has_value();
  return bytes;
}

Result<std::size_t> Connection::read_counted(std::span<char> room) {
  const boost::asio::mutable_buffer wanted(room.data(), std::min<std::uint64_t>(room.size(), *body_left_));
  std::size_t filled = boost::asio::buffer_copy(wanted, buffer_.data());
  buffer_.consume(filled);
  while (filled < wanted.size()) {
    TimedStream::Code code;
    filled += stream_.read_into(wanted + filled, code);
    if (code) { return failed_step(Fault::exchange, "the response is incomplete", code); }
  }
  *body_left_ -= filled;
  return filled;
}

Result<std::size_t> Connection::read_parsed(std::span<char> room) {
  auto& body = parser_->get().body();
  body.data = room.data();
  body.size = room.size();
  TimedStream::Code code;
  if (!parser_->is_done()) { beast_http::read(stream_, buffer_, *parser_, code); }
  if (code && code != beast_http::error::need_buffer) {
    return failed_step(Fault::exchange, "the response is incomplete", code);
  }
  return room.size() - body.size;
}

bool Connection::is_reusable() const {
  if (!is_intact_ || buffer_.size() > 0 || !parser_->keep_alive()) { return false; }
  return body_left_ ? *body_left_ == 0 : parser_->is_done();
}

}  // namespace weir::outgoing
