// A founder that was started with a far shorter retention than the others. While it leads, its connections keep
// breaking, so that it often has to decide without knowing what the others keep. One thread.
#pragma once

#include "tests/sim/dice.hpp"
#include "tests/sim/sim_network.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class OddMember {
 public:
  OddMember(World& world, SimNode& node, Dice dice) : world_(world), node_(node), dice_(dice) {
    world_.adapt = [name = node.name()](broker::NodeConfig& config) {
      if (config.name == name) { config.retention = {.age_ms = 300, .bytes = 500, .count = 5, .remember_ms = 1}; }
    };
  }

  void start() {
    if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
    world_.timeline.after(dice_.between(100, 500) * kMillisecond, [this] {
      if (node_.running() && node_.raft_status().role == raft::Role::leader) { disconnect(); }
      start();
    });
  }

 private:
  void disconnect() {
    for (const auto& other : world_.nodes) {
      if (other.get() != &node_) { world_.network->disconnect(node_.place(), other->id()); }
    }
  }

  World& world_;
  SimNode& node_;
  Dice dice_;
};

}  // namespace weir::sim
