// Held keys outlast kills, restarts, freezes and jumps of the clocks, and end with their connections.
#include "tests/sim/holders.hpp"

#include <gtest/gtest.h>

namespace weir::sim {
namespace {

TEST(HeldKeys, OnlyUsersWhoHaveGoneLeaveAndDoSoWithinTwoTtl) {
  constexpr std::uint64_t kSeeds = 12;
  Holders::Counts sum;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Holders holders({.seed = seed});
    EXPECT_EQ(holders.run(), "") << "seed " << seed;
    sum.leader_kills += holders.counts().leader_kills;
    sum.rolling_restarts += holders.counts().rolling_restarts;
    sum.freezes += holders.counts().freezes;
    sum.leaves += holders.counts().leaves;
    sum.lost_holds += holders.counts().lost_holds;
  }
  for (const std::size_t count : {sum.leader_kills, sum.rolling_restarts, sum.freezes, sum.leaves, sum.lost_holds}) {
    EXPECT_GT(count, 0U);
  }
}

}  // namespace
}  // namespace weir::sim
