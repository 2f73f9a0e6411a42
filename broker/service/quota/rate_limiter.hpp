// Limits the events and bytes that each principal publishes on this node (docs/api/access.md#rate-limits).
//
// These are token buckets that hold a second's worth, or the principal's burst of events. A bucket is stored as the
// time at which it is full again, so a full one needs no row. Reads no clock. Can be used from any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "broker/service/access/rights.hpp"

namespace weir::broker {

class RateLimiter {
 public:
  using Clock = std::chrono::steady_clock;

  /// Of one request. The default is the least that a request costs.
  struct Cost {
    std::uint64_t events = 1;
    std::uint64_t bytes = 1;
  };

  /// How long it takes until the cost fits; zero if it does now. A cost above its capacity fits a full bucket.
  [[nodiscard]] Clock::duration wait(const Identity& principal, Cost cost, Clock::time_point now) const;
  /// Returns wait(), and charges the cost if that is zero.
  [[nodiscard]] Clock::duration take(const Identity& principal, Cost cost, Clock::time_point now);
  /// Charges the cost even if it does not fit.
  void charge(const Identity& principal, Cost cost, Clock::time_point now);

  /// Removes the rows of principals whose buckets are full.
  void forget_idle(Clock::time_point now);
  [[nodiscard]] std::size_t row_count() const;

 private:
  struct FullAt {
    Clock::time_point events;
    Clock::time_point bytes;
  };
  using Rows = std::map<std::string, FullAt, std::less<>>;

  [[nodiscard]] Clock::duration wait_locked(const Identity& principal, Cost cost, Clock::time_point now) const;
  void charge_locked(const Identity& principal, Cost cost, Clock::time_point now);
  void forget_locked(Clock::time_point now);

  mutable std::mutex mutex_;  ///< for all that follows
  /// By name. Only an admitted write adds one, which lasts until its buckets are full again.
  Rows rows_;
  std::multimap<Clock::time_point, Rows::iterator> reviews_;  ///< each row once, by the earliest time it can be idle
};

}  // namespace weir::broker
