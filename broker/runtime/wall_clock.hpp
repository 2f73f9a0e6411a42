// The time of day. Only for `from=1h`, bounded replays, the limits of Kafka's timestamps, and what is said of claims
// whose lease has ended: what is stored depends on log time (docs/design/state.md).
#pragma once

#include <cstdint>

#include "broker/runtime/clock.hpp"

namespace weir::broker {

[[nodiscard]] inline std::uint64_t wall_clock_ms() {
  return SystemClock().wall_ms();
}

}  // namespace weir::broker
