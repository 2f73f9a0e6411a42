#include "broker/core/features/kafka/kafka.hpp"

#include <utility>

#include "broker/core/features/kafka/coordinator.hpp"
#include "broker/core/features/kafka/kafka_listings.hpp"
#include "broker/core/features/kafka/offset_forecasts.hpp"
#include "broker/core/features/kafka/spent_group_proposals.hpp"
#include "broker/core/features/kafka/time_seeks.hpp"
#include "broker/core/features/kafka/transaction_listings.hpp"
#include "broker/core/features/kafka/transaction_waits.hpp"
#include "broker/core/features/kafka/transaction_writer.hpp"
#include "broker/core/kernel.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"

namespace weir::broker {

struct Kafka::Parts {
  explicit Parts(const Kernel& node)
      : timestamps(node.state),
        seeks(node.state, timestamps, node.reading.packs, node.reading.log, node.reading.turns),
        waits(node.state, node.clock),
        coordinator(node.state, node.replica, node.clock, node.self.config().random.boot_nonce, node.write),
        spent_groups(node.state, coordinator, node.replica, node.log_time, node.clock),
        transactions({.reading = node.reading,
                      .limits = node.self.config().pending,
                      .replica = node.replica,
                      .sweep = node.packing.staging_sweep(),
                      .backlog = node.writes.cluster_backlog(),
                      .log_time = node.log_time,
                      .clock = node.clock,
                      .life = node.life,
                      .write = node.write}) {}

  LogTimestamps timestamps;
  TimeSeeks seeks;
  TransactionWaits waits;
  OffsetForecasts forecasts;
  Coordinator coordinator;
  SpentGroupProposals spent_groups;
  TransactionWriter transactions;
};

Kafka::Kafka(const Kernel& kernel) : node_(kernel), parts_(std::make_unique<Parts>(kernel)) {}

Kafka::~Kafka() = default;

// --- requests

void Kafka::produce(SharedPipeline pipeline, wire::PublishView batch, std::uint32_t timeout_ms, OutcomeDone done) {
  auto respond = [this, batch, done = std::move(done)](wire::Outcome outcome) mutable {
    add_first_offset(node_.state, partition_of_batch(batch), outcome);
    parts_->forecasts.review(node_.state, batch, outcome);
    done(std::move(outcome));
  };
  if (node_.writes.write(std::move(pipeline), std::move(batch), timeout_ms, std::move(respond))) {
    node_.loop.request_turn();
  }
}

FoundPartitions Kafka::partitions(std::span<const std::string> names) const {
  return find_partitions(node_.state, names);
}
std::vector<std::string> Kafka::topic_names(std::span<const TopicUuid> ids) const {
  return find_topic_names(node_.state, ids);
}
void Kafka::seek_step(const TimeSeek& seek, SeekDone done) {
  if (node_.life.has_failed()) { return done(std::unexpected(ReadError::damaged)); }
  parts_->seeks.step(seek, std::move(done));
}

void Kafka::coordinate(ConsumerCall call, ConsumerDone done) {
  parts_->coordinator.take(std::move(call), std::move(done));
}
std::vector<FoundOffset> Kafka::offsets(const std::string& group, std::span<const std::string> partitions) const {
  return find_offsets(node_.state, group, partitions);
}
std::vector<std::string> Kafka::offset_partitions(const std::string& group, const std::string& after,
                                                  std::size_t count_max) const {
  return list_offset_partitions(node_.state, group, after, count_max);
}
std::optional<KafkaGroupInfo> Kafka::group(std::string_view name, Lags lags) const {
  return describe_kafka_group(node_.state, parts_->coordinator, name, lags);
}
KafkaGroupPage Kafka::groups(const KafkaGroupQuery& query) const {
  return list_kafka_groups(node_.state, parts_->coordinator, query, node_.reading.turns.looks());
}

std::optional<TransactionInfo> Kafka::transaction(std::string_view id) const {
  return describe_transaction(node_.state.tables(), id, node_.now_ms());
}
TransactionPage Kafka::transactions(const TransactionQuery& query) const {
  return list_transactions(node_.state.tables(), query, node_.now_ms(), node_.reading.turns.looks());
}
void Kafka::await_transactions(std::span<const std::string> partitions, std::uint32_t timeout_ms,
                               std::move_only_function<void(std::vector<std::string>)> done) {
  parts_->waits.await(partitions, timeout_ms, std::move(done));
}

// --- hooks

void Kafka::list_tasks(TaskList& tasks) {
  const auto advance_stamps = [this] { stamps_.advance(node_.state.applied_index(), node_.clock.steady_us()); };
  tasks.in(Section::clocks).add(advance_stamps, kEveryTick, DependsOn::nothing);
  tasks.in(Section::storage).add(parts_->timestamps, kEvery200Ms, DependsOn::state);
  tasks.in(Section::expiry).add(parts_->spent_groups, kEvery50Ms, DependsOn::role);
  tasks.in(Section::delivery).add(parts_->transactions, kEveryTick, DependsOn::role);
  tasks.in(Section::writers).add(parts_->coordinator, kEvery50Ms, DependsOn::role);
  tasks.in(Section::readers).add(parts_->waits, kEvery50Ms, DependsOn::nothing);
}

void Kafka::restored() {
  node_.life.kafka_configs_are(node_.state.kafka().notes.in_effect());
}

void Kafka::applied(const DecodedEntry& entry, const Applied& applied) {
  stamps_.advance(entry.index, node_.clock.steady_us());
  ends_.committed += applied.transactions.committed;
  ends_.aborted += applied.transactions.aborted;
  ends_.dropped_records += applied.transactions.dropped_records;
  parts_->timestamps.applied(entry);
  node_.life.kafka_configs_are(node_.state.kafka().notes.in_effect());
}

void Kafka::run_applied() {
  parts_->waits.tick();
  parts_->transactions.poll();
}

void Kafka::role_is(raft::Role role) {
  if (role == raft::Role::leader) {
    stamps_.leads(node_.replica.raft().last_index());
  } else {
    stamps_.follows();
  }
}

void Kafka::intercept(const WriteRequest& request, std::uint32_t timeout_ms, OutcomeDone& done) {
  const auto* const change = std::get_if<wire::KafkaChange>(&request);
  if (change != nullptr && change->action == wire::KafkaAction::commit_transaction) {
    done = parts_->waits.when_published(change->transactor.id, timeout_ms, std::move(done));
  }
}

void Kafka::add_counters(Counters& counters) const {
  const KafkaGroups& groups = node_.state.kafka().groups;
  counters.tables.kafka_groups = {
      .count = groups.all().size(), .spent = groups.spent().size(), .bytes = groups.saved_bytes()};
  count_transactions(node_.state.tables(), node_.now_ms(), counters.tables.transactions);
  counters.tables.transactions.ends = ends_;
}

}  // namespace weir::broker
