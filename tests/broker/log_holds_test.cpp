// Who keeps the log from being removed (docs/design/log.md#snapshots).
#include "broker/core/history/checkpoints/log_holds.hpp"

#include <gtest/gtest.h>

namespace weir::broker {
namespace {

class LogHoldsTest : public ::testing::Test {
 protected:
  using State = raft::ProgressState;
  enum class Link : std::uint8_t { heard = 1, silent = 2 };

  /// The log begins with entry 50, and the state needs it from 90 on. Returns 0 if nothing is held.
  std::uint64_t held_after(State state, std::uint64_t match, Link link = Link::heard, std::uint64_t now_s = 0) {
    const raft::ProgressView view{.node = raft::NodeId{2},
                                  .state = state,
                                  .match_index = raft::Index{match},
                                  .next_index = raft::Index{match + 1},
                                  .recently_active = link == Link::heard};
    holds_.follow({&view, 1}, {.first = raft::Index{50}, .needed = raft::Index{90}}, now_s * 1'000'000);
    return holds_.first_held().value_or(raft::Index{}).value;
  }

  LogHolds holds_;
};

TEST_F(LogHoldsTest, AFollowerHoldsTheLogFromItsSnapshotUntilItHasCaughtUp) {
  EXPECT_EQ(held_after(State::replicate, 60), 0U) << "a follower that is merely slow holds nothing";
  EXPECT_EQ(held_after(State::snapshot, 3), 50U);
  EXPECT_EQ(held_after(State::snapshot, 3, Link::heard, 3'600), 50U);
  EXPECT_EQ(held_after(State::replicate, 70, Link::heard, 3'600), 71U);
  EXPECT_EQ(held_after(State::replicate, 89, Link::heard, 3'600), 0U);
}

TEST_F(LogHoldsTest, AFollowerThatIsSilentOrNoLongerLedHoldsNothing) {
  EXPECT_EQ(held_after(State::snapshot, 3, Link::silent), 0U);
  EXPECT_EQ(held_after(State::snapshot, 3), 50U);
  EXPECT_EQ(held_after(State::probe, 3, Link::silent, 9), 50U);
  EXPECT_EQ(held_after(State::snapshot, 3, Link::silent, 10), 0U);
  EXPECT_EQ(held_after(State::snapshot, 3, Link::heard, 10), 50U);
  holds_.follow({}, {}, 10'000'000);
  EXPECT_FALSE(holds_.first_held());
}

TEST_F(LogHoldsTest, ABackupHoldsTheLogUntilItEndsOrIsOverridden) {
  auto older = holds_.hold(raft::Index{55});
  const auto newer = holds_.hold(raft::Index{70});
  EXPECT_EQ(holds_.first_held(), raft::Index{55});
  older.reset();
  holds_.break_before(raft::Index{70});
  EXPECT_EQ(holds_.first_held(), raft::Index{70});
  EXPECT_EQ(held_after(State::snapshot, 3), 50U);
  holds_.break_before(raft::Index{90});
  EXPECT_EQ(held_after(State::snapshot, 3), 90U);
}

}  // namespace
}  // namespace weir::broker
