#include "tests/sim/checkers/clock_checker.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

/// Log time stands still if so many entries with events have the same time, and take so long to be committed.
constexpr std::size_t kStillEntries = 50;
constexpr std::uint64_t kStillUs = 5 * kSecond;
/// If a clock is wrong by more than this for good, a node may take a glitch for its correction.
constexpr std::int64_t kMisleadingErrorMs = 600'000;
/// More than smaller errors and steady clocks at twice the speed add up to, and less than any glitch.
constexpr std::uint64_t kLeadMsMax = 3'600'000;
static_assert(kLeadMsMax < kGlitchMsMin);

}  // namespace

void ClockChecker::started(SimNode& node) {
  has_started_in_glitch_ = has_started_in_glitch_ || node.clock().has_glitch();
}

void ClockChecker::committed(const raft::Entry& entry, std::uint64_t time_ms) {
  const std::uint64_t now_us = world_.timeline.now_us();
  if (std::exchange(time_ms_, time_ms) != time_ms) {
    reached_us_ = now_us;
    entries_since_ = 0;
    check_lead(time_ms);
  } else if (entry.command == raft::Command::publish && ++entries_since_ >= kStillEntries &&
             now_us > reached_us_ + kStillUs) {
    verdict_.fail("log time stands still at " + std::to_string(time_ms) + ", so no lease expires and no delay ends");
  }
}

void ClockChecker::check_lead(std::uint64_t time_ms) {
  const std::uint64_t true_ms = kWallStartMs + (world_.timeline.now_us() / kMillisecond);
  const auto misleads = [](const auto& node) { return node->clock().lasting_error_max_ms() > kMisleadingErrorMs; };
  if (time_ms <= true_ms + kLeadMsMax || has_started_in_glitch_ || std::ranges::any_of(world_.nodes, misleads)) {
    return;
  }
  verdict_.fail("log time has followed a short jump of the clocks by " + std::to_string(time_ms - true_ms) +
                " ms, so retention deletes early, and leases and delays end early");
}

}  // namespace weir::sim
