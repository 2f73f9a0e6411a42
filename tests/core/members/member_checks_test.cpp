// FAULTS 25: copies of a data directory that run beside the member, and those of which only the leader could know.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

/// n1 of three. The member n3 has the boot nonce 77.
class MemberChecks : public testing::Test {
 protected:
  static constexpr PeerLife kMember{.incarnation = 3, .boot_nonce = 77};
  static constexpr PeerLife kLeader{.incarnation = 2, .boot_nonce = 77};
  static constexpr int kSecond = 100;

  [[nodiscard]] static wire::Hello member(const std::string& name = "n3", std::uint64_t incarnation = 3) {
    return hello_of(name, "c", incarnation);
  }
  /// Another process on n3's directory, which ended with this entry.
  [[nodiscard]] static wire::Hello image(std::uint64_t term = 1, std::uint64_t index = 1) {
    wire::Hello hello = member();
    hello.boot_nonce = 78;
    hello.raft_address = "elsewhere:7401";
    hello.started_term = raft::Term{term};
    hello.started_index = raft::Index{index};
    return hello;
  }

  void join() { three_.join(); }
  void lead() {
    join();
    three_.lead();
  }
  void run(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      three_.tick();
      for (const auto& [to, message] : three_.network.sent) {
        if (const auto* check = std::get_if<wire::MemberCheck>(&message)) { checks_.emplace_back(to, *check); }
      }
      three_.settle();
    }
  }
  /// The latest that was sent to n3 during the next ticks.
  template <class Body>
  [[nodiscard]] std::optional<Body> sent_to_n3() {
    checks_.clear();
    run(20);
    std::optional<Body> latest;
    for (const auto& [to, check] : checks_) {
      if (to == id_of("n3") && std::holds_alternative<Body>(check.body)) { latest = std::get<Body>(check.body); }
    }
    return latest;
  }
  void respond(const PeerLife& life = kMember) {
    const auto probe = sent_to_n3<wire::Probe>();
    ASSERT_TRUE(probe);
    three_.node->peer_message(id_of("n3"), life, wire::MemberCheck{wire::ProbeReply{probe->number}});
  }
  /// n2 reports that this process of n3 has acknowledged entry 100 in term 5.
  void report(const PeerLife& life = kMember, const PeerLife& sender = kLeader) {
    const wire::MemberAck ack{id_of("n3"), life.incarnation, life.boot_nonce, raft::Term{5}, raft::Index{100}};
    three_.node->peer_message(id_of("n2"), sender, wire::MemberCheck{wire::AckReport{{ack}}});
  }
  [[nodiscard]] MemberStatus n3() const { return three_.node->status().members.at(2); }

  NodeFixture three_;
  std::vector<std::pair<raft::NodeId, wire::MemberCheck>> checks_;
};

TEST_F(MemberChecks, ACopyBesideAMemberThatRespondsIsRefusedAndCountsAgainstNobody) {
  lead();
  EXPECT_THAT(three_.node->welcome(image()).refusal, HasSubstr("still connected"));
  for (int call = 0; call < 10; ++call) {
    respond();
    run(kSecond);
    const wire::Welcome answer = three_.node->welcome(image());
    EXPECT_THAT(answer.refusal, HasSubstr("'n3' runs twice"));
    EXPECT_EQ(answer.replaced_at, raft::Index{});
  }
  EXPECT_EQ(n3().kind, wire::MemberKind::voter);
  EXPECT_EQ(n3().healthy, true);
  EXPECT_THAT(three_.network.disconnected, IsEmpty());
}

TEST_F(MemberChecks, ACopyThatLacksNothingIsRefusedTooAndToldNotToVote) {
  lead();
  EXPECT_FALSE(three_.node->welcome(image(9, 9)).older_copy) << "the member may have restarted";
  respond();
  const wire::Welcome answer = three_.node->welcome(image(9, 9));
  EXPECT_THAT(answer.refusal, HasSubstr("runs twice"));
  EXPECT_TRUE(answer.older_copy);
}

TEST_F(MemberChecks, AMemberThatRestartedIsAcceptedOnceItsOldProcessIsGoneOrSilent) {
  lead();
  EXPECT_NE(three_.node->welcome(image(9, 9)).refusal, "");
  respond({.incarnation = 3, .boot_nonce = 78});  // not the process that was asked
  three_.node->peer_message(id_of("n3"), kMember, wire::MemberCheck{wire::ProbeReply{1}});  // to an earlier probe
  run(5 * kSecond);
  EXPECT_EQ(three_.node->welcome(image(9, 9)).refusal, "");

  three_.node->peer_down(id_of("n3"));
  three_.node->peer_up(member());
  EXPECT_NE(three_.node->welcome(image(9, 9)).refusal, "");
  three_.node->peer_down(id_of("n3"));
  EXPECT_EQ(three_.node->welcome(image(9, 9)).refusal, "");
}

TEST_F(MemberChecks, APauseOfThisNodeMakesNoMemberSilent) {
  lead();
  static_cast<void>(three_.node->welcome(image()));
  three_.clock.pass_ms(60'000);
  run(20);
  EXPECT_THAT(three_.node->welcome(image()).refusal, HasSubstr("still connected"));
}

TEST_F(MemberChecks, AHelloThatWaitedDuringAPauseIsRefusedButCountsAgainstNobody) {
  join();
  three_.obedient = {};
  run(20);
  three_.node->peer_down(id_of("n3"));
  three_.clock.pass_ms(3'000);
  report();  // of the process that has followed the caller
  for (int poll = 0; poll < 3; ++poll) {
    const wire::Welcome answer = three_.node->welcome(image());
    EXPECT_THAT(answer.refusal, HasSubstr("pause"));
    EXPECT_TRUE(answer.older_copy) << "if it runs, it must not vote";
    EXPECT_FALSE(three_.node->judge(image()));
    run(20);
  }
  EXPECT_EQ(n3().why, "");
  EXPECT_THAT(three_.notices, testing::Not(testing::Contains(HasSubstr("older copy"))));
  run(kSecond);
  EXPECT_THAT(three_.node->welcome(image()).refusal, HasSubstr("older copy")) << "so it does run";
}

TEST_F(MemberChecks, AnOpenConnectionClearsNobodyButAResponseDoes) {
  join();
  three_.obedient = {};  // as the leader, it would replace n3
  report();
  static_cast<void>(three_.node->welcome(image()));
  run(5 * kSecond);
  EXPECT_THAT(three_.node->welcome(image()).refusal, HasSubstr("older copy"));
  run(5 * kSecond);
  EXPECT_THAT(n3().why, HasSubstr("older copy"));
  respond();
  EXPECT_EQ(n3().why, "");
}

TEST_F(MemberChecks, NeitherOfTwoProcessesIsToldToDiscardItsDirectory) {
  lead();
  three_.node->peer_down(id_of("n3"));
  static_cast<void>(three_.node->welcome(image()));
  run(kSecond);
  ASSERT_EQ(n3().kind, wire::MemberKind::awaited);
  for (int call = 0; call < 8; ++call) {
    EXPECT_EQ(three_.node->welcome(member()).replaced_at, raft::Index{});
    EXPECT_EQ(three_.node->welcome(image()).replaced_at, raft::Index{});
    run(kSecond);
  }
  run(5 * kSecond);
  EXPECT_NE(three_.node->welcome(member()).replaced_at, raft::Index{}) << "the copy is gone";
}

TEST_F(MemberChecks, AMemberThatWasReplacedWhileItHungMustShakeHandsAgain) {
  lead();
  static_cast<void>(three_.node->welcome(image()));
  run(5 * kSecond);
  static_cast<void>(three_.node->welcome(image()));
  run(kSecond);
  ASSERT_EQ(n3().kind, wire::MemberKind::awaited);
  EXPECT_THAT(three_.network.disconnected, ElementsAre(id_of("n3")));
}

TEST_F(MemberChecks, AProbeGetsItsReply) {
  join();
  three_.node->peer_message(id_of("n3"), kMember, wire::MemberCheck{wire::Probe{9}});
  EXPECT_EQ(sent_to_n3<wire::ProbeReply>(), wire::ProbeReply{9});
}

TEST_F(MemberChecks, TheLeaderReportsWhatEachMemberHasAcknowledgedAndWhatItHasItself) {
  lead();
  run(kSecond);
  const NodeStatus status = three_.node->status();
  const auto sent = sent_to_n3<wire::AckReport>();
  ASSERT_TRUE(sent);
  EXPECT_THAT(sent->members,
              testing::UnorderedElementsAre(wire::MemberAck{id_of("n1"), 1, 42, status.term, status.last_index},
                                            wire::MemberAck{id_of("n2"), 2, 77, status.term, status.last_index},
                                            wire::MemberAck{id_of("n3"), 3, 77, status.term, status.last_index}));
}

TEST_F(MemberChecks, AFollowerJudgesByTheLeadersReport) {
  join();
  report();
  EXPECT_THAT(three_.network.disconnected, IsEmpty());
  three_.node->peer_down(id_of("n3"));
  EXPECT_TRUE(three_.node->welcome(image(5, 99)).older_copy);
  EXPECT_TRUE(three_.node->welcome(image(4, 200)).older_copy);
  EXPECT_EQ(three_.node->welcome(image(5, 100)).refusal, "");
  EXPECT_EQ(three_.node->welcome(image(6, 80)).refusal, "") << "a later leader may have truncated its log";
  EXPECT_EQ(three_.node->welcome(member()).refusal, "") << "the process that acknowledged it";
}

TEST_F(MemberChecks, ReportsFromAndAboutOtherIncarnationsAreIgnored) {
  join();
  three_.node->peer_down(id_of("n3"));
  report(kMember, {.incarnation = 222, .boot_nonce = 1});
  EXPECT_EQ(three_.node->welcome(image()).refusal, "");
  report();
  report({.incarnation = 333, .boot_nonce = 1});
  EXPECT_TRUE(three_.node->welcome(image()).older_copy) << "nothing is forgotten for it";
}

TEST_F(MemberChecks, AProcessThatWasAcceptedBeforeTheReportIsJudgedAgainAndKeepsNobodyOut) {
  join();
  three_.node->peer_up(image());
  report();
  EXPECT_THAT(three_.network.disconnected, ElementsAre(id_of("n3")));
  EXPECT_EQ(n3().why, "") << "it may have ended, and the report be about its successor";
  EXPECT_EQ(three_.node->welcome(member()).refusal, "");
  EXPECT_TRUE(three_.node->welcome(image()).older_copy);
}

}  // namespace
}  // namespace weir::broker::test
