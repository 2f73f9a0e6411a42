// Decides when a WebSocket client gets a ping, and when it is dropped (docs/api/websocket.md#pings). A client only sees
// a ping once it has worked through all before it, and megabytes may wait in sockets. So pings also travel within a
// backlog, and each pong shows progress. Pure: no thread rule.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/service/limits.hpp"

namespace weir::broker::http {

class Liveness {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Action : std::uint8_t {
    none = 1,
    ping = 2,          ///< the caller sends one now
    drop_silent = 3,   ///< it has not responded to a ping
    drop_stalled = 4,  ///< it has stopped reading
  };
  struct Socket {
    std::optional<Clock::time_point> full_since = {};  ///< it has taken no byte since then
    bool is_read = true;                               ///< false: the broker pauses, and so would not see a pong
    bool holds_keys = false;                           ///< then a full socket does not give a silent client more time
  };

  /// The distance between the pings in a backlog, about 30 small events at first. It grows for a quick client.
  static constexpr std::size_t kSpacingBytesMin = std::size_t{8} << 10U;
  static constexpr std::size_t kSpacingBytesMax = std::size_t{128} << 10U;

  explicit Liveness(Clock::time_point now) : heard_at_(now), ponged_at_(now), pinged_at_(now) {}

  /// Anything has arrived from the client.
  void heard(Clock::time_point now);
  void ponged(Clock::time_point now, const HttpLimits& limits);
  /// Returns whole `frames` as they are, or a copy in `buffer` with the pings that are due between them.
  [[nodiscard]] std::string_view with_pings(std::string_view frames, std::string& buffer);
  [[nodiscard]] Action check(Clock::time_point now, const HttpLimits& limits, Socket socket);
  /// Whether the closing handshake is overdue. The socket took the close frame at `sent_at`, but a backlog may lie
  /// before it: a client whose pongs show progress gets more time, up to the limit for a stalled write.
  [[nodiscard]] bool is_close_overdue(Clock::time_point now, const HttpLimits& limits, Clock::time_point sent_at) const;

 private:
  Clock::time_point heard_at_;
  Clock::time_point ponged_at_;  ///< for a ping that was open
  Clock::time_point pinged_at_;
  Clock::time_point unread_at_;                ///< when the broker last paused, though the client took what it was sent
  std::optional<Clock::time_point> asked_at_;  ///< the first ping that check() has asked for since `heard_at_`
  std::size_t open_pings_ = 0;
  std::size_t unpinged_bytes_ = 0;
  std::size_t spacing_bytes_ = kSpacingBytesMin;
};

}  // namespace weir::broker::http
