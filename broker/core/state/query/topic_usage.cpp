#include "broker/core/state/query/topic_usage.hpp"

#include <algorithm>
#include <ranges>

#include "broker/core/state/tables/schedule/envelope.hpp"

namespace weir::broker {
namespace {

/// Of the headers of an event that was stored below Level::whole_usage.
constexpr std::uint64_t kFreeHeaderBytes = 1024;

}  // namespace

std::uint64_t MetadataSize::counted(wire::Level level) const {
  if (level >= wire::Level::whole_usage) { return fields + headers; }
  return level >= wire::Level::kept_usage ? headers - std::min(headers, kFreeHeaderBytes) : 0;
}

std::uint64_t counted_metadata(const wire::PublishView& events, std::uint32_t ordinal, wire::Level level) {
  MetadataSize size{.fields = events.source(ordinal).size() + events.id(ordinal).size() + events.key(ordinal).size() +
                              events.content_type(ordinal).size(),
                    .headers = events.counted_header_size(ordinal)};
  if (level >= wire::Level::whole_usage && events.topic(ordinal) == kScheduleTopic) {
    const wire::EventView envelope = events.event(ordinal);
    for (const auto& [name, value] : envelope.headers | std::views::take(2)) {
      size.headers -= is_envelope_header(name) ? name.size() + value.size() : 0;
    }
  }
  return size.counted(level);
}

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
  const HeaderSizes& sizes = state.tables().header_sizes;
  const Offset metadata_end = sizes.boundary_at(topic, end);
  return {.end = end,
          .metadata_end = metadata_end,
          .whole_after = sizes.whole_after(),
          .bytes = bodies + sizes.bytes_before(topic, metadata_end),
          .correction = row.usage_correction};
}

}  // namespace weir::broker
