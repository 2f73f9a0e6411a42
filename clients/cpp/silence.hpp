// Tells a slow connection from a dead one. One thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace weir::client {

/// As a limit of silence: none, so only the deadline counts.
inline constexpr std::chrono::milliseconds kAnySilence = std::chrono::years(1);

/// A larger request may lie in a proxy's buffers for longer than a try may be silent: this takes 1.3 s at 100 kbit/s.
inline constexpr std::size_t kSmallRequestBytesMax = std::size_t{16} << 10U;

/// Notices that bytes of a TCP socket arrive or are acknowledged. It asks the kernel, so it also sees parts of
/// messages, and the end of an upload that was written long ago.
class ProgressWatch {
 public:
  using Clock = std::chrono::steady_clock;

  /// `interval`: how often the caller looks while it waits.
  explicit ProgressWatch(Clock::duration interval) : interval_(interval) {}

  /// Returns when bytes last moved, or up to an interval earlier; at first, when the watch began.
  Clock::time_point look(int socket);
  [[nodiscard]] Clock::time_point next_look() const { return looked_at_ + interval_; }

 private:
  Clock::duration interval_;
  Clock::time_point looked_at_ = Clock::now();
  Clock::time_point progress_at_ = looked_at_;
  std::uint64_t acknowledged_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;
};

/// How long a try may be silent. A proxy's buffers hide the progress of an upload, and full queues delay a handshake,
/// so it doubles after tries that have used it up.
class Patience {
 public:
  explicit Patience(std::chrono::milliseconds first) : first_(first), span_(first) {}

  [[nodiscard]] std::chrono::milliseconds span() const { return span_; }
  /// Call this when a try has failed.
  void note_failure(std::chrono::steady_clock::time_point began);
  /// Doubles the span if a try has failed since the last call, and took all of it.
  void lengthen();
  /// Returns to the first span if that would have been enough for a try that took so long.
  void reset_unless_needed(std::chrono::steady_clock::duration took) {
    if (std::chrono::floor<std::chrono::milliseconds>(took) < first_) { *this = Patience(first_); }
  }

 private:
  std::chrono::milliseconds first_;
  std::chrono::milliseconds span_;
  bool is_used_up_ = false;
};

}  // namespace weir::client
