// Topics with partitions, in the log and in packs (docs/design/kafka.md#partitions).
#include <gtest/gtest.h>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::test {
namespace {

using Kind = wire::Setting::Kind;
using Lines = std::vector<std::string>;

TEST(Partitioning, KeysAreHashedAsByJavasClient) {
  for (const auto& [key, hash] : {std::pair("21", -973'932'308),
                                  {"abc", 479'470'107},
                                  {"foobar", -790'332'482},
                                  {"a-little-bit-long-string", -985'981'536}}) {
    EXPECT_EQ(partition_of_key(key, UINT32_MAX), hash & INT32_MAX) << key;
  }
}

/// The parameter says whether events are packed before the test looks at them.
class PartitionsTest : public testing::TestWithParam<bool> {
 protected:
  std::string write(WriteRequest request) { return places_of(one.write(std::move(request))); }
  void age() {
    if (GetParam()) { one.pack_all(); }
    one.restart();
  }
  /// Topic and offset of each event.
  Lines read(const std::string& pattern, const From& from = FromEarliest{}) {
    Lines lines = one.read({pattern}, from);
    for (std::string& line : lines) { line.resize(line.find(' ', line.find(' ') + 1)); }
    return lines;
  }
  Lines read_partition(std::uint32_t number, std::uint64_t offset) {
    const Selector selector{{Pattern::partition("t", number)}};
    ReadState state;
    one.node->start_read(selector, FromOffset{Offset{offset}},
                         [&state](const auto& start) { state = start.value().state; });
    Lines lines;
    for (bool is_at_end = false; !is_at_end; one.settle()) {
      one.settle();
      one.node->read(selector, state, {}, [&](const auto& batch) {
        for (const ReadEvent& event : batch.value().events) {
          lines.push_back(std::string(event.view().topic).append(" ").append(std::to_string(event.offset.value)));
        }
        state = batch->next;
        is_at_end = batch->up_to_date;
      });
    }
    return lines;
  }

  PackedNode one{[](NodeConfig& config) { config.packs.after_ms = GetParam() ? 1'000 : 3'600'000; }};
};
INSTANTIATE_TEST_SUITE_P(InLogAndPacks, PartitionsTest, testing::Bool());

TEST_P(PartitionsTest, WhatMatchesATopicMatchesAllItsPartitions) {
  write(with_partitions("t", 12));
  for (const char* partition : {"t$11", "t", "t$1", "t$1"}) { write(record_batch(partition, {})); }
  one.publish({.events = {{.topic = "t-other"}}});
  age();
  const Lines all{"t$11 0", "t 0", "t$1 0", "t$1 1"};
  EXPECT_EQ(read("t"), all);
  EXPECT_EQ(read("*").size(), all.size() + 1);
  EXPECT_EQ(read("t", FromLast{3}), Lines(all.begin() + 1, all.end()));
  EXPECT_EQ(read_partition(0, 0), Lines{"t 0"});
  EXPECT_EQ(read_partition(1, 1), Lines{"t$1 1"});
  EXPECT_EQ(read_partition(5, 0), Lines{});
  EXPECT_EQ(one.node->topics({}).topics.size(), 2);
  EXPECT_EQ(one.node->topics({.after = "t"}).topics.at(0).name, "t-other");
  EXPECT_EQ(one.node->counters().tables.topics, 2);
  EXPECT_EQ(one.node->topic("t")->partitions.at(1).next_offset, Offset{2});
}

TEST(Partitions, AListGetsPastATopicWithMoreOfThemThanATurnLooksAt) {
  PackedNode one([](NodeConfig& config) { config.looks_per_turn = 2; });
  one.write(with_partitions("t", 4));
  for (const char* partition : {"t$1", "t$2", "t$3"}) { one.write(record_batch(partition, {})); }
  one.write(with_partitions("u", 1));
  EXPECT_EQ(one.node->topics({}).next_after, "t");
  EXPECT_EQ(one.node->topics({.after = "t"}).topics.size(), 1);
}

TEST_P(PartitionsTest, AnIdIsFoundInAnyPartitionAfterTheTopicHasGrown) {
  write(with_partitions("t", 3));
  const Request keyed{.events = {{.id = "a", .key = "abc"}, {.id = "b", .key = "21"}}};
  const Request batch{.events = {{}, {}}, .key = "request"};
  write(record_batch("t$2", {}, {"c"}));
  const std::string first = write(view_of(keyed));
  const auto first_batch = std::get<wire::Published>(one.write(view_of(batch))).results;
  age();
  write(with_partitions("t", 1000));
  const auto again = std::get<wire::Published>(one.write(view_of(keyed))).results;
  EXPECT_EQ(again.at(0).partition, partition_of_key("abc", 3)) << first;
  EXPECT_EQ(again.at(1).partition, partition_of_key("21", 3));
  EXPECT_EQ(std::get<wire::Published>(one.write(view_of(batch))).results.at(1), first_batch.at(1).as_duplicate());
  EXPECT_EQ(write(record_batch("t$999", {}, {"c"})), "2:0d");
  EXPECT_EQ(write(view_of({.events = {{.id = "c", .body = "other"}}})), "id_reuse(0)");
  EXPECT_EQ(one.find_id({.topic = "t", .source = "", .id = "c"}), "published_before 0@1");
  EXPECT_EQ(one.state().last_position(), Position{5});
}

TEST_P(PartitionsTest, AnIdThatOutlivesItsEventKnowsItsPartition) {
  write(
      with_partitions("t", 3, {.age_ms = {}, .bytes = {}, .count = {Kind::value, 1}, .dedup_ms = {Kind::forever, 0}}));
  write(record_batch("t$2", {}, {"a"}));
  write(record_batch("t$2", {}, {"b"}));
  age();
  one.pass_ms(3'000);
  EXPECT_EQ(read("t"), Lines{"t$2 1"}) << "a partition has the limits of its topic";
  EXPECT_EQ(write(record_batch("t", {}, {"a"})), "2:0d");
}

TEST_P(PartitionsTest, TheNumberNeverFallsUntilTheTopicIsRemoved) {
  write(with_partitions("t", 3));
  write(record_batch("t$2", {}, {"a"}));
  age();
  EXPECT_EQ(write(with_partitions("t", 2)), "conflict(0)");
  EXPECT_EQ(write(with_partitions("t", 0)), "unchanged 0-0");
  EXPECT_EQ(write(with_partitions("t/*", 2)), "malformed(0)");
  write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(read("t"), Lines{});
  EXPECT_EQ(write(record_batch("t$2", {})), "no_topic(0)");
  write(with_partitions("t", 2));
  write(with_partitions("t", 3));
  EXPECT_EQ(write(record_batch("t$2", {}, {"a"})), "2:1") << "offsets continue, and ids are gone";
}

TEST_P(PartitionsTest, DeletedRecordsAreHiddenAtOnceAndThenRemoved) {
  write(with_partitions("t", 2));
  for (int i = 0; i < 3; ++i) { write(record_batch("t$1", {}, {"", ""})); }
  age();
  const auto truncate = [this](std::uint64_t before) {
    return write(
        wire::KafkaChange{.action = wire::KafkaAction::truncate, .name = "t", .offsets = {{"t$1", Offset{before}}}});
  };
  EXPECT_EQ(truncate(7), "expectation_failed(0)");
  EXPECT_EQ(truncate(3), "done");
  EXPECT_EQ(one.node->feature<Kafka>().partitions(Lines{"t$1"}).partitions.at(0).info.first_offset, Offset{3});
  one.pass_ms(3'000);
  EXPECT_EQ(read("t"), (Lines{"t$1 3", "t$1 4", "t$1 5"}));
  EXPECT_EQ(truncate(6), "done");
  one.pass_ms(3'000);
  EXPECT_EQ(read("t"), Lines{});
}

TEST_P(PartitionsTest, TheStateHasTheLatestEventOfAKeyFromAnyPartition) {
  wire::TopicSettings compacted;
  compacted.compact = true;
  write(with_partitions("t", 3, compacted));
  write(record_batch("t$2", {}, {""}, "k"));
  write(record_batch("t$1", {}, {""}, "k"));
  age();
  EXPECT_EQ(read("t", FromState{}), Lines{"t$1 0"});
  EXPECT_EQ(read("t", FromKey{.key = "k"}), Lines{"t$1 0"});
}

TEST_P(PartitionsTest, AnExpectationGuardsThePartitionThatItsEventsGoTo) {
  write(with_partitions("t", 12));
  const std::string of_key = values::partition_name("t", partition_of_key("foobar", 12));
  EXPECT_EQ(write(view_of({.events = {{.id = "a"}, {}}, .expectations = {{"t$11", 0}}})), "11:0 11:1");
  age();
  EXPECT_EQ(write(view_of({.events = {{}}, .expectations = {{"t$11", 0}}})), "expectation_failed(0)");
  EXPECT_EQ(write(view_of({.events = {{}}, .expectations = {{"t$12", 0}}})), "no_topic(0)");
  EXPECT_EQ(write(view_of({.events = {{.key = "foobar"}}, .expectations = {{"t$11", 2}}})), "conflict(0)");
  EXPECT_EQ(one.publish({.events = {{.key = "foobar"}}, .expectations = {{of_key, 0}}}), "0@3");
}

TEST_P(PartitionsTest, EventsWithoutAKeyShareAPartitionOfACompactedTopic) {
  wire::TopicSettings compacted;
  compacted.compact = true;
  write(with_partitions("t", 12, compacted));
  for (const char* id : {"", "", "a", "b"}) { one.publish({.events = {{.id = id}}}); }
  EXPECT_EQ(one.node->topic("t")->partitions.at(partition_of_key("", 12)).next_offset, Offset{4});
}

TEST_P(PartitionsTest, ADelayedEventGoesToThePartitionOfItsKey) {
  write(with_partitions("t", 12));
  one.publish({.events = {{.id = "a", .key = "foobar", .due = "+5000"}}});
  age();
  one.pass_ms(6'000);
  EXPECT_EQ(read("t"), Lines{values::partition_name("t", partition_of_key("foobar", 12)) + " 0"});
}

}  // namespace
}  // namespace weir::broker::test
