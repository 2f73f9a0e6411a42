// Nodes of another cluster, as an operator's slip leaves them at the members' addresses: restored, recovered or founded
// anew. They only shake hands, since no other message passes between clusters. After each handshake, checks who refuses
// writes. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class OtherCluster {
 public:
  OtherCluster(World& world, Dice dice) : world_(world), dice_(dice) {}

  /// Goes on until the faults end.
  void start();

 private:
  /// Returns whether the handshake must stop a lone voter.
  [[nodiscard]] bool shake_hands(SimNode& node);
  void visit(SimNode& node);

  World& world_;
  Dice dice_;
  std::map<std::size_t, std::uint64_t> may_refuse_until_us_;  ///< by node, on its own clock
};

}  // namespace weir::sim
