// State that all parts of one simulation share. One thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "broker/core/node.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/history.hpp"
#include "tests/sim/settings.hpp"
#include "tests/sim/timeline.hpp"

namespace weir::sim {

class Checkers;
class SimBucket;
class SimNetwork;
class SimNode;

struct World {
  /// Creates the founders, then the spares: empty nodes that are not members until they are added.
  World(const Settings& run_settings, const Features& run_features, std::size_t founder_count, Dice dice,
        std::size_t spare_count);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  const Settings settings;
  const Features features;
  Timeline timeline;
  History history;
  std::unique_ptr<Checkers> checkers;
  std::unique_ptr<SimNetwork> network;
  std::vector<std::unique_ptr<SimNode>> nodes;
  /// Null if the nodes have none. Set it before they start.
  std::unique_ptr<SimBucket> bucket;
  /// Called when a node is elected.
  std::function<void(SimNode&)> on_leader = [](SimNode&) {};
  /// Called when a node has put a merged pack on its shelf in place of cuts that it had not built.
  std::function<void(SimNode&)> on_cuts_overtaken = [](SimNode&) {};
  /// Whether a member that lost its disk is readmitted automatically or by hand.
  broker::Readmission readmission = broker::Readmission::by_hand;
  /// How long events are kept.
  broker::RetentionLimits retention;
  /// When old events move into packs.
  broker::PackLimits packs;
  /// Among others, the size from which transactions are published in pieces.
  broker::PendingLimits pending;
  /// Topics get partitions, and Kafka's clients take part.
  bool has_kafka = false;
  /// No disk faults happen by themselves.
  bool calm_disks = false;
  /// A test makes members differ or restores an old disk, so nodes may report that.
  bool alarms_expected = false;
  /// The node that has a damaged pack, or has had one a moment ago. It may stop, and miscount lags.
  const SimNode* with_damaged_pack = nullptr;
  /// The nodes that have ever had one.
  std::set<const SimNode*> had_damaged_pack;
  /// Adjusts a node's configuration, each time it starts.
  std::function<void(broker::NodeConfig&)> adapt = [](broker::NodeConfig&) {};
};

}  // namespace weir::sim
