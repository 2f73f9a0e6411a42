#include "broker/service/quota/rate_limiter.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::chrono::nanoseconds kRateBurst = std::chrono::seconds(1);

/// A request has less than 2^33 bytes, even with its topic counted for each event, so this does not overflow.
std::chrono::nanoseconds refill_time(std::uint64_t amount, std::uint64_t per_s) {
  constexpr std::uint64_t kNanoseconds = std::nano::den;
  return std::chrono::nanoseconds(per_s == 0 ? 0 : static_cast<std::int64_t>(amount * kNanoseconds / per_s));
}

/// Zero or less if the amount fits into a bucket that holds `burst`, or a second's worth if that is 0.
std::chrono::nanoseconds time_until_fit(std::chrono::nanoseconds until_full, std::uint64_t amount, std::uint64_t per_s,
                                        std::uint64_t burst) {
  if (per_s == 0) { return {}; }
  const std::chrono::nanoseconds capacity = burst == 0 ? kRateBurst : refill_time(burst, per_s);
  return until_full + std::min(refill_time(amount, per_s), capacity) - capacity;
}

}  // namespace

RateLimiter::Clock::duration RateLimiter::wait(const Identity& principal, Cost cost, Clock::time_point now) const {
  const std::scoped_lock lock(mutex_);
  return wait_locked(principal, cost, now);
}

RateLimiter::Clock::duration RateLimiter::take(const Identity& principal, Cost cost, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  const Clock::duration left = wait_locked(principal, cost, now);
  if (left == Clock::duration::zero()) { charge_locked(principal, cost, now); }
  return left;
}

void RateLimiter::charge(const Identity& principal, Cost cost, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  charge_locked(principal, cost, now);
}

void RateLimiter::forget_idle(Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  forget_locked(now);
}

std::size_t RateLimiter::row_count() const {
  const std::scoped_lock lock(mutex_);
  return rows_.size();
}

RateLimiter::Clock::duration RateLimiter::wait_locked(const Identity& principal, Cost cost,
                                                      Clock::time_point now) const {
  const auto row = rows_.find(principal.name);
  if (row == rows_.end()) { return {}; }
  return std::max({time_until_fit(row->second.events - now, cost.events, principal.rate.events_per_s, principal.burst),
                   time_until_fit(row->second.bytes - now, cost.bytes, principal.rate.bytes_per_s, 0),
                   std::chrono::nanoseconds::zero()});
}

void RateLimiter::charge_locked(const Identity& principal, Cost cost, Clock::time_point now) {
  forget_locked(now);
  const auto [row, is_new] = rows_.try_emplace(principal.name, FullAt{.events = now, .bytes = now});
  FullAt& full = row->second;
  full.events = std::max(full.events, now) + refill_time(cost.events, principal.rate.events_per_s);
  full.bytes = std::max(full.bytes, now) + refill_time(cost.bytes, principal.rate.bytes_per_s);
  if (is_new) { reviews_.emplace(std::max(full.events, full.bytes), row); }
}

void RateLimiter::forget_locked(Clock::time_point now) {
  while (!reviews_.empty() && reviews_.begin()->first <= now) {
    const auto row = reviews_.begin()->second;
    reviews_.erase(reviews_.begin());
    const Clock::time_point idle_at = std::max(row->second.events, row->second.bytes);
    if (idle_at <= now) {
      rows_.erase(row);
    } else {
      reviews_.emplace(idle_at, row);
    }
  }
}

}  // namespace weir::broker
