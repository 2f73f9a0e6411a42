// A client that removes events from all topics of a run, by every selector, with the steps of DELETE /v1/events. It
// makes dry runs, repeats itself, is slow between search and write, and asks for purges. It also publishes events with
// sources and subjects, and replays dead letters. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "tests/sim/checkers/removal_checker.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Remover {
 public:
  Remover(World& world, Dice dice);

  /// Goes on while there are faults.
  void start();

 private:
  using JobPtr = std::shared_ptr<Removal>;

  void publish();
  void replay();
  [[nodiscard]] const ModelEvent& draw_target();
  [[nodiscard]] JobPtr draw_job(const ModelEvent& target);
  void draw_filter(broker::RemovalQuery& query, const ModelEvent& target);
  /// Runs the task on any node that is ready, or never.
  void at_some_node(std::uint32_t delay_ms, std::function<void(SimNode&)> task);
  void plan(const JobPtr& job);
  void planned(const JobPtr& job, const broker::PlannedRemoval& plan);
  /// Turns the topic's compaction on first.
  void overtake(const JobPtr& job, const broker::RemovalPlan& plan);
  void write(const JobPtr& job, const broker::RemovalPlan& plan);
  void next_page(const JobPtr& job, const std::optional<broker::RemovalCursor>& rest);
  void purge();

  World& world_;
  Dice dice_;
  std::uint32_t pause_max_ms_;
  bool purges_;
  std::uint64_t last_target_ = 0;
  std::uint64_t published_ = 0;
};

}  // namespace weir::sim
