// When the subscribers of one net thread leave this node, and for which member
// (docs/design/reading.md#moving-subscribers). Runs on that net thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/ports/status.hpp"

namespace weir::broker {

/// HTTP addresses of other members.
using Destinations = std::vector<std::string>;

/// The other voters that are ready.
[[nodiscard]] Destinations ready_members(const NodeStatus& status);
/// The same. If there are none, the leader or any other member, as this node is going to stop.
[[nodiscard]] Destinations members_for_drain(const NodeStatus& status);

class Departures {
 public:
  using Clock = std::chrono::steady_clock;

  void set_destinations(Destinations members) { destinations_ = std::move(members); }
  /// Each in turn; empty if there is none.
  [[nodiscard]] std::string take_destination();

  void set_staleness(Staleness staleness, Clock::time_point now);
  /// Streams that have caught up may lack events.
  [[nodiscard]] bool is_stale() const { return staleness_ != Staleness::none; }
  /// Whether a stream that has caught up must leave now.
  [[nodiscard]] bool is_due(Clock::time_point opened_at, Clock::time_point now) const;

 private:
  Destinations destinations_;
  std::size_t taken_ = 0;
  Staleness staleness_ = Staleness::none;
  Clock::time_point since_;
};

}  // namespace weir::broker
