// The files of the generation in use, as all threads see them. Whoever takes something from here may keep using it,
// even after the writing thread has replaced it: dropped files stay readable until the last user lets go.
//
// Thread rule: any thread reads; the store's writing thread replaces. Uses a mutex: docs/design/log.md#locks.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "raft/types.hpp"
#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/ids/id_run_files.hpp"
#include "storage/log/segment.hpp"
#include "storage/log/segment_files.hpp"
#include "storage/packs/pack_files.hpp"

namespace weir::storage {

struct GenerationFiles {
  std::shared_ptr<SegmentFiles> segment_files;  ///< prepares and removes files there
  std::shared_ptr<const Segments> segments;
  std::shared_ptr<CheckpointFiles> checkpoints;
  std::shared_ptr<IdRunFiles> id_runs;
  std::shared_ptr<PackFiles> packs;
};

class CurrentFiles {
 public:
  explicit CurrentFiles(GenerationFiles files) : files_(std::move(files)) { size_reserve(); }

  [[nodiscard]] std::shared_ptr<SegmentFiles> segment_files() const;
  [[nodiscard]] std::shared_ptr<const Segments> segments() const;
  [[nodiscard]] std::shared_ptr<CheckpointFiles> checkpoints() const;
  [[nodiscard]] std::shared_ptr<IdRunFiles> id_runs() const;
  [[nodiscard]] std::shared_ptr<PackFiles> packs() const;
  /// How often switch_to() was called.
  [[nodiscard]] std::uint64_t switches() const;

  /// See LogStore::first_index.
  [[nodiscard]] raft::Index first_index() const;
  /// The newest checkpoint that ends before the segment in use, because what is sent must not change; 0 = none.
  [[nodiscard]] raft::Index snapshot_index() const;
  /// Removes checkpoints that neither the log nor a snapshot needs any more.
  void forget_checkpoints() const;

  // --- the writing thread
  /// The log consists of `segments` from now on. `dropped` are the segments that no longer belong to it.
  void replace(Segments segments, const Segments& dropped);
  /// Removes the segments' seals in the background, and their files once nobody holds them.
  void remove(const Segments& segments) const;
  /// Another generation is in use from now on. Returns the files of the one before.
  [[nodiscard]] GenerationFiles switch_to(GenerationFiles next);

 private:
  /// Reports the largest log file and the newest checkpoint to the SegmentFiles.
  void size_reserve() const;

  mutable std::mutex mutex_;  // held to copy or replace a pointer
  GenerationFiles files_;
  std::uint64_t switches_ = 0;
};

}  // namespace weir::storage
