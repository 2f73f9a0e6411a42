#include "broker/service/kafka_queries.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <span>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"

namespace weir::broker {
namespace asio = boost::asio;
namespace {

constexpr std::size_t kNamesPerTurn = 1024;

/// Moves out the names for one turn, beginning at `from`.
template <class Name>
[[nodiscard]] std::vector<Name> take_for_turn(std::vector<Name>& names, std::size_t from) {
  const auto some = std::span(names).subspan(from, std::min(kNamesPerTurn, names.size() - from));
  return std::vector<Name>(std::make_move_iterator(some.begin()), std::make_move_iterator(some.end()));
}

}  // namespace

asio::awaitable<FoundPartitions> query_partitions(Gateway* gateway, std::vector<std::string> names) {
  FoundPartitions all;
  do {
    const FoundPartitions some =
        co_await gateway->call(&Kafka::partitions, take_for_turn(names, all.partitions.size()));
    if (all.partitions.empty()) { all.applied = some.applied; }
    all.partitions.insert(all.partitions.end(), some.partitions.begin(), some.partitions.end());
  } while (all.partitions.size() < names.size());
  co_return all;
}

asio::awaitable<std::vector<std::string>> query_topic_names(Gateway* gateway, std::vector<TopicUuid> ids) {
  std::vector<std::string> all;
  while (all.size() < ids.size()) {
    std::vector<std::string> some = co_await gateway->call(&Kafka::topic_names, take_for_turn(ids, all.size()));
    std::ranges::move(some, std::back_inserter(all));
  }
  co_return all;
}

asio::awaitable<std::vector<KafkaGroupInfo>> query_kafka_groups(Gateway* gateway, KafkaGroupQuery query) {
  std::vector<KafkaGroupInfo> all;
  do {
    KafkaGroupPage page = co_await gateway->call(&Kafka::groups, query);
    std::ranges::move(page.groups, std::back_inserter(all));
    query.count_max -= page.groups.size();
    query.from = std::move(page.next);
  } while (!query.from.empty() && query.count_max > 0);
  co_return all;
}

asio::awaitable<std::vector<std::string>> await_transactions(Gateway* gateway, std::vector<std::string> partitions,
                                                             std::uint32_t timeout_ms) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
  std::ranges::sort(partitions);
  std::vector<std::string> unsettled;
  for (std::size_t from = 0; from < partitions.size(); from += kNamesPerTurn) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const auto left_ms = static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 1));
    std::vector<std::string> some =
        co_await gateway->call(&Kafka::await_transactions, take_for_turn(partitions, from), left_ms);
    std::ranges::move(some, std::back_inserter(unsettled));
  }
  co_return unsettled;
}

}  // namespace weir::broker
