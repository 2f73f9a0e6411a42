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

std::string staleness_text(Staleness staleness, std::uint64_t lag_ms) {
  const std::string lag = values::show_rough_age(lag_ms);
  return staleness == Staleness::stale
             ? "stale: it may lack the events of the last " + lag + ", and gets none; check its disk and its links"
             : "lagging: it is up to " + lag + " behind; check its disk, its links and its load";
}

std::string snapshot_text(const raft::SnapshotProgress& progress) {
  const auto megabytes = [](std::uint64_t bytes) {
    const std::uint64_t tenths = (bytes + 50'000) / 100'000;
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
  };
  return "receiving a snapshot: " + megabytes(progress.offset) + " of " + megabytes(progress.size) + " MB";
}

std::string jump_warning(const ClockStatus& clock) {
  if (clock.jump_ms == 0) { return {}; }
  return "this node's clock has jumped ahead by " + values::show_rough_age(clock.jump_ms) +
         ": log time ignores that for another " + values::show_rough_age(clock.follows_in_ms) +
         "; correct the clock, or if it is right, wait";
}

std::string log_ahead_warning(const ClockStatus& clock) {
  if (clock.log_ahead_ms == 0) { return {}; }
  return "log time is ahead of this node's clock by " + values::show_rough_age(clock.log_ahead_ms) +
         ": correct the clock if it is wrong; otherwise, until the clocks have caught up, leases and delays last up to "
         "twice as long; to end a long lead, mirror to a new cluster";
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
