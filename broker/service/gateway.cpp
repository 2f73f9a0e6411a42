#include "broker/service/gateway.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <iterator>
#include <span>
#include <utility>

#include "broker/runtime/hop.hpp"

namespace weir::broker {
namespace asio = boost::asio;

Gateway::Gateway(asio::any_io_executor core, Node& node, const TurnTimes* turns, AfterTurn after_turn)
    : core_(std::move(core)),
      node_(node),
      consensus_(core_, node),
      turns_(turns),
      after_turn_(after_turn ? std::move(after_turn) : in_next_turn(core_)) {}

std::shared_ptr<PublishLane> Gateway::lane(asio::any_io_executor net) {
  return std::make_shared<PublishLane>(std::move(net), core_, node_, consensus_, after_turn_);
}

void Gateway::follow(std::shared_ptr<RunListener> listener) {
  asio::post(core_, [&node = node_, listener = std::move(listener)]() mutable { node.follow(std::move(listener)); });
}

asio::awaitable<std::expected<ReadStart, StartError>> Gateway::start_read(std::shared_ptr<const Selector> selector,
                                                                          From from) {
  return hop_and_wait<std::expected<ReadStart, StartError>>(
      core_, [&node = node_, selector = std::move(selector), from = std::move(from)](auto done) mutable {
        node.start_read(*selector, std::move(from), std::move(done));
      });
}

void Gateway::read(std::shared_ptr<const Selector> selector, ReadState from, ReadLimits limits,
                   asio::any_io_executor reply_on,
                   std::move_only_function<void(std::expected<ReadBatch, ReadError>)> done) {
  auto reply = [reply_on = std::move(reply_on),
                done = std::move(done)](std::expected<ReadBatch, ReadError> batch) mutable {
    asio::post(reply_on, [done = std::move(done), batch = std::move(batch)]() mutable { done(std::move(batch)); });
  };
  asio::post(core_, [&node = node_, selector = std::move(selector), from, limits, reply = std::move(reply)]() mutable {
    node.read(*selector, from, limits, std::move(reply));
  });
}

struct Gateway::Watch::State {
  asio::any_io_executor core;
  std::weak_ptr<const bool> core_runs;
  Node& node;
  std::move_only_function<void()> woken;  ///< the reader's callback; empty once it has run or is no longer wanted
  std::optional<WaiterId> waiter;         ///< used on the core strand
};

Gateway::Watch::~Watch() {
  if (!state_ || !std::exchange(state_->woken, nullptr) || state_->core_runs.expired()) { return; }
  asio::post(state_->core, [state = state_] {
    if (state->waiter) { state->node.cancel(*std::exchange(state->waiter, std::nullopt)); }
  });
}

Gateway::Watch Gateway::watch(std::shared_ptr<const Selector> selector, Position after, asio::any_io_executor reply_on,
                              std::move_only_function<void()> woken, std::optional<raft::Index> read_at) {
  auto state = std::make_shared<Watch::State>(core_, core_runs_, node_, std::move(woken), std::nullopt);
  asio::post(core_, [state, selector = std::move(selector), after, read_at, reply_on = std::move(reply_on)] {
    auto wake = [state, reply_on] {
      state->waiter.reset();
      asio::post(reply_on, [state] {
        if (auto wanted = std::exchange(state->woken, nullptr)) { wanted(); }
      });
    };
    state->waiter = state->node.wait(*selector, after, std::move(wake), read_at);
  });
  return Watch(std::move(state));
}

void Gateway::hold(HeldKey key, asio::any_io_executor reply_on, HoldLost lost) {
  auto reply = [reply_on = std::move(reply_on), lost = std::move(lost)](HoldLoss loss) mutable {
    asio::post(reply_on, [lost = std::move(lost), loss]() mutable { lost(loss); });
  };
  asio::post(core_, [&node = node_, key = std::move(key), reply = std::move(reply)]() mutable {
    node.hold(std::move(key), std::move(reply));
  });
}

void Gateway::release(Position position) {
  asio::post(core_, [&node = node_, position] { node.release(position); });
}

asio::awaitable<std::optional<wire::Refused>> Gateway::refuse_below(wire::Level needed) {
  return hop<std::optional<wire::Refused>>(core_, [&node = node_, needed] { return node.refuse_below(needed); });
}

asio::awaitable<bool> Gateway::wait_applied(Position position, std::uint32_t timeout_ms) {
  return hop_and_wait<bool>(core_, [&node = node_, position, timeout_ms](auto done) mutable {
    node.wait_applied(position, timeout_ms, std::move(done));
  });
}

asio::awaitable<bool> Gateway::barrier(std::uint32_t timeout_ms) {
  return hop_and_wait<bool>(
      core_, [&node = node_, timeout_ms](auto done) mutable { node.barrier(timeout_ms, std::move(done)); });
}

asio::awaitable<std::expected<std::optional<wire::Claimed>, ReadError>> Gateway::find_id(wire::IdClaim id) {
  return hop_and_wait<std::expected<std::optional<wire::Claimed>, ReadError>>(
      core_, [&node = node_, id = std::move(id)](auto done) mutable { node.find_id(std::move(id), std::move(done)); });
}

asio::awaitable<std::expected<bool, ReadError>> Gateway::is_spelt_with_plus(wire::IdClaim id) {
  return hop_and_wait<std::expected<bool, ReadError>>(
      core_, [&node = node_, id = std::move(id)](auto done) { node.is_spelt_with_plus(id, std::move(done)); });
}

asio::awaitable<PlannedRemoval> Gateway::plan_removal(RemovalQuery query, std::uint32_t timeout_ms) {
  return hop_and_wait<PlannedRemoval>(core_, [&node = node_, query = std::move(query), timeout_ms](auto done) mutable {
    node.plan_removal(std::move(query), timeout_ms, std::move(done));
  });
}

asio::awaitable<std::expected<StandbyPage, wire::Refused>> Gateway::read_for_standby(
    const Pattern& pattern, std::optional<StandbyCursor> after) {
  return hop_and_wait<std::expected<StandbyPage, wire::Refused>>(
      core_,
      [&node = node_, wanted = pattern, after](auto done) { node.read_for_standby(wanted, after, std::move(done)); });
}

asio::awaitable<std::shared_ptr<const raft::Index>> Gateway::hold_log() {
  return hop<std::shared_ptr<const raft::Index>>(core_, [&node = node_] { return node.hold_log(); });
}

asio::awaitable<std::expected<wire::BackupHead, std::string>> Gateway::backup_head() {
  return hop<std::expected<wire::BackupHead, std::string>>(core_, [&node = node_] { return node.backup_head(); });
}

asio::awaitable<std::expected<storage::SnapshotData, storage::Error>> Gateway::read_backup_snapshot(
    std::uint64_t number, std::uint64_t offset, std::size_t bytes_max) {
  return hop_and_wait<std::expected<storage::SnapshotData, storage::Error>>(
      core_, [&node = node_, number, offset, bytes_max](auto done) mutable {
        node.read_backup_snapshot(number, offset, bytes_max, std::move(done));
      });
}

asio::awaitable<std::expected<std::vector<raft::Entry>, storage::Error>> Gateway::read_backup_entries(
    raft::Index first, raft::Index last, std::size_t bytes_max) {
  return hop_and_wait<std::expected<std::vector<raft::Entry>, storage::Error>>(
      core_, [&node = node_, first, last, bytes_max](auto done) mutable {
        node.read_backup_entries(first, last, bytes_max, std::move(done));
      });
}

asio::awaitable<std::expected<std::vector<EvictedPack>, storage::Error>> Gateway::list_evicted() {
  return hop_and_wait<std::expected<std::vector<EvictedPack>, storage::Error>>(
      core_, [&node = node_](auto done) { node.list_evicted(std::move(done)); });
}

asio::awaitable<std::expected<raft::Bytes, storage::Error>> Gateway::download_pack(EvictedPack pack) {
  return hop_and_wait<std::expected<raft::Bytes, storage::Error>>(
      core_, [&node = node_, pack = std::move(pack)](auto done) { node.download_pack(pack, std::move(done)); });
}

asio::awaitable<std::expected<GivenUp, ChangeRefusal>> Gateway::give_up_pack(std::uint64_t number, GiveUp how) {
  return hop_and_wait<std::expected<GivenUp, ChangeRefusal>>(
      core_, [&node = node_, number, how](auto done) { node.give_up_pack(number, how, std::move(done)); });
}

asio::awaitable<Gateway::Changed> Gateway::change_members(MemberChange change, std::uint32_t timeout_ms) {
  return hop_and_wait<Changed>(core_, [&node = node_, change = std::move(change), timeout_ms](auto done) mutable {
    node.change_members(change, timeout_ms, std::move(done));
  });
}

asio::awaitable<std::expected<void, ChangeRefusal>> Gateway::transfer_leadership(std::string to) {
  return hop<std::expected<void, ChangeRefusal>>(
      core_, [&node = node_, to = std::move(to)] { return node.transfer_leadership(to); });
}

asio::awaitable<std::expected<Verified, ChangeRefusal>> Gateway::verify(std::uint32_t timeout_ms) {
  return hop_and_wait<std::expected<Verified, ChangeRefusal>>(
      core_, [&node = node_, timeout_ms](auto done) mutable { node.verify(timeout_ms, std::move(done)); });
}

asio::awaitable<std::expected<Purged, ChangeRefusal>> Gateway::purge(raft::Index index, std::uint32_t timeout_ms) {
  return hop_and_wait<std::expected<Purged, ChangeRefusal>>(
      core_, [&node = node_, index, timeout_ms](auto done) mutable { node.purge(index, timeout_ms, std::move(done)); });
}

asio::awaitable<std::expected<void, ChangeRefusal>> Gateway::set_duty(Duty duty) {
  return hop<std::expected<void, ChangeRefusal>>(core_, [&node = node_, duty] { return node.set_duty(duty); });
}

asio::awaitable<NodeStatus> Gateway::status() {
  return hop<NodeStatus>(core_, [&node = node_] { return node.status(); });
}

asio::awaitable<Counters> Gateway::counters() {
  return hop<Counters>(core_, [&node = node_, turns = turns_, began = began_] {
    Counters counters = node.counters();
    const auto up = std::chrono::steady_clock::now() - began;
    counters.uptime_ms = static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(up).count());
    counters.longest_turn_us = turns != nullptr ? turns->longest_us() : 0;
    return counters;
  });
}

asio::awaitable<TopicPage> Gateway::topics(TopicQuery query) {
  return hop<TopicPage>(core_, [&node = node_, query = std::move(query)] { return node.topics(query); });
}

asio::awaitable<std::optional<TopicInfo>> Gateway::topic(std::string name) {
  return hop<std::optional<TopicInfo>>(core_, [&node = node_, name = std::move(name)] { return node.topic(name); });
}

asio::awaitable<std::expected<UsagePage, wire::Refused>> Gateway::usage(UsageQuery query) {
  return hop<std::expected<UsagePage, wire::Refused>>(
      core_, [&node = node_, query = std::move(query)] { return node.usage(query); });
}

static constexpr std::size_t kNamesPerTurn = 1024;

asio::awaitable<FoundPartitions> Gateway::partitions(std::vector<std::string> names) {
  FoundPartitions all;
  const auto shared = std::make_shared<const std::vector<std::string>>(std::move(names));
  do {
    auto look = [&node = node_, shared, from = all.partitions.size()] {
      return node.partitions(std::span(*shared).subspan(from, std::min(kNamesPerTurn, shared->size() - from)));
    };
    const FoundPartitions some = co_await hop<FoundPartitions>(core_, std::move(look));
    if (all.partitions.empty()) { all.applied = some.applied; }
    all.level = some.level;
    all.partitions.insert(all.partitions.end(), some.partitions.begin(), some.partitions.end());
  } while (all.partitions.size() < shared->size());
  co_return all;
}

asio::awaitable<std::vector<std::string>> Gateway::topic_names(std::vector<TopicUuid> ids) {
  std::vector<std::string> all;
  const auto shared = std::make_shared<const std::vector<TopicUuid>>(std::move(ids));
  while (all.size() < shared->size()) {
    auto look = [&node = node_, shared, from = all.size()] {
      return node.topic_names(std::span(*shared).subspan(from, std::min(kNamesPerTurn, shared->size() - from)));
    };
    const std::vector<std::string> some = co_await hop<std::vector<std::string>>(core_, std::move(look));
    all.insert(all.end(), some.begin(), some.end());
  }
  co_return all;
}

asio::awaitable<std::vector<FoundOffset>> Gateway::kafka_offsets(std::string group,
                                                                 std::vector<std::string> partitions) {
  return hop<std::vector<FoundOffset>>(core_,
                                       [&node = node_, group = std::move(group), partitions = std::move(partitions)] {
                                         return node.kafka_offsets(group, partitions);
                                       });
}

asio::awaitable<std::vector<std::string>> Gateway::kafka_offset_partitions(std::string group, std::string after,
                                                                           std::size_t count_max) {
  return hop<std::vector<std::string>>(core_,
                                       [&node = node_, group = std::move(group), after = std::move(after), count_max] {
                                         return node.kafka_offset_partitions(group, after, count_max);
                                       });
}

asio::awaitable<std::optional<KafkaGroupInfo>> Gateway::kafka_group(std::string name, Lags lags) {
  return hop<std::optional<KafkaGroupInfo>>(
      core_, [&node = node_, name = std::move(name), lags] { return node.kafka_group(name, lags); });
}

asio::awaitable<std::vector<KafkaGroupInfo>> Gateway::kafka_groups(KafkaGroupQuery query) {
  std::vector<KafkaGroupInfo> all;
  do {
    auto look = [&node = node_, query] { return node.kafka_groups(query); };
    KafkaGroupPage page = co_await hop<KafkaGroupPage>(core_, std::move(look));
    std::ranges::move(page.groups, std::back_inserter(all));
    query.count_max -= page.groups.size();
    query.from = std::move(page.next);
  } while (!query.from.empty() && query.count_max > 0);
  co_return all;
}

asio::awaitable<std::optional<TransactionInfo>> Gateway::transaction(std::string id) {
  return hop<std::optional<TransactionInfo>>(core_,
                                             [&node = node_, id = std::move(id)] { return node.transaction(id); });
}

asio::awaitable<TransactionPage> Gateway::transactions(TransactionQuery query) {
  return hop<TransactionPage>(core_, [&node = node_, query = std::move(query)] { return node.transactions(query); });
}

asio::awaitable<std::vector<std::string>> Gateway::await_transactions(std::vector<std::string> partitions,
                                                                      std::uint32_t timeout_ms) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
  std::ranges::sort(partitions);
  const auto shared = std::make_shared<const std::vector<std::string>>(std::move(partitions));
  std::vector<std::string> unsettled;
  for (std::size_t from = 0; from < shared->size(); from += kNamesPerTurn) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const auto left_ms = static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 1));
    auto wait = [&node = node_, shared, from, left_ms](auto done) {
      node.await_transactions(std::span(*shared).subspan(from, std::min(kNamesPerTurn, shared->size() - from)), left_ms,
                              std::move(done));
    };
    const std::vector<std::string> some = co_await hop_and_wait<std::vector<std::string>>(core_, std::move(wait));
    unsettled.insert(unsettled.end(), some.begin(), some.end());
  }
  co_return unsettled;
}

asio::awaitable<std::expected<SeekStep, ReadError>> Gateway::seek_step(TimeSeek seek) {
  return hop_and_wait<std::expected<SeekStep, ReadError>>(
      core_, [&node = node_, seek = std::move(seek)](auto done) { node.seek_step(seek, std::move(done)); });
}

void Gateway::coordinate(ConsumerCall call, asio::any_io_executor reply_on, ConsumerDone done) {
  auto reply = [reply_on = std::move(reply_on), done = std::move(done)](ConsumerReply result) mutable {
    asio::post(reply_on, [done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
  };
  asio::post(core_, [&node = node_, call = std::move(call), reply = std::move(reply)]() mutable {
    node.coordinate(std::move(call), std::move(reply));
  });
}

asio::awaitable<std::optional<GroupInfo>> Gateway::group(std::string name, GroupDetail detail) {
  return hop<std::optional<GroupInfo>>(
      core_, [&node = node_, name = std::move(name), detail] { return node.group(name, detail); });
}

asio::awaitable<std::vector<GroupInfo>> Gateway::groups(GroupQuery query) {
  return hop_and_wait<std::vector<GroupInfo>>(core_, [&node = node_, query = std::move(query)](auto done) mutable {
    node.groups(std::move(query), std::move(done));
  });
}

asio::awaitable<std::expected<LogOutline, ReadError>> Gateway::log_outline(raft::Index from, std::uint32_t limit) {
  return hop_and_wait<std::expected<LogOutline, ReadError>>(
      core_, [&node = node_, from, limit](auto done) mutable { node.log_outline(from, limit, std::move(done)); });
}

}  // namespace weir::broker
