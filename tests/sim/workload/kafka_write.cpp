#include "tests/sim/workload/kafka_write.hpp"

#include <utility>

#include "broker/core/features/kafka/kafka.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/framing.hpp"

namespace weir::sim {
namespace {

/// What the node calls. `text` is that of the request in Predictions.
[[nodiscard]] OutcomeHandler with_prediction(World& world, std::string text, OutcomeHandler done) {
  auto check = [&world, begun_at = world.checkers->model.applied_index(), text = std::move(text),
                done = std::move(done)](const wire::Outcome& outcome) {
    world.history.note(text, outcome.index());
    world.history.say([&] {
      const auto* const refused = std::get_if<wire::Refused>(&outcome);
      return text + ": " + (refused == nullptr ? "done" : refused->detail);
    });
    world.checkers->model.predictions().check(begun_at, text, outcome);
    if (done) { done(outcome); }
  };
  return [&world, check = std::move(check)](const wire::Outcome& outcome) {
    world.timeline.after(0, [check, outcome] { check(outcome); });
  };
}

}  // namespace

SimNode* draw_ready_node(World& world, Dice& dice) {
  SimNode& node = *world.nodes[dice.below(world.nodes.size())];
  return node.ready() ? &node : nullptr;
}

void write_checked(World& world, SimNode& node, const wire::KafkaChange& change, OutcomeHandler done) {
  node.later(0, [&node, change, check = with_prediction(world, text_of_request(change), std::move(done))] {
    node.node().write(change, kKafkaWriteTimeoutMs, check);
  });
}

KafkaConnection::KafkaConnection(SimNode& to) : node(&to), boot(to.boot()) {}

bool KafkaConnection::is_up() const {
  return node->running() && node->boot() == boot;
}

void KafkaConnection::note(const wire::Outcome& outcome) {
  using enum wire::RefusalKind;
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (refused == nullptr) { return; }
  is_closing =
      is_closing || refused->kind == no_leader || refused->kind == outcome_unknown || refused->kind == draining;
}

std::optional<KafkaConnection> draw_connection(World& world, Dice& dice) {
  SimNode* node = draw_ready_node(world, dice);
  for (const auto& each : world.nodes) {
    const bool leads = each->running() && each->raft_status().role == raft::Role::leader;
    if (leads && dice.chance(1, 2) && each->ready()) { node = each.get(); }
  }
  return node == nullptr ? std::nullopt : std::optional(KafkaConnection(*node));
}

wire::PublishView record_batch(const wire::ProducerBatch& producer, const std::string& partition,
                               std::span<const RequestEvent> records) {
  wire::PublishBuilder builder;
  builder.set_producer(producer);
  for (const RequestEvent& record : records) {
    builder.add({.topic = partition, .id = record.id, .key = key_for(record.body), .body = record.body});
  }
  return wire::PublishView::verify(builder.finish().value()).value();
}

void produce_checked(World& world, const KafkaConnection& connection, wire::PublishView batch, std::uint32_t timeout_ms,
                     OutcomeHandler done) {
  std::string text = text_of_request(batch.request(0).producer.value(), std::string(broker::partition_of_batch(batch)));
  SimNode& node = *connection.node;
  node.later(0, [&world, &node, pipeline = connection.pipeline, timeout_ms, batch = std::move(batch),
                 check = with_prediction(world, std::move(text), std::move(done))] {
    const auto sent = std::get<wire::PublishView>(perhaps_framed(world, node, batch));
    node.node().feature<broker::Kafka>().produce(pipeline, sent, timeout_ms, check);
  });
}

}  // namespace weir::sim
