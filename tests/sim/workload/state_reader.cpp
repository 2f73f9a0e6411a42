#include "tests/sim/workload/state_reader.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/kafka_write.hpp"
#include "tests/sim/workload/key_clients.hpp"
#include "tests/sim/workload/request_maker.hpp"

namespace weir::sim {
namespace {

struct KeyInState {
  const ModelEvent* latest = nullptr;
  bool has_fallen_back = false;  ///< a later one was withdrawn
  bool has_moved_on = false;     ///< it has an event behind the baseline
};

}  // namespace

void StateReader::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(20, 400) * kMillisecond, [this] {
    if (SimNode* const node = draw_ready_node(world_, dice_)) {
      node->later(0, [this, node] { begin(*node); });
    }
    start();
  });
}

void StateReader::begin(SimNode& node) {
  const bool wants_keys = world_.features.has(Feature::compaction) && dice_.chance(1, 2);
  const auto load = std::make_shared<Load>(wants_keys ? kLateKeysTopic : kTopics[dice_.below(3)],
                                           node.node().state().applied_index());
  node.node().start_read(broker::selector_of(std::vector{load->topic}), broker::FromState{},
                         [this, &node, load](const auto& started) {
                           if (!started) { return; }
                           load->state = started->state;
                           read(node, load);
                         });
}

void StateReader::read(SimNode& node, const LoadPtr& load) {
  const auto take = [this, &node, load](const auto& batch) {
    if (!batch || batch->removed) { return; }
    const Position baseline = load->state.baseline.position;
    for (const broker::ReadEvent& event : batch->events) {
      if (event.position <= baseline) { load->positions[std::string(event.view().key)] = event.position.value; }
    }
    load->complete_at = std::max(load->complete_at, batch->complete_at);
    load->state = batch->next;
    const bool is_loaded = batch->up_to_date || batch->next.after >= baseline;
    node.later(dice_.between(100, 5'000),
               [this, &node, load, is_loaded] { is_loaded ? compare(*load) : read(node, load); });
  };
  node.read(broker::selector_of(std::vector{load->topic}), load->state, {.events_max = dice_.between(20, 500)}, take);
}

void StateReader::compare(const Load& load) {
  const std::uint64_t baseline = load.state.baseline.position.value;
  std::map<std::string_view, KeyInState> keys;
  for (const ModelEvent& event : world_.checkers->model.events()) {
    if (topic_in(event.topic) != load.topic) { continue; }
    KeyInState& key = keys[event.key];
    if (event.position > baseline) {
      key.has_moved_on = true;
    } else {
      key.has_fallen_back = event.is_undone && event.is_gone(load.begun_at);
      if (!key.has_fallen_back) { key.latest = &event; }
    }
  }
  for (const auto& [name, key] : keys) {
    const auto row = load.positions.find(std::string(name));
    const std::uint64_t has = row == load.positions.end() ? 0 : row->second;
    const bool may_be_missing = key.has_moved_on && load.complete_at.value > baseline;
    if (key.latest == nullptr || key.latest->removed_by || (has == 0 && may_be_missing)) { continue; }
    world_.history.coverage.restored_values += key.has_fallen_back ? 1 : 0;
    if (has != (key.latest->is_tombstone ? 0 : key.latest->position)) {
      return world_.checkers->verdict.fail("the state of " + load.topic + " has position " + std::to_string(has) +
                                           " for a key whose latest event is at " +
                                           std::to_string(key.latest->position));
    }
  }
}

}  // namespace weir::sim
