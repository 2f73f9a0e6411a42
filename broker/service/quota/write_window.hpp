// How many bytes of writes one connection may have in flight (docs/design/limits.md#who-waits). Writes leave in the
// order of their arrival, so whatever a connection sends beyond what keeps the log busy only delays everybody else.
// Reads no clock. Used on the connection's net thread.
#pragma once

#include <chrono>
#include <cstddef>

#include "wire/outcome.hpp"

namespace weir::broker {

class WriteWindow {
 public:
  using Clock = std::chrono::steady_clock;

  /// Half of a full append. Smaller appends would cost throughput.
  static constexpr std::size_t kBytesMin = std::size_t{512} << 10U;
  /// Enough to keep the log busy from one connection, also between continents.
  static constexpr std::size_t kBytesMax = std::size_t{16} << 20U;

  [[nodiscard]] bool is_full() const { return in_flight_ >= size_; }

  /// True: measure this write's latency. Small writes in a pipeline share a measurement, as the clock is not free.
  [[nodiscard]] bool sent(std::size_t bytes);
  /// The write has its response.
  void answered(std::size_t bytes);
  /// Likewise, and it was measured. One that took long narrows the window, and one that was fast widens it. A
  /// refusal may not have reached the disk, so its time does not count.
  void answered(std::size_t bytes, const wire::Outcome& outcome, Clock::time_point sent_at, Clock::time_point now);

 private:
  /// The fastest write must be measured again.
  [[nodiscard]] bool is_outdated(Clock::time_point now) const;
  /// A write that takes longer has waited in a queue that the pipeline does not need.
  [[nodiscard]] Clock::duration latency_max() const;

  std::size_t in_flight_ = 0;
  std::size_t used_ = 0;  ///< in flight after the last write: responses come in bursts, and then little is
  std::size_t sent_unmeasured_ = 0;
  std::size_t answered_unmeasured_ = 0;
  std::size_t size_ = kBytesMax;     ///< until the first response, nothing is known
  Clock::time_point measured_from_;  ///< writes that were sent earlier do not count
  Clock::duration fastest_{};        ///< of the writes that count; zero: none has its response yet
  bool is_next_first_ = false;       ///< the next measured response is for a write that had none ahead of it
};

}  // namespace weir::broker
