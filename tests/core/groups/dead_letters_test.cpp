// A leader takes events that no worker could process to the dead-letter topic of their group
// (docs/design/groups.md#dead-letters).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::GroupAction;

/// A node that is alone, two events, and a group that gives each of them a single second chance.
class DeadLetters : public testing::Test {
 protected:
  void start() {
    alone.restart();
    alone.join();
    alone.lead();
    write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::put, .settings = {}});
    alone.publish({.events = {{.id = "a", .body = "bad", .key = "k"}, {.id = "b", .body = "good"}}});
    alone.settle();
    EXPECT_EQ(put({.patterns = {"**"}, .dead_letters = wire::DeadLetters{1, "dead"}}), "created 0 g1");
  }
  std::string write(WriteRequest request) {
    const auto place = alone.write(std::move(request));
    alone.settle();
    return alone.outcomes[place];
  }
  struct Put {
    std::vector<std::string> patterns{};
    wire::GroupStart start = wire::GroupStart::keep;
    std::optional<wire::DeadLetters> dead_letters{};
  };
  std::string put(const Put& put) {
    return write(wire::GroupChange{.group = "g",
                                   .action = GroupAction::put,
                                   .patterns = put.patterns,
                                   .start = put.start,
                                   .dead_letters = put.dead_letters});
  }
  /// Claims the first event and gives it back, so often that it is dead.
  void kill_first() {
    for (const auto kind : {wire::ClaimKind::events, wire::ClaimKind::single}) {
      write(wire::GroupChange{
          .group = "g", .action = GroupAction::claim, .to = Position{1}, .lease_ms = 60'000, .kind = kind});
      const std::uint64_t lease = alone.node->feature<ConsumerGroups>().group("g")->leases.at(0).lease;
      write(wire::GroupChange{.group = "g", .action = GroupAction::nack, .lease = lease, .reason = "no price"});
    }
  }
  void pass_ms(int ms) {
    for (int passed = 0; passed < ms; passed += 10) {
      alone.tick();
      alone.settle();
    }
  }
  [[nodiscard]] std::uint64_t letters() const {
    const auto topic = alone.node->topic("dead");
    return topic ? topic->next_offset.value : 0;
  }
  [[nodiscard]] Position next_from() const {
    return next_claim(*alone.node->state().groups().find("g"), alone.clock.wall).from;
  }
  /// The event that was stored last.
  [[nodiscard]] wire::PublishView last_batch() const {
    const auto& log = alone.disk.log;
    const auto entry = std::find_if(log.rbegin(), log.rend(),
                                    [](const raft::Entry& each) { return each.command == raft::Command::batch; });
    return wire::PublishView::verify(entry->data).value();
  }
  NodeFixture alone{{"n1"}};
};

TEST_F(DeadLetters, AreStoredWithTheStepPastTheEvent) {
  start();
  kill_first();
  EXPECT_EQ(next_from(), Position{1}) << "no worker gets it any more";
  pass_ms(300);
  EXPECT_EQ(letters(), 1U);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{1});
  const wire::PublishView batch = last_batch();
  ASSERT_EQ(batch.event_count(), 1U);
  const wire::EventView letter = batch.event(0);
  EXPECT_EQ(letter.topic, "dead");
  EXPECT_EQ(letter.id, "g/t/0");
  EXPECT_EQ(letter.key, "k");
  EXPECT_EQ(letter.body, "bad");
  std::map<std::string_view, std::string_view> headers;
  for (const auto& header : letter.headers) { headers[header.name] = header.value; }
  const std::map<std::string_view, std::string_view> expected{
      {"dead-letter-group", "g"}, {"dead-letter-topic", "t"},      {"dead-letter-offset", "0"},
      {"dead-letter-id", "a"},    {"dead-letter-deliveries", "1"}, {"dead-letter-reason", "no price"},
  };
  EXPECT_EQ(headers, expected);
}

TEST_F(DeadLetters, OfSeveralEventsShareTheirFsyncs) {
  start();
  for (const std::uint64_t position : {1U, 2U}) {
    for (const auto kind : {wire::ClaimKind::events, wire::ClaimKind::single}) {
      write(wire::GroupChange{.group = "g",
                              .action = GroupAction::claim,
                              .from = Position{position - 1},
                              .to = Position{position},
                              .lease_ms = 60'000,
                              .kind = kind});
      const std::uint64_t lease = alone.node->feature<ConsumerGroups>().group("g")->leases.at(0).lease;
      write(wire::GroupChange{.group = "g", .action = GroupAction::nack, .lease = lease, .reason = "no price"});
    }
  }
  pass_ms(300);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{2});
  const wire::PublishView batch = last_batch();
  ASSERT_EQ(batch.request_count(), 2U) << "one entry has both letters";
  EXPECT_EQ(batch.id(0), "g/t/0");
  EXPECT_EQ(batch.id(1), "g/t/1");
}

TEST_F(DeadLetters, AnEventGetsOneHoweverOftenItDies) {
  start();
  kill_first();
  pass_ms(300);
  EXPECT_EQ(put({.start = wire::GroupStart::earliest}).substr(0, 9), "changed 0");
  kill_first();
  pass_ms(300);
  EXPECT_EQ(letters(), 1U);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{1})
      << "its group goes on all the same";
}

TEST_F(DeadLetters, WaitUntilTheirTopicCanBeWritten) {
  alone.adapt = [](NodeConfig& config) { config.topics_auto_create = false; };
  start();
  kill_first();
  pass_ms(300);
  EXPECT_EQ(letters(), 0U);
  EXPECT_THAT(alone.notices, Contains(HasSubstr("cannot be written to the topic 'dead'")));
  pass_ms(10'000);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{}) << "nothing is lost";
  EXPECT_EQ(next_from(), Position{1}) << "and the group goes on";
  write(wire::TopicChange{.topic = "dead", .action = wire::TopicAction::put, .settings = {}});
  pass_ms(21'000);
  EXPECT_EQ(letters(), 1U);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{1});
}

TEST_F(DeadLetters, ThatCannotBeWrittenAreShownAsDeadAllTheTimeAndAsNobodysLease) {
  alone.adapt = [](NodeConfig& config) { config.topics_auto_create = false; };
  for (const bool is_nacked : {true, false}) {
    is_nacked ? start() : static_cast<void>(put({.start = wire::GroupStart::earliest}));
    for (const auto kind : {wire::ClaimKind::events, wire::ClaimKind::single}) {
      write(wire::GroupChange{.group = "g",
                              .action = GroupAction::claim,
                              .lease_ms = 100,
                              .kind = kind,
                              .parts = {{.lane = 0, .count = 1, .from = Position{}, .to = Position{1}}},
                              .claim_id = 7});
      const GroupInfo held = alone.node->feature<ConsumerGroups>().group("g").value();
      ASSERT_EQ(std::tuple(held.dead, held.leases.size()), std::tuple(0U, 1U)) << "a worker may yet finish it";
      if (is_nacked) {
        write(wire::GroupChange{
            .group = "g", .action = GroupAction::nack, .lease = held.leases[0].lease, .reason = "no price"});
      }
      pass_ms(200);
    }
    for (int look = 0; look < 25; ++look) {
      pass_ms(1'000);
      const GroupInfo group = alone.node->feature<ConsumerGroups>().group("g").value();
      ASSERT_EQ(std::tuple(group.dead, group.waiting, group.leases.size(), group.oldest_waiting.size()),
                std::tuple(1U, 0U, 0U, 1U));
      ASSERT_EQ(group.oldest_waiting[0].reason, is_nacked ? "no price" : "lease expired");
      ASSERT_FALSE(group.oldest_waiting[0].due_ms);
    }
  }
  EXPECT_THAT(alone.notices, Contains(HasSubstr("cannot be written to the topic 'dead'")));
}

TEST_F(DeadLetters, AnEventThatRetentionRemovedIsPassedOver) {
  start();
  kill_first();
  write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  pass_ms(300);
  EXPECT_EQ(letters(), 0U);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{1});
  EXPECT_THAT(alone.notices, Contains(HasSubstr("group 'g' passes over position 1")));
}

TEST_F(DeadLetters, ALeaseThatALeaderLeftBehindExpires) {
  start();
  kill_first();
  EXPECT_EQ(write(wire::GroupChange{.group = "g",
                                    .action = GroupAction::claim,
                                    .to = Position{1},
                                    .lease_ms = 10'000,
                                    .kind = wire::ClaimKind::dead}),
            "claimed 0 g4 L3 x1");
  pass_ms(9'000);
  EXPECT_EQ(letters(), 0U);
  pass_ms(2'000);
  EXPECT_EQ(letters(), 1U);
  EXPECT_EQ(alone.node->feature<ConsumerGroups>().group("g")->committed, Position{1});
}

TEST_F(DeadLetters, AreNotReadByTheirOwnGroup) {
  start();
  kill_first();
  pass_ms(300);
  ASSERT_EQ(letters(), 1U);
  std::vector<GroupInfo> groups;
  alone.node->feature<ConsumerGroups>().groups({},
                                               [&groups](std::vector<GroupInfo> found) { groups = std::move(found); });
  ASSERT_THAT(groups, testing::SizeIs(1));
  EXPECT_EQ(groups[0].lag, 1U) << "the second event, not the letter";
  ASSERT_TRUE(groups[0].oldest_ms);
  std::vector<ReadEvent> events;
  ReadState from;
  from.after = groups[0].committed;
  alone.node->read(selector_of(groups[0]), from, {}, [&events](auto batch) { events = std::move(batch->events); });
  alone.settle();
  ASSERT_THAT(events, testing::SizeIs(1));
  EXPECT_EQ(events[0].view().body, "good");
}

TEST_F(DeadLetters, TheListOfGroupsEndsWhereItWouldCostTooMuch) {
  alone.adapt = [](NodeConfig& config) { config.looks_per_turn = 1; };
  start();
  std::vector<GroupInfo> groups{GroupInfo{}};
  alone.node->feature<ConsumerGroups>().groups({.looks_max = 1},
                                               [&groups](std::vector<GroupInfo> found) { groups = std::move(found); });
  alone.take_turns();
  EXPECT_THAT(groups, IsEmpty());
}

}  // namespace
}  // namespace weir::broker::test
