// A Node whose disk hangs, and members that come back with less than they had, or elsewhere.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

void go_on(NodeFixture& three, int ticks) {
  for (int i = 0; i < ticks; ++i) {
    three.tick();
    three.settle();
  }
}

/// n3 over the folder that it had, as it was before it acknowledged anything to n1.
[[nodiscard]] wire::Hello older_copy() {
  wire::Hello hello = hello_of("n3", "c", 3);
  hello.boot_nonce = 78;
  hello.started_term = raft::Term{1};
  hello.started_index = raft::Index{1};
  return hello;
}

[[nodiscard]] wire::Welcome refusal_by(const std::string& name, std::uint64_t incarnation) {
  return {.hello = hello_of(name, "c", incarnation), .refusal = "an older copy", .older_copy = true, .replaced_at = {}};
}

template <class Body>
[[nodiscard]] std::size_t count_sent(NodeFixture& three) {
  std::size_t count = 0;
  for (const auto& [to, message] : three.network.take<raft::Message>()) {
    count += std::holds_alternative<Body>(message.body) ? 1 : 0;
  }
  return count;
}

/// n2 asks for a vote that n1 would give.
void ask_for_vote(NodeFixture& three) {
  three.receive("n2", raft::Term{5},
                raft::RequestVote{
                    .kind = raft::VoteKind::vote, .last_log_index = raft::Index{9}, .last_log_term = raft::Term{4}});
  three.disk.finish_all();
}

TEST(HangingDisk, Fault120IsNamedWhileItHangsAndCountsInTheTimeOfWrites) {
  NodeFixture three;
  three.join();
  three.lead();
  three.publish({.events = {{.id = "a"}}});
  ASSERT_FALSE(three.disk.writes.empty());
  three.tick(90);
  EXPECT_EQ(three.node->status().disk, "");
  three.tick(60);
  EXPECT_THAT(three.node->status().disk, HasSubstr("the disk hangs: a write has been under way for 1.5 s"));
  EXPECT_THAT(three.notices, Contains(HasSubstr("the disk hangs")));
  EXPECT_GE(three.node->counters().disk.write_us_p99, 1'500'000U);
  three.disk.finish_all();
  EXPECT_EQ(three.node->status().disk, "");
  EXPECT_THAT(three.notices, Contains(HasSubstr("the disk responds again, after 1.5 s")));
}

TEST(HangingDisk, Fault120IsNotOneWhoseFsyncsReturnHoweverManyAWriteNeeds) {
  NodeFixture three;
  three.join();
  three.lead();
  three.publish({.events = {{.id = "a"}}});
  for (int fsync = 0; fsync < 9; ++fsync) {
    three.tick(60);
    ++three.disk.flush_count;
  }
  EXPECT_THAT(three.notices, testing::Not(Contains(HasSubstr("the disk hangs"))));
  three.tick(150);
  EXPECT_THAT(three.notices, Contains(HasSubstr("the disk hangs")));
}

TEST(HangingDisk, Fault042OneThatIsFullIsNotCalledHanging) {
  NodeFixture three;
  three.join();
  three.lead();
  three.publish({.events = {{.id = "a"}}});
  three.disk.room = storage::DiskSpace::nearly_full;
  three.tick(150);
  EXPECT_THAT(three.node->status().disk, HasSubstr("full"));
  EXPECT_THAT(three.notices, Not(Contains(HasSubstr("hangs"))));
}

TEST(OlderCopy, Fault025OneMembersWordHoldsBackTheVoteAndNothingElse) {
  NodeFixture three;
  three.join();
  three.network.unreachable = {id_of("n3")};
  three.node->refused(id_of("n3"), refusal_by("n3", 3));
  EXPECT_THAT(three.node->status().contact.missing_because, HasSubstr("n3 refuses this node: an older copy"));
  ask_for_vote(three);
  EXPECT_EQ(count_sent<raft::RequestVoteReply>(three), 0U);
  three.tick(200);
  EXPECT_EQ(count_sent<raft::RequestVote>(three), 0U);

  three.follow(raft::Term{2}, 1, 1);
  three.disk.finish_all();
  EXPECT_EQ(count_sent<raft::AppendEntriesReply>(three), 1U) << "who leads was elected without it, and has everything";
  EXPECT_THAT(three.damages, IsEmpty());
  EXPECT_EQ(three.node->status().contact.missing_because, "");

  three.network.unreachable.clear();
  three.node->peer_up(hello_of("n3", "c", 3));
  three.tick(200);
  EXPECT_GT(count_sent<raft::RequestVote>(three), 0U) << "let in after all";
}

TEST(OlderCopy, Fault025AStrangersWordCountsForNothing) {
  NodeFixture three;
  three.join();
  wire::Welcome foreign = refusal_by("n3", 3);
  foreign.hello.cluster_id = "other";
  foreign.replaced_at = raft::Index{99};
  three.node->refused(id_of("n3"), foreign);
  three.node->refused(id_of("n2"), {.hello = hello_of("n9", "c", 9), .refusal = "no", .older_copy = true});
  ask_for_vote(three);
  EXPECT_EQ(count_sent<raft::RequestVoteReply>(three), 1U);
  EXPECT_THAT(three.damages, IsEmpty());
}

TEST(OlderCopy, Fault025AStrangerAtAMembersAddressGivesNoVoteBack) {
  NodeFixture three;
  three.join();
  three.node->refused(id_of("n3"), refusal_by("n3", 3));
  three.node->refused(id_of("n3"), {.hello = hello_of("n9", "other", 9), .refusal = "no"});
  ask_for_vote(three);
  EXPECT_EQ(count_sent<raft::RequestVoteReply>(three), 0U);
}

TEST(OlderCopy, Fault025GivesItsFolderUpForADecisionOfTheMajorityAlone) {
  NodeFixture three;
  three.join();
  wire::Welcome answer = refusal_by("n2", 2);
  answer.replaced_at = raft::Index{1};
  three.node->refused(id_of("n2"), answer);
  EXPECT_THAT(three.damages, IsEmpty()) << "n2 is behind: CONFIG here is as late as that decision";
  answer.replaced_at = raft::Index{7};
  three.node->refused(id_of("n2"), answer);
  EXPECT_THAT(three.damages, Contains(HasSubstr("older copy")));
  EXPECT_EQ(three.node->status().phase, Phase::failed);
}

TEST(OlderCopy, Fault025IsToldToBeginAnewOnceTheOthersHaveCommittedThat) {
  NodeFixture three;
  three.join();
  three.lead();
  three.node->peer_down(id_of("n3"));
  const wire::Welcome first = three.node->welcome(older_copy());
  EXPECT_THAT(first.refusal, HasSubstr("older copy"));
  EXPECT_TRUE(first.older_copy);
  EXPECT_EQ(first.replaced_at, raft::Index{});

  three.obedient = {};
  for (int i = 0; i < 25; ++i) {
    three.tick();
    three.disk.finish_all();
  }
  ASSERT_EQ(three.node->status().members.at(2).kind, wire::MemberKind::awaited) << "proposed";
  EXPECT_EQ(three.node->welcome(older_copy()).replaced_at, raft::Index{}) << "and on no majority yet";
  three.obedient = {"n2"};
  go_on(three, 100);
  EXPECT_GT(three.node->welcome(older_copy()).replaced_at, raft::Index{1});
}

TEST(LostMajority, Fault024TheOneThatIsLeftPointsToRecovering) {
  NodeFixture three;
  three.join();
  for (const std::string name : {"n2", "n3"}) {
    three.node->peer_down(id_of(name));
    three.node->peer_up(hello_of(name, "", 900));
    three.tick(30);
    const bool is_last = name == "n3";
    EXPECT_EQ(three.node->status().contact.missing_because.contains("weir recover"), is_last) << name;
  }
  EXPECT_THAT(three.notices, Contains(HasSubstr("n2, n3 returned without all of their data")));
}

TEST(MovedMember, Fault081IsDialledWhereItSaysAndThenConfigSaysSoToo) {
  NodeFixture three;
  three.join();
  three.lead();
  three.node->peer_down(id_of("n3"));
  wire::Hello moved = hello_of("n3", "c", 3);
  moved.raft_address = "elsewhere:7401";
  moved.http_address = "elsewhere:7400";
  three.network.unreachable = {id_of("n3")};
  three.node->peer_up(moved);
  EXPECT_THAT(three.network.dialled["n3"], ElementsAre("elsewhere:7401", "n3:7401"));
  const raft::Index before = three.node->status().last_index;
  go_on(three, 60);
  EXPECT_EQ(three.node->status().last_index, before) << "nobody has answered there yet";

  three.network.unreachable.clear();
  three.network.responds_at[id_of("n3")] = "elsewhere:7401";
  three.node->peer_up(moved);
  go_on(three, 60);
  EXPECT_EQ(three.node->status().last_index, before.next()) << "once";
  ASSERT_EQ(three.disk.log.back().command, raft::Command::config);
  const auto config = wire::decode_config(three.disk.log.back().data);
  ASSERT_TRUE(config);
  EXPECT_EQ(config->members.at(2).raft_address, "elsewhere:7401");
  EXPECT_EQ(config->members.at(2).http_address, "elsewhere:7400");
}

TEST(MovedMember, Fault081IsDialledWhereItSaysByANodeThatWasStartedWithItsOldAddress) {
  NodeFixture three;
  three.adapt = [](NodeConfig& config) { config.cluster.peer_addresses = {{"n3", "old:7401"}}; };
  three.restart();
  three.network.unreachable = {id_of("n3")};
  three.join();
  EXPECT_THAT(three.network.dialled["n3"], ElementsAre("n3:7401", "old:7401"));
  three.node->peer_down(id_of("n3"));
  EXPECT_THAT(three.network.dialled["n3"], ElementsAre("old:7401", "n3:7401")) << "as CONFIG says, too";
}

TEST(MovedMember, Fault081OneThatIsReachedWhereItWasStaysThere) {
  NodeFixture three;
  three.join();
  three.lead();
  wire::Hello moved = hello_of("n3", "c", 3);
  moved.raft_address = "elsewhere:7401";
  three.network.responds_at[id_of("n3")] = "n3:7401";
  three.node->peer_up(moved);
  const raft::Index before = three.node->status().last_index;
  go_on(three, 60);
  EXPECT_THAT(three.network.dialled["n3"], Contains("n3:7401"));
  EXPECT_EQ(three.node->status().last_index, before);
}

}  // namespace
}  // namespace weir::broker::test
