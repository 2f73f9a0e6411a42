#include "tests/sim/workload/kafka_clients.hpp"

#include <algorithm>
#include <set>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::uint64_t kGroupWatchUs = 500 * kMillisecond;

}  // namespace

KafkaClients::KafkaClients(World& world, Dice dice) : world_(world), plain_producer_(world, "b", dice.split()) {
  for (const char* topic : {"b", "a/2"}) { producers_.emplace_back(world, topic, dice.split()); }
  for (std::size_t number = dice.between(1, 4); number > 0; --number) {
    const std::string name = "c" + std::to_string(number);
    const std::string instance_id = dice.chance(1, 2) ? name : std::string();
    consumers_.emplace_back(world, name, instance_id, dice.split());
  }
}

void KafkaClients::start() {
  std::ranges::for_each(producers_, &Producer::start);
  plain_producer_.start();
  std::ranges::for_each(consumers_, &Consumer::start);
}

void KafkaClients::heal() {
  std::ranges::for_each(consumers_, &Consumer::heal);
  watch_group();
}

void KafkaClients::retire() {
  std::ranges::for_each(producers_, &Producer::retire);
  plain_producer_.retire();
}

void KafkaClients::watch_group() {
  world_.timeline.after(kGroupWatchUs, [this] {
    const wire::KafkaGeneration generation = world_.checkers->model.consumers().generation(kConsumersGroup);
    has_settled_ = generation.members.size() == consumers_.size() &&
                   std::ranges::all_of(consumers_, [&](const Consumer& each) { return each.works_in(generation); });
    if (!has_settled_) { return watch_group(); }
    std::ranges::for_each(consumers_, &Consumer::retire);
  });
}

std::string KafkaClients::work_left() const {
  if (!std::ranges::all_of(producers_, &Producer::idle) || !plain_producer_.idle()) {
    return "a producer has a batch to send";
  }
  if (!has_settled_) { return "the Kafka group does not settle"; }
  const bool is_empty = world_.checkers->model.consumers().generation(kConsumersGroup).members.empty();
  return is_empty ? "" : "the Kafka group keeps members that are silent";
}

void KafkaClients::finish() const {
  std::set<std::uint64_t> ids;
  for (const Producer& producer : producers_) {
    producer.finish();
    for (const std::uint64_t id : producer.ids()) {
      if (!ids.insert(id).second) { world_.checkers->verdict.fail("a producer id is given out twice"); }
    }
  }
}

}  // namespace weir::sim
