#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/tables/leap_table.hpp"

#include <gtest/gtest.h>

#include "tests/support/core/fakes.hpp"

namespace weir::broker {
namespace {

constexpr raft::NodeId kSecondId{2};
constexpr raft::NodeId kThirdId{3};
constexpr std::uint64_t kNow = 1'700'000'000'000;
constexpr std::uint64_t kTenYearsMs = 315'360'000'000;

TEST(LogTime, OfANodeAloneIsItsWallClock) {
  LogTime time;
  EXPECT_EQ(time.next(kNow, 0), kNow);
  EXPECT_EQ(time.next(kNow + 5, 5'000), kNow + 5);
}

TEST(LogTime, NeverFalls) {
  LogTime time;
  EXPECT_EQ(time.next(kNow, 0), kNow);
  EXPECT_EQ(time.next(kNow - 1'000, 1'000), kNow);
  time.at_least(kNow + 7, 2'000);
  EXPECT_EQ(time.next(kNow + 1, 2'000), kNow + 7);
}

TEST(LogTime, ThatIsAheadRunsAtHalfSpeedHoweverOftenItIsAsked) {
  LogTime time;
  time.at_least(kNow + 1'000, 0);
  for (std::uint64_t us = 0; us < 2'000'000; us += 700) {
    const std::uint64_t time_ms = time.next(kNow + (us / 1'000), us);
    ASSERT_EQ(time_ms, kNow + 1'000 + (us / 2'000));
    time.at_least(time_ms, us + 300);  // the entry is applied
  }
  EXPECT_EQ(time.next(kNow + 3'000, 3'000'000), kNow + 3'000);
}

TEST(LogTime, FollowsAClockThatIsSteppedAgainAndAgain) {
  test::FakeClock clock;
  clock.wall = kNow + kTenYearsMs;
  LogTime time(100'000);
  for (int round = 0; round < 100; ++round) {
    time.watch(clock);
    ASSERT_LE(clock.wall - time.own_clock_ms(clock), 50'000U);
    clock.pass_ms(60'000);
    clock.wall += 10'000;
  }
}

TEST(LogTime, FollowsAClockAtOnceThatReturnsFromAJumpBackOrIsSetForTheFirstTime) {
  for (const std::uint64_t first_ms : {kNow + kTenYearsMs, std::uint64_t{1'000}}) {
    test::FakeClock clock;
    LogTime time;
    for (const std::uint64_t wall_ms : {first_ms, first_ms - 1'000, first_ms / 100 * 99, kNow + kTenYearsMs}) {
      clock.wall = wall_ms;
      time.watch(clock);
      EXPECT_EQ(time.own_clock_ms(clock), wall_ms);
    }
  }
}

TEST(LogTime, OfAFollowerIsNotReportedAsAheadBecauseOfItsLeadersClock) {
  test::FakeClock clock;
  LogTime time;
  time.at_least(clock.wall, clock.steady);
  time.observe(kSecondId, clock.wall - 60'000, clock.steady);
  time.watch(clock);
  EXPECT_EQ(time.status().log_ahead_ms, 0U);
  clock.wall -= 30'000;
  time.watch(clock);
  EXPECT_EQ(time.status().log_ahead_ms, 30'000U);
}

TEST(TimeLeaps, CountOnlyForAgesThatReachBackBeforeThem) {
  TimeLeaps leaps(0);
  leaps.add({.uptime_ms = 0, .now_ms = kNow, .clocks_ms = kNow});
  leaps.add({.uptime_ms = 1'000, .now_ms = kNow + 61'000, .clocks_ms = kNow + 61'000});
  leaps.add({.uptime_ms = 3'000, .now_ms = kNow + 63'000, .clocks_ms = kNow + 63'000});
  EXPECT_EQ(age_in_log_time(2'000, leaps.all()), 2'000U);
  EXPECT_EQ(age_in_log_time(2'001, leaps.all()), 62'001U);
  EXPECT_EQ(age_in_log_time(0, leaps.all()), 0U);
}

TEST(LeapTable, KeepsOfItsDoubtsWhatLogTimeLeadsBy) {
  LeapTable table;
  table.apply({.leap_ms = 100, .doubt_ms = 9'000, .doubted_until_ms = 3'000}, 1'000, 2'000);
  EXPECT_EQ(table.as_of(2'050), (std::vector<TimeLeap>{{.ms = 100, .ago_ms = 50}, {.ms = 900, .ago_ms = 50}}));
  EXPECT_EQ(table.lead_ms(2'050), 950U);
  EXPECT_EQ(table.doubted_until_ms(), 3'000U);
  table.apply({.lead_ms = 300, .settles = true}, 2'000, 3'000);
  EXPECT_EQ(table.as_of(3'000), (std::vector<TimeLeap>{{.ms = 100, .ago_ms = 1'000}, {.ms = 300, .ago_ms = 1'000}}));
  EXPECT_EQ(table.doubted_until_ms(), std::nullopt);
}

TEST(LeapTable, KnowsSinceWhenLogTimeIsAheadAndThenAssumesThatTheLeadStays) {
  LeapTable table;
  table.apply({.leap_ms = 900}, 1'000, 2'000);
  table.apply({.is_ahead = true}, 2'000, 2'100);
  table.apply({.is_ahead = true}, 2'100, 2'500);
  table.apply({.settles = true}, 2'500, 2'600);
  EXPECT_EQ(table.ahead_since_ms(), 2'100U);
  EXPECT_EQ(table.lead_ms(9'000), 800U);
  EXPECT_EQ(table.as_of(2'600), (std::vector<TimeLeap>{{.ms = 900, .ago_ms = 600}}));
  table.apply({}, 2'600, 9'000);
  EXPECT_EQ(table.ahead_since_ms(), std::nullopt);
  EXPECT_EQ(table.lead_ms(9'000), 0U);
}

TEST(LeapTable, IsBoundedAndSaved) {
  LeapTable table;
  for (std::uint64_t i = 1; i <= 2 * kLeapsMax; ++i) {
    table.apply({.leap_ms = 1'000 - i}, i * 1'000, (i + 1) * 1'000);
  }
  EXPECT_EQ(table.rows().size(), kLeapsMax);
  EXPECT_EQ(table.rows().begin()->second.ms, 999U);
  ImageWriter image;
  table.save(image);
  const std::string saved = image.finish(kStateMagic, kStateVersion);
  auto reader = ImageReader::open(saved, kStateMagic).value();
  LeapTable restored;
  ASSERT_TRUE(restored.restore(reader));
  EXPECT_EQ(restored.digest(), table.digest());
}

TEST(TimeLeaps, AreBoundedAndTheLargestStays) {
  TimeLeaps leaps(0);
  leaps.add({.now_ms = kNow, .clocks_ms = kNow});
  for (std::uint64_t now_ms = kNow + kTenYearsMs; now_ms < kNow + kTenYearsMs + 10'000'000; now_ms += 10'000) {
    leaps.add({.now_ms = now_ms, .clocks_ms = now_ms});
  }
  EXPECT_LT(leaps.all().size(), 100U);
  EXPECT_EQ(leaps.all().at(0), TimeLeap{.ms = kTenYearsMs});
}

TEST(TimeLeaps, IncludeAStartUntilItsGraceIsOver) {
  TimeLeaps leaps(10'000);
  leaps.add({.uptime_ms = 500, .now_ms = kNow, .clocks_ms = kNow});
  leaps.add({.uptime_ms = 4'500, .now_ms = kNow + 4'000, .clocks_ms = kNow + 4'000});
  EXPECT_EQ(age_in_log_time(4'000, leaps.all()), 4'000U) << "all from before the start is that old";
  EXPECT_EQ(age_in_log_time(4'001, leaps.all()), UINT64_MAX);
  leaps.add({.uptime_ms = 10'500, .now_ms = kNow + 10'000, .clocks_ms = kNow + 10'000});
  EXPECT_EQ(age_in_log_time(60'000, leaps.all()), 60'000U);
}

TEST(ClusterTime, IsWhatTheLeaderSaysAndUnknownToANodeAlone) {
  test::FakeClock clock;
  clock.wall = kNow - kTenYearsMs;
  LogTime time;
  EXPECT_EQ(time.cluster_ms(clock), std::nullopt);
  time.observe(kSecondId, kNow, clock.steady);
  time.leader_is(kSecondId);
  clock.pass_ms(250);
  EXPECT_EQ(time.cluster_ms(clock), kNow + 250);
  clock.pass_ms(600'000);
  EXPECT_EQ(time.cluster_ms(clock), std::nullopt);
}

TEST(ClusterTime, OfTwoClocksIsTheOneThatIsNearerToLogTime) {
  for (const std::uint64_t wrong : {kNow + kTenYearsMs, kNow - kTenYearsMs}) {
    test::FakeClock clock;
    clock.wall = wrong;
    LogTime time;
    time.at_least(kNow - 1'000, clock.steady);
    time.observe(kSecondId, kNow, clock.steady);
    EXPECT_EQ(time.cluster_ms(clock), kNow);
  }
}

TEST(LogTime, LeavesOutAClockThatIsNotSet) {
  test::FakeClock clock;
  clock.wall = 0;
  LogTime time;
  time.watch(clock);
  EXPECT_TRUE(time.status().is_unset);
  time.observe(kSecondId, kNow, clock.steady);
  time.watch(clock);
  EXPECT_FALSE(time.status().is_unset);
  EXPECT_EQ(time.next(clock.wall, clock.steady), kNow);
}

TEST(LogTime, IsTheMedianOfTheMembersClocks) {
  LogTime time;
  time.observe(kSecondId, kNow + 10, 0);
  time.observe(kThirdId, kNow + 20, 0);
  EXPECT_EQ(time.next(kNow, 0), kNow + 10);
}

TEST(LogTime, OfAPeerGoesOnByTheSteadyClockFromItsStamp) {
  LogTime time;
  time.observe(kSecondId, kNow, 0);
  time.observe(kThirdId, kNow, 0);
  EXPECT_EQ(time.next(kNow - 1'000'000, 250'000), kNow + 250);
}

TEST(LogTime, Fault122AClockThatJumpsYearsMovesNothing) {
  for (const std::uint64_t wrong : {kNow + kTenYearsMs, kNow - kTenYearsMs}) {
    LogTime own;  // the leader's own clock
    own.observe(kSecondId, kNow, 0);
    own.observe(kThirdId, kNow + 1, 0);
    const std::uint64_t by_own = own.next(wrong, 0);
    EXPECT_GE(by_own, kNow);
    EXPECT_LE(by_own, kNow + 1);

    LogTime other;  // a follower's
    other.observe(kSecondId, wrong, 0);
    other.observe(kThirdId, kNow + 1, 0);
    const std::uint64_t by_other = other.next(kNow, 0);
    EXPECT_GE(by_other, kNow);
    EXPECT_LE(by_other, kNow + 1);
  }
}

TEST(LogTime, Fault122OfTwoClocksTheOneAheadHasNoSay) {
  LogTime time;
  time.observe(kSecondId, kNow + kTenYearsMs, 0);
  EXPECT_EQ(time.next(kNow, 0), kNow);
  EXPECT_EQ(time.next(kNow + kTenYearsMs, 1'000), kNow + kTenYearsMs) << "both say so now";
}

TEST(LogTime, ForgetsAPeerThatWasNotHeardForTenMinutes) {
  LogTime time;
  time.observe(kSecondId, kNow + 50'000, 0);
  time.observe(kThirdId, kNow + 60'000, 0);
  EXPECT_EQ(time.next(kNow, 599'999'999), kNow + 50'000 + 599'999);
  LogTime later;
  later.observe(kSecondId, kNow + 50'000, 0);
  later.observe(kThirdId, kNow + 60'000, 0);
  EXPECT_EQ(later.next(kNow, 600'000'000), kNow);
}

TEST(LogTime, TakesNoStampThatIsNoTime) {
  LogTime time;
  time.observe(kSecondId, 0, 0);
  time.observe(kThirdId, kNumberLimit, 0);
  EXPECT_EQ(time.next(kNow, 0), kNow);
}

}  // namespace
}  // namespace weir::broker
