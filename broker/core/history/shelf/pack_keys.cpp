#include "broker/core/history/shelf/pack_keys.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using KeysRead = std::expected<void, storage::Error>;

/// Calls `take` with each block of a sorted section.
template <class Row, class Take>
[[nodiscard]] KeysRead each_sorted_block(
    const std::expected<storage::packs::SortedReader<Row>, storage::Error>& section, Take take) {
  if (!section) { return std::unexpected(section.error()); }
  for (std::size_t number = 0; number < section->block_count(); ++number) {
    const auto block = section->block(number);
    if (!block) { return std::unexpected(block.error()); }
    if (auto taken = take(*block); !taken) { return taken; }
  }
  return {};
}

[[nodiscard]] KeysRead add_keys_of(const storage::PackFilePtr& file, std::vector<storage::KeyedPlace>& keys) {
  const auto reader = storage::open_pack(file);
  if (!reader) { return std::unexpected(reader.error()); }
  const storage::IdPlace place{.log_index = reader->trailer().name.last_index, .ordinal = kAnywhere};
  std::string topic;
  auto added = each_sorted_block(reader->directory(), [&](const OpenPack::Slices& slices) {
    for (const storage::packs::Slice& slice : slices.rows) {
      if (slice.topic == topic) { continue; }
      topic = slice.topic;
      keys.push_back({.key = key_of_topic(topic), .place = place});
    }
    return KeysRead();
  });
  if (!added) { return added; }
  return each_packed_id(*reader, [&keys](const storage::packs::Rows<storage::packs::Id>& ids, IdForm form) {
    for (const storage::packs::Id& id : ids.rows) {
      keys.push_back({.key = key_of_id(id, form), .place = place_in_pack(id)});
    }
  });
}

}  // namespace

HashedName hashed_name(const storage::packs::IdDigest& digest, storage::IdKey key) {
  std::array<char, sizeof key.value> key_bytes{};
  little_endian::store(key_bytes.data(), key.value);
  HashedName name{};
  std::copy_n(key_bytes.begin(), name.size() - digest.size(), std::ranges::copy(digest, name.begin()).out);
  return name;
}

storage::IdKey key_of_id(const storage::packs::Id& id, IdForm form) {
  if (form == IdForm::text) { return key_of(hash_of(id.topic, {.source = id.source, .id = id.id})); }
  std::array<char, sizeof(std::uint64_t)> bytes{};
  id.id.copy(bytes.data(), bytes.size(), std::min(id.id.size(), sizeof(storage::packs::IdDigest)));
  return {little_endian::load<std::uint64_t>(bytes.data()) % (std::uint64_t{1} << storage::IdKey::kBits)};
}

storage::IdPlace place_in_pack(const storage::packs::Id& id) {
  const bool is_event = id.kind == storage::packs::IdKind::event;
  return {.log_index = id.log_index,
          .ordinal = is_event ? kInPartition + values::split_partition(id.topic).number : kInSortedIds};
}

std::expected<void, storage::Error> each_sorted_id(const storage::packs::PackReader& pack, const TakeIds& take) {
  const IdForm form = pack.trailer().version == storage::packs::PackVersion::rows ? IdForm::text : IdForm::hashed;
  return each_sorted_block(pack.ids(), [&take, form](const storage::packs::Rows<storage::packs::Id>& ids) {
    take(ids, form);
    return KeysRead();
  });
}

std::expected<void, storage::Error> each_id_slice(
    const storage::packs::PackReader& pack,
    const std::function<std::expected<void, storage::Error>(const storage::packs::IdSlice&)>& take) {
  if (pack.trailer().version == storage::packs::PackVersion::rows) { return {}; }
  return each_sorted_block(pack.id_directory(), [&take](const storage::packs::Rows<storage::packs::IdSlice>& slices) {
    for (const storage::packs::IdSlice& slice : slices.rows) {
      if (auto taken = take(slice); !taken) { return taken; }
    }
    return KeysRead();
  });
}

std::expected<void, storage::Error> each_packed_id(const storage::packs::PackReader& pack, const TakeIds& take) {
  if (auto taken = each_sorted_id(pack, take); !taken) { return taken; }
  return each_id_slice(pack, [&pack, &take](const storage::packs::IdSlice& slice) -> KeysRead {
    if (slice.first_row != 0) { return {}; }
    const auto block = pack.id_block(slice);
    if (!block) { return std::unexpected(block.error()); }
    take(*block, form_in(slice));
    return {};
  });
}

/// No event has an empty id, so this is the key of no event.
storage::IdKey key_of_topic(std::string_view topic) {
  return key_of(hash_of(topic, {}));
}

PackResult<storage::IdRuns> index_packs(storage::PackStore& store, std::span<const BuiltPack> packs,
                                        raft::Index shelf_end, storage::OldKeys old_keys, KnownKeys known) {
  store.forget_runs_behind(shelf_end);
  std::vector<storage::IndexedPack> indexed;
  indexed.reserve(packs.size());
  for (const BuiltPack& pack : packs) {
    indexed.push_back({.file = pack.file,
                       .first_index = pack.row.first_index,
                       .last_index = pack.row.last_index,
                       .key_count = pack.facts.ids + pack.facts.topics});
  }
  storage::PackFilePtr unreadable;
  const auto keys_of = [&unreadable, known](const storage::PackFilePtr& file, std::vector<storage::KeyedPlace>& keys) {
    if (known.pack != nullptr && known.pack->file == file) {
      keys.insert(keys.end(), known.keys.begin(), known.keys.end());
      return std::expected<void, storage::Error>();
    }
    auto added = add_keys_of(file, keys);
    if (!added) { unreadable = file; }
    return added;
  };
  auto runs = store.index(indexed, keys_of, old_keys);
  if (!runs) { return failed_in(unreadable, std::move(runs.error())); }
  return *std::move(runs);
}

PackResult<std::vector<storage::KeyedPlace>> places_of_key(const Shelf& shelf, storage::IdKey key) {
  auto places = storage::find_ids(shelf.runs, {key});
  // Damage without a pack is that of the runs, which are made again. Any other error would stop the node.
  if (!places) { return failed_in(nullptr, {storage::Errc::damaged, std::move(places.error().text)}); }
  std::ranges::sort(*places);
  return *std::move(places);
}

PackResult<std::vector<std::size_t>> packs_with_topic(const Shelf& shelf, std::string_view topic) {
  const auto places = places_of_key(shelf, key_of_topic(topic));
  if (!places) { return std::unexpected(places.error()); }
  std::vector<std::size_t> packs;
  for (const storage::KeyedPlace& found : *places) {
    const std::size_t pack = shelf.holding(found.place.log_index);
    if (pack < shelf.packs.size() && (packs.empty() || packs.back() != pack)) { packs.push_back(pack); }
  }
  return packs;
}

std::array<char, sizeof(wire::Hash128)> digest_bytes(wire::Hash128 digest) {
  std::array<char, sizeof(wire::Hash128)> bytes{};
  little_endian::store(bytes.data(), digest.high);
  little_endian::store(&bytes[sizeof digest.high], digest.low);
  return bytes;
}

}  // namespace weir::broker
