// A Kafka producer without idempotence and without retries. Nothing but the node that it is connected to keeps its
// batches in order, so it checks that: they stand in the log as they were sent, and none is stored that was sent after
// the outcome of an earlier one was unknown. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/dice.hpp"
#include "tests/sim/workload/kafka_write.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class PlainProducer {
 public:
  PlainProducer(World& world, std::string topic, Dice dice) : world_(world), topic_(std::move(topic)), dice_(dice) {}

  /// It waits for the feature level.
  void start();
  void retire() { is_retired_ = true; }
  [[nodiscard]] bool idle() const { return !link_ || !link_->connection.is_up() || link_->in_flight == 0; }

 private:
  /// Batches are numbered in the order in which they are sent.
  struct Link {
    KafkaConnection connection;
    std::uint32_t in_flight = 0;
    std::map<std::uint32_t, Position> stored = {};
    std::optional<std::uint32_t> cut_before = {};  ///< the first batch that was sent after an unknown outcome
  };

  void step();
  void send();
  void answered(Link& link, std::uint32_t number, const wire::Outcome& outcome);

  World& world_;
  std::string topic_;
  Dice dice_;
  std::shared_ptr<Link> link_;
  std::uint32_t next_number_ = 0;
  bool is_retired_ = false;
};

}  // namespace weir::sim
