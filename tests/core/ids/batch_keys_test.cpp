// The key of a batch has a scope and a life of its own (docs/design/publishing.md#keys-of-batches).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

Request order_of(std::uint64_t principal, const std::string& topic, const std::string& body = "body") {
  return {.events = {{.topic = topic, .body = body}}, .key = "1001", .principal = principal};
}

TEST(KeyScope, IsThePrincipalAndTheTopicsInTheLogAndInAPack) {
  PackedNode on;
  EXPECT_EQ(on.publish(order_of(1, "north")), "0@1");
  EXPECT_EQ(on.publish(order_of(2, "south")), "0@2");
  for (const char* const where : {"in the log", "in a pack"}) {
    SCOPED_TRACE(where);
    EXPECT_EQ(on.publish(order_of(1, "north")), "0@1d");
    EXPECT_EQ(on.publish(order_of(2, "south")), "0@2d");
    EXPECT_EQ(on.publish(order_of(3, "south")), "0@2d") << "a retry with another token";
    EXPECT_EQ(on.publish(order_of(1, "south")), "0@2d") << "even if that has a batch with this key";
    EXPECT_EQ(on.publish(order_of(3, "south", "other")), "id_reuse(1)") << "the topic is shared";
    EXPECT_EQ(on.publish(order_of(1, "east")), "id_reuse(1)") << "the principal is";
    EXPECT_EQ(on.publish(order_of(0, "east")), "id_reuse(1)") << "without a token, it may be anybody";
    on.pack_all();
    on.restart();
  }
  EXPECT_EQ(on.publish(order_of(3, "east")), "0@3");
}

TEST(KeyScope, HasTheTopicsOfDelayedEvents) {
  PackedNode on;
  const auto delayed = [&on](std::uint64_t principal, const std::string& topic) {
    Request order = order_of(principal, topic);
    order.events.front().due = due_after(3'600'000);
    return on.publish(order);
  };
  const std::string first = delayed(1, "north");
  EXPECT_EQ(delayed(2, "south"), first);
  EXPECT_EQ(on.state().schedule().size(), 2U);
  EXPECT_EQ(delayed(3, "north"), first + "d");
  EXPECT_EQ(delayed(1, "east"), "id_reuse(1)") << "it would never reach that topic as a duplicate";
}

TEST(KeyScope, HasTheGroupsAndHoldsWithinOneEntry) {
  Applying log;
  log.apply(level_entry(wire::Level::dedup_rule));
  log.publish({{.events = {{}}}});
  log.change({.group = "g", .action = wire::GroupAction::put, .patterns = {"t"}});
  log.change({.group = "g", .action = wire::GroupAction::claim, .to = Position{1}, .lease_ms = 100});
  Request first = order_of(1, "north");
  Request of_same_group = order_of(2, "south");
  first.commits = of_same_group.commits = {{.group = "g", .lease = 1, .position = Position{1}}};
  EXPECT_THAT(texts_of(log.publish({first, of_same_group, order_of(2, "south"), order_of(3, "south")})),
              testing::ElementsAre("0@2", "id_reuse(1)", "0@3", "0@3d"));
}

TEST(KeyScope, IsTheWholeClusterForAKeyFromBeforeLevel8) {
  Applying log;
  log.apply(level_entry(wire::Level::outliving_ids));
  EXPECT_EQ(outcome(log.publish({order_of(1, "north")})), "0@1");
  EXPECT_EQ(outcome(log.publish({order_of(2, "south")})), "id_reuse(1)");
  log.apply(level_entry(wire::Level::dedup_rule));
  EXPECT_EQ(outcome(log.publish({order_of(2, "south")})), "id_reuse(1)");
  EXPECT_EQ(outcome(log.publish({order_of(2, "north")})), "0@1d");
}

/// The topics keep their last event.
class KeyLife : public testing::Test {
 protected:
  static constexpr wire::Setting kHour{wire::Setting::Kind::value, 3'600'000};
  static constexpr wire::Setting kSecond{wire::Setting::Kind::value, 1'000};
  static constexpr wire::Setting kForever{wire::Setting::Kind::forever, 0};

  void set_dedup(wire::Setting dedup, const std::string& topic = "t", std::uint16_t partitions = 0) {
    wire::TopicChange change{.topic = topic, .settings = {}, .partitions = partitions};
    change.settings.count = {wire::Setting::Kind::value, 1};
    change.settings.dedup_ms = dedup;
    on.write(change);
  }
  /// Retention takes what the topic has, in the partition of this key.
  void push_out(const std::string& topic = "t", const std::string& key = {}) {
    on.publish({.events = {{.topic = topic, .key = key}}});
    on.pass_ms(3'000);
  }
  /// The simulated store ends a file only when it is full, so this publishes too.
  void purge() {
    std::optional<Purged> purged;
    on.node->purge({}, 60'000, [&purged](auto result) { purged = std::move(result).value(); });
    while (!purged) {
      on.publish({.events = {{.topic = "filler"}}});
      on.pass_ms(100);
    }
    ASSERT_THAT(purged.value().erased, testing::ElementsAre("n1"));
    on.restart();
  }
  bool is_duplicate(const Request& batch) { return on.publish(batch).ends_with('d'); }

  PackedNode on;
  const Request delayed{.events = {{.key = "k", .due = due_after(20'000)}}, .key = "delayed"};
};

TEST_F(KeyLife, LastsWhileADelayedEventWaitsOrIsRetainedWhateverBecomesOfItsEnvelope) {
  set_dedup({}, "t", 3);
  EXPECT_FALSE(is_duplicate(delayed));
  // It leaves an unused envelope, so the purge moves the other one.
  on.publish({.events = {{.topic = "u", .due = due_after(1)}}});
  push_out("t", "k");
  push_out("t", "k");
  purge();
  ASSERT_EQ(on.state().schedule().size(), 1U);
  ASSERT_GT(on.state().topics().partition(kScheduleTopic).first_offset, Offset{});
  EXPECT_TRUE(is_duplicate(delayed)) << "it waits";
  on.pass_ms(25'000);
  ASSERT_EQ(on.state().schedule().size(), 0U);
  purge();
  on.clock.pass_ms(kRetainedWindowMsMin);
  EXPECT_TRUE(is_duplicate(delayed)) << "it is retained, although a floor has risen since";
  push_out("t", "k");
  EXPECT_TRUE(on.state().tables().retained_delays.rows().empty());
  EXPECT_FALSE(is_duplicate(delayed));
}

TEST_F(KeyLife, LastsForTheWindowFromTheDueTimeOn) {
  set_dedup({wire::Setting::Kind::value, 18'000});
  EXPECT_FALSE(is_duplicate(delayed));
  on.pass_ms(21'000);
  push_out();
  purge();
  ASSERT_EQ(on.state().topics().partition("t").first_offset, Offset{1});
  EXPECT_TRUE(is_duplicate(delayed));
  on.pass_ms(15'000);
  EXPECT_FALSE(is_duplicate(delayed));
}

TEST_F(KeyLife, OfADelayedBatchEndsWithItsTopic) {
  set_dedup(kForever);
  EXPECT_FALSE(is_duplicate(delayed));
  on.pass_ms(21'000);
  purge();
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_TRUE(on.state().tables().retained_delays.rows().empty());
  set_dedup(kForever);
  EXPECT_FALSE(is_duplicate(delayed));
}

TEST_F(KeyLife, LastsForTheLongestWindowEvenOfATopicThatHadItsEventAlready) {
  set_dedup(kSecond, "short");
  set_dedup(kHour);
  on.publish({.events = {{.id = "known"}}});
  const Request batch{.events = {{.topic = "short"}, {.id = "known"}}, .key = "both"};
  EXPECT_EQ(on.publish(batch), "0@2 0@1d");
  push_out("short");
  push_out();
  purge();
  EXPECT_EQ(on.publish(batch), "0@2d 0@1d");
  on.clock.pass_ms(kRetainedWindowMsMin);
  set_dedup({});
  set_dedup(kHour);
  EXPECT_FALSE(is_duplicate(batch)) << "what was forgotten does not come back";
}

TEST_F(KeyLife, OutlastsTheRemovalOfItsEventAsDoesTheId) {
  const Request batch{.events = {{.id = "1"}}, .key = "removed"};
  ASSERT_EQ(on.publish(batch), "0@1");
  const wire::EventRemoval::Event event{.position = Position{1}, .offset = {}};
  on.write(wire::TopicChange{
      .topic = "t", .action = wire::TopicAction::remove_events, .settings = {}, .removal = {.events = {event}}});
  purge();
  ASSERT_THAT(on.read({"t"}), testing::IsEmpty());
  EXPECT_EQ(on.publish({.events = {{.id = "1"}}}), "0@1d");
  EXPECT_EQ(on.publish({.events = {{.id = "1", .body = "other"}}}), "id_reuse(0)");
  EXPECT_EQ(on.publish({.events = {{.id = "2"}}, .key = "removed"}), "id_reuse(1)");
}

TEST_F(KeyLife, AChangeOfTheWindowForgetsNothingThatBothCover) {
  int number = 0;
  for (const wire::Setting before : {kHour, kForever}) {
    for (const wire::Setting after : {kHour, kForever, kSecond}) {
      const std::string topic = "t" + std::to_string(++number);
      SCOPED_TRACE(topic);
      const Request event{.events = {{.topic = topic, .id = "1"}}};
      const Request batch{.events = {{.topic = topic}}, .key = topic};
      set_dedup(before, topic);
      on.publish(event);
      on.publish(batch);
      push_out(topic);
      ASSERT_EQ(on.state().topics().partition(topic).first_offset, Offset{2});
      set_dedup(after, topic);
      if (after != kSecond) {
        EXPECT_TRUE(is_duplicate(event) && is_duplicate(batch));
        purge();
      }
      EXPECT_EQ(is_duplicate(event), after != kSecond);
      EXPECT_EQ(is_duplicate(batch), after != kSecond);
    }
  }
  EXPECT_EQ(on.state().ids().forever().size(), 1U) << "no key takes a row, nor an id from before the change";
}

TEST(ForeverBelowLevel8, KeepsNoKeyAndNoIdOfAnEarlierWindow) {
  Applying log;
  log.apply(level_entry(wire::Level::outliving_ids));
  wire::TopicChange change{.topic = "t", .settings = {}};
  change.settings.dedup_ms = {wire::Setting::Kind::value, 3'600'000};
  log.change(change);
  log.publish({{.events = {{.id = "1"}}}});
  change.settings.dedup_ms = {wire::Setting::Kind::forever, 0};
  log.change(change);
  log.publish({order_of(1, "t")});
  log.apply(retain_entry({{"t", Offset{2}}}));
  EXPECT_EQ(outcome(log.publish({{.events = {{.id = "1"}}}})), "2@3");
  EXPECT_EQ(outcome(log.publish({order_of(1, "t")})), "3@4");
}

}  // namespace
}  // namespace weir::broker::test
