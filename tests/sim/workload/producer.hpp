// An idempotent Kafka producer. It has up to five batches in flight for each partition of one topic, through any node,
// and retries each until it is acknowledged. Now and then it gives them all up for a new epoch or a new id, sends an
// old batch again, or truncates a partition. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/dice.hpp"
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
    bool has_duplicate = false;        ///< a record of an earlier batch
    const SimNode* sent_to = nullptr;  ///< while it is in flight
    std::uint64_t boot = 0;            ///< of that node
    bool is_acked = false;
    std::optional<Offset> offset = {};  ///< of its first record
  };
  struct Partition {
    std::uint32_t next_sequence = 0;
    std::deque<Batch*> window;  ///< from the oldest batch that is not acknowledged
  };

  void step();
  void ask_for_id();
  void begin_epoch(std::uint64_t id, std::uint16_t epoch);
  void add_batch(const std::string& partition);
  void add_record(Batch& batch);
  void send(Batch& batch, SimNode& node);
  /// `was_first`: all earlier batches of its partition were acknowledged when it was sent.
  void answered(Batch& batch, bool was_first, const wire::Outcome& outcome);
  [[nodiscard]] bool is_first(const Batch& batch) const;
  void truncate(const std::string& partition);

  World& world_;
  std::string topic_;
  Dice dice_;
  wire::ProducerBatch self_;  ///< its id is 0 while it has none
  std::size_t ids_used_ = 0;
  std::vector<std::uint64_t> ids_;
  std::deque<Batch> batches_;  ///< all, oldest first
  std::map<std::string, Partition> partitions_;
  bool is_retired_ = false;
};

}  // namespace weir::sim
