// The evicted packs of a data folder that is being restored (docs/design/packs.md#restore). Any thread; blocks, and
// makes several requests at a time.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/core/history/objects/object_keys.hpp"
#include "broker/core/state/tables/pack_table.hpp"
#include "broker/core/tasks/lane.hpp"
#include "wire/pack_copy.hpp"

namespace weir::broker {

/// How much of an object is read and verified.
enum class Verify : std::uint8_t { directory_and_ids = 1, all = 2 };
/// What is wrong with each object, by its key.
using LostObjects = std::map<std::string, std::string>;
/// Makes the files of these packs from their objects, without their events. A pack whose object is lost gets none.
[[nodiscard]] BucketResult<LostObjects> add_evicted_packs(storage::ObjectStore& bucket,
                                                          std::span<const wire::PackCopy> copies, Verify verify,
                                                          storage::PackStore& store);

/// Before a start: makes the files that the newest checkpoint lists and the store lacks from their objects. Returns the
/// numbers of those packs. What is wrong with the checkpoint is left for the start to report.
[[nodiscard]] BucketResult<std::vector<std::uint64_t>> fetch_missing_packs(storage::ObjectStore& bucket,
                                                                           const ObjectKeys& keys,
                                                                           storage::LogStore& store);

/// The packs of the newest checkpoint whose files are missing, and the pack `suspect` if its file is damaged.
[[nodiscard]] BucketResult<std::vector<PackRow>> lost_packs_in(const storage::LogStore& store,
                                                               std::uint64_t suspect = 0);
/// After a node has stopped: what to do if the file of a pack is missing. Empty if none is.
[[nodiscard]] std::string advice_on_missing_pack(const std::string& folder, const std::string& node);

struct NewHome {
  ObjectKeys keys;
  raft::Index begun;  ///< the first entry of the new cluster
};
/// Copies the object of each evicted pack to the new cluster's prefix, and has the file name that copy. Only packs that
/// are not `in_use` may have lost their objects.
[[nodiscard]] BucketResult<void> copy_objects(storage::ObjectStore& bucket, const NewHome& home,
                                              const std::set<std::uint64_t>& in_use, storage::PackStore& store);

}  // namespace weir::broker
