// A Node whose settings differ from those of other members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

/// n1 leads three members, with these limits.
struct OddLeader : NodeFixture {
  explicit OddLeader(RetentionLimits own) {
    adapt = [own](NodeConfig& config) {
      config.retention = own;
      config.cluster.shared = {{"pack.merge", "true"}, {"retention.count", "2"}};
    };
    restart();
    join();
  }
  void connect(const std::string& name, std::optional<wire::StatedRetention> retention,
               wire::SharedSettings settings = {}) {
    wire::Hello hello = hello_of(name, "c", name == "n2" ? 2 : 3);
    hello.retention = retention;
    hello.settings = std::move(settings);
    node->peer_up(hello);
  }
  void publish_ten() {
    lead();
    for (int i = 0; i < 10; ++i) {
      publish({.events = {{.topic = "t", .body = "0123456789"}}});
      settle();
    }
  }
  void pass_seconds(int seconds) {
    for (int i = 0; i < 100 * seconds; ++i) {
      tick();
      settle();
    }
  }
  [[nodiscard]] std::uint64_t kept_later() {
    pass_seconds(3);
    const TopicInfo topic = node->topic("t").value();
    return topic.next_offset.value - topic.first_offset.value;
  }
};

TEST(MemberSettings, TheLeaderAppliesWhatDeletesLeastUntilAllAgree) {
  OddLeader three({.count = 2});
  three.connect("n2", wire::StatedRetention{});
  three.connect("n3", wire::StatedRetention{.count = 5});
  three.publish_ten();
  EXPECT_EQ(three.kept_later(), 10U);
  three.connect("n2", wire::StatedRetention{.count = 2});
  EXPECT_EQ(three.kept_later(), 5U) << "also without a new event";
  three.connect("n3", wire::StatedRetention{.count = 2});
  EXPECT_EQ(three.kept_later(), 2U);
}

TEST(MemberSettings, AgeAndBytesAreHeldBackToo) {
  for (const RetentionLimits& own : {RetentionLimits{.age_ms = 100}, RetentionLimits{.bytes = 20}}) {
    OddLeader three(own);
    three.connect("n2", wire::StatedRetention{.age_ms = 60'000, .bytes = 1'000});
    three.publish_ten();
    EXPECT_EQ(three.kept_later(), 10U);
    three.connect("n2", std::nullopt);
    EXPECT_LT(three.kept_later(), 10U) << "an older release states nothing";
  }
}

TEST(MemberSettings, ALeaderThatIsCutOffForAMomentProposesNothing) {
  OddLeader three({.count = 2});
  const auto connect = [&three] {
    for (const char* name : {"n2", "n3"}) { three.connect(name, wire::StatedRetention{}); }
  };
  connect();
  three.publish_ten();
  // Each pause is shorter than an election timeout. Together they cover every tick of a second.
  for (int round = 0; round < 110; ++round) {
    for (const char* name : {"n2", "n3"}) { three.node->peer_down(id_of(name)); }
    three.tick(2);
    connect();
    three.tick(9);
    three.settle();
  }
  ASSERT_EQ(three.node->status().role, raft::Role::leader);
  EXPECT_EQ(three.kept_later(), 10U);
}

TEST(MemberSettings, ATopicsOwnLimitIsNeverHeldBack) {
  OddLeader three({.count = 2});
  three.connect("n2", wire::StatedRetention{});
  three.publish_ten();
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.count = {.kind = wire::Setting::Kind::value, .value = 4};
  three.write(change);
  EXPECT_EQ(three.kept_later(), 4U);
}

TEST(MemberSettings, AnExpiredTopicIsRememberedForTheLongestTime) {
  OddLeader three({.remember_ms = 100});
  for (const char* name : {"n2", "n3"}) { three.connect(name, wire::StatedRetention{.remember_ms = 60'000}); }
  three.lead();
  wire::TopicChange change{.topic = "e/*", .action = wire::TopicAction::put, .settings = {}};
  change.settings.expire_ms = 1'000;
  three.write(change);
  three.settle();
  three.publish({.events = {{.topic = "e/1", .body = "b"}}});
  three.pass_seconds(3);
  EXPECT_EQ(three.node->counters().tables.removed_topics, 1U);
  EXPECT_EQ(three.node->counters().tables.forgotten_topics, 0U);
  for (const char* name : {"n2", "n3"}) { three.connect(name, wire::StatedRetention{.remember_ms = 100}); }
  three.pass_seconds(1);
  EXPECT_EQ(three.node->counters().tables.forgotten_topics, 1U);
}

TEST(MemberSettings, ADifferenceIsNamedWhileItLasts) {
  OddLeader three({});
  three.connect("n2", std::nullopt, {{"of.a_later_release", "1"}, {"pack.merge", "true"}, {"retention.count", "off"}});
  three.pass_seconds(1);
  const auto difference = HasSubstr("the setting retention.count differs (n1 has 2, n2 has off)");
  EXPECT_THAT(three.node->status().warnings.settings, ElementsAre(difference));
  EXPECT_THAT(three.notices, Contains(difference).Times(1));
  three.connect("n2", std::nullopt, {{"retention.count", "2"}});
  three.pass_seconds(1);
  EXPECT_THAT(three.node->status().warnings.settings, IsEmpty());
}

TEST(MemberSettings, PeersThatListNoOtherMemberAreNamed) {
  NodeFixture three;
  three.adapt = [](NodeConfig& config) { config.members = {"n1"}; };
  three.restart();
  three.join();
  three.tick(20);
  EXPECT_THAT(three.node->status().warnings.settings, ElementsAre(HasSubstr("peers of n1 lists no other member")));
}

}  // namespace
}  // namespace weir::broker::test
