// One connection of the generator: TLS, the upgrade, frames and pings. Its dialect knows what the messages mean, and
// its listener counts them. It belongs to one thread at a time, and does not move.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "bench/frames.hpp"
#include "bench/live/socket.hpp"
#include "bench/live/workload.hpp"

namespace weir::bench::live {

class Connection;
class Dialect;

/// One read takes all that a socket usually holds.
inline constexpr std::size_t kReadBufferSize = std::size_t{256} << 10U;

/// What all connections of a generator share. It outlives them.
struct Target {
  const Workload& workload;
  const Dialect& dialect;
  /// Null without TLS.
  TlsContext tls;
};

class Listener {
 public:
  virtual ~Listener() = default;
  virtual void on_event(Connection& connection, const Stamp& stamp) = 0;
  /// The server has confirmed a subscription, or acknowledged an event.
  virtual void on_confirmation(Connection& connection) = 0;
  virtual void on_error(std::string_view text) = 0;
};

/// Counts errors, and prints the first.
void count_error(std::uint64_t& errors, std::string_view text);

class Connection {
 public:
  /// `number` is that of a subscriber's connection; the publisher has none.
  Connection(const Target& target, Listener& listener, std::optional<std::size_t> number)
      : target_(target), listener_(listener), number_(number) {}
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Begins to connect. `poller` may be null.
  void open(std::uint16_t port, Poller* poller);
  void close();
  /// Call when the socket is ready. Reads once, and sends what that calls for. A lost connection is an error.
  void serve(std::span<char> buffer);
  /// Queues a message, or an HTTP request if the connection is no WebSocket.
  void send(std::string_view message);

  [[nodiscard]] bool is_ready() const { return state_ == State::websocket || state_ == State::http; }
  /// Null while it is closed.
  [[nodiscard]] Socket* socket() { return socket_ ? &*socket_ : nullptr; }
  [[nodiscard]] Listener& listener() { return listener_; }
  [[nodiscard]] std::optional<std::size_t> number() const { return number_; }
  /// When the bytes that are being parsed were read.
  [[nodiscard]] Clock::time_point read_at() const { return read_at_; }

  /// For the dialect: where to resume. It outlasts close().
  std::string cursor;
  /// For a dialect whose messages span those of the WebSocket: the incomplete one.
  std::string unparsed;

 private:
  enum class State { closed, connecting, upgrading, websocket, http };

  [[nodiscard]] bool handshake();
  [[nodiscard]] bool receive(std::span<char> buffer);
  [[nodiscard]] std::size_t parse(std::string_view input);
  [[nodiscard]] std::size_t parse_upgrade(std::string_view input);
  [[nodiscard]] std::size_t parse_statuses(std::string_view input);
  void handle(const WsFrame& frame);

  const Target& target_;
  Listener& listener_;
  std::optional<std::size_t> number_;
  State state_ = State::closed;
  std::uint16_t port_ = 0;
  std::optional<Socket> socket_;
  Clock::time_point read_at_;
  std::string input_;
  std::string fragments_;
};

}  // namespace weir::bench::live
