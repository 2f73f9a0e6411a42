#include "broker/core/state/apply/event_removal.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/apply/replaced_ids.hpp"
#include "broker/core/state/apply/retraction_records.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// A pack is dropped once merges have left it empty. No later one would delete a row in its stretch.
[[nodiscard]] bool is_in_dropped_pack(const PackTable& packs, Position position) {
  const PackRows& rows = packs.rows();
  const std::size_t place =
      rows.partition_point([position](const PackRow& row) { return row.last_position < position; });
  return position <= packs.last_position() && (place == rows.size() || position <= rows[place].after);
}

/// An event that is still there.
struct Going {
  wire::EventRemoval::Event event;
  TopicId partition;  ///< unused for a delayed event

  [[nodiscard]] TopicId topic() const { return TopicId{event.topic}; }
  [[nodiscard]] bool is_stored() const { return event.kind != wire::EventRemoval::Kind::delayed; }
};

/// Gives the events of an entry from below Level::selected_removals their details.
[[nodiscard]] std::vector<wire::EventRemoval::Event> detailed(const wire::EventRemoval& removal, TopicId topic) {
  std::vector<wire::EventRemoval::Event> events = removal.events;
  for (wire::EventRemoval::Event& event : events) {
    event.topic = static_cast<std::uint32_t>(topic.value);
    event.is_replaced = removal.checks_keys;
    event.timer_due_ms = removal.timer_due_ms;
  }
  return events;
}

[[nodiscard]] std::vector<Going> still_there(const Tables& tables,
                                             const std::vector<wire::EventRemoval::Event>& events) {
  std::vector<Going> going;
  for (const wire::EventRemoval::Event& event : events) {
    if (event.kind == wire::EventRemoval::Kind::delayed) {
      if (tables.schedule.find(event.position) != nullptr) { going.push_back({.event = event, .partition = {}}); }
      continue;
    }
    const std::string name = values::partition_name(tables.topics[TopicId{event.topic}].name, event.partition);
    const auto partition = tables.topics.find_live(name);
    if (partition && tables.topics.retains(name, event.offset, event.position) &&
        !tables.removed_events.contains(event.position) && !is_in_dropped_pack(tables.packs, event.position)) {
      going.push_back({.event = event, .partition = *partition});
    }
  }
  return going;
}

[[nodiscard]] wire::Refused compaction_began(std::string_view topic) {
  return wire::refusal(wire::RefusalKind::moved_on, "compaction of topic '" + std::string(topic) +
                                                        "' was just turned on; nothing was removed, try again");
}

[[nodiscard]] std::optional<wire::Refused> check_removal(const EntryScope& scope, const wire::EventRemoval& removal,
                                                         const std::vector<Going>& going) {
  const RemovedEvents& removed = scope.tables.removed_events;
  if (removal.last_removal && *removal.last_removal != removed.last_entry()) {
    return wire::refusal(wire::RefusalKind::moved_on, "another removal came first; nothing was removed, try again");
  }
  std::size_t rows = 0;
  for (const Going& each : going | std::views::filter(&Going::is_stored)) {
    if (!each.event.is_replaced && keeps_latest_events(scope.state, each.topic())) {
      return compaction_began(scope.tables.topics[each.topic()].name);
    }
    ++rows;
  }
  if (removed.live_count() + rows <= kRemovedEventsMax) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::quota, "at most " + std::to_string(kRemovedEventsMax) +
                                                     " removed events can await their erasure; nothing was removed: "
                                                     "run `weir purge`, and try again");
}

/// Takes the event out of every table that has something of it. Erasure does the rest.
void remove_stored(const EntryScope& scope, const Going& going) {
  Tables& tables = scope.tables;
  const wire::EventRemoval::Event& event = going.event;
  tables.removed_events.add(event.position, {.topic = going.partition, .offset = event.offset});
  tables.topics.note_hole(going.partition);
  tables.key_timers.hand_over({event.timer_due_ms, event.position}, event.heir, event.heir_partition);
  if (keeps_latest_events(scope.state, going.topic())) {
    tables.removed_events.note_replaced_to(scope.state.last_position());
  }
}

void note_last_holes(LastHoles& holes, const std::vector<Going>& going) {
  std::map<TopicId, LastHole> changed;
  const auto add = [&](const Going& each) {
    if (!each.is_stored()) { return; }
    const LastHole* const known = holes.find(each.partition);
    changed.try_emplace(each.partition, known == nullptr ? LastHole{} : *known).first->second.add(each.event.offset);
  };
  std::ranges::for_each(going, add);
  std::ranges::for_each(going | std::views::reverse, add);
  for (const auto& [partition, hole] : changed) { holes.put(partition, hole); }
}

void record_for_readers(const EntryScope& scope, const std::vector<Going>& going) {
  std::map<TopicId, Retraction> by_partition;
  for (const Going& each : going | std::views::filter(&Going::is_stored)) {
    Retraction& retraction = by_partition[each.partition];
    retraction.offsets.push_back(each.event.offset.value);
    retraction.positions.push_back(each.event.position.value);
  }
  for (auto& [partition, retraction] : by_partition) {
    retraction.topic = scope.tables.topics[partition].name;
    record_retraction(scope, std::move(retraction));
  }
}

}  // namespace

wire::Outcome remove_events(const EntryScope& scope, const wire::TopicChange& asked) {
  Tables& tables = scope.tables;
  const wire::EventRemoval& removal = asked.removal;
  wire::TopicChanged result{.what = wire::TopicWhat::unchanged, .settings = {}, .first_offset = {}, .next_offset = {}};
  const auto named = tables.topics.find_live(asked.topic);
  if (!removal.has_details) {
    if (!named) { return wire::refusal(wire::RefusalKind::no_topic, "topic '" + asked.topic + "' not found"); }
    if (keeps_latest_events(scope.state, *named) && !removal.checks_keys) { return compaction_began(asked.topic); }
    result.first_offset = tables.topics[*named].first_offset;
    result.next_offset = scope.state.events().next_offset(*named);
  }
  const std::vector<Going> going =
      still_there(tables, removal.has_details ? removal.events : detailed(removal, named.value()));
  if (auto refused = check_removal(scope, removal, going)) { return *std::move(refused); }
  for (const Going& each : going) {
    each.is_stored() ? remove_stored(scope, each) : end_delayed(tables, each.event.position);
    ++(each.event.kind == wire::EventRemoval::Kind::original ? result.removed_count : result.copy_count);
  }
  record_for_readers(scope, going);
  if (!going.empty()) { tables.packs.note_removal(scope.state.applied_index(), scope.state.time_ms()); }
  if (scope.state.level() >= wire::Level::selected_removals) {
    note_last_holes(tables.last_holes, going);
    tables.removed_events.note_entry(scope.state.applied_index());
  }
  return result;
}

}  // namespace weir::broker
