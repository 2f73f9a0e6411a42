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
using wire::Level;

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
  const wire::Hello self = knowing("n1", kLevelKnown);
  const wire::Hello n2 = knowing("n2", kLevelKnown);
  for (const auto kind :
       {wire::MemberKind::voter, wire::MemberKind::learner, wire::MemberKind::joining, wire::MemberKind::awaited}) {
    config.members[2].kind = kind;
    const auto without = level_allowed(config, self, peers_of({n2}));
    EXPECT_EQ(without.level, Level::first);
    EXPECT_THAT(names_of(without.held_back), ElementsAre("n3")) << "stopped, it may come back as an older weir";
    const auto old = level_allowed(config, self, peers_of({n2, knowing("n3", Level::first)}));
    EXPECT_EQ(old.level, Level::first);
    EXPECT_THAT(to_text(old.held_back), HasSubstr("n3 (runs an older weir"));
    EXPECT_EQ(level_allowed(config, self, peers_of({n2, knowing("n3", kLevelKnown)})).level, kLevelKnown);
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
  const Level newer{static_cast<std::uint16_t>(static_cast<unsigned>(kLevelKnown) + 1)};
  const auto allowed =
      level_allowed(config_of({"n1", "n2"}), knowing("n1", kLevelKnown), peers_of({knowing("n2", newer)}));
  EXPECT_EQ(allowed.level, kLevelKnown);
  EXPECT_THAT(allowed.held_back, IsEmpty());
}

/// n1 leads n2 and n3, which say that they know `level`.
class NodeLevel : public testing::Test {
 protected:
  void join(Level n2, Level n3) {
    three.node->start();
    three.disk.finish_all();
    greet("n2", n2);
    greet("n3", n3);
    three.lead();
    three.settle();
  }
  void greet(const std::string& name, Level level) {
    three.node->peer_up(hello(name, level));
    three.tick();
    three.settle();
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

TEST_F(NodeLevel, RisesOnceTheLastMemberKnowsMore) {
  join(kLevelKnown, Level::first);
  three.tick(100);
  EXPECT_EQ(in_force(), Level::first);
  EXPECT_EQ(level_entries(), 0U) << "what older members cannot read is not in the log before";
  ASSERT_THAT(three.node->status().level.held_back, SizeIs(1));
  EXPECT_EQ(three.node->status().level.held_back[0].node, "n3");

  three.node->peer_down(id_of("n3"));
  three.tick(100);
  EXPECT_EQ(in_force(), Level::first) << "that it is gone says nothing of what it will come back as";
  greet("n3", kLevelKnown);
  EXPECT_EQ(in_force(), kLevelKnown);
  EXPECT_EQ(level_entries(), 1U);
  EXPECT_THAT(three.node->status().level.held_back, IsEmpty());
}

TEST_F(NodeLevel, SaysWhoHoldsBackWhatARequestNeeds) {
  join(kLevelKnown, Level::first);
  const auto refused = three.node->refuse_below(kLevelKnown);
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->kind, wire::RefusalKind::level_too_low);
  EXPECT_THAT(refused->detail, HasSubstr("n3 (runs an older weir"));
  EXPECT_FALSE(three.node->refuse_below(Level::first));
  greet("n3", kLevelKnown);
  EXPECT_FALSE(three.node->refuse_below(kLevelKnown));
}

// An older member would stop at a TOKEN entry.
TEST_F(NodeLevel, Fault040TokensWaitForTheirLevel) {
  join(kLevelKnown, Level::request_numbers);
  ASSERT_EQ(in_force(), Level::request_numbers);
  const auto early = three.write(new_admin("admin"));
  EXPECT_EQ(three.outcomes[early], "level_too_low(0)");
  three.settle();
  EXPECT_EQ(std::ranges::count(three.disk.log, raft::Command::token, &raft::Entry::command), 0);
  greet("n3", kLevelKnown);
  const auto late = three.write(new_admin("admin"));
  three.settle();
  EXPECT_EQ(three.outcomes[late], "created");
}

TEST_F(NodeLevel, Fault040AnOlderLeaderIsNotHandedTokens) {
  join(kLevelKnown, Level::request_numbers);
  follow_n2();
  const auto asked = three.write(new_admin("admin"));
  EXPECT_EQ(three.outcomes[asked], "level_too_low(0)");
  EXPECT_THAT(three.network.take<wire::Forward>(), IsEmpty());
}

TEST_F(NodeLevel, TokensAreForwardedFromTheirLevelOn) {
  join(kLevelKnown, kLevelKnown);
  follow_n2();
  const auto asked = three.write(new_admin("admin"));
  EXPECT_EQ(three.outcomes[asked], "");
  const auto forwards = three.network.take<wire::Forward>();
  ASSERT_THAT(forwards, SizeIs(1));
  EXPECT_EQ(forwards[0].second.command, raft::Command::token);
  EXPECT_THAT(wire::decode_token(forwards[0].second.request)->changes, ElementsAre(new_admin("admin")));
}

TEST_F(NodeLevel, ALeaderTakesTokensFromOthers) {
  join(kLevelKnown, kLevelKnown);
  const auto data = wire::encode(wire::TokenEntry{.time_ms = 0, .changes = {new_admin("admin")}});
  three.node->peer_message(
      id_of("n2"), {.incarnation = 2, .boot_nonce = 77},
      wire::Forward{
          .number = 1, .boot_nonce = 77, .command = raft::Command::token, .timeout_ms = 1'000, .request = data});
  three.settle();
  EXPECT_TRUE(three.node->state().tokens().table()->contains("admin"));
}

TEST_F(NodeLevel, ANodeThatMayBeBehindDoesNotDenyAForwardersLevel) {
  join(kLevelKnown, Level::first);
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
  join(kLevelKnown, kLevelKnown);
  ASSERT_EQ(in_force(), kLevelKnown);
  const auto old = three.node->judge(hello("n3", Level::first));
  ASSERT_FALSE(old);
  EXPECT_THAT(old.error(), HasSubstr("'n3' runs an older weir"));
  EXPECT_TRUE(three.node->judge(hello("n3", kLevelKnown)));

  // It was connected before, waiting to be added.
  three.node->peer_up(hello_of("n4", "", 4));
  std::string answer;
  three.node->feature<Admin>().change_members(
      {.action = MemberAction::add, .node = "n4"}, 1'000,
      [&answer](const auto& done) { answer = done ? "done" : done.error().detail; });
  three.settle();
  EXPECT_THAT(answer, HasSubstr("'n4' runs an older weir"));
}

TEST_F(NodeLevel, IsProposedAgainByTheNextLeaderIfItWasLost) {
  join(kLevelKnown, Level::first);
  const auto before = three.node->status();
  three.obedient.clear();
  greet("n3", kLevelKnown);
  ASSERT_EQ(three.disk.log.back().command, raft::Command::level);
  EXPECT_EQ(in_force(), Level::first) << "not committed";
  three.follow(before.term.next(), before.last_index.value, before.term.value);
  three.settle();
  ASSERT_EQ(level_entries(), 0U) << "another leader's entry took its place";
  three.obedient = {"n2", "n3"};
  three.lead();
  three.settle();
  EXPECT_EQ(in_force(), kLevelKnown);
}

TEST_F(NodeLevel, Fault040IsNeededAgainByAWriteThatWasLostWithIt) {
  join(kLevelKnown, Level::first);
  const auto before = three.node->status();
  three.obedient.clear();
  greet("n3", kLevelKnown);
  const auto asked = three.write(new_admin("admin"), 60'000);
  three.settle();
  ASSERT_EQ(three.disk.log.back().command, raft::Command::token) << "behind the LEVEL entry";
  three.follow(before.term.next(), before.last_index.value, before.term.value);
  three.settle();
  greet("n3", Level::first);
  three.obedient = {"n2", "n3"};
  three.lead();
  three.settle();
  EXPECT_EQ(three.outcomes[asked], "level_too_low(0)");
  EXPECT_EQ(std::ranges::count(three.disk.log, raft::Command::token, &raft::Entry::command), 0);
}

TEST_F(NodeLevel, IsHeldByItsOwnSetting) {
  three.adapt = [](NodeConfig& config) { config.level_max = Level::first; };
  three.restart();
  join(kLevelKnown, kLevelKnown);
  three.tick(100);
  EXPECT_EQ(in_force(), Level::first);
  EXPECT_THAT(to_text(three.node->status().level.held_back), HasSubstr("n1 (has cluster.hold_level set to 1"));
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
  alone.adapt = [](NodeConfig& config) { config.level_known = Level::first; };
  alone.restart();
  alone.join();
  alone.lead();
  const auto plus_is_meant = [&alone](const std::string& id) {
    std::optional<bool> answer;
    alone.node->is_spelt_with_plus({.topic = "t", .source = {}, .id = id}, [&](auto said) { answer = said.value(); });
    alone.settle();
    return answer.value();
  };
  alone.publish({.events = {{.id = "old+1"}}});
  alone.settle();
  EXPECT_TRUE(plus_is_meant("new+1")) << "as the other members take it";
  alone.adapt = [](NodeConfig&) {};
  alone.restart();
  alone.join();
  alone.lead();
  alone.publish({.events = {{.id = "late+1"}}});
  alone.settle();
  ASSERT_EQ(alone.node->status().level.in_force, kLevelKnown);
  EXPECT_TRUE(plus_is_meant("old+1"));
  EXPECT_FALSE(plus_is_meant("new+1"));
  EXPECT_FALSE(plus_is_meant("late+1")) << "whoever stored it wrote %2B, or sent no query";
}

// A member of the first level must be able to read what is saved before the gate opens, and none after it.
TEST(StateLevel, Fault040IsSavedAsTheFirstReleaseDidUntilItRises) {
  Applying log;
  log.publish({{.events = {{.id = "a"}}}});
  const auto version_of = [](const std::string& state) { return static_cast<int>(state[12]); };
  EXPECT_EQ(version_of(log.state.save()), 5);
  EXPECT_EQ(log.state.level_since(kLevelKnown), std::nullopt);
  const std::uint64_t digest = log.digest.value();
  log.apply(level_entry(kLevelKnown));
  EXPECT_NE(log.digest.value(), digest);
  EXPECT_EQ(log.state.level(), kLevelKnown);
  EXPECT_EQ(log.state.level_since(kLevelKnown), raft::Index{2});
  EXPECT_EQ(version_of(log.state.save()), kStateVersion);
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.level(), kLevelKnown);
  EXPECT_EQ(restored.level_since(kLevelKnown), raft::Index{2});
  log.apply(level_entry(Level::first));
  EXPECT_EQ(log.state.level(), kLevelKnown) << "it never falls";
}

}  // namespace
}  // namespace weir::broker::test
