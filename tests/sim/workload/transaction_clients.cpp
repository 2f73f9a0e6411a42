#include "tests/sim/workload/transaction_clients.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "tests/sim/checkers/checkers.hpp"

namespace weir::sim {
namespace {

constexpr std::array kTransactionalIds{"first", "second", "third"};

void write_and_forget(SimNode& node, broker::WriteRequest request) {
  node.later(0, [&node, request = std::move(request)] {
    node.node().write(request, kKafkaWriteTimeoutMs, [](const wire::Outcome&) {});
  });
}

[[nodiscard]] broker::WriteRequest closing_request(const std::string& body) {
  wire::PublishBuilder builder;
  builder.add({.topic = kScratchTopic, .headers = {{values::kLastMark, {}}}, .body = body});
  return broker::to_write_request(builder.finish().value()).value();
}

}  // namespace

TransactionClients::TransactionClients(World& world, Dice dice) : world_(world), dice_(dice) {
  for (const char* const id : kTransactionalIds) { producers_.emplace_back(world, id, dice_.split()); }
  if (dice_.chance(1, 2)) { producers_.emplace_back(world, kTransactionalIds.front(), dice_.split()); }
}

void TransactionClients::start() {
  const Model& model = world_.checkers->model;
  if (model.partition_count(kLedgerTopic) > 0) {
    std::ranges::for_each(producers_, &TransactionalProducer::start);
    return operate();
  }
  SimNode* const node = model.level() >= wire::Level::transactions ? draw_ready_node(world_, dice_) : nullptr;
  if (node != nullptr) {
    write_and_forget(*node, wire::TopicChange{.topic = kLedgerTopic, .settings = {}, .partitions = 2});
  }
  world_.timeline.after(200 * kMillisecond, [this] { start(); });
}

void TransactionClients::operate() {
  world_.timeline.after(dice_.between(50, 1'500) * kMillisecond, [this] {
    if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
    if (SimNode* const node = draw_ready_node(world_, dice_)) { interfere(*node); }
    operate();
  });
}

void TransactionClients::interfere(SimNode& node) {
  if (world_.checkers->model.partition_count(kScratchTopic) == 0) {
    write_and_forget(node, wire::TopicChange{.topic = kScratchTopic, .settings = {}});
  } else if (dice_.chance(1, 4)) {
    write_and_forget(node,
                     wire::TopicChange{.topic = kScratchTopic, .action = wire::TopicAction::remove, .settings = {}});
  } else if (dice_.chance(1, 10)) {
    write_and_forget(node, closing_request("closed at " + std::to_string(world_.timeline.now_us())));
  } else if (dice_.chance(1, 5)) {
    write_checked(world_, node,
                  {.action = wire::KafkaAction::cancel_transaction,
                   .transactor = {.id = kTransactionalIds[dice_.below(kTransactionalIds.size())]}});
  } else if (dice_.chance(1, 4)) {
    node.later(0, [&node] { node.node().purge({}, 2'000, [](const auto&) {}); });
  } else {
    write_checked(world_, node,
                  {.action = wire::KafkaAction::commit,
                   .name = kTransactionsGroup,
                   .offsets = {{kLedgerTopic, Offset{dice_.below(1'000'000)}}}});
  }
}

std::string TransactionClients::work_left() const {
  if (!std::ranges::all_of(producers_, &TransactionalProducer::idle)) {
    return "a transactional producer cannot commit";
  }
  const std::string id = world_.checkers->model.transactions().active_id();
  return id.empty() ? id : "the transaction of '" + id + "' does not end";
}

}  // namespace weir::sim
