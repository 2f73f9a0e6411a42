// The transactional producers of a run, of which two may fence each other, and an operator. During the faults, the
// operator aborts transactions, commits offsets of their group, purges, and closes or removes a topic. One thread.
#pragma once

#include <deque>
#include <string>

#include "tests/sim/workload/transactional_producer.hpp"

namespace weir::sim {

class TransactionClients {
 public:
  TransactionClients(World& world, Dice dice);

  /// They wait for the feature level.
  void start();
  /// What has yet to happen; empty if nothing has.
  [[nodiscard]] std::string work_left() const;

 private:
  void operate();
  void interfere(SimNode& node);

  World& world_;
  Dice dice_;
  std::deque<TransactionalProducer> producers_;
};

}  // namespace weir::sim
