// The topic setting `copied_ids`, and the topics that get it when the level rises (docs/design/kafka.md#copied-ids).
#include <gtest/gtest.h>

#include <array>

#include "broker/core/features/kafka/kafka_listings.hpp"
#include "tests/support/core/kafka_samples.hpp"

namespace weir::broker::test {
namespace {

class CopiedIdsTest : public testing::Test {
 protected:
  CopiedIdsTest() { log.apply(level_entry(wire::Level::kafka)); }

  static bool keeps(const StateView& state, const std::string& partition) {
    const FoundPartition found = find_partitions(state, std::array{partition}).partitions.front();
    EXPECT_TRUE(found.exists) << partition;
    return found.keeps_copied_ids;
  }
  [[nodiscard]] bool keeps(const std::string& partition) const { return keeps(log.state, partition); }
  std::string put(const std::string& name, std::optional<bool> keeps_copied_ids = {},
                  wire::TopicAction action = wire::TopicAction::put) {
    wire::TopicChange change{.topic = name, .action = action, .settings = {}};
    change.settings.keeps_copied_ids = keeps_copied_ids;
    return outcome(log.change(change));
  }
  void unset(const std::string& name) {
    log.change(wire::TopicChange{.topic = name, .settings = {}, .unsets_copied_ids = true});
  }
  void raise() { log.apply(level_entry(wire::Level::copied_ids)); }

  Applying log;
};

TEST_F(CopiedIdsTest, OnlyTopicsThatExistWhenTheLevelRisesKeepThem) {
  log.change(with_partitions("old", 2));
  put("gone");
  put("gone", {}, wire::TopicAction::remove);
  log.looks = 1;
  raise();
  put("new");
  put("gone");
  EXPECT_TRUE(keeps("old"));
  EXPECT_TRUE(keeps("old$1"));
  EXPECT_FALSE(keeps("new"));
  EXPECT_FALSE(keeps("gone"));
}

TEST(CopiedIds, AClusterThatNeverHadAKafkaPortHasNoTopicThatKeepsThem) {
  Applying log;
  log.publish({{.events = {{.topic = "early"}}}});
  log.apply(level_entry(wire::Level::copied_ids));
  EXPECT_EQ(log.state.topics()[TopicId{0}].settings, wire::TopicSettings{});
}

TEST_F(CopiedIdsTest, AProgramThatDoesNotKnowTheSettingLeavesIt) {
  put("t");
  raise();
  EXPECT_EQ(put("t"), "unchanged 0-0");
  EXPECT_EQ(put("t", {}, wire::TopicAction::create), "unchanged 0-0");
  EXPECT_EQ(put("t", false, wire::TopicAction::create), "conflict(0)");
  EXPECT_TRUE(keeps("t"));
  unset("t");
  EXPECT_FALSE(keeps("t"));
  put("t", true);
  put("t", {}, wire::TopicAction::remove);
  put("t");
  EXPECT_FALSE(keeps("t"));
}

TEST_F(CopiedIdsTest, APatternSetsItForTopicsThatDoNot) {
  raise();
  put("copies/before");
  put("copies/own", false);
  put("copies/**", true);
  put("copies/after");
  EXPECT_TRUE(keeps("copies/before"));
  EXPECT_TRUE(keeps("copies/after"));
  EXPECT_FALSE(keeps("copies/own"));
  unset("copies/**");
  EXPECT_FALSE(keeps("copies/before"));
}

TEST_F(CopiedIdsTest, AMemberThatStartsFromVersion9GetsTheSameTopics) {
  log.change(with_partitions("old", 2));
  LocalState restarted;
  ASSERT_TRUE(restarted.restore(log.state.save()).has_value());
  ASSERT_TRUE(restarted.finish_restore().has_value());
  const std::uint64_t before = log.state.topics().settings_digest();
  raise();
  const DecodedEntryPtr entry = decoded(log.log.back());
  static_cast<void>(restarted.apply({.entry = entry}, id_hashes(*entry)));
  EXPECT_NE(log.state.topics().settings_digest(), before);
  EXPECT_EQ(restarted.topics().settings_digest(), log.state.topics().settings_digest());
  EXPECT_TRUE(keeps(restarted, "old"));
}

TEST_F(CopiedIdsTest, TheSavedStateKnowsWhoseSettingItIs) {
  put("old");
  raise();
  put("copies/**", true);
  put("copies/inherited");
  put("copies/own", false);
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()).has_value());
  EXPECT_EQ(restored.topics().settings_digest(), log.state.topics().settings_digest());
  const auto own = [&restored](const char* name) {
    return restored.topics()[restored.topics().find(name).value()].own_settings().keeps_copied_ids;
  };
  EXPECT_EQ(own("old"), true);
  EXPECT_EQ(own("copies/inherited"), std::nullopt);
  EXPECT_EQ(own("copies/own"), false);
  EXPECT_TRUE(keeps(restored, "copies/inherited"));
  EXPECT_EQ(restored.topics().defaults().find("copies/**")->settings.keeps_copied_ids, true);
}

}  // namespace
}  // namespace weir::broker::test
