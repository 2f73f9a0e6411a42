// What keeps load from causing elections (docs/design/consensus.md#elections-under-load).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::Each;
using testing::IsEmpty;
using testing::SizeIs;

/// Follows n2 in term 2, and has acknowledged entry 2.
class LoadedFollower : public testing::Test {
 protected:
  LoadedFollower() {
    three_.join();
    three_.follow(raft::Term{2}, 1, 1);
    three_.disk.finish_all();
    three_.network.sent.clear();
  }

  /// What it has acknowledged since the last call.
  std::vector<std::uint64_t> acknowledged() {
    std::vector<std::uint64_t> indexes;
    for (const auto& sent : three_.network.take<raft::Message>()) {
      if (const auto* reply = std::get_if<raft::AppendEntriesReply>(&sent.second.body)) {
        indexes.push_back(reply->match_index.value);
      }
    }
    return indexes;
  }

  /// Entry 3 comes again and again, 50 ms apart.
  void hear_leader(int times) {
    for (int i = 0; i < times; ++i) {
      three_.tick(5);
      three_.follow(raft::Term{2}, 2, 2);
    }
  }

  [[nodiscard]] bool follows() const { return three_.node->status().leader == "n2"; }

  NodeFixture three_;
};

TEST_F(LoadedFollower, RepliesToEachHeartbeatDuringASlowFsyncAndAcknowledgesNothingNew) {
  hear_leader(1);
  EXPECT_THAT(acknowledged(), IsEmpty()) << "the write has only begun";
  hear_leader(16);
  EXPECT_THAT(acknowledged(), testing::AllOf(SizeIs(16), Each(2U)));
  three_.disk.finish_all();
  EXPECT_THAT(acknowledged(), testing::AllOf(SizeIs(17), Each(3U)));
}

TEST_F(LoadedFollower, IsSilentOnceItsDiskHasStalled) {  // FAULTS 120
  hear_leader(22);
  static_cast<void>(acknowledged());
  hear_leader(5);
  EXPECT_THAT(acknowledged(), IsEmpty());
}

TEST_F(LoadedFollower, DoesNotKeepALeaderInOfficeThatItNoLongerHears) {  // FAULTS 9
  hear_leader(1);
  three_.tick(14);
  EXPECT_THAT(acknowledged(), IsEmpty());
}

TEST_F(LoadedFollower, RepeatsNothingOfAnEarlierTerm) {
  for (int i = 0; i < 4; ++i) {
    three_.follow(raft::Term{3}, 2, 2);
    three_.tick(5);
  }
  EXPECT_THAT(acknowledged(), IsEmpty());
}

TEST_F(LoadedFollower, WaitsForALargeMessageOfTheLeaderAndRepliesMeanwhile) {
  for (int i = 0; i < 20; ++i) {
    three_.tick(5);
    three_.node->peer_is_sending(id_of("n2"), wire::FrameType::raft);
  }
  EXPECT_TRUE(follows());
  EXPECT_THAT(acknowledged(), testing::AllOf(SizeIs(20), Each(2U)));
  for (int i = 0; i < 7; ++i) {
    three_.tick(5);
    three_.node->peer_is_sending(id_of("n3"), wire::FrameType::raft);
  }
  EXPECT_FALSE(follows()) << "what others send says nothing about the leader";
}

TEST_F(LoadedFollower, DoesNotBlameTheLeaderForTimeInWhichItDidNotRun) {
  for (int stall = 0; stall < 14; ++stall) {
    three_.tick();
    three_.node->tick(TickKind::made_up);
    three_.node->tick(TickKind::made_up);
  }
  EXPECT_TRUE(follows());
  three_.tick(17);
  EXPECT_FALSE(follows());
}

TEST(LoadedLeader, SendsTheHeartbeatsOfTimeInWhichItDidNotRun) {
  NodeFixture three;
  three.join();
  three.lead();
  three.network.sent.clear();
  for (int i = 0; i < 5; ++i) { three.node->tick(TickKind::made_up); }
  EXPECT_THAT(three.network.take<raft::Message>(), SizeIs(2));
}

TEST_F(LoadedFollower, ShowsANewLeaderThatItHearsItWhileItsFirstEntryIsWritten) {
  three_.receive(
      "n2", raft::Term{3},
      raft::RequestVote{
          .kind = raft::VoteKind::transfer_vote, .last_log_index = raft::Index{2}, .last_log_term = raft::Term{2}});
  three_.disk.finish_all();
  for (int i = 0; i < 4; ++i) {
    three_.follow(raft::Term{3}, 2, 2);
    three_.tick(5);
  }
  EXPECT_THAT(acknowledged(), testing::AllOf(SizeIs(3), Each(0U)));
}

TEST_F(LoadedFollower, TakesADiskThatIsAlwaysSlowForWorking) {
  for (std::uint64_t index = 2; index < 5; ++index) {
    three_.follow(raft::Term{2}, index, 2);
    hear_leader(16);
    three_.disk.finish_all();
  }
  three_.follow(raft::Term{2}, 5, 2);
  hear_leader(40);
  EXPECT_EQ(three_.node->status().disk, "");
  hear_leader(40);
  EXPECT_THAT(three_.node->status().disk, testing::HasSubstr("hangs"));
}

TEST_F(LoadedFollower, LetsOtherFramesExcuseItsLeaderOnlyForAWhile) {
  const auto receive_for = [this](int seconds) {
    for (int i = 0; i < 20 * seconds; ++i) {
      three_.tick(5);
      three_.node->peer_is_sending(id_of("n2"), wire::FrameType::pack_piece);
    }
  };
  receive_for(19);
  EXPECT_TRUE(follows());
  receive_for(2);
  EXPECT_FALSE(follows());
}

}  // namespace
}  // namespace weir::broker::test
