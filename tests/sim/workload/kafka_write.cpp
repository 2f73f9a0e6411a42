#include "tests/sim/workload/kafka_write.hpp"

#include <utility>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kKafkaWriteTimeoutMs = 1'500;

}  // namespace

SimNode* draw_ready_node(World& world, Dice& dice) {
  SimNode& node = *world.nodes[dice.below(world.nodes.size())];
  return node.ready() ? &node : nullptr;
}

void write_checked(World& world, SimNode& node, broker::WriteRequest request, std::string text, OutcomeHandler done) {
  auto check = [&world, begun_at = world.checkers->model.applied_index(), text = std::move(text),
                done = std::move(done)](const wire::Outcome& outcome) {
    world.history.note(text, outcome.index());
    world.checkers->model.predictions().check(begun_at, text, outcome);
    if (done) { done(outcome); }
  };
  node.later(0, [&world, &node, request = std::move(request), check = std::move(check)]() mutable {
    node.node().write(std::move(request), kKafkaWriteTimeoutMs,
                      [&world, check = std::move(check)](const wire::Outcome& outcome) {
                        world.timeline.after(0, [check, outcome] { check(outcome); });
                      });
  });
}

void write_checked(World& world, SimNode& node, const wire::KafkaChange& change, OutcomeHandler done) {
  write_checked(world, node, change, text_of_request(change), std::move(done));
}

}  // namespace weir::sim
