// Settings for all topics that match a pattern (docs/api/topics.md#defaults-for-a-pattern).
#include "broker/core/state/tables/topics/defaults.hpp"

#include <gtest/gtest.h>

#include <set>

#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

class DefaultsTest : public testing::Test {
 protected:
  using Action = wire::TopicAction;

  static wire::Setting of(std::uint64_t value) { return {.kind = wire::Setting::Kind::value, .value = value}; }
  static wire::TopicSettings keeping(std::uint64_t count) {
    return wire::TopicSettings::from({{{}, {}, of(count), {}}});
  }
  static wire::TopicSettings with_dedup(wire::Setting::Kind kind) {
    return wire::TopicSettings::from({{{}, {}, {}, {.kind = kind}}});
  }

  void SetUp() override { log.apply(level_entry(wire::Level::topic_defaults)); }
  std::string ask(const std::string& name, const wire::TopicSettings& settings, Action action = Action::put) {
    return outcome(log.change(wire::TopicChange{.topic = name, .action = action, .settings = settings}));
  }
  std::string publish(const std::string& topic, const std::string& id = "") {
    return outcome(log.publish({{.events = {{.topic = topic, .id = id}}}}));
  }
  static wire::TopicChange plan(const std::string& pattern, std::uint64_t bytes = 100) {
    return {.topic = pattern, .settings = {}, .quota = wire::Quota{.bytes = bytes}};
  }
  /// `t/FROM/**` and so on.
  void add_plans(std::size_t from, std::size_t to) {
    for (std::size_t i = from; i < to; ++i) {
      ASSERT_EQ(outcome(log.change(plan("t/" + std::to_string(i) + "/**"))), "created 0-0") << i;
    }
  }
  [[nodiscard]] Topic topic(const std::string& name) const {
    return log.state.topics()[log.state.topics().find(name).value()];
  }

  Applying log;
};

TEST_F(DefaultsTest, HoldForPresentAndFutureTopicsUntilTheyAreRemoved) {
  publish("users/ann");
  publish("users-old/ann");
  EXPECT_EQ(ask("users/*", keeping(5)), "created 0-0");
  publish("users/bo");
  EXPECT_EQ(topic("users/ann").settings, keeping(5));
  EXPECT_EQ(topic("users/bo").settings, keeping(5));
  EXPECT_EQ(topic("users/bo").own_settings(), wire::TopicSettings{});
  EXPECT_EQ(topic("users-old/ann").settings, wire::TopicSettings{});
  EXPECT_EQ(ask("users/*", {}, Action::remove), "removed 0-0");
  EXPECT_EQ(topic("users/ann").settings, wire::TopicSettings{});
  EXPECT_FALSE(topic("users/ann").removed);
  EXPECT_EQ(ask("users/*", {}, Action::remove), "no_topic(0)");
}

TEST_F(DefaultsTest, TheMostSpecificPatternWinsAndTheTopicOverAll) {
  publish("a/b/c");
  const std::vector<std::string> ever_narrower{"**", "*/**", "*/*/c", "*/b/*", "a/**", "a/*/c", "a/b/*", "a/b/c"};
  for (std::size_t i = 0; i < ever_narrower.size(); ++i) {
    ask(ever_narrower[i], keeping(i + 1));
    EXPECT_EQ(topic("a/b/c").settings, keeping(i + 1)) << ever_narrower[i];
  }
  ask("a/b/c", {});
  ask("**", keeping(99));
  EXPECT_EQ(topic("a/b/c").settings, keeping(7)) << "whatever came last";
}

TEST_F(DefaultsTest, EachSettingIsFoundByItself) {
  wire::TopicSettings compacted;
  compacted.compact = true;
  ask("**", compacted);
  ask("a/*", keeping(5));
  publish("a/b");
  EXPECT_EQ(topic("a/b").settings.count, of(5));
  EXPECT_EQ(topic("a/b").settings.compact, true);
  EXPECT_EQ(topic("a/b").settings.dedup_ms, of(kCompactedDedupMs));
  compacted.compact = false;
  ask("a/b", compacted);
  EXPECT_EQ(topic("a/b").settings.compact, false);
  EXPECT_EQ(topic("a/b").settings.dedup_ms, wire::Setting{});
}

TEST_F(DefaultsTest, HoldForTheEventsThatCreateATopic) {
  ask("a/*", with_dedup(wire::Setting::Kind::off));
  const Event event{.topic = "a/b", .id = "i"};
  EXPECT_EQ(outcome(log.publish({{.events = {event, event}}})), "0@1 1@2");
  ask("a/b", {}, Action::remove);
  EXPECT_EQ(outcome(log.publish({{.events = {event, event}}})), "2@3 3@4") << "and that bring it back";
}

TEST_F(DefaultsTest, IdsAreRememberedForeverWhileAPatternSaysSo) {
  ask("a/*", with_dedup(wire::Setting::Kind::forever));
  publish("a/b", "i");
  EXPECT_NE(topic("a/b").dedup.forever_from, raft::Index{});
  EXPECT_EQ(publish("a/b", "i"), "0@1d");
  ask("a/*", {}, Action::remove);
  EXPECT_EQ(topic("a/b").dedup.forever_from, raft::Index{});
  EXPECT_EQ(publish("a/b", "i"), "0@1d") << "its event is retained";
}

TEST_F(DefaultsTest, ReachManyTopicsInSteps) {
  log.publish({to_topics_of_their_own(300, "a")});
  std::size_t steps = 0;
  log.looks = 10;
  log.between = [&steps] { ++steps; };
  ask("a/*", keeping(5));
  EXPECT_GE(steps, 29U);
  for (std::size_t i = 0; i < 300; ++i) { ASSERT_EQ(log.state.topics()[TopicId{i}].settings, keeping(5)) << i; }
}

TEST_F(DefaultsTest, AreBounded) {
  for (std::size_t i = 0; i < wire::kDefaultsMax; ++i) {
    ASSERT_EQ(ask(std::to_string(i) + "/*", keeping(1)), "created 0-0") << i;
  }
  EXPECT_EQ(ask("a/*", keeping(1)), "quota(0)");
  EXPECT_EQ(ask("7/*", keeping(2)), "changed 0-0");
  ask("7/*", {}, Action::remove);
  EXPECT_EQ(ask("a/*", keeping(1)), "created 0-0");
}

TEST_F(DefaultsTest, AtLevel9PlansCountLikeOtherPatternsAndHaveThePinnedDigest) {
  log.apply(level_entry(wire::Level::saved_state_13));
  ask("t/*/**", keeping(1));
  ask("t/1/x/*", keeping(1));
  add_plans(2, wire::kDefaultsMax);
  EXPECT_EQ(outcome(log.change(plan("t/more/**"))), "quota(0)");
  EXPECT_EQ(ask("a/*", keeping(1)), "quota(0)");
  EXPECT_EQ(ask("t/7/**", keeping(1)), "changed 0-0");
  EXPECT_EQ(log.state.topics().defaults().digest(), 0xB81392B40F35D328U);
  const Defaults& defaults = log.state.topics().defaults();
  const Defaults::Row each{.pattern = Pattern::parse("t/*/**").value(),
                           .settings = {},
                           .senders = {},
                           .quota = {.bytes = 1, .tenant_level = 2}};
  EXPECT_EQ(defaults.own_quota(each, "8", log.state.level()), nullptr);
  EXPECT_EQ(defaults.own_quota(each, "8", wire::Level::tenant_plans), defaults.find("t/8/**"));
}

TEST_F(DefaultsTest, PlansHaveALimitOfTheirOwnAndAreSavedInSteps) {
  log.apply(level_entry(wire::Level::tenant_plans));
  add_plans(0, wire::kPlansMax);
  EXPECT_EQ(outcome(log.change(plan("t/more/**"))), "quota(0)");
  for (std::size_t i = 0; i < wire::kDefaultsMax; ++i) {
    ASSERT_EQ(ask(std::to_string(i) + "/*", keeping(1)), "created 0-0") << i;
  }
  EXPECT_EQ(ask("t/7/**", keeping(1)), "quota(0)") << "with a setting, it is no plan";
  EXPECT_EQ(outcome(log.change(plan("7/*"))), "quota(0)") << "and without one, this is";

  const std::string whole = log.state.save();
  const std::uint64_t digest = log.state.topics().settings_digest();
  log.state.begin_saving({});
  EXPECT_FALSE(log.state.go_on_saving(1'000));
  EXPECT_EQ(outcome(log.change(plan("t/9999/**", 200))), "changed 0-0");
  EXPECT_NE(log.state.topics().settings_digest(), digest);
  EXPECT_EQ(ask("t/9998/**", {}, Action::remove), "removed 0-0");
  EXPECT_TRUE(log.state.go_on_saving(SIZE_MAX) == whole);
  LocalState restored;
  ASSERT_TRUE(restored.restore(whole));
  EXPECT_EQ(restored.topics().settings_digest(), digest);
  EXPECT_EQ(restored.topics().defaults().all().size(), wire::kPlansMax + wire::kDefaultsMax);
}

TEST_F(DefaultsTest, ATopicFindsThePlansOfEveryShapeThatMatchIt) {
  log.apply(level_entry(wire::Level::tenant_plans));
  const std::vector<std::string> patterns{"**", "*", "*/b", "*/b/*", "a/*", "a/**", "a/*/c", "a/b/*", "a/b/**", "b/*"};
  for (const std::string& pattern : patterns) { log.change(plan(pattern)); }
  ask("b/*", {}, Action::remove);
  for (const char* const name : {"a", "a/b", "a/b$2", "a/b/c", "a/x/c", "a/b/c/d", "b/b", "$replay/b"}) {
    std::multiset<std::string> expected;
    for (const std::string& pattern : patterns) {
      if (pattern != "b/*" && Pattern::parse(pattern)->matches(name)) { expected.insert(pattern); }
    }
    std::multiset<std::string> found;
    for (const auto* const row : log.state.topics().defaults().quotas_over(name)) { found.insert(row->pattern.text()); }
    EXPECT_EQ(found, expected) << name;
  }
}

TEST_F(DefaultsTest, ComeBackFromTheSavedStateAndAreInTheDigest) {
  std::set<std::uint64_t> digests{log.state.topics().settings_digest()};
  for (const char* name : {"a/*", "a/**", "a/own"}) {
    ask(name, keeping(digests.size()));
    EXPECT_TRUE(digests.insert(log.state.topics().settings_digest()).second) << name;
  }
  publish("a/inherits");
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.save(), log.state.save());
  EXPECT_EQ(restored.topics().settings_digest(), log.state.topics().settings_digest());
  EXPECT_EQ(restored.senders().table()->defaults.rows().size(), 2U);
  const Topics& topics = restored.topics();
  EXPECT_EQ(topics[topics.find("a/inherits").value()].own_settings(), wire::TopicSettings{});
  EXPECT_EQ(topics[topics.find("a/own").value()].own_settings(), keeping(3));
}

TEST_F(DefaultsTest, EachDeclaredSettingComesBackFromTheLogAndTheSavedState) {
  log.apply(level_entry(wire::kLevelKnown));
  for (const auto& row : values::kSlottedSettings) {
    SCOPED_TRACE(row.name);
    const std::string name(row.name);
    wire::SettingSlots all{};
    all[row.slot] = of(1);
    ask(name + "/*", wire::TopicSettings::of(all));
    ask(name, wire::TopicSettings::of(all));
    LocalState restored;
    ASSERT_TRUE(restored.restore(log.state.save()));
    const Topics& topics = restored.topics();
    EXPECT_EQ(topics[topics.find(name).value()].own_settings().all(), all);
    EXPECT_EQ(topics.defaults().find(name + "/*")->settings.all(), all);
  }
}

}  // namespace
}  // namespace weir::broker::test
