#include "broker/core/state/tables/ids/batch_key.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"
#include "values/varint.hpp"

namespace weir::broker {
namespace {

/// Appends the size of a name, the name, and a number.
void append_named(std::string& bytes, std::string_view name, std::uint64_t number) {
  values::append_varint(bytes, name.size());
  bytes += name;
  values::append_varint(bytes, number);
}

/// Calls `take(name, number)` for each, up to an empty name or the end. False: the bytes are broken.
[[nodiscard]] bool take_all_named(std::string_view& bytes, const auto& take) {
  while (!bytes.empty()) {
    const auto size = values::take_varint(bytes);
    if (!size || *size > bytes.size()) { return false; }
    const std::string_view name = bytes.substr(0, *size);
    bytes.remove_prefix(*size);
    const auto number = values::take_varint(bytes);
    if (!number) { return false; }
    if (name.empty()) { break; }
    take(name, *number);
  }
  return true;
}

[[nodiscard]] bool take_scope(std::string_view bytes, BatchResults& results) {
  if (bytes.size() < sizeof(std::uint64_t)) { return false; }
  BatchScope scope{.principal = little_endian::take<std::uint64_t>(bytes)};
  const auto take_topic = [&](std::string_view topic, std::uint64_t due_ms) {
    scope.topics.emplace(topic);
    if (due_ms != 0) { results.last_due_ms.emplace(topic, due_ms); }
  };
  const auto take_group = [&scope](std::string_view group, std::uint64_t /*unused*/) { scope.groups.emplace(group); };
  if (!take_all_named(bytes, take_topic) || !take_all_named(bytes, take_group)) { return false; }
  results.scope = std::move(scope);
  return true;
}

}  // namespace

// --- content

BatchDigest::BatchDigest(std::span<const wire::GroupPosition> commits) {
  add({.high = commits.size(), .low = 0}, {});
  for (const wire::GroupPosition& commit : commits) {
    add(wire::id_hash({}, {}, commit.group), {.high = commit.lease, .low = commit.position.value});
  }
}

void BatchDigest::add(const wire::PublishView& events, std::uint32_t ordinal) {
  add(wire::id_hash(values::whole_topic(events.topic(ordinal)), events.source(ordinal), events.id(ordinal)),
      wire::normal_content_digest(events, ordinal));
}

void BatchDigest::add(wire::Hash128 one, wire::Hash128 other) {
  const std::array numbers{value_.high, value_.low, one.high, one.low, other.high, other.low};
  std::array<char, sizeof numbers> bytes{};
  for (std::size_t i = 0; i < numbers.size(); ++i) { little_endian::store(&bytes[i * sizeof numbers[i]], numbers[i]); }
  value_ = wire::id_hash({}, {}, {bytes.data(), bytes.size()});
}

// --- scope

BatchScope BatchScope::of(const wire::PublishView& events, const wire::RequestView& request) {
  BatchScope scope{.principal = request.principal};
  for (std::uint32_t i = request.first_event; i < request.first_event + request.event_count; ++i) {
    if (const std::string_view topic = destination(events, i); !scope.topics.contains(topic)) {
      scope.topics.emplace(topic);
    }
  }
  for (const wire::GroupPosition& commit : request.commits) { scope.groups.emplace(commit.group); }
  return scope;
}

bool BatchScope::shares_topic_or_group(const BatchScope& other) const {
  return std::ranges::any_of(topics, [&other](const std::string& topic) { return other.topics.contains(topic); }) ||
         std::ranges::any_of(groups, [&other](const std::string& group) { return other.groups.contains(group); });
}

// --- life

BatchResults BatchResults::of(const wire::PublishView& events, const wire::RequestView& request,
                              std::span<const Stored> stored, std::uint64_t time_ms, wire::Level level) {
  BatchResults results{.events = {stored.begin(), stored.end()}};
  if (level >= wire::Level::dedup_rule) { results.scope = BatchScope::of(events, request); }
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const std::uint32_t ordinal = request.first_event + i;
    const std::string_view name = events.topics()[events.topic_number(ordinal)];
    results.events[i].partition = values::split_partition(name).number;
    if (stored[i].position == Position{}) { continue; }
    results.last_offsets.insert_or_assign(std::string(name), stored[i].offset);
    const bool is_delayed = results.scope && name == kScheduleTopic;
    if (const auto delayed = is_delayed ? open_envelope(events.event(ordinal), time_ms) : std::nullopt) {
      std::uint64_t& last_ms = results.last_due_ms[std::string(delayed->event.topic)];
      last_ms = std::max({last_ms, delayed->due_ms, time_ms});
    }
  }
  return results;
}

bool BatchResults::is_held(raft::Index index, std::uint64_t time_ms, const KeyHorizon& horizon) const {
  const auto has_known_event = [&](const auto& last) {
    const TopicRule rule = horizon.rule_of(last.first);
    return index >= rule.created_at && rule.knows_event(last.second, time_ms, horizon.now_ms, horizon.leaps);
  };
  const auto holds_key = [&](const std::string& topic) {
    const TopicRule rule = horizon.rule_of(topic);
    if (index < rule.created_at || index < rule.claims_before) { return false; }  // it has been removed since
    const auto delayed = last_due_ms.find(topic);
    const std::uint64_t due_ms = delayed == last_due_ms.end() ? 0 : delayed->second;
    const bool has_delayed_event = rule.delays_from_ms != 0 && due_ms >= rule.delays_from_ms;
    const bool has_window = rule.has_window() || (rule.follows_events() && index > horizon.lasting_from);
    const bool is_in_window = has_window && index >= rule.window_from &&
                              std::max(time_ms, due_ms) >= rule.loose_from(horizon.now_ms, horizon.leaps);
    return has_delayed_event || is_in_window;
  };
  return std::ranges::any_of(last_offsets, has_known_event) || (scope && std::ranges::any_of(scope->topics, holds_key));
}

// --- in a pack

/// Varints: the count of events; for each, its position less that of the last stored one (0 = a duplicate), its offset
/// and its partition; then the partitions with their last offsets. A scope follows an empty name: the principal in 8
/// bytes, the topics with their due times or 0, an empty name, and the groups.
std::string encode(const BatchResults& results) {
  using values::append_varint;
  std::string bytes;
  append_varint(bytes, results.events.size());
  Position before;
  for (const auto& [offset, position, partition] : results.events) {
    const bool is_stored = position != Position{};
    append_varint(bytes, is_stored ? position - before : 0);
    append_varint(bytes, offset.value);
    append_varint(bytes, partition);
    if (is_stored) { before = position; }
  }
  for (const auto& [topic, offset] : results.last_offsets) { append_named(bytes, topic, offset.value); }
  if (!results.scope) { return bytes; }
  append_named(bytes, {}, 0);
  little_endian::append(bytes, results.scope->principal);
  for (const std::string& topic : results.scope->topics) {
    const auto delayed = results.last_due_ms.find(topic);
    append_named(bytes, topic, delayed == results.last_due_ms.end() ? 0 : delayed->second);
  }
  append_named(bytes, {}, 0);
  for (const std::string& group : results.scope->groups) { append_named(bytes, group, 0); }
  return bytes;
}

std::optional<BatchResults> decode_batch_results(std::string_view bytes) {
  using values::take_varint;
  const auto count = take_varint(bytes);
  if (!count || *count > bytes.size()) { return std::nullopt; }
  BatchResults results;
  std::uint64_t before = 0;
  while (results.events.size() < *count) {
    const auto distance = take_varint(bytes);
    const auto offset = take_varint(bytes);
    const auto partition = take_varint(bytes);
    if (!distance || !offset || !partition) { return std::nullopt; }
    before += *distance;
    results.events.push_back({.offset = Offset{*offset},
                              .position = Position{*distance == 0 ? 0 : before},
                              .partition = static_cast<std::uint16_t>(*partition)});
  }
  const auto take_offset = [&results](std::string_view topic, std::uint64_t offset) {
    results.last_offsets.emplace(topic, Offset{offset});
  };
  if (!take_all_named(bytes, take_offset) || (!bytes.empty() && !take_scope(bytes, results))) { return std::nullopt; }
  return results;
}

}  // namespace weir::broker
