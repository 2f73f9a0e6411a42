// A node whose clock jumps, sleeps, or is wrong at the start (docs/design/state.md#clock-jumps).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class ClockJumps : public testing::Test {
 protected:
  static constexpr std::uint64_t kTodayMs = 1'800'000'000'000;
  static constexpr std::uint64_t kDayMs = 86'400'000;
  static constexpr std::uint64_t kHoldMs = FakeClock::kJumpHoldMs;
  static constexpr std::uint64_t kKeptMs = 30'000;

  ClockJumps() { start_at(kTodayMs); }
  void start_at(std::uint64_t wall_ms) {
    alone.clock.wall = wall_ms;
    alone.restart();
  }
  /// Returns its time.
  std::uint64_t publish(const std::string& body) {
    alone.publish({.events = {{.body = body}}});
    return alone.state().time_ms();
  }
  /// Of all events that a reader can see.
  std::string bodies() {
    std::string all;
    for (const std::string& line : alone.read({"**"})) {
      if (line.contains('|')) { all += line.substr(line.rfind('|') + 1); }
    }
    return all;
  }
  [[nodiscard]] ClockStatus status() const { return alone.node->status().warnings.clock; }
  [[nodiscard]] auto notices_of(const std::string& text) const {
    return std::ranges::count_if(alone.notices, [&text](const std::string& notice) { return notice.contains(text); });
  }

  PackedNode alone{[](NodeConfig& config) { config.retention.age_ms = kKeptMs; }};
};

TEST_F(ClockJumps, Fault017ThatAreTakenBackLeaveNoTrace) {
  const std::uint64_t began_ms = publish("a");
  alone.publish({.events = {{.body = "d", .due = due_after(3'000)}}});
  alone.clock.wall += kDayMs;
  EXPECT_EQ(publish("b"), began_ms) << "not even before the next tick";
  alone.pass_ms(2'000);
  EXPECT_EQ(publish("c"), began_ms + 2'000);
  EXPECT_EQ(status().jump_ms, kDayMs);
  EXPECT_THAT(jump_warning(status()), testing::HasSubstr("ahead by 1d: log time ignores that for another 8s"));
  alone.clock.wall -= kDayMs;
  alone.pass_ms(1'100);
  EXPECT_EQ(publish("e"), began_ms + 3'100);
  EXPECT_EQ(bodies(), "abcde");
  EXPECT_EQ(status().jump_ms + status().log_ahead_ms, 0U);
  EXPECT_EQ(notices_of("has jumped ahead"), 1);
  EXPECT_EQ(notices_of("follows this node's clock again"), 1);
}

TEST_F(ClockJumps, ThatLastAreFollowedAndRetentionStillKeepsEventsForTheirTime) {
  publish("a");
  alone.clock.wall += kDayMs;
  alone.pass_ms(kHoldMs + 100);
  EXPECT_EQ(publish("b"), alone.clock.wall);
  EXPECT_EQ(status().jump_ms, 0U);
  alone.pass_ms(kKeptMs - kHoldMs - 1'000);
  EXPECT_EQ(bodies(), "ab");
  alone.pass_ms(kHoldMs);
  EXPECT_EQ(bodies(), "b");
  alone.pass_ms(10'000);
  EXPECT_EQ(bodies(), "");
}

TEST_F(ClockJumps, BackSlowLogTimeDownUntilTheClockHasCaughtUp) {
  const std::uint64_t began_ms = publish("a");
  alone.clock.wall -= 8'000;
  alone.publish({.events = {{.body = "b", .due = due_after(1'000)}}});
  alone.pass_ms(1'900);
  EXPECT_EQ(bodies(), "a");
  alone.pass_ms(200);
  EXPECT_EQ(bodies(), "ab");
  EXPECT_EQ(publish("c"), began_ms + 1'050);
  EXPECT_THAT(log_ahead_warning(status()), testing::HasSubstr("ahead of this node's clock by 7s"));
  alone.pass_ms(14'000);
  EXPECT_EQ(publish("d"), alone.clock.wall);
  EXPECT_EQ(status().log_ahead_ms, 0U);
  EXPECT_EQ(notices_of("agrees with this node's clock again"), 1);
}

TEST_F(ClockJumps, AreNotWhatAMachineSeesAfterItWasSuspended) {
  publish("a");
  alone.clock.suspend_ms(kDayMs);
  alone.pass_ms(10);
  EXPECT_EQ(publish("b"), alone.clock.wall);
  alone.pass_ms(3'000);
  EXPECT_EQ(bodies(), "b");
  EXPECT_EQ(notices_of("clock"), 0);
}

TEST_F(ClockJumps, ThatCorrectAClockWhichStartedBehindTheLogAreFollowedAtOnce) {
  const std::uint64_t began_ms = publish("a");
  start_at(1'000);
  EXPECT_GT(status().log_ahead_ms, kDayMs);
  EXPECT_NEAR(static_cast<double>(publish("b") - began_ms), 500, 500);
  alone.clock.wall = kTodayMs + kDayMs;
  alone.pass_ms(10);
  EXPECT_EQ(publish("c"), alone.clock.wall);
  alone.pass_ms(3'000);
  EXPECT_EQ(bodies(), "abc") << "b was stored three seconds ago";
}

TEST_F(ClockJumps, ThatCorrectAClockWhichStartedAheadComeBeforeAnyDeletion) {
  publish("a");
  start_at(kTodayMs + kDayMs);
  EXPECT_EQ(publish("b"), alone.clock.wall);
  alone.pass_ms(kHoldMs / 2);
  alone.clock.wall -= kDayMs;
  alone.pass_ms(kHoldMs);
  EXPECT_EQ(bodies(), "ab");
  alone.restart();
  alone.pass_ms(kHoldMs + 2'000);
  EXPECT_EQ(bodies(), "ab") << "log time is still ahead";
  alone.pass_ms(2 * kKeptMs);
  EXPECT_EQ(bodies(), "") << "retention goes on, long before the clock has caught up";
}

TEST_F(ClockJumps, WithoutAnEntryMeanwhileLeaveNoTrace) {
  alone.clock.wall += kDayMs;
  alone.pass_ms(kHoldMs + 3'000);
  alone.clock.wall -= kDayMs;
  alone.pass_ms(10);
  EXPECT_EQ(publish("a"), alone.clock.wall);
}

TEST_F(ClockJumps, AreRuledOutSoonAfterALongDowntime) {
  publish("a");
  start_at(kTodayMs + kDayMs);
  alone.pass_ms(kHoldMs + 5'000);
  EXPECT_EQ(bodies(), "");
}

}  // namespace
}  // namespace weir::broker::test
