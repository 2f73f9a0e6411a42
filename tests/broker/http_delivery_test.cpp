// What many readers share while they follow the log: the frames that they get.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/websocket/event_frames.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/http/websocket/ws_frame.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::http {
namespace {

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
  std::string small;
  append_event_frames(small, 1, events);
  EXPECT_LT(small.size(), kLarge);
  events.push_back({.entry = entry, .ordinal = 2, .body_bytes = kLarge, .offset = Offset{2}, .position = Position{3}});
  std::string all;
  append_event_frames(all, 1, events);
  EXPECT_GT(all.size(), kLarge);
}

TEST(BinaryFrames, HaveNoEventOfTheEntryThatIsNotDelivered) {
  const auto entry = std::make_shared<const wire::PublishView>(
      test::view_of({.events = {{.body = "first"}, {.body = "secret"}, {.body = "third"}}}));
  const std::vector<ReadEvent> events{
      {.entry = entry, .ordinal = 0, .body_bytes = 5, .offset = Offset{0}, .position = Position{1}},
      {.entry = entry, .ordinal = 2, .body_bytes = 5, .offset = Offset{2}, .position = Position{3}},
  };
  std::string frames;
  append_event_frames(frames, 1, events);
  EXPECT_TRUE(frames.contains("first") && frames.contains("third"));
  EXPECT_FALSE(frames.contains("secret"));
}

TEST(BinaryFrames, OfACompressedEntryAreThoseOfThePlainOne) {
  const auto sent = [](const test::Request& request) {
    const auto entry = std::make_shared<const wire::PublishView>(test::view_of(request));
    const std::vector<ReadEvent> events{
        {.entry = entry, .ordinal = 0, .body_bytes = 5, .offset = Offset{0}, .position = Position{1}},
        {.entry = entry, .ordinal = 1, .body_bytes = 6, .offset = Offset{1}, .position = Position{2}},
    };
    std::string frames;
    append_event_frames(frames, 1, events);
    return frames;
  };
  const std::vector<test::Event> events{{.id = "a", .body = "first"}, {.id = "b", .body = "second"}};
  EXPECT_EQ(sent({.events = events, .is_framed = true}), sent({.events = events}));
}

}  // namespace
}  // namespace weir::broker::http
