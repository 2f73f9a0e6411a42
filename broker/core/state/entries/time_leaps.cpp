#include "broker/core/state/entries/time_leaps.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/entries/jump_filter.hpp"

namespace weir::broker {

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
    remember({.ms = sample.now_ms - expected_ms,
              .uptime_ms = sample.uptime_ms,
              .to_ms = sample.now_ms,
              .is_for_log = is_logging_});
  }
  const bool is_ahead = sample.now_ms > sample.clocks_ms + kClockStepMsMax;
  ahead_since_ms_ = is_ahead ? std::optional(ahead_since_ms_.value_or(sample.uptime_ms)) : std::nullopt;
}

void TimeLeaps::remember(const Seen& leap) {
  seen_.push_back(leap);
  if (seen_.size() > kLeapsMax) { seen_.erase(std::ranges::min_element(seen_, {}, &Seen::ms)); }
}

std::vector<TimeLeap> TimeLeaps::all() const {
  if (!last_) { return {}; }
  const Sample now = *last_;
  std::vector<TimeLeap> leaps;
  leaps.reserve(seen_.size());
  for (const Seen& leap : seen_) { leaps.push_back({.ms = leap.ms, .ago_ms = now.uptime_ms - leap.uptime_ms}); }
  // Nothing tells how far the clock of this start, or of an earlier one, has carried log time.
  if (grace_left_ms() > 0) { leaps.push_back({.ms = UINT64_MAX, .ago_ms = grace_ms_ - grace_left_ms()}); }
  return leaps;
}

std::optional<std::uint64_t> TimeLeaps::ahead_for_ms() const {
  return last_ && ahead_since_ms_ ? std::optional(last_->uptime_ms - *ahead_since_ms_) : std::nullopt;
}

void TimeLeaps::logged_to(std::uint64_t time_ms) {
  is_logging_ = true;
  std::erase_if(seen_, [time_ms](const Seen& leap) { return leap.is_for_log && leap.to_ms <= time_ms; });
}

std::uint64_t TimeLeaps::seen_after(std::uint64_t time_ms) const {
  std::uint64_t sum_ms = 0;
  for (const Seen& leap : seen_) { sum_ms += leap.to_ms > time_ms ? leap.ms : 0; }
  return sum_ms;
}

std::uint64_t TimeLeaps::lead_ms() const {
  return last_ && ahead_since_ms_ ? last_->now_ms - last_->clocks_ms : 0;
}

std::uint64_t TimeLeaps::grace_left_ms() const {
  const std::uint64_t running_ms = last_ ? last_->uptime_ms - started_ms_ : 0;
  return running_ms < grace_ms_ ? grace_ms_ - running_ms : 0;
}

}  // namespace weir::broker
