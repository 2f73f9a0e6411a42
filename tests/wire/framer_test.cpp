// PUBLISH entries whose bodies are in frames (wire/framer.hpp).
#include "wire/framer.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <random>
#include <string>
#include <vector>

#include "tests/wire/samples.hpp"
#include "wire/entry_limits.hpp"
#include "wire/publish_columns.hpp"

namespace weir::wire::test {
namespace {

void add_span(Request& request, const std::string& name, std::size_t count, std::size_t body_bytes) {
  for (std::size_t i = 0; i < count; ++i) {
    const std::string number = std::to_string(request.events.size());
    request.events.push_back({.topic = name, .id = number, .body = number + std::string(body_bytes, 'x')});
  }
}

/// "first-end" of each frame.
std::string frames_text(const PublishView& entry) {
  std::string text;
  for (std::uint32_t number = 0; number < entry.columns().frame_count(); ++number) {
    const BodyFrame each = entry.columns().body.frame(number);
    text += (text.empty() ? "" : " ") + std::to_string(each.first) + "-" + std::to_string(each.end);
  }
  return text;
}

/// Two events of one topic, "ab" and "c", in a frame of one uncompressed block.
RawEntry raw_with_frame(const std::string& frame_hex = "28b52ffd2003190000616263") {
  const std::string bytes = from_hex(frame_hex);
  RawEntry raw;
  raw.numbers = {{request_end, {2}},
                 {body_end, {2, 3}},
                 {frame_first_event, {0}},
                 {frame_end_event, {2}},
                 {frame_end, {static_cast<std::uint32_t>(bytes.size())}}};
  raw.blobs = {{body, ""}, {frame_bytes, bytes}};
  raw.names = {{topics, {"orders"}}};
  return raw;
}

TEST(Framer, FramesLongSpansOfOneTopicButNoEnvelopes) {
  Request request;
  add_span(request, "a", 10, 1000);
  add_span(request, "b", 7, 1000);
  add_span(request, "$scheduled", 10, 1000);
  add_span(request, "a", 1, kBodyFrameBytesMin);
  const PublishView plain = viewed(built(request));
  const PublishView entry = in_frames(plain, kBodyFrameBytesMin);
  EXPECT_EQ(frames_text(entry), "0-10 27-28");
  EXPECT_LT(entry.bytes().size(), plain.bytes().size() - 16'000);
  EXPECT_GE(entry.plain_bytes(), plain.bytes().size());
  EXPECT_EQ(copy_of(entry), std::vector{request});
}

TEST(Framer, LeavesARequestWithoutSuchSpansAsItIs) {
  Request request;
  for (int i = 0; i < 20; ++i) { add_span(request, i % 2 == 0 ? "a" : "b", 1, 1000); }
  const PublishView plain = viewed(built(request));
  EXPECT_EQ(in_frames(plain, kBodyFrameBytesMin).bytes().data(), plain.bytes().data());
}

TEST(Framer, DividesALongSpan) {
  Request request;
  add_span(request, "a", 500, 1000);
  add_span(request, "b", std::size_t{2} * kBodyFrameEventsMax, 4);
  const PublishView entry = Framer().framed(viewed(built(request)));
  const BodyColumn& column = entry.columns().body;
  EXPECT_EQ(column.framed_bytes(), column.plain_bytes());
  for (std::uint32_t number = 0; number < column.frame_count(); ++number) {
    EXPECT_LE(column.frame(number).plain_bytes, kBodyFrameBytesMax);
    EXPECT_LE(column.frame(number).end - column.frame(number).first, kBodyFrameEventsMax);
  }
  EXPECT_EQ(copy_of(entry), std::vector{request});
}

TEST(Framer, LeavesARequestThatItsDigestsWouldMakeTooLarge) {
  Request request;
  add_span(request, "a", 12'000, (kEntryBytesMax / 12'000) - 24);
  EXPECT_FALSE(in_frames(viewed(built(request)), kBodyFrameBytesMin).has_frames());
}

TEST(FramedEntry, DecompressesOnlyTheFrameWhoseBodyIsRead) {
  Request request;
  add_span(request, "a", 3, 100);
  add_span(request, "b", 1, 1);
  add_span(request, "c", 3, 100);
  const PublishView plain = viewed(built(request));
  const PublishView entry = in_frames(plain, 100);
  for (std::uint32_t ordinal = 0; ordinal < entry.event_count(); ++ordinal) {
    EXPECT_EQ(entry.body_size(ordinal), plain.body_size(ordinal));
    EXPECT_EQ(normal_content_digest(entry, ordinal), normal_content_digest(plain.event(ordinal)));
  }
  EXPECT_EQ(entry.body(3), "3x");
  EXPECT_FALSE(entry.is_decompressed(0) || entry.is_decompressed(1));
  EXPECT_EQ(entry.bodies(5, 2), plain.bodies(5, 2));
  EXPECT_TRUE(!entry.is_decompressed(0) && entry.is_decompressed(1));
}

TEST(FramedEntry, ReadsLikeThePlainOneHoweverItIsMergedCutOrChanged) {
  std::mt19937_64 random(seed());
  for (int round = 0; round < 200; ++round) {
    std::vector<PublishView> plain;
    std::vector<PublishView> mixed;
    for (auto left = 1 + (random() % 4); left > 0; --left) {
      plain.push_back(viewed(built(random_request(random))));
      mixed.push_back(random() % 3 == 0 ? plain.back() : in_frames(plain.back(), 1 + (random() % 30)));
    }
    const PublishView expected = viewed(merge(plain, 7));
    const PublishView entry = PublishView::verify_framed(merge(mixed, 7)).value();
    for (std::uint32_t ordinal = 0; ordinal < entry.event_count(); ++ordinal) {
      ASSERT_EQ(normal_content_digest(entry, ordinal), normal_content_digest(expected.event(ordinal)));
    }
    ASSERT_EQ(copy_of(entry), copy_of(expected));
    const auto first = static_cast<std::uint32_t>(random() % entry.event_count());
    const auto count = static_cast<std::uint32_t>(1 + (random() % (entry.event_count() - first)));
    ASSERT_EQ(excerpt(entry, first, count, 7), excerpt(expected, first, count, 7));
    const std::vector<std::string_view> others(entry.event_count(), "other");
    ASSERT_EQ(copy_of(PublishView::verify_framed(with_topics(entry, others)).value()),
              copy_of(viewed(with_topics(expected, others))));
  }
}

TEST(FramedEntry, IsRefusedFromClients) {
  EXPECT_EQ(PublishView::verify_framed(raw_with_frame().build()).value().body(1), "c");
  EXPECT_FALSE(PublishView::verify(raw_with_frame().build()));
  RawEntry with_digest = honest_entry();
  with_digest.numbers[digest_end] = {16, 16, 16};
  with_digest.blobs[digest_bytes] = std::string(16, 'd');
  EXPECT_TRUE(PublishView::verify_framed(with_digest.build()));
  EXPECT_FALSE(PublishView::verify(with_digest.build()));
}

TEST(FramedEntry, WhoseColumnsDoNotFitTogetherIsRefused) {
  const std::vector<std::function<void(RawEntry&)>> lies{
      [](RawEntry& raw) { raw.erase(frame_first_event); },
      [](RawEntry& raw) { raw.erase(frame_end_event); },
      [](RawEntry& raw) { raw.erase(frame_end); },
      [](RawEntry& raw) { raw.erase(frame_bytes); },
      [](RawEntry& raw) { raw.numbers[frame_first_event] = {2}; },
      [](RawEntry& raw) { raw.numbers[frame_end_event] = {3}; },
      [](RawEntry& raw) { raw.numbers[frame_end_event] = {1}; },
      [](RawEntry& raw) { raw.blobs[body] = "c"; },
      [](RawEntry& raw) { raw.numbers[body_end] = {2, static_cast<std::uint32_t>(kMergedBytesMax + 1)}; },
      [](RawEntry& raw) {
        raw.numbers[frame_first_event] = {0, 0};
        raw.numbers[frame_end_event] = {1, 2};
        raw.numbers[frame_end] = {6, 12};
      },
      [](RawEntry& raw) {
        raw.numbers[digest_end] = {8, 16};
        raw.blobs[digest_bytes] = std::string(16, 'd');
      }};
  for (std::size_t number = 0; number < lies.size(); ++number) {
    RawEntry raw = raw_with_frame();
    lies[number](raw);
    EXPECT_FALSE(PublishView::verify_framed(raw.build())) << number;
  }
}

TEST(FramedEntry, AFrameOfAnotherSizeThanItsBodiesGivesNone) {
  for (const char* const hex : {"28b52ffd20021100006162",                  // two bytes
                                "28b52ffd200421000061626364",              // four
                                "28b52ffde00000000000010000190000616263",  // it claims 2^40
                                "28b52ffd005803001061",                    // 128 KiB of one byte, and no claim
                                "00"}) {
    const PublishView entry = PublishView::verify_framed(raw_with_frame(hex).build()).value();
    EXPECT_FALSE(entry.decompress(0)) << hex;
    EXPECT_FALSE(entry.is_decompressed(0)) << hex;
  }
}

}  // namespace
}  // namespace weir::wire::test
