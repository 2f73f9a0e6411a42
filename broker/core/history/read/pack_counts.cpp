#include "broker/core/history/read/pack_counts.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::size_t kPacksPerCount = 8;
/// With more counts than this, which take about 12 MiB, all are forgotten.
constexpr std::size_t kCountsMax = std::size_t{1} << 18U;

[[nodiscard]] Offset floor_in(const TopicFloors& floors, const OpenPack::Slice& slice) {
  const auto known = floors.floors.find(slice.topic);
  const TopicFloors::Floor floor =
      known == floors.floors.end() ? TopicFloors::Floor{{}, floors.forgotten_to} : known->second;
  return slice.last_position <= floor.created_after ? Offset{kNumberLimit} : floor.first_offset;
}

[[nodiscard]] PackResult<PackedCount> count_slices(OpenPack& pack, const OpenPack::Slices& slices,
                                                   const TopicFloors& floors, Position after) {
  PackedCount count;
  std::vector<OpenPack::Slice> divided;
  for (const OpenPack::Slice& slice : slices.rows) {
    const Offset first = floor_in(floors, slice);
    if (slice.last_position <= after || slice.last_offset < first) { continue; }
    if (slice.first_position > after && slice.first_offset >= first) {
      count.add({.events = slice.count, .oldest_ms = slice.first_time_ms});
    } else {
      divided.push_back(slice);
    }
  }
  if (auto needed = pack.need(divided); !needed) { return std::unexpected(std::move(needed.error())); }
  for (const OpenPack::Slice& slice : divided) {
    const Offset first = floor_in(floors, slice);
    const auto events = pack.events(slice);
    if (!events) { return std::unexpected(events.error()); }
    const auto counted = std::ranges::partition_point(*events, [first, after](const OpenPack::Event& event) {
      return event.position <= after || event.offset < first;
    });
    count.add({.events = static_cast<std::uint64_t>(events->end() - counted), .oldest_ms = counted->time_ms});
  }
  return count;
}

/// The position of the `count`th retained event behind `after`. Requires that there is one.
[[nodiscard]] PackResult<Position> nth_behind(OpenPack& pack, const OpenPack::Slices& slices, const TopicFloors& floors,
                                              Position after, std::uint64_t count) {
  std::vector<Position> positions;
  for (const OpenPack::Slice& slice : slices.rows) {
    if (slice.last_position <= after) { continue; }
    const auto events = pack.events(slice);
    if (!events) { return std::unexpected(events.error()); }
    const Offset first = floor_in(floors, slice);
    for (const OpenPack::Event& event : *events) {
      if (event.position > after && event.offset >= first) { positions.push_back(event.position); }
    }
  }
  const auto last = positions.begin() + static_cast<std::ptrdiff_t>(count - 1);
  std::ranges::nth_element(positions, last);
  return *last;
}

/// The position before the last `count` events of a pack. Requires that it has so many.
[[nodiscard]] PackResult<Position> last_in(const BuiltPack& pack, const PackCounts::Question& question,
                                           std::uint64_t count) {
  auto open = OpenPack::open(pack);
  if (!open) { return std::unexpected(std::move(open.error())); }
  const auto slices = open->slices(question.selector);
  if (!slices) { return std::unexpected(slices.error()); }
  std::vector<std::pair<Position, std::uint64_t>> whole;  // slices without a removed event: their beginning and size
  for (const OpenPack::Slice& slice : slices->rows) {
    if (slice.first_offset >= floor_in(question.floors, slice)) {
      whole.emplace_back(slice.first_position, slice.count);
    }
  }
  std::ranges::sort(whole, std::greater{});
  Position after = pack.row.after;
  std::uint64_t behind = 0;
  for (const auto& [first, events] : whole) {
    behind += events;
    if (behind >= count) {
      after = first.prev();
      break;
    }
  }
  const auto exact = count_slices(*open, *slices, question.floors, after);
  if (!exact) { return std::unexpected(exact.error()); }
  return exact->events > count ? nth_behind(*open, *slices, question.floors, after, exact->events - count) : after;
}

}  // namespace

void PackedCount::add(const PackedCount& more) {
  events += more.events;
  oldest_ms = std::min(oldest_ms, more.oldest_ms);
}

PackResult<PackedCount> PackCounts::count_in(const BuiltPack& pack, const Question& question, const std::string& text,
                                             Position after, std::size_t& opened) {
  const bool is_whole = std::max(after, question.floors.removed_to) <= pack.row.after;
  if (const auto counts = is_whole ? whole_.find(text) : whole_.end(); counts != whole_.end()) {
    if (const auto known = counts->second.find(pack.row.number); known != counts->second.end()) {
      return known->second;
    }
  }
  ++opened;
  auto open = OpenPack::open(pack);
  if (!open) { return std::unexpected(std::move(open.error())); }
  const auto slices = open->slices(question.selector);
  if (!slices) { return std::unexpected(slices.error()); }
  auto count = count_slices(*open, *slices, question.floors, after);
  if (count && is_whole) {
    if (++remembered_ > kCountsMax) {
      whole_.clear();
      remembered_ = 1;
    }
    whole_[text].emplace(pack.row.number, *count);
  }
  return count;
}

std::optional<PackResult<PackedCount>> PackCounts::count(const Question& question, Position after, Progress& progress) {
  const Shelf& shelf = *question.shelf;
  const std::string text = question.selector.text();
  const std::size_t first = shelf.first_after(after);
  for (std::size_t opened = 0; first + progress.packs < shelf.packs.size(); ++progress.packs) {
    if (opened == kPacksPerCount) { return std::nullopt; }
    const auto count = count_in(shelf.packs[first + progress.packs], question, text, after, opened);
    if (!count) { return std::unexpected(count.error()); }
    progress.count.add(*count);
  }
  return progress.count;
}

std::optional<PackResult<Position>> PackCounts::last(const Question& question, std::uint64_t count,
                                                     Progress& progress) {
  const Shelf& shelf = *question.shelf;
  const std::string text = question.selector.text();
  for (std::size_t opened = 0; progress.packs < shelf.packs.size(); ++progress.packs) {
    if (opened == kPacksPerCount) { return std::nullopt; }
    const BuiltPack& pack = shelf.packs[shelf.packs.size() - 1 - progress.packs];
    const auto more = count_in(pack, question, text, {}, opened);
    if (!more) { return std::unexpected(more.error()); }
    if (progress.count.events + more->events >= count) {
      return last_in(pack, question, count - progress.count.events);
    }
    progress.count.add(*more);
  }
  return Position{};
}

}  // namespace weir::broker
