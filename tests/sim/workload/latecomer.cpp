#include "tests/sim/workload/latecomer.hpp"

#include <utility>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {

Latecomer::Latecomer(World& world, broker::Selector selector, Dice dice)
    : world_(world), selector_(std::move(selector)), dice_(dice) {}

void Latecomer::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(5, 300) * kMillisecond, [this] {
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.ready()) {
      node.later(0, [this, &node] {
        ++attempt_;
        awareness_ && !dice_.chance(1, 30) ? resume(node) : begin(node);
      });
    }
    start();
  });
}

/// Below Level::dated_losses, cursors promise less.
void Latecomer::begin(SimNode& node) {
  awareness_.reset();
  if (!node.node().state().dates_losses()) { return; }
  broker::From from = broker::FromEarliest{};
  if (dice_.chance(1, 4)) { from = broker::FromLast{dice_.between(1, 500)}; }
  const raft::Index asked_at = node.node().state().applied_index();
  node.node().start_read(selector_, from, [this, &node, asked_at, attempt = attempt_](const auto& started) {
    if (!started || attempt != attempt_) { return; }
    awareness_ = std::make_shared<ReadChecker::Awareness>();
    awareness_->began_by = node.node().state().applied_index();
    awareness_->informed_to = asked_at;
    state_ = started->state;
    read(node, state_);
  });
}

void Latecomer::resume(SimNode& node) {
  if (!node.node().state().dates_losses()) { return; }
  if (dice_.chance(1, 20)) {
    // It has kept the cursor of an event, and had not asked for full ones.
    state_.known_losses = {};
    awareness_->informed_to = {};
  }
  const broker::FromCursor from{.epoch = node.node().status().epoch,
                                .position = state_.after,
                                .known_losses = state_.known_losses,
                                .baseline = state_.baseline};
  node.node().start_read(selector_, from, [this, &node, attempt = attempt_](const auto& started) {
    if (started && attempt == attempt_) { read(node, started->state); }
  });
}

void Latecomer::read(SimNode& node, const broker::ReadState& from) {
  const auto take = [this, &node, from, attempt = attempt_](const auto& batch) {
    if (!batch || attempt != attempt_) { return; }
    world_.checkers->readers.read("that comes late", selector_, from, *batch, node.node().state().applied_index(),
                                  awareness_);
    world_.history.coverage.gaps_told += batch->removed ? 1U : 0U;
    state_ = batch->next;
    // It may stop in the middle of a page, and keep the cursor of that event.
    if (!batch->events.empty() && dice_.chance(1, 3)) {
      state_.after = batch->events[dice_.below(batch->events.size())].position;
    }
  };
  node.read(selector_, from, {.events_max = 1 + dice_.below(10)}, take);
}

}  // namespace weir::sim
