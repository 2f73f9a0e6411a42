// Makes an empty node a member. Either it founds the cluster together with other empty nodes, or a member sends it the
// CONFIG that names it (wire::FirstConfig). Members use this class to help nodes that are still empty.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <expected>
#include <functional>
#include <set>
#include <string>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/bootstrap.hpp"
#include "broker/core/members/other_clusters.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class Formation : public Task {
 public:
  struct Hooks {
    /// Makes the empty store that of a member, with `config` as its first log entry
    /// (storage::LogStore::create_cluster).
    std::function<void(std::string cluster_id, raft::Entry config, Disk::WriteDone done)> create_cluster;
    /// Called when that is durable: the node has a log with this configuration.
    std::function<void(const wire::ConfigEntry& config, raft::Recovered log)> founded;
  };
  Formation(Self& self, Members& members, Roster& roster, const Replica& replica, PeerNetwork& network,
            const Clock& clock, Life& life, Hooks hooks);

  // --- while the node is empty
  void begin();
  /// Founds the cluster if that is up to this node and everybody else is there.
  void tick() override;

  // --- at any time
  void peer_up(const wire::Hello& peer);
  void peer_down(const std::string& name) { bootstrap_.lost(name); }
  /// False: the message cannot be read.
  [[nodiscard]] bool receive(raft::NodeId from, const wire::FirstConfig& found);
  /// Tells whether this node has formed a second cluster.
  [[nodiscard]] OtherClusters& other_clusters() { return other_clusters_; }

  // --- once the node is a member
  /// CONFIG has changed, and may name peers that are still empty.
  void help_all();
  /// Sends CONFIG to empty members again until they speak Raft. Followers leave that to the leader, because a new
  /// member exchanges Raft messages with the leader only.
  void help_again();
  void speaks_raft(raft::NodeId peer) { to_be_founded_.erase(peer); }

 private:
  void create_cluster(wire::ConfigEntry config, std::string cluster_id);
  void founded(const wire::ConfigEntry& config, const std::string& cluster_id,
               const std::expected<void, storage::Error>& result);
  void tell_founded();
  void help(const wire::Hello& peer);

  Self& self_;
  Members& members_;
  Roster& roster_;
  const Replica& replica_;
  PeerNetwork& network_;
  Life& life_;
  Hooks hooks_;
  Bootstrap bootstrap_;
  OtherClusters other_clusters_;
  bool founding_now_ = false;   ///< the disk is writing the first entry
  raft::Bytes admission_data_;  ///< the CONFIG that admitted this node when it was empty; lost with the process
  std::set<raft::NodeId> to_be_founded_;  ///< empty members that CONFIG names: it is sent to them until they speak Raft
};

}  // namespace weir::broker
