// How CONFIG changes: at an operator's request, and automatically on the leader (docs/design/consensus.md#changes).
// Pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/types.hpp"
#include "wire/config_entry.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

enum class MemberAction : std::uint8_t {
  add = 1,          ///< as a learner that is promoted once it has caught up
  add_learner = 2,  ///< as a learner that stays one
  promote = 3,      ///< a learner, once it has caught up
  remove = 4,
};

struct MemberChange {
  MemberAction action = MemberAction::add;
  std::string node;  ///< the member's name
  /// For a member that is added: the addresses that the operator expects; empty = whatever the member states.
  std::string raft_address = {};
  std::string http_address = {};
  bool is_forced = false;  ///< even if the members that can be reached would be no quorum
};

enum class ChangeRefusalKind : std::uint8_t {
  not_leader = 1,       ///< ask the leader
  no_member = 2,        ///< there is no member of that name
  conflict = 3,         ///< nothing would change, or the remaining members would be no quorum
  not_connected = 4,    ///< the leader has not heard from the node that is to be added
  busy = 5,             ///< another change is under way, or the leader is new: try again
  outcome_unknown = 6,  ///< the change may still happen
};

struct ChangeRefusal {
  ChangeRefusalKind kind = ChangeRefusalKind::busy;
  std::string detail;
};

enum class Duty : std::uint8_t { normal = 1, drained = 2 };

/// The result of comparing what all members hold as of one index.
struct Verified {
  raft::Index index;
  Position position;  ///< of the last event up to that index
  std::uint64_t digest = 0;
  std::vector<std::string> agree;        ///< members that hold `digest`: most of those that answered
  std::vector<std::string> differ;       ///< members that hold something else
  std::vector<std::string> unreachable;  ///< members that could not be asked
};
using VerifyDone = std::move_only_function<void(std::expected<Verified, ChangeRefusal>)>;

/// How far the members have erased what was removed up to one index.
struct Purged {
  raft::Index index;
  std::vector<std::string> erased = {};       ///< members whose files hold none of it
  std::vector<std::string> pending = {};      ///< members that are still at work
  std::vector<std::string> unreachable = {};  ///< members that could not be asked
  /// The time by which no current object of this cluster has it, if the bucket works; empty without one.
  std::optional<std::uint64_t> bucket_by_ms = {};
  std::vector<std::string> bucket_keeps = {};  ///< where it stays beyond that: `versions`, `earlier-clusters`
};
using PurgeDone = std::move_only_function<void(std::expected<Purged, ChangeRefusal>)>;

enum class GiveUp : std::uint8_t { look = 1, go = 2 };
/// What it takes to give up a pack whose object is lost: its topics then begin behind it.
struct GivenUp {
  std::uint64_t pack = 0;
  std::uint64_t topics = 0;
  std::uint64_t events = 0;                   ///< that go: those of the pack, and all older ones of its topics
  std::vector<std::string> some_topics = {};  ///< the first 16
};
using GiveUpDone = std::move_only_function<void(std::expected<GivenUp, ChangeRefusal>)>;

/// The index of the CONFIG entry, once it is committed and applied.
using ChangeDone = std::move_only_function<void(std::expected<raft::Index, ChangeRefusal>)>;

/// Why a node with this hello cannot be in a cluster at `level`; nullopt if it can.
[[nodiscard]] std::optional<std::string> why_too_old(const wire::Hello& hello, wire::Level level);

/// Returns `config` after the change. `hello` is that of the node to be changed, or null if it has not been heard.
/// `lost` are the members that are known to have lost some or all of their data. `level` is the cluster's feature
/// level, which a new member must know.
[[nodiscard]] std::expected<wire::ConfigEntry, ChangeRefusal> changed(wire::ConfigEntry config,
                                                                      const MemberChange& change,
                                                                      const wire::Hello* hello,
                                                                      const std::set<raft::NodeId>& lost,
                                                                      wire::Level level = wire::Level::first);

/// Why the cluster would stop under `config`: too many of its voters are not `reachable`. nullopt if it would go on.
[[nodiscard]] std::optional<ChangeRefusal> defect_of_quorum(const wire::ConfigEntry& config,
                                                            const std::set<raft::NodeId>& reachable);

/// The latest hello of each connected peer.
using Peers = std::map<raft::NodeId, wire::Hello>;

/// Returns the next change that needs no operator, if there is one:
/// - A member that returns with an empty data folder is replaced by one that is awaited with the new incarnation
///   (FAULTS 24).
/// - An awaited member comes back as a learner. It may no longer be empty, if a leader that was cut off had admitted
///   it.
/// - A member that returned with an older copy of its data is awaited until it comes back empty (FAULTS 25).
/// - A joining learner that has caught up becomes a voter.
/// Each step changes one member. Raft makes sure that only one change is under way.
[[nodiscard]] std::optional<wire::ConfigEntry> next_step(const wire::ConfigEntry& config, raft::NodeId self,
                                                         const Peers& peers, const std::set<raft::NodeId>& caught_up,
                                                         const std::set<raft::NodeId>& older_copies);

}  // namespace weir::broker
