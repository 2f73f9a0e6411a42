#include "broker/core/history/read/pack_search.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"

namespace weir::broker {
namespace {

/// How many packs one search for a floor goes through. The next one continues where this one's floor is.
constexpr std::size_t kPacksPerFloor = 32;
/// The same for a skim, which reads only directories.
constexpr std::size_t kPacksPerSkim = 64;
/// To find the size of a topic's holes takes the directories of all its packs. With more, it is estimated.
constexpr std::size_t kPacksPerRecount = 256;

/// Walks along a topic's events from its floor, until one may stay.
class FloorWalk {
 public:
  /// `all_holes_bytes`, if it is known, goes with the first hole.
  FloorWalk(const PackedLimits& limits, Offset first_kept, std::optional<std::uint64_t> all_holes_bytes)
      : limits_(limits), first_kept_(first_kept), all_holes_bytes_(all_holes_bytes) {
    found_.floor = {.topic = limits.topic, .first_offset = limits.from, .from = limits.from};
  }

  /// `packs` are the places of those that may have the topic.
  [[nodiscard]] PackResult<PackedFloor> run(const Shelf& shelf, const std::vector<std::size_t>& packs) {
    std::size_t passed = 0;
    for (const std::size_t number : packs) {
      if (shelf.packs[number].row.last_position < limits_.removed_to) { continue; }
      const auto is_found = pass(shelf.packs[number]);
      if (!is_found) { return std::unexpected(is_found.error()); }
      ++passed;
      if (*is_found || (passed >= kPacksPerFloor && found_.floor.first_offset > limits_.from)) { return found_; }
    }
    found_.is_last = true;
    return found_;
  }
  [[nodiscard]] bool has_passed_hole() const { return found_.floor.first_offset - limits_.from > events_; }

 private:
  /// True: the floor is found.
  [[nodiscard]] PackResult<bool> pass(const BuiltPack& pack) {
    auto open = OpenPack::open(pack);
    if (!open) { return std::unexpected(std::move(open.error())); }
    const auto slices = open->slices_of(limits_.topic);
    if (!slices) { return std::unexpected(slices.error()); }
    for (const OpenPack::Slice& slice : slices->rows) {
      if (slice.last_offset < limits_.from || slice.last_position <= limits_.created_after) { continue; }
      if (goes_whole(slice)) {
        ends_entry_ = false;
        remove(slice.last_offset, slice.last_position, hole_bytes(slice.last_offset, slice.count) + slice.body_bytes);
        events_ += slice.count;
        continue;
      }
      if (stays_whole(slice)) { return stop_at(first_of(slice)); }
      const auto events = open->events(slice);
      if (!events) { return std::unexpected(events.error()); }
      for (const OpenPack::Event& event : *events) {
        if (event.offset < limits_.from) { continue; }
        if (!goes(event)) { return stop_at(event); }
        ends_entry_ = goes_with_entry(event) || is_beyond_bytes(event);
        remove(event.offset, event.position, hole_bytes(event.offset, 1) + event.body.size());
        ++events_;
      }
    }
    return false;
  }
  [[nodiscard]] static OpenPack::Event first_of(const OpenPack::Slice& slice) {
    return {.offset = slice.first_offset, .position = slice.first_position, .time_ms = slice.first_time_ms};
  }
  [[nodiscard]] bool goes_whole(const OpenPack::Slice& slice) const {
    const std::uint64_t bytes = found_.floor.bytes + hole_bytes(slice.last_offset, slice.count) + slice.body_bytes;
    const bool is_too_much = slice.last_offset < first_kept_ || bytes < limits_.excess_bytes;
    return slice.first_offset >= limits_.from &&
           (slice.last_time_ms < limits_.before_ms || (is_too_much && slice.last_position <= limits_.cleared_to));
  }
  /// Only while nothing goes, because the slice may begin with the rest of an entry.
  [[nodiscard]] bool stays_whole(const OpenPack::Slice& slice) const {
    return found_.floor.first_offset == limits_.from && slice.first_offset >= limits_.from && !goes(first_of(slice));
  }
  [[nodiscard]] bool goes_with_entry(const OpenPack::Event& event) const {
    return (ends_entry_ || !limits_.is_exact) && found_.floor.first_offset > limits_.from &&
           event.entry_offset < found_.floor.first_offset;
  }
  [[nodiscard]] bool goes(const OpenPack::Event& event) const {
    return goes_with_entry(event) || event.time_ms < limits_.before_ms ||
           (is_beyond_size(event) && event.position <= limits_.cleared_to);
  }
  [[nodiscard]] bool is_beyond_size(const OpenPack::Event& event) const {
    return event.offset < first_kept_ || is_beyond_bytes(event);
  }
  /// Without compaction, an event stays if the holes before it are the whole excess.
  [[nodiscard]] bool is_beyond_bytes(const OpenPack::Event& event) const {
    return found_.floor.bytes + (limits_.packed_bytes ? hole_bytes(event.offset, 1) : 0) < limits_.excess_bytes;
  }
  bool stop_at(const OpenPack::Event& event) {
    found_.oldest_ms = event.time_ms;
    found_.is_held = is_beyond_size(event);
    return true;
  }
  /// What the holes count between the floor so far and `last`, if there are `count` events.
  [[nodiscard]] std::uint64_t hole_bytes(Offset last, std::uint64_t count) const {
    const std::uint64_t holes = last.next() - found_.floor.first_offset - count;
    if (!all_holes_bytes_) { return holes * limits_.hole_bytes; }
    return holes == 0 || has_passed_hole() ? 0 : *all_holes_bytes_;
  }
  void remove(Offset last, Position position, std::uint64_t bytes) {
    found_.floor.first_offset = last.next();
    found_.floor.removed_to = position;
    found_.floor.bytes += bytes;
  }

  const PackedLimits& limits_;
  Offset first_kept_;  ///< by the limit of the count
  std::optional<std::uint64_t> all_holes_bytes_;
  PackedFloor found_;
  std::uint64_t events_ = 0;  ///< that go
  bool ends_entry_ = false;   ///< the limit of bytes has taken an event, and takes the rest of its entry
};

/// A pack, and the slices that one topic has in it.
struct TopicInPack {
  std::size_t place = 0;  ///< on the shelf
  OpenPack pack;
  OpenPack::Slices slices;
};

[[nodiscard]] PackResult<TopicInPack> open_topic_in(const Shelf& shelf, std::size_t place, PackedTopic topic) {
  auto open = OpenPack::open(shelf.packs[place]);
  if (!open) { return std::unexpected(std::move(open.error())); }
  auto slices = open->slices_of(topic.name);
  if (!slices) { return std::unexpected(std::move(slices.error())); }
  std::erase_if(slices->rows,
                [&topic](const OpenPack::Slice& slice) { return slice.last_position <= topic.created_after; });
  return TopicInPack{.place = place, .pack = *std::move(open), .slices = *std::move(slices)};
}

/// A bisection for the first of `packs` that reaches the offset. Those that do not have the topic after all are taken
/// out.
[[nodiscard]] PackResult<std::optional<TopicInPack>> first_pack_reaching(const Shelf& shelf,
                                                                         std::vector<std::size_t>& packs,
                                                                         PackedTopic topic, Offset offset) {
  std::optional<TopicInPack> nearest;
  for (std::size_t low = 0, high = packs.size(); low < high;) {
    const std::size_t middle = low + ((high - low) / 2);
    auto opened = open_topic_in(shelf, packs[middle], topic);
    if (!opened) { return std::unexpected(std::move(opened.error())); }
    const std::vector<OpenPack::Slice>& slices = opened->slices.rows;
    if (slices.empty()) {
      packs.erase(packs.begin() + static_cast<std::ptrdiff_t>(middle));
      --high;
    } else if (slices.back().last_offset < offset) {
      low = middle + 1;
    } else {
      high = slices.front().first_offset <= offset ? low : middle;
      nearest.emplace(*std::move(opened));
    }
  }
  return nearest;
}

/// The size of the bodies that the packs have of a topic from its floor on.
[[nodiscard]] PackResult<std::uint64_t> retained_bytes(const Shelf& shelf, const std::vector<std::size_t>& packs,
                                                       const PackedLimits& limits) {
  std::uint64_t bytes = 0;
  for (const std::size_t place : packs) {
    auto opened = open_topic_in(shelf, place, {limits.topic, limits.created_after});
    if (!opened) { return std::unexpected(std::move(opened.error())); }
    for (const OpenPack::Slice& slice : opened->slices.rows) {
      if (slice.first_offset >= limits.from) {
        bytes += slice.body_bytes;
      } else if (slice.last_offset >= limits.from) {
        const auto events = opened->pack.events(slice);
        if (!events) { return std::unexpected(events.error()); }
        for (const OpenPack::Event& event : *events) { bytes += event.offset >= limits.from ? event.body.size() : 0; }
      }
    }
  }
  return bytes;
}

/// False: it has reached a slice that may have a timestamp of at least `time_ms`.
[[nodiscard]] bool skim_slices(const OpenPack::Slices& slices, std::int64_t time_ms, Skim& skim) {
  for (const OpenPack::Slice& slice : slices.rows) {
    if (slice.last_offset < skim.passed) { continue; }
    if (slice.largest_timestamp() >= time_ms) {
      skim.read_after = slice.first_position.prev();
      return false;
    }
    skim.pass(slice.last_offset.next(), slice.largest_timestamp());
  }
  return true;
}

}  // namespace

PackResult<std::optional<PackedPlace>> find_offset(const Shelf& shelf, PackedTopic topic, Offset offset) {
  auto packs = packs_with_topic(shelf, topic.name);
  if (!packs) { return std::unexpected(std::move(packs.error())); }
  auto first = first_pack_reaching(shelf, *packs, topic, offset);
  if (!first) { return std::unexpected(std::move(first.error())); }
  std::optional<TopicInPack>& nearest = *first;
  if (!nearest) { return std::nullopt; }
  const auto slice = std::ranges::lower_bound(nearest->slices.rows, offset, {}, &OpenPack::Slice::last_offset);
  const auto events = nearest->pack.events(*slice);
  if (!events) { return std::unexpected(events.error()); }
  const OpenPack::Event& event = *std::ranges::lower_bound(*events, offset, {}, &OpenPack::Event::offset);
  return PackedPlace{.position = event.position, .entry_offset = event.entry_offset};
}

PackResult<Skim> skim_packs(const Shelf& shelf, PackedTopic topic, Offset from, std::int64_t time_ms) {
  auto packs = packs_with_topic(shelf, topic.name);
  if (!packs) { return std::unexpected(std::move(packs.error())); }
  const auto first = first_pack_reaching(shelf, *packs, topic, from);
  if (!first) { return std::unexpected(first.error()); }
  const std::optional<TopicInPack>& nearest = *first;
  Skim skim{.passed = from, .read_after = shelf.last_position};
  if (!nearest || !skim_slices(nearest->slices, time_ms, skim)) { return skim; }
  auto place = std::ranges::upper_bound(*packs, nearest->place);
  for (std::size_t passed = 1; place != packs->end() && passed < kPacksPerSkim; ++place, ++passed) {
    const auto opened = open_topic_in(shelf, *place, topic);
    if (!opened) { return std::unexpected(opened.error()); }
    if (!skim_slices(opened->slices, time_ms, skim)) { break; }
  }
  return skim;
}

PackResult<Position> find_time(const Shelf& shelf, std::uint64_t time_ms) {
  const Position behind = shelf.last_position.next();
  for (auto pack = shelf.packs.first_with(&PackRow::last_time_ms, time_ms); pack < shelf.packs.size(); ++pack) {
    auto open = OpenPack::open(shelf.packs[pack]);
    if (!open) { return std::unexpected(std::move(open.error())); }
    auto slices = open->all_slices();
    if (!slices) { return std::unexpected(slices.error()); }
    Position first = behind;
    for (const OpenPack::Slice& slice : slices->rows) {
      if (slice.first_time_ms >= time_ms) { first = std::min(first, slice.first_position); }
    }
    std::erase_if(slices->rows, [&](const OpenPack::Slice& slice) {
      return slice.last_time_ms < time_ms || slice.first_position >= first;
    });
    if (auto needed = open->need(slices->rows); !needed) { return std::unexpected(std::move(needed.error())); }
    for (const OpenPack::Slice& slice : slices->rows) {
      if (slice.first_position >= first) { continue; }
      const auto events = open->events(slice);
      if (!events) { return std::unexpected(events.error()); }
      first = std::min(first, std::ranges::lower_bound(*events, time_ms, {}, &OpenPack::Event::time_ms)->position);
    }
    if (first != behind) { return first; }
  }
  return behind;
}

PackResult<PackedFloor> find_floor(const Shelf& shelf, const PackedLimits& limits) {
  Offset first_kept = limits.first_kept;
  if (first_kept > limits.from && !limits.is_exact) {
    const auto kept = find_offset(shelf, {limits.topic, limits.created_after}, first_kept);
    if (!kept) { return std::unexpected(kept.error()); }
    if (*kept) { first_kept = (*kept)->entry_offset; }
  }
  const auto packs = packs_with_topic(shelf, limits.topic);
  if (!packs) { return std::unexpected(packs.error()); }
  FloorWalk walk(limits, first_kept, std::nullopt);
  auto found = walk.run(shelf, *packs);
  if (!found || !walk.has_passed_hole() || !limits.packed_bytes || packs->size() > kPacksPerRecount) { return found; }
  if (limits.packed_to != shelf.last_position) {
    return PackedFloor{.floor = {.topic = limits.topic, .first_offset = limits.from, .from = limits.from}};
  }
  // A removed event may be far from the average size, and a limit of bytes would be off by that for good.
  const auto retained = retained_bytes(shelf, *packs, limits);
  if (!retained) { return std::unexpected(retained.error()); }
  const std::uint64_t all_holes_bytes = *limits.packed_bytes - std::min(*limits.packed_bytes, *retained);
  return FloorWalk(limits, first_kept, all_holes_bytes).run(shelf, *packs);
}

}  // namespace weir::broker
