// Restores a state from the bucket alone onto a simulated disk, with the steps of `weir restore --from-bucket`, and
// compares the result with the model. One thread.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/history/checkpoints/log_contents.hpp"
#include "tests/sim/checkers/model.hpp"
#include "tests/sim/memory_bucket.hpp"
#include "tests/sim/sim_log_store.hpp"
#include "wire/backup_stream.hpp"

namespace weir::sim {

/// Errors are for people.
class RestoredCopy {
 public:
  using Done = std::expected<void, std::string>;

  RestoredCopy(std::shared_ptr<Objects> objects, broker::ObjectKeys keys);

  /// Restores the state, and the entries behind it up to `until`.
  [[nodiscard]] Done restore(const broker::ListedState& state, raft::Index until);
  /// Applies what was restored.
  [[nodiscard]] std::expected<broker::LogContents, std::string> replay();
  /// Every event that was retained then must be in the log, in a pack, or in a copy that the table has.
  [[nodiscard]] Done check_events(const Model& model);

  [[nodiscard]] const SimDisk& image() const { return image_; }
  [[nodiscard]] const broker::StateManifest& manifest() const { return manifest_; }
  /// As the bucket has it, for the last entry.
  [[nodiscard]] std::optional<std::uint64_t> digest() const { return digest_; }

 private:
  [[nodiscard]] Done read_parts(const broker::StateKey& key);
  [[nodiscard]] Done put(const wire::BackupPart& part);
  [[nodiscard]] Done write(storage::LogWrite write, raft::Term term);
  [[nodiscard]] Done add_evicted_packs();
  [[nodiscard]] Done append_tails(raft::Index until);
  /// The whole files of all packs that can be had.
  [[nodiscard]] std::vector<std::string> readable_packs(const Model& model);

  MemoryBucket bucket_;
  broker::ObjectKeys keys_;
  SimDisk image_{"restored", 1};
  std::unique_ptr<SimLogStore> store_;
  broker::StateManifest manifest_;
  raft::Snapshot snapshot_;
  std::uint64_t snapshot_bytes_ = 0;  ///< received so far
  std::optional<std::uint64_t> digest_;
};

}  // namespace weir::sim
