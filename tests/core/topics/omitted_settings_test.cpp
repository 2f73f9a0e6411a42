// What a topic keeps when settings are left out: of a PUT, or of a compacted topic (docs/api/topics.md).
#include <gtest/gtest.h>

#include <string>

#include "broker/core/ports/retention_limits.hpp"
#include "broker/core/state/query/omitted_settings.hpp"
#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/core/state/tables/topics/inheritance.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

class Omissions : public testing::Test {
 protected:
  static constexpr wire::Setting kOff{.kind = wire::Setting::Kind::off};
  static constexpr wire::Setting kForever{.kind = wire::Setting::Kind::forever};
  static constexpr std::uint64_t kWeekMs = 604'800'000;

  static wire::TopicSettings aged(wire::Setting age, std::optional<bool> compact = {}) {
    return {.age_ms = age, .bytes = {}, .count = {}, .dedup_ms = {}, .compact = compact};
  }
  static wire::TopicSettings windowed(wire::Setting dedup) { return wire::TopicSettings::from({{{}, {}, {}, dedup}}); }

  void SetUp() override { log.apply(level_entry(wire::Level::guarded_omissions)); }
  void set(const std::string& name, const wire::TopicSettings& settings) {
    log.change(wire::TopicChange{.topic = name, .settings = settings});
  }
  /// What a PUT without any setting is refused for; empty if it passes. The broker keeps events for a week.
  std::string missed(const std::string& name, const wire::TopicSettings& before) {
    set(name, before);
    const std::uint64_t digest = log.state.topics().settings_digest();
    const wire::TopicChange asked{.topic = name, .settings = {}, .omitted = {.slots = 0x1F, .broker_age_ms = kWeekMs}};
    const wire::Outcome result = log.change(asked).outcomes.at(0);
    const auto* const refused = std::get_if<wire::Refused>(&result);
    EXPECT_EQ(log.state.topics().settings_digest() == digest, refused != nullptr) << "only a refusal changes nothing";
    return refused == nullptr ? "" : refused->detail.substr(0, refused->detail.find(','));
  }

  Applying log;
};

TEST_F(Omissions, ThatShortenRetentionAreRefusedByName) {
  for (const char* const name : {"t", "p/*"}) {
    EXPECT_EQ(missed(name, aged(kOff)), "without retention.age");
    EXPECT_EQ(missed(name, aged(wire::Setting::of(kWeekMs + 1))), "without retention.age");
    EXPECT_EQ(missed(name, aged(wire::Setting::of(kWeekMs))), "");
    EXPECT_EQ(missed(name, aged({}, true)), "without compact");
    EXPECT_EQ(missed(name, aged(wire::Setting::of(1), false)), "");
  }
}

TEST_F(Omissions, ThatForgetIdsEarlierAreRefused) {
  EXPECT_EQ(missed("t", windowed(kForever)), "without dedup");
  EXPECT_EQ(missed("t", windowed(wire::Setting::of(kWeekMs + 1))), "without dedup");
  EXPECT_EQ(missed("t", windowed(wire::Setting::of(kWeekMs))), "");
  EXPECT_EQ(missed("t", windowed(kOff)), "");
  EXPECT_EQ(missed("p/*", windowed(wire::Setting::of(kWeekMs))), "");
  EXPECT_EQ(missed("p/*", windowed(wire::Setting::of(kWeekMs + 1))), "without dedup");
}

TEST_F(Omissions, OfAPatternsWindowAreRefusedForATopicThatKeepsFewEvents) {
  const TopicInfo few{.name = "p/few",
                      .first_offset = {},
                      .next_offset = {},
                      .settings = wire::TopicSettings::from({{{}, {}, wire::Setting::of(1), {}}})};
  const wire::TopicChange asked{.topic = "p/*", .settings = {}, .omitted = {.slots = 0x1F}};
  set("**", aged(kOff));
  set("p/*", windowed(wire::Setting::of(kRetainedWindowMsMin + 1)));
  EXPECT_TRUE(check_omissions(asked, log.state.topics().defaults(), few));
  set("p/*", windowed(wire::Setting::of(kRetainedWindowMsMin)));
  EXPECT_FALSE(check_omissions(asked, log.state.topics().defaults(), few)) << "retained lasts at least so long";
}

TEST_F(Omissions, CountWhatPatternsWouldPassOn) {
  set("a/**", aged(kOff));
  EXPECT_EQ(missed("a/t", aged(kOff)), "");
  EXPECT_EQ(missed("a/b/*", aged(kOff)), "");
  set("a/*/short", aged(wire::Setting::of(1)));
  EXPECT_EQ(missed("a/b/*", aged(kOff)), "without retention.age") << "a/b/short matches both";
  set("c/*", aged({}, true));
  EXPECT_EQ(missed("c/t", aged({}, false)), "without compact");
}

TEST_F(Omissions, OfRetentionLeaveACompactedTopicItsKeys) {
  const auto age_of = [](const SettingLayers& layers, const KafkaConfigs& configs = {}) {
    return limits_of({.age_ms = kWeekMs}, effective_settings(layers, configs)).age_ms;
  };
  const wire::Setting five = wire::Setting::of(5);
  EXPECT_EQ(age_of({aged({}, true)}), 0U);
  EXPECT_EQ(age_of({aged({}, true), aged(five, true)}), 0U);
  EXPECT_EQ(age_of({aged({}), aged({}, true), aged(five)}), 0U);
  EXPECT_EQ(age_of({aged({}), aged(five, true)}), 5U);
  EXPECT_EQ(age_of({aged(five), aged({}, true)}), 5U);
  EXPECT_EQ(age_of({aged({}, false), aged({}, true)}), kWeekMs);
  EXPECT_EQ(age_of({aged({}, true)}, {.compacts_and_deletes = true}), kWeekMs);
}

}  // namespace
}  // namespace weir::broker::test
