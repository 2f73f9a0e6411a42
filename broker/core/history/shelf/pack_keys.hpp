// Which packs hold an id or a topic. The shelf's runs have a key for each, whose place is the last entry of the pack's
// stretch; that stays inside the pack when packs are merged (docs/design/packs.md#ids).
// Any thread but the core strand.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"

namespace weir::broker {

[[nodiscard]] storage::IdKey key_of_id(const storage::packs::Id& id);
/// The partitions of a topic share it.
[[nodiscard]] storage::IdKey key_of_topic(std::string_view topic);

/// The keys of a pack that was just built, which need not be read from its file.
struct KnownKeys {
  const BuiltPack* pack = nullptr;
  std::span<const storage::IdKey> keys{};
};

/// Brings the runs up to date with these packs (storage::PackStore::index). A run that ends behind `shelf_end` is made
/// anew: it may be that of a merged pack, whose keys lead to none of the cuts that are built in its place.
[[nodiscard]] PackResult<storage::IdRuns> index_packs(storage::PackStore& store, std::span<const BuiltPack> packs,
                                                      raft::Index shelf_end, storage::OldKeys old_keys,
                                                      KnownKeys known = {});

/// The numbers in Shelf::packs of the packs that may hold events of this topic, ascending.
[[nodiscard]] PackResult<std::vector<std::size_t>> packs_with_topic(const Shelf& shelf, std::string_view topic);

/// All rows that packs have of these ids.
[[nodiscard]] PackResult<PackedIds> find_packed_ids(const Shelf& shelf, std::span<const PackedName> names);

/// The same in the lane of look-ups. `done` runs on the core strand.
void look_up_packed_ids(Disk& disk, ShelfPtr shelf, std::vector<PackedName> names,
                        std::move_only_function<void(PackResult<PackedIds>)> done);

/// As storage::packs::Id::content_digest holds it.
[[nodiscard]] std::array<char, sizeof(wire::Hash128)> digest_bytes(wire::Hash128 digest);

}  // namespace weir::broker
