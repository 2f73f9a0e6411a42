// The core strand's turns: what /metrics says of the longest, and what each leaves to its end.
#include "broker/runtime/turn_times.hpp"

#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <string>

#include "broker/runtime/turn_end.hpp"

namespace weir::broker::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(TurnTimes, TheLongestCountsForAMinute) {
  TurnTimes times;
  const TurnTimes::Clock::time_point begin{seconds(1'000)};
  EXPECT_EQ(times.longest_us(begin), 0U);
  times.took(milliseconds(7), begin);
  times.took(milliseconds(3), begin + seconds(1));
  times.took(milliseconds(2), begin + seconds(30));
  EXPECT_EQ(times.longest_us(begin + seconds(59)), 7'000U);
  EXPECT_EQ(times.longest_us(begin + seconds(75)), 2'000U);
  EXPECT_EQ(times.longest_us(begin + seconds(500)), 0U);
}

TEST(TurnTimes, TheBusyShareIsThatOfTheLastMinute) {
  TurnTimes times;
  const TurnTimes::Clock::time_point begin{seconds(1'000)};
  EXPECT_EQ(times.busy_share(begin), 0);
  for (int second = 0; second < 125; ++second) { times.ran(milliseconds(750), begin + seconds(second)); }
  EXPECT_DOUBLE_EQ(times.busy_share(begin + seconds(125)), 0.75);
  EXPECT_DOUBLE_EQ(times.busy_share(begin + seconds(160)), 0.75 * 25 / 60);
  EXPECT_EQ(times.busy_share(begin + seconds(200)), 0);
  EXPECT_EQ(times.busy_us(), 125 * 750'000U);
}

TEST(TurnTimes, RunsWhatIsPostedAndLeavesOutTheWaiting) {
  TurnTimes times;
  boost::asio::io_context strand{1};
  int turns = 0;
  boost::asio::post(strand, [&] {
    ++turns;
    boost::asio::post(strand, [&turns] { ++turns; });
  });
  times.run(strand);
  EXPECT_EQ(turns, 2);
  EXPECT_TRUE(strand.stopped());
}

TEST(TurnEnd, AnswersLeaveBeforeMessagesWhenTheTurnIsOver) {
  TurnTimes times;
  TurnEnd end;
  const AfterTurn after_messages = end.for_messages();
  const AfterTurn after_answers = end.for_answers();
  boost::asio::io_context strand{1};
  std::string order;
  boost::asio::post(strand, [&] {
    after_messages([&] { order += " message"; });
    after_answers([&] {
      order += " answer";
      after_answers([&] { order += " another"; });
    });
    order += "first";
  });
  boost::asio::post(strand, [&] { order += " second"; });
  times.run(strand, [&end] { end.run(); });
  EXPECT_EQ(order, "first answer another message second");
}

}  // namespace
}  // namespace weir::broker::test
