#include "broker/core/members/stale_watch.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace weir::broker::test {
namespace {

class Watched : public testing::Test {
 protected:
  enum class Leader : std::uint8_t { responds, is_silent };

  /// In each second, so many entries are committed, and so many applied here.
  Staleness after(int seconds, std::uint64_t committing, std::uint64_t applying, Leader leader = Leader::responds) {
    for (int second = 0; second < seconds; ++second) {
      committed += committing;
      applied = std::min(applied + applying, committed);
      if (watch.take_probe() && leader == Leader::responds) { watch.confirmed(watch.now_ms(), raft::Index{committed}); }
      watch.pass(1'000, raft::Index{applied});
    }
    return watch.staleness();
  }

  StaleWatch watch{5'000};
  std::uint64_t committed = 0;
  std::uint64_t applied = 0;
};

TEST_F(Watched, AQuietMemberIsCurrentOnlyWhileTheLeaderSaysSo) {
  EXPECT_EQ(after(60, 0, 0), Staleness::none);
  EXPECT_EQ(after(3, 0, 0, Leader::is_silent), Staleness::none);
  EXPECT_EQ(after(1, 0, 0, Leader::is_silent), Staleness::stale);
  EXPECT_EQ(after(1, 0, 0), Staleness::none);
}

TEST_F(Watched, AFrozenMemberIsStaleAlthoughItHearsTheLeader) {
  after(10, 10, 10);
  EXPECT_EQ(after(3, 10, 0), Staleness::none);
  EXPECT_EQ(after(2, 10, 0), Staleness::stale);
  EXPECT_EQ(watch.lag_ms(), 6'000U);
}

TEST_F(Watched, MereLagHasALongerThresholdAndEndsWellBelowIt) {
  EXPECT_EQ(after(20, 10, 5), Staleness::none);
  EXPECT_EQ(after(12, 10, 5), Staleness::lagging);
  EXPECT_EQ(after(8, 10, 20), Staleness::lagging);
  EXPECT_LT(watch.lag_ms(), 15'000U);
  EXPECT_EQ(after(6, 10, 20), Staleness::none);
}

TEST_F(Watched, ALargeMessageOnItsWayIsProgress) {
  for (int second = 0; second < 14; ++second) {
    watch.moved();
    EXPECT_EQ(after(1, 0, 0, Leader::is_silent), Staleness::none);
  }
  EXPECT_EQ(after(1, 0, 0, Leader::is_silent), Staleness::lagging);
}

TEST_F(Watched, CanBeTurnedOff) {
  watch = StaleWatch(0);
  EXPECT_EQ(after(3'000, 10, 0), Staleness::none);
  EXPECT_GT(watch.lag_ms(), 2'000'000U);
}

}  // namespace
}  // namespace weir::broker::test
