// A Node that meets nodes of other clusters.
#include "broker/core/members/other_clusters.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/backups/backups.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::StartsWith;

/// A node of a cluster that has a leader, and is not connected to its member n1.
[[nodiscard]] wire::Hello rival(const std::string& name = "n2", const std::string& cluster_id = "other") {
  wire::Hello hello = hello_of(name, cluster_id, 9);
  hello.has_leader = true;
  hello.missing_members = {"n1"};
  return hello;
}

/// n1 of cluster "c", which leads. Its `peers` are n1, n2 and n3, whoever its members are.
struct AmongOthers : NodeFixture {
  explicit AmongOthers(std::vector<std::string> members = {"n1"}, std::vector<std::string> ignored = {})
      : NodeFixture(std::move(members)) {
    adapt = [ignored = std::move(ignored)](NodeConfig& config) {
      config.members = kThree;
      config.cluster.ignored = ignored;
    };
    start_again();
  }
  void start_again() {
    restart();
    join();
    lead();
  }
  void pass_ms(std::uint32_t ms) {
    for (std::uint32_t passed = 0; passed < ms; passed += 10) {
      tick();
      settle();
    }
  }
  void called_by(const wire::Hello& caller) {
    EXPECT_THAT(node->welcome(caller).refusal, HasSubstr("another cluster"));
  }
  void dials(const std::string& name, const wire::Hello& callee) {
    node->refused(id_of(name), {.hello = callee, .refusal = "another cluster"});
  }
  [[nodiscard]] bool stores() {
    const Position before = node->status().position;
    const std::size_t place = publish({.events = {{.body = "b"}}});
    settle();
    const bool is_stored = node->status().position > before;
    EXPECT_EQ(outcomes[place].starts_with("unfit"), !is_stored) << outcomes[place];
    return is_stored;
  }
};

TEST(OtherClusters, ALoneVoterRefusesWritesWhileOneOfItsPeersLeadsAnotherCluster) {
  AmongOthers alone;
  wire::Hello restored = rival();
  restored.missing_members.clear();
  alone.dials("n2", restored);
  alone.dials("n3", rival("n3", "third"));
  EXPECT_FALSE(alone.stores());
  EXPECT_THAT(alone.node->status().writes_refused,
              AllOf(HasSubstr("'n2' of cluster other"), HasSubstr("--ignore-cluster other,third")));
  EXPECT_TRUE(alone.node->hello().has_leader) << "the others must refuse as well";
  EXPECT_TRUE(alone.node->feature<Backups>().head().has_value());

  alone.pass_ms(kSightingLastsMs - 500);
  restored.has_leader = false;
  alone.dials("n2", restored);
  EXPECT_FALSE(alone.stores()) << "an election over there ends nothing";
  alone.pass_ms(1'000);
  EXPECT_TRUE(alone.stores());
  EXPECT_THAT(alone.node->status().warnings.other_clusters, ElementsAre(StartsWith("'n2' belongs to another")));
  EXPECT_THAT(alone.rejoins, IsEmpty()) << "nobody has called for it";
}

TEST(OtherClusters, TheRefusalEndsWhenThePeerIsBackEmpty) {
  AmongOthers alone;
  alone.dials("n2", rival());
  ASSERT_FALSE(alone.stores());
  alone.node->peer_up(hello_of("n2", "", 22));
  EXPECT_TRUE(alone.stores());
  EXPECT_THAT(alone.node->status().warnings.other_clusters, IsEmpty());
}

TEST(OtherClusters, AWriteThatWaitedForTheElectionIsRefusedToo) {
  NodeFixture alone({"n1"});
  const std::size_t place = alone.publish({.events = {{.body = "b"}}}, 10'000);
  static_cast<void>(alone.node->welcome(rival()));
  alone.join();
  alone.lead();
  EXPECT_THAT(alone.outcomes[place], StartsWith("unfit"));
}

TEST(OtherClusters, AnythingLessOnlyWarns) {
  wire::Hello leaderless = rival();
  leaderless.has_leader = false;
  wire::Hello complete = rival();
  complete.missing_members = {"n7"};
  const std::map<std::string, std::function<void(AmongOthers&)>> contacts{
      {"a peer without a leader, or of an older release", [&](AmongOthers& one) { one.dials("n2", leaderless); }},
      {"a caller without a leader", [&](AmongOthers& one) { one.called_by(leaderless); }},
      {"a caller that misses another member", [&](AmongOthers& one) { one.called_by(complete); }},
      {"another name at a peer's address", [](AmongOthers& one) { one.dials("n2", rival("n3")); }},
      {"a former member", [](AmongOthers& one) { one.dials("n7", rival("n7")); }}};
  for (const auto& [what, contact] : contacts) {
    AmongOthers alone;
    contact(alone);
    alone.pass_ms(400);
    EXPECT_THAT(alone.rejoins, IsEmpty()) << what;
    EXPECT_TRUE(alone.stores()) << what;
    EXPECT_THAT(alone.node->status().warnings.other_clusters, SizeIs(1)) << what;
  }
}

TEST(OtherClusters, NoneStopsAMajorityAndItsNodeIsAMissingMember) {
  AmongOthers three(kThree);
  three.obedient = {"n3"};
  three.node->peer_down(id_of("n2"));
  three.called_by(rival());
  three.dials("n2", rival());
  three.pass_ms(400);
  EXPECT_TRUE(three.stores());
  EXPECT_THAT(three.rejoins, IsEmpty());
  EXPECT_TRUE(three.node->status().members.at(1).is_foreign);
  EXPECT_FALSE(three.node->status().members.at(2).is_foreign);
  EXPECT_THAT(three.node->hello().missing_members, ElementsAre("n2"));
  EXPECT_THAT(three.node->welcome(rival()).hello.missing_members, ElementsAre("n2"));
}

TEST(OtherClusters, AMemberWithoutALeaderSaysSo) {
  NodeFixture three;
  three.join();
  EXPECT_FALSE(three.node->hello().has_leader);
  three.follow(raft::Term{2}, 1, 1);
  EXPECT_TRUE(three.node->hello().has_leader);
  three.node->peer_down(id_of("n2"));
  EXPECT_FALSE(three.node->hello().has_leader);
}

TEST(OtherClusters, TheOverrideCountsForTheNamedClusterOnly) {
  AmongOthers alone({"n1"}, {"other"});
  alone.called_by(rival());
  alone.pass_ms(400);
  EXPECT_TRUE(alone.stores());
  EXPECT_THAT(alone.node->status().warnings.other_clusters, SizeIs(1));
  alone.called_by(rival("n2", "third"));
  EXPECT_FALSE(alone.stores());
}

TEST(OtherClusters, AFloodOfStrangersIsBoundedAndHidesNoRival) {
  AmongOthers alone;
  const auto flood = [&alone] {
    for (int i = 0; i < 100; ++i) { alone.called_by(hello_of("n2", "c" + std::to_string(i), 9)); }
  };
  flood();
  alone.called_by(rival());
  flood();
  EXPECT_THAT(alone.node->status().warnings.other_clusters, SizeIs(64));
  EXPECT_FALSE(alone.stores());
}

TEST(OtherClusters, AFounderThatNobodyHasWrittenToRejoins) {
  AmongOthers alone;
  alone.start_again();
  alone.called_by(rival());
  EXPECT_FALSE(alone.stores());
  alone.pass_ms(400);
  EXPECT_THAT(alone.rejoins, ElementsAre(HasSubstr("cluster other misses its member 'n1'")));
  EXPECT_EQ(alone.node->status().phase, Phase::failed);
}

TEST(OtherClusters, ACallerThatWasAcceptedBeforeTheFoundingCountsToo) {
  AmongOthers alone;
  alone.node->peer_up(rival("n7"));
  alone.dials("n7", rival("n7"));
  alone.pass_ms(400);
  EXPECT_THAT(alone.rejoins, SizeIs(1));
}

TEST(OtherClusters, AnyWriteOfAClientKeepsTheDataAlsoAfterARestart) {
  AmongOthers alone;
  alone.write(wire::TopicChange{.topic = "without-events", .action = wire::TopicAction::put, .settings = {}});
  alone.settle();
  for (int start = 0; start < 2; ++start) {
    alone.called_by(rival());
    alone.pass_ms(400);
    EXPECT_FALSE(alone.stores());
    EXPECT_THAT(alone.rejoins, IsEmpty());
    alone.start_again();
  }
}

TEST(OtherClusters, ARestoredNodeKeepsItsDataEvenWithoutEvents) {
  NodeFixture restored({"n1"});
  raft::Entry own = restored.disk.log.front();
  own.index = raft::Index{2};
  raft::Entry& founding = restored.disk.log.front();
  founding.data = wire::encode(config_of(kThree, "other"));
  founding.checksum = wire::entry_checksum(founding.command, founding.data.view());
  restored.disk.log.push_back(own);
  restored.restart();
  restored.join();
  restored.lead();
  static_cast<void>(restored.node->welcome(rival()));
  restored.tick(40);
  EXPECT_NE(restored.node->status().writes_refused, "");
  EXPECT_THAT(restored.rejoins, IsEmpty());
}

}  // namespace
}  // namespace weir::broker::test
