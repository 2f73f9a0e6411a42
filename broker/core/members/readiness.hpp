// Whether this member and the others are fit to serve clients. It probes the leader for a StaleWatch, and exchanges the
// result with the other members, so that each knows where it can send its subscribers.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/members/stale_watch.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "wire/member_check.hpp"

namespace weir::broker {

class Readiness {
 public:
  struct Uses {
    const Self& self;
    const Members& members;
    const Roster& roster;
    Replica& replica;
    const StateView& state;
    PeerNetwork& network;
    Life& life;
    std::function<bool()> refuses_writes;
  };
  explicit Readiness(Uses uses) : node_(std::move(uses)), watch_(node_.self.config().cluster.stale_after_ms) {}

  /// Call with every tick, once the node has a log.
  void tick();
  /// Call five times a second.
  void report();

  /// Since its start, the node has applied everything that was committed when it first heard of a leader.
  void caught_up() { has_caught_up_ = true; }
  [[nodiscard]] bool has_caught_up() const { return has_caught_up_; }
  /// Whoever restarts members one by one must not take this one for a voter yet.
  [[nodiscard]] bool is_joining() const;
  /// False: it answers no probe, but another read.
  bool take(const raft::ReadConfirmed& read);
  /// A large message from the leader is arriving, behind which the answer to a probe may wait.
  void leader_is_sending();
  void hear(raft::NodeId peer, const wire::ReadyReport& report);

  [[nodiscard]] Staleness staleness() const { return watch_.staleness(); }
  [[nodiscard]] std::uint64_t lag_ms() const { return watch_.lag_ms(); }
  /// What a member has said of itself lately. Unready if it is silent.
  [[nodiscard]] wire::Readiness of(raft::NodeId member) const;

 private:
  struct Report {
    wire::Readiness readiness = wire::Readiness::unready;
    std::uint64_t heard_ms = 0;
  };

  void probe();
  [[nodiscard]] wire::Readiness own() const;
  [[nodiscard]] std::uint64_t probe_nonce() const;

  Uses node_;
  StaleWatch watch_;
  bool has_caught_up_ = false;
  std::map<raft::NodeId, Report> reports_;  ///< of members
};

}  // namespace weir::broker
