// The content of a pack is the same in every release: members compare its digest, and saved states have its facts.
#include "broker/core/history/packer/pack_content.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"
#include "tests/sim/sim_pack_store.hpp"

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

BuiltPack encoded_pack(PackContent& content, int level) {
  const PackRow row{
      .number = 9, .first_index = raft::Index{1}, .last_index = raft::Index{8}, .after = {}, .last_position = {}};
  const PackContent::Encoded encoded = content.encode(row, level).value();
  const auto file = std::make_shared<sim::MemoryPackFile>(row.number, std::string(encoded.bytes.view()));
  EXPECT_TRUE(file->check().has_value());
  return {.row = row, .facts = encoded.facts, .file = file};
}

BuiltPack cut_of_mixed_rows(std::uint64_t first, int level) {
  const PackRules rules{RuleCopy(PackJob{})};
  PackContent content(rules);
  MixedRows(first, content).add_all();
  return encoded_pack(content, level);
}

/// Leaves out the events at these positions.
BuiltPack merge_of_mixed_rows(std::vector<Position> compacted) {
  PackJob job;
  job.compacted = std::make_shared<const wire::PositionSet>(std::move(compacted));
  const PackRules rules{RuleCopy(job)};
  PackContent content(rules);
  EXPECT_TRUE(content.add_pack(cut_of_mixed_rows(1, storage::packs::kZstdLevel)).has_value());
  EXPECT_TRUE(content.add_pack(cut_of_mixed_rows(1 + kMixedRowCount, storage::packs::kLightZstdLevel)).has_value());
  return encoded_pack(content, storage::packs::kZstdLevel);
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
  const PackRules rules{RuleCopy(PackJob{})};
  PackContent content(rules);
  MixedRows(1, content).add_all();
  PackContent::Encoded encoded = content
                                     .encode({.number = 9,
                                              .first_index = raft::Index{1},
                                              .last_index = raft::Index{8},
                                              .after = {},
                                              .last_position = {}},
                                             storage::packs::kLightZstdLevel)
                                     .value();
  const auto reader =
      storage::packs::PackReader::open(storage::packs::reading(encoded.bytes.view()), encoded.bytes.size());
  const auto ids = reader.value().ids().value();
  std::vector<storage::IdKey> expected;
  expected.reserve(MixedRows::kTopics.size());
  for (const std::string_view topic : MixedRows::kTopics) { expected.push_back(key_of_topic(topic)); }
  for (std::size_t number = 0; number < ids.block_count(); ++number) {
    const auto block = ids.block(number).value();
    std::ranges::transform(block.rows, std::back_inserter(expected), key_of_id);
  }
  std::ranges::sort(expected);
  std::ranges::sort(encoded.keys);
  EXPECT_TRUE(encoded.keys == expected);
}

TEST(PackContent, OfAMergeIsThatOfEarlierReleases) {
  EXPECT_THAT(merge_of_mixed_rows({}).facts.numbers(),
              testing::ElementsAre(0x6b4b754be4540adbU, 6846891U, 12000U, 6U, 10745U, 1174U, 1700000000000U,
                                   1700000001713U, 0U));
}

TEST(PackContent, OfACompactionIsThatOfEarlierReleases) {
  std::vector<Position> every_third;
  for (std::uint64_t position = 1; position <= 2 * kMixedRowCount; position += 3) {
    every_third.push_back(Position{position});
  }
  EXPECT_THAT(merge_of_mixed_rows(std::move(every_third)).facts.numbers(),
              testing::ElementsAre(0x2064a49a4d70a867U, 5410528U, 8000U, 6U, 10745U, 1174U, 1700000000000U,
                                   1700000001713U, 3178U));
}

}  // namespace
}  // namespace weir::broker::test
