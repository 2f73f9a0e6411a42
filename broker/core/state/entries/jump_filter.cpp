#include "broker/core/state/entries/jump_filter.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace weir::broker {
namespace {

/// The start of 2025, before any log.
constexpr std::uint64_t kPastMs = 1'735'689'600'000;

[[nodiscard]] std::int64_t ms_between(std::uint64_t from_ms, std::uint64_t to_ms) {
  return static_cast<std::int64_t>(to_ms) - static_cast<std::int64_t>(from_ms);
}

[[nodiscard]] bool is_jump(std::int64_t step_ms) {
  return std::cmp_greater(std::abs(step_ms), kClockStepMsMax);
}

/// The clock was behind a time that has passed for certain, and the jump has brought it nearer to that.
[[nodiscard]] bool is_correction(std::uint64_t wall_ms, std::int64_t jump_ms, std::uint64_t log_ms) {
  const std::int64_t ahead_ms = ms_between(std::max(log_ms, kPastMs), wall_ms);
  return jump_ms > 0 && std::abs(ahead_ms) < std::abs(ahead_ms - jump_ms);
}

}  // namespace

void JumpFilter::add(const Sample& sample, std::uint64_t log_ms) {
  const Sample last = std::exchange(last_, sample).value_or(sample);
  const std::int64_t step_ms = ms_between(last.wall_ms + ((sample.uptime_us - last.uptime_us) / 1000), sample.wall_ms);
  if (is_jump(step_ms)) {
    // If each jump began the hold anew, a clock that is stepped every few minutes would never be followed.
    if (std::abs(step_ms) > std::abs(jump_ms_)) { follow_at_us_ = sample.uptime_us + hold_us_; }
    jump_ms_ += step_ms;
  }
  const bool has_lasted = sample.uptime_us >= follow_at_us_;
  if (!is_jump(jump_ms_) || has_lasted || is_correction(sample.wall_ms, jump_ms_, log_ms)) { jump_ms_ = 0; }
}

/// A jump since the last sample does not count until the next one has judged it.
std::uint64_t JumpFilter::filtered(std::uint64_t wall_ms, std::uint64_t steady_us) const {
  if (!last_) { return wall_ms; }
  if (last_->wall_ms == 0) { return 0; }
  const std::uint64_t expected_ms = last_->wall_ms + ((steady_us - last_->steady_us) / 1000);
  const std::uint64_t shown_ms = is_jump(ms_between(expected_ms, wall_ms)) ? expected_ms : wall_ms;
  return shown_ms - std::min(shown_ms, held_ms());
}

std::uint64_t JumpFilter::follows_in_ms() const {
  return last_ && jump_ms_ > 0 ? (follow_at_us_ - last_->uptime_us) / 1000 : 0;
}

}  // namespace weir::broker
