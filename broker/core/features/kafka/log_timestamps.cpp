#include "broker/core/features/kafka/log_timestamps.hpp"

#include <algorithm>
#include <vector>

namespace weir::broker {

void LogTimestamps::applied(const DecodedEntry& entry) {
  if (entry.index != end_) {
    notes_.clear();
    first_ = entry.index;
  }
  end_ = entry.index.next();
  const wire::PublishView* const events = entry.publish();
  if (events == nullptr || !events->has_timestamps()) { return; }
  const auto log_time_ms = state_.events().time_of(entry.index);
  if (!log_time_ms) { return; }

  // Duplicates and refused events count too, which can only raise a bound.
  std::vector<std::int64_t> largest(events->topics().size(), kNoTimestamp);
  for (std::uint32_t ordinal = 0; ordinal < events->event_count(); ++ordinal) {
    std::int64_t& bound = largest[events->topic_number(ordinal)];
    bound = std::max(bound, events->timestamp(ordinal, *log_time_ms));
  }
  const auto before = static_cast<std::ptrdiff_t>(notes_.size());
  for (std::size_t number = 0; number < largest.size(); ++number) {
    if (std::cmp_equal(largest[number], *log_time_ms)) { continue; }
    if (const auto topic = state_.topics().find(events->topics()[number])) {
      notes_.push_back({.key = {entry.index, *topic}, .largest = largest[number]});
    }
  }
  std::ranges::sort(notes_.begin() + before, notes_.end(), {}, &Note::key);
}

std::optional<Skim> LogTimestamps::skim(TopicId topic, Offset from, std::int64_t time_ms, std::size_t looks) const {
  auto part = state_.events().part_at(topic, from);
  if (!part || part->log_index < state_.first_needed()) { return std::nullopt; }
  Skim found{.passed = from, .read_after = part->first_position.prev()};
  for (; part && looks > 0; --looks) {
    const std::int64_t bound = bound_of(*part);
    if (bound >= time_ms) { break; }
    found.pass(part->part.first_offset + part->part.count, bound);
    part = state_.events().part_at(topic, found.passed);
  }
  return found;
}

std::int64_t LogTimestamps::bound_of(const PlacedPart& part) const {
  if (part.log_index < first_ || part.log_index >= end_) { return kAnyTimestamp; }
  const Key key{part.log_index, part.part.topic};
  const auto note = std::ranges::lower_bound(notes_, key, {}, &Note::key);
  return note != notes_.end() && note->key == key ? note->largest : static_cast<std::int64_t>(part.time_ms);
}

void LogTimestamps::tick() {
  first_ = std::max(first_, state_.first_needed());
  notes_.erase(notes_.begin(), std::ranges::lower_bound(notes_, Key{first_, TopicId{}}, {}, &Note::key));
}

void LogTimestamps::reset() {
  notes_.clear();
  end_ = {};
}

}  // namespace weir::broker
