// How the id of a delayed event outlives it if it is never delivered
// (docs/design/publishing.md#ids-of-replaced-events). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <vector>

#include "broker/core/state/tables/tables.hpp"
#include "wire/dedup_entry.hpp"

namespace weir::broker {

/// Ends the delayed event whose envelope is there. From Level::lasting_ids on, its retry stays a duplicate.
void end_delayed(Tables& tables, Position envelope);

/// For the leader: some of the ids that no entry has recorded yet.
[[nodiscard]] std::vector<wire::ReplacedId> unrecorded_ids(const Tables& tables, std::size_t count_max);
/// Moves those of this entry from their table into the index of ids.
void record_replaced_ids(Tables& tables, const wire::DedupEntry& entry, raft::Index index, DeltaWriter& delta);

}  // namespace weir::broker
