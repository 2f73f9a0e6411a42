// What the core of a broker (Node and its parts) needs from outside: a disk, a network and clocks. It knows nothing of
// Asio: the real implementations are in broker/disk_thread and broker/peers, those of the simulator in tests/sim.
// Called from the core strand only. Every callback runs on the core strand, never from inside the call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/entry.hpp"
#include "raft/output.hpp"
#include "raft/types.hpp"
#include "storage/bucket/object_store.hpp"
#include "storage/error.hpp"
#include "storage/log_store.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// Everything that one turn writes. Owns its data.
struct DiskWrite {
  std::optional<raft::HardState> hard_state;
  std::optional<raft::Snapshot> install;
  std::optional<raft::Index> truncate_from;
  std::vector<raft::Entry> entries;
};

/// What the scrub has read again in the background to find damage.
struct Scrubbed {
  std::uint64_t bytes = 0;
  std::uint64_t passes = 0;  ///< complete ones, over all data
};

/// Work on packs has several queues, so that each kind never waits behind a less urgent one.
enum class Lane : std::uint8_t {
  lookups = 1,   ///< of ids, for which apply waits
  reads = 2,     ///< for clients and for retention
  building = 3,  ///< of low priority; the only lane that writes
  // Only these two may wait for the bucket. Their jobs run side by side, in no order.
  fetches = 4,    ///< blocks of evicted packs
  transfers = 5,  ///< everything else
  /// Makes packs in memory, at low priority. Its jobs run side by side too, on as many processors as there are.
  drafting = 6,
};

/// The storage threads. Writes are carried out in the order given and may share one commit. The queue needs no bound of
/// its own because Raft bounds what is uncommitted and peers bound what arrives.
class Disk {
 public:
  template <class Value>
  using Done = std::move_only_function<void(std::expected<Value, storage::Error>)>;
  using WriteDone = Done<void>;
  using ReadDone = Done<std::vector<raft::Entry>>;
  using CheckpointDone = Done<storage::Checkpoint>;
  using SnapshotDone = Done<storage::SnapshotData>;
  using PieceDone = Done<storage::PieceAnswer>;
  using IdRunsDone = Done<storage::IdRuns>;
  using PlacesDone = Done<std::vector<storage::KeyedPlace>>;

  virtual ~Disk() = default;
  /// `done` runs when this write and all before it are durable, or have failed.
  virtual void write(DiskWrite write, WriteDone done) = 0;
  /// Rises with each fsync that brings the queued writes closer to their end.
  [[nodiscard]] virtual std::uint64_t flushes() const { return 0; }
  /// Like storage::LogStore::read. Runs on the reader thread, in parallel with writes.
  virtual void read(raft::Index first, raft::Index last, std::size_t bytes_max, ReadDone done) = 0;

  // --- checkpoints and snapshots: each call is like that of storage::LogStore
  /// Runs on a thread of its own, in parallel with writes and reads. Only one may be under way, and none while a
  /// snapshot is being installed.
  virtual void save(storage::Checkpoint checkpoint, WriteDone done) = 0;
  [[nodiscard]] virtual std::vector<raft::Index> checkpoints() const = 0;
  virtual void checkpoint(raft::Index index, CheckpointDone done) = 0;
  [[nodiscard]] virtual storage::IdRuns id_runs() const = 0;
  /// Runs in parallel with writes and reads. Only one may be under way, and none while a snapshot is being installed.
  virtual void move_ids(raft::Index up_to, storage::IdsOf ids_of, IdRunsDone done) = 0;
  /// Looks these keys up in these runs, on the reader thread.
  virtual void find_ids(storage::IdRuns runs, std::vector<storage::IdKey> keys, PlacesDone done) = 0;
  [[nodiscard]] virtual raft::Index snapshot_index() const = 0;
  /// Runs in parallel with writes and reads.
  virtual void read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, SnapshotDone done) = 0;
  /// Both run in order with read_snapshot().
  virtual void begin_snapshot(std::vector<std::uint64_t> packs, Done<raft::Snapshot> done);
  virtual void end_snapshot() {}
  /// Queued with the writes: the store forbids both at once, and the `install` of a snapshot must follow its last
  /// piece.
  virtual void receive(raft::SnapshotPiece piece, PieceDone done) = 0;
  /// Queued with the writes. An error counts as a failed write.
  virtual void drop_before(raft::Index index, WriteDone done) = 0;
  [[nodiscard]] virtual raft::Index first_index() const = 0;

  // --- packs
  /// Null for a disk that has none.
  [[nodiscard]] virtual std::shared_ptr<storage::PackStore> packs() const { return nullptr; }
  /// Null for a node that has none.
  [[nodiscard]] virtual std::shared_ptr<storage::ObjectStore> bucket() const { return nullptr; }
  /// True: the work is finished. False: it goes on after the others in its lane have had a step.
  using Step = std::move_only_function<bool(const storage::LogStore& store)>;
  /// Runs the steps on the lane's thread, in parallel with everything else. `done` follows the last one. It comes
  /// earlier if the disk is stopped.
  virtual void work(Lane lane, Step step, std::move_only_function<void()> done);

  // --- files: each call is like that of storage::LogStore. A disk without files needs none of these.
  [[nodiscard]] virtual std::vector<storage::LogFile> log_files() const { return {}; }
  [[nodiscard]] virtual std::uint64_t log_bytes() const { return 0; }
  [[nodiscard]] virtual raft::Index hollow_to() const { return {}; }
  /// Like storage::LogStore::roll. Queued with the writes.
  virtual void roll(WriteDone done) { done({}); }
  /// Like storage::LogStore::erase_dropped. Queued with the writes.
  virtual void erase_dropped(Done<bool> done) { done(true); }
  /// Whether `bytes` more of events fit. If the answer is nearly_full, they are refused (507) before a write can fail.
  [[nodiscard]] virtual storage::DiskSpace space(std::uint64_t /*bytes*/) const { return storage::DiskSpace::enough; }
  [[nodiscard]] virtual Scrubbed scrubbed() const { return {}; }
};

/// What happened to a message that was given to the network.
enum class Sent : std::uint8_t {
  queued = 1,   ///< on its way, but it may still be lost
  dropped = 2,  ///< no connection, or the queue is full: it will not arrive
};

/// Identifies the sender of a message: its data folder, and the start of its process.
struct PeerLife {
  std::uint64_t incarnation = 0;
  std::uint64_t boot_nonce = 0;
};

/// A member that this node dials in vain, and why.
struct Unreached {
  raft::NodeId node;
  std::string name;
  std::string why;
};

class PeerNetwork {
 public:
  virtual ~PeerNetwork() = default;
  /// Sends to the member `to` over the connection that this node dialled. Drops the message if that would queue more
  /// than kPeerQueueBytesMax.
  virtual Sent send(raft::NodeId to, wire::PeerMessage message) = 0;
  /// From now on, dials `node` (a name) at these host:port in turn, until it responds. A connection to one of them
  /// stays, and any other is closed. Without an address, the node is no longer dialled.
  virtual void dial(const std::string& /*node*/, const std::vector<std::string>& /*addresses*/) {}
  /// Closes the connections to and from `node`, later. Both sides dial again.
  virtual void disconnect(raft::NodeId /*node*/) {}
  /// The address of the connection that this node dialled to `node`; empty if it is not up.
  [[nodiscard]] virtual std::string reached_at(raft::NodeId /*node*/) const { return {}; }
  /// The names of those whose connections are plain although this node could prove who it is. Sorted.
  [[nodiscard]] virtual std::vector<std::string> plain_peers() const { return {}; }
  /// Whom this node dials in vain at the moment. Sorted by name.
  [[nodiscard]] virtual std::vector<Unreached> unreached() const { return {}; }
};

/// How long a jump of the clock must last before log time follows it: long enough for a time daemon or an alerted
/// operator to take it back. A virtual machine that was paused gives its events times that are too early for as long.
/// It is also the grace after a start, in which a wrong clock can be corrected before it deletes anything.
inline constexpr std::uint64_t kClockJumpHoldMs = 600'000;

class Clock {
 public:
  virtual ~Clock() = default;
  [[nodiscard]] virtual std::uint64_t wall_ms() const = 0;    ///< ms since 1970; may jump; 0 = the clock is not set
  [[nodiscard]] virtual std::uint64_t steady_us() const = 0;  ///< microseconds; never goes back
  /// The same, but it also counts the time for which the machine was suspended.
  [[nodiscard]] virtual std::uint64_t uptime_us() const { return steady_us(); }
  /// Simulated clocks are corrected sooner.
  [[nodiscard]] virtual std::uint64_t jump_hold_ms() const { return kClockJumpHoldMs; }
  /// What steady_us() will return after timeout_ms.
  [[nodiscard]] std::uint64_t deadline_us(std::uint32_t timeout_ms) const {
    return steady_us() + std::uint64_t{timeout_ms} * 1000;
  }
};

/// 64 MiB: several times what a leader may have in flight to one follower (16 MiB), which leaves room for forwarded
/// requests.
inline constexpr std::size_t kPeerQueueBytesMax = std::size_t{64} << 20U;

}  // namespace weir::broker
