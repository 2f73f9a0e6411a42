#include "broker/core/state/entries/time_leaps.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/core/state/entries/jump_filter.hpp"

namespace weir::broker {
namespace {

/// Of more leaps, the smallest is forgotten.
constexpr std::size_t kLeapsSeenMax = 64;

}  // namespace

std::uint64_t age_in_log_time(std::uint64_t age_ms, std::span<const TimeLeap> leaps) {
  std::uint64_t sum_ms = age_ms;
  for (const TimeLeap& leap : leaps) {
    if (leap.ago_ms < age_ms) { sum_ms += std::min(leap.ms, UINT64_MAX - sum_ms); }
  }
  return sum_ms;
}

void TimeLeaps::add(const Sample& sample) {
  if (!last_) { started_ms_ = sample.uptime_ms; }
  const Sample last = std::exchange(last_, sample).value_or(sample);
  const std::uint64_t expected_ms = last.now_ms + (sample.uptime_ms - last.uptime_ms);
  if (sample.now_ms > expected_ms + kClockStepMsMax) {
    remember({.ms = sample.now_ms - expected_ms, .uptime_ms = sample.uptime_ms});
  }
  const bool is_ahead = sample.now_ms > sample.clocks_ms + kClockStepMsMax;
  ahead_since_ms_ = is_ahead ? std::optional(ahead_since_ms_.value_or(sample.uptime_ms)) : std::nullopt;
}

void TimeLeaps::remember(const Seen& leap) {
  seen_.push_back(leap);
  if (seen_.size() > kLeapsSeenMax) { seen_.erase(std::ranges::min_element(seen_, {}, &Seen::ms)); }
}

std::vector<TimeLeap> TimeLeaps::all() const {
  if (!last_) { return {}; }
  const Sample now = *last_;
  std::vector<TimeLeap> leaps;
  leaps.reserve(seen_.size());
  for (const Seen& leap : seen_) { leaps.push_back({.ms = leap.ms, .ago_ms = now.uptime_ms - leap.uptime_ms}); }
  // Log time that is ahead of the clocks has leapt, perhaps before this node started.
  if (ahead_since_ms_) {
    leaps.push_back({.ms = now.now_ms - now.clocks_ms, .ago_ms = now.uptime_ms - *ahead_since_ms_});
  }
  // Nothing tells how far the clock of this start, or of an earlier one, has carried log time.
  const std::uint64_t running_ms = now.uptime_ms - started_ms_;
  if (running_ms < grace_ms_) { leaps.push_back({.ms = UINT64_MAX, .ago_ms = running_ms}); }
  return leaps;
}

}  // namespace weir::broker
