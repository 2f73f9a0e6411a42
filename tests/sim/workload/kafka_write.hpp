// How Kafka's clients write: through any node, and with each outcome compared with the model's. One thread.
#pragma once

#include <functional>
#include <string>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

using OutcomeHandler = std::function<void(const wire::Outcome&)>;

/// Null if the node that was drawn is not ready.
[[nodiscard]] SimNode* draw_ready_node(World& world, Dice& dice);

/// `text` is that of the request in Predictions. `done` runs once the model has what the response speaks of, and never
/// if the node dies first.
void write_checked(World& world, SimNode& node, broker::WriteRequest request, std::string text, OutcomeHandler done);
void write_checked(World& world, SimNode& node, const wire::KafkaChange& change, OutcomeHandler done = nullptr);

}  // namespace weir::sim
