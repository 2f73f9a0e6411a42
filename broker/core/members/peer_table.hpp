// What a node knows about its peers, one row for each, and whose Raft messages count
// (docs/design/consensus.md#members). The rules of handshakes.hpp, copy_checks.hpp and dialling.hpp change the table
// and return effects, which Roster performs. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/peer_history.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// As many as a cluster can have members. Anybody who reaches an unprotected peer port can make up more.
inline constexpr std::size_t kStrangersMax = 64;
/// More copies of one member than anybody boots at once.
inline constexpr std::size_t kProcessesMax = 8;

/// The arguments of PeerNetwork::dial().
struct DialTarget {
  std::string name = {};
  std::vector<std::string> addresses = {};
};

struct PeerRow {
  /// A process that has lately sent a hello under the member's name, or responded to a probe.
  struct Process {
    PeerLife life = {};
    std::uint32_t silent_polls = 0;
    bool is_duplicate = false;
  };
  /// Asks the connected process whether it still runs, because another one has called with its incarnation.
  struct Probe {
    std::uint64_t number = 0;
    std::uint64_t caller_nonce = 0;
    std::uint32_t silent_polls = 0;
  };
  struct OlderCopy {
    std::uint64_t incarnation = 0;
    std::string why;
  };
  struct Refusal {
    std::string why;
    bool forbids_vote = false;  ///< a member says that this node has less than it has acknowledged, or runs twice
    values::Reason reason = values::Reason::none;
  };

  // --- the connection
  std::optional<wire::Hello> hello;      ///< the latest, while it is connected
  std::optional<std::uint64_t> lost_us;  ///< when a member that is not connected was connected last
  std::optional<wire::Hello> stranger;   ///< it has this cluster's data, but was refused as no member; it can be added
  std::optional<Refusal> refusal;        ///< of this node by the peer, until the peer accepts it
  DialTarget dialled;                    ///< as the network was told last
  std::string reached_at;                ///< where it has accepted this node's call; empty if it has not

  // --- its data
  PeerHistory history;
  std::optional<OlderCopy> older_copy;  ///< until it returns with other data
  std::vector<Process> processes;
  std::optional<Probe> probe;
  std::uint64_t probe_count = 0;

  [[nodiscard]] bool forbids_vote() const { return refusal && refusal->forbids_vote; }
};
using PeerTable = std::map<raft::NodeId, PeerRow>;

/// What the rules need to know about this node. Valid for one call.
struct LocalView {
  const Self& self;
  const Members& members;
  wire::Level level = wire::Level::first;
  /// This process has just resumed from a pause. Hellos have waited meanwhile, and their senders may have ended.
  bool was_paused = false;
  bool has_log = false;  ///< if not, the rest is empty
  bool leads = false;
  raft::NodeId leader = raft::kNobody;
  raft::Index config_index = {};
  raft::Index commit_index = {};
  /// There is a leader, and this node has committed its CONFIG and an entry of that leader.
  bool is_settled = false;
};

struct SendCheck {
  raft::NodeId to;
  wire::MemberCheck check;
};
/// Closes the connections, so that the next handshake decides.
struct DisconnectPeer {
  raft::NodeId peer;
};
struct LogNotice {
  std::string text;
};
/// This node stops, and sets its data aside.
struct GiveUpData {};
/// In the order in which they are to be performed.
using PeerEffects = std::vector<std::variant<SendCheck, DialTarget, DisconnectPeer, LogNotice, GiveUpData>>;

/// Aborts unless the table is consistent. Every rule that returns effects begins and ends with such a table.
void check_invariants(const PeerTable& peers);

/// An empty row if there is none.
[[nodiscard]] const PeerRow& row_of(const PeerTable& peers, raft::NodeId node);

/// The peer is connected and belongs to this cluster, though perhaps by entries that are not here yet.
[[nodiscard]] bool shares_cluster(const PeerRow& row, const LocalView& local);
/// The peer is connected and has shown that it belongs to another cluster.
[[nodiscard]] bool is_foreign(const PeerRow& row, const LocalView& local);
/// Why the data directory that CONFIG names for this member is an older copy; null if it is not.
[[nodiscard]] const std::string* why_older_copy(const PeerTable& peers, const wire::Member& member);
/// This node has no leader, and a peer that has one knows it by another data directory.
[[nodiscard]] bool is_refused_as_other_incarnation(const PeerTable& peers, const LocalView& local);
/// The connected peer is the incarnation that CONFIG names. Only that one may vote and counts.
[[nodiscard]] bool is_current(const PeerTable& peers, const LocalView& local, raft::NodeId peer);
/// Members that returned without the data that CONFIG names, or with an older copy of it.
[[nodiscard]] std::set<raft::NodeId> members_without_data(const PeerTable& peers, const LocalView& local);

[[nodiscard]] bool may_receive(const PeerTable& peers, const LocalView& local, raft::NodeId from, const PeerLife& life,
                               const raft::Message& message);
[[nodiscard]] bool may_send(const PeerTable& peers, const LocalView& local, const raft::Message& message);

}  // namespace weir::broker
