#include "broker/core/history/shelf/pack_keys.hpp"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Calls `take` with each row of the directory or the ids.
template <class Row, class Take>
[[nodiscard]] std::expected<void, storage::Error> each_sorted_row(
    const std::expected<storage::packs::SortedReader<Row>, storage::Error>& section, Take take) {
  if (!section) { return std::unexpected(section.error()); }
  for (std::size_t number = 0; number < section->block_count(); ++number) {
    const auto block = section->block(number);
    if (!block) { return std::unexpected(block.error()); }
    std::ranges::for_each(block->rows, std::ref(take));
  }
  return {};
}

[[nodiscard]] std::expected<void, storage::Error> add_keys_of(const storage::PackFilePtr& file,
                                                              std::vector<storage::KeyedPlace>& keys) {
  const auto reader = storage::open_pack(file);
  if (!reader) { return std::unexpected(reader.error()); }
  const storage::IdPlace place{.log_index = reader->trailer().name.last_index, .ordinal = 0};
  std::string topic;
  auto added = each_sorted_row(reader->directory(), [&](const storage::packs::Slice& slice) {
    if (slice.topic == topic) { return; }
    topic = slice.topic;
    keys.push_back({.key = key_of_topic(topic), .place = place});
  });
  if (!added) { return added; }
  return each_sorted_row(reader->ids(),
                         [&](const storage::packs::Id& id) { keys.push_back({.key = key_of_id(id), .place = place}); });
}

[[nodiscard]] PackResult<std::vector<std::size_t>> packs_with_key(const Shelf& shelf, storage::IdKey key) {
  auto places = storage::find_ids(shelf.runs, {key});
  // Damage without a pack is that of the runs, which the packer makes again. Any other error would stop the node.
  if (!places) { return failed_in(nullptr, {storage::Errc::damaged, std::move(places.error().text)}); }
  std::vector<std::size_t> packs;
  for (const storage::KeyedPlace& found : *places) {
    if (const std::size_t pack = shelf.holding(found.place.log_index); pack < shelf.packs.size()) {
      packs.push_back(pack);
    }
  }
  std::ranges::sort(packs);
  packs.erase(std::ranges::unique(packs).begin(), packs.end());
  return packs;
}

[[nodiscard]] PackedId own_copy(const storage::packs::Id& id, const PackedName& name) {
  PackedId packed{
      .name = name,
      .kind = id.kind,
      .row = {.log_index = id.log_index, .offset = id.offset, .position = id.position, .time_ms = id.time_ms},
      .request_number = id.request_number,
      .detail = std::string(id.detail)};
  packed.name.topic = id.topic;
  packed.row.partition = values::split_partition(id.topic).number;
  if (std::string_view digest = id.content_digest; digest.size() == sizeof(wire::Hash128)) {
    packed.row.content.high = little_endian::take<std::uint64_t>(digest);
    packed.row.content.low = little_endian::take<std::uint64_t>(digest);
  }
  return packed;
}

/// So many pairs of a pack and an id are searched in one round. They take 4 MiB.
constexpr std::size_t kPackedPairsMax = std::size_t{1} << 18U;

}  // namespace

storage::IdKey key_of_id(const storage::packs::Id& id) {
  return key_of(hash_of(id.topic, {.source = id.source, .id = id.id}));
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
      const storage::IdPlace place{.log_index = known.pack->row.last_index, .ordinal = 0};
      keys.reserve(keys.size() + known.keys.size());
      for (const storage::IdKey key : known.keys) { keys.push_back({.key = key, .place = place}); }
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

PackResult<std::vector<std::size_t>> packs_with_topic(const Shelf& shelf, std::string_view topic) {
  return packs_with_key(shelf, key_of_topic(topic));
}

struct PackedIdSearch::Part {
  PackedIds rows = {};
  std::size_t bytes_left = 0;

  void add(const storage::packs::Id& id, const PackedName& name) {
    rows[name.hash].push_back(own_copy(id, name));
    bytes_left -= std::min(bytes_left, sizeof(PackedId) + storage::packs::text_bytes(id));
  }
};

PackResult<PackedIds> PackedIdSearch::next(std::size_t bytes_max) {
  Part part{.bytes_left = std::max<std::size_t>(bytes_max, 1)};
  while (!is_done() && part.bytes_left > 0) {
    if (auto done = next_ == wanted_.size() ? locate() : search_pack(part); !done) {
      return std::unexpected(std::move(done.error()));
    }
  }
  return std::move(part.rows);
}

PackResult<void> PackedIdSearch::locate() {
  if (located_ == 0) {
    std::ranges::sort(names_, {}, [](const PackedName& name) {
      return std::tuple(values::whole_topic(name.topic), std::string_view(name.source), std::string_view(name.id));
    });
  }
  wanted_.clear();
  next_ = 0;
  for (; located_ < names_.size() && wanted_.size() < kPackedPairsMax; ++located_) {
    const auto packs = packs_with_key(shelf_, key_of(names_[located_].hash));
    if (!packs) { return std::unexpected(packs.error()); }
    for (const std::size_t pack : *packs) { wanted_.emplace_back(pack, located_); }
  }
  std::ranges::sort(wanted_);
  return {};
}

PackResult<void> PackedIdSearch::search_pack(Part& part) {
  using storage::packs::Id;
  const std::size_t pack_number = wanted_[next_].first;
  const BuiltPack& pack = shelf_.packs[pack_number];
  const auto ids = open_ids(pack);
  if (!ids) { return std::unexpected(ids.error()); }
  std::size_t at_hand = SIZE_MAX;
  storage::packs::Rows<Id> block;
  const auto key_of_row = [](const Id& id) { return sort_key(id); };
  for (; next_ < wanted_.size() && wanted_[next_].first == pack_number; ++next_, next_block_.reset()) {
    const PackedName& name = names_[wanted_[next_].second];
    const std::string key = sort_key(Id{.topic = name.topic, .source = name.source, .id = name.id});
    for (std::size_t number = next_block_.value_or(ids->block_from(key)); number < ids->block_count(); ++number) {
      next_block_ = number;
      if (part.bytes_left == 0) { return {}; }
      if (std::exchange(at_hand, number) != number) {
        auto read = ids->block(number);
        if (!read) { return failed_in(pack.file, std::move(read.error())); }
        block = *std::move(read);
      }
      const auto equal = std::ranges::equal_range(block.rows, key, {}, key_of_row);
      for (const Id& id : equal) {
        const bool is_of_topic = values::whole_topic(id.topic) == values::whole_topic(name.topic);
        if (is_of_topic && id.source == name.source) { part.add(id, name); }
      }
      if (equal.end() != block.rows.end()) { break; }
    }
  }
  return {};
}

PackResult<PackedIds> find_packed_ids(const Shelf& shelf, std::span<const PackedName> names) {
  return PackedIdSearch(shelf, {names.begin(), names.end()}).next(SIZE_MAX);
}

std::array<char, sizeof(wire::Hash128)> digest_bytes(wire::Hash128 digest) {
  std::array<char, sizeof(wire::Hash128)> bytes{};
  little_endian::store(bytes.data(), digest.high);
  little_endian::store(&bytes[sizeof digest.high], digest.low);
  return bytes;
}

}  // namespace weir::broker
