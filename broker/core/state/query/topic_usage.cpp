#include "broker/core/state/query/topic_usage.hpp"

#include <algorithm>

namespace weir::broker {

std::uint64_t kept_usage(const StateView& state, TopicId topic) {
  const Topic row = state.topics()[topic];
  const auto counted = static_cast<std::int64_t>(row.bytes + state.tables().header_sizes.bytes_of(topic));
  return static_cast<std::uint64_t>(std::max<std::int64_t>(counted + row.usage_correction, 0));
}

std::uint64_t waiting_usage(const StateView& state, TopicId topic) {
  return state.schedule().payload_of(topic) + state.tables().staged_batches.index().size_of(topic).bytes;
}

PackedUsage packed_usage(const StateView& state, TopicId topic, Position packed_to) {
  const Topic row = state.topics()[topic];
  const EventIndex& events = state.events();
  const auto unpacked = events.next_part(topic, packed_to);
  const Offset end = std::max(row.first_offset, unpacked ? unpacked->part.first_offset : events.next_offset(topic));
  const std::uint64_t bodies = row.bytes - std::min(row.bytes, events.bytes_from(topic, end));
  return {.end = end,
          .bytes = bodies + state.tables().header_sizes.bytes_before(topic, end),
          .correction = row.usage_correction};
}

}  // namespace weir::broker
