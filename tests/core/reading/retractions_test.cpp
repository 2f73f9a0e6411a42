// What a reader that follows removals is told (docs/design/reading.md#following-removals).
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/core/state/apply/retraction_records.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class FollowingRemovals : public testing::Test {
 protected:
  void publish(const std::string& topic, std::size_t count = 1) {
    on.publish({.events = std::vector<Event>(count, Event{.topic = topic})});
  }
  void remove(const std::string& topic, std::uint64_t offset, std::uint64_t position) {
    wire::TopicChange change{.topic = topic, .action = wire::TopicAction::remove_events, .settings = {}};
    change.removal.events.push_back({.position = Position{position}, .offset = Offset{offset}});
    ASSERT_TRUE(std::holds_alternative<wire::TopicChanged>(on.write(change)));
  }
  void remove(const std::string& topic) {
    on.write(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
  }
  void pass_days(std::uint64_t days) {
    on.clock.suspend_ms(days * 24 * 3600 * 1000);
    on.pass_ms(100);
    publish("clock");
  }

  [[nodiscard]] FromCursor after(std::uint64_t position, std::uint64_t told = 0) const {
    return {.epoch = on.node->status().epoch, .position = Position{position}, .told = told};
  }
  std::expected<ReadStart, StartError> start(const std::string& pattern, const From& from) {
    std::optional<std::expected<ReadStart, StartError>> started;
    on.node->start_read(selector_of({pattern}), from, [&started](auto result) { started = std::move(result); });
    on.settle();
    return started.value();
  }
  /// The positions of events, "-N" for a retracted one, "-TOPIC" for a removed topic, and "gap" or "missed".
  std::string follow(const std::string& pattern, const From& from) {
    const ReadStart started = start(pattern, from).value();
    ReadBatch batch;
    batch.next = started.state;
    batch.next.told = started.told;
    std::string text;
    while (!batch.up_to_date) {
      on.node->read(selector_of({pattern}), batch.next, {}, [&batch](auto read) { batch = std::move(read).value(); });
      on.settle();
      for (const Retraction& each : batch.retractions) {
        text += " -" + (each.positions.empty() ? each.topic : std::to_string(each.positions.front()));
      }
      if (batch.removed) { text += batch.removed->last.cause == LossCause::removals ? " missed" : " gap"; }
      for (const ReadEvent& event : batch.events) { text += ' ' + std::to_string(event.position.value); }
    }
    return text.empty() ? text : text.substr(1);
  }

  PackedNode on;
};

TEST_F(FollowingRemovals, NoticesStandAmongTheEventsInLogOrder) {
  publish("a/1", 3);
  remove("a/1", 0, 1);
  publish("a/2");
  publish("b");
  remove("b", 0, 5);
  publish("a/1");
  remove("a/1", 1, 2);
  EXPECT_EQ(follow("a/*", after(2)), "3 -1 4 6 -2");
  EXPECT_EQ(follow("a/*", after(4)), "6 -2");
  EXPECT_EQ(follow("a/*", FromEarliest{}), "3 4 6") << "a new reader never had them";
  EXPECT_EQ(follow("a/1", FromOffset{Offset{3}}), "6 -2");
}

TEST_F(FollowingRemovals, ACursorTellsRemovalsAtOnePositionApartAlsoAfterPacksAndARestart) {
  publish("t", 3);
  remove("t", 0, 1);
  remove("t", 2, 3);
  on.pack_all();
  on.restart();
  EXPECT_EQ(follow("t", after(3)), "-1 -3");
  EXPECT_EQ(follow("t", after(3, 1)), "-3");
  EXPECT_EQ(follow("t", after(3, 2)), "");
  EXPECT_EQ(start("t", after(3, 3)).error(), StartError::beyond_log);
}

TEST_F(FollowingRemovals, ARemovedTopicComesAfterItsGapAndBeforeItsNextEvents) {
  publish("a/1", 2);
  remove("a/1");
  publish("a/1");
  for (const char* const pattern : {"a/*", "a/1"}) {
    EXPECT_EQ(follow(pattern, after(2)), "-a/1 3");
    EXPECT_EQ(follow(pattern, after(1)), "gap -a/1 3");
  }
}

TEST_F(FollowingRemovals, AfterAWeekOnlyReadersThatMayHaveMissedOneGetAGap) {
  publish("a/1", 2);
  remove("a/1", 0, 1);
  pass_days(6);
  EXPECT_EQ(follow("a/*", after(2)), "-1");
  pass_days(2);
  EXPECT_EQ(follow("a/*", after(2)), "missed");
  EXPECT_EQ(follow("*/1", after(2)), "missed");
  EXPECT_EQ(follow("a/*", after(2, 1)), "");
  EXPECT_EQ(follow("a/*", after(3)), "");
  EXPECT_EQ(follow("b/*", after(2)), "");
  EXPECT_EQ(follow("a/*", FromEarliest{}), "2");
}

TEST_F(FollowingRemovals, TheOldestRecordsGoAtTheBound) {
  Tables tables;
  const std::vector<std::uint64_t> numbers(1000);
  for (std::uint64_t number = 1; number <= 600; ++number) {
    const Retraction retraction{.topic = "t", .offsets = numbers, .positions = numbers, .mark = {.number = number}};
    tables.retractions.put(number, {retraction, raft::Index{}, on.state().time_ms()});
    drop_old_retractions(on.state(), tables);
    ASSERT_LE(tables.retractions.saved_bytes(), kRetractionsBytesMax);
  }
  EXPECT_GT(tables.retractions.rows().size(), 500U);
  EXPECT_EQ(last_dropped(tables.dropped_retractions).number + 1, tables.retractions.rows().begin()->first);
}

}  // namespace
}  // namespace weir::broker::test
