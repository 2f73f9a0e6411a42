// A LogStore without a disk, for simulations. Durable data lives in a SimDisk, which outlives the store as a disk
// outlives a process. To simulate a crash, destroy the store and open another on the same SimDisk.
//
// Deterministic: no clock, no randomness; faults happen only on request. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/log_store.hpp"
#include "tests/sim/sim_pack_store.hpp"

namespace weir::sim {

/// When a disk is lost: whether the node that starts anew knows of it (storage::Identity::lost_data).
enum class Loss : std::uint8_t { noticed = 1, unnoticed = 2 };

/// Checkpoints, packs and entries without events always find room, as they do in the reserve of a real folder.
struct DiskSize {
  std::uint64_t bytes = 0;  ///< events are refused beyond this; 0 = the disk never fills up
  /// So many bytes of events can still be written then, as into a log file that is preallocated. Later ones wait.
  std::uint64_t spare_bytes = 0;
};

/// The data that survives a crash, and the faults that are requested.
class SimDisk {
 public:
  /// Creates an empty data folder of `node`; the store gives it `incarnation` when it is first opened.
  SimDisk(std::string node, std::uint64_t incarnation);

  /// Makes the next append or found fail with `code`; nothing of it becomes durable. Unless the code is disk_full, the
  /// store then writes no more, as after a failed flush.
  void fail_next(storage::Errc code) { fail_next_ = code; }

  /// Simulates a power cut in the middle of the next append, found or save: only its first `steps` steps become
  /// durable. The steps of an append, in order: the hard state (if it changes), an install, the truncation together
  /// with the first entry after it, each further entry. Of found: the entry, the cluster's name. Of save: the
  /// checkpoint. The call returns io and the store is dead; the disk stays intact.
  void tear_next(std::size_t steps) { tear_next_ = steps; }
  /// Makes the next save fail with `code` and leave nothing. The store continues.
  void fail_next_save(storage::Errc code) { fail_next_save_ = code; }

  /// Reads of the log and of checkpoints fail, until this is undone or the store is opened again.
  void fail_reads() { is_unreadable_ = true; }
  void heal_reads() { is_unreadable_ = false; }
  /// The data was set aside, and is taken back (storage::Identity::lost_data).
  void mark_as_lost() { identity_.lost_data = true; }

  /// Flips a bit in the entry's record: reading it, and opening the disk, return `damaged`.
  void flip_bit(raft::Index index) { rotten_.insert(index); }

  /// Replaces an entry, with a valid checksum: a disk does not do this, but a bug or faulty memory may.
  void forge(const raft::Entry& entry);

  /// Makes an entry hollow, as an older release did when it rewrote a file. Requires index <= sendable().
  void make_hollow(raft::Index index);

  /// Flips a bit in the checkpoint of `index`.
  void flip_bit_of_checkpoint(raft::Index index) { rotten_checkpoints_.insert(index); }
  /// Flips a bit in the part of a snapshot received so far. Requires that there is one.
  void flip_bit_of_received();

  /// Makes the next put of a pack fail with `code` and leave nothing. The store continues.
  void fail_next_pack(storage::Errc code) { packs_->fail_next_put = code; }
  /// See PackDisk::flip_bit. No snapshot with such a pack can be sent (`gone`).
  bool flip_bit_of_pack(std::uint64_t number, std::uint64_t place = 0) { return packs_->flip_bit(number, place); }
  /// Another object after an install or wipe().
  [[nodiscard]] PackDisk& packs() { return *packs_; }
  [[nodiscard]] const PackDisk& packs() const { return *packs_; }

  /// Erases everything; the next opening creates a new store with `incarnation`. Requires that no store is open.
  void wipe(std::uint64_t incarnation, Loss loss = Loss::unnoticed);

  /// Sets how many entries at the log's end are in the active file, which cannot be part of a snapshot.
  void set_entries_in_use(std::uint64_t count) { entries_in_use_ = count; }

  [[nodiscard]] bool is_open() const { return open_; }
  [[nodiscard]] const storage::Identity& identity() const { return identity_; }
  /// The CONFIG entry with which the cluster was founded, even if the log no longer has it.
  [[nodiscard]] const raft::Entry& founding() const { return founding_; }
  [[nodiscard]] const raft::HardState& hard_state() const { return hard_state_; }
  /// Sets what the store returns for space().
  void set_space(storage::DiskSpace space) { space_ = space; }
  /// Sets how much of the disk is used, for is_filling_up().
  void set_used_percent(unsigned percent) { used_percent_ = percent; }
  /// Also for the disk that replaces a lost one.
  void set_size(const DiskSize& size) { size_ = size; }
  [[nodiscard]] const DiskSize& size() const { return size_; }
  /// By the log, the packs, the deltas and the newest state.
  [[nodiscard]] std::uint64_t used_bytes() const;
  [[nodiscard]] bool has_room_for(std::uint64_t bytes) const {
    return size_.bytes == 0 || used_bytes() + bytes <= size_.bytes;
  }

  /// The durable log; the first entry has first_index().
  [[nodiscard]] const std::vector<raft::Entry>& entries() const { return entries_; }
  [[nodiscard]] raft::Index first_index() const { return first_index_; }
  [[nodiscard]] raft::Index last_index() const { return first_index_.prev() + entries_.size(); }
  /// Returns the term of an entry; 0 if `index` is not in the log.
  [[nodiscard]] raft::Term term_at(raft::Index index) const;
  [[nodiscard]] const std::vector<storage::Checkpoint>& checkpoints() const { return checkpoints_; }
  /// The index that the newest checkpoint covers, even if the log no longer has it; 0 = there is none.
  [[nodiscard]] raft::Index covered() const { return checkpoints_.empty() ? raft::Index{} : checkpoints_.back().index; }
  /// The index that the newest sendable snapshot covers; 0 = there is none.
  [[nodiscard]] raft::Index sendable() const { return sendable_; }
  /// Entries up to here may be hollow; 0 = none is.
  [[nodiscard]] raft::Index hollow_to() const { return hollow_to_; }
  /// The number of successful calls of append, found, drop_before and the like since the disk was created.
  [[nodiscard]] std::uint64_t writes_done() const { return writes_done_; }

 private:
  friend class SimLogStore;
  void roll();
  storage::Identity identity_;
  raft::Entry founding_;
  raft::HardState hard_state_;
  std::vector<raft::Entry> entries_;
  raft::Index first_index_{1};
  raft::Term prev_term_;                          ///< of the entry before first_index_
  std::vector<storage::Checkpoint> checkpoints_;  ///< oldest first
  storage::IdRuns id_runs_;
  std::shared_ptr<PackDisk> packs_ = std::make_shared<PackDisk>();
  raft::Snapshot incoming_;  ///< the snapshot being received from a leader
  std::string received_;     ///< the part of its content received so far
  bool whole_ = false;       ///< the snapshot is complete and valid
  std::uint64_t entries_in_use_ = 0;
  raft::Index sendable_;  ///< never decreases: a full file stays full
  raft::Index hollow_to_;
  storage::DiskSpace space_ = storage::DiskSpace::enough;
  unsigned used_percent_ = 0;
  DiskSize size_;
  mutable std::uint64_t used_bytes_ = 0;
  /// The numbers of writes and of changed packs when it was counted: a node asks for its space at every step.
  mutable std::optional<std::pair<std::uint64_t, std::uint64_t>> used_as_of_;
  std::set<raft::Index> rotten_;
  std::set<raft::Index> rotten_checkpoints_;
  std::optional<storage::Errc> fail_next_;
  std::optional<storage::Errc> fail_next_save_;
  std::optional<std::size_t> tear_next_;
  std::uint64_t writes_done_ = 0;
  bool is_unreadable_ = false;
  bool open_ = false;
};

class SimLogStore final : public storage::LogStore {
 public:
  static constexpr std::uint64_t kEntriesInFile = 16;

  /// `disk` must outlive the store. Returns in_use, mismatch and damaged like a real folder.
  [[nodiscard]] static std::expected<std::unique_ptr<SimLogStore>, storage::Error> open(SimDisk& disk,
                                                                                        const std::string& node_name);
  ~SimLogStore() override;
  SimLogStore(const SimLogStore&) = delete;
  SimLogStore& operator=(const SimLogStore&) = delete;

  [[nodiscard]] const storage::Identity& identity() const override { return disk_.identity_; }
  [[nodiscard]] const raft::Recovered& recovered() const override { return recovered_; }
  [[nodiscard]] std::expected<void, storage::Error> create_cluster(std::string_view cluster_id,
                                                                   const raft::Entry& config) override;
  [[nodiscard]] std::expected<void, storage::Error> append(std::span<const storage::LogWrite> writes) override;
  /// Drops exactly the entries before `index`, as if each had its own segment, except those of the newest snapshot and
  /// those in the active file.
  [[nodiscard]] std::expected<void, storage::Error> drop_before(raft::Index index) override;
  [[nodiscard]] raft::Index first_index() const override { return disk_.first_index_; }
  [[nodiscard]] raft::Index snapshot_index() const override { return disk_.sendable(); }
  [[nodiscard]] std::expected<void, storage::Error> save(const storage::Checkpoint& checkpoint) override;
  [[nodiscard]] std::vector<raft::Index> checkpoints() const override;
  [[nodiscard]] std::expected<storage::Checkpoint, storage::Error> checkpoint(raft::Index index) const override;
  [[nodiscard]] storage::IdRuns id_runs() const override { return disk_.id_runs_; }
  [[nodiscard]] std::expected<storage::IdRuns, storage::Error> move_ids(raft::Index up_to,
                                                                        const storage::IdsOf& ids_of) override;
  /// The last few snapshots that were requested can be continued, whatever is saved or dropped meanwhile.
  [[nodiscard]] std::expected<storage::SnapshotData, storage::Error> read_snapshot(std::uint64_t number,
                                                                                   std::uint64_t offset,
                                                                                   std::size_t bytes_max) override;
  [[nodiscard]] std::expected<raft::Snapshot, storage::Error> begin_snapshot(
      std::span<const std::uint64_t> packs) override;
  [[nodiscard]] std::expected<storage::PieceAnswer, storage::Error> receive(const raft::SnapshotPiece& piece) override;
  [[nodiscard]] std::shared_ptr<storage::PackStore> packs() const override { return packs_; }
  [[nodiscard]] std::expected<bool, storage::Error> erase_dropped() override;
  /// Returns files as if every kEntriesInFile entries had their own.
  [[nodiscard]] std::vector<storage::LogFile> log_files() const override;
  [[nodiscard]] raft::Index hollow_to() const override { return disk_.hollow_to_; }
  [[nodiscard]] std::expected<void, storage::Error> roll() override;
  [[nodiscard]] storage::DiskSpace space(std::uint64_t bytes) const override;
  [[nodiscard]] bool is_filling_up() const override;
  [[nodiscard]] std::expected<std::vector<raft::Entry>, storage::Error> read(raft::Index first, raft::Index last,
                                                                             std::size_t bytes_max) const override;

 private:
  explicit SimLogStore(SimDisk& disk) : disk_(disk), packs_(std::make_shared<SimPackStore>(disk.packs_)) {}

  [[nodiscard]] std::optional<storage::Error> fault_before_writing();
  /// Returns false after the power cut.
  [[nodiscard]] bool step();
  [[nodiscard]] std::expected<void, storage::Error> done();
  void truncate(raft::Index from);
  void write_log(std::span<const storage::LogWrite> writes);
  void install(const raft::Snapshot& snapshot);
  void forget_checkpoints();
  void recover();

  /// A sendable snapshot. The same number always means the same bytes.
  struct Made {
    raft::Snapshot snapshot;
    std::string content;
    raft::Index first_index;
    PackDisk::Files packs;
  };
  [[nodiscard]] const Made& newest_snapshot(const PackDisk::Files& packs);
  [[nodiscard]] bool has_dropped_pack(const Made& made) const;

  SimDisk& disk_;
  std::shared_ptr<SimPackStore> packs_;
  raft::Recovered recovered_;
  std::deque<Made> made_;                  ///< latest first
  std::string failed_;                     ///< why the store no longer writes; empty = it still does
  std::optional<std::size_t> steps_left_;  ///< steps of the current call until the power cut
};

}  // namespace weir::sim
