// PackedIdSearch, which broker/core/history/shelf/pack_keys.hpp declares.
#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// So many pairs of a pack and an id are searched in one round. They take 8 MiB.
constexpr std::size_t kPackedPairsMax = std::size_t{1} << 18U;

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

/// The name as a row of this form has it.
class StoredName {
 public:
  StoredName(const PackedName& name, IdForm form)
      : topic_(values::whole_topic(name.topic)), source_(name.source), id_(name.id) {
    if (form == IdForm::text) { return; }
    const HashedName hashed = hashed_name(storage::packs::id_digest(topic_, source_, id_), key_of(name.hash));
    source_ = {};
    id_.assign(hashed.data(), hashed.size());
  }

  [[nodiscard]] std::string sort_key() const {
    return storage::packs::sort_key(storage::packs::Id{.topic = topic_, .source = source_, .id = id_});
  }
  [[nodiscard]] bool is_of(const storage::packs::Id& row) const {
    return row.id == id_ && row.source == source_ && values::whole_topic(row.topic) == topic_;
  }

 private:
  std::string_view topic_;
  std::string_view source_;
  std::string id_;
};

/// Where in a pack ids of events are looked for.
struct SoughtEntries {
  std::string_view topic;  ///< a whole one
  std::uint32_t hint = kAnywhere;
  raft::Index first;
  raft::Index last;
  friend auto operator<=>(const SoughtEntries&, const SoughtEntries&) = default;

  [[nodiscard]] bool may_be_in(const storage::packs::IdSlice& slice) const {
    return first <= slice.last_index && slice.first_index <= last &&
           (hint == kAnywhere || hint == kInPartition + values::split_partition(slice.topic).number);
  }
};

/// A block of ids, and the entries that are of interest in it.
struct SoughtBlock {
  storage::packs::IdSlice slice;  ///< one of its slices, without the topic
  raft::Index first;
  raft::Index last;
};
/// By section and place.
using SoughtBlocks = std::map<std::pair<bool, std::uint64_t>, SoughtBlock>;

void note_sought(const storage::packs::IdSlice& slice, const SoughtEntries& entries, SoughtBlocks& blocks) {
  const SoughtBlock own{.slice = slice, .first = entries.first, .last = entries.last};
  SoughtBlock& block = blocks.try_emplace(std::pair(slice.is_loose, slice.block.place), own).first->second;
  block.slice.topic = {};
  block.first = std::min(block.first, entries.first);
  block.last = std::max(block.last, entries.last);
}

/// Requires `sought` in order. Reads each block of the directory at most once.
[[nodiscard]] std::expected<SoughtBlocks, storage::Error> blocks_with(const storage::packs::PackReader& pack,
                                                                      std::span<const SoughtEntries> sought) {
  const auto directory = pack.id_directory();
  if (!directory) { return std::unexpected(directory.error()); }
  SoughtBlocks blocks;
  for (std::size_t number = 0; !sought.empty(); ++number) {
    number = std::max(number, directory->block_from(sought.front().topic));
    if (number >= directory->block_count()) { break; }
    const auto slices = directory->block(number);
    if (!slices) { return std::unexpected(slices.error()); }
    for (const storage::packs::IdSlice& slice : slices->rows) {
      const auto own = std::ranges::equal_range(sought, values::whole_topic(slice.topic), {}, &SoughtEntries::topic);
      sought = {own.begin(), sought.end()};
      for (const SoughtEntries& entries : own) {
        if (entries.may_be_in(slice)) { note_sought(slice, entries, blocks); }
      }
    }
  }
  return blocks;
}

}  // namespace

struct PackedIdSearch::Part {
  PackedIds rows = {};
  std::size_t bytes_left = 0;

  void add(PackedId id) {
    const PackedName& name = id.name;
    const std::size_t bytes = name.topic.size() + name.source.size() + name.id.size() + id.detail.size();
    bytes_left -= std::min(bytes_left, sizeof(PackedId) + bytes);
    std::vector<PackedId>& own = rows[name.hash];
    own.push_back(std::move(id));
  }
};

/// The sorted section of a pack, and the block that was read last.
struct PackedIdSearch::Sorted {
  storage::packs::SortedReader<storage::packs::Id> reader;
  IdForm form = IdForm::text;
  std::size_t at_hand = SIZE_MAX;
  storage::packs::Rows<storage::packs::Id> block{};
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
  events_end_ = 0;
  for (; located_ < names_.size() && wanted_.size() < kPackedPairsMax; ++located_) {
    const auto places = places_of_key(shelf_, key_of(names_[located_].hash));
    if (!places) { return std::unexpected(places.error()); }
    for (const storage::KeyedPlace& found : *places) { want(found.place); }
  }
  std::ranges::sort(wanted_, {}, [](const Wanted& each) { return std::pair(each.pack, each.name); });
  return {};
}

void PackedIdSearch::want(storage::IdPlace place) {
  const std::size_t pack = shelf_.holding(place.log_index);
  if (pack == shelf_.packs.size()) { return; }
  const bool is_exact = place.ordinal != kAnywhere;
  const Wanted more{.pack = static_cast<std::uint32_t>(pack),
                    .name = static_cast<std::uint32_t>(located_),
                    .hint = place.ordinal,
                    .first = is_exact ? place.log_index : raft::Index{},
                    .last = is_exact ? place.log_index : raft::Index{kNumberLimit}};
  if (wanted_.empty() || wanted_.back().pack != more.pack || wanted_.back().name != more.name) {
    wanted_.push_back(more);
    return;
  }
  Wanted& known = wanted_.back();
  if (known.hint != more.hint) { known.hint = kAnywhere; }
  known.first = std::min(known.first, more.first);
  known.last = std::max(known.last, more.last);
}

PackResult<void> PackedIdSearch::search_pack(Part& part) {
  const std::uint32_t number = wanted_[next_].pack;
  const BuiltPack& pack = shelf_.packs[number];
  const auto reader = open_built(pack);
  if (!reader) { return std::unexpected(reader.error()); }
  const bool has_spans = reader->trailer().version == storage::packs::PackVersion::spans;
  const auto end =
      static_cast<std::size_t>(std::ranges::upper_bound(wanted_, number, {}, &Wanted::pack) - wanted_.begin());
  if (has_spans && events_end_ != end) {
    if (auto found = find_events(*reader, std::span(wanted_).subspan(next_, end - next_)); !found) {
      return failed_in(pack.file, std::move(found.error()));
    }
    events_end_ = end;
  }
  auto ids = reader->ids();
  if (!ids) { return failed_in(pack.file, std::move(ids.error())); }
  Sorted sorted{.reader = *std::move(ids), .form = has_spans ? IdForm::hashed : IdForm::text};
  for (; next_ < end && part.bytes_left > 0; ++next_) {
    if (!has_spans || wanted_[next_].hint < kInPartition) {
      if (auto searched = search_sorted(sorted, part); !searched) {
        return failed_in(pack.file, std::move(searched.error()));
      }
      if (next_block_) { return {}; }
    }
    take_events_before(raft::Index{kNumberLimit}, part);
  }
  return {};
}

std::expected<void, storage::Error> PackedIdSearch::search_sorted(Sorted& sorted, Part& part) {
  using storage::packs::Id;
  const PackedName& name = names_[wanted_[next_].name];
  const StoredName stored(name, sorted.form);
  const std::string key = stored.sort_key();
  const auto key_of_row = [](const Id& id) { return sort_key(id); };
  for (std::size_t number = next_block_.value_or(sorted.reader.block_from(key)); number < sorted.reader.block_count();
       ++number) {
    next_block_ = number;
    if (part.bytes_left == 0) { return {}; }
    if (sorted.at_hand != number) {
      auto read = sorted.reader.block(number);
      if (!read) { return std::unexpected(std::move(read.error())); }
      sorted.block = *std::move(read);
      sorted.at_hand = number;
    }
    const auto equal = std::ranges::equal_range(sorted.block.rows, key, {}, key_of_row);
    for (const Id& id : equal) {
      if (!stored.is_of(id)) { continue; }
      take_events_before(id.log_index.next(), part);
      part.add(own_copy(id, name));
    }
    if (equal.end() != sorted.block.rows.end()) { break; }
  }
  next_block_.reset();
  return {};
}

std::expected<void, storage::Error> PackedIdSearch::find_events(const storage::packs::PackReader& pack,
                                                                std::span<const Wanted> wanted) {
  using KeyedName = std::pair<storage::IdKey, std::uint32_t>;
  std::vector<SoughtEntries> sought;
  std::vector<KeyedName> keys;
  for (const Wanted& each : wanted) {
    if (each.hint == kInSortedIds) { continue; }
    const PackedName& name = names_[each.name];
    sought.push_back(
        {.topic = values::whole_topic(name.topic), .hint = each.hint, .first = each.first, .last = each.last});
    keys.emplace_back(key_of(name.hash), each.name);
  }
  events_.clear();
  if (sought.empty()) { return {}; }
  std::ranges::sort(keys);
  std::ranges::sort(sought);
  sought.erase(std::ranges::unique(sought).begin(), sought.end());
  const auto blocks = blocks_with(pack, sought);
  if (!blocks) { return std::unexpected(blocks.error()); }
  for (const auto& [place, block] : *blocks) {
    const auto ids = pack.id_block(block.slice);
    if (!ids) { return std::unexpected(ids.error()); }
    const IdForm form = form_in(block.slice);
    for (const storage::packs::Id& id : ids->rows) {
      if (id.log_index < block.first || id.log_index > block.last) { continue; }
      for (const auto& [key, name] : std::ranges::equal_range(keys, key_of_id(id, form), {}, &KeyedName::first)) {
        if (StoredName(names_[name], form).is_of(id)) {
          events_.emplace(std::pair(name, id.position), own_copy(id, names_[name]));
        }
      }
    }
  }
  return {};
}

void PackedIdSearch::take_events_before(raft::Index index, Part& part) {
  const auto is_next = [this, index](const auto& event) {
    return event.first.first == wanted_[next_].name && event.second.row.log_index < index;
  };
  for (; !events_.empty() && is_next(*events_.begin()); events_.erase(events_.begin())) {
    part.add(std::move(events_.begin()->second));
  }
}

PackResult<PackedIds> find_packed_ids(const Shelf& shelf, std::span<const PackedName> names) {
  return PackedIdSearch(shelf, {names.begin(), names.end()}).next(SIZE_MAX);
}

}  // namespace weir::broker
