// Checking the deadlines of 10,000 clients takes milliseconds, for which no event should wait. So a net thread's tick
// takes several turns.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace weir::broker {

/// Between the turns, the thread sleeps: the core may be waiting for its processor.
inline constexpr std::chrono::milliseconds kTickPause{1};

/// How many of the `clients` a turn checks, once the tick has `lasted` so long. If other work holds the tick up, it
/// checks the rest at once.
[[nodiscard]] constexpr std::size_t ticked_in_a_turn(std::size_t clients, std::chrono::nanoseconds lasted) {
  constexpr std::size_t kTurnsMax = 32;
  constexpr std::size_t kTickedMin = 128;
  constexpr std::chrono::milliseconds kSpreadMax{50};
  return lasted >= kSpreadMax ? clients : std::max(kTickedMin, 1 + (clients / kTurnsMax));
}

}  // namespace weir::broker
