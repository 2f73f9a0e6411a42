#include "broker/core/state/entries/log_time.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// A peer's clock is ignored if it was not heard of for this long. In ten minutes, a steady clock drifts less than a
/// wall clock may be adjusted.
constexpr std::uint64_t kStampLifeUs = 600'000'000;
/// How long a millisecond takes while log time is ahead. Leases then last twice as long, and a lead of an hour is gone
/// after two.
constexpr std::uint64_t kSlowMillisecondUs = 2'000;

}  // namespace

void LogTime::watch(const Clock& clock) {
  const JumpFilter::Sample sample{
      .wall_ms = clock.wall_ms(), .steady_us = clock.steady_us(), .uptime_us = clock.uptime_us()};
  own_clock_.add(sample, latest_ms_);
  const std::uint64_t clocks_ms = median(sample.wall_ms, sample.steady_us);
  const std::uint64_t now_ms = std::max(clocks_ms, slowest(sample.steady_us));
  leaps_.add({.uptime_ms = sample.uptime_us / 1000, .now_ms = now_ms, .clocks_ms = clocks_ms});
  // A follower knows only two clocks. If the leader's is behind, so is their median, and nothing is wrong here.
  const std::uint64_t own_ms = own_clock_.filtered(sample.wall_ms, sample.steady_us);
  const std::uint64_t ahead_ms = now_ms - std::min(now_ms, std::max(clocks_ms, own_ms));
  has_known_time_ = has_known_time_ || clocks_ms != 0;
  status_ = {.jump_ms = own_clock_.held_ms(),
             .follows_in_ms = own_clock_.follows_in_ms(),
             .log_ahead_ms = has_known_time_ && ahead_ms > kClockStepMsMax ? ahead_ms : 0,
             .is_unset = !has_known_time_};
}

void LogTime::observe(raft::NodeId peer, std::uint64_t wall_ms, std::uint64_t steady_us) {
  if (wall_ms != 0 && wall_ms < kNumberLimit) { peers_[peer] = {.wall_ms = wall_ms, .steady_us = steady_us}; }
}

void LogTime::at_least(std::uint64_t time_ms, std::uint64_t steady_us) {
  if (time_ms <= latest_ms_) { return; }
  slow_from_ = Stamp{.wall_ms = time_ms, .steady_us = steady_us};
  latest_ms_ = time_ms;
}

std::uint64_t LogTime::next(std::uint64_t own_wall_ms, std::uint64_t steady_us) {
  const std::uint64_t clocks_ms = median(own_wall_ms, steady_us);
  if (clocks_ms >= slowest(steady_us)) { slow_from_ = Stamp{.wall_ms = clocks_ms, .steady_us = steady_us}; }
  latest_ms_ = std::max(latest_ms_, slowest(steady_us));
  return latest_ms_;
}

std::uint64_t LogTime::now(std::uint64_t own_wall_ms, std::uint64_t steady_us) const {
  return std::max(slowest(steady_us), median(own_wall_ms, steady_us));
}

std::uint64_t LogTime::now(std::uint64_t applied_ms, const Clock& clock) const {
  return std::max(applied_ms, now(clock.wall_ms(), clock.steady_us()));
}

std::uint64_t LogTime::own_clock_ms(const Clock& clock) const {
  return own_clock_.filtered(clock.wall_ms(), clock.steady_us());
}

std::optional<std::uint64_t> LogTime::cluster_ms(const Clock& clock) const {
  const std::uint64_t steady_us = clock.steady_us();
  const auto is_heard = [steady_us](const auto& peer) { return advanced(peer.second, steady_us).has_value(); };
  if (const auto leader = peers_.find(leader_); leader != peers_.end() && is_heard(*leader)) {
    return advanced(leader->second, steady_us);
  }
  if (std::ranges::none_of(peers_, is_heard)) { return std::nullopt; }
  // An even number of clocks has two in the middle. The one that is nearer to log time decides.
  const std::vector<std::uint64_t> known = clocks(clock.wall_ms(), steady_us);
  const std::uint64_t lower_ms = known[(known.size() - 1) / 2];
  const std::uint64_t upper_ms = known[known.size() / 2];
  return slowest(steady_us) > lower_ms + ((upper_ms - lower_ms) / 2) ? upper_ms : lower_ms;
}

std::uint64_t LogTime::slowest(std::uint64_t steady_us) const {
  return slow_from_ ? slow_from_->wall_ms + ((steady_us - slow_from_->steady_us) / kSlowMillisecondUs) : 0;
}

std::optional<std::uint64_t> LogTime::advanced(const Stamp& stamp, std::uint64_t steady_us) {
  const std::uint64_t age_us = steady_us - stamp.steady_us;
  return age_us < kStampLifeUs ? std::optional(stamp.wall_ms + (age_us / 1000)) : std::nullopt;
}

std::vector<std::uint64_t> LogTime::clocks(std::uint64_t own_wall_ms, std::uint64_t steady_us) const {
  std::vector<std::uint64_t> known;
  known.reserve(1 + peers_.size());
  if (const std::uint64_t own_ms = own_clock_.filtered(own_wall_ms, steady_us); own_ms != 0) {
    known.push_back(own_ms);
  }
  for (const auto& [peer, stamp] : peers_) {
    if (const auto ms = advanced(stamp, steady_us)) { known.push_back(*ms); }
  }
  std::ranges::sort(known);
  return known;
}

/// Of an even number of clocks, this takes the lower one in the middle. If one of two clocks is wrong, it cannot push
/// time ahead for good.
std::uint64_t LogTime::median(std::uint64_t own_wall_ms, std::uint64_t steady_us) const {
  const std::vector<std::uint64_t> known = clocks(own_wall_ms, steady_us);
  return known.empty() ? 0 : known[(known.size() - 1) / 2];
}

}  // namespace weir::broker
