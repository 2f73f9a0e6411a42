// What a topic or a later partition counts against quotas (docs/design/state.md#quotas). Runs on the core strand.
#pragma once

#include <cstdint>

#include "broker/core/state/query/state_view.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// The sizes of all that an event has besides its topic and its payload.
struct MetadataSize {
  std::uint64_t fields = 0;   ///< source, id, key and content type
  std::uint64_t headers = 0;  ///< values::HeaderSize

  /// What counts of them, if the event is stored at this level.
  [[nodiscard]] std::uint64_t counted(wire::Level level) const;
};
/// The same of an event in a request. A delayed event counts what it will count when it is due.
[[nodiscard]] std::uint64_t counted_metadata(const wire::PublishView& events, std::uint32_t ordinal, wire::Level level);

/// Of the events that it keeps.
[[nodiscard]] std::uint64_t kept_usage(const StateView& state, TopicId topic);
/// Of those that are delayed or staged.
[[nodiscard]] std::uint64_t waiting_usage(const StateView& state, TopicId topic);

/// The part of a topic that a survey of the packs can recount.
struct PackedUsage {
  Offset end;
  Offset metadata_end;          ///< not after `end`: a range of HeaderSizes is recounted once all of it is packed
  Position whole_after;         ///< HeaderSizes::whole_after
  std::uint64_t bytes = 0;      ///< what the offsets before those ends count, without the correction
  std::int64_t correction = 0;  ///< Topic::usage_correction
};
/// `packed_to`: the end of an entry. The index has the events behind it.
[[nodiscard]] PackedUsage packed_usage(const StateView& state, TopicId topic, Position packed_to);

}  // namespace weir::broker
