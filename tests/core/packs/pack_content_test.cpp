// The content of a pack is the same in every release: members compare its digest, and saved states have its facts.
#include "broker/core/history/packer/pack_content.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/history/packer/entry_events.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"
#include "tests/sim/sim_pack_store.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

constexpr std::uint64_t kMixedRowCount = 6'000;

/// Rows of every kind, for many blocks. The expected facts depend on each detail here.
class MixedRows {
 public:
  static constexpr std::array<std::string_view, 6> kTopics{"a",   "a$1", "a$12",
                                                           "a-b", "a/b", "shop/orders/europe/north"};

  /// They are those of the positions from `first` on.
  MixedRows(std::uint64_t first, PackContent& content) : first_(first), random_(first), content_(content) {
    offsets_.fill(first);
  }

  void add_all() {
    for (std::uint64_t position = first_; position < first_ + kMixedRowCount; ++position) {
      const storage::packs::Event event = next_event(position);
      content_.add(event);
      if (!event.id.empty()) { content_.add(id_of(event)); }
      if (below(10) == 0) { content_.add(other_id(event)); }
    }
  }

 private:
  /// With zero bytes, ids of different sources can have the same key.
  static constexpr std::array<std::string_view, 5> kSources{"", "", "s", {"s\0", 2}, {"s\0x", 3}};

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  std::string letters(std::uint64_t size) {
    std::string text(size, 'a');
    for (char& letter : text) { letter = static_cast<char>('a' + below(6)); }
    return text;
  }
  std::string_view next_id() {
    const std::array<std::string, 5> ids{"", letters(32), letters(2), std::string("x\0", 2) + letters(1),
                                         "a-long-prefix-that-many-ids-share-" + std::to_string(below(3'000))};
    return content_.hold(ids[below(ids.size())]);
  }

  storage::packs::Event next_event(std::uint64_t position) {
    const std::size_t topic = below(kTopics.size());
    const std::string value = letters(below(3));
    const std::array headers{storage::packs::Header("trace", value)};
    const std::uint64_t usual_size = below(3) == 0 ? 0 : below(500);
    const std::uint64_t offset = offsets_[topic]++;
    return {.topic = kTopics[topic],
            .offset = Offset{offset},
            .position = Position{position},
            .time_ms = 1'700'000'000'000 + (position / 7),
            .entry_offset = Offset{offset - (offset % 4)},
            .source = kSources[below(kSources.size())],
            .id = next_id(),
            .key = content_.hold(letters(below(2))),
            .content_type = below(9) == 0 ? "text/plain" : "application/json",
            .headers = content_.hold(storage::packs::encode_headers({headers.data(), below(2)})),
            .body = content_.hold(letters(position % 2'500 == 0 ? 300'000 : usual_size))};
  }

  storage::packs::Id id_of(const storage::packs::Event& event) {
    return {.topic = event.topic,
            .source = event.source,
            .id = event.id,
            .log_index = raft::Index{event.position.value},
            .offset = event.offset,
            .position = event.position,
            .time_ms = event.time_ms,
            .request_number = random_(),
            .content_digest = content_.hold(letters(16))};
  }

  storage::packs::Id other_id(const storage::packs::Event& event) {
    const auto kind = static_cast<storage::packs::IdKind>(1 + below(3));
    const bool is_key = kind == storage::packs::IdKind::batch_key;
    return {.topic = is_key ? std::string_view() : event.topic,
            .id = content_.hold(letters(2)),
            .kind = kind,
            .log_index = raft::Index{event.position.value},
            .time_ms = event.time_ms,
            .detail = content_.hold(is_key ? encode(BatchResults{}) : letters(5))};
  }

  std::uint64_t first_;
  std::mt19937_64 random_;
  PackContent& content_;
  std::array<std::uint64_t, kTopics.size()> offsets_{};
};

using storage::packs::PackVersion;

constexpr PackRow kMixedRow{.number = 20'001,
                            .first_index = raft::Index{1},
                            .last_index = raft::Index{20'000},
                            .after = {},
                            .last_position = {}};

BuiltPack pack_with(const PackContent::Encoded& encoded) {
  const auto file = std::make_shared<sim::MemoryPackFile>(kMixedRow.number, sim::joined(encoded.bytes));
  EXPECT_TRUE(file->check().has_value());
  return {.row = kMixedRow, .facts = encoded.facts, .file = file};
}

BuiltPack cut_of_mixed_rows(std::uint64_t first, int level, PackVersion version = PackVersion::rows) {
  const PackRules rules{RuleCopy(PackJob{})};
  PackContent content(rules, version);
  MixedRows(first, content).add_all();
  return pack_with(content.encode(kMixedRow, level).value());
}

PackJob job_without(std::vector<Position> compacted) {
  PackJob job;
  job.compacted = std::make_shared<const wire::PositionSet>(std::move(compacted));
  return job;
}

/// Leaves out the events at these positions.
BuiltPack merge_of_mixed_rows(std::vector<Position> compacted, PackVersion inputs = PackVersion::rows,
                              PackVersion version = PackVersion::rows) {
  const PackRules rules{RuleCopy(job_without(std::move(compacted)))};
  PackContent content(rules, version);
  EXPECT_TRUE(content.add_pack(cut_of_mixed_rows(1, storage::packs::kZstdLevel, inputs)).has_value());
  EXPECT_TRUE(
      content.add_pack(cut_of_mixed_rows(1 + kMixedRowCount, storage::packs::kLightZstdLevel, inputs)).has_value());
  return pack_with(content.encode(kMixedRow, storage::packs::kZstdLevel).value());
}

std::vector<Position> every_third_position() {
  std::vector<Position> positions;
  for (std::uint64_t position = 1; position <= 2 * kMixedRowCount; position += 3) {
    positions.push_back(Position{position});
  }
  return positions;
}

/// The keys that the runs take from the pack's file.
std::vector<storage::KeyedPlace> keys_in_file(const BuiltPack& pack) {
  std::vector<storage::KeyedPlace> keys;
  keys.reserve(pack.facts.topics + pack.facts.ids);
  for (const std::string_view topic : MixedRows::kTopics) {
    keys.push_back({.key = key_of_topic(topic), .place = {.log_index = pack.row.last_index, .ordinal = kAnywhere}});
  }
  const auto add = [&keys](const storage::packs::Rows<storage::packs::Id>& ids, IdForm form) {
    for (const storage::packs::Id& id : ids.rows) { keys.push_back({key_of_id(id, form), place_in_pack(id)}); }
  };
  EXPECT_TRUE(each_packed_id(storage::open_pack(pack.file).value(), add).has_value());
  std::ranges::sort(keys);
  return keys;
}

/// Of a pack of version 1.
std::vector<PackedName> names_in(const BuiltPack& pack) {
  std::set<PackedName> names;
  const auto add = [&names](const storage::packs::Rows<storage::packs::Id>& ids, IdForm /*form*/) {
    for (const storage::packs::Id& id : ids.rows) {
      names.insert({.hash = hash_of(id.topic, {.source = id.source, .id = id.id}),
                    .topic = std::string(values::whole_topic(id.topic)),
                    .source = std::string(id.source),
                    .id = std::string(id.id)});
    }
  };
  EXPECT_TRUE(each_packed_id(storage::open_pack(pack.file).value(), add).has_value());
  return {names.begin(), names.end()};
}

/// A line for each row that a search finds, in parts of this size.
using FoundRows = std::map<storage::IdHash, std::vector<std::string>>;
FoundRows rows_found(const BuiltPack& pack, std::vector<storage::KeyedPlace> keys, std::vector<PackedName> names,
                     std::size_t part_bytes) {
  Shelf shelf;
  shelf.packs.add(pack);
  shelf.runs = {std::make_shared<sim::MemoryIdRun>(pack.row.first_index, pack.row.last_index, std::move(keys))};
  FoundRows found;
  for (PackedIdSearch search(shelf, std::move(names)); !search.is_done();) {
    const PackedIds part = search.next(part_bytes).value();
    for (const auto& [hash, ids] : part) {
      for (const PackedId& id : ids) {
        std::string& line =
            found[hash].emplace_back(id.name.topic + " " + id.name.source + " " + id.name.id + id.detail);
        for (const std::uint64_t number :
             {static_cast<std::uint64_t>(id.kind), id.row.log_index.value, id.row.offset.value, id.row.position.value,
              id.row.time_ms, id.row.content.low, id.request_number}) {
          line.append(" ").append(std::to_string(number));
        }
      }
    }
  }
  return found;
}

TEST(PackContent, OfVersion2IsTheSameFromTheLogAndFromPacksOfEitherVersion) {
  const PackRules rules{RuleCopy(job_without(every_third_position()))};
  PackContent logged(rules, PackVersion::spans);
  MixedRows(1, logged).add_all();
  MixedRows(1 + kMixedRowCount, logged).add_all();
  const PackFacts facts = logged.encode(kMixedRow, storage::packs::kLightZstdLevel).value().facts;
  EXPECT_EQ(facts.loose_ids, 3178U);
  for (const PackVersion inputs : {PackVersion::rows, PackVersion::spans}) {
    EXPECT_EQ(merge_of_mixed_rows(every_third_position(), inputs, PackVersion::spans).facts, facts);
  }
}

TEST(PackContent, OfVersion2AnswersEachSearchAsVersion1DoesAlsoWithTheRunsOfEarlierReleases) {
  const BuiltPack first = merge_of_mixed_rows(every_third_position());
  const BuiltPack second = merge_of_mixed_rows(every_third_position(), PackVersion::rows, PackVersion::spans);
  const std::vector<PackedName> names = names_in(first);
  std::vector<storage::KeyedPlace> keys = keys_in_file(first);
  EXPECT_TRUE(keys_in_file(second) == keys);
  const FoundRows expected = rows_found(first, keys, names, SIZE_MAX);
  ASSERT_EQ(expected.size(), names.size());
  EXPECT_TRUE(rows_found(second, keys, names, 30'000) == expected);
  for (std::size_t i = 0; i < names.size(); i += 400) {
    EXPECT_EQ(rows_found(second, keys, {names[i]}, 1).at(names[i].hash), expected.at(names[i].hash));
  }
  for (storage::KeyedPlace& key : keys) { key.place = {.log_index = first.row.last_index, .ordinal = kAnywhere}; }
  EXPECT_TRUE(rows_found(second, keys, names, SIZE_MAX) == expected);
}

TEST(PackContent, OfVersion2HasNoIdOfAnotherNameWithTheSameKey) {
  const BuiltPack first = merge_of_mixed_rows(every_third_position());
  const BuiltPack second = merge_of_mixed_rows(every_third_position(), PackVersion::rows, PackVersion::spans);
  std::vector<PackedName> names = names_in(first);
  for (PackedName& name : names) { name.source += "other"; }
  EXPECT_THAT(rows_found(second, keys_in_file(second), names, SIZE_MAX), testing::IsEmpty());
}

// The numbers in these tests were produced by the code of release 4afec5e. They must never change.

TEST(PackContent, OfACutIsThatOfEarlierReleasesAtAnyLevelOfCompression) {
  for (const int level : {storage::packs::kZstdLevel, storage::packs::kLightZstdLevel}) {
    EXPECT_THAT(cut_of_mixed_rows(1, level).facts.numbers(),
                testing::ElementsAre(0x2dafadabc590cd64U, 3411798U, 6000U, 6U, 5375U, 594U, 1700000000000U,
                                     1700000000856U, 0U));
  }
}

TEST(PackContent, GivesTheKeysThatItsFileHas) {
  for (const PackVersion version : {PackVersion::rows, PackVersion::spans}) {
    const PackRules rules{RuleCopy(job_without(every_third_position()))};
    PackContent content(rules, version);
    MixedRows(1, content).add_all();
    PackContent::Encoded encoded = content.encode(kMixedRow, storage::packs::kLightZstdLevel).value();
    std::ranges::sort(encoded.keys);
    EXPECT_TRUE(encoded.keys == keys_in_file(pack_with(encoded)));
  }
}

TEST(PackContent, OfAMergeIsThatOfEarlierReleases) {
  EXPECT_THAT(merge_of_mixed_rows({}).facts.numbers(),
              testing::ElementsAre(0x6b4b754be4540adbU, 6846891U, 12000U, 6U, 10745U, 1174U, 1700000000000U,
                                   1700000001713U, 0U));
}

TEST(PackContent, OfACompactionIsThatOfEarlierReleases) {
  EXPECT_THAT(merge_of_mixed_rows(every_third_position()).facts.numbers(),
              testing::ElementsAre(0x2064a49a4d70a867U, 5410528U, 8000U, 6U, 10745U, 1174U, 1700000000000U,
                                   1700000001713U, 3178U));
}

// These were produced when version 2 was introduced. They must never change either.

TEST(PackContent, OfAMergeOfVersion2IsThatOfEarlierReleases) {
  EXPECT_THAT(merge_of_mixed_rows(every_third_position(), PackVersion::rows, PackVersion::spans).facts.numbers(),
              testing::ElementsAre(0x719129579816672bU, 5439244U, 8000U, 6U, 10745U, 1174U, 1700000000000U,
                                   1700000001713U, 3178U));
}

TEST(PackContent, OfACutOfVersion2IsThatOfEarlierReleases) {
  std::vector<Request> requests(2);
  std::vector<DedupIndex::Id> ids;
  for (std::uint32_t i = 0; i < 4'000; ++i) {
    Event event{.topic = i % 500 < 490 ? "a" : "b",
                .id = i % 700 < 600 ? "id-" + std::to_string(i) : "",
                .body = std::string(i < 2'000 ? i % 7 : 300 + (i % 200), 'x'),
                .key = i % 3 == 0 ? "key" : ""};
    if (i % 11 == 0) { event.headers.emplace_back("trace", std::to_string(i)); }
    if (!event.id.empty()) {
      ids.push_back({hash_of(event.topic, {.source = {}, .id = event.id}), {raft::Index{1}, i}});
    }
    requests[i / 2'500].events.push_back(std::move(event));
  }
  Applying log;
  log.publish(requests);
  const EntryRow row = log.state.events().find(Position{1}).value();
  const PackRules rules{RuleCopy(PackJob{})};
  PackContent content(rules, PackVersion::spans);
  const DecodedEntryPtr entry = decoded(publish_entry(1, requests));
  ASSERT_TRUE(add_entry_events(*entry, &row, ids, Grouping::spans, content));
  EXPECT_THAT(pack_with(content.encode(kMixedRow, storage::packs::kZstdLevel).value()).facts.numbers(),
              testing::ElementsAre(0x211827e37ad04af5U, 1860389U, 4000U, 2U, 3500U, 0U, 0U, 0U, 0U));
}

}  // namespace
}  // namespace weir::broker::test
