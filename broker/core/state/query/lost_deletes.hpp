// Which values may have been deleted by a tombstone that retention has removed from another partition
// (docs/design/state.md#retention-of-keys). Runs on the core strand. Deterministic.
#pragma once

#include <optional>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/tables/tables.hpp"
#include "wire/event.hpp"

namespace weir::broker {

/// The row of the event's topic once the event is stored. Empty unless it deletes a key from several partitions.
[[nodiscard]] std::optional<TopicDeletes> deletes_after(const Tables& tables, const wire::EventView& event,
                                                        Position position);

/// The row in DeletedKeys for this key of a whole topic.
[[nodiscard]] inline DeletedKey::Key deleted_key(TopicId topic, std::string_view key) {
  return {topic, wire::key_hash(key)};
}

// --- Such events are no part of their topic's state.
[[nodiscard]] bool has_erased_key(const Tables& tables, const ReadEvent& event);
[[nodiscard]] bool may_have_lost_delete(const Tables& tables, const ReadEvent& event);

}  // namespace weir::broker
