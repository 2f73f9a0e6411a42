// A reader that follows removals, and keeps the events that it was not told to drop. It resumes by cursor on any node,
// often after a pause in which a purge may end. Whenever it has caught up, it must hold what a new read would give,
// apart from what retention and compaction have taken. One thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "broker/core/node.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class RemovalFollower {
 public:
  RemovalFollower(World& world, Dice dice);

  /// Goes on until it has caught up after the faults.
  void start();

 private:
  void open(SimNode& node, std::uint64_t connection);
  void read(SimNode& node, std::uint64_t connection);
  void take(const broker::ReadBatch& batch);
  void drop(const broker::Retraction& retraction, raft::Index read_at);
  /// `recorded_from`: the entry that has raised the level.
  void compare(raft::Index read_at, raft::Index recorded_from);
  void fail(const std::string& what);

  World& world_;
  Dice dice_;
  broker::Selector selector_;
  broker::ReadState state_;  ///< without `told` until its first start
  std::uint64_t connection_ = 0;
  std::uint64_t last_record_ = 0;
  std::set<std::uint64_t> held_;  ///< positions
  bool is_done_ = false;
};

}  // namespace weir::sim
