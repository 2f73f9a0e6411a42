// The core node as sessions on other threads see it. Each call runs on the core strand, and its result comes back on
// the caller's executor.
// Thread-safe. Outlives all sessions; the node outlives it.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/core/ports/quota_usage.hpp"
#include "broker/runtime/turn_end.hpp"
#include "broker/runtime/turn_times.hpp"
#include "broker/service/write/publish_lane.hpp"
#include "broker/watch/view.hpp"

namespace weir::broker {

class Gateway {
 public:
  /// `turns` measures the core strand. It may be null, and outlives this object. Answers to publishes leave with
  /// `after_turn`; if it is empty, in the next turn.
  Gateway(boost::asio::any_io_executor core, Node& node, const TurnTimes* turns = nullptr, AfterTurn after_turn = {});

  /// The lane for the writes of one net thread. There is no other way to Node::write.
  [[nodiscard]] std::shared_ptr<PublishLane> lane(boost::asio::any_io_executor net);
  /// Where the lanes of live subscribers hand over: behind the responses of the same turn.
  [[nodiscard]] const AfterTurn& after_turn() const { return after_turn_; }
  /// Like Node::follow. It takes effect before any later read.
  void follow(std::shared_ptr<RunListener> listener);

  // Parameters are passed by value, because the coroutine may outlive the caller's frame.
  boost::asio::awaitable<std::expected<ReadStart, StartError>> start_read(std::shared_ptr<const Selector> selector,
                                                                          From from);
  /// `done` runs on `reply_on`.
  void read(std::shared_ptr<const Selector> selector, ReadState from, ReadLimits limits,
            boost::asio::any_io_executor reply_on,
            std::move_only_function<void(std::expected<ReadBatch, ReadError>)> done);
  /// A wait for events. Destroying it ends the wait, and leaves nothing behind on the node.
  class Watch {
   public:
    Watch(Watch&& other) noexcept = default;
    Watch& operator=(Watch&&) = delete;
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch();

   private:
    friend class Gateway;
    struct State;
    explicit Watch(std::shared_ptr<State> state) : state_(std::move(state)) {}
    std::shared_ptr<State> state_;
  };
  /// Runs `woken` on `reply_on`, once, when a matching event exists after `after`. The watch must be used and destroyed
  /// there too. `read_at`: as for Node::wait.
  [[nodiscard]] Watch watch(std::shared_ptr<const Selector> selector, Position after,
                            boost::asio::any_io_executor reply_on, std::move_only_function<void()> woken,
                            std::optional<raft::Index> read_at = std::nullopt);
  /// As in Node. `lost` runs on `reply_on`, perhaps even after release().
  void hold(HeldKey key, boost::asio::any_io_executor reply_on, HoldLost lost);
  void release(Position position);
  boost::asio::awaitable<std::optional<wire::Refused>> refuse_below(wire::Level needed);
  boost::asio::awaitable<bool> wait_applied(Position position, std::uint32_t timeout_ms);
  boost::asio::awaitable<bool> barrier(std::uint32_t timeout_ms);
  boost::asio::awaitable<std::expected<std::optional<wire::Claimed>, ReadError>> find_id(wire::IdClaim id);
  boost::asio::awaitable<std::expected<bool, ReadError>> is_spelt_with_plus(wire::IdClaim id);
  boost::asio::awaitable<PlannedRemoval> plan_removal(RemovalQuery query, std::uint32_t timeout_ms);
  boost::asio::awaitable<std::expected<StandbyPage, wire::Refused>> read_for_standby(
      const Pattern& pattern, std::optional<StandbyCursor> after);

  boost::asio::awaitable<std::shared_ptr<const raft::Index>> hold_log();
  boost::asio::awaitable<std::expected<wire::BackupHead, std::string>> backup_head();
  boost::asio::awaitable<std::expected<storage::SnapshotData, storage::Error>> read_backup_snapshot(
      std::uint64_t number, std::uint64_t offset, std::size_t bytes_max);
  boost::asio::awaitable<std::expected<std::vector<raft::Entry>, storage::Error>> read_backup_entries(
      raft::Index first, raft::Index last, std::size_t bytes_max);
  boost::asio::awaitable<std::expected<std::vector<EvictedPack>, storage::Error>> list_evicted();
  boost::asio::awaitable<std::expected<raft::Bytes, storage::Error>> download_pack(EvictedPack pack);

  using Changed = std::expected<raft::Index, ChangeRefusal>;
  boost::asio::awaitable<Changed> change_members(MemberChange change, std::uint32_t timeout_ms);
  boost::asio::awaitable<std::expected<void, ChangeRefusal>> transfer_leadership(std::string to);

  boost::asio::awaitable<std::expected<Verified, ChangeRefusal>> verify(std::uint32_t timeout_ms);
  boost::asio::awaitable<std::expected<Purged, ChangeRefusal>> purge(raft::Index index, std::uint32_t timeout_ms);
  boost::asio::awaitable<std::expected<GivenUp, ChangeRefusal>> give_up_pack(std::uint64_t number, GiveUp how);
  boost::asio::awaitable<std::expected<void, ChangeRefusal>> set_duty(Duty duty);

  boost::asio::awaitable<NodeStatus> status();
  boost::asio::awaitable<Counters> counters();
  boost::asio::awaitable<TopicPage> topics(TopicQuery query);
  boost::asio::awaitable<std::optional<TopicInfo>> topic(std::string name);
  boost::asio::awaitable<std::expected<UsagePage, wire::Refused>> usage(UsageQuery query);
  /// Does not fill in the lag.
  boost::asio::awaitable<std::optional<GroupInfo>> group(std::string name, GroupDetail detail);
  boost::asio::awaitable<std::vector<GroupInfo>> groups(GroupQuery query);
  /// Any number of them: the core is asked for some at a time. `applied` is the position at the first.
  boost::asio::awaitable<FoundPartitions> partitions(std::vector<std::string> names);
  /// Like Node::topic_names, for any number of them.
  boost::asio::awaitable<std::vector<std::string>> topic_names(std::vector<TopicUuid> ids);
  /// Each takes one turn, as in Node.
  boost::asio::awaitable<std::vector<FoundOffset>> kafka_offsets(std::string group,
                                                                 std::vector<std::string> partitions);
  boost::asio::awaitable<std::vector<std::string>> kafka_offset_partitions(std::string group, std::string after,
                                                                           std::size_t count_max);
  boost::asio::awaitable<std::optional<KafkaGroupInfo>> kafka_group(std::string name, Lags lags);
  /// The first ones in order of name.
  boost::asio::awaitable<std::vector<KafkaGroupInfo>> kafka_groups(KafkaGroupQuery query);
  /// Takes no turn of the core strand.
  [[nodiscard]] StampClock::Reading stamps() const { return node_.stamps().read(); }
  boost::asio::awaitable<std::optional<TransactionInfo>> transaction(std::string id);
  boost::asio::awaitable<TransactionPage> transactions(TransactionQuery query);
  /// Like Node::await_transactions, for any number of partitions.
  boost::asio::awaitable<std::vector<std::string>> await_transactions(std::vector<std::string> partitions,
                                                                      std::uint32_t timeout_ms);
  boost::asio::awaitable<std::expected<SeekStep, ReadError>> seek_step(TimeSeek seek);
  /// Like Node::coordinate. `done` runs on `reply_on`.
  void coordinate(ConsumerCall call, boost::asio::any_io_executor reply_on, ConsumerDone done);
  boost::asio::awaitable<std::expected<LogOutline, ReadError>> log_outline(raft::Index from, std::uint32_t limit);
  /// For those who watch the consensus.
  [[nodiscard]] watch::View& consensus() { return consensus_; }

 private:
  boost::asio::any_io_executor core_;
  /// Lets a Watch that is destroyed late see that the core has stopped.
  std::shared_ptr<const bool> core_runs_ = std::make_shared<const bool>(true);
  Node& node_;
  watch::View consensus_;
  const TurnTimes* turns_;
  AfterTurn after_turn_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace weir::broker
