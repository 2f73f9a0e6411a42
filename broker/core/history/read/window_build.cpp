#include "broker/core/history/read/window_build.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <queue>
#include <span>

namespace weir::broker {
namespace {

using PackedSlice = OpenPack::Slice;
using PackedEvent = OpenPack::Event;

/// The events of a window are in entries of about this size. A response holds those that it has events of.
constexpr std::size_t kWindowEntryBytes = std::size_t{128} << 10U;
constexpr std::size_t kWindowOverheadBytes = 512;
/// Beside this much work, opening the pack for each window no longer counts.
constexpr std::uint64_t kWantedWindowBytesMax = std::uint64_t{1} << 20U;

/// Where a reader enters a slice, and where it leaves it. Both ascend in its direction.
struct SliceEnds {
  std::uint64_t entry = 0;
  std::uint64_t exit = 0;
};

[[nodiscard]] SliceEnds ends_of(const PackedSlice& slice, Direction direction) {
  return direction == Direction::forward ? SliceEnds{slice.first_position.value, slice.last_position.value}
                                         : SliceEnds{~slice.last_position.value, ~slice.first_position.value};
}

/// Cuts `slices` down to those of the next window, and returns the place where it ends; empty if the pack ends first.
/// A window ends as soon as half of what it has to decompress lies within it. That is one block of a single topic, but
/// the whole pack if each block has events from all over it.
[[nodiscard]] std::optional<Position> end_window(std::vector<PackedSlice>& slices, Direction direction,
                                                 std::size_t events_wanted) {
  std::ranges::sort(slices, {}, [direction](const PackedSlice& slice) { return ends_of(slice, direction).entry; });
  std::map<std::uint64_t, std::uint64_t> in_block;  // by its place: the events of all slices
  for (const PackedSlice& slice : slices) { in_block[slice.block.place] += slice.count; }
  using Open = std::pair<std::uint64_t, std::uint64_t>;  // the exit of a slice, and its events
  std::priority_queue<Open, std::vector<Open>, std::greater<>> open;
  std::uint64_t decompressed = 0;
  std::uint64_t decompressed_bytes = 0;
  std::uint64_t within = 0;
  for (auto slice = slices.begin(); slice != slices.end(); ++slice) {
    const SliceEnds ends = ends_of(*slice, direction);
    for (; !open.empty() && open.top().first < ends.entry; open.pop()) { within += open.top().second; }
    const bool is_enough = within >= events_wanted || decompressed_bytes >= kWantedWindowBytesMax;
    if (within > 0 && 2 * within >= decompressed && is_enough) {
      const Position end = direction == Direction::forward ? slice->first_position.prev() : slice->last_position;
      slices.erase(slice, slices.end());
      return end;
    }
    const std::uint64_t events = std::exchange(in_block[slice->block.place], 0);
    decompressed += events;
    decompressed_bytes += events == 0 ? 0 : slice->block.raw_size;
    open.emplace(ends.exit, slice->count);
  }
  return std::nullopt;
}

}  // namespace

PackResult<WindowBuild> WindowBuild::begin(const BuiltPack& pack, DecodedBlocks& blocks, const Selector& selector,
                                           Position from, Direction direction, std::size_t events_wanted) {
  auto open = OpenPack::open(pack, &blocks);
  if (!open) { return std::unexpected(std::move(open.error())); }
  auto slices = open->slices(selector);
  if (!slices) { return std::unexpected(std::move(slices.error())); }
  const bool is_forward = direction == Direction::forward;
  std::erase_if(slices->rows, [&](const PackedSlice& slice) {
    return !is_ahead(direction, from, is_forward ? slice.last_position : slice.first_position);
  });
  const Position to =
      end_window(slices->rows, direction, events_wanted).value_or(is_forward ? pack.row.last_position : pack.row.after);
  std::ranges::sort(slices->rows, {},
                    [](const PackedSlice& slice) { return std::pair(slice.block.place, slice.first_row); });
  if (auto needed = open->need(slices->rows); !needed) { return std::unexpected(std::move(needed.error())); }
  const bool is_evicted = open->eviction().has_value();
  WindowBuild build(pack.file, *std::move(open), *std::move(slices),
                    {.pack = pack.row.number,
                     .selector = selector.text(),
                     .after = std::min(from, to),
                     .last = std::max(from, to),
                     .bytes = kWindowOverheadBytes,
                     .is_evicted = is_evicted});
  std::uint64_t rows = 0;
  for (const PackedSlice& slice : build.slices_.rows) { rows += slice.count; }
  build.rows_.reserve(std::min(rows, pack.facts.events));
  return build;
}

PackResult<bool> WindowBuild::step() {
  PackResult<void> done;
  if (slices_read_ < slices_.rows.size()) {
    done = read_block();
  } else if (in_order_.size() < rows_.size()) {
    sort();
  } else if (window_.events.size() < rows_.size()) {
    done = add_entry();
  } else {
    return true;
  }
  return done ? PackResult<bool>(false) : std::unexpected(std::move(done.error()));
}

PackResult<void> WindowBuild::read_block() {
  const std::uint64_t place = slices_.rows[slices_read_].block.place;
  for (; slices_read_ < slices_.rows.size() && slices_.rows[slices_read_].block.place == place; ++slices_read_) {
    const auto events = pack_.events(slices_.rows[slices_read_]);
    if (!events) { return std::unexpected(events.error()); }
    rows_.insert(rows_.end(), std::ranges::upper_bound(*events, window_.after, {}, &PackedEvent::position),
                 std::ranges::upper_bound(*events, window_.last, {}, &PackedEvent::position));
  }
  blocks_.push_back(pack_.block());
  window_.fetched_bytes = pack_.decompressed_bytes();
  return {};
}

void WindowBuild::sort() {
  in_order_.reserve(rows_.size());
  for (const PackedEvent& event : rows_) { in_order_.emplace_back(event.position, &event); }
  if (!std::ranges::is_sorted(in_order_)) { std::ranges::sort(in_order_); }
  window_.events.reserve(rows_.size());
}

PackResult<void> WindowBuild::add_entry() {
  const auto number = static_cast<std::uint32_t>(window_.entries.size());
  std::uint32_t count = 0;
  std::size_t size = 0;
  for (const auto& [position, event] : std::span(in_order_).subspan(window_.events.size())) {
    size += sizeof(ReadEvent) + text_bytes(*event);
    if (count > 0 && size > kWindowEntryBytes) { break; }
    entry_.add(*event);
    window_.events.push_back({.entry = number,
                              .ordinal = count++,
                              .body_bytes = static_cast<std::uint32_t>(event->body.size()),
                              .offset = event->offset,
                              .position = position,
                              .time_ms = event->time_ms});
  }
  auto entry = entry_.finish();
  if (!entry) { return failed_in(file_, std::move(entry.error())); }
  window_.bytes += entry->bytes().size() + (count * sizeof(PackWindow::Event));
  window_.entries.push_back(std::make_shared<const wire::PublishView>(*std::move(entry)));
  return {};
}

}  // namespace weir::broker
