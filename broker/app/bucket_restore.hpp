// Restores a cluster from what it has kept in its bucket (docs/design/packs.md#restore). Any thread; blocks.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "broker/app/restore.hpp"
#include "broker/app/restored_packs.hpp"

namespace weir::broker {

struct BucketRestore {
  std::string cluster_id;                     ///< empty: the only one in the bucket
  std::optional<std::uint64_t> until_ms;      ///< later entries are left out
  Verify verify = Verify::directory_and_ids;  ///< of packs
};

/// Like restore_backup, from the newest state that is whole. Requires `options.bucket`.
[[nodiscard]] std::expected<NewCluster, storage::Error> restore_from_bucket(const BucketRestore& what,
                                                                            const RestoreOptions& options);

}  // namespace weir::broker
