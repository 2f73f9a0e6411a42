// The file format of packs: what is written is read back, and nothing else is ever returned.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <sstream>

#include "storage/row_format.hpp"
#include "tests/storage/memory_pack.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage::packs {
namespace {

/// Random rows in the order of a pack: a few large topics, thousands of small ones, holes, and empty fields.
class RandomRows {
 public:
  explicit RandomRows(std::uint64_t seed) : random_(seed) {
    for (int topic = 0; topic < 3'000; ++topic) {
      add_topic(keep("users/" + std::to_string(100'000 + topic)), topic % 1'000 == 7 ? 2'500 : 1 + below(2));
    }
    // One id that returns so often that it fills several blocks.
    for (std::uint64_t i = 0; i < 3'000; ++i) {
      ids.push_back({.topic = "locks",
                     .id = "leader",
                     .kind = i % 2 == 0 ? IdKind::claim : IdKind::release,
                     .log_index = raft::Index{i},
                     .detail = text(40)});
    }
    std::ranges::stable_sort(ids, {}, [](const Id& id) { return sort_key(id); });
  }

  std::vector<Event> events;
  std::vector<Id> ids;

 private:
  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  std::string_view keep(std::string bytes) { return texts_.emplace_back(std::move(bytes)); }
  std::string_view text(std::size_t size_max) {
    return below(3) == 0 ? std::string_view() : keep(data_for(below(5), 1, below(size_max)));
  }
  void add_topic(std::string_view topic, std::uint64_t count) {
    Event event{.topic = topic,
                .offset = Offset{below(kNumberLimit / 2)},
                .position = Position{below(1'000)},
                .time_ms = below(kNumberLimit)};
    for (std::uint64_t i = 0; i < count; ++i) {
      event.offset = event.offset + (below(20) == 0 ? 1 + below(1'000) : 1);
      event.position = event.position + 1 + below(300);
      event.time_ms += below(3);
      event.source = text(3);
      event.id = text(20);
      event.key = text(8);
      event.content_type = below(10) == 0 ? "text/plain" : "application/json";
      event.headers = keep(encode_headers(std::vector<Header>(below(3), {"name", text(6)})));
      event.body = text(below(3'000) == 0 ? 2 * kEventBlockBytes : 400);
      events.push_back(event);
      if (event.id.empty()) { continue; }
      ids.push_back({.topic = topic,
                     .source = event.source,
                     .id = event.id,
                     .log_index = raft::Index{below(900)},
                     .offset = event.offset,
                     .position = event.position,
                     .time_ms = event.time_ms,
                     .request_number = random_(),
                     .content_digest = keep(data_for(i, 2, 16))});
    }
  }

  std::mt19937_64 random_;
  std::deque<std::string> texts_;
};

std::vector<Event> events_of(const std::vector<Event>& events, std::string_view topic) {
  const auto own = std::ranges::equal_range(events, topic, {}, &Event::topic);
  return {own.begin(), own.end()};
}

Errc error_of(std::string_view file) {
  const auto checked = open_and_check(file);
  return checked ? Errc{} : checked.error().code;
}

TEST(Pack, RandomRowsAreReadBackInOrder) {
  const RandomRows rows(test_seed());
  const std::string file = pack_of(rows.events, rows.ids);
  const PackReader pack = open_pack(file).value();
  EXPECT_EQ(pack.trailer().name, sample_pack_name());
  ASSERT_EQ(error_of(file), Errc{});

  const auto directory = pack.directory().value();
  ASSERT_GT(directory.block_count(), 1U);
  auto expected = rows.events.begin();
  EventRows block{raft::Bytes()};
  std::span<const Event> block_rows;
  for (std::size_t number = 0; number < directory.block_count(); ++number) {
    const auto slices = directory.block(number).value();
    for (const Slice& slice : slices.rows) {
      if (slice.first_row == 0) {
        block = pack.event_block(slice).value();
        block_rows = block.read_all().value();
      }
      ASSERT_TRUE(slice.block.raw_size <= kEventBlockBytes || block_rows.size() == 1);
      const auto events = events_in(block_rows, slice).value();
      for (const Event& event : events) {
        ASSERT_TRUE(expected != rows.events.end() && event == *expected);
        ++expected;
      }
    }
  }
  EXPECT_TRUE(expected == rows.events.end());

  const auto ids = pack.ids().value();
  auto expected_id = rows.ids.begin();
  for (std::size_t number = 0; number < ids.block_count(); ++number) {
    const auto read = ids.block(number).value();
    for (const Id& id : read.rows) {
      ASSERT_TRUE(expected_id != rows.ids.end() && id == *expected_id);
      ++expected_id;
    }
  }
  EXPECT_TRUE(expected_id == rows.ids.end());
}

TEST(Pack, AnyEventsOfABlockAreDecodedWithoutTheOthers) {
  const std::uint64_t seed = test_seed();
  std::mt19937_64 random(seed);
  const RandomRows rows(seed);
  // Runs of equal rows, which are skipped together, between others.
  std::vector<Event> events;
  ColumnWriter writer;
  while (events.size() < 3'000) {
    Event event = rows.events[random() % rows.events.size()];
    event.body = event.body.substr(0, 200);
    const std::uint64_t step = random() % 3;
    for (std::uint64_t left = random() % 3 == 0 ? random() % 60 : 1; left > 0; --left) {
      event.offset = event.offset + step;
      event.id = std::string_view("0123456789").substr(step * left % 8, 2);
      write_row(writer, event);
      events.push_back(event);
    }
  }
  EventRows block(raft::Bytes::copy_of(writer.finish().bytes));
  for (int read = 0; read < 300; ++read) {
    const std::size_t first = random() % events.size();
    const std::size_t count = std::min<std::size_t>(events.size() - first, 1 + (random() % 40));
    ASSERT_TRUE(std::ranges::equal(block.read(first, count).value(), std::span(events).subspan(first, count))) << first;
  }
  EXPECT_EQ(block.read(events.size() - 1, 1).value().front(), events.back());
  EXPECT_EQ(block.read(events.size() - 1, 2).error().code, Errc::damaged);
}

TEST(Pack, SkippingTextsThatABlockLacksIsDamage) {
  // Twenty rows, each with a body of three bytes, of which there are five.
  const std::string block = "\x14\x0f\x14" + std::string(20, '\x04') + "\x10\x05short";
  EXPECT_EQ(EventRows(raft::Bytes::copy_of(block)).read(0, 1).value().front().body, "sho");
  for (std::uint64_t row = 1; row < 20; ++row) {
    EXPECT_EQ(EventRows(raft::Bytes::copy_of(block)).read(row, 1).error().code, Errc::damaged) << row;
  }
}

TEST(Pack, ATopicOrAnIdIsFoundWithFewReads) {
  const RandomRows rows(test_seed());
  const std::string file = pack_of(rows.events, rows.ids);
  std::size_t reads = 0;
  const PackReader pack = open_pack(file, &reads).value();
  const auto directory = pack.directory().value();
  for (const char* topic : {"", "users/100000", "users/101007", "users/1015", "users/102999", "z"}) {
    reads = 0;
    const auto slices = directory.find(topic).value();
    std::vector<Rows<Event>> blocks;
    std::vector<Event> found;
    for (const Slice& slice : slices.rows) {
      blocks.push_back(pack.events(slice).value());
      found.insert(found.end(), blocks.back().rows.begin(), blocks.back().rows.end());
    }
    EXPECT_TRUE(found == events_of(rows.events, topic)) << topic;
    EXPECT_LE(reads, slices.rows.size() + 2) << topic;
  }
  const auto ids = pack.ids().value();
  for (std::size_t number = 0; number < rows.ids.size(); number += 499) {
    const std::string key = sort_key(rows.ids[number]);
    const auto expected = std::ranges::equal_range(rows.ids, key, {}, [](const Id& id) { return sort_key(id); });
    EXPECT_TRUE(std::ranges::equal(ids.find(key).value().rows, expected)) << number;
  }
  EXPECT_GT(ids.find(sort_key(Id{.topic = "locks", .id = "leader"})).value().blocks.size(), 1U);
  EXPECT_TRUE(ids.find(sort_key(Id{.topic = "locks", .id = "lead"})).value().rows.empty());
}

TEST(Pack, MayBeEmptyOrHoldOnlyIdsOrTheLargestEvent) {
  EXPECT_EQ(error_of(pack_of({}, {})), Errc{});
  EXPECT_EQ(error_of(pack_of({}, sample_ids())), Errc{});
  const std::string body = data_for(1, 1, kEntryDataBytesMax);
  const std::string file = pack_of({{.topic = "a", .body = body}}, {});
  const PackReader pack = open_pack(file).value();
  EXPECT_TRUE(pack.events(pack.directory()->find("a")->rows.at(0))->rows.at(0).body == body);
}

TEST(Pack, TheContentDigestDependsOnTheRowsAndNotOnCompression) {
  const auto digest_of = [](const std::string& file) { return open_pack(file)->trailer().content_digest(); };
  const RandomRows rows(test_seed());
  const std::string file = pack_of(rows.events, rows.ids);
  const std::string faster = pack_of(rows.events, rows.ids, -5);
  EXPECT_NE(file.size(), faster.size());
  EXPECT_EQ(digest_of(file), digest_of(faster));
  auto events = sample_events();
  auto ids = sample_ids();
  const std::uint64_t digest = digest_of(pack_of(events, ids));
  EXPECT_EQ(digest, 8'076'450'829'375'570'875U) << "members of different builds compare it";
  events.back().key = "k";
  EXPECT_NE(digest_of(pack_of(events, sample_ids())), digest);
  ++ids.back().request_number;
  EXPECT_NE(digest_of(pack_of(sample_events(), ids)), digest);
}

TEST(Pack, FAULTS44_FAULTS45_EveryFlippedBitAndEveryCutIsDamage) {
  const std::string file = pack_of(sample_events(), sample_ids());
  for (std::size_t at = 0; at < file.size(); ++at) {
    ASSERT_EQ(error_of(file.substr(0, at)), Errc::damaged) << at;
    ASSERT_EQ(error_of(file.substr(at + 1)), Errc::damaged) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string flipped = file;
      flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
      ASSERT_EQ(error_of(flipped), Errc::damaged) << at << " " << bit;
      ASSERT_FALSE(check_checksums(reading(flipped), flipped.size(), sample_pack_name().number)) << at << " " << bit;
    }
  }
}

TEST(Pack, FAULTS44_CheckingItsChecksumsReadsEachByteOnce) {
  const RandomRows rows(test_seed());
  const std::string file = pack_of(rows.events, rows.ids);
  std::size_t bytes = 0;
  const auto counting = [&](std::uint64_t offset, std::span<char> out) {
    bytes += out.size();
    return reading(file)(offset, out);
  };
  EXPECT_TRUE(check_checksums(counting, file.size(), sample_pack_name().number));
  EXPECT_EQ(bytes, file.size());
  EXPECT_EQ(check_checksums(counting, file.size(), 1).error().code, Errc::damaged);
}

TEST(Pack, FAULTS44_ADamagedBlockLeavesTheOthersReadable) {
  const std::uint64_t seed = test_seed();
  const RandomRows rows(seed);
  std::string file = pack_of(rows.events, rows.ids);
  const PackReader pack = open_pack(file).value();
  const auto slices = pack.directory()->find("users/101007").value();
  ASSERT_GT(slices.rows.size(), 1U);
  const BlockHandle hit = slices.rows[seed % slices.rows.size()].block;
  file[hit.place + seed % hit.stored_size] ^= 4;
  for (const Slice& slice : slices.rows) { EXPECT_EQ(pack.events(slice).has_value(), slice.block != hit); }
  EXPECT_EQ(error_of(file), Errc::damaged);
}

TEST(Pack, ASliceThatDoesNotFitItsBlockIsDamage) {
  const std::string file = pack_of(sample_events(), {});
  const PackReader pack = open_pack(file).value();
  const auto slices = pack.directory()->find("a").value();
  std::vector<Slice> wrong(6, slices.rows.at(0));
  wrong[0].topic = "b";
  wrong[1].count = 4;
  wrong[2].first_row = 1;
  wrong[3].last_offset = Offset{5};
  wrong[4].block.place = ~std::uint64_t{0};
  wrong[5].block.raw_size = ~std::uint64_t{0};
  for (const Slice& slice : wrong) { EXPECT_EQ(pack.events(slice).error().code, Errc::damaged); }
}

TEST(Pack, AWrongDigestIsDamageAlthoughAllChecksumsHold) {
  const std::string file = pack_of(sample_events(), sample_ids());
  for (std::size_t number = 0; number < 3; ++number) {
    Trailer trailer = open_pack(file)->trailer();
    ++trailer.sections[number].digest;
    EXPECT_EQ(error_of(with_trailer(file.substr(0, trailer.sections.back().end), encode_trailer(trailer))),
              Errc::damaged);
  }
}

TEST(Pack, LaterSectionsAreSkippedOnlyIfOptionalAndLaterFormatsAreRefused) {
  const std::string file = pack_of(sample_events(), sample_ids());
  const Trailer trailer = open_pack(file)->trailer();
  const std::uint64_t end = trailer.sections.back().end;
  for (const std::uint32_t kind : {kRequiredSections - 1, kRequiredSections}) {
    Trailer later = trailer;
    later.sections.push_back({.kind = SectionKind{kind}, .begin = end, .end = end + 4});
    EXPECT_EQ(error_of(with_trailer(file.substr(0, end) + "more", encode_trailer(later))),
              kind < kRequiredSections ? Errc::version : Errc{});
  }
  for (const std::size_t version_codec_or_key : {16U, 18U, 20U}) {
    std::string later = encode_trailer(trailer);
    later[version_codec_or_key] = 3;
    seal(later, Magic::pack);
    EXPECT_EQ(error_of(with_trailer(file.substr(0, end), later)), Errc::version);
  }
}

std::string sample_block() {
  ColumnWriter block;
  for (const Event& event : sample_events()) { write_row(block, event); }
  return block.finish().bytes;
}

TEST(Pack, LaterColumnsAreSkippedOnlyIfOptional) {
  const std::string required = sample_block() + "\x1f\x03xyz";
  const std::string optional = sample_block() + "\x20\x03xyz";
  EXPECT_EQ(read_rows<Event>(required).error().code, Errc::version);
  EXPECT_TRUE(read_rows<Event>(optional).value() == sample_events());
}

TEST(Pack, ASliceBoundsItsTimestampsInAColumnThatOlderReadersSkip) {
  const std::string early = encode_headers(std::vector<Header>{{"$created", "7"}});
  const std::string late = encode_headers(std::vector<Header>{{"name", "99"}, {"$created", "80"}});
  std::vector<Event> events = sample_events();
  events[0].headers = late;
  events[1].headers = early;
  const std::string file = pack_of(events, {});
  const auto slices = open_pack(file)->directory()->block(0).value();
  EXPECT_EQ(slices.rows.at(0).largest_timestamp(), 80);
  EXPECT_EQ(slices.rows.at(1).largest_timestamp(), 50) << "its log time";
  EXPECT_TRUE(ColumnReader::open(slices.blocks.front().view(), Column{15}, Column{32}).has_value());

  const std::string older = with_changed_slices(file, [](Slice& slice) { slice.timestamps_below = 0; });
  EXPECT_EQ(error_of(older), Errc{});
  EXPECT_EQ(open_pack(older)->trailer().content_digest(), open_pack(file)->trailer().content_digest());
  EXPECT_EQ(open_pack(older)->directory()->block(0)->rows.at(0).largest_timestamp(), INT64_MAX);
  EXPECT_EQ(error_of(with_changed_slices(file, [](Slice& slice) { --slice.timestamps_below; })), Errc::damaged);
}

TEST(Pack, TheReadmesBlockIsWhatIsWritten) {
  const std::string readme = read_file("../../storage/README.md");
  const std::size_t begin = readme.find("<!-- example pack block -->\n```\n");
  ASSERT_NE(begin, std::string::npos);
  std::istringstream lines(readme.substr(begin, readme.find("<!-- end -->", begin) - begin));
  std::string bytes;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream numbers(line.substr(0, line.find("  ")));
    for (unsigned byte = 0; numbers >> std::hex >> byte;) { bytes += static_cast<char>(byte); }
  }
  EXPECT_EQ(bytes, sample_block());
}

TEST(Pack, AnErrorOfTheFileIsReturned) {
  const auto full = [](std::string_view) { return PackWriter::Done(std::unexpect, Error{Errc::disk_full, "full"}); };
  PackWriter writer(sample_pack_name(), full);
  ASSERT_TRUE(writer.add(sample_events().front()).has_value());
  EXPECT_EQ(writer.finish().error().code, Errc::disk_full);
  const auto failing = [](std::uint64_t, std::span<char>) {
    return PackWriter::Done(std::unexpect, Error{Errc::io, "no"});
  };
  EXPECT_EQ(PackReader::open(failing, 100).error().code, Errc::io);
}

TEST(Pack, HeadersComeBack) {
  const std::vector<Header> headers{{"x-a", ""}, {"x-b", std::string_view("1\0002", 3)}};
  const std::string encoded = encode_headers(headers);
  EXPECT_EQ(decode_headers(encoded).value(), headers);
  EXPECT_FALSE(decode_headers(encoded.substr(0, encoded.size() - 1)).has_value());
}

}  // namespace
}  // namespace weir::storage::packs
