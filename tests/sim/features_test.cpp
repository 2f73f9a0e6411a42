// What seeds draw, without running them.
#include "tests/sim/features.hpp"

#include <gmock/gmock.h>

#include <set>
#include <string>
#include <tuple>

#include "tests/sim/simulation.hpp"

namespace weir::sim {
namespace {

TEST(Features, AreDrawnIndependentlyAndSomeSeedsHaveTheDefaultSetup) {
  std::set<std::tuple<bool, bool, bool, bool>> combinations;
  std::size_t defaults = 0;
  for (std::uint64_t seed = 1; seed <= 1'000; ++seed) {
    const Features features = draw_features(seed);
    combinations.emplace(features.has(Feature::bucket), features.has(Feature::kafka), features.has(Feature::compaction),
                         features.has(Feature::retention));
    defaults += features.is_default_setup() ? 1U : 0U;
  }
  EXPECT_EQ(combinations.size(), 16U);
  EXPECT_THAT(defaults, testing::AllOf(testing::Gt(25U), testing::Lt(120U)));
}

TEST(Features, OverridesFollowWhatAFeatureNeedsAndLeaveTheRest) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const Features with = draw_features(seed, {Feature::unordered_listing});
    const Features without = draw_features(seed, {Feature::unordered_listing}, {Feature::bucket});
    EXPECT_TRUE(with.has(Feature::bucket) && with.has(Feature::unordered_listing));
    EXPECT_FALSE(without.has(Feature::bucket) || without.has(Feature::unordered_listing));
    EXPECT_EQ(with.has(Feature::kafka), draw_features(seed).has(Feature::kafka));
  }
}

TEST(Features, AreReadAsTheyArePrinted) {
  for (const Features& features : {Features(), draw_features(1), draw_features(2)}) {
    EXPECT_EQ(Features::parse(features.text()), features);
  }
  EXPECT_FALSE(Features::parse("bucket,buckets").has_value());
}

TEST(Features, ARunDescribesWhatItHasDrawn) {
  const std::string with = Simulation({.with = {Feature::bucket}}).setup();
  EXPECT_THAT(with, testing::AllOf(testing::HasSubstr("founders="), testing::HasSubstr("bucket.tail_every_ms=")));
  EXPECT_THAT(Simulation({.without = {Feature::bucket}}).setup(), testing::Not(testing::HasSubstr("bucket")));
}

}  // namespace
}  // namespace weir::sim
