#include "broker/core/state/query/partitioning.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker {
namespace {

/// How the events of one topic are placed.
struct TopicPlacing {
  std::uint32_t count = 1;
  std::optional<std::uint32_t> keyless = {};  ///< where all events without a key go, if that is settled
};

[[nodiscard]] std::vector<TopicPlacing> placings_of(const wire::PublishView& request, const Topics& topics) {
  std::map<std::string_view, std::uint32_t> expected;
  for (const wire::Expectation& each : request.request(0).expectations) {
    expected.emplace(values::whole_topic(each.topic), values::split_partition(each.topic).number);
  }
  std::vector<TopicPlacing> placings;
  for (const std::string_view name : request.topics()) {
    TopicPlacing& placing = placings.emplace_back();
    const auto topic = topics.find_live(values::whole_topic(name));
    if (!topic) { continue; }
    placing.count = topics[*topic].partitions;
    // To compaction, having no key is a key like any other.
    if (topics[*topic].settings.compact == true) {
      placing.keyless = partition_of_key({}, placing.count);
    } else if (const auto partition = expected.find(topics[*topic].name); partition != expected.end()) {
      placing.keyless = partition->second % placing.count;
    }
  }
  return placings;
}

}  // namespace

std::uint32_t partition_of_key(std::string_view key, std::uint32_t partitions) {
  constexpr std::uint32_t kSeed = 0x9747b28c;
  constexpr std::uint32_t kFactor = 0x5bd1e995;
  std::uint32_t hash = kSeed ^ static_cast<std::uint32_t>(key.size());
  while (key.size() >= sizeof hash) {
    std::uint32_t word = little_endian::take<std::uint32_t>(key) * kFactor;
    word ^= word >> 24U;
    hash = (hash * kFactor) ^ (word * kFactor);
  }
  for (std::size_t i = 0; i < key.size(); ++i) { hash ^= std::uint32_t{static_cast<unsigned char>(key[i])} << (8 * i); }
  if (!key.empty()) { hash *= kFactor; }
  hash = (hash ^ (hash >> 13U)) * kFactor;
  return ((hash ^ (hash >> 15U)) & 0x7fffffffU) % partitions;
}

bool may_be_partitioned(const wire::PublishView& events, const Topics& topics) {
  return topics.has_partitioned() || std::ranges::any_of(events.topics(), values::is_later_partition);
}

std::string partition_text(std::string_view name) {
  const auto [topic, number] = values::split_partition(name);
  return (number == 0 ? "" : "partition " + std::to_string(number) + " of ") + "topic '" + std::string(topic) + "'";
}

bool has_partitions(const Topics& topics, std::string_view name) {
  return topics.has_partitioned() && topics.partition_count(values::whole_topic(name)) > 1;
}

wire::Refused needs_partition(std::string_view topic) {
  return wire::refusal(wire::RefusalKind::malformed,
                       "topic '" + std::string(topic) +
                           "' has several partitions, each with its own offsets; name the partition, by partition= or, "
                           "in a command, as PARTITION:OFFSET",
                       values::Reason::needs_partition);
}

void expect_next(wire::PublishBuilder& builder, std::string_view topic, std::optional<std::uint16_t> partition,
                 Offset next) {
  if (partition == 0) { builder.expect(kPartitionName, Offset{}); }
  builder.expect(values::partition_name(topic, partition.value_or(0)), next);
}

std::optional<wire::Refused> check_expected_partitions(const wire::PublishView& events,
                                                       const wire::RequestView& request) {
  std::set<std::string_view> partitions;
  std::set<std::string_view> topics;
  for (const wire::Expectation& each : request.expectations) {
    partitions.insert(each.topic);
    topics.insert(values::whole_topic(each.topic));
  }
  for (std::uint32_t i = 0; !topics.empty() && i < request.event_count; ++i) {
    const std::string_view name = events.topics()[events.topic_number(request.first_event + i)];
    if (topics.contains(values::whole_topic(name)) && !partitions.contains(name)) {
      return wire::refusal(wire::RefusalKind::conflict,
                           "event " + std::to_string(i) + " belongs to partition " +
                               std::to_string(values::split_partition(name).number) +
                               ", and the expected offset to another one; nothing was stored");
    }
  }
  return std::nullopt;
}

std::expected<wire::PublishView, wire::Refused> in_partitions(const wire::PublishView& request, const Topics& topics,
                                                              std::uint32_t turn) {
  const std::vector<TopicPlacing> placings = placings_of(request, topics);
  if (std::ranges::all_of(placings, [](const TopicPlacing& placing) { return placing.count == 1; }) &&
      std::ranges::none_of(request.topics(), values::is_later_partition)) {
    return request;
  }
  const std::string_view request_id = request.request(0).request_id;
  if (!request_id.empty()) { turn = partition_of_key(request_id, UINT32_MAX); }
  std::map<std::pair<std::uint32_t, std::uint32_t>, std::string> names;  // by the topic's number, and the partition
  std::vector<std::string_view> placed(request.event_count());
  for (std::uint32_t ordinal = 0; ordinal < placed.size(); ++ordinal) {
    const std::uint32_t number = request.topic_number(ordinal);
    if (request.is_placed(ordinal)) {
      placed[ordinal] = request.topics()[number];
      continue;
    }
    const auto& [count, keyless] = placings[number];
    const bool has_key = !request.key(ordinal).empty() || request.has_empty_key(ordinal);
    const std::string_view by = has_key || keyless ? request.key(ordinal) : request.id(ordinal);
    const std::uint32_t partition = has_key || !by.empty()
                                        ? partition_of_key(by, count)
                                        : keyless.value_or((turn + request.request_of(ordinal)) % count);
    std::string& name = names[{number, partition}];
    if (name.empty()) { name = values::partition_name(values::whole_topic(request.topics()[number]), partition); }
    placed[ordinal] = name;
  }
  auto result = wire::PublishView::verify_framed(wire::with_topics(request, placed));
  if (result && result->plain_bytes() <= wire::kEntryBytesMax) { return *std::move(result); }
  return std::unexpected(wire::refusal(wire::RefusalKind::too_large,
                                       "the request is too large with the names of its partitions; send fewer events"));
}

}  // namespace weir::broker
