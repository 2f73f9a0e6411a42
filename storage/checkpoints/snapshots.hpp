// Checkpoints, and the snapshots that are made of them: saves the former, sends and receives the latter.
//
// Thread rule: each group of functions has its own thread; they may run at the same time. `folder` and `files` outlive
// this object.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <thread>
#include <vector>

#include "raft/raft.hpp"
#include "storage/checkpoints/snapshot_content.hpp"
#include "storage/checkpoints/snapshot_inbox.hpp"
#include "storage/current_files.hpp"
#include "storage/folder.hpp"
#include "storage/log_store.hpp"

namespace weir::storage {

class Snapshots {
 public:
  /// `incarnation` is the node's own (Identity::incarnation). A transfer that has paused for `idle` may have to start
  /// over.
  Snapshots(DataFolder& folder, CurrentFiles& files, std::uint64_t incarnation, std::chrono::milliseconds idle)
      : folder_(folder), files_(files), incarnation_(incarnation), idle_(idle) {}

  // --- any thread, but one call at a time
  /// See LogStore::save.
  [[nodiscard]] std::expected<void, Error> save(const Checkpoint& checkpoint);

  // --- any thread, but one call at a time
  /// See LogStore::read_snapshot.
  [[nodiscard]] std::expected<SnapshotData, Error> read(std::uint64_t number, std::uint64_t offset,
                                                        std::size_t bytes_max);
  /// See LogStore::begin_snapshot.
  [[nodiscard]] std::expected<raft::Snapshot, Error> begin(std::span<const std::uint64_t> packs);
  /// See LogStore::end_snapshot.
  void end();

  // --- the writing thread
  /// See LogStore::receive.
  [[nodiscard]] std::expected<PieceAnswer, Error> receive(const raft::SnapshotPiece& piece);
  /// Hands over the received snapshot. Requires that receive() answered `whole` for it.
  [[nodiscard]] std::unique_ptr<SnapshotInbox> take_received(const raft::Snapshot& snapshot);
  /// Lets go of snapshots that nobody has asked for in a while, because they hold on to files. Never waits for a read.
  void forget_unused();
  /// Stops sending snapshots that hold a dropped file. False: one is being read, so ask again.
  [[nodiscard]] bool release_dropped();
  /// Gives up the snapshot that is being received, if it is outdated or its sender has stopped. Its files stay. False:
  /// it is still of use.
  [[nodiscard]] bool release_received();
  /// Strips the states of all checkpoints before the one that can be sent, in the background. False: some are left.
  [[nodiscard]] bool erase_old_states();
  /// Another generation is in use from now on (CurrentFiles::switch_to). Nothing of the one before is sent any more.
  [[nodiscard]] GenerationFiles switch_to(GenerationFiles next);

 private:
  /// A snapshot that is being sent.
  struct Sending {
    std::unique_ptr<SnapshotSource> source;
    std::chrono::steady_clock::time_point last_used;
  };
  /// See CheckpointFiles::strip_states.
  void strip_states();
  /// False: none is left, or it cannot be stripped now.
  [[nodiscard]] bool strip_oldest_state();

  DataFolder& folder_;
  CurrentFiles& files_;
  const std::uint64_t incarnation_;
  const std::chrono::milliseconds idle_;
  std::unique_ptr<SnapshotInbox> inbox_;  ///< the snapshot that is being received
  std::chrono::steady_clock::time_point last_received_;
  std::mutex saving_mutex_;             // held while a checkpoint's file is written; taken before sending_mutex_
  std::mutex sending_mutex_;            // protects sending_ (docs/design/log.md#locks)
  std::vector<Sending> sending_;        ///< the one that began first comes first
  std::optional<std::uint64_t> begun_;  ///< the number of the last one from begin(); under sending_mutex_ too
  std::atomic<bool> is_erasing_ = false;
  std::jthread eraser_;  ///< of erase_old_states(); declared last, so that it ends first
};

}  // namespace weir::storage
