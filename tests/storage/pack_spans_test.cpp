// Packs of version 2: spans, copied frames, and the ids that lie beside their events.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <random>

#include "storage/packs/id_digest.hpp"
#include "tests/storage/memory_pack.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage::packs {
namespace {

/// Random spans in the order of a pack, and the rows that they stand for.
class RandomSpans {
 public:
  explicit RandomSpans(std::uint64_t seed) : random_(seed) {
    for (int topic = 0; topic < 1'500; ++topic) {
      next_ = {.topic = keep("users/" + std::to_string(100'000 + topic)), .offset = Offset{below(1'000)}};
      for (std::uint64_t left = below(3); left > 0; --left) { add_loose(); }
      for (std::uint64_t left = topic % 500 == 7 ? 60 : below(2); left > 0; --left) { add_entry(topic % 500 == 7); }
    }
  }

  std::vector<EventSpan> spans;
  std::vector<Event> events;
  std::vector<Id> ids;
  std::vector<Id> loose_ids;

 private:
  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  std::string_view keep(std::string bytes) { return texts_.emplace_back(std::move(bytes)); }
  std::string text(std::size_t size_max) { return below(4) == 0 ? "" : data_for(below(50), 1, below(size_max)); }

  /// One text for all rows, or one for each.
  Texts column(std::uint32_t rows, const std::function<std::string()>& make, bool may_be_one) {
    if (may_be_one && below(2) == 0) { return {.bytes = keep(make())}; }
    const auto begin = static_cast<std::uint32_t>(below(9));
    std::string bytes;
    std::vector<std::uint32_t>& ends = ends_.emplace_back();
    while (ends.size() < rows) { ends.push_back(begin + static_cast<std::uint32_t>((bytes += make()).size())); }
    return {.bytes = keep(std::move(bytes)), .ends = ends, .begin = begin};
  }

  void step() {
    next_.offset = next_.offset + below(3);
    next_.position = next_.position + 1 + below(300);
    next_.time_ms += below(3);
    next_.log_index = next_.log_index + 1;
  }

  void add_loose() {
    step();
    loose_ids.push_back({.topic = next_.topic,
                         .id = keep(data_for(random_(), 3, 22)),
                         .log_index = next_.log_index,
                         .offset = Offset{next_.offset.value++},
                         .position = next_.position,
                         .time_ms = next_.time_ms,
                         .content_digest = keep(data_for(random_(), 2, 16))});
  }

  /// Up to three spans, which may share a frame.
  void add_entry(bool is_large) {
    step();
    const bool is_framed = below(2) == 0;
    const std::size_t first = spans.size();
    std::string bodies;
    for (std::uint64_t left = 1 + below(3); left > 0; --left) {
      EventSpan& span = add_span(static_cast<std::uint32_t>(1 + below(is_large ? 60 : 2)));
      span.is_framed = is_framed;
      if (is_framed) { bodies += std::exchange(span.body.bytes, {}); }
    }
    if (is_framed) { spans[first].frame = keep(compressor_.compress({.bytes = bodies, .column_ends = {}}).value()); }
  }

  EventSpan& add_span(std::uint32_t rows) {
    EventSpan span = next_;
    span.count = rows;
    span.entry_offset = span.offset;
    span.source = column(rows, [this] { return text(3); }, true);
    span.id = column(rows, [this] { return text(40); }, true);
    span.key = column(rows, [this] { return text(8); }, true);
    span.content_type = column(rows, [this] { return text(5); }, true);
    span.headers = column(rows, [this] { return encode_headers(std::vector<Header>(below(2), {"name", "v"})); }, true);
    span.body = column(rows, [this] { return text(400); }, false);
    span.request_number = random_();
    if (below(3) != 0) { span.content_digests = keep(data_for(random_(), 2, std::size_t{16} * rows)); }
    for (std::size_t row = 0; row < rows; ++row) { expect_row(span, row); }
    next_.offset = next_.offset + rows;
    next_.position = next_.position + rows;
    return spans.emplace_back(span);
  }

  void expect_row(const EventSpan& span, std::size_t row) {
    events.push_back({.topic = span.topic,
                      .offset = span.offset + row,
                      .position = span.position + row,
                      .time_ms = span.time_ms,
                      .entry_offset = span.entry_offset,
                      .source = span.source.at(row),
                      .id = span.id.at(row),
                      .key = span.key.at(row),
                      .content_type = span.content_type.at(row),
                      .headers = span.headers.at(row),
                      .body = span.body.at(row)});
    if (span.content_digests.empty()) { return; }
    ids.push_back({.topic = span.topic,
                   .source = span.source.at(row),
                   .id = span.id.at(row),
                   .log_index = span.log_index,
                   .offset = span.offset + row,
                   .position = span.position + row,
                   .time_ms = span.time_ms,
                   .request_number = span.request_number,
                   .content_digest = span.content_digests.substr(16 * row, 16)});
  }

  std::mt19937_64 random_;
  BlockCompressor compressor_{1};
  EventSpan next_;
  std::deque<std::string> texts_;
  std::deque<std::vector<std::uint32_t>> ends_;
};

template <class Row>
Rows<Row> all_rows_of(const SortedReader<Row>& section) {
  Rows<Row> all;
  for (std::size_t number = 0; number < section.block_count(); ++number) {
    const Rows<Row> block = section.block(number).value();
    all.rows.insert(all.rows.end(), block.rows.begin(), block.rows.end());
    all.blocks.push_back(block.blocks.front());
  }
  return all;
}

void expect_ids(const PackReader& pack, const RandomSpans& written) {
  std::array<Rows<Id>, 2> blocks;
  std::array<std::vector<Id>, 2> found;
  std::vector<raft::Bytes> held;
  const Rows<IdSlice> slices = all_rows_of(pack.id_directory().value());
  for (const IdSlice& slice : slices.rows) {
    const std::size_t section = slice.is_loose ? 1 : 0;
    if (slice.first_row == 0) { blocks[section] = pack.id_block(slice).value(); }
    held.push_back(blocks[section].blocks.front());
    const std::span<const Id> ids = ids_in(blocks[section].rows, slice).value();
    found[section].insert(found[section].end(), ids.begin(), ids.end());
  }
  EXPECT_TRUE(found[0] == written.ids);
  EXPECT_TRUE(found[1] == written.loose_ids);
}

TEST(SpanPack, RandomSpansAreReadBackAsEventsAndIdsWhicheverSlicesAreSkipped) {
  const std::uint64_t seed = test_seed();
  const RandomSpans written(seed);
  const std::string file = span_pack_of(written.spans, written.loose_ids);
  ASSERT_TRUE(open_and_check(file).has_value());
  const PackReader pack = open_pack(file).value();
  EXPECT_EQ(pack.trailer().id_count(), written.ids.size() + written.loose_ids.size());
  expect_ids(pack, written);

  const Rows<Slice> slices = all_rows_of(pack.directory().value());
  ASSERT_NE(slices.rows.front().block, slices.rows.back().block);
  std::mt19937_64 random(seed);
  for (const std::uint64_t one_in : {1U, 5U}) {
    EventRows block{raft::Bytes()};
    std::span<const Event> expected = written.events;
    for (const Slice& slice : slices.rows) {
      if (slice.first_row == 0) { block = pack.event_block(slice).value(); }
      ASSERT_LE(slice.count, expected.size());
      if (random() % one_in == 0) {
        ASSERT_TRUE(std::ranges::equal(events_in(block, slice).value(), expected.first(slice.count))) << slice.topic;
      }
      expected = expected.subspan(slice.count);
    }
    EXPECT_TRUE(expected.empty());
  }
}

TEST(SpanPack, FramesAreCopiedAsTheyAreAndTheDigestDoesNotDependOnCompression) {
  const RandomSpans written(test_seed());
  const std::string file = span_pack_of(written.spans, written.loose_ids);
  const std::string light = span_pack_of(written.spans, written.loose_ids, kLightZstdLevel);
  EXPECT_NE(light, file);
  for (const std::string& other : {light, rewritten(file, -3)}) {
    EXPECT_TRUE(open_and_check(other).has_value());
    EXPECT_EQ(open_pack(other)->trailer().content_digest(), open_pack(file)->trailer().content_digest());
  }
  std::size_t at = 0;
  for (const EventSpan& span : written.spans) { ASSERT_NE(at = file.find(span.frame, at), std::string::npos); }
}

TEST(SpanPack, SmallTopicsShareABlockButNotWithTheTailOfALargeOne) {
  const std::string text = data_for(1, 1, kEventBlockBytes);
  std::vector<Event> events;
  for (std::uint64_t at = 0; at < 3; ++at) {
    const std::string_view body = std::string_view(text).substr(at, kEventBlockBytes * 2 / 5);
    events.push_back({.topic = "busy", .offset = Offset{at}, .position = Position{at}, .body = body});
  }
  events.push_back({.topic = "rare", .position = Position{3}, .body = "one"});
  events.push_back({.topic = "seldom", .position = Position{4}, .body = "two"});
  std::vector<EventSpan> spans;
  spans.reserve(events.size());
  for (const Event& event : events) { spans.push_back(span_of(event, nullptr)); }

  const std::string file = span_pack_of(spans, {});
  ASSERT_TRUE(open_and_check(file).has_value());
  const Rows<Slice> slices = all_rows_of(open_pack(file)->directory().value());
  ASSERT_EQ(slices.rows.size(), 4U);
  EXPECT_EQ(slices.rows[2].topic, "rare");
  EXPECT_LT(slices.rows[2].block.raw_size, 100U);
  EXPECT_EQ(slices.rows[3].block, slices.rows[2].block);
}

TEST(SpanPack, ABodyThatRepeatsTakesNoRoomInItsBlock) {
  const std::string bodies(3'000, 'x');
  const std::array<std::uint32_t, 3> ends{1'000, 2'000, 3'000};
  const EventSpan span{.topic = "a", .count = 3, .position = Position{1}, .body = {.bytes = bodies, .ends = ends}};
  const std::string file = span_pack_of({span}, {});
  const PackReader pack = open_pack(file).value();
  const Rows<Slice> slices = all_rows_of(pack.directory().value());
  EXPECT_LT(slices.rows.at(0).block.raw_size, 1'100U);
  const Rows<Event> events = pack.events(slices.rows.at(0)).value();
  ASSERT_EQ(events.rows.size(), 3U);
  for (const Event& event : events.rows) { EXPECT_EQ(event.body, bodies.substr(0, 1'000)); }
}

TEST(SpanPack, AnEvictedFileKeepsTheIdsAndReadsFetchedEventsWithThem) {
  const RandomSpans written(test_seed());
  const std::string whole = span_pack_of(written.spans, written.loose_ids);
  const std::uint64_t body_bytes = open_pack(whole)->trailer().section(SectionKind::events).end;
  const std::string file = evicted_file(whole.substr(body_bytes), "key", body_bytes);
  ASSERT_TRUE(open_and_check(file).has_value());
  const PackReader pack = open_pack(file).value();
  expect_ids(pack, written);
  const Rows<Slice> slices = pack.directory().value().block(0).value();
  const Slice& slice = slices.rows.front();
  EventRows block(pack.decompress_events(slice, std::string_view(whole).substr(0, slice.block.stored_size)).value(),
                  slice.id_block.raw_size);
  const std::span<const Event> events = block.read_all().value();
  EXPECT_TRUE(std::ranges::equal(events, std::span(written.events).first(events.size())));
}

TEST(SpanPack, TheTextOfARememberedIdIsStoredOnce) {
  const std::string file = sample_span_pack();
  const PackReader pack = open_pack(file).value();
  const Rows<Slice> slices = pack.directory().value().block(0).value();
  const EventRows block = pack.event_block(slices.rows.front()).value();
  const std::string_view raw = block.block().view();
  EXPECT_EQ(raw.find("id-1"), raw.rfind("id-1"));
  EXPECT_GE(raw.find("id-1"), slices.rows.front().block.raw_size);
  EXPECT_EQ(pack.trailer().section(SectionKind::ids).row_count, 0U);
}

TEST(SpanPack, AnyFlippedBitIsNoticedByTheCheckAndByTheScrub) {
  std::string file = sample_span_pack();
  for (std::size_t bit = 0; bit < file.size() * 8; ++bit) {
    const auto flip = [&] { file[bit / 8] = static_cast<char>(file[bit / 8] ^ (1 << (bit % 8))); };
    flip();
    ASSERT_FALSE(check_pack(reading(file), file.size(), sample_pack_name().number).has_value()) << bit;
    ASSERT_FALSE(check_checksums(reading(file), file.size(), sample_pack_name().number).has_value()) << bit;
    flip();
  }
}

TEST(SpanPack, AFrameThatIsNotWhatTheEntrySaysIsDamageAlthoughAllChecksumsHold) {
  BlockCompressor compressor(1);
  const auto frame_of = [&compressor](std::string bodies) {
    return compressor.compress({.bytes = std::move(bodies), .column_ends = {}}).value();
  };
  // A header that announces a terabyte, and an empty last block.
  const std::string huge("\x28\xb5\x2f\xfd\xe0\0\0\0\0\0\x01\0\0\x01\0\0", 16);
  for (const std::string& frame : {frame_of("short"), frame_of(std::string(1'000'000, 'x')), huge, std::string("?")}) {
    const std::string file = sample_span_pack(frame);
    const std::uint64_t number = sample_pack_name().number;
    const PackBytes bytes(raft::Bytes(nullptr, file));
    EXPECT_TRUE(CheckedPack::of(number, bytes, CopiedFrames::trust).has_value());
    EXPECT_EQ(CheckedPack::of(number, bytes).error().code, Errc::damaged);
    EXPECT_EQ(check_checksums(reading(file), file.size(), number).error().code, Errc::damaged);
  }
}

TEST(SpanPack, AWrongDigestOrAMissingBlockOfIdsIsDamage) {
  const std::string file = sample_span_pack();
  for (std::size_t number = 0; number < std::to_underlying(SectionKind::id_directory); ++number) {
    Trailer trailer = open_pack(file)->trailer();
    ++trailer.sections[number].digest;
    const std::string changed = with_trailer(file.substr(0, trailer.sections.back().end), encode_trailer(trailer));
    EXPECT_EQ(open_and_check(changed).error().code, Errc::damaged) << number;
  }
  const std::string without_ids = with_changed_slices(file, [](Slice& slice) { slice.id_block = {}; });
  EXPECT_EQ(open_and_check(without_ids).error().code, Errc::damaged);
}

TEST(IdDigest, IsSha256OfTheWholeTopicTheSourceAndTheId) {
  const IdDigest digest = id_digest("t$3", "s", "id");
  EXPECT_EQ(std::string_view(digest.data(), digest.size()),
            std::string_view("\x5d\xb3\xaa\x72\xea\x95\xac\x8b\x20\x81\x28\xaf\x21\x06\x01\x1a", digest.size()));
  EXPECT_NE(digest, id_digest("t", "", "sid"));
}

}  // namespace
}  // namespace weir::storage::packs
