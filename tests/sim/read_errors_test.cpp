// Reads that fail for a while lose nothing, whichever members they hit (FAULTS 44).
#include "tests/sim/read_errors.hpp"

#include <gtest/gtest.h>

namespace weir::sim {
namespace {

TEST(PassingReadErrors, TheClusterReturnsByItselfWithEverything) {
  constexpr std::uint64_t kSeedsMin = 10;
  constexpr std::uint64_t kSeedsMax = 200;
  ReadErrors::Counts sum;
  const auto has_seen_all = [&sum] { return sum.passed > 0 && sum.taken_back > sum.too_late && sum.too_late > 0; };
  for (std::uint64_t seed = 1; seed <= kSeedsMin || (seed <= kSeedsMax && !has_seen_all()); ++seed) {
    ReadErrors errors({.seed = seed});
    ASSERT_EQ(errors.run(), "") << "seed " << seed;
    sum.passed += errors.counts().passed;
    sum.taken_back += errors.counts().taken_back;
    sum.too_late += errors.counts().too_late;
  }
  EXPECT_TRUE(has_seen_all()) << sum.passed << " passed, " << sum.taken_back << " taken back, " << sum.too_late
                              << " too late";
}

}  // namespace
}  // namespace weir::sim
