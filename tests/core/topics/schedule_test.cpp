// Delayed events: what apply decides, and how a leader delivers them and frees their space
// (docs/design/groups.md#delayed-events).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/history/read/event_copy.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

using testing::HasSubstr;

wire::IdClaim cancellation_of(const std::string& id, const std::string& owner = "") {
  return {.topic = "t", .source = {}, .id = id, .owner = owner, .action = wire::ClaimAction::release};
}

class Delays : public testing::Test {
 protected:
  void SetUp() override { log.apply(level_entry(wire::Level::schedule)); }
  std::string publish(const std::vector<Event>& events, std::uint64_t time_ms = 1'000) {
    return outcome(log.publish({{.events = events}}, time_ms));
  }
  void remove(const std::string& topic) {
    log.change(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
  }
  [[nodiscard]] const Schedule& schedule() const { return log.state.schedule(); }
  Applying log;
};

TEST_F(Delays, AreDeliveredOnceAndNeverEarly) {
  EXPECT_EQ(publish({{.due = due_after(500)}, {}, {.due = due_at(1'700)}}), "due 1500 0@2 due 1700");
  EXPECT_EQ(publish({{.takes = 1}}, 1'499), "moved_on(0)");
  EXPECT_EQ(publish({{.takes = 1}, {.takes = 3}}, 1'500), "moved_on(0)") << "all or nothing";
  EXPECT_EQ(publish({{.takes = 1}, {.takes = 1}}, 1'500), "moved_on(0)");
  EXPECT_THAT(texts_of(log.publish({{.events = {{.takes = 1}}}, {.events = {{.takes = 1}}}}, 1'500)),
              testing::ElementsAre("1@4", "moved_on(0)"));
  EXPECT_EQ(publish({{.takes = 1}}, 1'500), "moved_on(0)") << "as another leader would try";
  EXPECT_EQ(publish({{.due = due_at(1'700), .takes = 3}}, 1'500), "2@5") << "its envelope moves";
  EXPECT_EQ(publish({{.takes = 3}}, 1'700), "moved_on(0)");
  EXPECT_EQ(publish({{.takes = 5}}, 1'700), "2@6");
  EXPECT_EQ(std::tuple(schedule().size(), schedule().bytes().memory, schedule().bytes().payload),
            std::tuple(0U, 0U, 0U));
}

TEST_F(Delays, HaveTheirIdFromTheFirstMoment) {
  EXPECT_EQ(publish({{.id = "a", .due = "+500"}, {.id = "a", .due = "+900"}}), "due 1500 due 1500d");
  EXPECT_EQ(publish({{.id = "a", .due = "+500"}}, 1'100), "due 1500d");
  EXPECT_EQ(publish({{.id = "a"}}, 1'100), "due 1500d");
  EXPECT_EQ(publish({{.id = "a", .body = "other", .due = "+500"}}, 1'100), "id_reuse(0)");
  EXPECT_EQ(outcome(log.claim({{.topic = "t", .source = {}, .id = "a"}}, 1'100)), "scheduled due 1500");
  EXPECT_EQ(publish({{.id = "a", .takes = 1}}, 1'500), "0@2");
  EXPECT_EQ(publish({{.id = "a", .due = "+500"}}, 1'500), "0@2d");
  EXPECT_EQ(publish({{.topic = "u", .id = "a", .due = "+1"}, {.id = "a", .source = "s", .due = "+1"}}, 1'500),
            "due 1501 due 1501");
}

TEST_F(Delays, AreCancelledByTheirId) {
  publish({{.id = "a", .due = "+500"}});
  EXPECT_EQ(outcome(log.claim({cancellation_of("a", "w")})), "conflict(0)");
  EXPECT_EQ(outcome(log.claim({cancellation_of("a")})), "cancelled due 1500");
  EXPECT_EQ(outcome(log.claim({cancellation_of("a")})), "unclaimed");
  EXPECT_EQ(publish({{.id = "a", .takes = 1}}, 1'500), "moved_on(0)");
  EXPECT_EQ(publish({{.id = "a", .body = "other", .due = "+5"}}, 1'500), "due 1505") << "the id is free again";
  publish({{.id = "a", .body = "other", .takes = 2}}, 1'505);
  EXPECT_EQ(outcome(log.claim({cancellation_of("a")}, 1'505)), "published_before 0@3");
}

TEST_F(Delays, ShareTheFateOfTheirBatch) {
  Request batch{.events = {{.due = "+500"}, {}}, .expectations = {{"t", 7}}, .key = "k"};
  EXPECT_EQ(outcome(log.publish({batch})), "expectation_failed(0)");
  EXPECT_EQ(schedule().size(), 0U);
  batch.expectations.clear();
  EXPECT_EQ(outcome(log.publish({batch})), "due 1500 0@2");
  EXPECT_EQ(outcome(log.publish({batch}, 1'100)), "due 1500d 0@2d");
  EXPECT_EQ(publish({{}, {.due = "soon"}}, 1'100), "malformed(0)");
  EXPECT_EQ(schedule().size(), 1U);
}

TEST_F(Delays, EndWithTheirTopicAndAreSavedAtEveryStepOfThat) {
  publish({{.id = "a", .due = "+5"}, {.topic = "u", .id = "a", .due = "+5"}});
  publish(std::vector<Event>(3'000, {.due = "+5"}));
  remove("t");
  EXPECT_EQ(schedule().size(), 1U);
  ASSERT_TRUE(schedule().has_cancelled()) << "one entry does not drop them all";
  EXPECT_EQ(publish({{.takes = 3'002}}, 1'005), "moved_on(0)");
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  ASSERT_TRUE(restored.add_delta(log.state.take_delta()));
  ASSERT_TRUE(restored.finish_restore());
  EXPECT_EQ(restored.schedule().digest(), schedule().digest());
  EXPECT_EQ(restored.save(), log.state.save());
  ASSERT_TRUE(restored.schedule().has_cancelled());
  log.state = std::move(restored);
  EXPECT_EQ(publish({{.id = "a", .due = "+5"}, {.topic = "u", .id = "a"}}, 1'005), "due 1010 due 1005d");
  EXPECT_EQ(schedule().rows().size(), 2U);
}

TEST(DelayLimits, RefuseWithCauseAndCureUntilThereIsRoom) {
  Applying log;
  log.state = LocalState(1U << 20U, {.memory = 2 * Schedule::memory_of({.source = {}, .id = "a"}), .payload = 20});
  log.apply(level_entry(wire::Level::schedule));
  const auto publish = [&log](const std::string& id, std::size_t bytes) {
    const auto result = log.publish({{.events = {{.id = id, .body = std::string(bytes, 'x'), .due = "+5"}}}}).outcomes;
    const auto* const refused = std::get_if<wire::Refused>(&result.at(0));
    return text_of(result.at(0)) + (refused == nullptr ? "" : refused->detail);
  };
  EXPECT_EQ(publish("a", 10), "due 1005");
  EXPECT_THAT(publish("b", 11), testing::AllOf(HasSubstr("quota"), HasSubstr("payloads")));
  EXPECT_EQ(publish("b", 10), "due 1005");
  EXPECT_THAT(publish("c", 0), testing::AllOf(HasSubstr("quota"), HasSubstr("memory"), HasSubstr("cancel")));
  EXPECT_EQ(publish("a", 10), "due 1005d") << "a retry needs no room";
  log.claim({cancellation_of("a")});
  EXPECT_EQ(publish("c", 10), "due 1005");
}

class Deliverer : public testing::Test {
 protected:
  void schedule(const std::string& id, std::uint64_t delay_ms) {
    EXPECT_THAT(alone.publish({.events = {{.id = id, .body = id, .due = due_after(delay_ms)}}}), HasSubstr("due "));
  }
  /// The bodies of all events that a reader can see.
  std::string bodies() {
    std::string all;
    for (const std::string& line : alone.read({"**"})) { all += line.substr(line.rfind('|') + 1); }
    return all;
  }
  [[nodiscard]] std::uint64_t first_envelope() const {
    const Topics& topics = alone.state().topics();
    return topics[topics.find(kScheduleTopic).value()].first_offset.value;
  }
  std::uint64_t erase_within_ms = 20'000;  ///< envelopes move after a quarter of it
  PackedNode alone{[this](NodeConfig& config) { config.packs.erase_within_ms = erase_within_ms; }};
};

TEST_F(Deliverer, PublishesByDueTimeAndThenInOrderOfPublishing) {
  schedule("d", 200);
  schedule("b", 100);
  schedule("x", 100);
  schedule("c", 100);
  schedule("a", 50);
  alone.write(cancellation_of("x"));
  alone.pass_ms(40);
  EXPECT_EQ(bodies(), "");
  alone.pass_ms(60);
  EXPECT_EQ(bodies(), "abc");
  alone.restart();
  EXPECT_EQ(bodies(), "abcd");
  EXPECT_EQ(alone.node->counters().schedule.events, 0U);
}

TEST_F(Deliverer, PublishesManyInFewEntries) {
  alone.publish({.events = std::vector<Event>(500, {.body = "x", .due = due_after(50)})});
  const raft::Index before = alone.state().applied_index();
  alone.pass_ms(60);
  EXPECT_EQ(bodies(), std::string(500, 'x'));
  EXPECT_LE(alone.state().applied_index() - before, 2U);
}

TEST_F(Deliverer, DrainsABacklogThatIsScatteredOverPacksWithFewReadsAndWithoutPauses) {
  constexpr std::uint64_t kCount = 6'000;
  constexpr std::uint64_t kStride = 2'347;  // coprime to the count
  erase_within_ms = 3'600'000;
  alone.restart();
  const std::uint64_t due_ms = alone.clock.wall + 600'000;
  Request request;
  for (std::uint64_t number = 0; number < kCount; ++number) {
    const std::uint64_t rank = number * kStride % kCount;
    const std::string text = std::to_string(rank);
    request.events.push_back({.id = text, .body = text + " ", .key = "k" + text, .due = due_at(due_ms + rank)});
    // The last ones stay in the log.
    if (request.events.size() == 1'000) { alone.publish(std::exchange(request, {})); }
    if (number == 1'999 || number == 4'999) { alone.pack_all(); }
  }
  alone.builds = false;
  alone.clock.pass_ms(700'000);
  const std::size_t reads = alone.pack_reads;
  alone.pass_ms(20);
  EXPECT_EQ(alone.state().schedule().size(), 0U);
  EXPECT_LT(alone.pack_reads - reads, 10U);

  std::string in_order;
  for (std::uint64_t rank = 0; rank < kCount; ++rank) { in_order += std::to_string(rank) + " "; }
  EXPECT_TRUE(bodies() == in_order);
  EXPECT_THAT(alone.read({"t"}, FromLast{1}), testing::ElementsAre(testing::EndsWith("||5999|k5999||5999 ")));
}

TEST_F(Deliverer, PicksFewAmongManyWithFewReads) {
  erase_within_ms = 3'600'000;
  alone.restart();
  for (int round = 0; round < 20; ++round) {
    Request request{.events = std::vector<Event>(100, {.body = "later", .due = due_after(3'600'000)})};
    request.events[50] = {.body = "x", .due = due_after(100'000)};
    alone.publish(request);
  }
  alone.pack_all();
  alone.clock.pass_ms(100'000);
  const std::size_t reads = alone.pack_reads;
  alone.pass_ms(2'000);
  EXPECT_LT(alone.pack_reads - reads, 10U) << "it is no read for each";
  EXPECT_EQ(bodies(), std::string(20, 'x'));
}

TEST(EventCopy, HasAllTextsOfItsEvent) {
  const wire::EventView event{.topic = "t",
                              .id = "i",
                              .source = "",
                              .key = "k",
                              .content_type = "c",
                              .headers = {{.name = "a", .value = ""}, {.name = "b", .value = "2"}},
                              .body = std::string_view("\0x", 2)};
  const EventCopy copy(event);
  const auto texts = [](const wire::EventView& of) {
    return std::tuple(of.topic, of.id, of.source, of.key, of.content_type, of.headers, of.body);
  };
  EXPECT_TRUE(texts(copy.view()) == texts(event));
}

TEST_F(Deliverer, MovesEnvelopesThatKeepUsedOnesOnTheDisk) {
  schedule("b", 12'000);
  schedule("a", 10);
  alone.pass_ms(4'000);
  EXPECT_EQ(first_envelope(), 0U);
  alone.pass_ms(4'000);
  EXPECT_EQ(first_envelope(), 2U);
  alone.restart();
  EXPECT_EQ(bodies(), "a");
  alone.pass_ms(6'000);
  EXPECT_EQ(bodies(), "ab");
  EXPECT_EQ(first_envelope(), 3U);
}

TEST_F(Deliverer, MovesAnEnvelopeThatSharesItsEntryWithAUsedOne) {
  alone.publish({.events = {{.body = "a", .due = due_after(10)}, {.body = "k", .due = due_after(3'600'000)}}});
  alone.pass_ms(10'000);
  EXPECT_EQ(first_envelope(), 2U) << "a floor never lies within an entry";
}

TEST_F(Deliverer, MovesDoNotLeadToFurtherMoves) {
  for (int n = 0; n < 100; ++n) {
    schedule("k" + std::to_string(n), 3'600'000);
    if (n == 0) { schedule("a", 10); }
    alone.pass_ms(50);
  }
  alone.pass_ms(10'000);
  const Position moved = alone.state().last_position();
  alone.pass_ms(20'000);
  EXPECT_EQ(alone.state().last_position(), moved);
}

TEST_F(Deliverer, DeliversAndLetsAPurgeEndWhileLogTimeIsAhead) {
  alone.clock.wall += 3'600'000;
  alone.restart();
  schedule("k", 500);
  schedule("x", 500);
  alone.write(cancellation_of("x"));
  alone.clock.wall -= 3'600'000;
  alone.restart();
  alone.node->purge({}, 60'000, [](const auto& /*result*/) {});
  alone.pass_ms(5'000);
  EXPECT_EQ(bodies(), "k");
  EXPECT_EQ(first_envelope(), 2U);
}

TEST_F(Deliverer, APurgeErasesWhatWasCancelledAndKeepsWhatWaits) {
  erase_within_ms = 3'600'000;
  alone.restart();
  schedule("k", 30'000);
  schedule("x", 30'000);
  const raft::Index scheduled = alone.state().applied_index();
  alone.write(cancellation_of("x"));
  std::optional<Purged> purged;
  alone.node->purge({}, 60'000, [&purged](auto result) { purged = std::move(result).value(); });
  for (int ms = 0; ms < 20'000 && !purged; ms += 100) {
    alone.publish({.events = {{.body = ""}}});  // the simulated store ends a file only when it is full
    alone.pass_ms(100);
  }
  ASSERT_TRUE(purged) << "a purge does not wait until envelopes move by their age";
  EXPECT_THAT(purged->erased, testing::ElementsAre("n1"));
  EXPECT_EQ(first_envelope(), 2U);
  EXPECT_GT(alone.store().first_index(), scheduled);
  alone.pass_ms(30'000);
  EXPECT_EQ(bodies(), "k");
}

}  // namespace
}  // namespace weir::broker::test
