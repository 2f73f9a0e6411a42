// Timeouts that grow to suit slow disks and links (Config::patience_ticks).
#include <gtest/gtest.h>

#include "tests/raft/solo.hpp"

namespace weir::raft::test {
namespace {

Start patient_start() {
  return {.config = {.id = NodeId{1}, .patience_ticks = 500}};
}

TEST(Patience, ACandidateWaitsForItsOwnDiskAndThenAsLongForAVoter) {
  Solo node(patient_start());
  node.campaign();
  const std::uint32_t timeout = node.raft.election_ticks_left();
  for (int tick = 0; tick < 40; ++tick) {
    node.raft.wait_for_disk();
    node.tick();
  }
  EXPECT_EQ(node.raft.role(), Role::candidate);
  EXPECT_EQ(node.raft.election_ticks_left(), timeout + 40);
}

TEST(Patience, TimeoutsDoubleWithEachFailedElectionAndAreShortAgainAfterACommit) {
  Solo node(patient_start());
  for (const std::uint32_t factor : {1U, 2U, 4U, 8U, 16U, 16U}) {
    node.campaign();
    EXPECT_GE(node.raft.election_ticks_left(), 15 * factor);
    EXPECT_LE(node.raft.election_ticks_left(), 30 * factor);
  }
  node.lead_and_commit();
  node.receive(2, node.raft.current_term().value + 1, append(0, 0, {}));
  EXPECT_LE(node.raft.election_ticks_left(), 30U);
}

TEST(Patience, PreVotesThatNobodyAnswersDoNotSlowTheNextElection) {
  Solo node(patient_start());
  for (int round = 0; round < 10; ++round) { node.time_out(); }
  EXPECT_LE(node.raft.election_ticks_left(), 30U);
}

TEST(Patience, ALeaderHearsAFollowerWhoseMessageIsStillArriving) {
  Solo node(patient_start());
  node.lead_and_commit();
  for (int tick = 0; tick < 100; ++tick) {
    node.raft.receiving_from(NodeId{2});
    node.tick();
  }
  EXPECT_EQ(node.raft.role(), Role::leader);
  node.tick(30);
  EXPECT_EQ(node.raft.role(), Role::follower);
}

TEST(Patience, ASlowLearnerHasCaughtUpOnceItsRoundsNoLongerShrink) {
  Progress learner(NodeId{2}, Index{1});
  std::uint64_t last = 0;
  const auto is_caught_up_after = [&](int ticks) {
    for (int tick = 0; tick < ticks; ++tick) { learner.tick(); }
    learner.heard();
    learner.matched(Index{last});
    learner.end_round(Index{++last});
    return learner.is_caught_up(15, 500);
  };
  EXPECT_FALSE(is_caught_up_after(400));
  EXPECT_FALSE(is_caught_up_after(400)) << "as a voter, it would hold commits up for seconds";
  EXPECT_FALSE(is_caught_up_after(60));
  EXPECT_TRUE(is_caught_up_after(60));
  EXPECT_FALSE(learner.is_caught_up(15, 0));
}

}  // namespace
}  // namespace weir::raft::test
