// What a node says about itself: /v1/cluster, /readyz, /metrics, `weir raft log`. Values only: no thread rule.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/backpressure.hpp"
#include "broker/core/ports/transaction_info.hpp"
#include "raft/output.hpp"
#include "raft/progress.hpp"
#include "raft/types.hpp"
#include "wire/config_entry.hpp"
#include "wire/level.hpp"
#include "wire/member_check.hpp"

namespace weir::broker {

/// The phases in the life of a node.
enum class Phase : std::uint8_t {
  forming = 1,   ///< empty; waits for the other members to found the cluster
  waiting = 2,   ///< not a member of the existing cluster with this data folder; waits to be admitted
  running = 3,   ///< takes part as a member
  draining = 4,  ///< shutting down, or drained by an operator; accepts no new writes
  failed = 5,    ///< stopped by a disk error or by damaged data; serves nothing
};
[[nodiscard]] std::string_view to_string(Phase phase);

/// Whether a member's readers may be missing committed events (docs/design/consensus.md#stale-members).
enum class Staleness : std::uint8_t {
  none = 1,
  lagging = 2,  ///< it makes progress, but is far behind
  stale = 3,    ///< it is behind or out of contact, and makes no progress
};
/// "stale: …". Requires some staleness.
[[nodiscard]] std::string staleness_text(Staleness staleness, std::uint64_t lag_ms);
/// "receiving a snapshot: 14.0 of 52.3 MB"
[[nodiscard]] std::string snapshot_text(const raft::SnapshotProgress& progress);

struct MemberStatus {
  raft::NodeId node;
  std::string name;
  std::string raft_address;
  std::string http_address;
  std::uint64_t incarnation = 0;
  raft::Role role = raft::Role::follower;  ///< as far as this node knows
  std::optional<raft::Index> match_index;  ///< of every member on the leader; empty elsewhere
  wire::MemberKind kind = wire::MemberKind::voter;
  std::optional<bool> healthy;         ///< on the leader: the member has answered within an election timeout
  std::string why;                     ///< what is wrong with the member, if it is more than silence
  std::optional<bool> connected = {};  ///< of other members: this node has a peer connection to it
  std::string http_listen = {};        ///< of connected members: wire::Hello::http_listen
  std::string kafka_address = {};      ///< of this node and connected members; empty = none
  bool is_foreign = false;             ///< a node of another cluster responds at its address
  /// As it says itself.
  wire::Readiness readiness = wire::Readiness::ready;
  std::optional<raft::SnapshotProgress> snapshot = {};  ///< that it receives; known to itself and to the leader
};

/// A member that holds the cluster back at its feature level, and why.
struct HeldBack {
  std::string node;
  std::string why;
  wire::Level level = wire::kLevelServed;  ///< the highest that it allows
};

struct LevelStatus {
  wire::Level in_force = wire::Level::first;
  wire::Level known = wire::Level::first;  ///< the highest that this node knows
  std::vector<HeldBack> held_back;         ///< why in_force is below known, as far as this node can tell
};

struct LeaderContact {
  std::string missing_because;  ///< why this node has no leader; empty = it has one, or the reason is not known
  std::uint64_t silent_ms = 0;  ///< how long ago this node last heard from a leader; 0 on the leader
  Staleness staleness = Staleness::none;
  std::uint64_t lag_ms = 0;                             ///< all that was committed this long ago is applied here
  std::optional<raft::SnapshotProgress> snapshot = {};  ///< that this node is receiving
  bool is_joining = false;                              ///< the leader has yet to make this node a voter
  bool is_other_incarnation = false;                    ///< a peer refuses it: CONFIG names another directory
};

/// What a node knows of its bucket (docs/design/packs.md#the-bucket). All is 0 without one.
struct BucketStatus {
  bool is_configured = false;
  bool is_read_only = false;
  bool is_down = false;  ///< reads of evicted events fail
  std::string trouble;   ///< why the bucket is down, or an upload or a deletion has failed; empty = nothing has
  /// Packs whose object is missing or wrong, and is not repaired yet; at most 16 of them.
  std::vector<std::uint64_t> bad_packs;

  // --- this node's packs
  std::uint64_t stored_packs = 0;   ///< with a verified copy in the bucket
  std::uint64_t waiting_packs = 0;  ///< without one
  std::uint64_t waiting_bytes = 0;
  std::uint64_t evicted_packs = 0;
  std::uint64_t evicted_bytes = 0;  ///< of their events, which this node only has in the bucket
  std::uint64_t cache_bytes = 0;

  // --- only on the leader, unless the bucket is read-only
  bool is_archiving = false;
  raft::Index safe_index;  ///< a restore from the bucket would reach this entry; 0 = none is known to work
  /// The age of the newest safe entry, or 0 if all that is applied is safe. While none is: how long this node has led.
  std::uint64_t safe_age_ms = 0;

  // --- since the start
  std::uint64_t uploaded_bytes = 0;
  std::uint64_t fetched_bytes = 0;  ///< of evicted events
  std::uint64_t failures = 0;       ///< transfers that have failed after their retries
  std::uint64_t repaired_objects = 0;
  std::uint64_t deleted_objects = 0;
  std::uint64_t sweeps = 0;
};

/// Trouble with a node's clock (docs/design/state.md#clock-jumps). All is 0 without any.
struct ClockStatus {
  std::uint64_t jump_ms = 0;        ///< the clock has jumped ahead by this much, and log time ignores that
  std::uint64_t follows_in_ms = 0;  ///< for so much longer
  std::uint64_t log_ahead_ms = 0;   ///< log time is ahead of the clock
  bool is_unset = false;            ///< it has not been set since the start, nor has any that the node knows of
};
/// Events would get times that are too early, and look old once the clock is set.
inline constexpr std::string_view kClockUnset =
    "this node's clock shows a time before its build, and no other member has told it the time: writes are refused "
    "until the clock is set";
/// For the log and /readyz. Empty without that trouble.
[[nodiscard]] std::string jump_warning(const ClockStatus& clock);
[[nodiscard]] std::string log_ahead_warning(const ClockStatus& clock);

/// For the log and /readyz.
inline constexpr std::string_view kErasureLateForBackup =
    "deleted events are not erased within pack.erase_within, because this node is still sending a backup: let it "
    "finish, or stop it";

/// What needs attention, although the node may be ready.
struct NodeWarnings {
  std::vector<std::string> plain_peers;  ///< who speaks to this node without a proof, although it has one
  ClockStatus clock;
  bool is_erasure_late_for_backup = false;
  std::vector<std::string> other_clusters = {};   ///< one for each of their nodes that this one is in contact with
  bool is_second_cluster = false;                 ///< they are the reason for NodeStatus::writes_refused
  std::vector<std::string> settings = {};         ///< those that differ between members, or do not fit the cluster
  std::vector<std::uint64_t> damaged_packs = {};  ///< of which no member has had a copy
  std::vector<std::string> durability = {};  ///< voters that would lose acknowledged writes in a power cut, and why
};

struct NodeStatus {
  Phase phase = Phase::forming;
  /// Since its start, the node has applied everything that was committed when it first heard of a leader. If it falls
  /// behind later, this stays true.
  bool caught_up = false;
  std::string why;  ///< in the phases forming, waiting and failed: what is wrong and what to do
  std::string name;
  raft::NodeId node;
  raft::Role role = raft::Role::follower;
  raft::Term term;
  std::optional<std::string> leader;      ///< its name
  std::string epoch;                      ///< empty while forming
  std::vector<wire::Ancestor> ancestors;  ///< earlier epochs whose cursors still hold, up to a position
  std::string cluster_id;
  raft::Index commit_index;
  raft::Index applied_index;
  raft::Index first_index{1};  ///< the first entry that is still in this log
  raft::Index last_index;
  raft::Index durable_index;
  Position position;  ///< of the last applied event
  std::vector<MemberStatus> members;
  raft::Index compared_index;  ///< the latest index as of which replicas were compared; 0 = none yet
  LevelStatus level;
  std::string writes_refused;  ///< why no member accepts writes; empty = they are accepted
  std::string disk;            ///< what is wrong with this node's disk; empty = nothing that is known
  NodeWarnings warnings;
  LeaderContact contact;
  BucketStatus bucket;

  /// What /readyz says.
  [[nodiscard]] bool is_ready() const {
    return phase == Phase::running && leader && caught_up && !contact.is_joining && writes_refused.empty() &&
           contact.staleness == Staleness::none;
  }
};

/// What a node's disk has done, and how large the log is.
struct DiskCounters {
  std::uint64_t writes = 0;
  std::uint64_t write_us = 0;  ///< sum
  /// The 99th percentile of the last 512 writes, or the duration of the current one if that is longer.
  std::uint64_t write_us_p99 = 0;
  std::uint64_t log_bytes = 0;     ///< size of the log's files
  std::uint64_t framed_bytes = 0;  ///< the plain size of the bodies that applied entries had in frames
  std::uint64_t scrub_bytes = 0;
  std::uint64_t scrub_passes = 0;
};

/// The most that apply has needed since the start (docs/design/limits.md#what-apply-holds).
struct ApplyPeaks {
  std::uint64_t step_work = 0;  ///< ids and candidates that one step has looked at, or events of a request stored
  std::uint64_t prefetched_bytes = 0;  ///< of earlier entries that were held at once, without the last of them
};

/// The ids that a node remembers (docs/design/publishing.md#ids).
struct IdCounters {
  std::uint64_t in_memory = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t runs = 0;  ///< files with older ids
  std::uint64_t in_runs = 0;
  std::uint64_t run_bytes = 0;
  std::uint64_t filter_bytes = 0;  ///< memory that the runs take
  std::uint64_t forever = 0;       ///< ids that outlive their events
  std::uint64_t forever_bytes = 0;
  std::uint64_t forever_bytes_max = 0;
  ApplyPeaks apply;
};

/// A node's packs, and what waits to be packed or erased (docs/design/packs.md).
struct PackCounters {
  std::uint64_t files = 0;   ///< including those that were replaced and are not removed yet
  std::uint64_t bytes = 0;   ///< of these files
  std::uint64_t events = 0;  ///< in the packs in use, including removed ones that no merge has left out yet
  std::uint64_t to_build = 0;
  std::uint64_t built = 0;  ///< since the start
  std::uint64_t bytes_written = 0;
  std::uint64_t damaged = 0;   ///< packs that wait for a good copy
  std::uint64_t repaired = 0;  ///< damaged packs that were replaced by another member's copy
  std::uint64_t compared = 0;  ///< with the digest that another member has sent
  std::uint64_t differing = 0;
  std::uint64_t unpacked_bytes = 0;      ///< of the log that this node still needs
  std::uint64_t unpacked_bytes_max = 0;  ///< beyond it, events are refused; 0 = no bound at the moment
  std::uint64_t unerased_ms = 0;         ///< how long the oldest removal has waited for its erasure
  std::uint64_t erase_within_ms = 0;
  Backpressure backpressure = {};
};

/// Counters since the start. The core writes them; Node::counters() returns them.
/// The delayed events that wait.
struct ScheduleCounters {
  std::uint64_t events = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t payload_bytes = 0;
  std::uint64_t overdue_ms = 0;  ///< of the first one
};

struct KafkaGroupCounters {
  std::uint64_t count = 0;
  std::uint64_t spent = 0;  ///< without members and offsets
  std::uint64_t bytes = 0;
};

struct TableCounters {
  std::uint64_t topics = 0;
  std::uint64_t removed_topics = 0;  ///< that still have a row
  std::uint64_t forgotten_topics = 0;
  std::uint64_t timed_keys = 0;
  std::uint64_t removed_events = 0;  ///< that await their erasure
  std::uint64_t groups = 0;
  KafkaGroupCounters kafka_groups;
  TransactionCounters transactions;
};

struct RaftCounters {
  std::uint64_t elections_started = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t slow_disk_hand_overs = 0;
  std::uint64_t slow_link_hand_overs = 0;
  std::uint64_t truncations = 0;
};

struct Counters {
  ScheduleCounters schedule;
  RaftCounters consensus;
  std::uint64_t messages_refused = 0;
  std::uint64_t events_stored = 0;
  std::uint64_t events_duplicate = 0;
  std::uint64_t requests_refused = 0;
  std::uint64_t entries_applied = 0;
  std::uint64_t checkpoints_saved = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint64_t digests_compared = 0;
  std::uint64_t digests_differing = 0;  ///< comparisons in which members differed
  DiskCounters disk;
  IdCounters ids;
  PackCounters packs;
  std::uint64_t old_reads_waited = 0;  ///< reads that had to wait because publishers were busy
  std::uint64_t forwarded = 0;
  TableCounters tables;
  std::uint64_t group_checks = 0;  ///< Dispatcher::checks
  std::uint64_t held_keys = 0;     ///< by clients of this node
  std::uint64_t ttl_checks = 0;    ///< KeyExpiry::visits
  std::uint64_t pending_requests = 0;
  std::uint64_t pending_bytes = 0;
  std::uint64_t waiters = 0;
  // Measured by the shell.
  std::uint64_t longest_turn_us = 0;  ///< the longest turn of the core strand in the last minute
  std::uint64_t uptime_ms = 0;
};

enum class EntryState : std::uint8_t { uncommitted = 1, committed = 2, applied = 3 };
[[nodiscard]] std::string_view to_string(EntryState state);

/// One event or claim of a log entry, as `weir raft log` shows it.
struct OutlineEvent {
  std::string topic;
  std::string id;
  std::optional<Offset> offset;  ///< known once the entry is applied; empty for duplicates and claims
  bool duplicate = false;
};
struct EntryOutline {
  raft::Index index;
  raft::Term term;
  std::string command;
  std::string detail;  ///< what an entry without events does, in a few words; often empty
  std::size_t bytes = 0;
  std::uint64_t time_ms = 0;  ///< 0 = the entry has no time
  EntryState state = EntryState::uncommitted;
  std::uint32_t event_count = 0;
  std::vector<OutlineEvent> events;  ///< at most kOutlineEventsMax
};
inline constexpr std::size_t kOutlineEventsMax = 16;

struct LogOutline {
  raft::Index first{1};  ///< the first entry that is still in this log
  raft::Index last;
  raft::Index commit_index;
  raft::Index applied_index;
  std::vector<EntryOutline> entries;
};

}  // namespace weir::broker
