#include "broker/core/history/read/pack_picks.hpp"

#include <algorithm>

#include "broker/core/history/shelf/open_pack.hpp"

namespace weir::broker {
namespace {

/// One call ends after this much, so that readers have their turn.
constexpr std::size_t kFetchedPerPick = std::size_t{4} << 20U;

[[nodiscard]] std::span<const Position> positions_in(const OpenPack::Slice& slice, std::span<const Position> all) {
  return {std::ranges::lower_bound(all, slice.first_position), std::ranges::upper_bound(all, slice.last_position)};
}

[[nodiscard]] std::expected<void, storage::Error> copy_picked(std::span<const OpenPack::Event> events,
                                                              std::span<const Position> positions,
                                                              PickedEvents& picked) {
  for (const Position position : positions) {
    const auto event = std::ranges::lower_bound(events, position, {}, &OpenPack::Event::position);
    if (event == events.end() || event->position != position) { continue; }
    wire::EventView view{.topic = event->topic,
                         .id = event->id,
                         .source = event->source,
                         .key = event->key,
                         .content_type = event->content_type,
                         .body = event->body};
    if (!event->headers.empty()) {
      const auto headers = storage::packs::decode_headers(event->headers);
      if (!headers) { return std::unexpected(headers.error()); }
      for (const auto& [name, value] : *headers) { view.headers.push_back({.name = name, .value = value}); }
    }
    picked.events.emplace_back(position, EventCopy(view));
  }
  return {};
}

}  // namespace

PackResult<PickedEvents> pick_events(const Shelf& shelf, std::string_view topic, std::span<const Position> positions) {
  const std::size_t place = shelf.first_after(positions.front().prev());
  if (place == shelf.packs.size()) { return PickedEvents{.passed = positions.back()}; }
  const BuiltPack& pack = shelf.packs[place];
  auto open = OpenPack::open(pack);
  if (!open) { return std::unexpected(std::move(open.error())); }
  const auto slices = open->slices_of(topic);
  if (!slices) { return std::unexpected(slices.error()); }

  PickedEvents picked{.passed = std::min(positions.back(), pack.row.last_position)};
  std::vector<OpenPack::Slice> wanted;
  for (const OpenPack::Slice& slice : slices->rows) {
    if (positions_in(slice, positions).empty()) { continue; }
    if (picked.fetched_bytes >= kFetchedPerPick) {
      picked.passed = slice.first_position.prev();
      break;
    }
    picked.fetched_bytes += slice.block.raw_size;
    wanted.push_back(slice);
  }
  if (auto needed = open->need(wanted); !needed) { return std::unexpected(std::move(needed.error())); }
  for (const OpenPack::Slice& slice : wanted) {
    const auto events = open->events(slice);
    if (!events) { return std::unexpected(events.error()); }
    if (auto copied = copy_picked(*events, positions_in(slice, positions), picked); !copied) {
      return failed_in(pack.file, std::move(copied.error()));
    }
  }
  return picked;
}

}  // namespace weir::broker
