#include "broker/core/state/apply/key_erasure.hpp"

#include <string>

namespace weir::broker {

wire::Outcome erase_key(const EntryScope& scope, const wire::TopicChange& asked) {
  Tables& tables = scope.tables;
  if (!tables.topics.is_closed(asked.topic)) {
    return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' is not closed");
  }
  const ErasedKey::Key key(*tables.topics.find(asked.topic), asked.key);
  if (tables.erased_keys.rows().size() >= kErasedKeysMax && tables.erased_keys.find(key) == nullptr) {
    return wire::refusal(wire::RefusalKind::quota, std::to_string(kErasedKeysMax) +
                                                       " keys are erased from closed topics, and no more can be; "
                                                       "remove such topics, or let them expire");
  }
  tables.erased_keys.put(key, {});
  if (scope.state.level() >= wire::Level::exact_floors) { tables.topics.note_hole(key.first); }
  tables.packs.note_removal(scope.state.applied_index(), scope.state.time_ms());
  const TopicInfo topic = tables.topics.info(key.first);
  return wire::TopicChanged{.what = wire::TopicWhat::unchanged,
                            .settings = topic.settings,
                            .first_offset = topic.first_offset,
                            .next_offset = topic.next_offset,
                            .bytes = topic.bytes,
                            .last_time_ms = topic.last_time_ms,
                            .is_closed = true};
}

void erase_earlier_keys(const EntryScope& scope) {
  Tables& tables = scope.tables;
  if (tables.erased_keys.rows().empty()) { return; }
  for (const auto& [key, row] : tables.erased_keys.rows()) { tables.topics.note_hole(key.first); }
  tables.packs.note_removal(scope.state.applied_index(), scope.state.time_ms());
}

}  // namespace weir::broker
