// Turns a log into that of a new cluster of one: restored from a backup, or recovered from what one node still has
// (docs/design/log.md#restore-and-recover). For data folders that no node uses. Any thread; blocks.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/app/best_copy.hpp"
#include "broker/app/restored_producers.hpp"
#include "broker/core/history/checkpoints/log_contents.hpp"
#include "storage/bucket/object_store.hpp"
#include "storage/error.hpp"
#include "storage/log_store.hpp"
#include "wire/backup_stream.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

struct NewCluster {
  LogContents before;  ///< as it was found
  LogContents after;   ///< with the CONFIG entry of the new cluster
  RestoredProducers fenced = {};
};

/// What becomes of transactional producers. Keeping them is safe only if the log has all that they have sent.
enum class Transactors : std::uint8_t { fence, keep };

/// Returns the next bytes of a backup, about `bytes_max` at most; empty at the end.
using BackupSource = std::function<std::expected<std::string, storage::Error>(std::size_t bytes_max)>;

struct RestoreOptions {
  std::string folder;               ///< must be empty or not exist
  std::string node;                 ///< the name of the only member
  std::uint64_t segment_bytes = 0;  ///< 0 = chosen to fit the disk
  /// Called with the backup's description of itself, as soon as that has been read.
  std::function<void(const wire::BackupHead&)> begun = [](const wire::BackupHead&) {};
  std::function<void(const std::string&)> warn = [](const std::string&) {};
  /// Has the objects of evicted packs. Without it, the backup must be whole.
  std::shared_ptr<storage::ObjectStore> bucket = nullptr;
  /// Whether the new cluster gets its own copies of those objects now. Otherwise it depends on the old cluster's.
  bool copies_objects = true;
  /// Whether packs whose objects are lost may be given up. Otherwise the error says what that would lose.
  bool gives_up_packs = false;
  Transactors transactors = Transactors::fence;
};

/// The last entry of a restored log.
struct RestoreEnd {
  raft::Index index;
  raft::Term term;
  std::optional<std::uint64_t> digest;  ///< that the old cluster had there, if it is known
  std::string lost_packs = {};  ///< what is wrong with the packs that have an empty one in their place, if any has
};
/// Adds to a store what the backup with this head lacks.
using CompleteRestore =
    std::function<std::expected<RestoreEnd, storage::Error>(storage::LogStore& store, const wire::BackupHead& head)>;

/// Verifies and applies everything before it puts the data into place. So the folder holds either the whole backup or
/// nothing that a node would start with.
[[nodiscard]] std::expected<NewCluster, storage::Error> restore_backup(const BackupSource& source,
                                                                       const RestoreOptions& options,
                                                                       const CompleteRestore& complete = nullptr);

enum class Recover : std::uint8_t {
  look = 1,  ///< only report what was found; `after` equals `before`
  go = 2,
};
/// Makes a stopped node the only member of a new cluster that continues the best copy of its log.
[[nodiscard]] std::expected<NewCluster, storage::Error> recover_folder(
    const std::string& folder, Recover how, Transactors transactors = Transactors::fence,
    const CopyNotes& note = [](const std::string&) {});

struct GivenUpFiles {
  NewCluster life;
  std::vector<std::uint64_t> packs;
  std::vector<wire::Floor> floors;  ///< what is lost
  /// Set if the log behind this position repeats an id of a lost pack, which now counts as new.
  std::optional<Position> exact_to;
};
/// The same for the only member of a cluster, which does without this pack and all whose files are missing.
[[nodiscard]] std::expected<GivenUpFiles, storage::Error> give_up_pack_file(const std::string& folder,
                                                                            std::uint64_t pack, Recover how);

}  // namespace weir::broker
