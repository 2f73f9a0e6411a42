// When a cluster goes on to a higher feature level, and who keeps it from that.
#include "broker/core/members/level_gate.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/admin/admin.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using wire::kLevelKnown;
using wire::kLevelServed;
using wire::Level;

constexpr Level kOlder = Level::guarded_rows;  ///< that of 0.4.0
constexpr Level kNewer{static_cast<std::uint16_t>(static_cast<unsigned>(kLevelKnown) + 1)};

[[nodiscard]] wire::Hello knowing(const std::string& name, Level level, Level level_max = Level{}) {
  wire::Hello hello = hello_of(name, "c", 1);
  hello.level = level;
  hello.level_max = level_max;
  return hello;
}

[[nodiscard]] Peers peers_of(const std::vector<wire::Hello>& hellos) {
  Peers peers;
  for (const auto& hello : hellos) { peers[id_of(hello.node)] = hello; }
  return peers;
}

[[nodiscard]] std::vector<std::string> names_of(const std::vector<HeldBack>& held_back) {
  std::vector<std::string> names;
  for (const auto& each : held_back) { names.push_back(each.node); }
  return names;
}

TEST(LevelGate, IsOpenForOneThatIsAlone) {
  const auto allowed = level_allowed(config_of({"n1"}), knowing("n1", kLevelKnown), {});
  EXPECT_EQ(allowed.level, kLevelKnown);
  EXPECT_THAT(allowed.held_back, IsEmpty());
}

TEST(LevelGate, WaitsForAllThatCountNothingToo) {
  wire::ConfigEntry config = config_of(kThree);
  const wire::Hello self = knowing("n1", kNewer);
  const wire::Hello n2 = knowing("n2", kNewer);
  for (const auto kind :
       {wire::MemberKind::voter, wire::MemberKind::learner, wire::MemberKind::joining, wire::MemberKind::awaited}) {
    config.members[2].kind = kind;
    const auto without = level_allowed(config, self, peers_of({n2}));
    EXPECT_EQ(without.level, kLevelServed);
    EXPECT_THAT(names_of(without.held_back), ElementsAre("n3")) << "stopped, it may come back as an older weir";
    EXPECT_THAT(below_served(without.held_back), IsEmpty());
    const auto old = level_allowed(config, self, peers_of({n2, knowing("n3", kLevelServed)}));
    EXPECT_EQ(old.level, kLevelServed);
    EXPECT_THAT(to_text(old.held_back), HasSubstr("n3 (runs an older weir"));
    EXPECT_EQ(level_allowed(config, self, peers_of({n2, knowing("n3", kNewer)})).level, kNewer);
  }
}

TEST(LevelGate, StrangersHoldNobodyBack) {
  const auto allowed = level_allowed(config_of({"n1", "n2"}), knowing("n1", kLevelKnown),
                                     peers_of({knowing("n2", kLevelKnown), knowing("n9", Level::first)}));
  EXPECT_EQ(allowed.level, kLevelKnown);
}

TEST(LevelGate, AnyMemberCanKeepTheWayBackOpen) {
  const auto by_itself = level_allowed(config_of({"n1"}), knowing("n1", kLevelKnown, Level::first), {});
  EXPECT_EQ(by_itself.level, Level::first);
  EXPECT_THAT(to_text(by_itself.held_back), HasSubstr("cluster.hold_level"));
  const auto by_another = level_allowed(config_of({"n1", "n2"}), knowing("n1", kLevelKnown),
                                        peers_of({knowing("n2", kLevelKnown, Level::first)}));
  EXPECT_EQ(by_another.level, Level::first);
  EXPECT_THAT(names_of(by_another.held_back), ElementsAre("n2"));
}

TEST(LevelGate, GoesNoFurtherThanThisNodeKnows) {
  const auto allowed =
      level_allowed(config_of({"n1", "n2"}), knowing("n1", kLevelKnown), peers_of({knowing("n2", kNewer)}));
  EXPECT_EQ(allowed.level, kLevelKnown);
  EXPECT_THAT(allowed.held_back, IsEmpty());
}

/// n1 leads n2, and n3 is absent until it is greeted.
class NodeLevel : public testing::Test {
 protected:
  void start() {
    three.node->start();
    three.disk.finish_all();
    three.node->peer_up(hello("n2", kLevelKnown));
    three.obedient = {"n2"};
  }
  void join() {
    three.join();
    three.lead();
  }
  /// n3 runs 0.5.0, and holds the level of 0.4.0.
  void join_held() {
    start();
    wire::Hello holder = hello("n3", kLevelServed);
    holder.level_max = kOlder;
    three.node->peer_up(holder);
    three.lead();
  }
  void greet(const std::string& name, Level level) {
    three.node->peer_up(hello(name, level));
    three.tick();
    three.settle();
  }
  void live(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      three.tick();
      three.settle();
    }
  }
  /// n2 leads from here on.
  void follow_n2() {
    const auto before = three.node->status();
    three.follow(before.term.next(), before.last_index.value, before.term.value);
    three.settle();
    three.network.sent.clear();
  }
  static wire::Hello hello(const std::string& name, Level level) {
    wire::Hello said = hello_of(name, "c", name == "n2" ? 2 : 3);
    said.level = level;
    return said;
  }
  [[nodiscard]] Level in_force() const { return three.node->status().level.in_force; }
  [[nodiscard]] std::size_t level_entries() const {
    return static_cast<std::size_t>(std::ranges::count(three.disk.log, raft::Command::level, &raft::Entry::command));
  }

  NodeFixture three;
};

TEST_F(NodeLevel, Fault040IsServedWithoutAMemberThatIsAbsentAndRisesWithIt) {
  start();
  const auto early = three.write(new_admin("admin"), 60'000);
  three.lead();
  three.settle();
  EXPECT_EQ(in_force(), kLevelServed);
  EXPECT_EQ(three.outcomes[early], "created") << "a first write waits, and is not refused";
  EXPECT_TRUE(three.node->status().caught_up);
  greet("n3", kLevelKnown);
  EXPECT_EQ(in_force(), kLevelKnown);
  EXPECT_THAT(three.node->status().level.held_back, IsEmpty());
}

TEST_F(NodeLevel, Fault040WhileAMemberHoldsLessTheNodeOnlyReplays) {
  three.adapt = [](NodeConfig& config) {
    config.checkpoints.applied_bytes = 1;
    config.retention.count = 1;
  };
  for (const char* id : {"a", "b"}) {
    three.disk.log.push_back(publish_entry(three.disk.log.size() + 1, {{.events = {{.id = id}}}}));
  }
  three.restart();
  join_held();
  std::optional<bool> has_passed;
  three.node->barrier(500, [&has_passed](bool passed) { has_passed = passed; });
  std::string why;
  three.node->write(new_admin("admin"), 500,
                    [&why](const wire::Outcome& outcome) { why = std::get<wire::Refused>(outcome).detail; });
  live(300);
  const NodeStatus status = three.node->status();
  EXPECT_EQ(status.position, Position{2});
  EXPECT_EQ(status.level.in_force, kOlder);
  EXPECT_FALSE(status.is_ready());
  EXPECT_THAT(names_of(below_served(status.level.held_back)), ElementsAre("n3"));
  EXPECT_EQ(has_passed, false);
  EXPECT_THAT(why, HasSubstr("n3 (has cluster.hold_level set to 8"));
  EXPECT_EQ(three.disk.log.back().command, raft::Command::level) << "no retention either";
  EXPECT_THAT(three.disk.saves, IsEmpty()) << "the older release could not start from it";

  greet("n3", kLevelKnown);
  live(300);
  EXPECT_TRUE(three.node->status().is_ready());
  EXPECT_THAT(three.disk.saves, SizeIs(1));
  EXPECT_EQ(three.node->state().topics().kept_event_count(), 1U);
}

TEST_F(NodeLevel, Fault040AnOlderReleaseIsRefusedWhateverIsInForce) {
  start();
  const auto early = three.node->judge(hello("n3", kOlder));
  ASSERT_FALSE(early);
  EXPECT_THAT(early.error(), HasSubstr("stop them all and start them on this release, or upgrade them to 0.5.0"));
  EXPECT_TRUE(three.node->judge(hello("n3", kLevelServed)));
}

TEST_F(NodeLevel, TokensAreForwarded) {
  join();
  follow_n2();
  const auto asked = three.write(new_admin("admin"));
  EXPECT_EQ(three.outcomes[asked], "");
  const auto forwards = three.network.take<wire::Forward>();
  ASSERT_THAT(forwards, SizeIs(1));
  EXPECT_EQ(forwards[0].second.command, raft::Command::token);
  EXPECT_THAT(wire::decode_token(forwards[0].second.request)->changes, ElementsAre(new_admin("admin")));
}

TEST_F(NodeLevel, ALeaderTakesTokensFromOthers) {
  join();
  const auto data = wire::encode(wire::TokenEntry{.time_ms = 0, .changes = {new_admin("admin")}});
  three.node->peer_message(
      id_of("n2"), {.incarnation = 2, .boot_nonce = 77},
      wire::Forward{
          .number = 1, .boot_nonce = 77, .command = raft::Command::token, .timeout_ms = 1'000, .request = data});
  three.settle();
  EXPECT_TRUE(three.node->state().tokens().table()->contains("admin"));
}

TEST_F(NodeLevel, ANodeThatMayBeBehindDoesNotDenyAForwardersLevel) {
  join_held();
  follow_n2();
  const auto data = wire::encode(wire::TokenEntry{.time_ms = 0, .changes = {new_admin("admin")}});
  three.node->peer_message(
      id_of("n2"), {.incarnation = 2, .boot_nonce = 77},
      wire::Forward{
          .number = 1, .boot_nonce = 77, .command = raft::Command::token, .timeout_ms = 1'000, .request = data});
  const auto replies = three.network.take<wire::ForwardReply>();
  ASSERT_THAT(replies, SizeIs(1));
  EXPECT_EQ(std::get<wire::Refused>(replies[0].second.outcome).kind, wire::RefusalKind::overloaded);
}

TEST_F(NodeLevel, Fault040AnOlderNodeIsLetInNoMore) {
  join();
  ASSERT_EQ(in_force(), kLevelKnown);
  const auto old = three.node->judge(hello("n3", Level::first));
  ASSERT_FALSE(old);
  EXPECT_THAT(old.error(), HasSubstr("'n3' runs an older weir"));
  EXPECT_TRUE(three.node->judge(hello("n3", kLevelKnown)));

  // It was connected before, waiting to be added.
  wire::Hello n4 = hello_of("n4", "", 4);
  n4.level = kOlder;
  three.node->peer_up(n4);
  std::string answer;
  three.node->feature<Admin>().change_members(
      {.action = MemberAction::add, .node = "n4"}, 1'000,
      [&answer](const auto& done) { answer = done ? "done" : done.error().detail; });
  three.settle();
  EXPECT_THAT(answer, HasSubstr("'n4' runs an older weir"));
}

TEST_F(NodeLevel, IsProposedAgainByTheNextLeaderIfItWasLost) {
  join_held();
  const auto before = three.node->status();
  three.obedient.clear();
  greet("n3", kLevelKnown);
  const auto asked = three.write(new_admin("admin"), 60'000);
  three.settle();
  ASSERT_EQ(three.disk.log.back().command, raft::Command::level) << "the write waits until it is applied";
  ASSERT_EQ(level_entries(), 2U);
  EXPECT_EQ(in_force(), kOlder) << "not committed";
  EXPECT_EQ(three.outcomes[asked], "");
  three.follow(before.term.next(), before.last_index.value, before.term.value);
  three.settle();
  ASSERT_EQ(level_entries(), 1U) << "another leader's entry took its place";
  three.obedient = {"n2", "n3"};
  three.lead();
  three.settle();
  EXPECT_EQ(in_force(), kLevelKnown);
}

TEST_F(NodeLevel, IsHeldByItsOwnSetting) {
  three.adapt = [](NodeConfig& config) { config.level_max = kLevelServed; };
  three.restart();
  join();
  live(100);
  EXPECT_EQ(in_force(), kLevelServed);
  EXPECT_EQ(to_text(three.node->status().level.held_back).contains("n1 (has cluster.hold_level set to 9"),
            kLevelServed < kLevelKnown);
}

TEST(NodeAloneLevel, IsTheHighestBeforeTheFirstWrite) {
  NodeFixture alone({"n1"});
  alone.join();
  alone.publish({.events = {{.id = "a"}}});
  alone.lead();
  alone.settle();
  std::vector<raft::Command> commands;
  for (const auto& entry : alone.disk.log) { commands.push_back(entry.command); }
  using enum raft::Command;
  EXPECT_THAT(commands, ElementsAre(config, noop, level, publish));
  EXPECT_EQ(alone.node->status().level.in_force, kLevelKnown);
}

TEST(NodeAloneLevel, APlusInAQueryIsABlankButForIdsThatWereStoredWithIt) {
  NodeFixture alone({"n1"});
  alone.disk.log.push_back(publish_entry(2, {{.events = {{.id = "old+1"}}}}));
  alone.restart();
  alone.join();
  alone.lead();
  const auto plus_is_meant = [&alone](const std::string& id) {
    std::optional<bool> answer;
    alone.node->is_spelt_with_plus({.topic = "t", .source = {}, .id = id}, [&](auto said) { answer = said.value(); });
    alone.settle();
    return answer.value();
  };
  alone.publish({.events = {{.id = "late+1"}}});
  alone.settle();
  ASSERT_EQ(alone.node->status().level.in_force, kLevelKnown);
  EXPECT_TRUE(plus_is_meant("old+1"));
  EXPECT_FALSE(plus_is_meant("new+1"));
  EXPECT_FALSE(plus_is_meant("late+1")) << "whoever stored it wrote %2B, or sent no query";
}

TEST(StateLevel, IsSavedWithItsEntryAndNeverFalls) {
  Applying log;
  log.publish({{.events = {{.id = "a"}}}});
  EXPECT_EQ(log.state.level_since(kLevelKnown), std::nullopt);
  const std::uint64_t digest = log.digest.value();
  log.apply(level_entry(kLevelKnown));
  EXPECT_NE(log.digest.value(), digest);
  EXPECT_EQ(log.state.level(), kLevelKnown);
  EXPECT_EQ(log.state.level_since(kLevelKnown), raft::Index{2});
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.level(), kLevelKnown);
  EXPECT_EQ(restored.level_since(kLevelKnown), raft::Index{2});
  log.apply(level_entry(Level::first));
  EXPECT_EQ(log.state.level(), kLevelKnown) << "it never falls";
}

}  // namespace
}  // namespace weir::broker::test
