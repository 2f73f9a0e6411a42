// The buckets of rate limits, on a clock that the tests set (docs/api/access.md#rate-limits).
#include "broker/service/quota/rate_limiter.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace weir::broker {
namespace {

class RateLimiterTest : public testing::Test {
 protected:
  static RateLimiter::Clock::time_point at(std::int64_t ms) {
    return RateLimiter::Clock::time_point(std::chrono::milliseconds(ms));
  }
  /// Returns the wait in ms. Everybody may publish 20 events and 1,000 bytes a second.
  std::int64_t take(std::string name, RateLimiter::Cost cost, std::int64_t now_ms) {
    const Identity principal{
        .name = std::move(name), .digest = {}, .grants = {}, .rate = {.events_per_s = 20, .bytes_per_s = 1000}};
    return std::chrono::ceil<std::chrono::milliseconds>(limiter.take(principal, cost, at(now_ms))).count();
  }
  RateLimiter limiter;
};

TEST_F(RateLimiterTest, TheBurstIsASecondsWorthHoweverLongThePause) {
  for (const std::int64_t now_ms : {0, 60'000}) {
    for (int i = 0; i < 20; ++i) { EXPECT_EQ(take("ann", {}, now_ms), 0); }
    EXPECT_EQ(take("ann", {}, now_ms), 50);
    EXPECT_EQ(take("bob", {}, now_ms), 0);
  }
}

TEST_F(RateLimiterTest, ARefusalTakesFromNeitherBucket) {
  EXPECT_EQ(take("ann", {.events = 1, .bytes = 900}, 0), 0);
  EXPECT_EQ(take("ann", {.events = 19, .bytes = 200}, 0), 100);
  EXPECT_EQ(take("ann", {.events = 20, .bytes = 100}, 0), 50);
  EXPECT_EQ(take("ann", {.events = 19, .bytes = 100}, 0), 0);
}

TEST_F(RateLimiterTest, ALargerBatchNeedsAFullBucketAndLeavesADebt) {
  EXPECT_EQ(take("ann", {}, 0), 0);
  EXPECT_EQ(take("ann", {.events = 100}, 0), 50);
  EXPECT_EQ(take("ann", {.events = 100}, 50), 0);
  EXPECT_EQ(take("ann", {}, 50), 4050);
  EXPECT_EQ(take("ann", {}, 4100), 0);
}

TEST_F(RateLimiterTest, ACappedBurstReplacesTheSecondsWorth) {
  for (const std::uint64_t burst : {5U, 100U}) {
    const Identity principal{
        .name = std::to_string(burst), .digest = {}, .grants = {}, .rate = {.events_per_s = 20}, .burst = burst};
    for (std::uint64_t i = 0; i < burst; ++i) { EXPECT_EQ(limiter.take(principal, {}, at(0)).count(), 0); }
    EXPECT_EQ(limiter.take(principal, {}, at(0)), std::chrono::milliseconds(50));
  }
}

TEST_F(RateLimiterTest, OnlyPrincipalsInDebtKeepARow) {
  for (int i = 0; i < 1000; ++i) { EXPECT_EQ(take(std::to_string(i), {}, 0), 0); }
  EXPECT_EQ(take("7", {.events = 19}, 0), 0);
  limiter.forget_idle(at(999));
  EXPECT_EQ(limiter.row_count(), 1U);
  limiter.forget_idle(at(1000));
  EXPECT_EQ(limiter.row_count(), 0U);
}

TEST_F(RateLimiterTest, ThreadsShareABucket) {
  std::atomic<int> admitted = 0;
  std::vector<std::jthread> threads(4);
  for (std::jthread& one : threads) {
    one = std::jthread([this, &admitted] {
      for (int i = 0; i < 1000; ++i) { admitted += take("ann", {}, 0) == 0 ? 1 : 0; }
    });
  }
  threads.clear();
  EXPECT_EQ(admitted.load(), 20);
}

}  // namespace
}  // namespace weir::broker
