// A client that loads the state of a topic from one node, again and again. It must get each key's latest event, as if
// the withdrawn ones had never been published. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/core/node.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class StateReader {
 public:
  StateReader(World& world, Dice dice) : world_(world), dice_(dice) {}

  /// Goes on while there are faults.
  void start();

 private:
  struct Load {
    std::string topic;
    raft::Index begun_at;  ///< what the node had applied
    broker::ReadState state = {};
    Position complete_at = {};
    std::map<std::string, std::uint64_t> positions = {};  ///< by key
  };
  using LoadPtr = std::shared_ptr<Load>;

  void begin(SimNode& node);
  void read(SimNode& node, const LoadPtr& load);
  void compare(const Load& load);

  World& world_;
  Dice dice_;
};

}  // namespace weir::sim
