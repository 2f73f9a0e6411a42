// Converts between the messages of weir.bin.v1, which leave out places that follow from the order, and full results.
#include "wire/client_message.hpp"

#include <algorithm>
#include <set>

#include "raft/check.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// `events`: one for each event of `entry`.
template <class Event>
std::vector<std::uint32_t> partitioned_topics(const PublishView& entry, std::span<const Event> events) {
  std::set<std::uint32_t> numbers;
  for (std::uint32_t ordinal = 0; ordinal < events.size(); ++ordinal) {
    if (events[ordinal].has_partitions) { numbers.insert(entry.topic_number(ordinal)); }
  }
  return {numbers.begin(), numbers.end()};
}

/// The reverse.
template <class Event>
void mark_partitioned(const PublishView& entry, const std::vector<std::uint32_t>& topics, std::vector<Event>& events) {
  for (std::uint32_t ordinal = 0; !topics.empty() && ordinal < events.size(); ++ordinal) {
    events[ordinal].has_partitions = std::ranges::binary_search(topics, entry.topic_number(ordinal));
  }
}

}  // namespace

AckMessage ack_of(std::uint64_t rid, const PublishView& request, std::span<const EventResult> results) {
  WEIR_CHECK(results.size() == request.event_count());
  AckMessage ack{.rid = rid, .partitioned = partitioned_topics(request, results)};
  std::vector<bool> seen(request.topics().size());
  for (std::uint32_t event = 0; event < results.size(); ++event) {
    const EventResult& result = results[event];
    if (result.is_duplicate()) {
      ack.duplicates.push_back({event, result});
      continue;
    }
    if (ack.first_offsets.empty()) {
      ack.first_offsets.resize(seen.size());
      ack.first_position = result.position;
      ack.time_ms = result.time_ms;
    }
    const std::uint32_t topic = request.topic_number(event);
    if (!seen[topic]) { ack.first_offsets[topic] = result.offset; }
    seen[topic] = true;
  }
  if (std::ranges::all_of(results, [](const EventResult& result) { return result.partition == 0; })) { return ack; }
  for (const EventResult& result : results) {
    ack.offsets.push_back(result.offset);
    ack.partitions.push_back(result.partition);
  }
  return ack;
}

std::expected<std::vector<EventResult>, Error> results_of(const AckMessage& ack, const PublishView& request) {
  const bool stored = request.event_count() > ack.duplicates.size();
  if (stored && ack.first_offsets.size() != request.topics().size()) {
    return malformed("Ack: one first_offset per topic of the request");
  }
  std::vector<EventResult> results;
  results.reserve(request.event_count());
  std::vector<Offset> next = ack.first_offsets;
  Position position = ack.first_position;
  auto duplicate = ack.duplicates.begin();
  for (std::uint32_t event = 0; event < request.event_count(); ++event) {
    if (duplicate != ack.duplicates.end() && duplicate->event == event) {
      results.push_back(duplicate->original);
      ++duplicate;
      continue;
    }
    if (next.empty()) { return malformed("Ack: more duplicates than the request has events"); }
    Offset& offset = next[request.topic_number(event)];
    results.push_back({offset, position, ack.time_ms, Storing::stored});
    offset = offset.next();
    position = position.next();
  }
  if (duplicate != ack.duplicates.end()) { return malformed("Ack: a duplicate that the request does not have"); }
  mark_partitioned(request, ack.partitioned, results);
  if (ack.offsets.empty() && ack.partitions.empty()) { return results; }
  if (ack.offsets.size() != results.size() || ack.partitions.size() != results.size()) {
    return malformed("Ack: one offset and partition per event of the request");
  }
  for (std::size_t event = 0; event < results.size(); ++event) {
    results[event].offset = ack.offsets[event];
    results[event].partition = ack.partitions[event];
  }
  return results;
}

EventsMessage events_message(std::uint64_t sid, PublishView entry, std::span<const PlacedEvent> placed) {
  WEIR_CHECK(!placed.empty() && placed.size() == entry.event_count());
  EventsMessage message{.sid = sid, .first_position = placed.front().position, .entry = std::move(entry)};
  message.partitioned = partitioned_topics(message.entry, placed);
  message.first_offsets.resize(message.entry.topics().size());
  std::vector<Offset> next(message.first_offsets.size());
  std::vector<bool> seen(message.first_offsets.size());
  bool even = true;
  Position position = message.first_position;
  for (std::uint32_t ordinal = 0; ordinal < placed.size(); ++ordinal) {
    const PlacedEvent& event = placed[ordinal];
    const std::uint32_t topic = message.entry.topic_number(ordinal);
    if (!seen[topic]) { message.first_offsets[topic] = next[topic] = event.offset; }
    seen[topic] = true;
    even = even && event.position == position && event.offset == next[topic];
    position = event.position.next();
    next[topic] = event.offset.next();
  }
  if (even) { return message; }
  for (const PlacedEvent& event : placed) {
    message.positions.push_back(event.position);
    message.offsets.push_back(event.offset);
  }
  return message;
}

std::vector<PlacedEvent> placed_events(const EventsMessage& message) {
  std::vector<PlacedEvent> placed;
  placed.reserve(message.entry.event_count());
  std::vector<Offset> next = message.first_offsets;
  Position position = message.first_position;
  for (std::uint32_t ordinal = 0; ordinal < message.entry.event_count(); ++ordinal) {
    if (!message.positions.empty()) {
      placed.push_back({message.offsets[ordinal], message.positions[ordinal]});
      continue;
    }
    Offset& offset = next[message.entry.topic_number(ordinal)];
    placed.push_back({offset, position});
    offset = offset.next();
    position = position.next();
  }
  mark_partitioned(message.entry, message.partitioned, placed);
  return placed;
}

}  // namespace weir::wire
