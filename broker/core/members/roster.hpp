// The peers of a node: which are connected, which were refused, and which returned with less data than they had or at
// another address (FAULTS 25, 81; docs/design/consensus.md#members). Decides whose messages count.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/duplicates.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/members/peer_history.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "wire/peer_message.hpp"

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
        life_(life),
        duplicates_(network, self.config().random.boot_nonce) {}

  // --- handshakes, as in Node
  [[nodiscard]] std::expected<void, std::string> judge(const wire::Hello& hello);
  [[nodiscard]] wire::Welcome welcome(const wire::Hello& caller);
  void refused(raft::NodeId by, const wire::Welcome& answer);

  // --- connections
  void up(const wire::Hello& peer);
  void down(raft::NodeId peer);
  /// A peer that was empty when it connected has been founded since.
  void founded(raft::NodeId peer, const std::string& cluster_id);
  /// CONFIG has changed. Members are dialled at the addresses in it, and other peers at the addresses that they state.
  void reach_all();

  // --- Raft messages
  [[nodiscard]] bool may_receive(raft::NodeId from, const PeerLife& life, const raft::Message& message) const;
  /// A message that was received shows what its sender has on disk, and that the sender belongs to this cluster. The
  /// sender's hello may be older than that.
  void remember(raft::NodeId from, const PeerLife& life, const raft::Message& message);
  [[nodiscard]] bool may_send(const raft::Message& message) const;

  // --- copies of data directories (roster_checks.cpp)
  void receive(raft::NodeId from, const PeerLife& life, const wire::MemberCheck& check);
  /// Call five times a second. Repeats probes; the leader reports what the members have acknowledged.
  void check_members();
  /// Both this node and the peer know wire::MemberCheck, whatever the cluster's level is.
  [[nodiscard]] bool takes_checks(const wire::Hello& peer) const;

  // --- connected peers
  [[nodiscard]] const Peers& connected() const { return peers_; }
  /// The connected peer is the incarnation that CONFIG names. Only that one may vote and counts.
  [[nodiscard]] bool is_current(raft::NodeId peer) const;
  /// Leader: the peer answers, and it is the incarnation that CONFIG names.
  [[nodiscard]] bool is_heard(raft::NodeId peer) const;
  /// The latest hello of a node that is connected or was refused; null if there is none.
  [[nodiscard]] const wire::Hello* latest_hello(raft::NodeId node) const;
  /// Members that returned without the data that CONFIG names, or with an older copy of it.
  [[nodiscard]] std::set<raft::NodeId> members_without_data() const;
  /// Why the data folder of this member is an older copy of the one that it had; null if it is not.
  [[nodiscard]] const std::string* why_older_copy(const wire::Member& member) const;
  /// CONFIG with the new address of a member that answers elsewhere, if there is such a member.
  [[nodiscard]] std::optional<wire::ConfigEntry> with_moved_member() const;

  // --- texts for people
  /// Warns once when the remaining members can no longer elect a leader.
  void warn_of_lost_majority();
  /// Empty if there is a leader, or if the reason is not known.
  [[nodiscard]] std::string no_leader_because() const;
  /// "; n1 has not reached n2 for 4.1 s, n3 for 12.0 s", or nothing.
  [[nodiscard]] std::string unreached_text() const;
  /// "cannot reach n2: it has another secret; cannot reach n3: Connection refused", or nothing.
  [[nodiscard]] std::string dialled_in_vain_text() const;
  /// PeerNetwork::plain_peers().
  [[nodiscard]] std::vector<std::string> plain_peers() const { return network_.plain_peers(); }

 private:
  struct OlderCopy {
    std::uint64_t incarnation = 0;
    std::string why;
  };
  /// The answer of a member that refused this node.
  struct Refusal {
    std::string why;
    bool older_copy = false;
  };

  void remember_stranger(const wire::Hello& hello);
  [[nodiscard]] std::expected<void, std::string> judge_copy(const wire::Hello& hello);
  [[nodiscard]] raft::Index replaced_at(const wire::Hello& hello) const;
  [[nodiscard]] std::optional<wire::Welcome> refuse_duplicate(const wire::Hello& caller);
  /// The connected process of `peer` has responded to a probe.
  void responded(raft::NodeId peer);
  void report_acks();
  void learn(raft::NodeId from, const PeerLife& life, const wire::AckReport& report);
  void disconnect_suspects();
  /// A member says that this node's data folder is an older copy.
  [[nodiscard]] bool is_doubted() const;
  /// The connected peer belongs to this cluster, though perhaps by entries that are not here yet.
  [[nodiscard]] bool shares_cluster(raft::NodeId peer) const;
  /// The peer has shown that it belongs to another cluster.
  [[nodiscard]] bool is_foreign(raft::NodeId peer) const;
  void reach(const std::string& name, const std::string& address);
  void follow_move(const wire::Hello& peer);
  /// Empty while a majority of the voters may still have their data.
  [[nodiscard]] std::string lost_majority_text() const;

  const Self& self_;
  const Members& members_;
  const Replica& replica_;
  const StateView& state_;
  PeerNetwork& network_;
  const Clock& clock_;
  Life& life_;
  Peers peers_;                                    ///< the latest hello of each peer that is connected
  std::map<raft::NodeId, std::uint64_t> lost_us_;  ///< when members that are not connected were connected last
  /// Nodes of this cluster that were refused because they are not members. They can be added. At most kStrangersMax.
  Peers strangers_;
  PeerHistory history_;
  Duplicates duplicates_;
  std::map<raft::NodeId, OlderCopy> older_copies_;  ///< of peers, until they return with other data
  std::map<raft::NodeId, Refusal> refusals_;        ///< by members that this node dials, until they accept it
  /// Members that connected from another address, and the address that they state.
  std::map<raft::NodeId, std::string> moved_;
  std::map<std::string, std::string> addresses_;  ///< by name: where each is dialled, except those in moved_
  bool has_warned_of_majority_ = false;           ///< about a lost majority
};

}  // namespace weir::broker
