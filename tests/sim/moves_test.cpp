// Members find each other, wherever they move and whatever their logs say (FAULTS 24, 25, 81).
#include "tests/sim/moves.hpp"

#include <gtest/gtest.h>

namespace weir::sim {
namespace {

TEST(MovingMembers, EachReachesExactlyTheCurrentOnes) {
  constexpr std::uint64_t kSeeds = 20;
  Moves::Counts sum;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Moves moves({.seed = seed});
    EXPECT_EQ(moves.run(), "") << "seed " << seed;
    sum.moves += moves.counts().moves;
    sum.reused_addresses += moves.counts().reused_addresses;
    sum.wipes += moves.counts().wipes;
    sum.snapshots += moves.counts().snapshots;
    sum.replacements += moves.counts().replacements;
  }
  for (const std::size_t count : {sum.moves, sum.reused_addresses, sum.wipes, sum.snapshots, sum.replacements}) {
    EXPECT_GT(count, 0U);
  }
}

}  // namespace
}  // namespace weir::sim
