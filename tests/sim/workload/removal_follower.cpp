#include "tests/sim/workload/removal_follower.hpp"

#include <array>
#include <utility>
#include <vector>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/kafka_write.hpp"
#include "tests/sim/workload/key_clients.hpp"

namespace weir::sim {

RemovalFollower::RemovalFollower(World& world, Dice dice) : world_(world), dice_(dice) {
  constexpr std::array kFollowed{"**", "**", "a/*", "b"};
  selector_ = broker::selector_of({kFollowed.at(dice_.below(kFollowed.size()))});
}

void RemovalFollower::start() {
  if (is_done_) { return; }
  world_.timeline.after(dice_.between(20, dice_.chance(1, 10) ? 5'000 : 400) * kMillisecond, [this] {
    if (SimNode* const node = draw_ready_node(world_, dice_)) {
      node->later(0, [this, node, connection = ++connection_] { open(*node, connection); });
    }
    start();
  });
}

void RemovalFollower::open(SimNode& node, std::uint64_t connection) {
  broker::From from = broker::FromEarliest{};
  if (state_.told) {
    // As in the text of a cursor.
    from = broker::FromCursor{.epoch = node.node().status().epoch,
                              .position = state_.after,
                              .known_losses = state_.known_losses,
                              .baseline = state_.baseline,
                              .told = state_.after <= state_.told->at ? state_.told->number : 0};
  }
  node.node().start_read(selector_, from, [this, &node, connection](const auto& started) {
    if (!started || connection != connection_) { return; }
    state_ = started->state;
    state_.told = started->told;
    read(node, connection);
  });
}

void RemovalFollower::read(SimNode& node, std::uint64_t connection) {
  node.read(selector_, state_, {.events_max = dice_.between(5, 200)}, [this, &node, connection](auto batch) {
    if (!batch) { return; }
    const auto recorded_from = node.node().state().level_since(wire::Level::retractions);
    // In a later step, when the model has what this one has committed.
    node.later(dice_.between(100, 2'000), [this, &node, connection, recorded_from, got = *std::move(batch)] {
      if (connection != connection_) { return; }
      take(got);
      if (!got.up_to_date) { return read(node, connection); }
      is_done_ = world_.timeline.now_us() >= world_.settings.whole_us;
      if (recorded_from && (is_done_ || dice_.chance(1, 4))) { compare(got.read_at, *recorded_from); }
    });
  });
}

void RemovalFollower::take(const broker::ReadBatch& batch) {
  for (const broker::Retraction& retraction : batch.retractions) { drop(retraction, batch.read_at); }
  if (batch.removed && batch.removed->last.cause == broker::LossCause::removals) { held_.clear(); }
  for (const broker::ReadEvent& event : batch.events) { held_.insert(event.position.value); }
  const std::vector<ModelEvent>& events = world_.checkers->model.events();
  for (std::uint64_t position = state_.after.value + 1; position <= batch.next.after.value; ++position) {
    const ModelEvent& event = events.at(position - 1);
    if (selector_.matches(event.topic) && event.is_retained(batch.read_at) && !held_.contains(position)) {
      fail("has missed position " + std::to_string(position));
    }
  }
  state_ = batch.next;
}

void RemovalFollower::drop(const broker::Retraction& retraction, raft::Index read_at) {
  if (retraction.mark.number <= std::exchange(last_record_, retraction.mark.number)) {
    fail("is told of a removal twice, or out of order");
  }
  const std::vector<ModelEvent>& events = world_.checkers->model.events();
  std::vector<std::uint64_t> positions = retraction.positions;
  if (retraction.kind != broker::Retraction::Kind::events) {
    for (const std::uint64_t position : held_) {
      if (topic_in(events.at(position - 1).topic) == retraction.topic) { positions.push_back(position); }
    }
  }
  for (const std::uint64_t position : positions) {
    if (!events.at(position - 1).is_gone(read_at)) { fail("is told to drop position " + std::to_string(position)); }
    world_.history.coverage.retractions_followed += held_.erase(position);
  }
}

void RemovalFollower::compare(raft::Index read_at, raft::Index recorded_from) {
  for (const std::uint64_t position : held_) {
    const ModelEvent& event = world_.checkers->model.events().at(position - 1);
    if (event.is_withdrawn && event.is_gone(read_at) && !event.is_gone(recorded_from)) {
      return fail("keeps position " + std::to_string(position) + ", which was removed");
    }
  }
}

void RemovalFollower::fail(const std::string& what) {
  world_.checkers->verdict.fail("a reader that follows the removals of " + selector_.text() + what);
}

}  // namespace weir::sim
