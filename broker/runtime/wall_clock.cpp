#include "broker/runtime/wall_clock.hpp"

#include <algorithm>
#include <atomic>

#include "broker/runtime/clock.hpp"

namespace weir::broker {
namespace {

/// The cluster's time arrives in messages, which a thin link or a pause may delay by seconds.
constexpr std::uint64_t kClockTrustedWithinMs = 30'000;

/// The cluster's time less the steady clock, so that no jump of the wall clock moves it. 0 = not known.
std::atomic<std::uint64_t>& cluster_origin_ms() {
  static std::atomic<std::uint64_t> ms{0};
  return ms;
}

}  // namespace

std::uint64_t wall_clock_ms() {
  const SystemClock clock;
  const std::uint64_t own_ms = clock.wall_ms();
  const std::uint64_t origin_ms = cluster_origin_ms().load(std::memory_order_relaxed);
  if (origin_ms == 0) { return own_ms; }
  const std::uint64_t cluster_ms = origin_ms + (clock.steady_us() / 1000);
  return std::max(own_ms, cluster_ms) - std::min(own_ms, cluster_ms) > kClockTrustedWithinMs ? cluster_ms : own_ms;
}

void set_cluster_time(std::optional<std::uint64_t> ms) {
  cluster_origin_ms().store(ms ? *ms - (SystemClock().steady_us() / 1000) : 0, std::memory_order_relaxed);
}

}  // namespace weir::broker
