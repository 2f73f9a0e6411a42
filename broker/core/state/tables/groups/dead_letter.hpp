// What a dead letter records of its event, and how the event is restored from it (docs/design/groups.md#dead-letters).
// Values only: no thread rule.
#pragma once

#include <optional>
#include <string_view>

#include "raft/types.hpp"
#include "wire/event.hpp"

namespace weir::broker {

/// The headers of a dead letter. All begin with the first text.
inline constexpr std::string_view kLetterHeaders = "dead-letter-";
inline constexpr std::string_view kLetterGroup = "dead-letter-group";
inline constexpr std::string_view kLetterTopic = "dead-letter-topic";
inline constexpr std::string_view kLetterPartition = "dead-letter-partition";  ///< if the topic has several
inline constexpr std::string_view kLetterOffset = "dead-letter-offset";
inline constexpr std::string_view kLetterId = "dead-letter-id";
inline constexpr std::string_view kLetterSource = "dead-letter-source";
inline constexpr std::string_view kLetterDeliveries = "dead-letter-deliveries";
inline constexpr std::string_view kLetterReason = "dead-letter-reason";

/// Empty if the event has no such header.
[[nodiscard]] std::string_view header_of(const wire::EventView& event, std::string_view name);

/// An event with its offset in its own topic.
struct PublishedEvent {
  wire::EventView event;
  Offset offset;
};

/// The event that a dead letter stands for; nothing if the letter lacks its topic or offset.
[[nodiscard]] std::optional<PublishedEvent> original_of(wire::EventView letter);

/// An event that a group has read at this offset, as its workers see it. A replayed dead letter becomes its original.
[[nodiscard]] PublishedEvent as_published(wire::EventView event, Offset offset);

/// A copy must not close its new topic, expire a key there, or pass for a part of a batch.
void drop_marks(wire::EventView& copy);

}  // namespace weir::broker
