// A node whose clock jumps, sleeps, or is wrong at the start (docs/design/state.md#clock-jumps).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/kafka_samples.hpp"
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
  void give_ids_a_window(std::uint64_t window_ms) {
    wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
    change.settings.dedup_ms = {.kind = wire::Setting::Kind::value, .value = window_ms};
    alone.write(change);
  }
  /// Whether an event with this id is stored now.
  bool stores(const std::string& id) {
    const Position before = alone.state().last_position();
    alone.publish({.events = {{.id = id, .body = id}}});
    return alone.state().last_position() != before;
  }
  /// Leaves a Kafka group, a producer, an idle and an open transactional id, and a ban for twelve hours.
  void leave_rows() {
    alone.write(with_partitions("k", 1));
    alone.write(record_batch("k", {.id = 7}));
    alone.write(wire::KafkaChange{.action = wire::KafkaAction::commit, .name = "g", .offsets = {{"k", Offset{1}}}});
    for (const char* const id : {"idle", "open"}) {
      alone.write(wire::KafkaChange{.action = wire::KafkaAction::init_transactions,
                                    .transactor = {.id = id, .timeout_ms = 600'000}});
    }
    const auto producer = alone.state().tables().transactional_ids.find("open")->producer;
    alone.write(wire::KafkaChange{
        .action = wire::KafkaAction::extend_transaction,
        .offsets = {{"k"}},
        .transactor = {
            .id = "open", .producer_id = producer.id, .epoch = producer.epoch, .observed = kNumberLimit - 1}});
    ban("spammer");
  }
  void ban(const std::string& subject) {
    alone.write(wire::TokenChange{.name = "jwt",
                                  .action = wire::TokenAction::ban,
                                  .expires_ms = alone.clock.wall + (kDayMs / 2),
                                  .subject = subject,
                                  .asked_ms = alone.clock.wall});
  }
  /// Those of leave_rows() that are left.
  [[nodiscard]] std::string rows() const {
    const Tables& tables = alone.state().tables();
    return std::string(tables.kafka.groups.offsets("g").empty() ? "" : "offset ") +
           (tables.kafka.producers.rows().empty() ? "" : "producer ") +
           (tables.transactional_ids.find("idle") == nullptr ? "" : "id ") +
           (tables.transactional_ids.index().deadlines.empty() ? "" : "transaction ") +
           (alone.state().revoked().find("spammer") == nullptr ? "" : "ban");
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

TEST_F(ClockJumps, AgeOnceHoweverOftenTheNodeIsRestarted) {
  // The first wrong clock is doubted, and becomes a leap in the log. The second lasts, and is believed.
  for (const std::uint64_t wrong_for_ms : {kHoldMs / 2, 2 * kHoldMs}) {
    const std::uint64_t right_ms = alone.clock.wall;
    start_at(alone.state().time_ms() + (365 * kDayMs));
    publish("a");
    alone.pass_ms(wrong_for_ms);
    alone.clock.wall = right_ms + wrong_for_ms;
    alone.pass_ms(2 * kKeptMs);
    publish("b");
    for (const char* const body : {"c", "d", "e"}) {
      alone.restart();
      alone.pass_ms(kHoldMs + 2'000);
      publish(body);
    }
    alone.pass_ms(2'000);
    EXPECT_EQ(bodies(), "cde") << wrong_for_ms;
  }
}

TEST_F(ClockJumps, ThatLeaveALongLeadDoNotDoubleLimits) {
  start_at(kTodayMs + (365 * kDayMs));
  publish("a");
  start_at(kTodayMs);
  alone.pass_ms(2 * kKeptMs);
  const std::uint64_t began_ms = publish("b");
  alone.pass_ms(kKeptMs - 1'000);
  EXPECT_EQ(bodies(), "b");
  alone.pass_ms(4'000);
  EXPECT_EQ(bodies(), "");
  EXPECT_LT(publish("c") - began_ms, kKeptMs + 3'000) << "the lead still shrinks";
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

TEST_F(ClockJumps, Fault017AtSeveralStartsInARowDeleteNothing) {
  publish("a");
  for (const char* const body : {"b", "c", "d"}) {
    start_at(std::max(alone.clock.wall, kTodayMs + (365 * kDayMs)));
    publish(body);
    alone.pass_ms(kHoldMs / 2);
  }
  alone.clock.wall -= 365 * kDayMs;
  alone.pass_ms(kHoldMs);
  EXPECT_EQ(bodies(), "abcd");
}

TEST_F(ClockJumps, AtAStartLeaveKafkasRowsTransactionsAndBans) {
  leave_rows();
  start_at(kTodayMs + (30 * kDayMs));
  ban("another");
  alone.pass_ms(kHoldMs / 2);
  alone.clock.wall -= 30 * kDayMs;
  alone.pass_ms(2 * kHoldMs);
  EXPECT_EQ(rows(), "offset producer id transaction ban");
}

TEST_F(ClockJumps, AreRuledOutForThoseTooSoonAfterALongDowntime) {
  leave_rows();
  start_at(kTodayMs + (30 * kDayMs));
  alone.pass_ms(kHoldMs - 2'000);
  EXPECT_EQ(rows(), "offset producer id transaction ban");
  alone.pass_ms(4'000);
  EXPECT_EQ(rows(), "");
}

TEST_F(ClockJumps, ThatLeaveLogTimeAheadForLongerThanAnyGuardEndNoBan) {
  start_at(kTodayMs + (365 * kDayMs));
  publish("a");
  start_at(kTodayMs);
  alone.clock.suspend_ms(8 * kDayMs);
  alone.pass_ms(10);
  ban("spammer");
  alone.pass_ms(3'000);
  EXPECT_EQ(rows(), "ban");
  alone.clock.suspend_ms(kDayMs);
  alone.pass_ms(3'000);
  EXPECT_EQ(rows(), "");
}

TEST_F(ClockJumps, ThatWereFollowedAreRememberedAfterARestart) {
  publish("a");
  alone.clock.wall += kDayMs;
  alone.pass_ms(kHoldMs + 1'000);
  alone.restart();
  alone.pass_ms(kHoldMs + 3'000);
  EXPECT_EQ(bodies(), "a");
  alone.pass_ms(kKeptMs - kHoldMs);
  EXPECT_EQ(bodies(), "");
}

TEST_F(ClockJumps, ThatWereHeldBackAreRememberedAfterRestarts) {
  publish("a");
  alone.clock.wall += kDayMs;
  alone.pass_ms(2'000);
  start_at(alone.clock.wall - kDayMs);
  alone.pass_ms(2'000);
  start_at(alone.clock.wall + kDayMs);
  alone.pass_ms(kHoldMs + 3'000);
  EXPECT_EQ(bodies(), "a");
  alone.pass_ms(kKeptMs - kHoldMs);
  EXPECT_EQ(bodies(), "");
}

TEST_F(ClockJumps, ThatWereFollowedAtOnceByAnIdleNodeAreRememberedAfterARestart) {
  publish("a");
  start_at(kTodayMs - kDayMs);
  alone.pass_ms(1'000);
  alone.clock.wall = kTodayMs + (kDayMs / 2);
  alone.pass_ms(1'000);
  EXPECT_EQ(status().jump_ms, 0U);
  alone.restart();
  alone.pass_ms(kHoldMs + 3'000);
  EXPECT_EQ(bodies(), "a");
}

TEST_F(ClockJumps, ThatWereTakenBackLeaveALaterDowntimeItsAge) {
  alone.pass_ms(kHoldMs);
  publish("a");
  alone.clock.wall += kDayMs;
  alone.pass_ms(2'000);
  alone.clock.wall -= kDayMs;
  alone.pass_ms(2'000);
  start_at(alone.clock.wall + kDayMs);
  alone.pass_ms(kHoldMs + 3'000);
  EXPECT_EQ(bodies(), "");
}

TEST_F(ClockJumps, AtAStartEndNoIdThoughItIsPacked) {
  give_ids_a_window(kKeptMs);
  EXPECT_TRUE(stores("a"));
  start_at(kTodayMs + kDayMs);
  EXPECT_FALSE(stores("a"));
  alone.pack_all();
  give_ids_a_window(kKeptMs + 1);
  EXPECT_FALSE(stores("a"));
  start_at(alone.clock.wall - kDayMs);
  alone.pass_ms(2 * kHoldMs);
  EXPECT_FALSE(stores("a"));
  alone.pass_ms(2 * kKeptMs);
  EXPECT_TRUE(stores("a"));
}

TEST_F(ClockJumps, AreRuledOutForIdsAfterTheGrace) {
  give_ids_a_window(kKeptMs);
  EXPECT_TRUE(stores("a"));
  start_at(kTodayMs + kDayMs);
  EXPECT_FALSE(stores("a"));
  alone.pass_ms(kHoldMs + 500);
  EXPECT_TRUE(stores("a"));
  EXPECT_TRUE(alone.state().leaps().empty());
}

TEST_F(ClockJumps, AtAStartLeaveLaterIdsTheirWindow) {
  give_ids_a_window(1'000);
  start_at(kTodayMs + kDayMs);
  EXPECT_TRUE(stores("a"));
  alone.pass_ms(1'100);
  EXPECT_TRUE(stores("a"));
}

TEST_F(ClockJumps, AtAStartLeaveDelayedEventsToTheirTime) {
  alone.publish({.events = {{.body = "a", .due = due_at(kTodayMs + kDayMs)}}});
  start_at(kTodayMs + (365 * kDayMs));
  alone.pass_ms(kHoldMs / 2);
  EXPECT_EQ(bodies(), "");
  alone.clock.wall = kTodayMs + kHoldMs;
  alone.publish({.events = {{.body = "b", .due = due_after(1'000)}}});
  alone.pass_ms(2 * kHoldMs);
  EXPECT_EQ(bodies(), "b");
  alone.clock.suspend_ms(kTodayMs + kDayMs - alone.clock.wall - 1'000);
  alone.pass_ms(500);
  EXPECT_THAT(bodies(), testing::Not(testing::HasSubstr("a")));
  alone.pass_ms(1'000);
  EXPECT_THAT(bodies(), testing::HasSubstr("a"));
}

TEST_F(ClockJumps, AreRuledOutForDelayedEventsAfterTheGrace) {
  alone.publish({.events = {{.body = "a", .due = due_after(kDayMs / 2)}}});
  start_at(kTodayMs + kDayMs);
  alone.pass_ms(kHoldMs + 1'000);
  EXPECT_EQ(bodies(), "a");
}

TEST_F(ClockJumps, AreNotSuspectedOfAShortDowntimeAfterALongSilence) {
  alone.publish({.events = {{.body = "a", .due = due_at(kTodayMs + kDayMs + 60'000)}}});
  alone.clock.suspend_ms(kDayMs);
  alone.pass_ms(1'000);
  start_at(alone.clock.wall + 120'000);
  alone.pass_ms(1'000);
  EXPECT_EQ(bodies(), "a");
}

TEST_F(ClockJumps, AreAwaitedByANodeWhoseClockIsNotSet) {
  alone.clock.is_set = false;
  alone.restart();
  EXPECT_EQ(alone.publish({.events = {{.body = "a"}}}), "unfit(0)");
  EXPECT_FALSE(alone.node->status().is_ready());
  EXPECT_FALSE(alone.node->status().warnings.is_second_cluster);
  alone.clock.is_set = true;
  alone.pass_ms(10);
  EXPECT_EQ(publish("b"), alone.clock.wall);
  EXPECT_EQ(bodies(), "b");
}

}  // namespace
}  // namespace weir::broker::test
