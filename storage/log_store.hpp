// Where a node keeps what it must not forget: its Raft log, its term and vote, and checkpoints of the applied state.
//
// Thread rule: one thread writes. It calls create_cluster, append, drop_before, roll, receive and erase_dropped. The
// other functions say who may call them; they may run beside the writing thread.
//
// LmdbLogStore (storage/lmdb_log_store.hpp) is the product's implementation, and tests/sim has that of the simulator.
// One contract test runs against both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/entry.hpp"
#include "raft/raft.hpp"
#include "storage/error.hpp"
#include "storage/ids/id_run.hpp"
#include "storage/packs/pack_store.hpp"

namespace weir::storage {

struct Identity {
  std::string node;               ///< the node's name
  std::uint64_t incarnation = 0;  ///< a random number, drawn when the folder was created
  std::string cluster_id;         ///< empty until create_cluster() has succeeded
  /// The node's data was damaged, and it has not caught up since. Even with an empty log, such a node never founds a
  /// cluster: the other members must let it in again (docs/design/log.md#damage).
  bool lost_data = false;
};

/// Whether the disk has room for more events. The answer is renewed every second.
enum class DiskSpace : std::uint8_t {
  enough = 1,
  /// New events must be refused now, before a write fails (507). Events that are under way still fit, and so does
  /// everything that frees space.
  nearly_full = 2,
};

/// What apply made of the log, up to and including the entry at `index`. A start loads it and applies only the entries
/// after it.
struct Checkpoint {
  raft::Index index;   ///< the last entry that it covers; each checkpoint covers more than the one before
  raft::Term term;     ///< of that entry
  raft::Entry config;  ///< the CONFIG entry in force there
  /// The small tables in full: topics, floors, log time (StateMachine::save). Never empty when it is saved. The store
  /// may strip it from checkpoints before snapshot_index(), as only their deltas are needed.
  raft::Bytes state;
  /// The rows and ids that were added since the checkpoint before this one (StateMachine::take_delta). They are saved
  /// in the parts in which they were collected, and read as one part.
  std::vector<raft::Bytes> delta;
};

/// A piece of a snapshot that is being sent.
struct SnapshotData {
  raft::Snapshot snapshot;   ///< index 0 = there is no snapshot
  std::uint64_t offset = 0;  ///< where in the snapshot's content `data` begins
  raft::Bytes data;
};

/// What became of a received piece of a snapshot.
enum class PieceAnswer : std::uint8_t {
  more = 1,   ///< stored; more pieces must follow
  whole = 2,  ///< this was the last one: the snapshot is durable and verified, and may be installed
  refused =
      3,  ///< the piece does not continue the ones before, or the snapshot is invalid; everything of it is removed
};

/// A file of the log that is no longer written to. It holds entries [first, end).
struct LogFile {
  raft::Index first;
  raft::Index end;
  std::uint64_t bytes = 0;  ///< the space that the file takes
  friend bool operator==(const LogFile&, const LogFile&) = default;
};

/// One step of what Raft wants written. Its parts become durable in this order: hard_state, install, truncate_from,
/// entries.
struct LogWrite {
  std::optional<raft::HardState> hard_state;
  std::optional<raft::Index> truncate_from;
  /// Consecutive entries. They begin at truncate_from if that is given, otherwise after the last entry.
  std::span<const raft::Entry> entries;
  /// Replaces the log and all checkpoints with the received snapshot. A crash leaves either the old log or the new one.
  /// Identity and hard state stay. The log then continues after the snapshot's index. Requires that receive() answered
  /// `whole` for this snapshot.
  std::optional<raft::Snapshot> install = std::nullopt;
};

/// The size that a hollow entry is charged where bytes are limited, because there may be very many of them in a row.
inline constexpr std::size_t kHollowBytes = 64;

class LogStore {
 public:
  virtual ~LogStore() = default;

  /// What was on disk when the store was opened. Of all writes, only create_cluster() changes it.
  [[nodiscard]] virtual const Identity& identity() const = 0;
  [[nodiscard]] virtual const raft::Recovered& recovered() const = 0;

  // --- the log

  /// Makes the node a member of a new cluster: `config` becomes entry 1, and the store gets term 1 and the cluster's
  /// id. After a crash either all of this holds, or the store is still empty. Requires an empty log.
  [[nodiscard]] virtual std::expected<void, Error> create_cluster(std::string_view cluster_id,
                                                                  const raft::Entry& config) = 0;

  /// Writes all of it, and returns when everything is durable. After an error nothing more can be written, and
  /// the caller stops the node, because a failed flush is never retried. The one exception is disk_full: nothing was
  /// written, and the same call may be made again.
  [[nodiscard]] virtual std::expected<void, Error> append(std::span<const LogWrite> writes) = 0;
  /// Call this when appends have paused. The store does what it has put off to make them faster, and lets go of
  /// snapshots that nobody asks for. Entries are neither more nor less durable afterwards. After an error nothing more
  /// can be written.
  [[nodiscard]] virtual std::expected<void, Error> tidy_up() { return {}; }

  /// Drops entries before `index`, but only whole files from the front of the log, and none that the newest snapshot
  /// that can be sent needs. The files are removed in the background. Errors as append(). Requires an index that is at
  /// most the last one + 1.
  [[nodiscard]] virtual std::expected<void, Error> drop_before(raft::Index index) = 0;
  /// Continues the log in a new file, unless the one in use is empty. The old file can then be dropped,
  /// and its checkpoints can be sent. Errors as append(); after disk_full nothing has changed.
  [[nodiscard]] virtual std::expected<void, Error> roll() = 0;

  /// The first entry that the log still has, or would have if it were not empty. From any thread.
  [[nodiscard]] virtual raft::Index first_index() const = 0;
  /// Entries [first, last], or fewer if the log ends before. Stops after the entry that reaches `bytes_max` of data, so
  /// it returns at least one. Every checksum is verified: the error is `damaged`, never a wrong byte. The error is
  /// `gone` if `first` < first_index(). From any thread.
  [[nodiscard]] virtual std::expected<std::vector<raft::Entry>, Error> read(raft::Index first, raft::Index last,
                                                                            std::size_t bytes_max) const = 0;
  /// Whether the disk has room for `bytes` of events, including those that are under way. From any thread; cheap.
  [[nodiscard]] virtual DiskSpace space(std::uint64_t bytes) const = 0;
  /// Whether 80 % of the disk is used, or events will soon be refused. From any thread; asks the file system.
  [[nodiscard]] virtual bool is_filling_up() const { return space(0) != DiskSpace::enough; }
  /// How much can be written without touching the reserve, even if events are refused. Thread rule as above.
  [[nodiscard]] virtual std::uint64_t spare_bytes() const { return 0; }
  /// How large a snapshot could be installed if this much of log and packs was deleted first. Thread rule as above.
  [[nodiscard]] virtual std::uint64_t snapshot_room_without(std::uint64_t data_bytes) const { return data_bytes; }

  // --- checkpoints

  /// Durable on return. Requires a higher index than that of the checkpoint before, and at most that of the last
  /// durable entry. An error leaves the older checkpoints and the store usable. From any thread, but one call at a
  /// time.
  [[nodiscard]] virtual std::expected<void, Error> save(const Checkpoint& checkpoint) = 0;
  /// The indexes of the checkpoints that are kept, oldest first. The newest one has the state; of the others only the
  /// deltas are needed. A checkpoint is removed once the entries of its delta are dropped, except the newest one and
  /// that of snapshot_index(). From any thread.
  [[nodiscard]] virtual std::vector<raft::Index> checkpoints() const = 0;
  /// Verified, as in read(). The error is `gone` if it is none of checkpoints(). From any thread.
  [[nodiscard]] virtual std::expected<Checkpoint, Error> checkpoint(raft::Index index) const = 0;

  /// The ids that were moved from deltas into runs. Runs that end before first_index() go by themselves. From any
  /// thread.
  [[nodiscard]] virtual IdRuns id_runs() const = 0;
  /// Puts the ids of all deltas up to the checkpoint of `up_to` into runs, durably, and makes damaged runs again.
  /// Returns all runs. An error leaves the store usable, and all runs except damaged ones. From any thread, but one
  /// call at a time, and not beside save().
  [[nodiscard]] virtual std::expected<IdRuns, Error> move_ids(raft::Index up_to, const IdsOf& ids_of) = 0;

  // --- snapshots. A snapshot is a checkpoint, the older ones whose deltas are still needed, and the log up to there.

  /// The last entry that the newest snapshot that can be sent covers; 0 = there is none yet. From any thread.
  [[nodiscard]] virtual raft::Index snapshot_index() const = 0;
  /// Reads the snapshot `number` from `offset` on. If that one can no longer be sent, or never could, reads the newest
  /// one from its beginning. Returns at most `bytes_max` bytes, and at least one unless the snapshot ends there. The
  /// error is `gone` while one of its packs is damaged. From any thread, but one call at a time.
  [[nodiscard]] virtual std::expected<SnapshotData, Error> read_snapshot(std::uint64_t number, std::uint64_t offset,
                                                                         std::size_t bytes_max) = 0;
  /// Begins the newest snapshot with only these packs, which are ascending. read_snapshot() then knows its number.
  /// Index 0 = there is none. Thread rule as read_snapshot().
  [[nodiscard]] virtual std::expected<raft::Snapshot, Error> begin_snapshot(std::span<const std::uint64_t> /*packs*/) {
    return raft::Snapshot{};
  }
  /// Lets go of that snapshot, and so of the files that were dropped meanwhile. Thread rule as read_snapshot().
  virtual void end_snapshot() {}
  /// Takes the next piece of a leader's snapshot. A piece with offset 0 begins a snapshot, and removes what was
  /// received of another. An error leaves the store usable.
  [[nodiscard]] virtual std::expected<PieceAnswer, Error> receive(const raft::SnapshotPiece& piece) = 0;

  // --- packs

  /// Those of the log that is in use: an installed snapshot brings another object. A snapshot has all packs that are
  /// there when it is first read. From any thread.
  [[nodiscard]] virtual std::shared_ptr<PackStore> packs() const = 0;

  /// Leaves no trace on disk of the entries, checkpoints and packs that were dropped, nor of the states of checkpoints
  /// before snapshot_index(). Snapshots that hold one of their files can no longer be sent. False: some are not gone
  /// yet, so ask again. That lasts while somebody holds a removed pack, a newer snapshot is being received, or damaged
  /// data is set aside. Called by the writing thread; never waits for a file to be removed. Errors as append().
  [[nodiscard]] virtual std::expected<bool, Error> erase_dropped() = 0;

  // --- files. Those that an older release rewrote have hollow entries (raft::Command::hollow) in place of events that
  // were no longer retained. Such an entry keeps its index and term.

  /// The files that are no longer written to, oldest first. From any thread.
  [[nodiscard]] virtual std::vector<LogFile> log_files() const = 0;
  /// The space that all files of the log take, including the one in use. From any thread.
  [[nodiscard]] virtual std::uint64_t log_bytes() const { return 0; }
  /// Entries up to this one may be hollow; 0 = none is. Never above snapshot_index(). From any thread.
  [[nodiscard]] virtual raft::Index hollow_to() const = 0;
};

}  // namespace weir::storage
