#include "tests/sim/workload/kafka_clients.hpp"

#include <algorithm>
#include <set>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::uint64_t kGroupWatchUs = 500 * kMillisecond;
constexpr std::uint64_t kQuietDayMs = 25ULL * 60 * 60 * 1000;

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

void KafkaClients::add_quiet_days(Dice dice) {
  const auto faults_ms = static_cast<std::uint32_t>(world_.settings.faults_us / kMillisecond);
  for (std::uint32_t left = dice.between(1, 4); left > 0; --left) {
    world_.timeline.after(dice.between(0, faults_ms) * kMillisecond, [this] {
      const std::uint64_t true_ms = kWallStartMs + (world_.timeline.now_us() / kMillisecond);
      const std::uint64_t offset_ms = std::max(world_.checkers->model.time_ms(), true_ms) - true_ms + kQuietDayMs;
      world_.history.say([] { return std::string("a day passes"); });
      for (const auto& node : world_.nodes) { node->clock().suspend_until(static_cast<std::int64_t>(offset_ms)); }
    });
  }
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
