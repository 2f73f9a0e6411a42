#include "broker/core/ports/status.hpp"

#include "values/quantity.hpp"

namespace weir::broker {

std::string_view to_string(Phase phase) {
  switch (phase) {
    case Phase::forming:
      return "forming";
    case Phase::waiting:
      return "waiting";
    case Phase::running:
      return "running";
    case Phase::draining:
      return "draining";
    case Phase::failed:
      return "failed";
  }
  return "unknown";
}

std::string jump_warning(const ClockStatus& clock) {
  if (clock.jump_ms == 0) { return {}; }
  return "this node's clock has jumped ahead by " + values::show_rough_age(clock.jump_ms) +
         ": log time ignores that for another " + values::show_rough_age(clock.follows_in_ms) +
         "; correct the clock, or if it is right, wait or restart the node";
}

std::string log_ahead_warning(const ClockStatus& clock) {
  if (clock.log_ahead_ms == 0) { return {}; }
  return "log time is ahead of this node's clock by " + values::show_rough_age(clock.log_ahead_ms) +
         ": correct the clock if it is wrong; otherwise, until the clocks have caught up, leases and delays last twice "
         "as long, and events with deliver_at come early";
}

std::string_view to_string(EntryState state) {
  switch (state) {
    case EntryState::uncommitted:
      return "uncommitted";
    case EntryState::committed:
      return "committed";
    case EntryState::applied:
      return "applied";
  }
  return "unknown";
}

}  // namespace weir::broker
