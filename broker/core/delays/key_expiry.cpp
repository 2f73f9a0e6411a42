#include "broker/core/delays/key_expiry.hpp"

#include <algorithm>
#include <vector>

namespace weir::broker {
namespace {

constexpr std::uint32_t kTombstoneTimeoutMs = 5'000;
constexpr std::size_t kTombstonesAtOnce = 1024;
/// No heartbeat was stored while there was no leader. So a new one waits for one time to live, or this long.
constexpr std::uint64_t kHeartbeatGraceMs = 60'000;

}  // namespace

void KeyExpiry::reset() {
  open_since_us_.reset();
  next_ = {};
  is_writing_ = false;
}

void KeyExpiry::tick() {
  if (!replica_.leads() || !replica_.is_in_own_term(state_.applied_index())) { return; }
  if (!open_since_us_) { open_since_us_ = clock_.steady_us(); }
  if (is_writing_ || state_.is_applying() || (state_.tables().key_timers.empty() && !is_behind())) { return; }
  if (settings_.is_retention_paused()) { return reset(); }
  wire::PublishBuilder builder = tombstones((clock_.steady_us() - *open_since_us_) / 1000);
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

wire::PublishBuilder KeyExpiry::tombstones(std::uint64_t open_ms) {
  const KeyTimers::Queue& queue = state_.tables().key_timers.queue();
  const std::uint64_t now_ms = log_time_.now(state_.time_ms(), clock_);
  const std::vector<TimeLeap> leaps = log_time_.leaps();
  wire::PublishBuilder builder;
  std::size_t looks = kTombstonesAtOnce;
  for (auto each = queue.lower_bound(std::exchange(next_, {})); each != queue.end() && each->first.first <= now_ms;
       ++each) {
    if (looks-- == 0) {
      next_ = each->first;
      break;
    }
    const auto& [key, timer] = *each->second;
    if (open_ms < std::min(timer.ttl_ms, kHeartbeatGraceMs)) { continue; }
    if (now_ms - timer.stored_ms < age_in_log_time(timer.ttl_ms, leaps)) { continue; }
    builder.add({.topic = state_.topics()[key.first].name, .key = key.second, .content_type = wire::kTombstoneType});
    builder.take(timer.position);
  }
  return builder;
}

}  // namespace weir::broker
