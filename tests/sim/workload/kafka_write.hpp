// How Kafka's clients write: through any node, and with each outcome compared with the model's. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/core/ports/write_job.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/workload/request.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

inline constexpr std::uint32_t kKafkaWriteTimeoutMs = 1'500;

using OutcomeHandler = std::function<void(const wire::Outcome&)>;

/// Null if the node that was drawn is not ready.
[[nodiscard]] SimNode* draw_ready_node(World& world, Dice& dice);

/// `done` runs once the model has what the response speaks of, and never if the node dies first.
void write_checked(World& world, SimNode& node, const wire::KafkaChange& change, OutcomeHandler done = nullptr);

/// A connection to the Kafka port of one process.
struct KafkaConnection {
  explicit KafkaConnection(SimNode& to);

  [[nodiscard]] bool is_up() const;
  /// The port closes a connection once its node has failed to reach a leader.
  void note(const wire::Outcome& outcome);

  SimNode* node;
  std::uint64_t boot;
  broker::SharedPipeline pipeline = std::make_shared<broker::Pipeline>();
  bool is_closing = false;
};
/// Mostly to the leader, as Metadata says. Empty if the node that was drawn is not ready.
[[nodiscard]] std::optional<KafkaConnection> draw_connection(World& world, Dice& dice);

[[nodiscard]] wire::PublishView record_batch(const wire::ProducerBatch& producer, const std::string& partition,
                                             std::span<const RequestEvent> records);
/// Like write_checked(), for a record batch, staged or not. Requires that the connection is up.
void produce_checked(World& world, const KafkaConnection& connection, wire::PublishView batch, std::uint32_t timeout_ms,
                     OutcomeHandler done);

}  // namespace weir::sim
