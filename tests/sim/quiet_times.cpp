#include "tests/sim/quiet_times.hpp"

#include <algorithm>
#include <string>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {

void add_quiet_times(World& world, Dice dice, std::uint64_t quiet_ms) {
  const auto faults_ms = static_cast<std::uint32_t>(world.settings.faults_us / kMillisecond);
  for (std::uint32_t left = dice.between(1, 4); left > 0; --left) {
    world.timeline.after(dice.between(0, faults_ms) * kMillisecond, [&world, quiet_ms] {
      // A glitch would last all that time, and nodes would be right to follow it.
      if (std::ranges::any_of(world.nodes, [](const auto& node) { return node->clock().has_glitch(); })) { return; }
      const std::uint64_t true_ms = kWallStartMs + (world.timeline.now_us() / kMillisecond);
      const std::uint64_t offset_ms = std::max(world.checkers->model.time_ms(), true_ms) - true_ms + quiet_ms;
      world.history.say([quiet_ms] { return std::to_string(quiet_ms) + " ms pass at once"; });
      for (const auto& node : world.nodes) { node->clock().suspend_until(static_cast<std::int64_t>(offset_ms)); }
    });
  }
}

}  // namespace weir::sim
