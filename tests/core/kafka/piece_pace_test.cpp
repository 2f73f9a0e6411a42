// How long a leader pauses between the pieces of a large transaction.
#include "broker/core/features/kafka/piece_pace.hpp"

#include <gtest/gtest.h>

namespace weir::broker {
namespace {

class PiecePaces : public testing::Test {
 protected:
  /// Writes a piece, and returns the pause after it in milliseconds. Others publish meanwhile.
  std::uint64_t pause_after(std::uint64_t took_ms, std::uint64_t other_events, std::uint64_t limit_per_s = 0) {
    constexpr StagedSize kPiece{.batches = 1, .records = 100, .bytes = 1'000'000};
    pace.begin(kPiece, last, limit_per_s, now_ms * 1000);
    last = last + kPiece.records + other_events;
    now_ms += took_ms;
    pace.end(now_ms * 1000);
    const std::uint64_t ended_ms = now_ms;
    while (!pace.allows(now_ms * 1000)) { ++now_ms; }
    return now_ms - ended_ms;
  }

  PiecePace pace;
  Position last{50};
  std::uint64_t now_ms = 5'000;
};

TEST_F(PiecePaces, PauseOnlyWhileOthersPublish) {
  EXPECT_EQ(pause_after(5, 0), 0U);
  EXPECT_EQ(pause_after(5, 1), 0U);
  for (int piece = 0; piece < 40; ++piece) { ASSERT_EQ(pause_after(5, 0), 20U); }
  EXPECT_EQ(pause_after(5, 0), 0U);
}

TEST_F(PiecePaces, GoOnInABusyCluster) {
  pause_after(500, 10'000);
  EXPECT_EQ(pause_after(500, 10'000), 100U);
}

TEST_F(PiecePaces, ObeyBackpressureForUpToASecond) {
  EXPECT_EQ(pause_after(5, 0, 4'000'000), 245U);
  EXPECT_EQ(pause_after(5, 0, 1'000), 995U);
}

}  // namespace
}  // namespace weir::broker
