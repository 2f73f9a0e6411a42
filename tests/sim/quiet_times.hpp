// Time that passes at once for all nodes, as if their machines had been suspended. So limits are reached that are
// longer than a run, some with requests in flight. One thread.
#pragma once

#include <cstdint>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

/// Kafka's producers are forgotten.
inline constexpr std::uint64_t kQuietDayMs = 25ULL * 60 * 60 * 1000;
/// The default window of ids ends some seconds later, for one id after the other.
inline constexpr std::uint64_t kQuietMinutesMs = 290'000;

/// A few times during the faults, so much time passes.
void add_quiet_times(World& world, Dice dice, std::uint64_t quiet_ms);

}  // namespace weir::sim
