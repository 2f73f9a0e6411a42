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
#include "tests/support/core/packed_node.hpp"
#include "values/event_marks.hpp"
#include "values/stored_header.hpp"

namespace weir::broker::test {
namespace {

/// Packs only when it is told to, by `packs` and a restart.
struct RemovingNode {
  using ByKey = RemovalQuery::ByKey;

  /// An event for each letter, which is its key. A capital deletes the key.
  void publish(std::string_view letters, const std::string& topic = "t") {
    wire::PublishBuilder builder;
    for (const char letter : letters) {
      const std::string key(1, static_cast<char>(letter | ' '));
      builder.add({.topic = topic, .key = key, .content_type = letter == key[0] ? "" : wire::kTombstoneType});
    }
    EXPECT_TRUE(std::holds_alternative<wire::Published>(on.write(builder.finish_view().value())));
  }
  void publish_one(const wire::EventView& event) {
    wire::PublishBuilder builder;
    builder.add(event);
    EXPECT_TRUE(std::holds_alternative<wire::Published>(on.write(builder.finish_view().value())));
  }
  void set_compact(std::optional<bool> compact) {
    wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
    change.settings.compact = compact;
    on.write(change);
  }
  void pack() {
    packs = true;
    on.restart();
    on.pack_all();
  }

  PlannedRemoval plan(const RemovalQuery& query) {
    std::optional<PlannedRemoval> planned;
    on.node->plan_removal(query, 1'000, [&planned](PlannedRemoval found) { planned = std::move(found); });
    on.settle();
    return planned.value();
  }
  /// How many events went, or the refusal as text_of() has it.
  std::string write(const PlannedRemoval& planned) {
    if (!planned) { return text_of(planned.error()); }
    if (planned->change.removal.events.empty()) { return "0"; }
    const wire::Outcome outcome = on.write(planned->change);
    const auto* const changed = std::get_if<wire::TopicChanged>(&outcome);
    return changed == nullptr ? text_of(outcome) : std::to_string(changed->removed_count);
  }
  static RemovalQuery at(std::uint64_t offset, std::uint32_t partition = 0) {
    return {.topic = "t", .events = RemovalQuery::ByOffset{Offset{offset}, partition}};
  }
  std::string remove(std::uint64_t offset, std::uint32_t partition = 0) { return write(plan(at(offset, partition))); }
  /// The result of each request, up to the last.
  std::string remove(ByKey asked) {
    std::string results;
    do {
      const PlannedRemoval planned = plan({.topic = "t", .events = asked});
      const std::string result = write(planned);
      results += (results.empty() ? "" : " ") + result;
      asked.rest = result.contains('(') ? std::nullopt : planned->next;
    } while (asked.rest);
    return results;
  }

  /// The offsets that a reader gets, and "gap".
  std::string read(const From& from = FromEarliest{}, const std::string& pattern = "t") {
    std::string offsets;
    for (const std::string& line : on.read({pattern}, from, {.events_max = 3})) {
      const std::size_t begin = line.find(' ') + 1;
      offsets += offsets.empty() ? "" : " ";
      offsets += line.starts_with("gap") ? "gap" : line.substr(begin, line.find(' ', begin) - begin);
    }
    return offsets;
  }
  ReadBatch page(const std::string& pattern, ReadState from) {
    ReadBatch batch;
    on.node->read(selector_of({pattern}), from, {.events_max = 100}, [&batch](auto got) { batch = *std::move(got); });
    on.settle();
    return batch;
  }
  [[nodiscard]] std::size_t waiting() const { return on.state().tables().removed_events.rows().size(); }

  bool packs = false;
  PackedNode on{[this](NodeConfig& config) { config.packs.after_ms = packs ? 1'000 : 1'000'000'000; }};
};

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
  EXPECT_EQ(remove(ByKey{.key = "a"}), "no_topic(0)");
  publish("a");
  EXPECT_EQ(remove(1), "no_topic(0)");
  EXPECT_EQ(remove(0, 1), "no_topic(0)");
  EXPECT_EQ(remove(ByKey{.key = "b"}), "0");
  EXPECT_EQ(remove(ByKey{.key = "a", .rest = RemovalCursor{"eother", {}, Position{1}}}), "malformed(0)");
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
  ByKey asked{.key = "a", .events_max = 2, .scan_max = 4};
  const PlannedRemoval first = plan({.topic = "t", .events = asked});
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

TEST_F(RemovedEvent, IsNeverTheLatestOfItsKeyInATopicThatWasEverCompacted) {
  set_compact(true);
  publish("aabaAbxxxxx");
  set_compact(false);
  for (const std::uint64_t latest : {4U, 5U}) { EXPECT_EQ(remove(latest), "conflict(0)"); }
  EXPECT_EQ(remove(ByKey{.key = "b"}), "conflict(0)");
  EXPECT_EQ(remove(2), "1");
  EXPECT_EQ(remove(ByKey{.key = "a", .events_max = 2, .scan_max = 4}), "0 2 1");
  EXPECT_EQ(read(), "4 5 6 7 8 9 10");
  EXPECT_EQ(remove(ByKey{.key = "a"}), "0");
  const RemovalCursor made_up{on.node->status().epoch, {}, Position{6}};
  EXPECT_EQ(remove(ByKey{.key = "b", .rest = made_up}), "conflict(0)");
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
  EXPECT_EQ(remove(ByKey{.key = "a"}), "1");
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
  EXPECT_EQ(remove(0, 1), "conflict(0)");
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
  EXPECT_EQ(on.state().tables().removed_events.digest(), 0U);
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
  EXPECT_THAT(node.remove(RemovingNode::ByKey{.key = "a"}), testing::EndsWith(" 1000 999 quota(0)"));
  EXPECT_EQ(node.waiting(), kRemovedEventsMax);
  EXPECT_EQ(node.remove(100'999), "0");
  const std::vector<std::uint64_t> after = costs();
  // A look-up for each of the 100 events would take three times the margin.
  for (std::size_t i = 0; i < before.size(); ++i) { EXPECT_LE(after[i], before[i] + 4'000) << i; }
}

TEST(RemovalCosts, OfAGroupsLagAreFarBelowThoseOfItsRemovedEvents) {
  constexpr std::uint64_t kRemoved = 20'000;
  RemovingNode node;
  for (std::uint64_t n = 0; n < kRemoved; n += 1'000) { node.publish(std::string(1'000, 'a')); }
  node.publish("bbb");
  node.remove(RemovingNode::ByKey{.key = "a"});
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
