// Owns a node's PeerTable. It passes each input to its rule, checks the table before and after, and performs the
// effects. It decides nothing itself: see handshakes.hpp, copy_checks.hpp and dialling.hpp.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/members/peer_table.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

class Roster {
 public:
  Roster(const Self& self, const Members& members, const Replica& replica, const StateView& state, PeerNetwork& network,
         const Clock& clock, Life& life)
      : self_(self),
        members_(members),
        replica_(replica),
        state_(state),
        network_(network),
        clock_(clock),
        life_(life) {}

  // --- inputs, as in Node
  [[nodiscard]] std::expected<void, std::string> judge(const wire::Hello& callee);
  [[nodiscard]] wire::Welcome welcome(const wire::Hello& caller);
  void refused(raft::NodeId by, const wire::Welcome& welcome);
  void up(const wire::Hello& peer);
  void down(raft::NodeId peer);
  /// A peer that was empty when it connected has been founded since.
  void founded(raft::NodeId peer, const std::string& cluster_id);
  void receive(raft::NodeId from, const PeerLife& life, const wire::MemberCheck& check);
  /// A Raft message that was accepted shows what its sender has on disk, and that the sender belongs to this cluster.
  void remember(raft::NodeId from, const PeerLife& life, const raft::Message& message);
  /// Call when CONFIG has changed.
  void dial();
  /// Call five times a second.
  void poll();

  // --- queries; the functions of peer_table.hpp and peer_advice.hpp take these two
  [[nodiscard]] const PeerTable& table() const { return peers_; }
  [[nodiscard]] LocalView local() const;

  /// Null unless the peer is connected.
  [[nodiscard]] const wire::Hello* hello_of(raft::NodeId peer) const;
  /// Copies all hellos: not for the path of events.
  [[nodiscard]] Peers connected() const;
  [[nodiscard]] bool is_current(raft::NodeId peer) const { return broker::is_current(peers_, local(), peer); }
  /// Leader: the peer responds, and is current.
  [[nodiscard]] bool is_heard(raft::NodeId peer) const;
  [[nodiscard]] std::string unreached_text() const;
  [[nodiscard]] const PeerNetwork& network() const { return network_; }

 private:
  [[nodiscard]] PeerTable& checked();
  [[nodiscard]] LocalView local_for_hello() const;
  [[nodiscard]] bool has_missed_polls() const;
  void perform(const PeerEffects& effects);
  [[nodiscard]] std::optional<wire::MemberAck> own_ack() const;

  const Self& self_;
  const Members& members_;
  const Replica& replica_;
  const StateView& state_;
  PeerNetwork& network_;
  const Clock& clock_;
  Life& life_;
  PeerTable peers_;
  std::optional<std::uint64_t> polled_us_;
  std::uint64_t wary_until_us_ = 0;  ///< after a pause: by then, the hellos that have waited are read
  bool is_stuck_ = false;            ///< at the last poll, no leader could be elected without an operator
};

}  // namespace weir::broker
