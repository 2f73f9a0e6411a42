// The LogStore on a real disk: chunks of entries in a chain of LMDB files, and term and vote in another
// (storage/README.md). This class joins the parts; each of them owns its state.
//
// Thread rule: as LogStore. Owns its folder from open() until it is destroyed: no other store, in this process or
// another, can open it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/checkpoints/snapshots.hpp"
#include "storage/current_files.hpp"
#include "storage/durability.hpp"
#include "storage/folder.hpp"
#include "storage/log/entry_reader.hpp"
#include "storage/log/log_writer.hpp"
#include "storage/log/segment.hpp"
#include "storage/log_store.hpp"
#include "storage/quarantine.hpp"

namespace weir::storage {

class LmdbLogStore final : public LogStore {
 public:
  /// With this size, 256 GiB of log are 1,000 files. Each is small enough to be dropped, checked and sent by itself.
  static constexpr std::uint64_t kSegmentBytes = std::uint64_t{256} << 20U;
  static constexpr std::uint64_t kSegmentBytesMin = std::uint64_t{256} << 10U;
  static constexpr std::uint64_t kSegmentBytesMax = std::uint64_t{4} << 30U;
  /// The size that suits the disk of `folder`, which need not exist yet: kSegmentBytes, or a smaller power of two if
  /// the disk would have no room for kSegmentsOfDisk such files. The space that the folder takes already counts as
  /// room.
  [[nodiscard]] static std::uint64_t segment_bytes_for(const std::string& folder);
  static constexpr std::uint64_t kSegmentsOfDisk = 32;

  struct Options {
    /// Created if it is missing. Its parent must exist.
    std::string folder;
    /// The node's name, 1 to 255 bytes. Must be the one that the folder was created with.
    std::string node_name;
    /// The size at which a file of the log is full, kSegmentBytesMin to kSegmentBytesMax. A file can exceed it by what
    /// one call of append() brings.
    std::uint64_t segment_bytes = kSegmentBytes;
    Durability durability = Durability::two_flushes;  ///< brokers use one_flush unless told otherwise
    /// The node has other members to copy from. So if its data is damaged, that is set aside, and the store opens empty
    /// (Identity::lost_data). Otherwise data that was set aside is verified again, and used if it is whole.
    bool rejoin = false;
    /// The transfer of a snapshot that has paused for this long may have to start over.
    std::chrono::milliseconds snapshot_idle = std::chrono::minutes(1);
    std::chrono::milliseconds reread_pause = kRereadPause;
    /// For `weir recover`: opens the generation of this name, whatever CURRENT and DAMAGED say, and removes no other.
    std::string generation = {};
  };

  /// Opens the folder, or creates it with a fresh incarnation. Verifies every byte of the log. For a file with a seal,
  /// this was done when the seal was written (segment_seal.hpp).
  [[nodiscard]] static std::expected<std::unique_ptr<LmdbLogStore>, Error> open(const Options& options);
  LmdbLogStore(const LmdbLogStore&) = delete;
  LmdbLogStore& operator=(const LmdbLogStore&) = delete;
  /// Calls tidy_up(). If that fails, the next start does the work.
  ~LmdbLogStore() override;

  // --- LogStore
  [[nodiscard]] const Identity& identity() const override { return identity_; }
  [[nodiscard]] const raft::Recovered& recovered() const override { return recovered_; }
  [[nodiscard]] std::expected<void, Error> create_cluster(std::string_view cluster_id,
                                                          const raft::Entry& config) override;
  [[nodiscard]] std::expected<void, Error> append(std::span<const LogWrite> writes) override;
  [[nodiscard]] std::expected<void, Error> tidy_up() override;
  [[nodiscard]] std::expected<void, Error> drop_before(raft::Index index) override;
  [[nodiscard]] std::expected<void, Error> roll() override;
  [[nodiscard]] raft::Index first_index() const override;
  [[nodiscard]] std::expected<std::vector<raft::Entry>, Error> read(raft::Index first, raft::Index last,
                                                                    std::size_t bytes_max) const override;
  [[nodiscard]] DiskSpace space(std::uint64_t bytes) const override;

  [[nodiscard]] std::expected<void, Error> save(const Checkpoint& checkpoint) override;
  [[nodiscard]] std::vector<raft::Index> checkpoints() const override;
  [[nodiscard]] std::expected<Checkpoint, Error> checkpoint(raft::Index index) const override;
  [[nodiscard]] IdRuns id_runs() const override;
  [[nodiscard]] std::expected<IdRuns, Error> move_ids(raft::Index up_to, const IdsOf& ids_of) override;

  [[nodiscard]] raft::Index snapshot_index() const override;
  [[nodiscard]] std::expected<SnapshotData, Error> read_snapshot(std::uint64_t number, std::uint64_t offset,
                                                                 std::size_t bytes_max) override;
  [[nodiscard]] std::expected<raft::Snapshot, Error> begin_snapshot(std::span<const std::uint64_t> packs) override {
    return snapshots_.begin(packs);
  }
  void end_snapshot() override { snapshots_.end(); }
  [[nodiscard]] bool is_filling_up() const override;
  [[nodiscard]] std::uint64_t spare_bytes() const override;
  [[nodiscard]] std::uint64_t snapshot_room_without(std::uint64_t data_bytes) const override;
  [[nodiscard]] std::expected<PieceAnswer, Error> receive(const raft::SnapshotPiece& piece) override;

  [[nodiscard]] std::shared_ptr<PackStore> packs() const override;
  [[nodiscard]] std::expected<bool, Error> erase_dropped() override;

  [[nodiscard]] std::vector<LogFile> log_files() const override;
  [[nodiscard]] std::uint64_t log_bytes() const override;
  [[nodiscard]] raft::Index hollow_to() const override;

  // --- damage and repair
  /// Why earlier data was set aside or deleted; empty = none was. Never changes.
  [[nodiscard]] const std::optional<Damage>& loss() const { return loss_; }
  /// The node has caught up with its cluster, so the damaged data is removed in the background. But data of another
  /// cluster may be ahead of this one: it is saved, and the result says where. Called by the writing thread.
  [[nodiscard]] std::expected<std::optional<std::string>, Error> forget_damage();

  /// Continues the log as that of another cluster, for `weir restore` and `weir recover`. `entries` begin with its
  /// CONFIG, in a higher term than all before it. Then the folder gets the cluster's id. If this is interrupted, no
  /// node starts with the folder, and the call can be repeated. Errors as append(). Called by the writing thread while
  /// no node uses the store.
  [[nodiscard]] std::expected<void, Error> begin_life(std::string_view cluster_id,
                                                      std::span<const raft::Entry> entries);

  // --- what the files are; from any thread
  /// The files of the log, oldest first.
  [[nodiscard]] std::vector<std::string> segment_paths() const;
  /// Those that are no longer written to.
  [[nodiscard]] std::vector<RolledFile> rolled_files() const;
  [[nodiscard]] std::shared_ptr<PackFiles> pack_files() const { return files_.packs(); }
  /// Returns when the next file is ready, if one was due, and dropped files are removed. For tests and benchmarks.
  void wait_for_background();

 private:
  LmdbLogStore(DataFolder folder, SegmentOptions options, GenerationFiles files, StateFile state, LogTail tail,
               std::chrono::milliseconds snapshot_idle);
  [[nodiscard]] static std::expected<std::unique_ptr<LmdbLogStore>, Error> open_folder(const Options& options);
  /// Mends what a power cut or an interrupted create_cluster() did to the log.
  [[nodiscard]] std::expected<void, Error> mend(const RecoveredLog& log);
  /// Takes the log as it is now for what was recovered.
  void set_recovered(std::vector<raft::Index> config_entries);
  /// Puts the received snapshot in the place of the log.
  [[nodiscard]] std::expected<void, Error> install(const raft::Snapshot& snapshot);
  /// Has the generations removed that are not in use. False: some are left.
  [[nodiscard]] bool erase_other_generations();

  DataFolder folder_;  // declared first, so that its lock is released last
  const SegmentOptions options_;
  const std::optional<Damage> loss_;
  Identity identity_;
  raft::Recovered recovered_;

  CurrentFiles files_;
  LogWriter writer_;
  EntryReader reader_;
  Snapshots snapshots_;
};

}  // namespace weir::storage
