// What apply makes of Kafka's producers and groups (docs/design/kafka.md).
#include <gtest/gtest.h>

#include "broker/core/features/kafka/kafka_listings.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

using wire::KafkaAction;

constexpr Producers::Partition kOnePartition{.id = TopicId{0}};

class KafkaStateTest : public testing::Test {
 protected:
  KafkaStateTest() {
    log.apply(level_entry(wire::Level::kafka));
    log.change(with_partitions("t", 3));
  }
  std::string produce_all(const std::vector<wire::PublishView>& batches) {
    std::string text;
    for (const auto& each : log.apply(sealed(raft::Command::publish, wire::merge(batches, now_ms))).outcomes) {
      text.append(text.empty() ? "" : ", ").append(places_of(each));
    }
    return text;
  }
  std::string produce(wire::ProducerBatch producer, const std::vector<std::string>& ids = {""},
                      const std::string& partition = "t$1") {
    return produce_all(std::vector{record_batch(partition, producer, ids)});
  }
  wire::Outcome outcome_of(const wire::KafkaChange& change) {
    return log.apply(sealed(raft::Command::kafka, wire::encode(wire::KafkaEntry{now_ms, {change}}))).outcomes.at(0);
  }
  std::string change(const wire::KafkaChange& change) { return text_of(outcome_of(change)); }
  std::uint64_t new_producer() { return std::get<wire::KafkaChanged>(outcome_of({})).number; }
  std::string rebalance(std::int32_t generation, std::vector<wire::KafkaMember> members, std::uint64_t term = 1) {
    return change({.action = KafkaAction::rebalance,
                   .name = "g",
                   .term = raft::Term{term},
                   .generation = {.number = generation, .protocol_type = "consumer", .members = std::move(members)}});
  }
  std::string commit(wire::KafkaCommitter by, std::uint64_t offset, const std::string& group = "g") {
    return change({.action = KafkaAction::commit,
                   .name = group,
                   .committer = std::move(by),
                   .offsets = {{"t$1", Offset{offset}}}});
  }
  [[nodiscard]] const KafkaState& kafka() const { return log.state.kafka(); }

  Applying log;
  std::uint64_t now_ms = 1'000;
};

TEST_F(KafkaStateTest, OneOfTheLastFiveBatchesGetsItsOffsetAgain) {
  for (std::uint32_t i = 0; i < 6; ++i) { produce({.id = 7, .sequence = 2 * i}, {"", ""}); }
  EXPECT_EQ(produce({.id = 7, .sequence = 2}, {"", ""}), "1:2d 1:3d");
  EXPECT_EQ(produce({.id = 7, .sequence = 0}, {"", ""}), "out_of_sequence(0)");
  EXPECT_EQ(produce({.id = 7, .sequence = 10}), "out_of_sequence(0)") << "another count";
  EXPECT_EQ(log.state.topics().partition("t$1").next_offset, Offset{12});
}

// Results are in the digest. Only members that have not packed the batch know its time, and older releases hash 0.
TEST_F(KafkaStateTest, ARetriedBatchGetsNoTime) {
  produce({.id = 7});
  const std::vector<wire::PublishView> retried{record_batch("t$1", {.id = 7})};
  const Applied applied = log.apply(sealed(raft::Command::publish, wire::merge(retried, now_ms)));
  EXPECT_EQ(std::get<wire::Published>(applied.outcomes.at(0)).results.at(0).time_ms, 0U);
}

TEST_F(KafkaStateTest, ABatchBehindAHoleIsRefusedAlsoWithinOneEntry) {
  const auto batch = [](std::uint32_t sequence) { return record_batch("t$1", {.id = 7, .sequence = sequence}); };
  EXPECT_EQ(produce_all({batch(1), batch(0), batch(2), batch(0), batch(1)}),
            "out_of_sequence(0), 1:0, out_of_sequence(0), 1:0d, 1:1");
  EXPECT_EQ(produce({.id = 7}, {""}, "t"), "0:0") << "each partition has its own sequence";
}

TEST_F(KafkaStateTest, ANewEpochBeginsAtZeroAndFencesTheOldOne) {
  produce({.id = 7});
  EXPECT_EQ(produce({.id = 7, .epoch = 1, .sequence = 1}), "out_of_sequence(0)");
  EXPECT_EQ(produce({.id = 7, .epoch = 1}), "1:1");
  EXPECT_EQ(produce({.id = 7, .sequence = 1}), "old_epoch(0)");
}

TEST_F(KafkaStateTest, InATopicThatCameBackAProducerCountsOnOrFromZero) {
  produce({.id = 7});
  produce({.id = 8});
  log.change(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  log.change(with_partitions("t", 3));
  EXPECT_EQ(produce({.id = 7}), "1:2");
  EXPECT_EQ(produce({.id = 7}), "1:2d");
  EXPECT_EQ(produce({.id = 8, .sequence = 1}), "1:3");
}

TEST(Producers, SequenceNumbersWrap) {
  Producers producers;
  const wire::ProducerBatch last{.id = 7, .sequence = INT32_MAX - 1};
  producers.stored(last, kOnePartition, {.sequence = last.sequence, .count = 3, .offset = {}}, 1);
  EXPECT_EQ(producers.check({.id = 7, .sequence = 1}, 1, kOnePartition, wire::Level::kafka).value(), nullptr);
}

TEST(Producers, TheRowThatWasUnusedForLongestGoes) {
  Producers producers;
  const Producers::Batch first{.sequence = 0, .count = 1, .offset = {}};
  for (std::uint64_t id = 1; id <= kProducerRowsMax; ++id) { producers.stored({.id = id}, kOnePartition, first, id); }
  producers.stored({.id = 1, .sequence = 1}, kOnePartition, {.sequence = 1, .count = 1, .offset = {}},
                   kProducerRowsMax);
  producers.stored({.id = kProducerRowsMax + 1}, kOnePartition, first, kProducerRowsMax);
  EXPECT_EQ(producers.rows().size(), kProducerRowsMax);
  EXPECT_TRUE(producers.check({.id = 1, .sequence = 2}, 1, kOnePartition, wire::Level::kafka).has_value());
  EXPECT_EQ(producers.check({.id = 2, .sequence = 1}, 1, kOnePartition, wire::Level::kafka).error().kind,
            wire::RefusalKind::unknown_producer);
}

TEST_F(KafkaStateTest, AnIdleProducerIsForgottenAfterADay) {
  const std::uint64_t id = new_producer();
  produce({.id = id});
  now_ms += kProducerKeptMs + 1;
  const std::uint64_t later = new_producer();
  EXPECT_EQ(produce({.id = id, .sequence = 1}), "unknown_producer(0)");
  EXPECT_EQ(produce({.id = later, .sequence = 1}), "out_of_sequence(0)");
}

TEST_F(KafkaStateTest, FromItsLevelOnAForgottenProducerResumesButNotBehindAMissingBatch) {
  const std::uint64_t id = new_producer();
  produce({.id = id});
  log.apply(level_entry(wire::Level::producer_resume));
  now_ms += kProducerKeptMs + 1;
  const std::uint64_t later = new_producer();
  const auto batch = [id](std::uint32_t sequence, bool follows) {
    return record_batch("t$1", {.id = id, .sequence = sequence, .follows = follows});
  };
  EXPECT_EQ(produce_all({batch(2, true), batch(1, false), batch(2, true), batch(1, false), batch(4, false)}),
            "unknown_producer(0), 1:1, 1:2, 1:1d, out_of_sequence(0)");
  EXPECT_EQ(produce({.id = id, .epoch = 1, .sequence = 1}), "out_of_sequence(0)") << "a new epoch begins at 0";
  EXPECT_EQ(produce({.id = later, .sequence = 1}), "out_of_sequence(0)") << "this one has lost nothing";
}

TEST_F(KafkaStateTest, AProducerLearnsWhereItsPartitionBegins) {
  produce({.id = 7}, {"", "", ""});
  change({.action = KafkaAction::truncate, .name = "t", .offsets = {{"t$1", Offset{2}}}});
  wire::Outcome stored = wire::Published{};
  wire::Outcome unknown = wire::refusal(wire::RefusalKind::unknown_producer, {});
  add_first_offset(log.state, "t$1", stored);
  add_first_offset(log.state, "t$1", unknown);
  EXPECT_EQ(std::get<wire::Published>(stored).first_offset, Offset{2});
  EXPECT_EQ(std::get<wire::Refused>(unknown).offset, Offset{2});
}

TEST_F(KafkaStateTest, AStateThatLacksTheLastProducersGivesOutLaterIds) {
  const std::uint64_t first = new_producer();
  EXPECT_EQ(new_producer(), first + 1);
  EXPECT_GT(Producers().new_id(now_ms + 1), first + 1);
}

TEST_F(KafkaStateTest, DuplicatesByIdLeaveABatchWithoutAnOffsetUnlessAllFit) {
  EXPECT_EQ(produce({.id = 7}, {"a", "b"}), "1:0 1:1");
  EXPECT_EQ(produce({.id = 8}, {"c", "a"}), "1:2 1:0d");
  EXPECT_EQ(produce({.id = 8}, {"c", "a"}), "");
  EXPECT_EQ(produce({.id = 9}, {"b"}), "1:1d");
  EXPECT_EQ(produce({.id = 9}, {"b"}), "1:1d");
  EXPECT_EQ(produce({.id = 9}, {"b"}, "t$2"), "1:1d") << "an id counts for the whole topic";
  EXPECT_EQ(produce({.id = 9}, {"b"}, "t$2"), "");
}

TEST_F(KafkaStateTest, ABatchCreatesNoTopicAndNoPartition) {
  EXPECT_EQ(produce({}, {""}, "other"), "no_topic(0)");
  EXPECT_EQ(produce({}, {""}, "t$3"), "no_topic(0)");
  EXPECT_EQ(change({.action = KafkaAction::open_topic, .name = "other"}), "done");
  EXPECT_EQ(produce({}, {""}, "other"), "0:0");
}

TEST_F(KafkaStateTest, ACompactedTopicTakesNoRecordWithoutAKey) {
  wire::TopicSettings compacted;
  compacted.compact = true;
  log.change(with_partitions("t", 0, compacted));
  EXPECT_EQ(produce({.id = 7}), "malformed(0)");
  EXPECT_EQ(produce_all(std::vector{record_batch("t$1", {.id = 7}, {""}, "key")}), "1:0");
}

TEST_F(KafkaStateTest, AnEventThatALeaderPlacedByOldPartitionsIsRefused) {
  EXPECT_EQ(
      outcome(log.publish(
          {{.events = {{.topic = "t", .key = "foobar"}, {.topic = "t", .key = "21"}, {.topic = "t", .key = "a"}}}})),
      "moved_on(0)");
  EXPECT_EQ(outcome(log.publish({{.events = {{.topic = "gone$1"}}}})), "moved_on(0)");
  EXPECT_EQ(log.state.last_position(), Position{});
}

TEST_F(KafkaStateTest, OnlyAMemberOfTheLastGenerationCommits) {
  EXPECT_EQ(commit({}, 1), "done");
  EXPECT_EQ(rebalance(2, {{.id = "a"}, {.id = "b", .instance_id = "pod"}}), "done");
  EXPECT_EQ(commit({2, "a"}, 2), "done");
  EXPECT_EQ(commit({}, 9), "unknown_member");
  EXPECT_EQ(commit({2, "c"}, 9), "unknown_member");
  EXPECT_EQ(commit({1, "a"}, 9), "old_generation");
  EXPECT_EQ(commit({3, "a"}, 9), "rebalancing");
  EXPECT_EQ(commit({2, "old", "pod"}, 9), "fenced_instance");
  EXPECT_EQ(rebalance(3, {}, 2), "deposed");
  EXPECT_EQ(change({.action = KafkaAction::remove_group, .name = "g"}), "has_members");
  EXPECT_EQ(kafka().groups.offsets("g"), (std::vector<wire::KafkaOffset>{{"t$1", Offset{2}}}));
}

TEST_F(KafkaStateTest, OffsetsGoWithTheirTopicOnceAllMembersAgreeOnThat) {
  const auto commit_all = [this] {
    change({.action = KafkaAction::commit,
            .name = "g",
            .offsets = {{"t", Offset{1}}, {"t$2", Offset{2}}, {"t-b", Offset{3}}, {"t/c", Offset{4}}}});
  };
  const wire::TopicChange removal{.topic = "t", .action = wire::TopicAction::remove, .settings = {}};
  for (const char* topic : {"t-b", "t/c"}) { log.change(with_partitions(topic, 1)); }
  commit_all();
  log.change(removal);
  EXPECT_EQ(kafka().groups.offsets("g").size(), 4);
  log.apply(level_entry(wire::Level::kafka_commits));
  log.change(with_partitions("t", 3));
  log.change(removal);
  const std::vector<wire::KafkaOffset> others{{"t-b", Offset{3}}, {"t/c", Offset{4}}};
  EXPECT_EQ(kafka().groups.offsets("g"), others);
  commit_all();
  EXPECT_EQ(kafka().groups.offsets("g"), others) << "the removal has overtaken that commit";
}

TEST_F(KafkaStateTest, OldAndNewCommitsAreSavedSideBySide) {
  commit({}, 1, "old");
  log.apply(level_entry(wire::Level::kafka_commits));
  const std::vector<wire::KafkaOffset> offsets{{"t$1", Offset{~std::uint64_t{1}}, "note", 7}};
  const std::uint64_t moved_ms = now_ms += 5;
  change({.action = KafkaAction::commit, .name = "g", .offsets = offsets});
  now_ms += 5;
  change({.action = KafkaAction::commit, .name = "g", .offsets = offsets});
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()).has_value());
  EXPECT_EQ(restored.kafka().digest(), kafka().digest());
  EXPECT_EQ(restored.kafka().groups.offsets("g"), offsets);
  EXPECT_EQ(restored.kafka().groups.moved_ms("g", "t$1"), moved_ms) << "the second commit moved nothing";
  EXPECT_EQ(restored.kafka().groups.moved_ms("old", "t$1"), 0);
}

TEST_F(KafkaStateTest, ANameIsOfOneKindOfGroup) {
  const auto own = [this](const std::string& name) {
    return outcome(log.change(wire::GroupChange{.group = name, .action = wire::GroupAction::put, .patterns = {"t"}}));
  };
  commit({}, 1);
  EXPECT_EQ(own("g"), "conflict(0)");
  own("own");
  EXPECT_EQ(commit({}, 1, "own"), "conflict(0)");
}

TEST_F(KafkaStateTest, AGroupExpiresAWeekAfterItsLastMemberOrCommit) {
  commit({}, 1, "idle");
  rebalance(1, {{.id = "a"}});
  now_ms += kEmptyGroupKeptMs;
  commit({}, 1, "busy");
  now_ms += 1;
  new_producer();
  EXPECT_EQ(kafka().groups.find("idle"), nullptr);
  EXPECT_TRUE(kafka().groups.offsets("idle").empty());
  EXPECT_EQ(kafka().groups.all().size(), 2);
}

TEST_F(KafkaStateTest, TheSavedStateHasItAllWhateverChangesWhileItIsSaved) {
  produce({.id = new_producer()}, {"a"});
  produce({.id = 7}, {"b", "a"});
  rebalance(1, {{.id = "a", .client_id = "c", .session_ms = 9, .protocols = {{"range", "m"}}, .assignment = "p"}});
  commit({1, "a"}, 1);
  change({.action = KafkaAction::configure, .name = "t", .configs = {{"segment.ms", "1"}}});
  change({.action = KafkaAction::truncate, .name = "t", .offsets = {{"t$1", Offset{1}}}});
  const std::string saved = log.state.save();
  LocalState restored;
  ASSERT_TRUE(restored.restore(saved).has_value());
  EXPECT_EQ(restored.kafka().digest(), kafka().digest());
  EXPECT_EQ(restored.topics().settings_digest(), log.state.topics().settings_digest());
  EXPECT_EQ(restored.kafka().groups.find("g")->generation, kafka().groups.find("g")->generation);
  EXPECT_EQ(restored.topics().partition_count("t"), 3);

  log.state.begin_saving({});
  std::optional<std::string> in_steps;
  for (std::uint32_t step = 0; !in_steps; ++step) {
    produce({.id = 7, .sequence = 2 + step});
    produce({.id = new_producer()});
    commit({1, "a"}, step);
    change({.action = KafkaAction::configure, .name = "t"});
    log.change(with_partitions("t", static_cast<std::uint16_t>(4 + step)));
    in_steps = log.state.go_on_saving(2);
  }
  EXPECT_EQ(*in_steps, saved);
}

TEST(LateKafkaCommit, IsRefusedInALaterTerm) {
  PackedNode on;
  on.write(with_partitions("t", 1));
  const auto commit = [&on](raft::Term term, std::uint64_t offset) {
    return text_of(on.write(wire::KafkaChange{
        .action = KafkaAction::commit, .name = "g", .term = term, .offsets = {{"t", Offset{offset}}}}));
  };
  const raft::Term before = on.node->status().term;
  on.restart();
  EXPECT_EQ(commit({}, 1), "done") << "from an older node";
  EXPECT_EQ(commit(on.node->status().term, 3), "done");
  EXPECT_EQ(commit(before, 2), "overloaded(0)");
  EXPECT_EQ(on.state().kafka().groups.offsets("g").at(0).offset, Offset{3});
}

}  // namespace
}  // namespace weir::broker::test
