// Topics that close, expire and are forgotten, keys with a time to live, and quotas, on one node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <set>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"
#include "tests/support/core/samples.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::test {
namespace {

constexpr wire::Header kCloses{values::kLastMark, ""};
constexpr wire::Header kReplaces{values::kReplaceMark, ""};
constexpr wire::Header kLivesTwoSeconds{values::kTtlMark, "2000"};

class TopicEnds : public testing::Test {
 protected:
  static constexpr std::uint64_t kExpireMs = 10'000;

  static wire::PublishView request_of(const std::vector<wire::EventView>& events) {
    wire::PublishBuilder builder;
    for (const wire::EventView& event : events) { builder.add(event); }
    return wire::PublishView::verify(builder.finish().value()).value();
  }
  std::string send(const wire::EventView& event) { return text_of(on.write(request_of({event}))); }
  std::string change(const wire::TopicChange& asked) { return text_of(on.write(asked)); }

  static wire::TopicChange expiring(const std::string& name) {
    wire::TopicChange asked{.topic = name, .settings = {}};
    asked.settings.expire_ms = kExpireMs;
    return asked;
  }
  void pass_until_forgotten(const std::string& name) {
    for (int round = 0; round < 200 && topics().find(name); ++round) { on.pass_ms(100); }
    ASSERT_FALSE(topics().find(name));
  }
  /// Keeps the pack from being rewritten when a few other events go.
  void add_ballast() { on.publish({.events = std::vector<Event>(50, {.topic = "stays"})}); }

  /// The bodies, "gap", and "-" for a tombstone.
  std::string bodies(const std::string& pattern, const From& from = FromEarliest{}) {
    std::string all;
    for (std::string line : on.read({pattern}, from)) {
      line = line.substr(0, line.find("|$"));
      const std::string body = line.starts_with("gap") ? "gap" : line.substr(line.rfind('|') + 1);
      all.append(all.empty() ? "" : " ").append(body.empty() ? "-" : body);
    }
    return all;
  }
  [[nodiscard]] FromCursor after(std::uint64_t position) const {
    return {.epoch = on.node->status().epoch, .position = Position{position}};
  }
  [[nodiscard]] const Topics& topics() const { return on.state().topics(); }
  [[nodiscard]] std::string usage() const {
    std::string all;
    const UsagePage page = on.node->usage({.pattern = "t/*/**"}).value();
    for (const auto& [tenant, used] : page.rows) {
      all += tenant + ":" + std::to_string(used.topics) + "," + std::to_string(used.bytes) + " ";
    }
    return all;
  }

  PackedNode on{[](NodeConfig& config) {
    config.retention.remember_ms = 2'000;
    config.packs.merges = false;
  }};
};

TEST_F(TopicEnds, AClosedTopicTakesOnlyDuplicatesAlsoAfterARestart) {
  const wire::EventView last{.topic = "a", .id = "2", .headers = {kCloses}, .body = "end"};
  EXPECT_EQ(text_of(on.write(request_of({last, {.topic = "a"}}))), "topic_closed(1)");
  EXPECT_EQ(send(last), "0@1");
  on.pack_all();
  on.restart();
  EXPECT_EQ(send(last), "0@1d");
  EXPECT_EQ(send({.topic = "a"}), "topic_closed(0)");
  change({.topic = "a", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(send({.topic = "a"}), "1@2");
}

TEST_F(TopicEnds, ClosingCancelsDelayedEventsAndTimesToLive) {
  send({.topic = "a", .key = "k", .headers = {kLivesTwoSeconds}, .body = "v"});
  send(in_envelope({.topic = "a", .body = "late"}, "+1000"));
  send({.topic = "a", .headers = {kCloses}, .body = "end"});
  EXPECT_TRUE(on.state().tables().key_timers.empty());
  on.pass_ms(5'000);
  EXPECT_EQ(bodies("a"), "v end");
}

TEST_F(TopicEnds, ATopicExpiresOnlyWhenItIsIdleAndNoEventWaits) {
  change(expiring("a/*"));
  for (const char* const topic : {"a/idle", "a/busy"}) { send({.topic = topic, .body = "x"}); }
  send(in_envelope({.topic = "a/waits", .body = "x"}, "+60000"));
  on.pass_ms(kExpireMs - 500);
  EXPECT_EQ(topics().live_count(), 3U);
  send({.topic = "a/busy", .body = "y"});
  on.pass_ms(1'000);
  EXPECT_FALSE(topics().find_live("a/idle"));
  EXPECT_TRUE(topics().find_live("a/waits"));
  EXPECT_EQ(bodies("a/*", after(0)), "gap x y");
  EXPECT_EQ(send({.topic = "a/idle"}), "1@5") << "it is still remembered";
}

TEST_F(TopicEnds, ALeaseKeepsItsTopic) {
  change(expiring("a"));
  on.write(wire::IdClaim{.topic = "a", .source = "", .id = "1", .lease_ms = 2 * kExpireMs});
  on.pass_ms((2 * kExpireMs) - 500);
  EXPECT_TRUE(topics().find_live("a"));
  on.pass_ms(1'000);
  EXPECT_FALSE(topics().find_live("a"));
}

TEST_F(TopicEnds, AClaimCountsAsUse) {
  change(expiring("a"));
  on.pass_ms(kExpireMs - 1'000);
  const wire::IdClaim claim{.topic = "a", .source = "", .id = "1"};
  on.write(claim);
  on.pass_ms(kExpireMs - 1'000);
  EXPECT_EQ(text_of(on.write(claim)), "claimed_before");
  on.pass_ms(2'000);
  EXPECT_FALSE(topics().find_live("a"));
}

TEST_F(TopicEnds, AKeyWithATimeToLiveKeepsItsTopicUntilItsTombstone) {
  change(expiring("a"));
  send({.topic = "a", .key = "k", .headers = {{values::kTtlMark, "15000"}}, .body = "v"});
  on.pass_ms(16'000);
  EXPECT_EQ(bodies("a"), "v -");
}

TEST_F(TopicEnds, ALateWriteExpiresLikeItsTopic) {
  change(expiring("a"));
  on.pass_ms(kExpireMs + 500);
  ASSERT_FALSE(topics().find_live("a"));
  on.pack_all();
  send({.topic = "a", .body = "late"});
  EXPECT_EQ(on.node->topic("a")->settings.expire_ms, kExpireMs);
}

TEST_F(TopicEnds, KafkasOffsetsAndConsumersKeepAnExpiredNameForAWeek) {
  change(expiring("a/*"));
  for (const char* const topic : {"a/committed", "a/polled", "a/unused"}) { send({.topic = topic, .body = "x"}); }
  on.write(
      wire::KafkaChange{.action = wire::KafkaAction::commit, .name = "g", .offsets = {{"a/committed", Offset{1}}}});
  on.pass_ms(kExpireMs + 500);
  on.write(wire::KafkaChange{.action = wire::KafkaAction::keep_name, .name = "a/polled"});
  pass_until_forgotten("a/unused");
  on.pack_all();
  on.restart();
  on.pass_ms(5'000);
  EXPECT_EQ(on.state().kafka().groups.offsets("g").size(), 1U);
  EXPECT_EQ(send({.topic = "a/committed"}), "1@4");
  const Topic polled = topics()[topics().find_expired("a/polled").value()];
  EXPECT_EQ(polled.remembered_from_ms(), polled.used_ms + kUsedNameKeptMs);
}

TEST_F(TopicEnds, ReplayedLettersSurviveTheirDeadLetterTopic) {
  on.write(wire::GroupChange{.group = "g",
                             .action = wire::GroupAction::create,
                             .patterns = {"jobs"},
                             .dead_letters = wire::DeadLetters{.max_deliveries = 1, .topic = "dead"}});
  send({.topic = "dead", .body = "x"});
  send({.topic = "$replay/g", .id = "1", .body = "x"});
  change({.topic = "dead", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_TRUE(topics().retains("$replay/g", Offset{0}, Position{2}));
  on.write(wire::GroupChange{.group = "g", .action = wire::GroupAction::remove});
  EXPECT_FALSE(topics().find_live("$replay/g"));
}

TEST_F(TopicEnds, AForgottenTopicIsNoGapForItsNeighbours) {
  send({.topic = "shop/orders/eu", .body = "1"});
  change(expiring("shop/scratch"));
  send({.topic = "shop/scratch", .body = "x"});
  pass_until_forgotten("shop/scratch");
  send({.topic = "shop/orders/eu", .body = "2"});
  EXPECT_EQ(bodies("shop/orders/*", after(1)), "2");
  EXPECT_EQ(bodies("shop/**", after(1)), "gap 2");
}

TEST_F(TopicEnds, TheTagOfAForgottenTopicDoesNotMatchItsSuccessor) {
  change(expiring("a/*"));
  send({.topic = "a/1", .body = "x"});
  const auto if_match = [this](raft::Index incarnation) {
    return on.publish({.events = {{.topic = "a/1"}},
                       .expectations = {{"a/1", 1}, {std::string(kIncarnationName), incarnation.value}}});
  };
  const raft::Index first = on.state().incarnation("a/1");
  pass_until_forgotten("a/1");
  send({.topic = "a/1", .body = "y"});
  EXPECT_THAT(if_match(first), testing::StartsWith("expectation_failed"));
  EXPECT_EQ(if_match(on.state().incarnation("a/1")), "1@3");
}

TEST_F(TopicEnds, APurgeTakesTheTimersOfRemovedEvents) {
  wire::TopicChange last_one{.topic = "a", .settings = {}};
  last_one.settings.count = {wire::Setting::Kind::value, 1};
  change(last_one);
  for (const char* const key : {"secret", "kept"}) {
    send({.topic = "a", .key = key, .headers = {{values::kTtlMark, "86400000"}}, .body = "v"});
  }
  on.pass_ms(2'000);
  on.node->purge(on.state().applied_index(), 60'000, [](const auto&) {});
  on.pass_ms(10'000);
  EXPECT_FALSE(on.state().save().contains("secret"));
  EXPECT_TRUE(on.state().save().contains("kept"));
}

TEST_F(TopicEnds, APauseHoldsEveryAutomaticRemoval) {
  PackedNode paused{[](NodeConfig& config) { config.retention.is_paused = true; }};
  wire::TopicChange strict = expiring("a");
  strict.settings.count = {wire::Setting::Kind::value, 1};
  paused.write(strict);
  paused.write(expiring("idle"));
  for (const char* const key : {"1", "2"}) {
    paused.write(request_of({{.topic = "a", .key = key, .headers = {kLivesTwoSeconds}, .body = "v"}}));
  }
  paused.pass_ms(2 * kExpireMs);
  EXPECT_EQ(paused.read({"a"}).size(), 2U);
  EXPECT_EQ(paused.state().topics().live_count(), 2U);
}

TEST_F(TopicEnds, ANewLeaderGivesWritersTimeToComeBack) {
  change(expiring("a"));
  on.pass_ms(kExpireMs / 2);
  on.restart();
  on.pass_ms(kExpireMs - 2'000);
  EXPECT_TRUE(topics().find_live("a"));
  on.pass_ms(3'000);
  EXPECT_FALSE(topics().find_live("a"));
}

TEST_F(TopicEnds, AForgottenNameBeginsAgainWhileAPackHasItsEventsAndIds) {
  change(expiring("a/*"));
  on.publish({.events = {{.topic = "a/1", .id = "1", .body = "old"}, {.topic = "a/1", .id = "2", .body = "old"}}});
  on.write(wire::IdClaim{.topic = "a/1", .source = "", .id = "claimed"});
  add_ballast();
  on.pack_all();
  pass_until_forgotten("a/1");
  EXPECT_EQ(bodies("a/*"), "");
  EXPECT_EQ(on.find_id({.topic = "a/1", .source = "", .id = "claimed"}), "unknown");
  EXPECT_EQ(send({.topic = "a/1", .id = "2", .body = "new"}), "0@53");
  EXPECT_EQ(send({.topic = "a/1", .id = "claimed", .body = "newer"}), "1@54");
  on.pack_all();
  on.restart();
  ASSERT_EQ(on.shelf().packs[0].facts.events, 52U);
  EXPECT_EQ(bodies("a/1"), "new newer");
  EXPECT_EQ(bodies("a/1", FromOffset{Offset{1}}), "newer");
  EXPECT_EQ(bodies("a/*", FromLast{3}), "new newer");
  EXPECT_EQ(bodies("a/1", after(1)), "gap new newer");
  EXPECT_EQ(bodies("a/1", after(53)), "newer");
  EXPECT_FALSE(bodies("stays", after(0)).contains("gap"));
}

TEST_F(TopicEnds, APackThatIsBuiltLateHoldsWhatWasThereAtItsCut) {
  change(expiring("a/*"));
  const Request batch{.events = {{.topic = "a/1"}, {.topic = "stays"}, {.topic = "a/1"}}, .key = "k"};
  on.publish(batch);
  add_ballast();
  on.holds_drafts = true;
  pass_until_forgotten("a/1");
  ASSERT_FALSE(on.state().local_packs().jobs().empty());
  EXPECT_EQ(on.publish(batch), "0@1d 0@2d 1@3d");
  on.holds_drafts = false;
  for (auto& step : std::exchange(on.held_drafts, {})) { step(); }
  on.pack_all();
  EXPECT_EQ(on.shelf().packs[0].facts.events, 53U);
  EXPECT_EQ(on.publish(batch), "0@1d 0@2d 1@3d");
  EXPECT_TRUE(topics().rule_history().forgotten().empty());
}

TEST_F(TopicEnds, ForgottenTopicsLeaveOnlyTheirParentsInTheSavedState) {
  change(expiring("a/**"));
  std::vector<std::size_t> sizes;
  for (const char* const prefix : {"a/1", "a/2", "a/3"}) {
    on.publish(to_topics_of_their_own(3'000, prefix));
    on.pass_ms(2 * kExpireMs);
    // Readers that follow removals are told for a week. Then each entry drops some of the records.
    on.clock.suspend_ms(kRetractionsKeptMs);
    on.pass_ms(100);
    for (int entries = 0; entries < 200; ++entries) { change(expiring("a/**")); }
    sizes.push_back(on.state().save().size());
  }
  EXPECT_EQ(topics().forgotten().count(), 9'000U);
  EXPECT_EQ(topics().size() + topics().events().forgotten_count() + on.shelf().packs.size(), 0U);
  constexpr std::size_t kParentBytes = 48;
  EXPECT_EQ(on.state().tables().forgotten_parents.rows().size(), 4U);
  EXPECT_EQ(sizes.back(), sizes.front() + (2 * kParentBytes));
}

TEST_F(TopicEnds, AClaimOfAnotherNameOutlivesForgetting) {
  const wire::IdClaim claim{.topic = "a/other", .source = "", .id = "1"};
  on.write(claim);
  change(expiring("a/1"));
  send({.topic = "a/1"});
  pass_until_forgotten("a/1");
  on.pass_ms(5'000);
  EXPECT_NE(on.find_id(claim), "unknown");
  EXPECT_EQ(topics().live_count(), 0U);
}

TEST_F(TopicEnds, ExpiryIsRefusedWithPartitionsAndSparesTopicsThatHadThem) {
  change({.topic = "a/before", .settings = {}, .partitions = 2});
  change(expiring("a/*"));
  EXPECT_EQ(change({.topic = "a/after", .settings = {}, .partitions = 2}), "conflict(0)");
  EXPECT_EQ(change(expiring("a/before")), "conflict(0)");
  on.pass_ms(2 * kExpireMs);
  EXPECT_TRUE(topics().find_live("a/before"));
}

TEST_F(TopicEnds, AKeyGetsATombstoneUnlessAnotherEventFollows) {
  for (const char* const key : {"left", "beats", "stays"}) {
    send({.topic = "a", .key = key, .headers = {kLivesTwoSeconds}, .body = key});
  }
  on.pass_ms(1'500);
  send({.topic = "a", .key = "beats", .headers = {kLivesTwoSeconds}, .body = "again"});
  send({.topic = "a", .key = "stays", .body = "forever"});
  on.pass_ms(1'500);
  EXPECT_EQ(bodies("a"), "left beats stays again forever -");
  on.restart();
  on.pass_ms(1'000);
  EXPECT_EQ(on.state().last_position(), Position{6}) << "a new leader waits for one ttl";
  on.pass_ms(5'000);
  EXPECT_EQ(bodies("a"), "left beats stays again forever - -");
}

TEST_F(TopicEnds, ATombstoneThatAHeartbeatHasOvertakenIsRefused) {
  for (int beat = 0; beat < 2; ++beat) { send({.topic = "a", .key = "k", .headers = {kLivesTwoSeconds}, .body = "v"}); }
  for (const std::uint64_t position : {1U, 2U}) {
    EXPECT_EQ(on.publish({.events = {{.topic = "a", .body = "", .key = "k", .takes = position}}}), "moved_on(0)");
  }
}

TEST_F(TopicEnds, ReplaceTakesThePlaceOfTheEventWithItsKeyAndSource) {
  send(in_envelope({.topic = "a", .key = "k", .body = "first"}, "+9000"));
  send(in_envelope({.topic = "a", .source = "s", .key = "k", .body = "other"}, "+9000"));
  on.pack_all();
  on.restart();
  send(in_envelope({.topic = "a", .key = "k", .headers = {kReplaces}, .body = "second"}, "+9000"));
  EXPECT_EQ(on.node->topic("a").value().delayed, 2U);
  on.pass_ms(10'000);
  EXPECT_EQ(bodies("a"), "other second");
}

TEST_F(TopicEnds, EachTenantHasItsQuotaAndRetriesAndRemovalsPass) {
  send({.topic = "t/x/1", .id = "1", .body = "1234"});
  change({.topic = "t/*/**", .settings = {}, .quota = wire::Quota{.bytes = 10, .topics = 2, .tenant_level = 2}});
  send(in_envelope({.topic = "t/x/2", .body = "12345"}, "+60000"));
  EXPECT_EQ(send({.topic = "t/x/3", .body = "1"}), "quota_exceeded(0)");
  EXPECT_EQ(change({.topic = "t/x/3", .settings = {}}), "quota_exceeded(0)");
  EXPECT_EQ(send({.topic = "t/x/1", .id = "2", .body = "12"}), "quota_exceeded(0)");
  EXPECT_EQ(send({.topic = "t/x/1", .id = "1", .body = "1234"}), "0@1d");
  EXPECT_EQ(on.publish({.events = {{.topic = "t/x/1"}}, .key = "new"}), "quota_exceeded(0)");
  EXPECT_EQ(send({.topic = "t/x/1", .key = "k", .content_type = wire::kTombstoneType}), "1@3");
  EXPECT_EQ(send({.topic = "t/y/1", .body = "12"}), "0@4");
  on.pack_all();
  on.restart();
  on.pass_ms(100);
  EXPECT_EQ(usage(), "x:2,40 y:1,2 ") << "with the key and the type of the tombstone";
  change({.topic = "t/x/2", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(usage(), "x:1,35 y:1,2 ");
}

TEST_F(TopicEnds, ARefusalNamesTheEventThatExceedsTheQuota) {
  change({.topic = "t/*/**", .settings = {}, .quota = wire::Quota{.bytes = 10, .topics = 1, .tenant_level = 2}});
  const wire::EventView half{.topic = "t/x/1", .body = "12345"};
  const wire::EventView tombstone{.topic = "t/x/1", .key = "k", .content_type = wire::kTombstoneType};
  EXPECT_EQ(text_of(on.write(request_of({half, half, tombstone, half, half}))), "quota_exceeded(3)");
  EXPECT_EQ(text_of(on.write(request_of({half, half}))), "0@1 1@2");
}

TEST_F(TopicEnds, AFullQuotaPassesOnlyWhatEndsOrReplacesSomething) {
  change({.topic = "t/*/**", .settings = {}, .quota = wire::Quota{.bytes = 10, .tenant_level = 2}});
  const wire::EventView timer{.topic = "t/x/1", .key = "k", .headers = {kReplaces}, .body = "123456789"};
  send(in_envelope(timer, "+60000"));
  EXPECT_EQ(send({.topic = "t/x/1", .headers = {{"large", "header"}}}), "quota_exceeded(0)");
  EXPECT_NE(send(in_envelope(timer, "+90000")), "quota_exceeded(0)");
  EXPECT_EQ(usage(), "x:1,10 ");
  EXPECT_EQ(send({.topic = "t/x/2", .headers = {kCloses}, .body = "end"}), "quota_exceeded(0)");
  EXPECT_EQ(send({.topic = "t/x/1", .headers = {kCloses}, .body = "end"}), "0@3");
}

TEST_F(TopicEnds, AQuotaAsLargeAsTheRetentionDoesNotJam) {
  wire::TopicChange both{.topic = "t/*/**", .settings = {}, .quota = wire::Quota{.bytes = 100, .tenant_level = 2}};
  both.settings.bytes = {wire::Setting::Kind::value, 100};
  change(both);
  const std::string body(40, 'x');
  for (int i = 0; i < 6; ++i) {
    EXPECT_NE(send({.topic = "t/x/1", .body = body}), "quota_exceeded(0)") << i;
    on.pass_ms(1'500);
  }
  EXPECT_EQ(usage(), "x:1,80 ");
}

TEST_F(TopicEnds, ATenantsOwnQuotaReplacesOnlyTheOneForEachTenant) {
  const auto limit = [this](const std::string& pattern, wire::Quota quota) {
    change({.topic = pattern, .settings = {}, .quota = quota});
  };
  const auto stores = [this](const char* topic, std::size_t bytes) {
    return send({.topic = topic, .body = std::string(bytes, 'x')}).contains('@');
  };
  limit("t/*/**", {.bytes = 10, .topics = 1, .tenant_level = 2});
  limit("t/**", {.bytes = 100});
  limit("t/big/**", {.bytes = 1'000});
  limit("t/small/**", {.bytes = 5});
  limit("t/narrow/*", {.bytes = 1'000});
  EXPECT_FALSE(stores("t/other/1", 11));
  EXPECT_FALSE(stores("t/narrow/1", 11)) << "its pattern is another";
  EXPECT_FALSE(stores("t/small/1", 6));
  EXPECT_TRUE(stores("t/big/1", 50));
  on.restart();
  EXPECT_TRUE(stores("t/big/2", 50));
  EXPECT_FALSE(stores("t/big/2", 1)) << "the quota of all tenants still holds";
  const UsagePage page = on.node->usage({.pattern = "t/*/**"}).value();
  EXPECT_THAT(page.own_quotas, testing::ElementsAre(testing::Pair("big", wire::Quota{.bytes = 1'000})));
  limit("t/**", {});
  EXPECT_TRUE(stores("t/big/2", 1));
  limit("t/big/**", {});
  EXPECT_FALSE(stores("t/big/2", 1));
  EXPECT_EQ(usage(), "big:2,101 ");
}

TEST_F(TopicEnds, ANewQuotaLeavesTheCountsOfOthers) {
  change({.topic = "t/*/**", .settings = {}, .quota = wire::Quota{.bytes = 1'000'000, .tenant_level = 2}});
  on.publish(to_topics_of_their_own(20'000, "t/x/"));
  on.pass_ms(500);
  const std::string before = usage();
  change({.topic = "t/x/**", .settings = {}, .quota = wire::Quota{.topics = 20'000}});
  EXPECT_EQ(usage(), before);
  on.pass_ms(500);
  EXPECT_EQ(send({.topic = "t/x/more"}), "quota_exceeded(0)");
}

TEST_F(TopicEnds, WritesInFlightCountTowardsAQuota) {
  change({.topic = "t/*/**", .settings = {}, .quota = wire::Quota{.bytes = 10, .topics = 1, .tenant_level = 2}});
  for (int i = 0; i < 20; ++i) {
    on.node->write(request_of({{.topic = "t/x/1", .body = "1"}}), 1'000, [](const wire::Outcome&) {});
  }
  on.settle();
  EXPECT_EQ(usage(), "x:1,10 ");
}

TEST(KeyTimers, AFullTableRefusesFurtherKeys) {
  KeyTimers timers(KeyTimers::bytes_of("k"));
  timers.put({TopicId{}, "k"}, {.position = Position{1}});
  EXPECT_TRUE(timers.refuse(1));
  timers.erase({TopicId{}, "k"});
  EXPECT_FALSE(timers.refuse(KeyTimers::bytes_of("k")));
}

TEST(TopicContainers, BehaveLikeAStandardSet) {
  const std::uint64_t seed = seed_or(1);
  SCOPED_TRACE(seed);
  std::mt19937_64 random(seed);
  std::set<std::uint64_t> model;
  BlockSet<std::uint64_t> set;
  TopicMap<std::uint64_t> map;
  for (int step = 0; step < 60'000; ++step) {
    const std::uint64_t number = random() % 2'000;
    const bool adds = step % 20'000 < 5'000;
    adds ? static_cast<void>(model.insert(number)) : static_cast<void>(model.erase(number));
    adds ? set.put(number) : set.erase(number);
    map.set(TopicId{number}, adds ? 1 : 0);
    const auto next = model.upper_bound(number);
    ASSERT_EQ(map.first_from(TopicId{number + 1}), next == model.end() ? std::nullopt : std::optional(TopicId{*next}));
    ASSERT_TRUE(next == model.begin() || *std::prev(set.upper_bound(number)) == *std::prev(next));
    ASSERT_TRUE(step % 100 != 0 || std::equal(model.begin(), model.end(), set.begin(), set.end()));
  }
}

TEST(TopicCondition, IsCheckedWhenTheRemovalIsApplied) {
  Applying log;
  log.apply(level_entry(wire::Level::incarnations));
  log.publish({{.events = {{.topic = "t"}}}});
  const raft::Index incarnation = log.state.incarnation("t");
  const auto refusal = [&log](std::uint64_t next, raft::Index of) -> std::optional<wire::RefusalKind> {
    wire::TopicChange removal{.topic = "t", .action = wire::TopicAction::remove, .settings = {}};
    removal.expected = wire::ExpectedEnd{Offset{next}, of};
    const Applied applied = log.change(removal);
    const auto* const refused = std::get_if<wire::Refused>(&applied.outcomes.at(0));
    EXPECT_EQ(log.state.topics().find_live("t").has_value(), refused != nullptr);
    return refused == nullptr ? std::nullopt : std::optional(refused->kind);
  };
  EXPECT_EQ(refusal(1, incarnation), wire::RefusalKind::level_too_low);
  log.apply(level_entry(wire::Level::topic_conditions));
  log.publish({{.events = {{.topic = "t"}}}});
  EXPECT_EQ(refusal(1, incarnation), wire::RefusalKind::expectation_failed);
  EXPECT_EQ(refusal(2, incarnation.next()), wire::RefusalKind::expectation_failed);
  EXPECT_EQ(refusal(2, incarnation), std::nullopt);
}

}  // namespace
}  // namespace weir::broker::test
