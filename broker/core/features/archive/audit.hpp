// Compares the bucket's listing with all that a restore of the newest state needs (docs/design/packs.md#the-audit).
// Blocks: only in a lane that may wait for the bucket.
#pragma once

#include <optional>
#include <vector>

#include "broker/core/features/archive/archive_format.hpp"

namespace weir::broker {

struct Audit {
  /// Empty if there is no state, or if the newest one lacks an object other than those in `missing`.
  std::optional<StoredState> newest;
  /// The last entry of the newest state, or of the tails that continue it; 0 without a state.
  raft::Index last;
  /// The last entry of the last of those tails, without its data. Empty if there is none that can be read.
  std::optional<raft::Entry> last_entry;
  /// The recorded copies that are not listed.
  std::vector<wire::PackCopy> missing;
};

[[nodiscard]] BucketResult<Audit> audit_bucket(storage::ObjectStore& bucket, const ObjectKeys& keys,
                                               const StoredPacks& recorded);

}  // namespace weir::broker
