// How a delayed event is stored until it is due: as an event of kScheduleTopic, with its own topic and its time in two
// headers (docs/design/groups.md#delayed-events). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/names/internal_topics.hpp"
#include "values/partition_name.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// When an event is due, as its envelope says it: this long after the log time of its entry, or at this time.
[[nodiscard]] std::string due_after(std::uint64_t delay_ms);
[[nodiscard]] std::string due_at(std::uint64_t time_ms);

/// The envelope for an event. It points into `due`.
[[nodiscard]] wire::EventView in_envelope(wire::EventView event, std::string_view due);

/// Whether an envelope has this header besides those of its event.
[[nodiscard]] bool is_envelope_header(std::string_view name);

struct DelayedEvent {
  wire::EventView event;
  std::uint64_t due_ms = 0;
  bool is_timed = false;  ///< by due_at()
};
/// What is in an envelope that was stored at this log time; nothing if it is malformed.
[[nodiscard]] std::optional<DelayedEvent> open_envelope(wire::EventView envelope, std::uint64_t stored_ms);

/// The topic that an event is meant for, whether it is delayed, staged or neither, and whatever its partition.
[[nodiscard]] std::string_view destination(const wire::EventView& event);
[[nodiscard]] inline std::string_view destination(const wire::PublishView& events, std::uint32_t ordinal) {
  const std::string_view topic = events.topics()[events.topic_number(ordinal)];
  return has_envelopes(topic) ? destination(events.event(ordinal)) : values::whole_topic(topic);
}

/// Whether `holds` is true for all topics that the events are meant for.
template <class Predicate>
[[nodiscard]] bool all_destinations(const wire::PublishView& events, Predicate holds) {
  bool any_envelopes = false;
  for (const std::string_view topic : events.topics()) {
    any_envelopes = any_envelopes || has_envelopes(topic);
    if (!has_envelopes(topic) && !holds(values::whole_topic(topic))) { return false; }
  }
  for (std::uint32_t ordinal = 0; any_envelopes && ordinal < events.event_count(); ++ordinal) {
    if (!holds(destination(events, ordinal))) { return false; }
  }
  return true;
}

}  // namespace weir::broker
