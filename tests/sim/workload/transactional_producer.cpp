#include "tests/sim/workload/transactional_producer.hpp"

#include <algorithm>
#include <utility>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/workload/ending_writer.hpp"

namespace weir::sim {
namespace {

/// Longer than any stall. A run waits this long for a transaction that was left open.
constexpr std::uint32_t kLongTransactionMs = 12'000;
/// Few, so that many records are duplicates with other content.
constexpr std::size_t kStagedIds = 40;

}  // namespace

TransactionalProducer::TransactionalProducer(World& world, std::string id, Dice dice)
    : world_(world),
      intents_(world.checkers->intents),
      dice_(dice),
      self_{.id = std::move(id)},
      has_coordinator_link_(dice_.chance(1, 2)),
      late_one_in_(dice_.between(5, 15)) {}

void TransactionalProducer::start() {
  world_.timeline.after(dice_.between(5, 80) * kMillisecond, [this] {
    if (idle()) { return; }
    if (world_.timeline.now_us() >= wakes_us_) { tick(); }
    start();
  });
}

void TransactionalProducer::sleep_up_to(std::uint32_t ms) {
  wakes_us_ = world_.timeline.now_us() + (dice_.between(0, ms) * kMillisecond);
}

void TransactionalProducer::tick() {
  if (!late_.empty() && dice_.chance(1, late_.front().intent == intent_ ? 25 : is_open_ ? 2 : 6)) {
    deliver(std::move(late_.front()));
    return late_.pop_front();
  }
  if (steps_.empty()) { self_.producer_id == 0 || has_fault(20) ? plan_init() : plan_transaction(); }
  if (link() && (!link()->is_open() || (awaited_ > 0 && has_fault(20)))) { return give_up(); }
  if (awaited_ > 0) { return; }
  if (has_fault(150)) { return sleep_up_to(8'000); }
  if (link()) { return send_step(); }
  if (auto connection = draw_connection(world_, dice_)) {
    link() = std::make_shared<TransactionLink>(world_, *std::move(connection));
  }
}

// --- plans

wire::KafkaChange& TransactionalProducer::plan(wire::KafkaAction action) {
  TransactionRequest& request = steps_.emplace_back()[0];
  request = wire::KafkaChange{.action = action, .transactor = with_intent(self_, intent_)};
  return std::get<wire::KafkaChange>(request);
}

void TransactionalProducer::plan_init() {
  const std::uint32_t timeout_ms = has_fault(3) ? dice_.between(500, 3'000) : kLongTransactionMs;
  plan(wire::KafkaAction::init_transactions).transactor.timeout_ms = timeout_ms;
}

/// Some clients send EndTxn to abort a transaction that has nothing in it.
void TransactionalProducer::plan_transaction() {
  intent_ = intents_.begin();
  if (has_fault(acknowledged_.empty() ? 4 : 20)) { return plan_abort(); }
  Sequences sequences = acknowledged_;
  for (std::uint32_t left = dice_.between(1, 3); left > 0; --left) {
    dice_.chance(1, 3) ? plan_offsets() : plan_batches(sequences);
  }
  plan(has_fault(5) ? wire::KafkaAction::abort_transaction : wire::KafkaAction::commit_transaction);
}

void TransactionalProducer::plan_batches(Sequences& sequences) {
  std::vector<wire::KafkaOffset>& added = plan(wire::KafkaAction::extend_transaction).offsets;
  Step& step = steps_.emplace_back();
  for (std::size_t number = 0, count = dice_.between(1, 5); number < count; ++number) {
    const std::string ending = kEndingTopics[dice_.below(kEndingTopics.size())];
    const bool may_end = has_fault(3) && world_.checkers->model.partition_count(ending) > 0;
    const std::string partition = may_end ? ending : draw_partition();
    TransactionBatch batch{
        .transactional_id = self_.id,
        .producer = {.id = self_.producer_id, .epoch = self_.epoch, .sequence = sequences[partition]},
        .partition = partition};
    for (std::uint32_t left = dice_.between(1, 3); left > 0; --left, ++sequences[partition]) {
      batch.records.push_back({.topic = partition,
                               .id = dice_.chance(1, 16) && !is_healed()
                                         ? "staged " + std::to_string(dice_.below(kStagedIds))
                                         : std::string(),
                               .body = intents_.add_record(intent_, partition)});
    }
    added.push_back({.partition = partition});
    step.emplace(number, std::move(batch));
  }
}

void TransactionalProducer::plan_offsets() {
  plan(wire::KafkaAction::extend_transaction);
  wire::KafkaChange& change = plan(wire::KafkaAction::stage_offsets);
  change.name = kTransactionsGroup;
  change.offsets.push_back({.partition = draw_partition(), .offset = Offset{dice_.below(1'000'000)}});
  if (has_fault(15)) { change.committer = {.generation = 0, .member_id = "one that has left"}; }
  intents_.set_offset(intent_, change.offsets.front());
}

/// It keeps its epoch, so the next transaction has the sequence numbers of the batches that were not acknowledged.
void TransactionalProducer::plan_abort() {
  steps_.clear();
  plan(wire::KafkaAction::abort_transaction);
}

/// Other clients publish to "b" too, and change its partitions, limits and deduplication.
std::string TransactionalProducer::draw_partition() {
  const Model& model = world_.checkers->model;
  std::string topic = has_fault(8) ? kScratchTopic : has_fault(6) ? "b" : kLedgerTopic;
  if (model.partition_count(topic) == 0) { topic = kLedgerTopic; }
  return partition_name(topic, dice_.below(model.partition_count(topic)));
}

// --- requests

bool TransactionalProducer::is_producing() const {
  return std::holds_alternative<TransactionBatch>(steps_.front().begin()->second);
}

TransactionalProducer::Link& TransactionalProducer::link() {
  return links_[has_coordinator_link_ && is_producing() ? 1 : 0];
}

void TransactionalProducer::send_step() {
  const Step& step = steps_.front();
  const std::size_t timely = has_fault(late_one_in_) ? dice_.below(step.size()) : step.size();
  Late late{.link = link(), .intent = intent_};
  for (const auto& each : step) {
    if (awaited_ == timely) {
      late.requests.push_back(each.second);
      continue;
    }
    ++awaited_;
    link()->send(each.second, [this, number = each.first, round = round_](const wire::Outcome& outcome) {
      if (round == round_) { answered(number, outcome); }
    });
  }
  if (late.requests.empty()) { return; }
  late_.push_back(std::move(late));
  give_up();
}

void TransactionalProducer::disconnect() {
  link().reset();
  ++round_;
  awaited_ = 0;
}

void TransactionalProducer::give_up() {
  disconnect();
  const auto* const change = std::get_if<wire::KafkaChange>(&steps_.front().begin()->second);
  if ((change == nullptr || change->action == wire::KafkaAction::stage_offsets) && has_fault(3)) {
    has_given_up_batches_ = has_given_up_batches_ || change == nullptr;
    plan_abort();
  }
}

/// Each arrives after the response to the one before it, which nobody reads.
void TransactionalProducer::deliver(Late late) {
  if (late.requests.empty()) { return; }
  const TransactionRequest request = std::move(late.requests.front());
  late.requests.pop_front();
  late.link->send(request, [this, late, is_batch = std::holds_alternative<TransactionBatch>(request)](
                               const wire::Outcome& outcome) {
    const auto* const refusal = std::get_if<wire::Refused>(&outcome);
    if (refusal != nullptr && refusal->kind == wire::RefusalKind::maybe_late) {
      ++(is_batch ? world_.history.coverage.late_batches : world_.history.coverage.late_changes);
    }
    deliver(late);
  });
}

void TransactionalProducer::answered(std::size_t number, const wire::Outcome& outcome) {
  --awaited_;
  if (has_fault(40)) { return give_up(); }
  if (const auto* const refusal = std::get_if<wire::Refused>(&outcome)) {
    return refused(steps_.front().at(number), refusal->kind);
  }
  const auto* const changed = std::get_if<wire::KafkaChanged>(&outcome);
  changed != nullptr && changed->result != wire::KafkaResult::done ? plan_abort() : acknowledged(number, outcome);
}

void TransactionalProducer::acknowledged(std::size_t number, const wire::Outcome& outcome) {
  using enum wire::KafkaAction;
  const TransactionRequest request = std::move(steps_.front().at(number));
  steps_.front().erase(number);
  if (steps_.front().empty()) { steps_.pop_front(); }
  if (const auto* const batch = std::get_if<TransactionBatch>(&request)) {
    std::uint32_t& next = acknowledged_[batch->partition];
    next = std::max(next, batch->producer.sequence + static_cast<std::uint32_t>(batch->records.size()));
    return;
  }
  const wire::KafkaAction action = std::get<wire::KafkaChange>(request).action;
  is_open_ = action == extend_transaction || action == stage_offsets;
  if (action == init_transactions) {
    self_.producer_id = std::get<wire::KafkaChanged>(outcome).number;
    self_.epoch = std::get<wire::KafkaChanged>(outcome).epoch;
    acknowledged_.clear();
    has_given_up_batches_ = false;
  }
  if (action != commit_transaction) { return; }
  intents_.commit_acknowledged(intent_);
  has_recovered_ = is_healed();
  if (has_recovered_ && dice_.chance(1, 4)) {
    plan_transaction();
    steps_.pop_back();
  }
}

void TransactionalProducer::refused(const TransactionRequest& request, wire::RefusalKind kind) {
  using enum wire::RefusalKind;
  const auto* const batch = std::get_if<TransactionBatch>(&request);
  const bool knows_sequence = batch != nullptr && topic_in(batch->partition) == kLedgerTopic &&
                              !has_given_up_batches_ &&
                              !world_.checkers->model.producers().has_lost_track(self_.producer_id);
  if ((kind == no_transaction && is_open_ && !intents_.is_refused(intent_)) ||
      (kind == out_of_sequence && knows_sequence)) {
    world_.checkers->verdict.fail("transaction " + std::to_string(intent_) + " gets the fatal error " +
                                  std::to_string(static_cast<int>(kind)));
  }
  if (kind == maybe_late || kind == transaction_busy || kind == overloaded) { return; }
  disconnect();
  if (kind == old_epoch || kind == no_transactional_id) {
    self_ = {.id = self_.id};
    steps_.clear();
    sleep_up_to(4'000);
  } else if (kind == no_transaction) {
    steps_.clear();
  } else if (kind == out_of_sequence || kind == no_topic || kind == topic_closed || kind == id_reuse) {
    plan_abort();
    plan_init();
  }
}

}  // namespace weir::sim
