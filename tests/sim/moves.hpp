// The life of a cluster whose members move, lose their disks, return to snapshots, and are replaced by nodes at the
// addresses of former ones. Their `peers` are often outdated. Besides the usual checks, after each step all members
// must become ready, CONFIG must have their addresses, and each must dial and reach exactly the others. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/script.hpp"

namespace weir::sim {

class Moves {
 public:
  struct Counts {
    std::size_t moves = 0;
    std::size_t reused_addresses = 0;
    std::size_t wipes = 0;
    std::size_t snapshots = 0;
    std::size_t replacements = 0;
  };

  explicit Moves(const Settings& settings);
  /// Returns the first violation; empty = there was none.
  [[nodiscard]] std::string run();
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  // --- the steps
  void step();
  void move(const std::vector<SimNode*>& nodes);
  void wipe(SimNode& node);
  void return_to_snapshot(SimNode& node);
  void replace(SimNode& node);

  // --- what they are made of
  /// A new one, or one that a node has given up. The node's own becomes free.
  void change_address(SimNode& node);
  void update_peers(SimNode& node);
  void change_members(broker::MemberAction action, const SimNode& node);
  void publish();

  // --- the checks
  void settle();
  /// Empty if the member is as it should be in the end.
  [[nodiscard]] std::string what_is_missing(SimNode& node);
  /// Runs until `missing` returns an empty text. If that takes too long, its text is the violation.
  void wait_until_none(const std::function<std::string()>& missing);

  /// Null if there is none.
  [[nodiscard]] SimNode* leader() const;
  [[nodiscard]] bool holds() const { return script_.world.checkers->verdict.holds(); }
  void fail(const std::string& what) { script_.world.checkers->verdict.fail("moves: " + what); }

  Dice dice_;
  Script script_;
  std::vector<SimNode*> members_;
  std::vector<SimNode*> spares_;  ///< they do not run
  std::vector<std::string> free_addresses_;
  std::size_t serial_ = 0;  ///< makes addresses and events differ
  Counts counts_;
};

}  // namespace weir::sim
