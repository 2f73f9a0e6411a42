// When followers learn of a commit: with the next entry, or by a message of its own. The tests count messages.
#include "broker/core/consensus/commit_hold.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/ports/applied_run.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using raft::CommitNotice;

/// n2 has no clients. n3 has some, or runs a release that does not say.
class CommitNoticesOfALeader : public testing::Test {
 protected:
  void SetUp() override {
    three.commit_notices["n2"] = CommitNotice::may_wait;
    three.join();
    three.lead();
    pass_ms(5);
    three.appends_received.clear();
    three.timers_us.clear();
  }

  void publish(int count) {
    for (int i = 0; i < count; ++i) {
      const std::size_t place = three.publish({.events = {{.body = "x"}}});
      three.settle();
      EXPECT_NE(three.outcomes[place], "") << "the client never waits for the hold";
    }
  }

  void pass_ms(std::uint64_t ms) {
    three.clock.pass_ms(ms);
    three.node->settle();
    three.settle();
  }

  NodeFixture three;
};

TEST_F(CommitNoticesOfALeader, LeaveAtOnceForLoneWrites) {
  for (int i = 0; i < 3; ++i) {
    publish(1);
    three.clock.pass_ms(1);
  }
  EXPECT_EQ(three.appends_received["n2"], 6U);
  EXPECT_THAT(three.timers_us, testing::IsEmpty());
}

TEST_F(CommitNoticesOfALeader, TravelWithTheNextEntryOnlyToAFollowerThatAllowsIt) {
  publish(10);
  EXPECT_EQ(three.appends_received["n2"], 11U) << "the first write was a lone one";
  EXPECT_EQ(three.appends_received["n3"], 20U);
}

TEST_F(CommitNoticesOfALeader, LeaveAfterAMillisecondIfNoEntryFollows) {
  publish(2);
  EXPECT_THAT(three.timers_us, testing::ElementsAre(1'000U));
  pass_ms(0);
  EXPECT_EQ(three.appends_received["n2"], 3U);
  pass_ms(1);
  EXPECT_EQ(three.appends_received["n2"], 4U);
  EXPECT_THAT(three.timers_us, testing::SizeIs(1));
}

TEST_F(CommitNoticesOfALeader, NeedNoTimerWhileAllFollowersHaveClients) {
  three.commit_notices.clear();
  publish(10);
  EXPECT_EQ(three.appends_received["n2"], 20U);
  EXPECT_THAT(three.timers_us, testing::IsEmpty());
}

TEST_F(CommitNoticesOfALeader, DoNotDelayALinearizableReadAtAFollower) {
  publish(2);
  const NodeStatus status = three.node->status();
  three.receive("n2", status.term,
                raft::ReadIndexRequest{.context = {.node = id_of("n2"), .boot_nonce = 77, .sequence = 1}});
  raft::Index told;
  for (const auto& [to, message] : three.network.take<raft::Message>()) {
    const auto* const append = std::get_if<raft::AppendEntries>(&message.body);
    if (to == id_of("n2") && append != nullptr) { told = append->leader_commit; }
  }
  EXPECT_EQ(told, status.last_index);
}

TEST(CommitHold, IsNotExtendedByLaterCommits) {
  CommitHold hold(raft::Index{1});
  hold.observe(raft::Index{2}, 100);
  hold.appended(200);
  hold.observe(raft::Index{3}, 5'000);
  hold.observe(raft::Index{4}, 5'600);
  EXPECT_EQ(hold.left_us(5'600), 400U);
  EXPECT_EQ(hold.left_us(6'000), 0U);
}

class CommitNoticesOfAFollower : public testing::Test {
 protected:
  void SetUp() override {
    three.obedient.clear();
    three.join();
    raft::Entry level = level_entry(wire::kLevelServed);
    level.index = raft::Index{2};
    level.term = kTerm;
    three.receive("n2", kTerm,
                  raft::AppendEntries{.prev_log_index = raft::Index{1},
                                      .prev_log_term = raft::Term{1},
                                      .leader_commit = raft::Index{},
                                      .entries = {level},
                                      .read_context = {}});
    three.disk.finish_all();
    // After a start, the node waits until it has caught up.
    for (const auto& [to, message] : three.network.take<raft::Message>()) {
      if (const auto* const asked = std::get_if<raft::ReadIndexRequest>(&message.body)) {
        three.receive("n2", kTerm, raft::ReadIndexReply{.context = asked->context, .index = raft::Index{2}});
      }
    }
    static_cast<void>(asked_after_ms(0));
    ASSERT_EQ(asked_after_ms(1'000), CommitNotice::may_wait);
  }

  /// What the reply to a heartbeat asks for.
  [[nodiscard]] std::optional<CommitNotice> asked_after_ms(std::uint64_t ms) {
    three.clock.pass_ms(ms);
    three.receive("n2", kTerm,
                  raft::AppendEntries{.prev_log_index = raft::Index{2},
                                      .prev_log_term = kTerm,
                                      .leader_commit = raft::Index{2},
                                      .entries = {},
                                      .read_context = {}});
    three.disk.finish_all();
    std::optional<CommitNotice> asked;
    for (const auto& [to, message] : three.network.take<raft::Message>()) {
      if (const auto* const reply = std::get_if<raft::AppendEntriesReply>(&message.body)) {
        asked = reply->commit_notice;
      }
    }
    return asked;
  }

  static constexpr raft::Term kTerm{2};
  NodeFixture three;
};

TEST_F(CommitNoticesOfAFollower, AreWantedAtOnceWhileItHasASubscriber) {
  struct Subscribers : RunListener {
    [[nodiscard]] bool has_subscribers() const override { return count > 0; }
    void applied(std::shared_ptr<const AppliedRun> /*run*/) override {}
    int count = 1;
  };
  const auto subscribers = std::make_shared<Subscribers>();
  three.node->follow(subscribers);
  EXPECT_EQ(asked_after_ms(2'000), CommitNotice::at_once);
  subscribers->count = 0;
  EXPECT_EQ(asked_after_ms(0), CommitNotice::may_wait);
}

TEST_F(CommitNoticesOfAFollower, AreWantedAtOnceWhileAReaderWaitsForEvents) {
  const WaiterId waiter = three.node->wait(selector_of({"t"}), Position{}, [] {});
  EXPECT_EQ(asked_after_ms(2'000), CommitNotice::at_once);
  three.node->cancel(waiter);
  EXPECT_EQ(asked_after_ms(0), CommitNotice::may_wait);
}

TEST_F(CommitNoticesOfAFollower, AreWantedAtOnceWhileAReaderWaitsForAPosition) {
  three.node->wait_applied(Position{1}, 60'000, [](bool /*reached*/) {});
  EXPECT_EQ(asked_after_ms(2'000), CommitNotice::at_once);
}

TEST_F(CommitNoticesOfAFollower, AreWantedAtOnceWhileALinearizableReadWaits) {
  three.node->barrier(60'000, [](bool /*passed*/) {});
  EXPECT_EQ(asked_after_ms(2'000), CommitNotice::at_once);
}

TEST_F(CommitNoticesOfAFollower, AreWantedAtOnceForASecondAfterARead) {
  three.node->read(selector_of({"t"}), {}, {}, [](const std::expected<ReadBatch, ReadError>& /*batch*/) {});
  EXPECT_EQ(asked_after_ms(999), CommitNotice::at_once);
  EXPECT_EQ(asked_after_ms(1), CommitNotice::may_wait);
}

TEST_F(CommitNoticesOfAFollower, AreWantedAtOnceWhileAForwardedWriteWaits) {
  three.publish({.events = {{.id = "a"}}}, 60'000);
  EXPECT_EQ(asked_after_ms(2'000), CommitNotice::at_once);
}

}  // namespace
}  // namespace weir::broker::test
