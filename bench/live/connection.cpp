#include "bench/live/connection.hpp"

#include <cstdio>

#include "bench/live/dialects.hpp"

namespace weir::bench::live {
namespace {

constexpr std::string_view kStatusLine = "HTTP/1.1 ";
constexpr std::size_t kStatusSize = kStatusLine.size() + 3;
/// Enough for a problem's title and detail.
constexpr std::size_t kErrorSizeMax = 400;

}  // namespace

void count_error(std::uint64_t& errors, std::string_view text) {
  if (errors++ == 0) { std::fprintf(stderr, "live_bench: %s\n", std::string{text.substr(0, kErrorSizeMax)}.c_str()); }
}

void Connection::open(std::uint16_t port, Poller* poller) {
  close();
  socket_.emplace(connect_to(port), poller, this, target_.tls.get());
  port_ = port;
  state_ = State::connecting;
}

void Connection::close() {
  state_ = State::closed;
  socket_.reset();
  input_.clear();
  fragments_.clear();
  unparsed.clear();
}

void Connection::serve(std::span<char> buffer) {
  if (state_ == State::connecting ? handshake() : receive(buffer)) {
    socket_->flush();
  } else {
    listener_.on_error("a connection was lost");
    close();
  }
}

void Connection::send(std::string_view message) {
  if (state_ == State::websocket) {
    append_frame(socket_->output(), Sender::client, target_.dialect.traits().opcode, message);
  } else {
    socket_->output() += message;
  }
}

bool Connection::handshake() {
  if (const auto result = socket_->handshake(); result != Socket::Handshake::done) {
    return result == Socket::Handshake::pending;
  }
  if (!number_ && target_.dialect.traits().publishes_over_http) {
    state_ = State::http;
    return true;
  }
  state_ = State::upgrading;
  send(target_.dialect.upgrade_request(*this) + "Host: 127.0.0.1:" + std::to_string(port_) +
       "\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
       "Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\n\r\n");
  return true;
}

bool Connection::receive(std::span<char> buffer) {
  const auto bytes = socket_->read(buffer);
  if (!bytes) { return false; }
  read_at_ = Clock::now();
  consume(input_, *bytes, [&](std::string_view input) { return parse(input); });
  return true;
}

std::size_t Connection::parse(std::string_view input) {
  if (state_ == State::http) { return parse_statuses(input); }
  std::string_view rest = input;
  if (state_ == State::upgrading) { rest.remove_prefix(parse_upgrade(input)); }
  if (state_ == State::websocket) {
    while (const auto frame = take_frame(rest)) { handle(*frame); }
  }
  return input.size() - rest.size();
}

std::size_t Connection::parse_upgrade(std::string_view input) {
  const std::size_t end = input.find(kEndOfHead);
  if (end == std::string_view::npos) { return 0; }
  if (!input.starts_with("HTTP/1.1 101")) {
    listener_.on_error(input);
    return input.size();
  }
  state_ = State::websocket;
  target_.dialect.greet(*this);
  const Workload& workload = target_.workload;
  for (std::size_t s = number_.value_or(workload.subscriptions); s < workload.subscriptions;
       s += workload.connections) {
    target_.dialect.subscribe(*this, s);
  }
  return end + kEndOfHead.size();
}

std::size_t Connection::parse_statuses(std::string_view input) {
  std::size_t used = 0;
  while (true) {
    const std::size_t at = input.find(kStatusLine, used);
    if (at == std::string_view::npos || input.size() - at < kStatusSize) { return used; }
    if (input[at + kStatusLine.size()] == '2') {
      listener_.on_confirmation(*this);
    } else {
      listener_.on_error(input.substr(at, kStatusSize));
    }
    used = at + kStatusSize;
  }
}

// §5.4: control frames may come between the fragments of a message.
void Connection::handle(const WsFrame& frame) {
  if (frame.opcode == Opcode::pong) { return; }
  if (frame.opcode == Opcode::ping) {
    append_frame(socket_->output(), Sender::client, Opcode::pong, frame.payload);
  } else if (frame.opcode == Opcode::close) {
    const std::string_view reason = frame.payload.size() > 2 ? frame.payload.substr(2) : "no reason";
    listener_.on_error(std::string{"the server closes a connection: "}.append(reason));
  } else if (frame.is_final && fragments_.empty()) {
    target_.dialect.interpret(*this, frame.payload);
  } else {
    fragments_ += frame.payload;
    if (!frame.is_final) { return; }
    target_.dialect.interpret(*this, fragments_);
    fragments_.clear();
  }
}

}  // namespace weir::bench::live
