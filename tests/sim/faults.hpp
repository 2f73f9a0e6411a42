// The faults of a run's first phase, drawn from the seed: crashes, torn, stalled and failing writes, partitions,
// pauses, clock jumps, damaged packs, lost disks. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Faults {
 public:
  Faults(World& world, Dice dice);

  /// What it has drawn, like text_of_settings().
  [[nodiscard]] std::string text() const;

  void start() {
    schedule();
    schedule_upgrade();
  }
  /// Called for a new leader. Removes some before they have replicated anything to a majority, as in Figure 8.
  void elected(SimNode& node);
  /// Crashes some before a checkpoint has the merged pack, so that they go on to build the cuts.
  void cuts_overtaken(SimNode& node);
  /// Ends the first phase: every node runs, every cut is healed, every flush returns, and no more faults happen.
  void heal();

 private:
  void schedule();
  /// Nodes with an older release are upgraded one by one while faults happen.
  void schedule_upgrade();
  void upgrade_one();
  void strike();
  void strike_machine(SimNode& node, std::size_t kind);
  void crash(SimNode& node);
  /// Crashes the node in the middle of its next write.
  void crash_in_write(SimNode& node);
  /// Crashes the node while it saves a checkpoint, or receives or installs a snapshot.
  void crash_in_snapshot(SimNode& node);
  /// Crashes the node while it builds a pack, or soon after.
  void crash_in_build(SimNode& node);
  /// Simulates SIGTERM: the node hands leadership over, answers what is pending, and exits.
  void drain(SimNode& node);
  void start_again(SimNode& node, std::uint64_t delay_us);
  void crash_all();
  void crash_leader();
  void partition();
  void isolate(std::size_t node);
  /// Isolates the leader, with entries that it has appended but not replicated to a majority.
  void isolate_leader();
  void bridge();
  void cut_one_way();
  void jump_clock();
  void glitch_clocks();
  /// Flips a bit in one of the node's packs. Only one node has such a pack at a time.
  void damage_pack(SimNode& node);
  void wipe();
  [[nodiscard]] bool may_wipe(const SimNode& node) const;
  [[nodiscard]] SimNode* leader() const;
  [[nodiscard]] SimNode& some_node() { return *world_.nodes[dice_.below(world_.nodes.size())]; }
  void cut_both(std::size_t a, std::size_t b);

  World& world_;
  Dice dice_;
  std::uint32_t pause_max_ms_;         ///< between two faults; some runs have many faults, some quiet periods
  std::uint32_t short_reigns_of_ten_;  ///< how many of ten leaders are removed soon
  std::uint64_t next_glitch_us_ = 0;   ///< a paused node must not take two glitches for one that lasts
  bool healed_ = false;
};

}  // namespace weir::sim
