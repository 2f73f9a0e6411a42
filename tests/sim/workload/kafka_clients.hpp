// The Kafka clients of a run: three producers, and a group of dynamic and static consumers. After the healing, the
// group must settle. Then its members fall silent, and their sessions must end. One thread.
#pragma once

#include <deque>
#include <string>

#include "tests/sim/workload/consumer.hpp"
#include "tests/sim/workload/plain_producer.hpp"
#include "tests/sim/workload/producer.hpp"

namespace weir::sim {

class KafkaClients {
 public:
  KafkaClients(World& world, Dice dice);

  void start();
  void heal();
  /// The producers finish their batches.
  void retire();
  /// What has yet to happen; empty if nothing has.
  [[nodiscard]] std::string work_left() const;
  /// Called when no batch is in flight.
  void finish() const;

 private:
  void watch_group();

  World& world_;
  std::deque<Producer> producers_;
  PlainProducer plain_producer_;
  std::deque<Consumer> consumers_;
  bool has_settled_ = false;
};

}  // namespace weir::sim
