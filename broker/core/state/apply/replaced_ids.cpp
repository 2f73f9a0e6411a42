#include "broker/core/state/apply/replaced_ids.hpp"

#include <string>

#include "storage/packs/id_digest.hpp"

namespace weir::broker {

void end_delayed(Tables& tables, Position envelope) {
  const ScheduledEvent event = tables.schedule.take(envelope);
  if (tables.levels.level() < wire::Level::lasting_ids || event.name.empty()) { return; }
  const TopicId topic{event.topic};
  const std::string_view name = tables.topics[topic].name;
  const EventId id = Schedule::id_in(event.name);
  tables.replaced_ids.put(replaced_key(topic, hash_of(name, id)),
                          {.name = storage::packs::id_digest(name, id.source, id.id),
                           .event = {.content = event.content, .due_ms = event.due_ms}});
}

std::vector<wire::ReplacedId> unrecorded_ids(const Tables& tables, std::size_t count_max) {
  std::vector<wire::ReplacedId> ids;
  for (const auto& [key, row] : tables.replaced_ids.rows()) {
    if (ids.size() == count_max) { break; }
    ids.push_back({.topic = std::string(tables.topics[key.first].name),
                   .hash = key.second,
                   .name = row.name,
                   .content = row.event.content,
                   .due_ms = row.event.due_ms});
  }
  return ids;
}

/// Since the leader listed an id, it may have been cancelled, and used and replaced again.
void record_replaced_ids(Tables& tables, const wire::DedupEntry& entry, raft::Index index, DeltaWriter& delta) {
  for (std::uint32_t ordinal = 0; ordinal < entry.replaced.size(); ++ordinal) {
    const wire::ReplacedId& id = entry.replaced[ordinal];
    const auto topic = tables.topics.find(id.topic);
    const ReplacedRow* const row = topic ? tables.replaced_ids.find(ReplacedRow::Key(*topic, id.hash)) : nullptr;
    if (row == nullptr || row->event != ReplacedEvent{.content = id.content, .due_ms = id.due_ms}) { continue; }
    tables.replaced_ids.erase({*topic, id.hash});
    if (!tables.topics.remembers_ids(id.topic)) { continue; }
    tables.ids.add_claim({.high = id.hash.high, .low = id.hash.low}, {.log_index = index, .ordinal = ordinal},
                         entry.time_ms, delta);
  }
}

}  // namespace weir::broker
