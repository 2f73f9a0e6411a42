#include "broker/service/quota/write_window.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <vector>

namespace weir::broker {
namespace {

/// One connection that sends whenever its window lets it, to a log that stores writes one after the other.
class WindowedFlood {
 public:
  using Duration = WriteWindow::Clock::duration;
  static constexpr std::size_t kWriteBytes = std::size_t{128} << 10U;
  static constexpr std::chrono::milliseconds kStoreTime{4};

  struct Seen {
    double busy = 0;     ///< the part of the time in which the log had work
    Duration queue_max;  ///< the longest that another client's write would have waited for the log
  };

  /// `round_trip` is what a write takes besides its turn in the log: fsyncs, and the way to the followers.
  Seen run(Duration round_trip, Duration time) {
    Seen seen{.queue_max = Duration::zero()};
    for (const auto end = now_ + time; now_ < end;) {
      while (!window_.is_full()) {
        EXPECT_TRUE(window_.sent(kWriteBytes));
        if (refused_one_in > 0 && ++sent_ % refused_one_in == 0) {
          window_.answered(kWriteBytes, wire::Refused{}, now_, now_ + std::chrono::microseconds(50));
          continue;
        }
        log_is_free_ = std::max(log_is_free_, now_) + kStoreTime;
        writes_.push_back({.sent = now_, .answered = log_is_free_ + round_trip});
      }
      seen.queue_max = std::max(seen.queue_max, log_is_free_ - now_);
      now_ = std::max(now_, writes_.front().answered);
      window_.answered(kWriteBytes, wire::Published{}, writes_.front().sent, now_);
      writes_.pop_front();
      seen.busy += std::chrono::duration<double>(kStoreTime) / time;
    }
    return seen;
  }

  std::size_t refused_one_in = 0;  ///< these writes never reach the log

 private:
  struct Write {
    WriteWindow::Clock::time_point sent;
    WriteWindow::Clock::time_point answered;
  };

  WriteWindow window_;
  WriteWindow::Clock::time_point now_{std::chrono::hours(1)};
  WriteWindow::Clock::time_point log_is_free_;
  std::deque<Write> writes_;
  std::size_t sent_ = 0;
};

TEST(WriteWindow, AFloodKeepsTheLogBusyAndItsQueueShort) {
  using std::chrono::milliseconds;
  WindowedFlood flood;
  EXPECT_EQ(flood.run(milliseconds(2), std::chrono::seconds(1)).queue_max, milliseconds(512));
  const auto seen = flood.run(milliseconds(2), std::chrono::seconds(20));
  EXPECT_GT(seen.busy, 0.99);
  EXPECT_LT(seen.queue_max, milliseconds(100));
}

TEST(WriteWindow, SlowDisksAndFarMembersGetAWiderWindow) {
  for (const int round_trip_ms : {20, 100, 400}) {
    WindowedFlood flood;
    EXPECT_GT(flood.run(std::chrono::milliseconds(round_trip_ms), std::chrono::minutes(2)).busy, 0.95) << round_trip_ms;
  }
}

TEST(WriteWindow, RefusalsDoNotSlowTheOtherWrites) {
  WindowedFlood flood;
  flood.refused_one_in = 100;
  EXPECT_GT(flood.run(std::chrono::milliseconds(100), std::chrono::minutes(2)).busy, 0.9);
}

TEST(WriteWindow, WritesThatAreAllRefusedDoNotGoOneByOne) {
  WriteWindow window;
  const WriteWindow::Clock::time_point began{std::chrono::hours(1)};
  const auto later = began + std::chrono::hours(1);
  for (int twice = 0; twice < 2; ++twice) { ASSERT_TRUE(window.sent(WriteWindow::kBytesMin)); }
  window.answered(WriteWindow::kBytesMin, wire::Published{}, began, began + std::chrono::milliseconds(1));
  window.answered(WriteWindow::kBytesMin, wire::Published{}, began, later);
  ASSERT_TRUE(window.sent(100));
  ASSERT_TRUE(window.is_full()) << "this write is to be measured alone";
  window.answered(100, wire::Refused{}, later, later);
  ASSERT_TRUE(window.sent(100));
  EXPECT_FALSE(window.is_full());
}

TEST(WriteWindow, ItFollowsAClusterThatBecomesSlowAndFastAgain) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  WindowedFlood flood;
  flood.run(milliseconds(2), seconds(10));
  flood.run(milliseconds(200), seconds(10));
  EXPECT_GT(flood.run(milliseconds(200), seconds(60)).busy, 0.95);
  flood.run(milliseconds(2), seconds(70));
  EXPECT_LT(flood.run(milliseconds(2), seconds(20)).queue_max, milliseconds(100));
}

/// Fills the window with the smallest writes, and answers them all at once, as a full append does.
struct WindowRound {
  static constexpr std::size_t kWriteBytes = 1024;
  std::size_t bytes = 0;
  std::size_t measurements = 0;

  WindowRound(WriteWindow& window, WriteWindow::Clock::time_point& now, int latency_ms) {
    std::vector<bool> measured;
    for (; !window.is_full(); bytes += kWriteBytes) { measured.push_back(window.sent(kWriteBytes)); }
    const auto sent_at = now;
    now += std::chrono::milliseconds(latency_ms);
    for (const bool is_measured : measured) {
      if (is_measured) {
        ++measurements;
        window.answered(kWriteBytes, wire::Published{}, sent_at, now);
      } else {
        window.answered(kWriteBytes);
      }
    }
  }
};

TEST(WriteWindow, ABurstOfLateResponsesNarrowsItByWhatTheyWereLate) {
  WriteWindow window;
  WriteWindow::Clock::time_point now{std::chrono::hours(1)};
  const auto part_sent = [&](int latency_ms) {
    return static_cast<double>(WindowRound(window, now, latency_ms).bytes) / WriteWindow::kBytesMax;
  };
  EXPECT_EQ(part_sent(8), 1.0);  // from now on, 36 ms are allowed
  EXPECT_EQ(part_sent(40), 1.0);
  EXPECT_NEAR(part_sent(400), 0.9, 0.01);
  EXPECT_NEAR(part_sent(30), 0.45, 0.01);
  EXPECT_NEAR(part_sent(8), 0.54, 0.01);
  EXPECT_EQ(part_sent(8), 1.0);
}

TEST(WriteWindow, BurstsWithPausesBetweenThemKeepIt) {
  WriteWindow window;
  WriteWindow::Clock::time_point now{std::chrono::hours(1)};
  for (int burst = 0; burst < 20; ++burst) {
    now += std::chrono::seconds(1);
    EXPECT_EQ(WindowRound(window, now, 2).bytes, WriteWindow::kBytesMax) << burst;
  }
}

TEST(WriteWindow, TheFirstWriteAfterAPauseShowsThatTheClusterHasBecomeSlow) {
  WriteWindow window;
  WriteWindow::Clock::time_point now{std::chrono::hours(1)};
  EXPECT_EQ(WindowRound(window, now, 2).bytes, WriteWindow::kBytesMax);
  now += std::chrono::minutes(1);
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(WindowRound(window, now, 200).bytes, WriteWindow::kBytesMax) << round;
  }
}

TEST(WriteWindow, SmallWritesInAPipelineShareTheirMeasurements) {
  WriteWindow window;
  WriteWindow::Clock::time_point now{std::chrono::hours(1)};
  const WindowRound round(window, now, 1);
  EXPECT_EQ(round.measurements * 32, round.bytes / WindowRound::kWriteBytes);
  EXPECT_TRUE(window.sent(1)) << "a write with none ahead of it shows how fast the cluster is";
}

TEST(WriteWindow, ASingleWriteOfAnySizeMayAlwaysFollow) {
  WriteWindow window;
  const WriteWindow::Clock::time_point began{std::chrono::hours(1)};
  for (const int latency_ms : {1, 1000, 100'000}) {
    EXPECT_TRUE(window.sent(WriteWindow::kBytesMax));
    EXPECT_TRUE(window.is_full());
    window.answered(WriteWindow::kBytesMax, wire::Published{}, began, began + std::chrono::milliseconds(latency_ms));
    EXPECT_FALSE(window.is_full());
  }
}

}  // namespace
}  // namespace weir::broker
