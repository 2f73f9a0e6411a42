#include "broker/core/state/apply/event_removal.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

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

/// Nothing if the event is gone already.
[[nodiscard]] std::optional<RemovedEvents::Row> removal_row(const Tables& tables, const std::string& topic,
                                                            const wire::EventRemoval::Event& event) {
  const std::string name = values::partition_name(topic, event.partition);
  const auto partition = tables.topics.find_live(name);
  if (!partition || !tables.topics.retains(name, event.offset, event.position) ||
      tables.removed_events.contains(event.position) || is_in_dropped_pack(tables.packs, event.position)) {
    return std::nullopt;
  }
  return RemovedEvents::Row{.topic = *partition, .offset = event.offset};
}

/// The timer holds the key, and would publish a tombstone with it.
void end_timer_of_removed(KeyTimers& timers, std::uint64_t due_ms, Position position) {
  const auto timer = timers.queue().find({due_ms, position});
  if (timer != timers.queue().end()) { timers.erase(KeyTimers::Key(timer->second->first)); }
}

}  // namespace

wire::Outcome remove_events(const EntryScope& scope, const wire::TopicChange& asked) {
  Tables& tables = scope.tables;
  const auto topic = tables.topics.find_live(asked.topic);
  if (!topic) { return wire::refusal(wire::RefusalKind::no_topic, "topic '" + asked.topic + "' not found"); }
  const bool was_compacted = tables.topics[*topic].was_compacted();
  if (was_compacted && !asked.removal.checks_keys) {
    return wire::refusal(wire::RefusalKind::moved_on, "compaction of topic '" + asked.topic +
                                                          "' was just turned on; nothing was removed, try again");
  }
  std::vector<std::pair<Position, RemovedEvents::Row>> rows;
  for (const wire::EventRemoval::Event& event : asked.removal.events) {
    if (const auto row = removal_row(tables, asked.topic, event)) { rows.emplace_back(event.position, *row); }
  }
  if (tables.removed_events.rows().size() + rows.size() > kRemovedEventsMax) {
    return wire::refusal(wire::RefusalKind::quota, "at most " + std::to_string(kRemovedEventsMax) +
                                                       " removed events can await their erasure; nothing was removed: "
                                                       "run `weir purge`, and try again");
  }
  for (const auto& [position, row] : rows) {
    tables.removed_events.add(position, row);
    tables.topics.note_hole(row.topic);
    end_timer_of_removed(tables.key_timers, asked.removal.timer_due_ms, position);
  }
  if (!rows.empty()) {
    if (was_compacted) { tables.removed_events.note_replaced_to(scope.state.last_position()); }
    tables.packs.note_removal(scope.state.applied_index(), scope.state.time_ms());
  }
  return wire::TopicChanged{.what = wire::TopicWhat::unchanged,
                            .settings = {},
                            .first_offset = tables.topics[*topic].first_offset,
                            .next_offset = scope.state.events().next_offset(*topic),
                            .removed_count = static_cast<std::uint32_t>(rows.size())};
}

}  // namespace weir::broker
