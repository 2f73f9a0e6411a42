// When a WebSocket client is pinged and dropped, on a clock that the test moves (docs/api/websocket.md#pings).
#include "broker/http/websocket/liveness.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "broker/http/websocket/ws_frame.hpp"

namespace weir::broker::http {
namespace {

using namespace std::chrono_literals;

class Pings : public testing::Test {
 protected:
  using Action = Liveness::Action;

  /// Frames of 250 bytes, with the pings among them.
  std::string backlog(int count) {
    std::string frames;
    for (int i = 0; i < count; ++i) { append_frame(frames, FrameKind::text, Packing::none, std::string(246, 'x')); }
    std::string buffer;
    return std::string(liveness.with_pings(frames, buffer));
  }
  /// Works through `frames` and responds to each ping. Returns how many that were.
  int read(std::string_view frames, Liveness::Clock::duration per_event, Liveness::Socket socket = {}) {
    int pings = 0;
    for (; !frames.empty(); frames.remove_prefix(frame_size(frames))) {
      if (frames.front() == '\x89') {
        ++pings;
        liveness.heard(now);
        liveness.ponged(now, limits);
        continue;
      }
      now += per_event;
      EXPECT_LE(liveness.check(now, limits, socket), Action::ping);
    }
    return pings;
  }

  HttpLimits limits;
  Liveness::Clock::time_point now;
  Liveness liveness{now};
};

TEST_F(Pings, ASilentClientIsPingedEachHeartbeatAndThenDropped) {
  EXPECT_EQ(liveness.check(now + 14s, limits, {}), Action::none);
  EXPECT_EQ(liveness.check(now + 15s, limits, {}), Action::ping);
  EXPECT_EQ(liveness.check(now + 16s, limits, {}), Action::none);
  EXPECT_EQ(liveness.check(now + 30s, limits, {}), Action::ping);
  EXPECT_EQ(liveness.check(now + 46s, limits, {}), Action::drop_silent);
}

TEST_F(Pings, ASilentHolderIsDroppedWithin45SecondsEvenIfItsSocketHasFilled) {
  const Liveness::Socket full{.full_since = now + 40s, .holds_keys = true};
  EXPECT_EQ(liveness.check(now + 44s, limits, full), Action::none);
  EXPECT_EQ(liveness.check(now + 44'500ms, limits, full), Action::drop_silent);
}

TEST_F(Pings, AHolderIsNotSilentWhileTheBrokerReadsNothing) {
  EXPECT_EQ(liveness.check(now + 50s, limits, {.is_read = false, .holds_keys = true}), Action::ping);
  EXPECT_EQ(liveness.check(now + 51s, limits, {.holds_keys = true}), Action::none);
}

TEST_F(Pings, AReaderOfOneEventASecondStaysThroughABacklog) {
  EXPECT_GT(read(backlog(2000), 1s), 50);
}

TEST_F(Pings, SoItDoesWhileItsSocketStaysFull) {
  EXPECT_GT(read(backlog(2000), 1s, {.full_since = now}), 50);
}

TEST_F(Pings, PongsThatNobodyAskedForDoNotHideThatAClientReadsNothing) {
  const Liveness::Socket full{.full_since = now};
  liveness.heard(now + 59s);
  liveness.ponged(now + 59s, limits);
  EXPECT_EQ(liveness.check(now + 59s, limits, full), Action::none);
  EXPECT_EQ(liveness.check(now + 61s, limits, full), Action::drop_stalled);
}

TEST_F(Pings, AQuickReaderGetsFew) {
  const int at_first = read(backlog(4000), 1ms);
  EXPECT_LT(10 * read(backlog(4000), 1ms), at_first);
}

TEST(ClosingHandshake, OnlyPongsForABacklogExtendTheWaitAndNotForEver) {
  const HttpLimits limits;
  const Liveness::Clock::time_point sent_at;
  Liveness liveness(sent_at);
  liveness.ponged(sent_at + 9s, limits);
  EXPECT_FALSE(liveness.is_close_overdue(sent_at + 10s, limits, sent_at));
  EXPECT_TRUE(liveness.is_close_overdue(sent_at + 11s, limits, sent_at)) << "no ping has asked for that pong";
  std::string frames;
  std::string buffer;
  for (int i = 0; i < 20; ++i) { append_frame(frames, FrameKind::text, Packing::none, std::string(9000, 'x')); }
  static_cast<void>(liveness.with_pings(frames, buffer));
  for (auto time = 9s; time < 70s; time += 9s) {
    EXPECT_EQ(liveness.is_close_overdue(sent_at + time, limits, sent_at), time > 60s);
    liveness.ponged(sent_at + time, limits);
  }
}

}  // namespace
}  // namespace weir::broker::http
