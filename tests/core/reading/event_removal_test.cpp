// Single events are removed on one node (docs/design/state.md#removing-events).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/reading/live_source.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "tests/support/core/instructions.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/removing_node.hpp"
#include "values/event_marks.hpp"
#include "values/stored_header.hpp"

namespace weir::broker::test {
namespace {

class RemovedEvent : public testing::Test, public RemovingNode {};

TEST_F(RemovedEvent, IsAHoleInTheLogAfterARestartAndInAPack) {
  publish("abc");
  publish("de");
  EXPECT_EQ(remove(1), "1");
  EXPECT_EQ(remove(4), "1");
  EXPECT_EQ(remove(4), "0");
  EXPECT_NE(on.state().packs().unerased_since_ms(), 0U) << "an erasure will follow";
  for (const char* place : {"log", "pack"}) {
    SCOPED_TRACE(place);
    EXPECT_EQ(read(), "0 2 3");
    EXPECT_EQ(read(FromEarliest{}, "*"), "0 2 3");
    EXPECT_EQ(read(FromOffset{Offset{1}}), "2 3");
    EXPECT_EQ(read(FromLast{1}), "3");
    EXPECT_EQ(read(FromLast{3}), "0 2 3");
    EXPECT_EQ(read(FromLast{2}, "*"), "2 3");
    EXPECT_EQ(read(FromKey{.key = "b"}), "");
    const ReadBatch backward = page("t", {.after = Position{5}, .direction = Direction::backward});
    EXPECT_EQ(backward.events.size(), 3U);
    EXPECT_TRUE(backward.has_holes);
    EXPECT_EQ(on.node->topic("t")->next_offset, Offset{5});
    pack();
  }
  EXPECT_EQ(remove(2), "1");
  EXPECT_EQ(remove(1), "0");
  EXPECT_EQ(read(), "0 3");
}

TEST_F(RemovedEvent, MustHaveExisted) {
  EXPECT_EQ(remove(0), "no_topic(0)");
  EXPECT_EQ(remove(by_key("a")), "0");
  publish("a");
  EXPECT_EQ(remove(1), "no_topic(0)");
  EXPECT_EQ(remove(0, 1), "no_topic(0)");
  EXPECT_EQ(remove(by_key("b")), "0");
  RemovalQuery foreign = by_key("a");
  foreign.rest = RemovalCursor{.epoch = "eother", .after = {}, .last = Position{1}};
  EXPECT_EQ(remove(foreign), "malformed(0)");
  EXPECT_EQ(read(), "0");
}

TEST_F(RemovedEvent, IsCountedOnceIfTwoRequestsHaveFoundIt) {
  publish("ab");
  const PlannedRemoval late = plan(at(0));
  EXPECT_EQ(remove(0), "1");
  EXPECT_EQ(write(late), "0");
}

TEST_F(RemovedEvent, OfAKeyGoesOldestFirstAndOnlyIfItWasThereAtTheFirstRequest) {
  publish("aabaaxxxxxa");
  RemovalQuery asked = paged(by_key("a"), 2, 4);
  const PlannedRemoval first = plan(asked);
  EXPECT_EQ(write(first), "2");
  EXPECT_EQ(read(), "2 3 4 5 6 7 8 9 10");
  publish("a");
  asked.rest = first->next;
  EXPECT_EQ(remove(asked), "2 1");
  EXPECT_EQ(read(), "2 5 6 7 8 9 11");
}

TEST_F(RemovedEvent, LeavesTheStateAsIfItHadNeverBeenPublished) {
  publish("abaB");
  EXPECT_EQ(read(FromState{}), "2");
  EXPECT_EQ(read(FromState{}, "*"), "2");
  EXPECT_EQ(remove(2), "1");
  EXPECT_EQ(remove(3), "1") << "holes do not make the topic a compacted one";
  EXPECT_EQ(read(FromState{}), "0 1");
  EXPECT_EQ(read(FromState{}, "*"), "0 1");
  EXPECT_EQ(read(FromKey{.key = "a"}), "0 1");
}

TEST_F(RemovedEvent, TakesItsTimerAlongAndNoOther) {
  const auto has_timer = [this] { return !on.state().tables().key_timers.empty(); };
  for (int i = 0; i < 2; ++i) {
    publish_one({.topic = "t", .key = "erika", .headers = {{values::kTtlMark, "900000"}}});
  }
  EXPECT_EQ(remove(0), "1");
  EXPECT_TRUE(has_timer());
  EXPECT_EQ(remove(1), "1");
  EXPECT_FALSE(has_timer());
}

TEST_F(RemovedEvent, KeepsItsIdAndIsNoLag) {
  on.publish({.events = {{.id = "1"}}});
  on.write(wire::GroupChange{.group = "g", .patterns = {"t"}});
  EXPECT_EQ(on.groups().at(0).lag, 1U);
  EXPECT_EQ(remove(0), "1");
  EXPECT_EQ(on.publish({.events = {{.id = "1"}}}), "0@1d");
  EXPECT_EQ(on.groups().at(0).lag, 0U);
}

TEST_F(RemovedEvent, IsNotTheLatestOfItsKeyWhileItsTopicIsCompacted) {
  set_compact(true);
  publish("aabaAbxxxxx");
  EXPECT_EQ(remove(4), "current a");
  EXPECT_EQ(remove(5), "current b");
  EXPECT_EQ(remove(by_key("b")), "current b");
  EXPECT_EQ(remove(2), "1");
  EXPECT_EQ(remove(paged(by_key("a"), 2, 4)), "2 1");
  EXPECT_EQ(read(), "4 5 6 7 8 9 10");
  EXPECT_EQ(remove(by_key("a")), "0");
  RemovalQuery made_up = by_key("x");
  made_up.rest = RemovalCursor{.epoch = on.node->status().epoch, .after = Position{10}, .last = Position{11}};
  EXPECT_EQ(remove(made_up), "current x");
  keeps_current = true;
  EXPECT_EQ(remove(by_key("x")), "4");
  set_compact(false);
  EXPECT_EQ(remove(5), "1");
  EXPECT_EQ(read(), "4 10");
}

TEST_F(RemovedEvent, IsRefusedIfCompactionWasTurnedOnSinceItWasFound) {
  publish("aa");
  const PlannedRemoval unchecked = plan(at(1));
  set_compact(true);
  EXPECT_EQ(write(unchecked), "moved_on(0)");
  EXPECT_EQ(read(), "0 1");
}

TEST_F(RemovedEvent, MakesAReaderOfTheStateReadOnToWhatHasReplacedIt) {
  set_compact(true);
  publish("a");
  const ReadState began{.baseline = {.position = Position{1}, .is_state = true}};
  publish("a");
  EXPECT_EQ(remove(0), "1");
  EXPECT_EQ(page("t", began).complete_at, Position{2});
}

TEST_F(RemovedEvent, MayBeAnyOfAKeyThatWasErasedFromAClosedTopic) {
  set_compact(true);
  publish("aba");
  on.publish({.events = {{.closes = true}}});
  on.write(wire::TopicChange{
      .topic = "t", .action = wire::TopicAction::erase_key, .settings = {}, .key = wire::key_hash("a")});
  EXPECT_EQ(remove(2), "1");
  EXPECT_EQ(remove(by_key("a")), "1");
  EXPECT_EQ(read(), "1 3");
}

TEST_F(RemovedEvent, IsReplacedByAKafkaRecordOnlyInItsOwnPartition) {
  wire::TopicChange created = with_partitions("t", 2);
  created.settings.compact = true;
  on.write(created);
  const auto record = [this](std::uint32_t partition) {
    const std::string name = partition == 0 ? "t" : "t$1";
    wire::PublishBuilder builder;
    builder.set_producer({});
    builder.add({.topic = name, .key = "k", .headers = {{values::kCreatedHeader, "1"}}});
    EXPECT_TRUE(std::holds_alternative<wire::Published>(on.write(builder.finish_view().value())));
  };
  record(1);
  record(0);
  EXPECT_EQ(remove(0, 1), "current k");
  record(1);
  EXPECT_EQ(remove(0, 1), "1");
  EXPECT_EQ(read(), "0 1");
}

TEST_F(RemovedEvent, LosesItsRowWithAFloorOrWithItsTopic) {
  for (const char* letters : {"ab", "cd"}) { publish(letters); }
  const PlannedRemoval late = plan(at(1));
  for (const std::uint64_t offset : {0U, 2U}) { EXPECT_EQ(remove(offset), "1"); }
  wire::TopicChange limit{.topic = "t", .settings = {}};
  limit.settings.count = {wire::Setting::Kind::value, 2};
  on.write(limit);
  on.pass_ms(3'000);
  EXPECT_EQ(write(late), "0");
  EXPECT_EQ(waiting(), 1U);
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(waiting(), 0U);
  EXPECT_TRUE(on.state().tables().removed_events.by_topic().empty() && on.state().tables().last_holes.rows().empty());
}

TEST_F(RemovedEvent, IsNotPushedByAMemberThatAppliesItTogetherWithItsRemoval) {
  struct Runs : RunListener {
    [[nodiscard]] bool has_subscribers() const override { return true; }
    void applied(std::shared_ptr<const AppliedRun> run) override { last = std::move(run); }
    std::shared_ptr<const AppliedRun> last;
  };
  Applying log;
  log.apply(level_entry(wire::kLevelKnown));
  LiveSource source(log.state);
  const auto runs = std::make_shared<Runs>();
  source.add_listener(runs);
  const auto hand_over = [&](const Applied& applied) { source.applied(*decoded(log.log.back()), applied); };
  hand_over(log.publish({{.events = {{}}}}));
  wire::TopicChange removal{.topic = "t", .action = wire::TopicAction::remove_events, .settings = {}};
  removal.removal.events = {{Position{1}, Offset{0}}};
  hand_over(log.change(removal));
  source.flush({});
  EXPECT_TRUE(runs->last->is_incomplete && runs->last->entries.empty());
}

TEST(RemovedEventsTable, NeedsItsLevelAndIsSavedAsItWasAtTheBeginning) {
  Applying log;
  const auto remove = [&log](std::uint64_t offset) {
    wire::TopicChange change{.topic = "t", .action = wire::TopicAction::remove_events, .settings = {}};
    change.removal.events = {{Position{offset + 1}, Offset{offset}}};
    return outcome(log.change(change));
  };
  log.apply(level_entry(wire::Level::erased_keys));
  log.publish({{.events = std::vector<Event>(200)}});
  EXPECT_EQ(remove(0), "level_too_low(0)");
  log.apply(level_entry(wire::Level::removed_events));
  for (std::uint64_t offset = 0; offset < 100; ++offset) { remove(offset); }
  for (std::uint64_t offset = 100; offset < 103; ++offset) {
    const std::string whole = log.state.save();
    const std::uint64_t digest = log.state.tables().removed_events.digest();
    log.state.begin_saving({});
    remove(offset);
    std::optional<std::string> saved;
    while (!saved) { saved = log.state.go_on_saving(1); }
    ASSERT_EQ(*saved, whole);
    LocalState restored;
    ASSERT_TRUE(restored.restore(*saved));
    EXPECT_EQ(restored.tables().removed_events.rows().size(), offset);
    EXPECT_EQ(restored.tables().removed_events.digest(), digest);
    EXPECT_NE(log.state.tables().removed_events.digest(), digest);
    const Topic topic = restored.topics()[*restored.topics().find("t")];
    EXPECT_TRUE(topic.has_holes && !topic.was_compacted());
  }
}

// --- what it costs

/// The lesser of two runs, as an array may double or a checkpoint begin in one.
std::uint64_t least_instructions(const std::function<void()>& work) {
  return std::min(instructions_of(work), instructions_of(work));
}

TEST(RemovalCosts, ByOffsetAreTheSameInAShortAndInALongTopic) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  std::vector<std::uint64_t> instructions;
  std::vector<std::size_t> pack_reads;
  for (const std::uint64_t events : {1'000U, 200'000U}) {
    RemovingNode node;
    for (std::uint64_t n = 0; n < events; n += 100) { node.publish(std::string(100, 'a')); }
    std::uint64_t offset = events / 2;
    const auto remove_next = [&] { EXPECT_EQ(node.remove(offset++), "1"); };
    remove_next();
    instructions.push_back(least_instructions(remove_next));
    node.pack();
    const std::size_t before = node.on.pack_reads;
    remove_next();
    pack_reads.push_back(node.on.pack_reads - before);
  }
  EXPECT_LE(instructions[1], instructions[0] + (instructions[0] / 16));
  EXPECT_GT(pack_reads[0], 0U);
  EXPECT_EQ(pack_reads[1], pack_reads[0]);
}

TEST(RemovalCosts, AFullTableRefusesMoreAndCostsOtherTopicsNothing) {
  RemovingNode node;
  std::vector<Event> mixed(1'000, {.key = "a"});
  mixed.push_back({.topic = "others/1"});
  for (std::size_t n = 0; n <= kRemovedEventsMax; n += 1'000) { node.on.publish({.events = mixed}); }
  const ReadState last_page{.after = node.on.state().last_position()};
  node.publish(std::string(100, 'x'), "others/1");
  node.publish("x", "spare");
  const auto costs = [&] {
    if (!kCountsInstructions) { return std::vector<std::uint64_t>(); }
    return std::vector{least_instructions([&] { node.page("others/1", last_page); }),
                       least_instructions([&] { node.page("others/*", last_page); }),
                       least_instructions([&] { node.publish("x", "spare"); })};
  };
  const std::vector<std::uint64_t> before = costs();
  EXPECT_EQ(node.remove(100'999), "1");
  EXPECT_THAT(node.remove(RemovingNode::by_key("a")), testing::EndsWith(" 1000 999 quota(0)"));
  EXPECT_EQ(node.waiting(), kRemovedEventsMax);
  EXPECT_EQ(node.remove(100'999), "0");
  RemovalQuery dry_run = RemovingNode::by_key("a");
  dry_run.is_dry_run = true;
  EXPECT_GT(node.plan(dry_run).value().change.removal.events.size(), 900U) << "it needs no room";
  const std::vector<std::uint64_t> after = costs();
  // A look-up for each of the 100 events would take three times the margin.
  for (std::size_t i = 0; i < before.size(); ++i) { EXPECT_LE(after[i], before[i] + 4'000) << i; }
}

TEST(RemovalCosts, OfAGroupsLagAreFarBelowThoseOfItsRemovedEvents) {
  constexpr std::uint64_t kRemoved = 20'000;
  RemovingNode node;
  for (std::uint64_t n = 0; n < kRemoved; n += 1'000) { node.publish(std::string(1'000, 'a')); }
  node.publish("bbb");
  node.remove(RemovingNode::by_key("a"));
  ASSERT_EQ(node.waiting(), kRemoved);
  const Selector selector = selector_of({"t"});
  for (const std::uint64_t after : {0U, 1U, 63U, 64U, 12'345U, 19'999U, 20'000U}) {
    std::size_t looks = kLooksPerTurn;
    EXPECT_EQ(count_removed(node.on.state(), selector, Position{after}, looks), kRemoved - after);
    EXPECT_LT(looks, kLooksPerTurn) << "it is charged to the turn";
  }
  if (!kCountsInstructions) { return; }
  std::size_t looks = kLooksPerTurn;
  const auto count = [&] { static_cast<void>(count_removed(node.on.state(), selector, Position{5}, looks)); };
  EXPECT_LT(instructions_of(count), 3 * kRemoved) << "a walk takes more than ten for each";
}

TEST(RemovalCosts, RowsBelowAFloorGoInSteps) {
  RemovedEvents table;
  for (std::uint64_t n = 0; n < 100; ++n) { table.add(Position{n + 1}, {TopicId{1}, Offset{n}}); }
  table.drop_before(TopicId{1}, Offset{90});
  EXPECT_FALSE(table.resume_dropping(40));
  EXPECT_EQ(table.rows().size(), 60U);
  EXPECT_TRUE(table.resume_dropping(60));
  EXPECT_EQ(table.rows().size(), 10U);
}

TEST(RemovalCosts, RowsOfDroppedAndOfMergedPacksGoInSteps) {
  RemovedEvents table;
  for (std::uint64_t n = 0; n < 200; ++n) { table.add(Position{n + 1}, {TopicId{n % 3}, Offset{n}}); }
  table.drop_within(Position{10}, Position{100});
  EXPECT_FALSE(table.resume_dropping(40));
  EXPECT_EQ(table.rows().size(), 160U);
  EXPECT_TRUE(table.resume_dropping(60));
  EXPECT_EQ(table.within(Position{9}, Position{101}), wire::PositionSet({Position{10}, Position{101}}));

  table.drop_among(wire::PositionSet({Position{1}, Position{50}, Position{127}, Position{191}}));
  EXPECT_FALSE(table.resume_dropping(50)) << "a row that stays is charged too";
  EXPECT_TRUE(table.resume_dropping(60));
  EXPECT_EQ(table.rows().size(), 107U);
  for (const std::uint64_t gone : {1U, 127U, 191U}) { EXPECT_FALSE(table.contains(Position{gone})) << gone; }
}

TEST(RemovalCosts, AFullTableHasRoomOnceATopicIsDeletedAndItsRowsGoInSteps) {
  constexpr std::size_t kRowsPerStep = 1'000;
  Applying log;
  log.looks = kRowsPerStep;
  log.apply(level_entry(wire::Level::selected_removals));
  const Request request{.events = std::vector<Event>(kRowsPerStep)};
  for (std::uint64_t offset = 0; offset < kRemovedEventsMax; offset += kRowsPerStep) {
    log.publish({request});
    wire::TopicChange page{.topic = "t", .action = wire::TopicAction::remove_events, .settings = {}};
    for (std::uint64_t each = offset; each < offset + kRowsPerStep; ++each) {
      page.removal.events.push_back({.position = Position{each + 1}, .offset = Offset{each}});
    }
    log.change(page);
  }
  log.publish({{.events = {{.topic = "other"}}}});
  wire::TopicChange one_more{.topic = "other", .action = wire::TopicAction::remove_events, .settings = {}};
  one_more.removal.events.push_back({.position = Position{kRemovedEventsMax + 1}, .offset = Offset{0}});
  ASSERT_EQ(outcome(log.change(one_more)), "quota(0)");

  const RemovedEvents& table = log.state.tables().removed_events;
  std::size_t pauses = 0;
  log.between = [&pauses] { ++pauses; };
  const wire::TopicChange deletion{.topic = "t", .action = wire::TopicAction::remove, .settings = {}};
  const Applied applied = log.apply(topic_entry({deletion, one_more}));
  EXPECT_EQ(std::get<wire::TopicChanged>(applied.outcomes.back()).removed_count, 1U);
  EXPECT_GE(pauses, kRemovedEventsMax / kRowsPerStep);
  EXPECT_EQ(table.rows().size(), 1U);
  EXPECT_EQ(table.live_count(), 1U);
}

TEST(RemovalCosts, ByAFilterAreThoseOfItsRead) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  const EventFilter filter{.sources = {"erika"}};
  std::vector<std::uint64_t> of_read;
  std::vector<std::uint64_t> of_removal;
  for (const std::size_t events : {10U, 90U}) {
    RemovingNode node;
    node.on.publish({.events = std::vector<Event>(events, {.source = "bob"})});
    node.on.publish({.events = std::vector<Event>(10 * events, {.topic = "other"})});
    const auto take = [&filter](const std::expected<ReadBatch, ReadError>& batch) {
      EXPECT_TRUE(std::ranges::none_of(batch->events, [&](const ReadEvent& event) { return filter.matches(event); }));
    };
    const auto read = [&] {
      node.on.node->read(selector_of({"t"}), {}, {}, take);
      node.on.settle();
    };
    const auto remove = [&] { node.remove({.topic = "t", .events = filter}); };
    remove();
    of_read.push_back(instructions_of(read));
    of_removal.push_back(instructions_of(remove));
  }
  EXPECT_LE(2 * (of_removal[1] - of_removal[0]), 3 * (of_read[1] - of_read[0])) << "for each further event";
}

TEST(RemovalCosts, ACheckpointOnlyCopiesAFullTableThatHasNotChanged) {
  RemovedEvents table;
  for (std::uint64_t n = 0; n < kRemovedEventsMax; ++n) { table.add(Position{n + 1}, {TopicId{n % 7}, Offset{n}}); }
  table.begin_saving();
  if (kCountsInstructions) {
    EXPECT_LT(instructions_of([&table] { table.begin_saving(); }), 200U);
  }
  ImageWriter image;
  std::size_t looks = kRemovedEventsMax / 25;
  EXPECT_TRUE(table.go_on_saving(looks, image));
  EXPECT_LT(image.content().size(), 21 * kRemovedEventsMax);
}

}  // namespace
}  // namespace weir::broker::test
