// What a restore, or a stopped node, loses with the packs that it gives up (docs/design/packs.md#restore).
// Any thread; blocks.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/tasks/lane.hpp"

namespace weir::broker {

/// The file of an empty pack, which a start takes in the place of the lost one.
[[nodiscard]] BucketResult<std::string> empty_pack(const PackRow& row);
[[nodiscard]] BucketResult<void> put_empty_pack(const PackRow& row, storage::PackStore& store);

/// The floors behind the empty packs, for each topic that lacks offsets there. Nothing says what such a pack held, so
/// offsets that compaction has removed count too.
[[nodiscard]] BucketResult<std::vector<wire::Floor>> floors_behind_empty_packs(const LocalState& state);

/// The entries that raise these floors, from the index behind `after` on.
[[nodiscard]] std::vector<raft::Entry> floor_entries(std::span<const wire::Floor> floors, raft::Index after,
                                                     raft::Term term, std::uint64_t time_ms);

/// `12 events of 2 topics: a, b`
[[nodiscard]] std::string loss_text(const std::vector<wire::Floor>& floors);

}  // namespace weir::broker
