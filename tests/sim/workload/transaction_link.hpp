// A connection of a transactional producer, with what the Kafka port remembers for it. One thread.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/features/kafka/observed_stamps.hpp"
#include "broker/core/writing/unconfirmed_batches.hpp"
#include "tests/sim/workload/kafka_write.hpp"

namespace weir::sim {

struct TransactionBatch {
  std::string transactional_id;
  wire::ProducerBatch producer;
  std::string partition;
  std::vector<RequestEvent> records = {};
};
using TransactionRequest = std::variant<wire::KafkaChange, TransactionBatch>;

/// Its requests keep it alive.
class TransactionLink : public std::enable_shared_from_this<TransactionLink> {
 public:
  TransactionLink(World& world, KafkaConnection connection) : world_(world), connection_(std::move(connection)) {}

  [[nodiscard]] bool is_open() const { return connection_.is_up() && !connection_.is_closing; }
  /// Like write_checked(). A batch that follows a missing one is refused as `overloaded`, so that it is retried.
  void send(const TransactionRequest& request, OutcomeHandler done);

 private:
  void send_change(wire::KafkaChange change, OutcomeHandler done);
  void send_batch(TransactionBatch batch, OutcomeHandler done);

  World& world_;
  KafkaConnection connection_;
  broker::ObservedStamps stamps_;
  broker::UnconfirmedBatches unconfirmed_;
};

}  // namespace weir::sim
