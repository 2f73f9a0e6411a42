// Which packs hold an id or a topic. The shelf's runs have a key for each, whose place is an entry of the pack's
// stretch; that stays inside the pack when packs are merged (docs/design/packs.md#ids). Any thread but the core strand.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"
#include "storage/packs/id_digest.hpp"

namespace weir::broker {

/// How a row has its source and id. A hashed one has no source, and a HashedName as its id.
enum class IdForm : std::uint8_t { text = 1, hashed = 2 };
[[nodiscard]] inline IdForm form_in(const storage::packs::IdSlice& slice) {
  return slice.is_loose ? IdForm::hashed : IdForm::text;
}
/// The digest, and then 6 bytes of the key, lowest first. Runs are made again from packs, so they need that too.
using HashedName = std::array<char, sizeof(storage::packs::IdDigest) + 6>;
[[nodiscard]] HashedName hashed_name(const storage::packs::IdDigest& digest, storage::IdKey key);

[[nodiscard]] storage::IdKey key_of_id(const storage::packs::Id& id, IdForm form = IdForm::text);
/// The partitions of a topic share it.
[[nodiscard]] storage::IdKey key_of_topic(std::string_view topic);

/// The ordinal of a key's place is a hint where its row is. Topics, and the runs of earlier releases, have none. With a
/// hint, the place is the entry that stored the id.
inline constexpr std::uint32_t kAnywhere = 0;
inline constexpr std::uint32_t kInSortedIds = 1;
/// Plus the number of the event's partition.
inline constexpr std::uint32_t kInPartition = 2;
[[nodiscard]] storage::IdPlace place_in_pack(const storage::packs::Id& id);

/// Takes some rows, and the uncompressed block that they point into.
using TakeIds = std::function<void(const storage::packs::Rows<storage::packs::Id>&, IdForm)>;
/// Goes through the sorted section.
[[nodiscard]] std::expected<void, storage::Error> each_sorted_id(const storage::packs::PackReader& pack,
                                                                 const TakeIds& take);
/// Goes through all ids. Those of the sorted section come first.
[[nodiscard]] std::expected<void, storage::Error> each_packed_id(const storage::packs::PackReader& pack,
                                                                 const TakeIds& take);
/// Goes through the directory of ids, if the pack has one. An error from `take` ends that.
[[nodiscard]] std::expected<void, storage::Error> each_id_slice(
    const storage::packs::PackReader& pack,
    const std::function<std::expected<void, storage::Error>(const storage::packs::IdSlice&)>& take);

/// The keys of a pack that was just built, which need not be read from its file.
struct KnownKeys {
  const BuiltPack* pack = nullptr;
  std::span<const storage::KeyedPlace> keys{};
};

/// Brings the runs up to date with these packs (storage::PackStore::index). A run that ends behind `shelf_end` is made
/// anew: it may be that of a merged pack, whose keys lead to none of the cuts that are built in its place.
[[nodiscard]] PackResult<storage::IdRuns> index_packs(storage::PackStore& store, std::span<const BuiltPack> packs,
                                                      raft::Index shelf_end, storage::OldKeys old_keys,
                                                      KnownKeys known = {});

/// In the order of the log.
[[nodiscard]] PackResult<std::vector<storage::KeyedPlace>> places_of_key(const Shelf& shelf, storage::IdKey key);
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
  struct Sorted;
  /// All that the runs say of one name in one pack.
  struct Wanted {
    std::uint32_t pack = 0;  ///< its place on the shelf
    std::uint32_t name = 0;  ///< in names_
    std::uint32_t hint = kAnywhere;
    raft::Index first;  ///< the entries in question
    raft::Index last;
  };

  /// Fills wanted_ for the next names.
  [[nodiscard]] PackResult<void> locate();
  /// A place of the name that is being located. They come in log order.
  void want(storage::IdPlace place);
  /// Goes through wanted_ as long as it names the same pack, and the part has room.
  [[nodiscard]] PackResult<void> search_pack(Part& part);
  /// For the next name. If the part is full before its rows end, next_block_ stays set.
  [[nodiscard]] std::expected<void, storage::Error> search_sorted(Sorted& sorted, Part& part);
  /// Fills events_ from a pack of version 2.
  [[nodiscard]] std::expected<void, storage::Error> find_events(const storage::packs::PackReader& pack,
                                                                std::span<const Wanted> wanted);
  /// Moves those of the next name from events_ to the part.
  void take_events_before(raft::Index index, Part& part);

  const Shelf& shelf_;
  std::vector<PackedName> names_;  ///< sorted as in a pack, so that neighbours share the read of a block
  std::size_t located_ = 0;
  std::vector<Wanted> wanted_;             ///< by pack and name
  std::size_t next_ = 0;                   ///< in wanted_
  std::optional<std::size_t> next_block_;  ///< if the rows of that one have begun
  /// The ids of events that were found for wanted_ up to events_end_, by name and position. They wait for the claims
  /// that came before them.
  std::map<std::pair<std::uint32_t, Position>, PackedId> events_;
  std::size_t events_end_ = 0;
};

/// All at once.
[[nodiscard]] PackResult<PackedIds> find_packed_ids(const Shelf& shelf, std::span<const PackedName> names);

/// As storage::packs::Id::content_digest holds it.
[[nodiscard]] std::array<char, sizeof(wire::Hash128)> digest_bytes(wire::Hash128 digest);

}  // namespace weir::broker
