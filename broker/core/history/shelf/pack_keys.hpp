// Which packs hold an id or a topic. The shelf's runs have a key for each, whose place is the last entry of the pack's
// stretch; that stays inside the pack when packs are merged (docs/design/packs.md#ids).
// Any thread but the core strand.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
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

/// Finds the rows that packs have of some ids, in parts: any number of packs may have an id, and the row of a batch key
/// is as large as its batch. Those of one id come in log order.
class PackedIdSearch {
 public:
  /// `shelf` outlives it.
  PackedIdSearch(const Shelf& shelf, std::vector<PackedName> names) : shelf_(shelf), names_(std::move(names)) {}

  [[nodiscard]] bool is_done() const { return located_ == names_.size() && next_ == wanted_.size(); }
  /// Stops after the block in which the rows have reached `bytes_max`. The result may be empty before the end.
  [[nodiscard]] PackResult<PackedIds> next(std::size_t bytes_max);

 private:
  struct Part;
  /// Fills wanted_ for the next names.
  [[nodiscard]] PackResult<void> locate();
  /// Goes through wanted_ as long as it names the same pack, and the part has room.
  [[nodiscard]] PackResult<void> search_pack(Part& part);

  const Shelf& shelf_;
  std::vector<PackedName> names_;  ///< sorted as in a pack, so that neighbours share the read of a block
  std::size_t located_ = 0;
  std::vector<std::pair<std::size_t, std::size_t>> wanted_;  ///< the numbers of a pack and of a name, ascending
  std::size_t next_ = 0;                                     ///< in wanted_
  std::optional<std::size_t> next_block_;                    ///< if the rows of that one have begun
};

/// All at once.
[[nodiscard]] PackResult<PackedIds> find_packed_ids(const Shelf& shelf, std::span<const PackedName> names);

/// As storage::packs::Id::content_digest holds it.
[[nodiscard]] std::array<char, sizeof(wire::Hash128)> digest_bytes(wire::Hash128 digest);

}  // namespace weir::broker
