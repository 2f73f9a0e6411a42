// The coordinator's view of one group (docs/design/kafka.md#groups).
#include <gtest/gtest.h>

#include <map>

#include "broker/core/features/kafka/rebalance.hpp"
#include "tests/support/core/instructions.hpp"

namespace weir::broker::test {
namespace {

constexpr std::uint32_t kSessionMs = 10'000;
constexpr std::uint32_t kRebalanceMs = 60'000;

/// Members are known by their ids. The last reply that each has got is in `replies`.
class RebalanceTest : public testing::Test {
 protected:
  static ConsumerCall joining(const std::string& id, const std::vector<std::string>& protocols = {"range"}) {
    ConsumerCall call{.action = ConsumerAction::join, .protocol_type = "consumer"};
    call.member = {.id = id, .session_ms = kSessionMs, .rebalance_ms = kRebalanceMs};
    for (const std::string& name : protocols) { call.member.protocols.push_back({name, "metadata"}); }
    return call;
  }
  void take(const std::string& id, ConsumerCall call) {
    replies.erase(id);
    group.take(std::move(call), id, [this, id](ConsumerReply reply) { replies[id] = std::move(reply); }, now_ms);
    settle();
  }
  void join_new(const std::string& id, const std::string& instance = "") {
    ConsumerCall call = joining("");
    call.member.instance_id = instance;
    take(id, std::move(call));
  }
  void sync(const std::string& id, std::int32_t generation, std::vector<wire::NamedBytes> assignments = {}) {
    take(id, {.action = ConsumerAction::sync,
              .member = {.id = id},
              .generation = generation,
              .assignments = std::move(assignments)});
  }
  ConsumerError heartbeat(const std::string& id, std::int32_t generation, const std::string& instance = "") {
    take(
        id,
        {.action = ConsumerAction::heartbeat, .member = {.id = id, .instance_id = instance}, .generation = generation});
    return replies.at(id).error;
  }
  void pass_ms(std::uint64_t ms) {
    now_ms += ms;
    if (group.wake_ms() <= now_ms) { group.tick(now_ms); }
    settle();
  }
  void finish_store(ConsumerError error = ConsumerError::none) {
    group.stored(store_number, error, now_ms);
    settle();
  }
  void settle() {
    Rebalance::Effects effects = group.take_effects();
    if (effects.store) {
      stores.push_back(*effects.store);
      store_number = effects.store_number;
    }
    for (auto& [done, reply] : effects.replies) { done(std::move(reply)); }
  }
  /// Generation 1: `a` leads, and `b` is static.
  void make_stable() {
    join_new("a");
    join_new("b", "pod");
    pass_ms(kFirstJoinPauseMs);
    sync("b", 1);
    sync("a", 1, {{"a", "0"}, {"b", "1"}});
    finish_store();
  }

  std::uint64_t now_ms = 1'000;
  Rebalance group{{}, now_ms};
  std::map<std::string, ConsumerReply> replies;
  std::vector<wire::KafkaGeneration> stores;
  std::uint64_t store_number = 0;
};

TEST_F(RebalanceTest, NobodyLearnsOfAnAssignmentBeforeItIsStored) {
  join_new("a");
  join_new("b");
  EXPECT_TRUE(replies.empty());
  pass_ms(kFirstJoinPauseMs);
  EXPECT_EQ(replies.at("a").generation.members.size(), 2);
  EXPECT_TRUE(replies.at("b").generation.members.empty());
  sync("b", 1);
  sync("a", 1, {{"a", "0"}, {"b", "1"}});
  EXPECT_TRUE(replies.empty());
  finish_store();
  EXPECT_EQ(replies.at("b").assignment, "1");
  EXPECT_EQ(stores.at(0).members.at(0).assignment, "0");
}

TEST_F(RebalanceTest, AnAssignmentThatAJoinHasOvertakenIsGivenToNobody) {
  join_new("a");
  pass_ms(kFirstJoinPauseMs);
  sync("a", 1, {{"a", "0"}});
  join_new("b");
  finish_store();
  EXPECT_EQ(replies.at("a").error, ConsumerError::rebalancing);
  EXPECT_EQ(group.phase(), KafkaPhase::preparing);
}

TEST_F(RebalanceTest, ANewCoordinatorContinuesWithoutARebalance) {
  make_stable();
  now_ms += std::uint64_t{10} * kSessionMs;
  group = Rebalance(stores.at(0), now_ms);
  pass_ms(kSessionMs - 1);
  EXPECT_EQ(heartbeat("a", 1), ConsumerError::none);
  take("b", joining("b"));
  EXPECT_EQ(replies.at("b").generation.number, 1);
  sync("b", 1);
  EXPECT_EQ(replies.at("b").assignment, "1");
  EXPECT_EQ(stores.size(), 1);
}

TEST_F(RebalanceTest, ASilentMemberLosesItsPartitions) {
  make_stable();
  pass_ms(kSessionMs - 1);
  EXPECT_EQ(heartbeat("a", 1), ConsumerError::none);
  pass_ms(1);
  EXPECT_EQ(heartbeat("a", 1), ConsumerError::rebalancing);
  take("a", joining("a"));
  EXPECT_EQ(replies.at("a").generation.members.size(), 1);
  EXPECT_EQ(heartbeat("a", 1), ConsumerError::old_generation);
  EXPECT_EQ(heartbeat("b", 1), ConsumerError::unknown_member);
}

TEST_F(RebalanceTest, ALeaderThatOnlySendsHeartbeatsHoldsNobodyUpForEver) {
  join_new("a");
  join_new("b");
  pass_ms(kFirstJoinPauseMs);
  sync("b", 1);
  for (std::uint32_t waited = 0; waited < kRebalanceMs; waited += 1'000) {
    heartbeat("a", 1);
    pass_ms(1'000);
  }
  EXPECT_EQ(replies.at("b").error, ConsumerError::rebalancing);
  take("b", joining("b"));
  EXPECT_EQ(replies.at("b").generation.leader, "b");
}

TEST_F(RebalanceTest, AStaticMemberReturnsWithoutARebalanceOnceItsOldIdIsFenced) {
  make_stable();
  join_new("b2", "pod");
  EXPECT_FALSE(replies.contains("b2"));
  finish_store();
  EXPECT_EQ(stores.at(1).number, 1);
  EXPECT_EQ(stores.at(1).members.at(1).id, "b2");
  sync("b2", 1);
  EXPECT_EQ(replies.at("b2").assignment, "1");
  EXPECT_EQ(heartbeat("a", 1), ConsumerError::none);
  EXPECT_EQ(heartbeat("b", 1, "pod"), ConsumerError::fenced_instance);
}

TEST_F(RebalanceTest, StaticMembersThatReturnDuringAStoreShareTheNext) {
  for (const char* id : {"a", "b", "c"}) { join_new(id, id); }
  pass_ms(kFirstJoinPauseMs);
  sync("a", 1);
  finish_store();
  for (const std::string id : {"a", "b", "c"}) { join_new(id + "2", id); }
  EXPECT_EQ(stores.size(), 2);
  finish_store();
  EXPECT_FALSE(replies.contains("c2")) << "its old id is not fenced yet";
  finish_store();
  ASSERT_EQ(stores.size(), 3);
  EXPECT_EQ(stores.back().members.at(2).id, "c2");
  for (const char* id : {"a2", "b2", "c2"}) { EXPECT_TRUE(replies.at(id).keeps_assignments) << id; }
}

TEST_F(RebalanceTest, AnIdThatWasNeverStoredIsUnknownAndNotFenced) {
  make_stable();
  EXPECT_EQ(heartbeat("b2", 2, "pod"), ConsumerError::unknown_member);
}

TEST_F(RebalanceTest, ThatAGroupIsEmptyIsStoredUntilItIsKnown) {
  make_stable();
  pass_ms(kSessionMs);
  finish_store(ConsumerError::unavailable);
  EXPECT_FALSE(group.is_over());
  pass_ms(1'000);
  finish_store();
  EXPECT_TRUE(group.is_over());
  EXPECT_EQ(stores.size(), 3);
  EXPECT_TRUE(stores.back().members.empty());
}

TEST_F(RebalanceTest, MembersAgreeOnAProtocolThatAllSpeak) {
  take("a", joining("", {"sticky", "range"}));
  take("b", joining("", {"range", "round"}));
  take("c", joining("", {"sticky"}));
  EXPECT_EQ(replies.at("c").error, ConsumerError::other_protocol);
  pass_ms(kFirstJoinPauseMs);
  EXPECT_EQ(replies.at("a").generation.protocol, "range");
}

TEST_F(RebalanceTest, WhatAMemberOfferedAndHeldGoesWithIt) {
  take("a", joining("", {"range", "range"}));
  take("b", joining("", {"sticky", "range"}));
  pass_ms(kFirstJoinPauseMs);
  sync("a", 1, {{"a", "0"}, {"b", "12"}, {"nobody", "345"}});
  EXPECT_EQ(group.bytes(), stores.at(0).members.at(0).bytes() + stores.at(0).members.at(1).bytes());
  finish_store();
  take("a", joining("a", {"sticky"}));
  take("b", joining("b", {"sticky", "range"}));
  EXPECT_EQ(replies.at("a").generation.protocol, "sticky");
  take("c", joining("", {"range"}));
  EXPECT_EQ(replies.at("c").error, ConsumerError::other_protocol);
  take("a", {.action = ConsumerAction::leave, .member = {.id = "a"}});
  take("c", joining("", {"range"}));
  take("b", joining("b", {"sticky", "range"}));
  EXPECT_EQ(replies.at("c").generation.protocol, "range");
  pass_ms(kSessionMs);
  EXPECT_EQ(group.bytes(), 0);
}

TEST_F(RebalanceTest, ARequestCostsTheSameInAGroupOfAnySize) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  const auto cost = [this](ConsumerCall call) {
    return instructions_of([&] {
      group.take(std::move(call), "new", [](const ConsumerReply& /*reply*/) {}, now_ms);
      EXPECT_GT(group.bytes(), 0);
      static_cast<void>(group.take_effects());
    });
  };
  const auto costs = [&](std::size_t size) {
    wire::KafkaGeneration stored{.number = 1, .protocol_type = "consumer", .protocol = "range", .leader = "0"};
    for (std::size_t i = 0; i < size; ++i) { stored.members.push_back(joining(std::to_string(i)).member); }
    group = Rebalance(stored, now_ms);
    const wire::KafkaMember last = stored.members.back();
    std::vector<std::uint64_t> all{cost({.action = ConsumerAction::heartbeat, .member = last, .generation = 1}),
                                   cost({.action = ConsumerAction::sync, .member = last, .generation = 1})};
    for (std::size_t i = 0; i + 2 < size; ++i) { take(std::to_string(i), joining(std::to_string(i))); }
    all.push_back(cost(joining(last.id)));
    all.push_back(cost({.action = ConsumerAction::leave, .member = last}));
    all.push_back(cost(joining("")));
    EXPECT_EQ(group.phase(), KafkaPhase::preparing);
    return all;
  };
  const std::vector<std::uint64_t> few = costs(50);
  const std::vector<std::uint64_t> many = costs(wire::kKafkaMembersMax);
  // A visit of each member would add more than ten instructions for each.
  for (std::size_t i = 0; i < few.size(); ++i) { EXPECT_LE(many[i], few[i] + 9'500) << "request " << i; }
}

TEST_F(RebalanceTest, IdsThatWereGivenOutCountAsMembersUntilTheyExpire) {
  ConsumerCall first = joining("");
  first.takes_id_first = true;
  for (std::size_t i = 0; i <= wire::kKafkaMembersMax; ++i) { take(std::to_string(i), first); }
  EXPECT_EQ(replies.at("0").error, ConsumerError::id_required);
  EXPECT_EQ(replies.at("1000").error, ConsumerError::full);
  pass_ms(kSessionMs);
  EXPECT_TRUE(group.is_over());
}

}  // namespace
}  // namespace weir::broker::test
