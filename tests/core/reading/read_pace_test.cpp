#include "broker/core/reading/read_pace.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace weir::broker::test {
namespace {

using testing::ElementsAre;

constexpr std::size_t kRate = 1'000'000;
constexpr std::size_t kFetched = 100'000;

class Pace : public testing::Test {
 protected:
  /// Time goes on by ticks of 10 ms; publishers write `bytes` in each.
  void go_on(int ticks, std::size_t bytes) {
    for (int i = 0; i < ticks; ++i) {
      pace.applied(1, bytes);
      pace.tick(now_us += 10'000);
    }
  }
  void ask(int reader) {
    pace.ask([this, reader] {
      fetched.push_back(reader);
      pace.fetched(kFetched);
    });
  }

  ReadPace pace{kRate};
  std::uint64_t now_us = 1'000'000;
  std::vector<int> fetched;
};

TEST_F(Pace, WithoutPublishersEverythingIsFetchedAtOnce) {
  go_on(20, 0);
  for (int i = 0; i < 50; ++i) { ask(i); }
  EXPECT_EQ(fetched.size(), 50U);
  EXPECT_EQ(pace.waited(), 0U);
}

TEST_F(Pace, BesideBusyPublishersReadersShareOneRate) {
  constexpr std::size_t kBusy = 1'000'000;
  go_on(20, kBusy);
  ASSERT_TRUE(pace.is_busy());
  std::size_t asked = 0;
  for (int tick = 0; tick < 1'000; ++tick) {
    while (asked < fetched.size() + 2) { ask(static_cast<int>(asked++)); }
    go_on(1, kBusy);
  }
  // 10 s at 1 MB/s, 100 KB each; what was saved up before and one fetch too many are allowed.
  EXPECT_NEAR(static_cast<double>(fetched.size()), 100, 3);
  EXPECT_TRUE(std::ranges::is_sorted(fetched));
}

TEST_F(Pace, ThoseThatWaitGoOnInOrderWhenPublishersPause) {
  go_on(20, 1'000'000);
  for (int i = 0; i < 5; ++i) { ask(i); }
  EXPECT_THAT(fetched, ElementsAre(0)) << "there was something saved up for one";
  go_on(20, 0);
  EXPECT_THAT(fetched, ElementsAre(0, 1, 2, 3, 4));
}

TEST_F(Pace, ReadersUseAPauseOfPublishersAndGiveWayAgainAfterIt) {
  go_on(21, 1'000'000);
  for (int i = 0; i < 5; ++i) { ask(i); }
  for (int tick = 0; tick < 2; ++tick) { pace.tick(now_us += 10'000); }
  EXPECT_THAT(fetched, ElementsAre(0)) << "a flush may take this long";
  pace.tick(now_us += 10'000);
  EXPECT_THAT(fetched, ElementsAre(0, 1, 2, 3, 4));
  go_on(1, 1'000'000);
  EXPECT_TRUE(pace.is_busy());
}

TEST_F(Pace, WhatWasFetchedWithoutPublishersIsNoDebtWhenTheyReturn) {
  go_on(20, 0);
  for (int i = 0; i < 500; ++i) { ask(i); }
  go_on(20, 1'000'000);
  ask(500);
  EXPECT_EQ(fetched.size(), 501U);
}

TEST_F(Pace, TinyReadsAreNotFree) {
  go_on(20, 1'000'000);
  for (int i = 0; i < 100; ++i) {
    pace.ask([this] { pace.fetched(1); });
  }
  EXPECT_GT(pace.waited(), 90U);
}

TEST_F(Pace, ManySmallRequestsKeepPublishersBusyToo) {
  for (int tick = 0; tick < 20; ++tick) {
    pace.applied(200, 1'000);
    pace.tick(now_us += 10'000);
  }
  EXPECT_TRUE(pace.is_busy());
}

}  // namespace
}  // namespace weir::broker::test
