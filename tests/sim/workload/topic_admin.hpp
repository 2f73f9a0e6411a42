// A client that now and then changes how long a topic retains events and remembers ids, gives it more
// partitions, removes it, or asks for a purge. It does not wait for the outcome. One thread.
#pragma once

#include <cstdint>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class TopicAdmin {
 public:
  TopicAdmin(World& world, Dice dice);

  /// Goes on while there are faults.
  void start();

 private:
  [[nodiscard]] wire::TopicChange draw_change();
  [[nodiscard]] wire::OmittedSettings draw_omitted(const wire::TopicSettings& settings);
  [[nodiscard]] wire::Setting draw_dedup(const std::string& topic);
  [[nodiscard]] wire::Setting draw_limit(std::uint32_t low, std::uint32_t high);

  World& world_;
  Dice dice_;
  std::uint32_t pause_max_ms_;
  std::uint32_t limits_of_ten_;                 ///< how many of ten limits are the topic's own
  std::uint32_t removals_of_ten_;               ///< how many of ten changes remove the topic
  std::uint64_t early_window_ms_;               ///< the only window below Level::packs
  std::vector<wire::TopicChange> conditional_;  ///< they are retried at random later times
};

}  // namespace weir::sim
