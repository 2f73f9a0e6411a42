#include "broker/core/history/packer/build_rota.hpp"

#include <gtest/gtest.h>

#include <array>

namespace weir::broker::test {
namespace {

TEST(BuildRota, MembersThatLearnOfPacksTogetherBuildOneAfterTheOther) {
  constexpr std::uint64_t kBuildUs = 1'000'000;
  std::array<BuildRota, 3> members;
  for (std::uint64_t second = 0; second < 9; ++second) {
    for (std::size_t place = 0; place < members.size(); ++place) {
      const BuildRota::Turn turn{.place = place, .count = members.size()};
      const bool begins = members[place].may_begin(turn, second * kBuildUs);
      EXPECT_EQ(begins, second % 3 == place) << second;
      if (begins) { members[place].built(turn, kBuildUs, (second + 1) * kBuildUs); }
    }
  }
}

TEST(BuildRota, NobodyWaitsWithoutATurn) {
  BuildRota last;
  EXPECT_FALSE(last.may_begin(BuildRota::Turn{.place = 2, .count = 3}, 0));
  EXPECT_TRUE(last.may_begin(std::nullopt, 0));
}

}  // namespace
}  // namespace weir::broker::test
