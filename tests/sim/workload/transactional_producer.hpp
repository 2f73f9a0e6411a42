// A transactional Kafka producer. It plans a transaction as steps, and retries the requests of a step until all are
// acknowledged. During the faults it also stalls, loses responses, and gives up requests that its old connection
// delivers during a later transaction. Once it is fenced, it starts again. It stops at its first commit after the
// faults, and may leave another transaction to its timeout. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/checkers/intent_checker.hpp"
#include "tests/sim/workload/transaction_link.hpp"

namespace weir::sim {

/// It has two partitions, and is never removed.
inline constexpr const char* kLedgerTopic = "x/ledger";
/// It is closed, removed and created again.
inline constexpr const char* kScratchTopic = "x/scratch";

class TransactionalProducer {
 public:
  TransactionalProducer(World& world, std::string id, Dice dice);

  /// Requires the feature level, and that kLedgerTopic exists.
  void start();
  [[nodiscard]] bool idle() const { return has_recovered_ && steps_.empty(); }

 private:
  using Link = std::shared_ptr<TransactionLink>;
  /// One change, or batches that are pipelined. Acknowledged ones are erased.
  using Step = std::map<std::size_t, TransactionRequest>;
  struct Late {
    Link link;
    IntentNumber intent = 0;
    std::deque<TransactionRequest> requests = {};
  };
  using Sequences = std::map<std::string, std::uint32_t>;  ///< the next one of each partition

  [[nodiscard]] bool is_healed() const { return world_.timeline.now_us() >= world_.settings.faults_us; }
  [[nodiscard]] bool has_fault(std::uint32_t one_in) { return !is_healed() && dice_.chance(1, one_in); }
  void sleep_up_to(std::uint32_t ms);
  void tick();

  // --- plans
  wire::KafkaChange& plan(wire::KafkaAction action);
  void plan_init();
  void plan_transaction();
  void plan_batches(Sequences& sequences);
  void plan_offsets();
  void plan_abort();
  [[nodiscard]] std::string draw_partition();

  // --- requests
  [[nodiscard]] bool is_producing() const;
  [[nodiscard]] Link& link();
  void send_step();
  /// Responses on that connection no longer count.
  void disconnect();
  void give_up();
  void deliver(Late late);
  void answered(std::size_t number, const wire::Outcome& outcome);
  void acknowledged(std::size_t number, const wire::Outcome& outcome);
  void refused(const TransactionRequest& request, wire::RefusalKind kind);

  World& world_;
  IntentChecker& intents_;
  Dice dice_;
  wire::Transactor self_;
  bool has_coordinator_link_;  ///< like librdkafka, it sends batches on another connection than the rest
  std::uint32_t late_one_in_;
  std::array<Link, 2> links_;
  std::deque<Step> steps_;
  std::deque<Late> late_;
  Sequences acknowledged_;
  IntentNumber intent_ = 0;
  std::uint64_t round_ = 0;  ///< counts the times that it has stopped waiting for responses
  std::size_t awaited_ = 0;
  std::uint64_t wakes_us_ = 0;
  bool is_open_ = false;               ///< as far as it knows
  bool has_given_up_batches_ = false;  ///< in this epoch, so its sequence numbers may be wrong
  bool has_recovered_ = false;
};

}  // namespace weir::sim
