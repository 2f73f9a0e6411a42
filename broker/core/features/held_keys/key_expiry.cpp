#include "broker/core/features/held_keys/key_expiry.hpp"

#include <algorithm>
#include <vector>

#include "broker/core/ports/held_key.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kTombstoneTimeoutMs = 5'000;
constexpr std::size_t kTombstonesAtOnce = 1024;
/// No heartbeat was stored while there was no leader. So a new one waits for one time to live, or this long.
constexpr std::uint64_t kHeartbeatGraceMs = 60'000;
/// Held keys cost one look-up each: about a millisecond.
constexpr std::size_t kHeldKeysAtOnce = 8192;
constexpr std::uint64_t kFullWalkEveryUs = 1'000'000;
/// Reports of ended timers only take memory, so a slow sweep will do.
constexpr std::size_t kReportsSweptPerTick = 64;
/// A shorter pause leaves time for reports within kHoldTtlMsMin.
constexpr std::uint64_t kLeaderPauseMs = 2'000;
/// Two rounds of reports, and time to learn of another leader.
constexpr std::uint64_t kAfterLeaderPauseUs = 2'500'000;

}  // namespace

void KeyExpiry::hear(const wire::HoldReport& report) {
  reports_.hear(report, state_.tables().key_timers, clock_.steady_us());
}

void KeyExpiry::reset() {
  open_since_us_.reset();
  next_ = {};
  is_writing_ = false;
  reports_ = {};
  after_held_ = {};
}

void KeyExpiry::tick() {
  const std::uint64_t now_us = clock_.steady_us();
  watch_for_pause(now_us);
  if (!replica_.leads() || !replica_.is_in_own_term(state_.applied_index())) { return; }
  if (!open_since_us_) { open_since_us_ = now_us; }
  reports_.sweep(state_.tables().key_timers, kReportsSweptPerTick);
  if (is_writing_ || state_.is_applying() || (state_.tables().key_timers.empty() && !is_behind())) { return; }
  if (settings_.is_retention_paused()) { return reset(); }
  wire::PublishBuilder builder = tombstones(now_us);
  if (builder.event_count() == 0) { return; }
  is_writing_ = true;
  write_(to_write_request(builder.finish().value()).value(), kTombstoneTimeoutMs,
         scope().guard([this](const wire::Outcome& outcome) {
           is_writing_ = false;
           // What refuses these, such as a full disk, has refused heartbeats too.
           const auto* const refused = std::get_if<wire::Refused>(&outcome);
           if (refused != nullptr && refused->kind != wire::RefusalKind::moved_on) { open_since_us_.reset(); }
         }));
}

/// A process that was stopped has heard no reports. It may not even lead any more, and would then forward its
/// tombstones to the new leader.
void KeyExpiry::watch_for_pause(std::uint64_t now_us) {
  constexpr std::uint64_t kTicksBetweenCallsMax = 10;
  const std::uint64_t gap_ms = (now_us - std::exchange(ticked_us_, now_us)) / 1000;
  if (gap_ms > kLeaderPauseMs + (kTicksBetweenCallsMax * tick_ms_)) { reports_due_us_ = now_us + kAfterLeaderPauseUs; }
}

KeyExpiry::Place KeyExpiry::take_start(std::uint64_t now_us) {
  if (is_behind()) { return std::exchange(next_, {}); }
  if (now_us >= next_full_walk_us_) {
    next_full_walk_us_ = now_us + kFullWalkEveryUs;
    after_held_ = {};
  }
  return after_held_;
}

bool KeyExpiry::is_in_grace(const KeyTimers::Timer& timer, std::uint64_t now_us) const {
  if (timer.ttl_ms >= kHoldTtlMsMin && now_us < reports_due_us_) { return true; }
  return (now_us - *open_since_us_) / 1000 < std::min(timer.ttl_ms, kHeartbeatGraceMs);
}

wire::PublishBuilder KeyExpiry::tombstones(std::uint64_t now_us) {
  const KeyTimers::Queue& queue = state_.tables().key_timers.queue();
  const std::uint64_t now_ms = log_time_.now(state_.time_ms(), clock_);
  const std::vector<TimeLeap> leaps = log_time_.leaps();
  wire::PublishBuilder builder;
  std::size_t held = 0;
  std::size_t others = 0;
  for (auto each = queue.lower_bound(take_start(now_us)); each != queue.end() && each->first.first <= now_ms; ++each) {
    if (held == kHeldKeysAtOnce || others == kTombstonesAtOnce) {
      next_ = each->first;
      break;
    }
    const auto& [key, timer] = *each->second;
    if (reports_.is_held(timer, now_us)) {
      ++held;
      after_held_ = {timer.due_ms(), timer.position.next()};
      continue;
    }
    ++others;
    if (is_in_grace(timer, now_us)) { continue; }
    if (now_ms - timer.stored_ms < age_in_log_time(timer.ttl_ms, leaps)) { continue; }
    builder.add({.topic = state_.topics()[key.first].name, .key = key.second, .content_type = wire::kTombstoneType});
    builder.take(timer.position);
  }
  visits_ += held + others;
  return builder;
}

}  // namespace weir::broker
