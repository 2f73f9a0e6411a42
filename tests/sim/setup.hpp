// Draws the size of a run's cluster and the settings that all its nodes share, as its features ask, and describes them.
#pragma once

#include <cstddef>
#include <string>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

[[nodiscard]] std::size_t draw_founder_count(Dice& dice);
/// Returns the number of nodes that can be added later.
[[nodiscard]] std::size_t spare_count_of(std::size_t founder_count);
/// Call before the nodes start.
void draw_settings(World& world, Dice dice);
/// Those that differ from the defaults, each with a blank before it: " pack.after_ms=300".
[[nodiscard]] std::string text_of_settings(const World& world);

}  // namespace weir::sim
