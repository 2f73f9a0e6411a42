// The configuration that a node starts with. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/core/ports/retention_limits.hpp"
#include "wire/stated_settings.hpp"

namespace weir::broker {

/// How many topics, or parts of rows, one turn may look at. This takes a fraction of a millisecond.
inline constexpr std::size_t kLooksPerTurn = 4096;

/// Who readmits a member that lost its disk (docs/design/consensus.md#lost-data).
enum class Readmission : std::uint8_t {
  automatic = 1,  ///< the leader, as soon as the member returns with an empty folder
  by_hand = 2,    ///< an operator, who removes the member and adds it again
};

enum class MemoryLeft : std::uint8_t { enough = 1, none = 2 };

enum class TickKind : std::uint8_t {
  timely = 1,
  made_up = 2,  ///< follows the previous tick at once, for time in which the node did not run
};

struct CheckpointLimits {
  /// A checkpoint is taken once this many bytes of entries were applied since the last one, or once the delta for it
  /// has grown to delta_bytes. A start never has to apply more than that again.
  std::size_t applied_bytes = std::size_t{64} << 20U;
  std::size_t delta_bytes = std::size_t{16} << 20U;
  /// The limit for the table of ids. Beyond it, ids up to the newest checkpoint move to disk, and 3 bytes for each stay
  /// in memory.
  std::size_t ids_bytes = SIZE_MAX;
};

/// How a node uses its bucket, if it has one (docs/design/packs.md#the-bucket).
struct BucketLimits {
  /// Events that are stored in the bucket leave the disk at this age, or earlier if it fills up.
  std::uint64_t keep_local_ms = std::uint64_t{24} * 60 * 60 * 1000;
  /// Memory for blocks that were fetched from the bucket.
  std::size_t cache_bytes = std::size_t{256} << 20U;
  /// New log entries go to the bucket this often.
  std::uint64_t tail_every_ms = 60'000;
  /// How long an object stays once nothing needs it.
  std::uint64_t delete_after_ms = std::uint64_t{24} * 60 * 60 * 1000;
  /// Nothing is uploaded, evicted or deleted.
  bool is_read_only = false;
  /// The usual size of an object with log entries, or with a part of a state. Tests set it low.
  std::size_t object_bytes = std::size_t{8} << 20U;
};

/// When old events move into packs (docs/design/packs.md). The leader's values decide what is packed. Each member's own
/// size its cache and bound its backlog.
struct PackLimits {
  /// Once the oldest unpacked event has this age, those that are half as old are packed.
  std::uint64_t after_ms = std::uint64_t{60} * 60 * 1000;
  /// Beyond this size of the unpacked log, its oldest entries are packed whatever their age.
  std::uint64_t log_bytes = std::uint64_t{1} << 30U;
  /// The size of a log file. The one in use counts as unpacked, whatever it holds.
  std::uint64_t segment_bytes = std::uint64_t{256} << 20U;
  /// What retention or a removal has ended is gone from all disks after this time.
  std::uint64_t erase_within_ms = std::uint64_t{24} * 60 * 60 * 1000;
  /// The weight of a full pack (PackFacts::weight). To build one, or to read all its topics, takes about that much
  /// memory.
  std::uint64_t pack_bytes = std::uint64_t{64} << 20U;
  /// How many packs this member builds at the same time, and how many threads Lane::drafting has for that.
  std::size_t builds = 1;
  std::size_t threads = 1;
  /// Whether small packs are joined.
  bool merges = true;
  /// For packed events that were read recently.
  std::size_t cache_bytes = std::size_t{96} << 20U;
  /// For the tables of keys that readers of the state need. A leader takes as much again while it looks for events to
  /// compact.
  std::size_t key_bytes = std::size_t{512} << 20U;
  /// How long a compacted topic keeps the tombstone of a deleted key.
  std::uint64_t tombstones_ms = std::uint64_t{24} * 60 * 60 * 1000;
  BucketLimits bucket = {};
  /// How much all readers of old events together may fetch from disk per second while publishers keep the processors
  /// busy. This is about 110,000 events of 128 bytes, which cost a fifteenth of a processor.
  std::size_t old_reads_bytes_per_s = std::size_t{16} << 20U;

  /// On a full disk, this much log without events is worth a cut, a checkpoint and a new file. These add less than
  /// that themselves, however small the files are.
  [[nodiscard]] std::uint64_t idle_log_bytes() const { return std::max(segment_bytes / 4, std::uint64_t{192} << 10U); }
};

/// Limits for writes that are accepted here and not yet answered (FAULTS, default limits). Beyond them: 503 overloaded.
struct PendingLimits {
  std::size_t bytes_max = std::size_t{64} << 20U;
  std::size_t requests_max = 65'536;
  /// A transaction up to this size, or half of bytes_max, is published as one request. Tests set it low.
  std::size_t transaction_bytes = std::size_t{8} << 20U;
};

/// Drawn anew for each start.
struct StartRandomness {
  std::uint64_t boot_nonce = 0;
  std::uint64_t seed = 0;  ///< for election timeouts, and for the cluster id and epoch if this node founds the cluster
};

/// What other members learn of this node's ports, besides the addresses in the configuration.
struct ClientAddresses {
  std::string http_listen = {};  ///< where the HTTP port listens, with its scheme
  std::string kafka = {};        ///< host:port at which Kafka clients reach it; empty = it has no such port
};

/// What a node checks its peers and itself against.
struct ClusterSettings {
  wire::SharedSettings shared = {};
  std::vector<std::string> ignored = {};  ///< ids of other clusters that never make this node refuse writes
  /// A member is stale once it has been behind, or out of contact, for this long without progress. 0 = never.
  std::uint32_t stale_after_ms = 5000;
  std::map<std::string, std::string> peer_addresses = {};  ///< those in `peers`, by name
};

struct NodeConfig {
  std::string name;
  /// Names of all members that this node was started with, including its own, sorted.
  std::vector<std::string> members;
  std::string raft_address;  ///< the address at which others reach it (advertised)
  std::string http_address;
  ClientAddresses clients = {};
  ClusterSettings cluster = {};
  StartRandomness random = {};
  std::uint32_t tick_ms = 10;
  std::uint32_t heartbeat_ms = 50;
  std::uint32_t election_timeout_min_ms = 150;
  std::uint32_t election_timeout_max_ms = 300;
  std::uint32_t disk_stall_timeout_ms = 1000;
  PendingLimits pending;
  /// The size of the cache that keeps recently used log entries decoded for readers.
  std::size_t entry_cache_bytes = std::size_t{32} << 20U;
  /// How much work one turn may do. Tests set it low, so that all work that can be split is split.
  std::size_t looks_per_turn = kLooksPerTurn;
  CheckpointLimits checkpoints = {.ids_bytes = std::size_t{256} << 20U};
  PackLimits packs;
  /// A follower that is at most this many entries behind the newest checkpoint gets entries. One that is further behind
  /// gets a snapshot.
  std::uint64_t log_entries_kept = UINT64_MAX;
  /// The largest piece of a snapshot in one message. Other messages to that follower wait no longer than it takes to
  /// send.
  std::size_t snapshot_piece_bytes = std::size_t{1} << 20U;
  /// Replicas compare their state every so many entries (docs/design/state.md#digests). The value must be the same on
  /// all members: otherwise their marks are at different entries, and nothing is compared.
  std::uint64_t digest_every_entries = 1'024;
  bool topics_auto_create = true;
  RetentionLimits retention;
  Readmission readmission = Readmission::automatic;
  /// The cluster stays at or below this feature level while this node is a member; 0 = the highest level that all
  /// members know.
  wire::Level level_max = wire::Level{};
  /// For tests: makes the node behave like a build that knows fewer levels.
  wire::Level level_known = wire::kLevelKnown;
};

}  // namespace weir::broker
