// What apply makes of Kafka's configs and of topics that clients create, at level 6 and below it
// (docs/design/kafka.md#configs).
#include <gtest/gtest.h>

#include "broker/core/features/standby/standby_feed.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/stored_header.hpp"

namespace weir::broker::test {
namespace {

using ConfigTexts = std::vector<wire::NamedBytes>;

TEST(KafkaConfigs, AnInvalidTextCountsAsNotSet) {
  const ConfigTexts texts{{"min.compaction.lag.ms", "a day"}, {"max.compaction.lag.ms", "0"},
                          {"delete.retention.ms", "-1"},      {"max.message.bytes", ""},
                          {"message.timestamp.type", "now"},  {"retension.ms", "1"}};
  EXPECT_EQ(KafkaConfigs::of(texts), KafkaConfigs{});
}

TEST(KafkaConfigs, NumbersAreReadAsInKafka) {
  const ConfigTexts texts{{"min.compaction.lag.ms", " +5 "},
                          {"max.compaction.lag.ms", "9223372036854775807"},
                          {"message.timestamp.difference.max.ms", "7"},
                          {"message.timestamp.after.max.ms", "9"}};
  EXPECT_EQ(KafkaConfigs::of(texts), (KafkaConfigs{.min_lag_ms = 5, .before_ms_max = 7, .after_ms_max = 9}));
}

/// It begins at level 5.
class TopicConfigsTest : public testing::Test {
 protected:
  TopicConfigsTest() { log.apply(level_entry(wire::Level::kafka)); }
  void upgrade() { log.apply(level_entry(wire::kLevelKnown)); }
  std::string change(const wire::TopicChange& asked) {
    return text_of(log.apply(sealed(raft::Command::topic, wire::encode(wire::TopicEntry{1, {asked}}))).outcomes.at(0));
  }
  wire::Outcome write(const wire::KafkaChange& asked) {
    return log.apply(sealed(raft::Command::kafka, wire::encode(wire::KafkaEntry{1, {asked}}))).outcomes.at(0);
  }
  static wire::TopicChange creation(ConfigTexts configs) {
    return {.topic = "t", .action = wire::TopicAction::create, .settings = {}, .kafka_configs = std::move(configs)};
  }
  static std::uint64_t lag_in(const LocalState& state) { return state.kafka().notes.in_effect()->of("t$1").min_lag_ms; }

  Applying log;
};

TEST_F(TopicConfigsTest, ATopicGetsItsConfigsInTheEntryThatCreatesIt) {
  const wire::TopicChange lagging = creation({{"min.compaction.lag.ms", "5"}, {"empty", ""}});
  EXPECT_EQ(change(lagging), "level_too_low(0)");
  upgrade();
  EXPECT_EQ(change(lagging), "created 0-0");
  EXPECT_EQ(log.state.kafka().notes.configs("t"), lagging.kafka_configs);
  EXPECT_EQ(change(lagging), "unchanged 0-0");
  EXPECT_EQ(change(creation({})), "conflict(0)");
  EXPECT_EQ(change(with_partitions("t", 2)), "changed 0-0");
  EXPECT_EQ(lag_in(log.state), 5U) << "weir's own API leaves them";
  change({.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(lag_in(log.state), 0U);
}

TEST_F(TopicConfigsTest, NoTopicIsCreatedIfItsConfigsFindNoRoom) {
  upgrade();
  ConfigTexts large;
  while (large.size() < wire::kTopicConfigsMax) {
    large.push_back({std::to_string(large.size()), std::string(wire::kKafkaNoteBytesMax, 'x')});
  }
  wire::TopicChange asked = creation(large);
  for (int topics = 0; topics < 100 && change(asked) == "created 0-0"; ++topics) { asked.topic += "t"; }
  EXPECT_EQ(change(asked), "quota(0)");
  EXPECT_FALSE(log.state.topics().find(asked.topic));
}

TEST_F(TopicConfigsTest, ConfigsThatVersion9HasSavedTakeEffect) {
  change(with_partitions("t", 2));
  const ConfigTexts texts{{"min.compaction.lag.ms", "5"}, {"min.insync.replicas", "banana"}};
  write({.action = wire::KafkaAction::configure, .name = "t", .configs = texts});
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()).has_value());
  EXPECT_EQ(restored.kafka().notes.configs("t"), texts);
  EXPECT_EQ(lag_in(restored), 5U);
}

TEST_F(TopicConfigsTest, OpeningATopicGivesPartitionsOnlyToANewOne) {
  upgrade();
  const auto open = [this](std::uint16_t partitions) {
    const wire::Outcome opened =
        write({.action = wire::KafkaAction::open_topic, .name = "t", .partitions = partitions});
    return std::get<wire::KafkaChanged>(opened).number;
  };
  EXPECT_EQ(open(3), 3U);
  EXPECT_EQ(open(5), 3U);
  EXPECT_EQ(log.state.topics().partition_count("t"), 3U);
}

TEST(KafkaConfigs, AStandbyLearnsOfATopicThatIsOpenedWithPartitions) {
  PackedNode one;
  const StandbyCursor before{.index = one.state().applied_index(), .scanned = {}};
  one.write(wire::KafkaChange{.action = wire::KafkaAction::open_topic, .name = "t", .partitions = 3});
  std::vector<std::string> changed;
  one.node->feature<StandbyFeed>().read(Pattern::parse_stored("**").value(), before,
                                        [&changed](const auto& page) { changed = page.value().changed; });
  one.settle();
  EXPECT_EQ(changed, std::vector<std::string>{"t"});
}

TEST_F(TopicConfigsTest, ACompactedTopicTakesAnEmptyKeyOnceAllMembersDo) {
  wire::TopicChange compacted = with_partitions("t", 1);
  compacted.settings.compact = true;
  change(compacted);
  wire::PublishBuilder builder;
  builder.add({.topic = "t", .headers = {{values::kEmptyKeyHeader, ""}}});
  builder.set_producer({});
  const raft::Entry batch = sealed(raft::Command::publish, builder.finish().value());
  EXPECT_EQ(places_of(log.apply(batch).outcomes.at(0)), "malformed(0)");
  upgrade();
  EXPECT_EQ(places_of(log.apply(batch).outcomes.at(0)), "0:0");
}

TEST_F(TopicConfigsTest, ACreationThatRetainsIdsAgreesWithOneThatSetsNoWindow) {
  constexpr wire::Setting kRetained{.kind = wire::Setting::Kind::retained};
  for (const char* name : {"t", "all/*"}) {
    wire::TopicChange unset{.topic = name, .action = wire::TopicAction::create, .settings = {}};
    unset.settings.compact = true;
    wire::TopicChange retained = unset;
    retained.settings.dedup_ms = kRetained;
    EXPECT_EQ(change(unset), "created 0-0");
    upgrade();
    EXPECT_EQ(change(retained), "changed 0-0");
    EXPECT_EQ(change(unset), "unchanged 0-0");
  }
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()).has_value());
  EXPECT_EQ(restored.topics().dedup("t"), kRetained);
  EXPECT_EQ(restored.topics().dedup_of_new("all/new"), kRetained);
  EXPECT_EQ(restored.topics().settings_digest(), log.state.topics().settings_digest());
}

}  // namespace
}  // namespace weir::broker::test
