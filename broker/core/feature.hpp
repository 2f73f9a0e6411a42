// What plugs into a node (docs/design.md#the-kernel-and-its-features). A feature overrides the hooks that it needs, and
// has a row in feature_list.cpp. Its other public methods are for the shell, which finds it with Node::feature().
// Runs on the core strand. The kernel outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "broker/core/ports/status.hpp"
#include "broker/core/ports/write_job.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

struct Applied;
struct DecodedEntry;
struct Kernel;
struct Purged;
class TaskList;

class Feature {
 public:
  Feature() = default;
  virtual ~Feature() = default;
  Feature(const Feature&) = delete;
  Feature& operator=(const Feature&) = delete;

  /// Called once, before all other hooks. Tasks learn of ticks, installs and the node's failure through their rows.
  virtual void list_tasks(TaskList& /*tasks*/) {}

  // --- the log
  /// The state was loaded from disk, or replaced by a snapshot.
  virtual void restored() {}
  /// The entry is applied and its digest is checked. No client has a response yet, and none may get one here.
  virtual void applied(const DecodedEntry& /*entry*/, const Applied& /*applied*/) {}
  /// The writes of the entry have their responses.
  virtual void responded(const DecodedEntry& /*entry*/) {}
  /// A run of entries is applied, and its readers are woken.
  virtual void run_applied() {}
  virtual void role_is(raft::Role /*role*/) {}

  // --- peers
  /// Every feature gets the messages that are not for Raft or for writing, and ignores those that are not its own.
  virtual void receive(raft::NodeId /*peer*/, const wire::PeerMessage& /*message*/) {}
  virtual void peer_down(raft::NodeId /*peer*/) {}

  // --- writes
  /// Node::write is about to take the request. The feature may wrap `done`.
  virtual void intercept(const WriteRequest& /*request*/, std::uint32_t /*timeout_ms*/, OutcomeDone& /*done*/) {}
  /// Offers a request that waits at the leader in place of going into the log. True: the feature has moved it away.
  [[nodiscard]] virtual bool serve(WriteJob& /*job*/) { return false; }

  // --- reports
  virtual void add_status(NodeStatus& /*status*/) const {}
  virtual void add_counters(Counters& /*counters*/) const {}
  /// The members have erased their files. A feature that keeps copies elsewhere adds what becomes of those.
  virtual void add_purged(Purged& /*purged*/) const {}
};

/// A row makes one feature. The order of the rows is the order in which each hook is called.
using FeatureList = std::vector<std::unique_ptr<Feature> (*)(const Kernel&)>;

template <class Plugged>
[[nodiscard]] std::unique_ptr<Feature> plug(const Kernel& kernel) {
  return std::make_unique<Plugged>(kernel);
}

/// Those of a broker.
[[nodiscard]] FeatureList standard_features();

}  // namespace weir::broker
