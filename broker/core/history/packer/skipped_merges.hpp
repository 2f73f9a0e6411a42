// A merge replaces the jobs of earlier merges in its stretch, so a member that lags skips those. If one of them got a
// copy, the objects of its inputs are deleted in time, and that copy may be all that is left of their events. It then
// serves as the input of the later merge (docs/design/packs.md#deleting).
#pragma once

#include <vector>

#include "broker/core/history/objects/object_keys.hpp"
#include "broker/core/history/shelf/local_packs.hpp"
#include "broker/core/tasks/lane.hpp"

namespace weir::broker {

/// The merges within the stretch of `row` that are later than the shelf's packs and have a whole object, newest first.
/// They do not overlap, and their files are in memory. Blocks: only in a lane that may wait for the bucket.
[[nodiscard]] BucketResult<std::vector<BuiltPack>> download_skipped_merges(storage::ObjectStore& bucket,
                                                                           const ObjectKeys& keys, const Shelf& shelf,
                                                                           const PackRow& row);

/// The shelf as it would be if this node had built them. Good for drafting alone.
[[nodiscard]] Shelf shelf_with(const std::vector<BuiltPack>& merges, const LocalPacks& local);

}  // namespace weir::broker
