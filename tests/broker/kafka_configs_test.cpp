// Kafka's configs of a topic, as admin clients change and read them, and as they bind producers. tests/kafka has the
// real clients.
#include <gtest/gtest.h>

#include "broker/kafka/apis/topic_configs.hpp"
#include "broker/kafka/protocol/bytes.hpp"
#include "broker/kafka/records/batch_format.hpp"
#include "broker/kafka/records/batch_reader.hpp"
#include "broker/kafka/records/batch_writer.hpp"

namespace weir::broker::kafka {
namespace {

using SettingKind = wire::Setting::Kind;

/// A topic, as its changes leave it.
class KafkaConfigsTest : public testing::Test {
 protected:
  Error alter(const std::vector<ConfigEdit>& edits, Others others = Others::stay) {
    const auto change = change_configs(topic, edits, others, limits, voters);
    if (!change) { return change.error().error; }
    const wire::TopicChange joined = change->joined();
    topic.in_force = topic.settings = joined.applied_to(topic.settings);
    topic.kafka_configs = joined.kafka_configs.value();
    return Error::none;
  }
  Error set(const std::string& name, const std::string& value) { return alter({{{name, value}}}); }
  std::string reported(std::string_view name) const {
    for (const auto& each : topic_configs(topic, limits, voters)) {
      if (each.config.name == name) { return each.config.value.value(); }
    }
    return "none";
  }
  TopicInfo topic;
  HttpLimits limits{.retention = {.age_ms = 7}, .tombstones_ms = 8};
  std::size_t voters = 3;
};

TEST_F(KafkaConfigsTest, ATopicThatIsOnlyCompactedLosesNothingByItsLimits) {
  alter({{{"cleanup.policy", "compact"}}});
  alter({{{"retention.ms", "1000"}}});
  EXPECT_TRUE(limits_of(limits.retention, topic.in_force).none());
  EXPECT_EQ(reported("retention.ms"), "1000");
  alter({{{"cleanup.policy", "delete"}, ConfigEdit::kAppend}});
  EXPECT_EQ(reported("cleanup.policy"), "compact,delete");
  EXPECT_EQ(limits_of(limits.retention, topic.in_force).age_ms, 1000);
}

TEST_F(KafkaConfigsTest, SettingsAreReportedHoweverTheyWereSet) {
  EXPECT_EQ(reported("retention.ms"), "7");
  alter({{{"retention.ms", "1000"}}, {{"segment.ms", "5"}}});
  topic.in_force.age_ms = topic.settings.age_ms = {.kind = SettingKind::off};
  EXPECT_EQ(reported("retention.ms"), "-1");
  alter({{{"retention.bytes", "9"}}});
  EXPECT_EQ(topic.settings.age_ms.kind, SettingKind::off);
  EXPECT_EQ(reported("segment.ms"), "5");
  alter({}, Others::go);
  EXPECT_EQ(topic.settings, wire::TopicSettings{});
  EXPECT_EQ(reported("segment.ms"), "none");
}

TEST_F(KafkaConfigsTest, AWrongValueChangesNothing) {
  EXPECT_EQ(alter({{{"retention.ms", "1h"}}}), Error::invalid_config);
  EXPECT_EQ(alter({{{"cleanup.policy", "keep"}}}), Error::invalid_config);
  EXPECT_EQ(alter({{{"segment.ms", "1"}, ConfigEdit::kAppend}}), Error::invalid_config);
}

TEST_F(KafkaConfigsTest, NamesAndValuesThatKafkaRefusesAreRefusedByName) {
  for (const auto& [name, value] : {std::pair("retension.ms", "1"),
                                    {"", "1"},
                                    {"min.insync.replicas", "banana"},
                                    {"min.insync.replicas", "0"},
                                    {"retention.ms", "-2"},
                                    {"max.message.bytes", "2147483648"},
                                    {"max.compaction.lag.ms", "0"},
                                    {"delete.retention.ms", "1.5"},
                                    {"message.timestamp.type", "logappendtime"},
                                    {"compression.type", "brotli"},
                                    {"min.cleanable.dirty.ratio", "1.1"},
                                    {"preallocate", "yes"},
                                    {"message.format.version", "new"},
                                    {"leader.replication.throttled.replicas", "0:1,2"},
                                    {"cleanup.policy", ""}}) {
    const auto change = change_configs(topic, {{{name, value}}}, Others::stay, limits, voters);
    ASSERT_FALSE(change.has_value()) << name << '=' << value;
    EXPECT_EQ(change.error().error, Error::invalid_config);
    EXPECT_TRUE(change.error().text.value().contains(name)) << name;
  }
}

TEST_F(KafkaConfigsTest, WhatStreamsConnectAndMirrorMakerSetIsTaken) {
  for (const auto& [name, value] : {std::pair("cleanup.policy", "compact,delete"),
                                    {"retention.ms", "-1"},
                                    {"retention.ms", "9223372036854775807"},
                                    {"retention.bytes", "-1"},
                                    {"segment.bytes", "52428800"},
                                    {"message.timestamp.type", "CreateTime"},
                                    {"min.compaction.lag.ms", "691200000"},
                                    {"max.message.bytes", "1048588"},
                                    {"message.timestamp.difference.max.ms", "9223372036854775807"},
                                    {"message.timestamp.after.max.ms", "3600000"},
                                    {"message.format.version", "3.0-IV1"},
                                    {"min.cleanable.dirty.ratio", "0.5"},
                                    {"compression.type", "producer"},
                                    {"leader.replication.throttled.replicas", ""},
                                    {"remote.storage.enable", "False"},
                                    {"local.retention.ms", "-2"}}) {
    EXPECT_EQ(set(name, value), Error::none) << name << '=' << value;
  }
  EXPECT_EQ(alter({{{"of.another.vendor", std::nullopt}, ConfigEdit::kDelete}}), Error::none);
}

TEST_F(KafkaConfigsTest, WhatIsReportedCanBeSentBackEvenIfItIsInvalid) {
  topic.kafka_configs = {{"min.insync.replicas", "banana"}, {"retension.ms", "1"}};
  EXPECT_EQ(set("segment.ms", "5"), Error::none);
  std::vector<ConfigEdit> all;
  for (const auto& each : topic_configs(topic, limits, voters)) { all.push_back({each.config}); }
  EXPECT_EQ(alter(all, Others::go), Error::none);
  EXPECT_EQ(reported("retension.ms"), "1");
  EXPECT_EQ(set("retension.ms", "2"), Error::invalid_config);
}

TEST_F(KafkaConfigsTest, DefaultsAndLimitsAreReportedAsTheyHold) {
  EXPECT_EQ(reported("delete.retention.ms"), "8");
  EXPECT_EQ(reported("min.insync.replicas"), "2");
  EXPECT_EQ(reported("max.compaction.lag.ms"), "9223372036854775807");
  set("message.timestamp.difference.max.ms", "9");
  EXPECT_EQ(reported("message.timestamp.before.max.ms"), "9");
  set("max.message.bytes", "1000");
  EXPECT_EQ(reported("max.message.bytes"), "1000");
  set("max.message.bytes", "10485760");
  EXPECT_EQ(reported("max.message.bytes"), "1048576");
}

TEST_F(KafkaConfigsTest, NoMoreReplicasArePromisedThanAMajority) {
  EXPECT_EQ(set("min.insync.replicas", "3"), Error::invalid_config);
  EXPECT_EQ(set("min.insync.replicas", "2"), Error::none);
  voters = 1;
  EXPECT_EQ(set("min.insync.replicas", "3"), Error::none) << "all of them";
}

TEST_F(KafkaConfigsTest, TheMinimumLagIsNotAboveTheMaximum) {
  EXPECT_EQ(set("max.compaction.lag.ms", "10"), Error::none);
  EXPECT_EQ(set("min.compaction.lag.ms", "11"), Error::invalid_config);
  EXPECT_EQ(set("min.compaction.lag.ms", "10"), Error::none);
}

TEST_F(KafkaConfigsTest, ListsAreEditedWordByWordAndAPolicyRemains) {
  const std::string throttled = "follower.replication.throttled.replicas";
  alter({{{throttled, "0:1,1:1"}, ConfigEdit::kAppend}, {{throttled, "0:1"}, ConfigEdit::kSubtract}});
  EXPECT_EQ(reported(throttled), "1:1");
  set("cleanup.policy", "compact");
  EXPECT_EQ(alter({{{"cleanup.policy", "compact"}, ConfigEdit::kSubtract}}), Error::invalid_config);
}

// --- records

std::string batch_with_times(const std::vector<Record>& records) {
  std::string batch;
  BatchWriter writer(batch);
  for (std::size_t i = 0; i < records.size(); ++i) { EXPECT_TRUE(writer.add(Offset{i}, records[i], SIZE_MAX)); }
  writer.finish();
  return batch;
}

std::expected<wire::PublishView, Refusal> produced_at_100(const KafkaConfigs& topic, std::int64_t time_ms) {
  return read_batch(batch_with_times({{.time_ms = time_ms}}), "t", {}, {},
                    {.configs = {.topic = topic, .now_ms = 100}});
}

TEST(KafkaRecordConfigs, TheLimitsThemselvesAreAllowed) {
  constexpr KafkaConfigs kTimely{.before_ms_max = 10, .after_ms_max = 20};
  for (const std::int64_t time_ms : {90, 120}) { EXPECT_TRUE(produced_at_100(kTimely, time_ms).has_value()); }
  for (const std::int64_t time_ms : {89, 121}) {
    EXPECT_EQ(produced_at_100(kTimely, time_ms).error().error, Error::invalid_timestamp);
  }
  const std::size_t bytes = batch_with_times({{.time_ms = 1}}).size();
  EXPECT_TRUE(produced_at_100({.batch_bytes_max = bytes}, 1).has_value());
  EXPECT_EQ(produced_at_100({.batch_bytes_max = bytes - 1}, 1).error().error, Error::message_too_large);
}

TEST(KafkaRecordConfigs, RecordsWithAnAppendTimeShareABatchOnlyIfItIsTheSame) {
  const wire::PublishView stored = produced_at_100({.before_ms_max = 0, .has_append_time = true}, 1).value();
  std::vector<Record> records(4);
  records[0] = EventRecord().of(stored, 0, 7);
  records[1] = EventRecord().of(stored, 0, 7);
  records[2] = EventRecord().of(stored, 0, 8);
  records[3].time_ms = 8;
  const std::string fetched = batch_with_times(records);
  std::vector<std::pair<int, std::int64_t>> heads;  // attributes and latest time
  for (std::string_view rest = fetched; !rest.empty();) {
    heads.emplace_back(ByteReader(rest.substr(kBatchAttributesAt)).number<std::int16_t>(),
                       ByteReader(rest.substr(kBatchLatestTimeAt)).number<std::int64_t>());
    rest.remove_prefix(kBatchRestAt + ByteReader(rest.substr(kBatchSizeAt)).number<std::uint32_t>());
  }
  EXPECT_EQ(heads, (decltype(heads){{8, 7}, {8, 8}, {0, 8}}));
}

}  // namespace
}  // namespace weir::broker::kafka
