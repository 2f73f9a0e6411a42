// What a removal reaches besides the event itself: its copies, its key's timer, its lane, its id and its quota.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "broker/core/state/query/topic_usage.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/removing_node.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::test {
namespace {

class ReachOfRemoval : public testing::Test, public RemovingNode {
 protected:
  static RemovalQuery from_source(const std::string& pattern, const std::string& source) {
    return {.topic = pattern, .events = EventFilter{.sources = {source}}};
  }
  void add_group(wire::GroupOrder order = {}) {
    wire::GroupChange group{.group = "g", .patterns = {"t"}};
    group.dead_letters = wire::DeadLetters{.max_deliveries = 5, .topic = "dead"};
    group.order = order;
    on.write(group);
  }
  void send_letters_to(const std::string& topic) {
    wire::GroupChange group{.group = "g", .patterns = {"t"}};
    group.dead_letters = wire::DeadLetters{.max_deliveries = 5, .topic = topic};
    on.write(group);
  }
  /// The write of a letter for the event at this offset, which is read now. Events of "t" come first in the log.
  Request dying(std::uint64_t offset) {
    const wire::Outcome claimed = on.write(wire::GroupChange{.group = "g",
                                                             .action = wire::GroupAction::claim,
                                                             .from = Position{offset},
                                                             .to = Position{offset + 1},
                                                             .lease_ms = 600'000});
    return expecting(
        {.events = {letter("dead", offset, "erika")},
         .commits = {
             {.group = "g", .lease = std::get<wire::GroupChanged>(claimed).lease, .position = Position{offset + 1}}}});
  }
  [[nodiscard]] Request expecting(Request copies) const {
    copies.expectations.emplace_back(kLastRemovalName, last_removal(on.state()).value);
    return copies;
  }
  /// As the leader writes it, or as a replay copies it.
  static Event letter(const std::string& topic, std::uint64_t offset, const std::string& source) {
    return {.topic = topic,
            .id = topic == "dead" ? "" : "1" + std::to_string(offset),
            .headers = {{"dead-letter-topic", "t"},
                        {"dead-letter-offset", std::to_string(offset)},
                        {"dead-letter-source", source}}};
  }
  [[nodiscard]] std::size_t count_replayed() {
    std::size_t count = 0;
    on.node->read({{Pattern::internal(replay_topic("g"))}}, {}, {}, [&count](auto got) { count = got->events.size(); });
    on.settle();
    return count;
  }
  void heartbeat(const std::string& ttl_ms) {
    publish_one({.topic = "t", .key = "a", .headers = {{values::kTtlMark, ttl_ms}}});
  }
  void purge() {
    bool is_done = false;
    on.node->purge({}, 60'000, [&is_done](const auto& purged) { is_done = purged && purged->pending.empty(); });
    for (int i = 0; i < 600 && !is_done; ++i) { on.pass_ms(100); }
    ASSERT_TRUE(is_done);
  }
};

TEST_F(ReachOfRemoval, IsWhatAReadWithItsPatternAndFilterReturns) {
  on.publish({.events = {{.topic = "a/1", .source = "erika", .headers = {{"kind", "login"}}},
                         {.topic = "a/2", .source = "erika"},
                         {.topic = "a/2", .source = "bob", .headers = {{"kind", "login"}}},
                         {.topic = "b", .source = "erika"}}});
  EXPECT_EQ(remove({.topic = "a/*", .events = EventFilter{.headers = {{"kind", {"login"}}}, .sources = {"erika"}}}),
            "1");
  EXPECT_EQ(read(FromEarliest{}, "a/1"), "");
  EXPECT_EQ(remove(from_source("a/**", "erika")), "1");
  EXPECT_EQ(read(FromEarliest{}, "a/2"), "1");
  EXPECT_EQ(read(FromEarliest{}, "b"), "0");
}

TEST_F(ReachOfRemoval, HasLettersAndReplaysAlsoOnceTheTopicIsGone) {
  add_group();
  on.publish({.events = {{.source = "erika"}, {.source = "erika"}, {.source = "bob"}}});
  for (const std::string& topic : {std::string("dead"), replay_topic("g")}) {
    on.publish({.events = {letter(topic, 0, "erika"), letter(topic, 1, "erika"), letter(topic, 2, "bob")}});
  }
  on.publish({.events = {{.topic = "dead", .source = "erika"}}});
  EXPECT_EQ(remove(0), "1+2");
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(remove(paged(from_source("t", "erika"), 1, 1)), "0+1 0+1");
  EXPECT_EQ(read(FromEarliest{}, "dead"), "2 3");
  EXPECT_EQ(count_replayed(), 1U);
  EXPECT_EQ(remove({.topic = "dead", .events = RemovalQuery::ByOffset{Offset{2}}}), "1");
  EXPECT_EQ(count_replayed(), 1U) << "a replay is a copy of the event, not of the letter";
}

TEST_F(ReachOfRemoval, HasLettersInFormerDeadLetterTopics) {
  add_group();
  on.publish({.events = {{.source = "erika"}}});
  const Request in_flight = dying(0);
  send_letters_to("changed");
  on.publish(in_flight);
  on.publish({.events = {letter("changed", 0, "erika")}});
  send_letters_to("removed");
  on.publish({.events = {letter("removed", 0, "erika")}});
  on.write(wire::GroupChange{.group = "g", .action = wire::GroupAction::remove});
  purge();
  on.restart();
  EXPECT_EQ(remove(from_source("t", "erika")), "1+3");
  on.write(wire::TopicChange{.topic = "dead", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(on.state().tables().letter_topics.rows().size(), 2U);
}

TEST_F(ReachOfRemoval, HasALetterThatIsStoredBeforeItsWriteAndRefusesOneAfterIt) {
  add_group();
  on.publish({.events = {{.source = "erika"}}});
  RemovalQuery asked = from_source("t", "erika");
  const PlannedRemoval first = plan(asked);
  const std::uint64_t read_after = last_removal(on.state()).value;
  const Request copy{.events = {letter("dead", 0, "erika")},
                     .expectations = {{std::string(kLastRemovalName), read_after}}};
  on.publish(copy);
  on.publish({.events = {{.source = "erika"}}});
  on.publish({.events = {letter("dead", 1, "erika")}});
  EXPECT_EQ(write(first), "1");
  EXPECT_EQ(on.publish(copy), "moved_on(0)");
  asked.rest = rest;
  EXPECT_EQ(remove(asked), "0+1");
  EXPECT_EQ(read(FromEarliest{}, "dead"), "1") << "the letter of a later event stays with that";
}

TEST_F(ReachOfRemoval, RefusesOnlyCopiesOfEventsThatMayBeGone) {
  add_group();
  publish("abcde");
  EXPECT_EQ(remove(4), "1");
  const auto replay_of = [this](const std::string& position) {
    return expecting({.events = {{.topic = replay_topic("g"), .id = position}}});
  };
  const std::vector<Request> letters{dying(0), dying(1), dying(2)};
  const std::vector<Request> replays{replay_of("1"), replay_of("2")};
  EXPECT_EQ(remove(1), "1");
  EXPECT_EQ(on.publish(letters[0]), "0@6");
  EXPECT_EQ(on.publish(replays[0]), "0@7");
  EXPECT_EQ(on.publish(letters[1]), "moved_on(0)");
  EXPECT_EQ(on.publish(replays[1]), "moved_on(0)");
  purge();
  on.restart();
  EXPECT_EQ(on.publish(replays[1]), "moved_on(0)") << "the removed event has lost its row";
  EXPECT_EQ(on.publish(letters[2]), "moved_on(0)") << "nothing says any more which events have gone";
}

TEST_F(ReachOfRemoval, HasDelayedEventsAlsoIfTheyArriveMeanwhile) {
  const Event later{.id = "1", .source = "erika", .due = due_after(3'600'000)};
  on.publish({.events = {later, {.source = "erika", .due = due_after(500)}, {.source = "bob", .due = due_after(500)}}});
  RemovalQuery asked = from_source("t", "erika");
  const PlannedRemoval first = plan(asked);
  on.pass_ms(2'000);
  ASSERT_EQ(read(), "0 1");
  EXPECT_EQ(write(first), "0+1");
  asked.rest = rest;
  EXPECT_EQ(remove(asked), "1");
  EXPECT_EQ(read(), "1");
  on.publish({.events = {later}});
  EXPECT_EQ(on.state().schedule().size(), 0U) << "its id is kept";
}

TEST_F(ReachOfRemoval, LeavesNoKeyWithATimeToLivePermanent) {
  heartbeat("1000");
  heartbeat("1000");
  EXPECT_EQ(remove(1), "1");
  on.pass_ms(5'000);
  EXPECT_EQ(read(), "0 2");
  EXPECT_EQ(remove(2), "current a") << "the tombstone";
  publish("a");
  heartbeat("900000");
  publish("a");
  EXPECT_EQ(remove(5), "current a") << "it has ended a timer";
  EXPECT_EQ(remove(by_key("a")), "5");
  EXPECT_TRUE(on.state().tables().key_timers.empty());
}

TEST_F(ReachOfRemoval, FreesALaneAlsoIfTheNackComesAfterThePurge) {
  add_group({.by = wire::OrderBy::topic, .lanes = 1});
  publish("ab");
  const auto claim = [this](std::uint64_t claim_id) {
    return std::get<wire::GroupChanged>(on.write(wire::GroupChange{.group = "g",
                                                                   .action = wire::GroupAction::want,
                                                                   .lease_ms = 600'000,
                                                                   .claim_id = claim_id,
                                                                   .want = {.events_max = 1, .bytes_max = 1'000}}));
  };
  const std::uint64_t lease = claim(1).lease;
  EXPECT_EQ(remove(0), "1");
  purge();
  ASSERT_EQ(waiting(), 0U);
  on.write(wire::GroupChange{.group = "g", .action = wire::GroupAction::nack, .lease = lease, .delay_ms = 3'600'000});
  EXPECT_NE(claim(2).lease, 0U);
}

TEST_F(ReachOfRemoval, LeavesOnlyTheDigestOfAnIdThatIsKeptForever) {
  wire::TopicChange forever{.topic = "t", .settings = {}};
  forever.settings.dedup_ms.kind = wire::Setting::Kind::forever;
  on.write(forever);
  const Request request{.events = {{.id = "erika-1", .source = "erika"}, {.id = "bob-1"}}};
  on.publish(request);
  EXPECT_EQ(remove(0), "1");
  for (const char* const state : {"in the log", "restated"}) {
    SCOPED_TRACE(state);
    on.restart();
    std::string names;
    ForeverIds::Walk walk;
    on.state().ids().forever().visit(walk, SIZE_MAX, [&names](TopicId, const EventId& id, const ForeverRow&) {
      names.append(id.source).append(id.id);
    });
    EXPECT_THAT(names, testing::Not(testing::AnyOf(testing::HasSubstr("bob"), testing::HasSubstr("erika"))));
    EXPECT_EQ(on.publish(request), "0@1d 1@2d");
    purge();
  }
}

TEST_F(ReachOfRemoval, TakesItsBytesOffAQuotaWithThePurge) {
  on.write(wire::TopicChange{.topic = "*", .settings = {}, .quota = wire::Quota{.bytes = 1'000'000}});
  on.pass_ms(1'000);
  on.publish({.events = {{.body = std::string(100, 'x')}, {.body = std::string(7, 'x')}}});
  EXPECT_EQ(remove(0), "1");
  purge();
  EXPECT_EQ(kept_usage(on.state(), on.state().topics().find("t").value()), 7U);
}

TEST_F(ReachOfRemoval, IsRememberedAsTheLastHoleOfItsPartition) {
  publish("xaab");
  EXPECT_EQ(remove(3), "1");
  purge();
  EXPECT_EQ(remove(by_key("a")), "2");
  const LastHole* const hole = on.state().tables().last_holes.find(on.state().topics().find("t").value());
  ASSERT_NE(hole, nullptr);
  EXPECT_EQ(std::pair(hole->first, hole->end), std::pair(Offset{1}, Offset{4}));
}

}  // namespace
}  // namespace weir::broker::test
