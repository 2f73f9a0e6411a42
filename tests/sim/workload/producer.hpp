// An idempotent Kafka producer, and the port's side of its connection. It has up to five batches in flight for each
// partition of one topic. After an error it waits for all responses, and retries in order. Like librdkafka, it takes
// OUT_OF_ORDER_SEQUENCE_NUMBER for a fatal error. Now and then it abandons a connection with batches in flight, gives
// all batches up for a new epoch or a new id, sends an old batch again, or truncates a partition. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/writing/unconfirmed_batches.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/workload/kafka_write.hpp"
#include "tests/sim/workload/request.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Producer {
 public:
  Producer(World& world, std::string topic, Dice dice) : world_(world), topic_(std::move(topic)), dice_(dice) {}

  /// It waits for the feature level.
  void start();
  /// Finishes its batches and starts no others.
  void retire() { is_retired_ = true; }
  [[nodiscard]] bool idle() const;
  /// Checks that the acknowledged batches stand at their offsets, and in order. The model finds those stored twice.
  void finish() const;
  /// All that it was given.
  [[nodiscard]] const std::vector<std::uint64_t>& ids() const { return ids_; }

 private:
  struct Batch {
    wire::ProducerBatch producer;
    std::string partition;
    std::vector<RequestEvent> records = {};
    bool has_duplicate = false;  ///< a record of an earlier batch
    bool is_in_flight = false;   ///< on the present connection
    bool is_acked = false;
    std::optional<Offset> offset = {};  ///< of its first record
  };
  struct Partition {
    std::uint32_t next_sequence = 0;
    std::deque<Batch*> window;  ///< from the oldest batch that is not acknowledged
    bool is_draining = false;   ///< one of them has failed, and others are still in flight
  };
  struct Link {
    KafkaConnection connection;
    broker::UnconfirmedBatches unconfirmed = {};
  };

  void step();
  void ask_for_id();
  void begin_epoch(std::uint64_t id, std::uint16_t epoch);
  void add_batch(const std::string& partition);
  void add_record(Batch& batch);
  void connect();
  void send_window(Partition& partition);
  /// False: the port has refused it.
  [[nodiscard]] bool send(Batch& batch);
  /// As if it had been on its way for long.
  void send_again(const Batch& batch);
  /// `is_early`: the port says that it follows a missing batch.
  void answered(Batch& batch, const wire::Outcome& outcome, bool is_early);
  void refused(const Batch& batch, wire::RefusalKind kind);
  void truncate(const std::string& partition);

  World& world_;
  std::string topic_;
  Dice dice_;
  wire::ProducerBatch self_;  ///< its id is 0 while it has none
  std::size_t ids_used_ = 0;
  std::vector<std::uint64_t> ids_;
  std::deque<Batch> batches_;  ///< all, oldest first
  std::map<std::string, Partition> partitions_;
  std::shared_ptr<Link> link_;  ///< null while it has no connection
  bool is_retired_ = false;
};

}  // namespace weir::sim
