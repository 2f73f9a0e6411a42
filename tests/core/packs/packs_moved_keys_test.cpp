// Compaction of keys that stand in several partitions, and under Kafka's configs (docs/design/state.md#keys).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>
#include <sstream>

#include "broker/core/state/query/partitioning.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"

namespace weir::broker::test {
namespace {

/// The topic is `t`. An empty value is a tombstone.
class CompactedPartitions : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;
  static constexpr std::uint64_t kKeptMs = 20'000;

  void create(std::uint16_t partitions, std::vector<wire::NamedBytes> configs = {}) {
    wire::TopicChange change = with_partitions("t", partitions);
    change.settings = limits;
    change.settings.compact = true;
    if (!configs.empty()) { change.kafka_configs = std::move(configs); }
    ASSERT_TRUE(std::holds_alternative<wire::TopicChanged>(one.write(change)));
  }
  /// By weir's own API.
  std::string publish(const std::string& key, const std::string& value, const std::string& id = "") {
    wire::PublishBuilder builder;
    builder.add({.topic = "t", .id = id, .key = key, .content_type = type_of(value), .body = value});
    return text_of(one.write(to_write_request(builder.finish().value()).value()));
  }
  /// As a Kafka client.
  std::string produce(std::uint32_t partition, const std::optional<std::string>& key, const std::string& value) {
    const std::string name = values::partition_name("t", partition);
    const std::string bytes = key.value_or("");
    wire::EventView record{.topic = name,
                           .key = bytes,
                           .content_type = type_of(value),
                           .headers = {{values::kCreatedHeader, "1"}},
                           .body = value};
    if (key && bytes.empty()) { record.headers.push_back({values::kEmptyKeyHeader, ""}); }
    wire::PublishBuilder builder;
    builder.add(record);
    builder.set_producer({});
    return places_of(one.write(to_write_request(builder.finish().value()).value()));
  }
  static std::string_view type_of(const std::string& value) { return value.empty() ? wire::kTombstoneType : ""; }

  /// "partition key=value" for each event.
  Lines left(const From& from = FromEarliest{}) {
    Lines lines = one.read({"t"}, from);
    for (std::string& line : lines) {
      std::istringstream rest(line);
      Lines fields(6);
      for (std::string& field : fields) { std::getline(rest, field, '|'); }
      const std::string name = line.substr(0, line.find(' '));
      line = std::to_string(values::split_partition(name).number) + " " + fields[3] + "=" + fields[5];
    }
    return lines;
  }
  /// Enough for the values of deleted keys to go, and then their tombstones.
  void let_all_expire() { one.pass_ms(2 * kKeptMs); }
  /// So that no pack is worth rewriting for one event.
  void add_ballast() {
    for (int key = 0; key < 10; ++key) { produce(0, "ballast" + std::to_string(key), "1"); }
  }
  Lines left_of_k() {
    Lines lines = left();
    std::erase_if(lines, [](const std::string& line) { return line.contains("ballast"); });
    return lines;
  }

  /// Of three partitions, weir chooses the first for the key "k".
  const std::uint32_t own = partition_of_key("k", 3);
  const std::uint32_t other = (own + 1) % 3;
  wire::TopicSettings limits;
  std::uint64_t pack_after_ms = 1'000;
  PackedNode one{[this](NodeConfig& config) {
    config.packs.tombstones_ms = kKeptMs;
    config.packs.after_ms = pack_after_ms;
  }};
};

TEST_F(CompactedPartitions, AStartWithAClockThatIsAheadLeavesATombstoneItsTime) {
  create(1);
  publish("k", "");
  one.pack_all();
  one.clock.wall += 1'000 * kKeptMs;
  one.restart();
  one.pass_ms(FakeClock::kJumpHoldMs - 2'000);
  EXPECT_EQ(left(), Lines{"0 k="});
  let_all_expire();
  EXPECT_EQ(left(), Lines{});
}

TEST_F(CompactedPartitions, ADeleteReachesTheValuesFromBeforeTheTopicGrew) {
  create(1);
  for (int key = 0; key < 12; ++key) { publish(std::to_string(key), "old"); }
  create(3);
  for (int key = 0; key < 12; ++key) { publish(std::to_string(key), ""); }
  one.pass_ms(kKeptMs / 2);
  EXPECT_THAT(left(), testing::AllOf(testing::SizeIs(12), testing::Each(testing::EndsWith("="))));
  let_all_expire();
  one.restart();
  EXPECT_EQ(left(), Lines{});
  EXPECT_EQ(left(FromState{}), Lines{});
}

TEST_F(CompactedPartitions, EachPartitionKeepsItsOwnLatestValue) {
  create(3);
  for (const char* value : {"1", "2"}) {
    for (const std::uint32_t partition : {2U, 0U, 1U}) { produce(partition, "k", value); }
  }
  let_all_expire();
  EXPECT_EQ(left(), (Lines{"2 k=2", "0 k=2", "1 k=2"}));
}

TEST_F(CompactedPartitions, ARecordsTombstoneStaysWhileAnotherPartitionHasAnOlderValue) {
  create(3);
  produce(2, "k", "older");
  produce(1, "k", "newer");
  produce(1, "k", "");
  let_all_expire();
  one.restart();
  let_all_expire();
  EXPECT_EQ(left(), (Lines{"2 k=older", "1 k="}));
  EXPECT_EQ(left(FromState{}), Lines{});
  produce(2, "k", "");
  let_all_expire();
  EXPECT_EQ(left(), Lines{});
}

TEST_F(CompactedPartitions, ALaterValueInAnotherPartitionNeitherHoldsATombstoneNorGoesWithIt) {
  create(3);
  publish("k", "");
  produce(other, "k", "later");
  let_all_expire();
  EXPECT_EQ(left(), Lines{std::to_string(other) + " k=later"});
}

TEST_F(CompactedPartitions, ADeleteHoldsEvenIfTheKeyIsWrittenAgain) {
  create(3);
  produce(other, "k", "old");
  add_ballast();
  one.pack_all();
  publish("k", "");
  publish("k", "new");
  one.pass_ms(kKeptMs / 4);
  EXPECT_EQ(left_of_k(), Lines{std::to_string(own) + " k=new"});
}

TEST_F(CompactedPartitions, ADeleteLeavesTheTombstonesOfOtherPartitionsTheirTime) {
  create(3);
  produce(other, "k", "old");
  produce(other, "k", "");
  publish("k", "");
  one.pass_ms(kKeptMs / 2);
  EXPECT_EQ(left(), (Lines{std::to_string(other) + " k=", std::to_string(own) + " k="}));
}

TEST_F(CompactedPartitions, NoKeyComesBackWhereverItsEventsGo) {
  std::mt19937_64 random(seed_or(1));
  std::map<std::string, std::string> written;
  create(3);
  for (int round = 0; round < 25; ++round) {
    for (int i = 0; i < 6; ++i) {
      const std::string key = std::to_string(random() % 8);
      const std::string value = random() % 2 == 0 ? "" : std::to_string(random());
      const auto partition = static_cast<std::uint32_t>(random() % 4);
      partition == 3 ? publish(key, value) : produce(partition, key, value);
      written[key] = value;
    }
    std::erase_if(written, [](const auto& row) { return row.second.empty(); });
    one.pass_ms(random() % kKeptMs);
    if (random() % 4 == 0) { one.restart(); }
    for (const From& from : {From(FromEarliest{}), From(FromState{})}) {
      std::map<std::string, std::string> table;
      for (const std::string& line : left(from)) { table[line.substr(2, 1)] = line.substr(line.find('=') + 1); }
      std::erase_if(table, [](const auto& row) { return row.second.empty(); });
      ASSERT_EQ(table, written) << "round " << round << ", from " << from.index();
    }
  }
}

// --- retention

TEST_F(CompactedPartitions, ALimitOfEventsRemovesATombstoneOnlyAfterTheValuesThatItDeletes) {
  pack_after_ms = 3'600'000;
  one.restart();
  limits.count = {wire::Setting::Kind::value, 2};
  create(3);
  produce(other, "k", "old");
  publish("k", "");
  for (const char* key : {"x", "y", "z"}) { produce(own, key, "1"); }
  for (int step = 0; step < 60; ++step) {
    one.pass_ms(250);
    ASSERT_THAT(left(FromState{}), testing::Each(testing::Not(testing::HasSubstr("k=")))) << "step " << step;
  }
  EXPECT_EQ(left(), (Lines{std::to_string(own) + " y=1", std::to_string(own) + " z=1"}));
}

TEST_F(CompactedPartitions, ALimitWaitsForATombstoneWithinTheMinimumLag) {
  limits.count = {wire::Setting::Kind::value, 1};
  create(3, {{"min.compaction.lag.ms", "30000"}});
  produce(other, "k", "old");
  publish("k", "");
  produce(own, "x", "1");
  one.pass_ms(20'000);
  EXPECT_THAT(left(), testing::SizeIs(3));
  one.pass_ms(20'000);
  EXPECT_EQ(left(), Lines{std::to_string(own) + " x=1"});
}

TEST_F(CompactedPartitions, NoDeletedKeyComesBackUnderALimitOfBytes) {
  std::mt19937_64 random(seed_or(2));
  std::set<std::string> deleted;
  limits.bytes = {wire::Setting::Kind::value, 30};
  create(3);
  for (int round = 0; round < 60; ++round) {
    const std::string key = std::to_string(random() % 8);
    if (random() % 2 == 0) {
      publish(key, "");
      deleted.insert(key);
    } else {
      produce(static_cast<std::uint32_t>(random() % 3), key, "v");
      deleted.erase(key);
    }
    produce(partition_of_key(key, 3), "filler", std::string(20, 'f'));
    one.pass_ms(random() % 2'000);
    if (random() % 10 == 0) { one.restart(); }
    for (const std::string& line : left(FromState{})) {
      ASSERT_FALSE(deleted.contains(line.substr(2, 1))) << line << " in round " << round;
    }
  }
  one.pass_ms(15'000);
  for (std::uint32_t partition = 0; partition < 3; ++partition) {
    const auto topic = one.state().topics().find(values::partition_name("t", partition));
    EXPECT_GT(one.state().topics()[topic.value()].first_offset, Offset{}) << "retention goes on";
  }
}

// --- the empty key

TEST_F(CompactedPartitions, AnEmptyKeyIsAKeyAndANullOneIsNot) {
  create(1);
  EXPECT_EQ(produce(0, std::nullopt, "1"), "malformed(0)");
  EXPECT_EQ(produce(0, "", "1"), "0:0");
  produce(0, "", "2");
  publish("", "keyless");
  let_all_expire();
  EXPECT_EQ(left(), (Lines{"0 =2", "0 =keyless"})) << "to Kafka's consumers, the second does not replace the first";
  EXPECT_EQ(left(FromState{}), Lines{"0 =keyless"});
  publish("", "");
  let_all_expire();
  EXPECT_EQ(left(), Lines{});
}

TEST_F(CompactedPartitions, AnEmptyKeyChoosesItsPartitionLikeAnyOther) {
  one.write(with_partitions("t", 12));
  for (const char* id : {"", "", "a", "b"}) {
    wire::PublishBuilder builder;
    builder.add({.topic = "t", .id = id, .headers = {{values::kEmptyKeyHeader, ""}}});
    one.write(to_write_request(builder.finish().value()).value());
  }
  EXPECT_EQ(one.node->topic("t").value().partitions.at(partition_of_key("", 12)).next_offset, Offset{4});
}

// --- how long events and ids stay

TEST_F(CompactedPartitions, ATombstoneOutlastsItsValuesByItsWholeTime) {
  one.write(with_partitions("t", 1));
  produce(0, "k", "1");
  produce(0, "k", "");
  let_all_expire();
  create(1);
  one.pass_ms(kKeptMs / 4);
  EXPECT_EQ(left(), Lines{"0 k="});
  one.pass_ms(kKeptMs / 2);
  EXPECT_EQ(left(), Lines{"0 k="}) << "a consumer may have read the value just before it went";
  one.pass_ms(kKeptMs);
  EXPECT_EQ(left(), Lines{});
}

TEST_F(CompactedPartitions, ATopicSaysHowLongItsTombstonesStay) {
  create(2, {{"delete.retention.ms", "60000"}});
  produce(1, "k", "");
  one.pass_ms(55'000);
  EXPECT_EQ(left(), Lines{"1 k="});
  create(2, {{"delete.retention.ms", "0"}});
  one.pass_ms(3'000);
  EXPECT_EQ(left(), Lines{});
}

TEST_F(CompactedPartitions, AnEventWithinTheMinimumLagNeitherGoesNorReplacesAnother) {
  create(1, {{"min.compaction.lag.ms", "30000"}});
  for (const char* value : {"1", "2", "3"}) { produce(0, "k", value); }
  one.pass_ms(24'000);
  one.restart();
  EXPECT_THAT(left(), testing::SizeIs(3));
  produce(0, "k", "4");
  one.pass_ms(20'000);
  EXPECT_EQ(left(), (Lines{"0 k=3", "0 k=4"}));
  one.pass_ms(25'000);
  EXPECT_EQ(left(), Lines{"0 k=4"});
}

TEST_F(CompactedPartitions, ABaselineEndsBeforeATombstoneWhoseValueStaysInAnotherPartition) {
  create(3);
  produce(2, "k", "older");
  produce(1, "k", "");
  for (const char* value : {"1", ""}) { produce(0, "cleaned", value); }
  let_all_expire();
  ASSERT_EQ(left(), (Lines{"2 k=older", "1 k="}));
  EXPECT_EQ(one.state().packs().cleaned_to(), Position{1}) << "a reader gets the value, so it needs the tombstone";
}

TEST_F(CompactedPartitions, ABaselineEndsBeforeATombstoneWithinTheMinimumLag) {
  create(1, {{"min.compaction.lag.ms", "30000"}});
  for (const char* value : {"1", ""}) { produce(0, "cleaned", value); }
  one.pass_ms(25'000);
  for (const char* value : {"1", ""}) { produce(0, "k", value); }
  one.pass_ms(20'000);
  ASSERT_EQ(left(), (Lines{"0 cleaned=", "0 k=1", "0 k="}));
  EXPECT_EQ(one.state().packs().cleaned_to(), Position{3});
}

TEST_F(CompactedPartitions, TheMaximumLagPacksAndRewritesWhatIsNotDueOtherwise) {
  pack_after_ms = 3'600'000;
  one.restart();
  create(2, {{"max.compaction.lag.ms", "8000"}});
  add_ballast();
  one.pass_ms(4'000);
  for (const char* value : {"1", "2"}) { produce(1, "k", value); }
  one.pass_ms(7'000);
  EXPECT_EQ(left_of_k(), (Lines{"1 k=1", "1 k=2"}));
  one.pass_ms(5'000);
  EXPECT_EQ(left_of_k(), Lines{"1 k=2"});

  const Position packed = one.shelf().last_position;
  one.publish({.events = {{.topic = "plain"}}});
  one.pass_ms(20'000);
  EXPECT_EQ(one.shelf().last_position, packed) << "other topics' events cause no cut";
}

TEST_F(CompactedPartitions, IdsAreRememberedForAnHourUnlessTheTopicRetainsThem) {
  constexpr std::uint64_t kTwoHoursMs = 7'200'000;
  create(1);
  publish("k", "1", "by default");
  one.clock.pass_ms(kTwoHoursMs);
  wire::TopicChange change = with_partitions("t", 1);
  change.settings = {
      .age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {wire::Setting::Kind::retained, 0}, .compact = true};
  one.write(change);
  publish("k", "2", "retained");
  publish("k", "3");
  one.pack_all();
  one.clock.pass_ms(kTwoHoursMs);
  let_all_expire();
  one.restart();
  EXPECT_EQ(left(), Lines{"0 k=3"});
  EXPECT_EQ(publish("k", "2", "retained"), "1@2d");
  EXPECT_EQ(publish("k", "1", "by default"), "3@4");
}

}  // namespace
}  // namespace weir::broker::test
