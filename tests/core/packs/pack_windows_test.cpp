// Windows of packed events: what they hold, and how they are built ahead of a reader (docs/design/packs.md#reading).
#include "broker/core/history/read/pack_windows.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <random>
#include <string>

#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

TEST(PackedWindow, HasEveryFieldAsTheLogHadIt) {
  const std::array<std::string, 6> texts{"", "a", "b", "ab", std::string(100, 'c'), std::string(250, 'd')};
  std::mt19937 random(1);
  const auto any = [&]() -> std::string_view { return texts[random() % texts.size()]; };
  PackedNode one;
  for (int request = 0; request < 4; ++request) {
    wire::PublishBuilder builder;
    for (int i = 0; i < 500; ++i) {
      const std::string topic = random() % 50 == 0 ? "rare" : "t/" + std::to_string(random() % 12);
      const std::string id = request == 0 ? "" : std::to_string((request * 1'000) + i);
      wire::EventView event{
          .topic = topic, .id = id, .source = any(), .key = any(), .content_type = any(), .body = any()};
      for (auto left = random() % 3; left > 0; --left) { event.headers.push_back({left == 1 ? "x" : "y", any()}); }
      builder.add(event);
    }
    one.write(wire::PublishView::verify(builder.finish().value()).value());
  }
  const auto read_all = [&one] { return std::array{one.read({"**"}), one.read({"rare"}), one.read({"t/7", "t/1"})}; };
  const auto from_log = read_all();
  ASSERT_THAT(from_log[0], testing::SizeIs(2'000));
  one.pack_all();
  EXPECT_TRUE(read_all() == from_log);
}

class WindowsAhead : public testing::Test {
 protected:
  /// About 16 blocks of one topic.
  WindowsAhead() {
    for (int first = 0; first < 4'000; first += 500) {
      Request request;
      for (int i = first; i < first + 500; ++i) {
        request.events.push_back({.body = std::to_string(i) + std::string(1'000, 'x')});
      }
      one.publish(request);
    }
    one.pack_all();
  }
  PackedEvents read(PackWindows& windows, Position from, std::size_t count) const {
    const PackQuery query{.selector = selector, .from = from, .limits = {.events_max = count, .bytes_max = SIZE_MAX}};
    PackedEvents found = windows.read(one.shelf(), query).value();
    EXPECT_THAT(found.events, testing::SizeIs(count));
    EXPECT_EQ(found.passed, from + count);
    for (const ReadEvent& event : found.events) {
      EXPECT_TRUE(event.view().body.starts_with(std::to_string(event.offset.value) + "x"));
    }
    return found;
  }
  /// False if it does not end.
  [[nodiscard]] bool finish(PackWindows& windows, LookAhead look) const {
    for (int step = 0; step < 1'000; ++step) {
      if (windows.build_ahead(one.shelf(), look)) { return true; }
    }
    return false;
  }

  static constexpr std::size_t kLargeCache = std::size_t{64} << 20U;
  PackedNode one;
  const Selector selector = test::selector_of({"t"});
};

TEST_F(WindowsAhead, SpareTheNextReadsAllDecompressionAndGoLittleFurther) {
  PackWindows windows(kLargeCache);
  EXPECT_LE(read(windows, {}, 100).fetched_bytes, std::size_t{256} << 10U) << "a read alone takes one block";
  ASSERT_TRUE(finish(windows, {.selector = selector, .from = Position{100}, .events = 1'500}));
  EXPECT_EQ(read(windows, Position{100}, 1'500).fetched_bytes, 0U);
  EXPECT_GT(read(windows, Position{1'600}, 600).fetched_bytes, 0U);
}

TEST_F(WindowsAhead, AreTakenOverByAReadThatNeedsThem) {
  PackWindows windows(kLargeCache);
  LookAhead look{.selector = selector, .from = {}, .events = 2'000};
  for (int step = 0; step < 3; ++step) { ASSERT_FALSE(windows.build_ahead(one.shelf(), look)); }
  read(windows, {}, 10);
  ASSERT_TRUE(finish(windows, look));
  EXPECT_EQ(read(windows, Position{10}, 1'990).fetched_bytes, 0U);
}

TEST_F(WindowsAhead, EndBeforeTheyPushEachOtherOutOfTheCache) {
  PackWindows windows(std::size_t{3} << 20U);
  ASSERT_TRUE(finish(windows, {.selector = selector, .from = {}, .events = 4'000}));
  EXPECT_EQ(read(windows, {}, 1'000).fetched_bytes, 0U);
  PackWindows tiny(1);
  EXPECT_TRUE(finish(tiny, {.selector = selector, .from = {}, .events = 4'000}));
}

TEST(PackedWindow, ReadersOfSmallTopicsShareTheirBlock) {
  PackedNode one;
  one.publish(to_topics_of_their_own(500, "user"));
  one.pack_all();
  const auto fetched_bytes = [&one](PackWindows& windows, const std::string& topic) {
    const PackedEvents found =
        windows.read(one.shelf(), {.selector = selector_of({topic}), .from = {}, .limits = {}}).value();
    EXPECT_THAT(found.events, testing::SizeIs(1));
    return found.fetched_bytes;
  };
  PackWindows roomy(std::size_t{64} << 20U);
  EXPECT_GT(fetched_bytes(roomy, "user/1"), 0U);
  EXPECT_GT(fetched_bytes(roomy, "user/2"), 0U) << "a lone reader leaves no block in the cache";
  EXPECT_EQ(fetched_bytes(roomy, "user/3"), 0U);
  EXPECT_EQ(fetched_bytes(roomy, "user/4"), 0U);
  PackWindows full(1);
  EXPECT_GT(fetched_bytes(full, "user/1"), 0U);
  EXPECT_GT(fetched_bytes(full, "user/2"), 0U);
  EXPECT_GT(fetched_bytes(full, "user/3"), 0U) << "blocks count against the same bound";
}

}  // namespace
}  // namespace weir::broker::test
