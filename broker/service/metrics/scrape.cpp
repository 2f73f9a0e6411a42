#include "broker/service/metrics/scrape.hpp"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/state/tables/kafka/kafka_groups.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/kafka_queries.hpp"
#include "values/percent.hpp"

namespace weir::broker {

namespace {

/// How many groups have lines of their own, and how many topics and parts of rows may be looked at to count their
/// events: a fraction of a second of one processor.
constexpr std::size_t kGroupsInMetrics = 100;
constexpr std::size_t kLooksForMetrics = std::size_t{1} << 20U;

/// Looks at some topics, and then at those that /metrics names.
boost::asio::awaitable<TopicShares> topic_shares(Gateway* gateway, ServiceMetrics* metrics, Position position) {
  BusyTopics& topics = metrics->busy_topics;
  for (std::size_t page = 0; page < BusyTopics::kPagesPerScrape; ++page) {
    const TopicQuery asked = topics.next();
    const TopicPage found = co_await gateway->call(&Node::topics, asked);
    if (topics.look(asked, found)) { break; }
  }
  std::vector<TopicInfo> named;
  const std::vector<std::string> names = topics.named();
  for (const std::string& name : names) {
    auto found = co_await gateway->call(&Node::topic, name);
    if (found) { named.push_back(*std::move(found)); }
  }
  co_return topics.shares(position, std::move(named));
}

/// A Kafka group's name is any bytes. Those that a label cannot have as they are, and `%`, are percent-encoded.
std::string kafka_group_label(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c >= ' ' && c <= '~' && c != '"' && c != '\\' && c != '%') {
      text += c;
    } else {
      values::append_percent_encoded(text, c);
    }
  }
  return label("group", text);
}

std::string kafka_group_metrics(const KafkaGroupCounters& all, std::span<const KafkaGroupInfo> groups,
                                std::uint64_t now_ms) {
  MetricsText out;
  out.gauge("weir_kafka_groups", "Groups of Kafka's clients. The first 100 by name have lines of their own.",
            all.count);
  out.gauge("weir_kafka_groups_max", "The limit beyond which new Kafka groups are refused.", kKafkaGroupsMax);
  out.gauge("weir_kafka_groups_unused", "Kafka groups without members and offsets, which make way for new ones.",
            all.spent);
  out.gauge("weir_kafka_groups_bytes", "The size of all Kafka groups and their offsets.", all.bytes);
  out.gauge("weir_kafka_groups_bytes_max", "The limit of that size.", kKafkaGroupBytesMax);
  out.begin("weir_kafka_group_lag", "gauge",
            "Offsets behind those that the group has committed. The same on every node.");
  for (const KafkaGroupInfo& group : groups) { out.sample(kafka_group_label(group.name), group.lag); }
  out.begin("weir_kafka_group_waiting_seconds", "gauge",
            "How long some partition of the group has had a lag and no commit that moved its offset.");
  for (const KafkaGroupInfo& group : groups) {
    const std::uint64_t since_ms = group.waiting_since_ms == 0 ? now_ms : std::min(now_ms, group.waiting_since_ms);
    out.sample(kafka_group_label(group.name), (now_ms - since_ms) / 1000);
  }
  out.begin("weir_kafka_group_members", "gauge", "Members of the group at its last rebalance.");
  for (const KafkaGroupInfo& group : groups) { out.sample(kafka_group_label(group.name), group.member_count); }
  return out.take();
}

}  // namespace

boost::asio::awaitable<std::string> scrape_metrics(Gateway* gateway, ServiceMetrics* metrics, Surroundings shell) {
  const NodeStatus status = co_await gateway->call(&Node::status);
  const Counters counters = co_await gateway->counters();
  const GroupQuery first_groups{.count_max = kGroupsInMetrics, .looks_max = kLooksForMetrics};
  const auto groups = co_await gateway->call(&ConsumerGroups::groups, first_groups);
  const KafkaGroupQuery first_of_kafka{.lags = Lags::computed, .count_max = kGroupsInMetrics};
  const auto kafka_groups = co_await query_kafka_groups(gateway, first_of_kafka);
  TopicShares topics;
  if (status.caught_up) { topics = co_await topic_shares(gateway, metrics, status.position); }
  const Scrape scrape{.status = status, .counters = counters, .shell = shell, .topics = std::move(topics)};
  co_return metrics->text(scrape) + group_metrics(groups, wall_clock_ms()) +
      kafka_group_metrics(counters.tables.kafka_groups, kafka_groups, wall_clock_ms());
}

}  // namespace weir::broker
