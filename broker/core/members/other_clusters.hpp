// Nodes of other clusters that this node meets in handshakes, and whether it may go on acknowledging writes
// (docs/design/consensus.md#other-clusters). Only a lone voter ever stops: it has no majority that could tell it that
// it is the second copy of a history.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/ports/ports.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// How long a handshake counts. Nodes redial every second, so this outlasts a few lost attempts, and an election.
inline constexpr std::uint32_t kSightingLastsMs = 5'000;

class OtherClusters {
 public:
  OtherClusters(const Self& self, const Members& members, const Roster& roster, const Replica& replica,
                const PeerNetwork& network, const Clock& clock, Life& life)
      : self_(self),
        members_(members),
        roster_(roster),
        replica_(replica),
        network_(network),
        clock_(clock),
        life_(life) {}

  // --- handshakes
  /// Adds to this node's hello what nodes of other clusters judge it by.
  void describe_cluster(wire::Hello& own) const;
  void called_by(const wire::Hello& caller);
  /// `callee` has responded where this node dials the peer `dialled`.
  void reached(raft::NodeId dialled, const wire::Hello& callee);
  /// A peer of this cluster, or an empty one, is connected.
  void peer_up(raft::NodeId peer);

  void applied(raft::Index index, raft::Command command);
  /// Forgets old handshakes, and gives up a cluster that this node has founded by mistake.
  void tick();

  /// Empty while writes are accepted.
  [[nodiscard]] std::string why_writes_refused() const;
  /// One for each node of another cluster.
  [[nodiscard]] std::vector<std::string> warnings() const;
  /// The id of the other cluster whose node responds at this member's address; empty if there is none.
  [[nodiscard]] std::string cluster_in_place_of(raft::NodeId member) const;

 private:
  /// What a handshake shows. Both kinds of rivals have a leader.
  enum class Evidence : std::uint8_t {
    weak = 1,
    listed_rival = 2,    ///< it is one of this node's `peers`
    claiming_rival = 3,  ///< it calls, and misses a member of this node's name
  };
  /// Each time says until when that was so.
  struct Sighting {
    std::uint64_t seen_until_us = 0;
    std::uint64_t rival_until_us = 0;
    std::uint64_t claims_until_us = 0;
    raft::NodeId dialled = raft::kNobody;  ///< the peer in whose place it has responded
  };
  using ClusterAndName = std::pair<std::string, std::string>;

  [[nodiscard]] bool is_other(const wire::Hello& hello) const;
  [[nodiscard]] bool claims_self(const wire::Hello& hello) const;
  void record(const wire::Hello& hello, Evidence evidence, raft::NodeId dialled);
  [[nodiscard]] bool makes_room(Evidence evidence);
  [[nodiscard]] std::string warning(const ClusterAndName& other) const;
  [[nodiscard]] bool is_lone_voter() const;
  /// This node has founded its cluster, and the log holds nothing of any client.
  [[nodiscard]] bool has_nothing_to_lose() const;

  const Self& self_;
  const Members& members_;
  const Roster& roster_;
  const Replica& replica_;
  const PeerNetwork& network_;
  const Clock& clock_;
  Life& life_;
  std::map<ClusterAndName, Sighting> sightings_;
  /// This process has applied all entries up to here, and no client is behind any of them.
  raft::Index unused_to_;
  bool was_refusing_ = false;
};

}  // namespace weir::broker
