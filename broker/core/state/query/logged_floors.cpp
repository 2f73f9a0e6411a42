#include "broker/core/state/query/logged_floors.hpp"

#include <algorithm>
#include <string_view>

#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// One topic's events in an entry, as far as they were passed.
struct PassedEvents {
  InnerFloor wanted;
  Offset next;
  Position last = {};
  std::uint64_t bytes = 0;
};

void pass_events_below_floors(const wire::PublishView& events, const EntryRow& row,
                              std::map<std::string_view, PassedEvents>& topics) {
  std::vector<PassedEvents*> by_number;
  by_number.reserve(events.topics().size());
  for (const std::string_view name : events.topics()) {
    const auto topic = topics.find(name);
    by_number.push_back(topic == topics.end() ? nullptr : &topic->second);
  }
  const wire::PublishColumns& columns = events.columns();
  auto skipped = row.skipped.begin();
  Position position = row.first_position.prev();
  for (std::uint32_t ordinal = 0; ordinal < events.event_count(); ++ordinal) {
    if (skipped != row.skipped.end() && *skipped == ordinal) {
      ++skipped;
      continue;
    }
    position = position.next();
    PassedEvents* const passed = by_number[columns.topic.number(ordinal)];
    if (passed == nullptr || passed->next == passed->wanted.first_offset) { continue; }
    passed->next = passed->next.next();
    passed->last = position;
    passed->bytes += columns.body.size(ordinal);
  }
}

/// The index counts the whole of an entry that the topic's floor lies within, and the topic only what it retains.
[[nodiscard]] std::uint64_t bytes_below_floor(const StateView& state, TopicId topic) {
  const Topic row = state.topics()[topic];
  const auto oldest = state.events().part_at(topic, row.first_offset);
  const std::uint64_t indexed = state.events().kept_bytes(topic);
  return oldest && oldest->part.first_offset < row.first_offset ? indexed - std::min(indexed, row.bytes) : 0;
}

}  // namespace

std::uint64_t logged_bytes(const StateView& state, TopicId topic) {
  return state.events().kept_bytes(topic) - bytes_below_floor(state, topic);
}

wire::Floor floor_between_entries(const StateView& state, TopicId topic, Offset first_offset) {
  wire::Floor floor = state.topics().floor_at(topic, first_offset);
  floor.bytes -= std::min(floor.bytes, bytes_below_floor(state, topic));
  return floor;
}

std::vector<wire::Floor> floors_within(const StateView& state, const DecodedEntry& entry,
                                       std::span<const InnerFloor> wanted) {
  const EventIndex& index = state.events();
  std::map<std::string_view, PassedEvents> topics;
  Position first_position;
  for (const InnerFloor& each : wanted) {
    const Topic topic = state.topics()[each.topic];
    const auto stored = index.part_in(entry.index, each.topic);
    if (topic.removed || topic.first_offset >= each.first_offset || !stored ||
        !index.part_at(each.topic, topic.first_offset)) {
      continue;
    }
    topics.emplace(topic.name, PassedEvents{.wanted = each, .next = stored->part.first_offset});
    first_position = stored->first_position;
  }
  std::vector<wire::Floor> floors;
  if (topics.empty() || entry.publish() == nullptr) { return floors; }
  pass_events_below_floors(*entry.publish(), *index.find_head(first_position), topics);
  for (const auto& [name, passed] : topics) {
    wire::Floor& floor = floors.emplace_back(state.topics().floor_at(passed.wanted.topic, passed.wanted.first_offset));
    floor.removed_to = passed.last;
    floor.bytes += passed.bytes;
    floor.bytes -= std::min(floor.bytes, bytes_below_floor(state, passed.wanted.topic));
  }
  return floors;
}

}  // namespace weir::broker
