#include "broker/service/thread/connection_list.hpp"

#include <algorithm>
#include <iterator>
#include <span>

#include "broker/runtime/hop.hpp"
#include "broker/service/kafka_queries.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// Connections and their subscriptions: about a tenth of a millisecond.
constexpr std::size_t kDescribedPerTurn = 256;

[[nodiscard]] std::uint64_t weight_in(ConnectionOrder order, const ConnectionInfo& connection) {
  const Traffic& traffic = connection.traffic;
  switch (order) {
    case ConnectionOrder::events:
      return traffic.events_in + traffic.events_out;
    case ConnectionOrder::events_in:
      return traffic.events_in;
    case ConnectionOrder::events_out:
      return traffic.events_out;
    case ConnectionOrder::bytes:
      return traffic.bytes_in + traffic.bytes_out;
    case ConnectionOrder::bytes_in:
      return traffic.bytes_in;
    case ConnectionOrder::bytes_out:
      return traffic.bytes_out;
    case ConnectionOrder::behind:
      return events_behind(connection);
    case ConnectionOrder::id:
      break;
  }
  return 0;
}

[[nodiscard]] bool is_asked_for(const ConnectionQuery& query, const ConnectionInfo& connection) {
  if (query.principal && (!connection.principal || connection.principal->name != *query.principal)) { return false; }
  const auto gets_topic = [&query](const SubscriptionInfo& each) {
    return each.selector ? each.selector->matches(*query.topic) || each.selector->single_topic() == *query.topic
                         : values::whole_topic(each.partition) == *query.topic;
  };
  return !query.topic || std::ranges::any_of(connection.subscriptions, gets_topic);
}

/// Anybody can claim to be an agent, so that alone is not enough.
[[nodiscard]] bool is_overhead(const ConnectionInfo& connection) {
  const bool has_events = connection.traffic.events_in > 0 || connection.traffic.events_out > 0;
  return !connection.agent.empty() && !has_events && connection.subscriptions.empty();
}

void keep_first(ConnectionPage& page, std::size_t count) {
  std::ranges::sort(page.rows, [](const auto& one, const auto& other) { return one.first < other.first; });
  if (page.rows.size() > count) { page.rows.resize(count); }
}

/// The core is asked only if a subscription is not live.
asio::awaitable<std::vector<ConnectionInfo>> with_lags(std::shared_ptr<NetThread> thread,
                                                       std::vector<ConnectionInfo> connections) {
  std::vector<SubscriptionInfo*> lagging;
  std::vector<std::string> names;
  for (ConnectionInfo& connection : connections) {
    for (SubscriptionInfo& each : connection.subscriptions) {
      if (each.is_live) { continue; }
      lagging.push_back(&each);
      names.push_back(each.partition);
    }
  }
  if (lagging.empty()) { co_return connections; }
  const FoundPartitions found = co_await query_partitions(&thread->gateway(), std::move(names));
  for (std::size_t i = 0; i < lagging.size(); ++i) {
    SubscriptionInfo& each = *lagging[i];
    const PartitionInfo& ends = found.partitions[i].info;
    // Both are upper bounds. That by offsets is exact once the reader knows its offset.
    const std::uint64_t positions = found.applied - std::min(found.applied, each.after);
    const std::uint64_t offsets = ends.next_offset - std::min(ends.next_offset, std::max(each.next, ends.first_offset));
    each.behind = each.partition.empty() ? positions : std::min(positions, offsets);
  }
  co_return connections;
}

/// Runs on `thread`. Connections may end between its turns.
asio::awaitable<ConnectionPage> list_of_thread(std::shared_ptr<NetThread> thread, ConnectionQuery query) {
  ConnectionPage page;
  const std::vector<Client*> clients(thread->clients().begin(), thread->clients().end());
  for (auto next = clients.begin(); next != clients.end();) {
    std::vector<ConnectionInfo> found;
    for (std::size_t described = 0; next != clients.end() && described < kDescribedPerTurn; ++next) {
      if (!thread->clients().contains(*next)) { continue; }
      ConnectionInfo connection = (*next)->describe();
      described += 1 + connection.subscriptions.size();
      if (is_asked_for(query, connection)) { found.push_back(std::move(connection)); }
    }
    found = co_await with_lags(thread, std::move(found));
    page.total += found.size();
    for (ConnectionInfo& connection : found) {
      if (is_overhead(connection)) { ++page.overhead; }
      ConnectionRank rank{weight_in(query.order, connection), query.node + '-' + std::to_string(connection.number)};
      if (!query.after || *query.after < rank) { page.rows.emplace_back(std::move(rank), std::move(connection)); }
    }
    if (page.rows.size() > 2 * query.count_max) { keep_first(page, query.count_max); }
    co_await asio::post(thread->net(), asio::use_awaitable);
  }
  keep_first(page, query.count_max);
  co_return page;
}

}  // namespace

std::uint64_t events_behind(const ConnectionInfo& connection) {
  std::uint64_t behind = 0;
  for (const SubscriptionInfo& each : connection.subscriptions) { behind += each.behind; }
  return behind;
}

asio::awaitable<ConnectionPage> list_connections(std::shared_ptr<NetThread> thread, ConnectionQuery query) {
  ConnectionPage all;
  for (const std::weak_ptr<NetThread>& weak : thread->server().threads) {
    const std::shared_ptr<NetThread> each = weak.lock();
    if (!each) { continue; }
    ConnectionPage page = co_await asio::co_spawn(each->net(), list_of_thread(each, query), asio::use_awaitable);
    all.total += page.total;
    all.overhead += page.overhead;
    std::ranges::move(page.rows, std::back_inserter(all.rows));
    keep_first(all, query.count_max);
  }
  co_return all;
}

asio::awaitable<bool> close_connection(std::shared_ptr<NetThread> thread, std::uint64_t number) {
  for (const std::weak_ptr<NetThread>& weak : thread->server().threads) {
    const std::shared_ptr<NetThread> each = weak.lock();
    if (!each) { continue; }
    auto close = [each, number] {
      const auto client = std::ranges::find(each->clients(), number, &Client::number);
      if (client == each->clients().end()) { return false; }
      (*client)->kill();
      return true;
    };
    const bool has_closed = co_await hop<bool>(each->executor(), std::move(close));
    if (has_closed) { co_return true; }
  }
  co_return false;
}

}  // namespace weir::broker
