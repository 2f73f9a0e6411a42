// A client that publishes delayed events, retries them with and without a delay, cancels them and schedules them anew.
// It compares each response with the model. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/workload/request.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Scheduler {
 public:
  Scheduler(World& world, Dice dice);

  /// Goes on while there are faults.
  void start();

 private:
  struct Sent {
    RequestEvent event;
    std::optional<std::uint64_t> delay_ms = {};
    std::optional<std::uint64_t> at_ms = {};  ///< if neither is given, the event is not delayed
  };

  [[nodiscard]] const RequestEvent& recent();
  [[nodiscard]] Sent draw_event(SimNode& node);
  void publish(SimNode& node);
  void cancel(SimNode& node);
  void published(const std::vector<Sent>& all, const wire::Outcome& outcome);
  void check_published(const Sent& sent, const wire::EventResult& result);
  void check_cancelled(const RequestEvent& event, raft::Index begun_at);

  World& world_;
  Dice dice_;
  std::uint32_t delay_max_ms_;
  std::uint64_t last_number_ = 0;
  std::vector<RequestEvent> with_ids_;  ///< oldest first
};

}  // namespace weir::sim
