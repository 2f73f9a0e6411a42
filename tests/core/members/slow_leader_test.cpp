#include "broker/core/consensus/slow_leader.hpp"

#include <gtest/gtest.h>

namespace weir::broker::test {
namespace {

/// How often it hands over in a minute of writes, one after the other.
int hand_overs(std::uint64_t own_ms, std::uint64_t others_ms) {
  SlowLeader leader;
  int count = 0;
  for (std::uint64_t now_ms = own_ms; now_ms < 60'000; now_ms += own_ms) {
    count += leader.written(own_ms * 1'000, (own_ms - others_ms) * 1'000, now_ms * 1'000) ? 1 : 0;
  }
  return count;
}

TEST(SlowLeader, HandsOverOnlyToClearlyFasterMembersAndEverLessOften) {
  EXPECT_EQ(hand_overs(600, 2), 3);
  EXPECT_EQ(hand_overs(600, 600), 0);
  EXPECT_EQ(hand_overs(600, 300), 0);
  EXPECT_EQ(hand_overs(20, 1), 0);
}

TEST(SlowLeader, OneWriteInTimeEndsTheSuspicion) {
  SlowLeader leader;
  for (std::uint64_t second = 1; second < 60; ++second) {
    EXPECT_FALSE(leader.written(1'000'000, second % 5 == 0 ? 0 : 990'000, second * 1'000'000));
  }
}

}  // namespace
}  // namespace weir::broker::test
