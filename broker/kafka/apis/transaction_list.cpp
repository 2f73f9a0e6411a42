// What admin clients learn of transactions.
#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "broker/service/read/kafka_name.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::kafka {

namespace {

using DescribedTransaction = DescribeTransactionsResponse::Described;

/// Kafka's names, in the order of TransactionState. No transaction is ever in the last three.
constexpr std::array<std::string_view, 8> kTransactionStateNames = {
    "Empty",         "Ongoing",      "PrepareCommit",     "CompleteCommit",
    "CompleteAbort", "PrepareAbort", "PrepareEpochFence", "Dead"};
/// What a transactional id or a partition takes in memory and in a response, besides its name.
constexpr std::size_t kTransactionRowBytes = 192;

[[nodiscard]] std::string kafka_state_of(const TransactionInfo& transaction) {
  return std::string(kTransactionStateNames.at(static_cast<std::size_t>(transaction.state) - 1));
}

[[nodiscard]] bool is_in_progress(const TransactionInfo& transaction) {
  return transaction.state == TransactionState::open || transaction.state == TransactionState::publishing;
}

/// Without memory, the connection ends and some are missing.
[[nodiscard]] Topics<std::int32_t> visible_partitions(const Call& call, const TransactionInfo& transaction) {
  std::map<std::string, std::vector<std::int32_t>> by_topic;
  for (const std::string& partition : transaction.partitions) {
    if (!call.reserve(kTransactionRowBytes + (2 * partition.size()))) { break; }
    const auto [topic, number] = values::split_partition(partition);
    if (const auto name = call.may_see(topic) ? kafka_name(topic) : std::nullopt) { by_topic[*name].push_back(number); }
  }
  Topics<std::int32_t> topics;
  for (auto& [name, numbers] : by_topic) { topics.push_back({.name = name, .partitions = std::move(numbers)}); }
  return topics;
}

[[nodiscard]] DescribedTransaction described_transaction(const Call& call, const std::string& id,
                                                         const std::optional<TransactionInfo>& found) {
  if (!found) { return {.error = Error::transactional_id_not_found, .id = id}; }
  return {.id = id,
          .state = kafka_state_of(*found),
          .timeout_ms = static_cast<std::int32_t>(found->timeout_ms),
          .begun_ms = is_in_progress(*found) ? static_cast<std::int64_t>(found->begun_ms) : -1,
          .producer_id = static_cast<std::int64_t>(found->producer_id),
          .epoch = static_cast<std::int16_t>(found->epoch),
          .topics = visible_partitions(call, *found)};
}

/// Requires sorted filters.
[[nodiscard]] bool passes_filters(const ListTransactionsRequest& request, const TransactionInfo& transaction) {
  const auto admits = [](const auto& filter, const auto& value) {
    return filter.empty() || std::ranges::binary_search(filter, value);
  };
  return admits(request.states, kafka_state_of(transaction)) &&
         admits(request.producer_ids, static_cast<std::int64_t>(transaction.producer_id)) &&
         std::cmp_greater(transaction.age_ms, request.older_than_ms);
}

}  // namespace

Served serve(Call call, DescribeTransactionsRequest request) {
  const bool is_current = co_await catch_up(call);
  DescribeTransactionsResponse response;
  for (const std::string& id : request.ids) {
    if (!call.authorizes(wire::Verb::transaction, id)) {
      response.transactions.push_back({.error = Error::transactional_id_authorization_failed, .id = id});
    } else if (!is_current) {
      response.transactions.push_back({.error = Error::not_coordinator, .id = id});
    } else {
      const std::optional<TransactionInfo> found = co_await call.gateway().call(&Kafka::transaction, id);
      response.transactions.push_back(described_transaction(call, id, found));
    }
    if (call.connection->is_leaving()) { co_return; }
  }
  call.respond(response);
}

/// Clients ask every broker and join the lists, so only the leader has one.
Served serve(Call call, ListTransactionsRequest request) {
  ListTransactionsResponse response;
  for (const std::string& state : request.states) {
    if (std::ranges::count(kTransactionStateNames, state) == 0) { response.unknown_states.push_back(state); }
  }
  const bool is_current = co_await catch_up(call);
  const NodeStatus status = co_await call.gateway().call(&Node::status);
  if (!is_current) { response.error = Error::coordinator_load_in_progress; }
  if (!is_current || status.role != raft::Role::leader) { co_return call.respond(response); }
  std::ranges::sort(request.states);
  std::ranges::sort(request.producer_ids);
  TransactionQuery query{.only_active = request.older_than_ms >= 0};
  do {
    TransactionPage page = co_await call.gateway().call(&Kafka::transactions, query);
    for (const TransactionInfo& each : page.transactions) {
      if (!passes_filters(request, each) || !call.allows(wire::Verb::transaction, each.id)) { continue; }
      if (!call.reserve(kTransactionRowBytes + (2 * each.id.size()))) { co_return; }
      response.transactions.push_back({each.id, static_cast<std::int64_t>(each.producer_id), kafka_state_of(each)});
    }
    query.from = std::move(page.next);
  } while (!query.from.empty());
  call.respond(response);
}

}  // namespace weir::broker::kafka
