// What many readers share while they follow the log: the rounds in which they are served, and the frames they get.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/websocket/event_frames.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/http/websocket/ws_frame.hpp"
#include "broker/service/thread/delivery_rounds.hpp"
#include "broker/service/thread/tail.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::http {
namespace {

using testing::ElementsAre;

class Rounds : public testing::Test {
 protected:
  using Clock = DeliveryRounds::Clock;
  void ask(int number, Clock::time_point last) {
    rounds->ask(last, [this, number] { served.push_back(number); });
  }
  boost::asio::io_context net{1};
  std::shared_ptr<DeliveryRounds> rounds = std::make_shared<DeliveryRounds>(net.get_executor());
  std::vector<int> served;
};

TEST_F(Rounds, FewReadersGetEachEventAtOnce) {
  for (int event = 1; event <= 3; ++event) {
    rounds->served(5);
    ask(event, Clock::now());
  }
  EXPECT_THAT(served, ElementsAre(1, 2, 3));
}

TEST_F(Rounds, ManyReadersWaitForTheNextRoundButNoneThatHadNothingForAWhile) {
  const auto began = Clock::now();
  rounds->served(1000);
  ask(1, Clock::now());
  ask(2, Clock::now());
  const bool was_held_up = Clock::now() - began > DeliveryRounds::kPauseMax / 2;
  ask(3, Clock::now() - DeliveryRounds::kPauseMax);
  if (!was_held_up) { EXPECT_THAT(served, ElementsAre(3)); }
  net.run_for(std::chrono::seconds(20));
  EXPECT_THAT(served, testing::UnorderedElementsAre(1, 2, 3));
}

TEST_F(Rounds, OneThatTakesLongLetsOtherWorkPass) {
  const auto began = Clock::now();
  rounds->served(1000);
  rounds->ask(Clock::now(), [this] {
    boost::asio::post(net, [this] { served.push_back(100); });  // a health check
    const auto begins = Clock::now();
    while (Clock::now() < begins + std::chrono::milliseconds(2)) {}
    served.push_back(1);
  });
  ask(2, Clock::now());
  if (Clock::now() - began > DeliveryRounds::kPauseMax / 2) { GTEST_SKIP() << "the round was over before it was full"; }
  net.run_for(std::chrono::seconds(20));
  EXPECT_THAT(served, ElementsAre(1, 100, 2));
}

// A WebSocket needs a turn of the thread for each message that it reads.
TEST_F(Rounds, APublisherGetsManyTurnsForEachOfTheirsHoweverManyAreUnfinished) {
  constexpr int kRounds = 4;
  constexpr int kTurnsOfRound = 20;
  int turns = 0;
  int messages_since_turn = 0;
  int most_messages = 0;  // a busy machine may cut some pauses short, but not all of them
  for (int round = 0; round < kRounds; ++round) {
    rounds->in_turns([&, left = kTurnsOfRound]() mutable {
      const auto begins = Clock::now();
      while (Clock::now() < begins + std::chrono::milliseconds(1)) {}
      ++turns;
      most_messages = std::max(most_messages, std::exchange(messages_since_turn, 0));
      return --left == 0;
    });
  }
  std::function<void()> read = [&] {
    ++messages_since_turn;
    if (turns < kRounds * kTurnsOfRound) {
      boost::asio::post(net, [&read] { read(); });
    }
  };
  read();
  net.run_for(std::chrono::seconds(20));
  EXPECT_EQ(turns, kRounds * kTurnsOfRound);
  EXPECT_GT(most_messages, 4);
}

TEST_F(Rounds, UnfinishedOnesTakeTurnsAndEndWithTheirThread) {
  auto other = std::make_unique<boost::asio::io_context>(1);
  auto own = std::make_shared<DeliveryRounds>(other->get_executor());
  const auto reader = std::make_shared<int>();
  for (const int number : {1, 2}) {
    own->in_turns([this, number, reader, own] {
      if (served.empty() || served.back() != number) { served.push_back(number); }
      return false;
    });
  }
  while (served.size() < 5) { ASSERT_EQ(other->run_one(), 1U); }
  EXPECT_THAT(served, ElementsAre(1, 2, 1, 2, 1));
  own.reset();
  other.reset();
  EXPECT_EQ(reader.use_count(), 1);
}

TEST(SharedReads, ReadersWithNearlyTheSameCreditAskForTheSame) {
  constexpr std::uint64_t kMost = 1'000;
  EXPECT_EQ(shared_count(kMost, 600), shared_count(kMost, 999));
  EXPECT_EQ(shared_count(kMost, kMost), kMost);
  EXPECT_EQ(shared_count(kMost, 1'024), kMost);
  for (const std::uint64_t credit : {1U, 2U, 3U, 100U, 999U}) {
    EXPECT_GE(shared_count(kMost, credit), 1U);
    EXPECT_LE(shared_count(kMost, credit), credit);
  }
}

TEST(WsFrames, TheHeaderFitsWhateverSizeWasExpected) {
  for (const std::size_t size : {0U, 125U, 126U, 65'535U, 65'536U}) {
    const std::string payload(size, 'x');
    std::string whole = "before";
    append_frame(whole, FrameKind::text, Packing::none, payload);
    for (const std::size_t expected : {0U, 1'000U, 100'000U}) {
      std::string written = "before";
      append_frame(written, FrameKind::text, expected, [&](std::string& out) { out += payload; });
      EXPECT_EQ(written, whole) << size << " bytes, expected " << expected;
    }
  }
  EXPECT_EQ(frame_header(FrameKind::text, Packing::deflate, 126), std::string("\xc1\x7e\x00\x7e", 4));
  EXPECT_EQ(frame_header(FrameKind::binary, Packing::none, 65'536),
            std::string("\x82\x7f\x00\x00\x00\x00\x00\x01\x00\x00", 10));
}

constexpr std::size_t kBudget = std::size_t{1} << 30U;

TEST(EventFrames, AreEncodedOnceForAllWhoGetTheSameEvents) {
  const auto entry = std::make_shared<const wire::PublishView>(
      test::view_of({.events = {{.topic = "t", .body = "one"}, {.topic = "t", .body = "two"}}}));
  const std::vector<ReadEvent> both{
      {.entry = entry, .ordinal = 0, .offset = Offset{0}, .position = Position{1}},
      {.entry = entry, .ordinal = 1, .offset = Offset{1}, .position = Position{2}},
  };
  MemoryBudget budget(kBudget);
  EventTexts texts(budget);
  EventFrames frames(texts, budget);
  const EventShape shape{.epoch = "e1", .data = DataForm::natural, .cursor = ShowCursor::yes};
  const void* const encoded = frames.of(1, both, shape).data();
  EXPECT_THAT(std::string(frames.of(2, both, shape)), testing::HasSubstr(R"("sid":2,"topic":"t","offset":1)"));
  const std::string one(frames.of(1, std::span(both).first(1), shape));
  EXPECT_THAT(one, testing::Not(testing::HasSubstr(R"("offset":1)"))) << "a reader that is further on gets less";
  const std::string_view again = frames.of(1, both, shape);
  EXPECT_EQ(again.data(), encoded);
  EXPECT_TRUE(again.starts_with(one)) << again;
}

TEST(EventFrames, HoldNoEntryAndAreCounted) {
  constexpr std::size_t kBody = 100'000;
  auto entry = std::make_shared<const wire::PublishView>(
      test::view_of({.events = {{.topic = "t", .body = std::string(kBody, 'x')}}}));
  const std::weak_ptr<const wire::PublishView> watched = entry;
  std::vector<ReadEvent> events{{.entry = std::move(entry), .offset = Offset{0}, .position = Position{1}}};
  MemoryBudget budget(kBudget);
  EventTexts texts(budget);
  EventFrames frames(texts, budget);
  const EventShape shape{.epoch = "e1", .data = DataForm::natural, .cursor = ShowCursor::yes};
  EXPECT_GT(frames.of(1, events, shape).size(), kBody);
  events.clear();
  EXPECT_TRUE(watched.expired()) << "an entry may be far larger than the event that readers get of it";
  EXPECT_GE(budget.held(), 2 * kBody) << "a text, and a frame";
  frames.forget();
  texts.forget();
  EXPECT_EQ(budget.held(), 0U);
}

TEST(BinaryFrames, ALargeEventIsNotSentToAReaderOfTheSmallOnesBesideIt) {
  constexpr std::size_t kLarge = 100'000;
  const auto entry =
      std::make_shared<const wire::PublishView>(test::view_of({.events = {
                                                                   {.topic = "t", .body = "1"},
                                                                   {.topic = "t", .body = "2"},
                                                                   {.topic = "t", .body = std::string(kLarge, 'x')},
                                                               }}));
  std::vector<ReadEvent> events{
      {.entry = entry, .ordinal = 0, .body_bytes = 1, .offset = Offset{0}, .position = Position{1}},
      {.entry = entry, .ordinal = 1, .body_bytes = 1, .offset = Offset{1}, .position = Position{2}},
  };
  ReadPlan plan = websocket_plan({});
  plan.selector = parse_selector({"t"}).value();
  std::string small;
  append_event_frames(small, 1, events, plan);
  EXPECT_LT(small.size(), kLarge);
  events.push_back({.entry = entry, .ordinal = 2, .body_bytes = kLarge, .offset = Offset{2}, .position = Position{3}});
  std::string all;
  append_event_frames(all, 1, events, plan);
  EXPECT_GT(all.size(), kLarge);
}

}  // namespace
}  // namespace weir::broker::http
