// A worker of a consumer group. It asks for a few events and commits them: in time or too late, in parts or whole, once
// or repeatedly, with a result or without. Some leases it renews, some it gives back, and some responses it never gets.
// Now and then it seeks, or changes the group's order. One thread.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/workload/call.hpp"
#include "tests/sim/world.hpp"
#include "wire/group.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

class Worker {
 public:
  Worker(World& world, Dice dice);
  void start() { go_on(dice_.between(0, 500)); }
  /// From now on it makes no mistakes and claims many events at a time, so that the group catches up.
  void heal() { is_healed_ = true; }
  /// Sends no further requests.
  void retire() { retired_ = true; }
  [[nodiscard]] bool idle() const { return retired_ && !call_.open(); }

 private:
  struct Held {
    std::uint64_t lease = 0;  ///< 0 = none
    std::uint64_t to = 0;
    std::uint64_t done_to = 0;  ///< committed up to here
    bool is_redelivery = false;
    bool has_results = false;  ///< each commit is part of a batch with a result
  };

  void go_on(std::uint64_t delay_ms);
  void attempt();
  void send(SimNode& node, const wire::GroupChange& change);
  [[nodiscard]] bool misbehaves(std::uint32_t one_of) { return !is_healed_ && dice_.chance(1, one_of); }
  /// Returns the next request to `node`.
  [[nodiscard]] wire::GroupChange draw(SimNode& node);
  [[nodiscard]] std::optional<wire::GroupChange> draw_put(const broker::Group& group, const broker::LocalState& state);
  [[nodiscard]] wire::GroupChange draw_want();
  [[nodiscard]] wire::GroupChange draw_for_lease();
  void answered(std::uint64_t number, const wire::GroupChange& asked, const wire::Outcome& outcome);
  void claimed(const wire::GroupChange& asked, const wire::GroupChanged& lease);
  /// Reads the beginning of a lease as a broker does for its worker, to see whether it gets a gap.
  void look_for_gap(SimNode& node, std::uint64_t lease, const wire::HandedOut& events);

  World& world_;
  Dice dice_;
  Call call_;
  bool wants_order_;  ///< it gives the group an order as soon as the feature level allows
  bool is_healed_ = false;
  bool retired_ = false;
  std::optional<wire::GroupChange> want_;  ///< repeated, with its claim id, until a response has brought a lease
  Held held_;
};

}  // namespace weir::sim
