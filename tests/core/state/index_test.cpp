// What apply derives from the log: where events are, and where ids were stored.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/tables/ids/dedup_index.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "broker/core/state/tables/topics/grow_vector.hpp"
#include "tests/sim/memory_id_run.hpp"
#include "tests/storage/sample.hpp"

namespace weir::broker {
namespace {

using raft::Index;
using storage::IdHash;
using storage::IdPlace;
using storage::test_seed;
using testing::ElementsAre;
using testing::IsEmpty;

EntryRow row(std::uint64_t log_index, std::uint64_t position, std::uint64_t time_ms, std::vector<TopicPart> topics,
             std::vector<std::uint32_t> skipped = {}) {
  std::uint32_t count = 0;
  for (auto& part : topics) {
    count += part.count;
    part.last = count - 1;  // one topic after the other
  }
  return {Index{log_index}, Position{position}, count, time_ms, std::move(skipped), std::move(topics)};
}
TopicPart part(std::uint64_t topic, std::uint64_t offset, std::uint32_t count) {
  return {TopicId{topic}, Offset{offset}, count};
}

class EventIndexExample : public testing::Test {
 protected:
  EventIndexExample() {
    for (const auto& row : rows_) { index_.add(row); }
  }
  const std::vector<EntryRow> rows_{row(3, 1, 100, {part(0, 0, 2)}), row(5, 3, 100, {part(1, 0, 1)}, {0, 4}),
                                    row(9, 4, 250, {part(0, 2, 3), part(2, 0, 1)}), row(10, 8, 300, {part(1, 1, 5)})};
  EventIndex index_;
};

TEST(EventIndex, AnEmptyOneKnowsNothing) {
  const EventIndex index;
  EXPECT_EQ(index.last_position(), Position{0});
  EXPECT_EQ(index.row_count(), 0U);
  EXPECT_EQ(index.next_offset(TopicId{7}), Offset{0});
  EXPECT_FALSE(index.find(Position{0}).has_value());
  EXPECT_FALSE(index.find(Position{1}).has_value());
  EXPECT_FALSE(index.find(Index{1}).has_value());
  EXPECT_FALSE(index.next_part(TopicId{0}, Position{0}).has_value());
  EXPECT_FALSE(index.first_kept().has_value());
  EXPECT_EQ(index.first_at(0), Position{1});
}

// Removed topics keep their numbers. A cluster that has had so many must go on.
TEST(EventIndex, TakesMoreTopicsThanMemoryHolds) {
  EXPECT_EQ(EventIndex().defect_of(row(1, 1, 100, {part(std::uint64_t{1} << 24U, 0, 1)})), "");
  EXPECT_EQ(EventIndex().defect_of(row(1, 1, 100, {part(~std::uint32_t{0}, 0, 1)})), "topic");
}

TEST_F(EventIndexExample, FindsByPosition) {
  const std::array<std::size_t, 12> at{0, 0, 1, 2, 2, 2, 2, 3, 3, 3, 3, 3};
  for (std::uint64_t position = 1; position <= 12; ++position) {
    EXPECT_EQ(index_.find(Position{position}), rows_[at[position - 1]]) << position;
  }
  EXPECT_FALSE(index_.find(Position{13}).has_value());
  EXPECT_EQ(index_.last_position(), Position{12});
  EXPECT_EQ(index_.row_count(), 4U);
}

TEST_F(EventIndexExample, FindsByTopicAndOffset) {
  const auto at = [this](std::uint64_t topic, std::uint64_t offset) {
    const auto found = index_.part_at(TopicId{topic}, Offset{offset});
    return found ? found->log_index.value : 0;
  };
  EXPECT_EQ(at(0, 1), 3U);
  EXPECT_EQ(at(0, 2), 9U);
  EXPECT_EQ(at(0, 4), 9U);
  EXPECT_EQ(at(0, 5), 0U);
  EXPECT_EQ(at(1, 0), 5U);
  EXPECT_EQ(at(1, 5), 10U);
  EXPECT_EQ(at(2, 0), 9U);
  EXPECT_EQ(at(3, 0), 0U);
  EXPECT_EQ(index_.next_offset(TopicId{0}), Offset{5});
  EXPECT_EQ(index_.next_offset(TopicId{1}), Offset{6});
  EXPECT_EQ(index_.next_offset(TopicId{3}), Offset{0});
}

TEST_F(EventIndexExample, FindsByLogIndex) {
  EXPECT_EQ(index_.find(Index{3}), rows_[0]);
  EXPECT_EQ(index_.find(Index{10}), rows_[3]);
  EXPECT_FALSE(index_.find(Index{4}).has_value());
  EXPECT_FALSE(index_.find(Index{11}).has_value());
}

TEST_F(EventIndexExample, NextIsTheNearestPartOfTheTopic) {
  const auto next = [this](std::uint64_t topic, std::uint64_t after) {
    const auto found = index_.next_part(TopicId{topic}, Position{after});
    return found ? found->log_index.value : 0;
  };
  EXPECT_EQ(next(1, 0), 5U);
  EXPECT_EQ(next(1, 2), 5U);
  EXPECT_EQ(next(1, 3), 10U);
  EXPECT_EQ(next(1, 11), 10U);
  EXPECT_EQ(next(1, 12), 0U);
  EXPECT_EQ(next(0, 6), 9U) << "the rest of the entry may hold what is wanted";
  EXPECT_EQ(next(0, 7), 0U);
  EXPECT_EQ(next(2, ~std::uint64_t{0} - 1), 0U);
}

TEST_F(EventIndexExample, ATopicsPartOfAnEntryIsFoundWithWhatIsKnownOfTheEntry) {
  const auto found = index_.part_in(Index{9}, TopicId{2});
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(found->part, rows_[2].topics[1]);
  EXPECT_EQ(found->first_position, Position{4});
  EXPECT_EQ(found->time_ms, 250U);
  EXPECT_FALSE(found->is_alone);
  EXPECT_FALSE(index_.part_in(Index{9}, TopicId{1}).has_value());
  EXPECT_FALSE(index_.part_in(Index{4}, TopicId{0}).has_value());
  EXPECT_TRUE(index_.part_in(Index{10}, TopicId{1})->is_alone);
}

TEST_F(EventIndexExample, TheOldestRowThatIsNeededFollowsTheFloors) {
  EXPECT_EQ(index_.first_kept(), Index{3});
  index_.raise_floor(TopicId{0}, Offset{1});
  EXPECT_EQ(index_.first_kept(), Index{3});
  index_.raise_floor(TopicId{0}, Offset{2});
  EXPECT_EQ(index_.first_kept(), Index{5});
  index_.raise_floor(TopicId{1}, Offset{6});
  EXPECT_EQ(index_.first_kept(), Index{9});
  index_.raise_floor(TopicId{0}, Offset{5});
  index_.raise_floor(TopicId{2}, Offset{1});
  EXPECT_FALSE(index_.first_kept().has_value());
  index_.add(row(11, 13, 300, {part(1, 6, 1)}));
  EXPECT_EQ(index_.first_kept(), Index{11});
}

TEST_F(EventIndexExample, FirstAtFindsByLogTime) {
  EXPECT_EQ(index_.first_at(0), Position{1});
  EXPECT_EQ(index_.first_at(100), Position{1});
  EXPECT_EQ(index_.first_at(101), Position{4});
  EXPECT_EQ(index_.first_at(300), Position{8});
  EXPECT_EQ(index_.first_at(301), Position{13});
}

TEST_F(EventIndexExample, RowsThatDoNotGoOnStopTheProcess) {
  EXPECT_DEATH(index_.add(row(11, 14, 300, {part(1, 6, 1)})), "position");
  EXPECT_DEATH(index_.add(row(10, 13, 300, {part(1, 6, 1)})), "log_index");
  EXPECT_DEATH(index_.add(row(11, 13, 299, {part(1, 6, 1)})), "time_ms");
  EXPECT_DEATH(index_.add(row(11, 13, 300, {part(1, 7, 1)})), "offset");
  EXPECT_DEATH(index_.add(row(11, 13, 300, {})), "stored_count");
}

TEST_F(EventIndexExample, WhatWasDroppedIsNotFoundAndTheRestIs) {
  index_.drop_before(Index{9}, 100, 100);
  EXPECT_EQ(index_.row_count(), 2U);
  EXPECT_EQ(index_.first_index(), Index{9});
  EXPECT_FALSE(index_.find(Position{3}).has_value());
  EXPECT_FALSE(index_.part_at(TopicId{0}, Offset{1}).has_value());
  EXPECT_FALSE(index_.find(Index{5}).has_value());
  EXPECT_EQ(index_.find(Position{4}), rows_[2]);
  EXPECT_EQ(index_.part_at(TopicId{0}, Offset{2})->log_index, Index{9});
  EXPECT_EQ(index_.next_part(TopicId{0}, Position{0})->log_index, Index{9});
  EXPECT_EQ(index_.next_part(TopicId{1}, Position{0})->log_index, Index{10});
  EXPECT_EQ(index_.position_before(Index{10}), Position{7});
  index_.drop_before(Index{99}, 1, 100);
  EXPECT_EQ(index_.row_count(), 1U) << "not more than asked for";
  index_.drop_before(Index{99}, 100, 100);
  EXPECT_FALSE(index_.first_index().has_value());
  index_.add(row(11, 13, 300, {part(1, 6, 1)}));
  EXPECT_EQ(index_.find(Position{13})->topics.front().first_offset, Offset{6});
}

TEST_F(EventIndexExample, RowsOfOldComeBackUpToWhereItEnded) {
  EventIndex resumed;
  const std::array next{Offset{5}, Offset{6}, Offset{1}};
  resumed.resume(Position{12});
  for (std::size_t i = 0; i < next.size(); ++i) { resumed.resume(TopicId{i}, next[i]); }
  EXPECT_TRUE(resumed.is_whole()) << "nothing of old may be wanted any more";
  EXPECT_EQ(resumed.defect_of(row(9, 14, 250, {part(0, 2, 3)})), "position");
  resumed.add(rows_[2]);
  EXPECT_FALSE(resumed.is_whole());
  EXPECT_EQ(resumed.defect_of(row(10, 9, 300, {part(1, 1, 4)})), "position");
  resumed.add(rows_[3]);
  EXPECT_TRUE(resumed.is_whole());
  EXPECT_EQ(resumed.next_offset(TopicId{1}), Offset{6});
  EXPECT_EQ(resumed.find(Position{9}), rows_[3]);
}

TEST(EventIndex, BytesOfATopicCountFromItsFloorOn) {
  EventIndex index;
  for (std::uint64_t i = 0; i < 5; ++i) {
    index.add(row(i + 1, 2 * i + 1, 100, {{TopicId{0}, Offset{2 * i}, 2, 100}}));
  }
  EXPECT_EQ(index.kept_bytes(TopicId{0}), 500U);
  EXPECT_EQ(index.first_offset_within(TopicId{0}, 500), Offset{0});
  EXPECT_EQ(index.first_offset_within(TopicId{0}, 250), Offset{6});
  EXPECT_EQ(index.first_offset_within(TopicId{0}, 0), Offset{10});
  index.raise_floor(TopicId{0}, Offset{5});
  EXPECT_EQ(index.kept_bytes(TopicId{0}), 300U) << "whole parts";
  index.raise_floor(TopicId{0}, Offset{10});
  EXPECT_EQ(index.kept_bytes(TopicId{0}), 0U);
}

TEST(DedupIndex, ForgetsIdsOfEntriesThatAreGoneRoundByRound) {
  DedupIndex index;
  for (std::uint64_t i = 1; i <= 200'000; ++i) {
    index.insert({i * 0x9E3779B97F4A7C15ULL, i * 0xBF58476D1CE4E5B9ULL}, {Index{i}, 0});
  }
  const auto before = index.memory_bytes();
  index.forget_before(Index{150'001});
  for (int i = 0; i < 500; ++i) { index.sweep(); }
  index.forget_before(Index{199'001});
  for (int i = 0; i < 1'024 + 3; ++i) { index.sweep(); }  // the last part has left a debt
  EXPECT_EQ(index.size(), 1'000U);
  EXPECT_LT(index.memory_bytes(), before / 4);
  for (std::uint64_t i = 199'001; i <= 200'000; ++i) {
    EXPECT_THAT(index.find({i * 0x9E3779B97F4A7C15ULL, i * 0xBF58476D1CE4E5B9ULL}), ElementsAre(IdPlace{Index{i}, 0}));
  }
}

TEST(DedupIndex, SweepsATableOfWhichMostStaysAtAPace) {
  constexpr std::uint64_t kIdsOfShard = 10'000;
  DedupIndex index;
  const auto insert = [&index](std::uint64_t shard, std::uint64_t number) {
    index.insert({shard << 54U, number * 0xBF58476D1CE4E5B9ULL}, {Index{number}, 0});
  };
  const auto calls_until_swept = [&index] {
    int calls = 0;
    for (const std::size_t before = index.size(); index.size() == before && calls < 2'000; ++calls) { index.sweep(); }
    return calls;
  };
  for (std::uint64_t number = 1; number <= kIdsOfShard; ++number) {
    for (std::uint64_t shard = 0; shard < 3; ++shard) { insert(shard, number); }
  }
  index.forget_before(Index{2});
  EXPECT_EQ(calls_until_swept(), 1);
  EXPECT_EQ(calls_until_swept(), 313) << "9,999 ids were copied";
  for (std::uint64_t number = 1; number <= kIdsOfShard / 2; ++number) { insert(3, kIdsOfShard + number); }
  EXPECT_EQ(calls_until_swept(), 1) << "new ids hasten it, or forgotten ones would pile up";
}

// Random rows against plain search.
TEST(EventIndex, AgreesWithAModel) {
  std::mt19937_64 random(test_seed());
  constexpr std::uint64_t kTopics = 12;
  EventIndex index;
  std::vector<EntryRow> model;
  std::vector<std::uint64_t> offsets(kTopics);
  std::uint64_t log_index = 0;
  std::uint64_t position = 1;
  std::uint64_t time_ms = 1000;
  for (int step = 0; step < 3000; ++step) {
    std::vector<TopicPart> parts;
    for (std::uint64_t topic = random() % kTopics; topic < kTopics && parts.size() < 3; topic += 1 + random() % 6) {
      parts.push_back(part(topic, offsets[topic], static_cast<std::uint32_t>(1 + random() % 4)));
      offsets[topic] += parts.back().count;
      if (random() % 2 == 0) { break; }
    }
    std::vector<std::uint32_t> skipped;
    if (random() % 5 == 0) { skipped = {0, static_cast<std::uint32_t>(1 + random() % 9)}; }
    log_index += 1 + random() % 3;
    time_ms += random() % 3;
    model.push_back(row(log_index, position, time_ms, parts, skipped));
    position += model.back().stored_count;
    index.add(model.back());
  }
  const auto find = [&](const auto& holds) {
    const auto it = std::ranges::find_if(model, holds);
    return it == model.end() ? std::nullopt : std::optional(*it);
  };
  for (int query = 0; query < 1500; ++query) {
    const std::uint64_t at = random() % (position + 3);
    EXPECT_EQ(index.find(Position{at}), find([&](const EntryRow& row) {
                return at >= row.first_position.value && at < row.first_position.value + row.stored_count;
              }));
    const TopicId topic{random() % kTopics};
    const std::uint64_t offset = random() % (offsets[topic.value] + 2);
    const auto has = [&](const EntryRow& row) { return row.part_of(topic) != nullptr; };
    const auto holding = find([&](const EntryRow& row) {
      return has(row) && offset >= row.part_of(topic)->first_offset.value &&
             offset < row.part_of(topic)->first_offset.value + row.part_of(topic)->count;
    });
    const auto part_at = index.part_at(topic, Offset{offset});
    ASSERT_EQ(part_at.has_value(), holding.has_value());
    if (holding) {
      EXPECT_EQ(part_at->log_index, holding->log_index);
      EXPECT_EQ(part_at->part, *holding->part_of(topic));
      EXPECT_EQ(index.part_in(holding->log_index, topic)->part, part_at->part);
    }
    const std::uint64_t log = random() % (log_index + 2);
    EXPECT_EQ(index.find(Index{log}), find([&](const EntryRow& row) { return row.log_index.value == log; }));
    const auto next =
        find([&](const EntryRow& row) { return row.first_position.value + row.stored_count > at + 1 && has(row); });
    const auto next_part = index.next_part(topic, Position{at});
    ASSERT_EQ(next_part.has_value(), next.has_value());
    if (next) { EXPECT_EQ(next_part->part, *next->part_of(topic)); }
    const std::uint64_t time = 990 + random() % (time_ms - 980);
    const auto first = find([&](const EntryRow& row) { return row.time_ms >= time; });
    EXPECT_EQ(index.first_at(time), first ? first->first_position : Position{position});
  }
}

TEST(GrowVector, HasBlocksOfOneSizeHoweverManyThereAre) {
  constexpr std::size_t kCount = std::size_t{80} << 15U;  // 80 blocks of the largest size
  GrowVector<std::uint32_t> vector;
  for (std::size_t i = 0; i < kCount; ++i) { vector.push_back(static_cast<std::uint32_t>(i)); }
  for (std::size_t i = 0; i < kCount; ++i) { ASSERT_EQ(vector[i], i); }
}

TEST(GrowVector, KeepsWhatItWasGivenInPlace) {
  GrowVector<std::uint64_t> vector;
  std::vector<const std::uint64_t*> places;
  for (std::uint64_t number = 0; number < 200'000; ++number) {
    vector.push_back(number * 3);
    places.push_back(&vector.back());
  }
  ASSERT_EQ(vector.size(), 200'000U);
  for (std::uint64_t number = 0; number < 200'000; ++number) {
    ASSERT_EQ(vector[number], number * 3);
    ASSERT_EQ(&vector[number], places[number]);
  }
  EXPECT_EQ(vector.first_where([](std::uint64_t value) { return value >= 150'001; }), 50'001U);
  EXPECT_EQ(vector.first_where([](std::uint64_t) { return false; }), 200'000U);
}

IdHash id_hash(std::uint64_t number) {
  std::mt19937_64 mix(number);
  const std::uint64_t high = mix();
  return {high, mix()};
}

TEST(DedupIndex, FindsWhatItWasTold) {
  DedupIndex index;
  EXPECT_EQ(index.size(), 0U);
  EXPECT_FALSE(index.may_contain(id_hash(1)));
  EXPECT_THAT(index.find(id_hash(1)), IsEmpty());
  index.insert(id_hash(1), {Index{7}, 65'535});
  index.insert(id_hash(2), {Index{8}, 0});
  EXPECT_EQ(index.size(), 2U);
  EXPECT_TRUE(index.may_contain(id_hash(1)));
  EXPECT_THAT(index.find(id_hash(1)), ElementsAre(IdPlace{Index{7}, 65'535}));
  EXPECT_THAT(index.find(id_hash(2)), ElementsAre(IdPlace{Index{8}, 0}));
  EXPECT_THAT(index.find(id_hash(3)), IsEmpty());
}

TEST(DedupIndex, EqualHashesKeepAllTheirPlacesInOrder) {
  DedupIndex index;
  for (const std::uint64_t log_index : {9U, 4U, 12U, 4U}) { index.insert({5, 6}, {Index{log_index}, 1}); }
  EXPECT_THAT(index.find({5, 6}),
              ElementsAre(IdPlace{Index{9}, 1}, IdPlace{Index{4}, 1}, IdPlace{Index{12}, 1}, IdPlace{Index{4}, 1}));
  EXPECT_EQ(index.size(), 4U);
}

TEST(DedupIndex, AnIdThatReturnsAgainAndAgainTakesLittleMemoryWhereverItBelongs) {
  constexpr std::uint64_t kTimes = 1'000;
  DedupIndex index;
  const std::size_t empty = index.memory_bytes();
  const IdHash last{0, 0xfff0'0000'0000'0000};  // belongs at the very end of its part of the table
  std::vector<IdPlace> places;
  for (std::uint64_t time = 1; time <= kTimes; ++time) {
    places.push_back({Index{time}, 0});
    index.insert(last, places.back());
  }
  EXPECT_EQ(index.find(last), places);
  EXPECT_LT(index.memory_bytes() - empty, 100 * kTimes);
}

TEST(DedupIndex, IdsThatReturnAgainAndAgainKeepTheirOrderAmongOthersWhileTheTableGrows) {
  std::mt19937_64 random(test_seed());
  // All in one part of the table. Many returning ids are neighbours, so that their places mix in the same lines.
  const auto hash_with = [](std::uint64_t fingerprint) { return IdHash{0, fingerprint << 32U}; };
  DedupIndex index;
  std::map<IdHash, std::vector<IdPlace>> places;
  for (std::uint64_t time = 1; time <= 6'000; ++time) {
    const std::uint64_t returning = (1 + random() % 3) * 0x3000'0000 + (random() % 40) * 0x10'0000;
    const IdHash hash = hash_with(time % 2 == 0 ? returning : 2 + (random() >> 33U));
    places[hash].push_back({Index{time}, 0});
    index.insert(hash, places[hash].back());
  }
  for (const auto& [hash, expected] : places) { ASSERT_EQ(index.find(hash), expected); }
}

TEST(DedupIndex, WhatAFullLineTurnedAwayIsFoundAfterGrowing) {
  DedupIndex index;
  std::map<std::uint64_t, std::vector<IdPlace>> places;
  std::mt19937_64 random(test_seed());
  for (std::uint64_t time = 1; time <= 20'000; ++time) {
    // One part of the table, with a few ids that return often between many that do not.
    const std::uint64_t low = random() % 2 == 0 ? (random() % 8) << 61U : random() << 32U;
    places[low].push_back({Index{time}, 0});
    index.insert({0, low}, {Index{time}, 0});
  }
  index.forget_before(Index{5'000});
  index.sweep_all();
  for (auto& [low, expected] : places) {
    std::erase_if(expected, [](const IdPlace& place) { return place.log_index < Index{5'000}; });
    ASSERT_EQ(index.find({0, low}), expected) << low;
  }
}

TEST(DedupIndex, PlacesTooLargeForASlotAreKeptAllTheSame) {
  DedupIndex index;
  const IdPlace far{Index{kNumberLimit - 1}, 3};
  const IdPlace deep{Index{2}, ~std::uint32_t{0}};
  const IdPlace last_that_fits{Index{(std::uint64_t{1} << 46U) - 1}, (1U << 17U) - 1};
  index.insert(id_hash(1), far);
  index.insert(id_hash(2), deep);
  index.insert(id_hash(3), last_that_fits);
  index.insert(id_hash(1), {Index{5}, 6});
  EXPECT_THAT(index.find(id_hash(1)), ElementsAre(far, IdPlace{Index{5}, 6}));
  EXPECT_THAT(index.find(id_hash(2)), ElementsAre(deep));
  EXPECT_THAT(index.find(id_hash(3)), ElementsAre(last_that_fits));
}

TEST(DedupIndex, AgreesWithAModel) {
  std::mt19937_64 random(test_seed());
  DedupIndex index;
  DedupIndex by_many;  // told the same, many at a time
  std::vector<DedupIndex::Id> many;
  std::map<IdHash, std::vector<IdPlace>> model;
  for (std::uint64_t log_index = 1; log_index <= 40'000; ++log_index) {
    const IdHash hash = id_hash(random() % 30'000);
    const IdPlace place{Index{log_index}, static_cast<std::uint32_t>(random() % 65'536)};
    index.insert(hash, place);
    many.push_back({hash, place});
    model[hash].push_back(place);
    if (random() % 5'000 != 0 && log_index < 40'000) { continue; }
    by_many.insert(many);
    many.clear();
  }
  EXPECT_EQ(index.size(), 40'000U);
  EXPECT_EQ(by_many.size(), 40'000U);
  int strangers = 0;
  for (std::uint64_t number = 0; number < 31'000; ++number) {
    const IdHash hash = id_hash(number);
    const auto it = model.find(hash);
    const std::vector<IdPlace> known = it == model.end() ? std::vector<IdPlace>{} : it->second;
    // A place is a candidate: one of an id with the same 42 bits may be among them, but none is missing or out of
    // order.
    std::vector<IdPlace> found = index.find(hash);
    ASSERT_EQ(by_many.find(hash), found);
    ASSERT_EQ(index.may_contain(hash), !found.empty());
    if (found.size() > known.size()) { ++strangers; }
    std::erase_if(found, [&](const IdPlace& place) { return std::ranges::find(known, place) == known.end(); });
    ASSERT_EQ(found, known);
  }
  EXPECT_LE(strangers, 2);
}

TEST(DedupIndex, ManyIdsAtOnceGetTheAnswersOfEach) {
  std::mt19937_64 random(test_seed());
  DedupIndex index;
  std::vector<storage::KeyedPlace> moved;
  for (std::uint64_t number = 0; number < 60'000; ++number) {
    if (number % 3 == 0) { moved.push_back({key_of(id_hash(number)), {Index{1}, 0}}); }
    if (number % 3 == 1) { index.insert(id_hash(number), {Index{2}, 0}); }
  }
  index.take_runs({std::make_shared<sim::MemoryIdRun>(Index{1}, Index{1}, std::move(moved))});
  for (const std::size_t count : {0U, 1U, 31U, 32U, 33U, 64U, 65U, 5'000U}) {
    std::vector<IdHash> hashes;
    std::vector<std::uint32_t> expected;
    for (std::uint32_t i = 0; i < count; ++i) {
      // Most of them are new, as in a log entry.
      hashes.push_back(id_hash(random() % 1'000'000));
      if (index.may_contain(hashes.back()) || index.runs_may_contain(key_of(hashes.back()))) { expected.push_back(i); }
    }
    EXPECT_EQ(index.candidates(hashes), expected) << count;
  }
}

TEST(IdHashes, AnswersAreRenewedWhenIdsWereAdded) {
  DedupIndex index;
  index.insert(id_hash(1), {Index{2}, 0});
  const IdHashes hashes({id_hash(0), id_hash(1), id_hash(2)});
  EXPECT_THAT(hashes.candidates(index), ElementsAre(1U));
  EXPECT_THAT(hashes.candidates(index), ElementsAre(1U));
  index.insert(id_hash(0), {Index{3}, 0});
  EXPECT_THAT(hashes.candidates(index), ElementsAre(0U, 1U));
  const std::vector<storage::KeyedPlace> moved{{key_of(id_hash(2)), {Index{1}, 0}}};
  index.take_runs({std::make_shared<sim::MemoryIdRun>(Index{1}, Index{1}, moved)});
  EXPECT_THAT(hashes.candidates(index), ElementsAre(0U, 1U, 2U));
}

TEST(IdHashes, OnlyKnownIdsAndRepeatsWithinTheEntryMayBeInTheLog) {
  DedupIndex index;
  index.insert(id_hash(1), {Index{2}, 0});
  const IdHash none;
  const IdHashes hashes({id_hash(0), id_hash(1), id_hash(2), none, id_hash(3), id_hash(2), none, id_hash(2)});
  EXPECT_THAT(hashes.may_be_in_log(index), ElementsAre(false, true, true, false, false, true, false, true));
}

TEST(DedupIndex, WhatIsLoadedIsFoundInOrderAndTakesNoMoreMemory) {
  // All in one part of the table, which so takes them in several goes. Every seventh is the same id.
  const auto hash = [](std::uint32_t number) {
    return IdHash{.high = 0, .low = number % 7 == 0 ? 0 : id_hash(number).low};
  };
  constexpr std::uint32_t kIds = 10'000;
  DedupIndex inserted;
  DedupIndex loaded;
  const std::size_t empty = loaded.memory_bytes();
  for (std::uint32_t number = 0; number < kIds; ++number) {
    const DedupIndex::Id id{hash(number), {Index{1 + number / 100}, number % 100}};
    inserted.insert(id.hash, id.place);
    loaded.load({&id, 1});
    ASSERT_GE(loaded.memory_bytes(), empty + std::size_t{12} * (number + 1)) << "a start must know when memory is full";
  }
  loaded.finish_loading();
  EXPECT_EQ(loaded.size(), kIds);
  EXPECT_LT(loaded.memory_bytes(), empty + std::size_t{28} * kIds);
  for (std::uint32_t number = 0; number < kIds; ++number) {
    ASSERT_EQ(loaded.find(hash(number)), inserted.find(hash(number))) << number;
  }
}

TEST(DedupIndex, LoadingAndSweepingAreFinishedInSteps) {
  constexpr std::uint32_t kIds = 100'000;
  DedupIndex index;
  for (std::uint32_t number = 0; number < kIds; ++number) {
    const DedupIndex::Id id{id_hash(number), {Index{1 + number % 2}, number / 2}};
    index.load({&id, 1});
  }
  index.forget_before(Index{2});
  int steps = 1;
  for (; steps < 100 && !index.sweep_all(kIds / 10); ++steps) {}
  EXPECT_NEAR(steps, 20, 2) << "each id is inserted, and looked at again";
  EXPECT_EQ(index.size(), kIds / 2);
  for (std::uint32_t number = 0; number < kIds; ++number) {
    ASSERT_EQ(index.may_contain(id_hash(number)), number % 2 == 1) << number;
  }
}

TEST(DedupIndex, IdsThatMoveToRunsWhileTheyAreLoadedLeaveTheTable) {
  DedupIndex index;
  const std::vector<DedupIndex::Id> ids{{id_hash(0), {Index{1}, 0}}, {id_hash(1), {Index{2}, 0}}};
  index.load(ids);
  const std::vector<storage::KeyedPlace> moved{{key_of(id_hash(0)), {Index{1}, 0}}};
  index.take_runs({std::make_shared<sim::MemoryIdRun>(Index{1}, Index{1}, moved)});
  index.sweep_all();
  index.finish_loading();
  EXPECT_EQ(index.size(), 1U);
  EXPECT_THAT(index.find(id_hash(0)), IsEmpty());
  EXPECT_THAT(index.find(id_hash(1)), ElementsAre(ids[1].place));
}

TEST(DedupIndex, MemoryIsCountedAndModest) {
  DedupIndex index;
  const std::size_t empty = index.memory_bytes();
  EXPECT_LT(empty, std::size_t{256} << 10U);
  constexpr std::uint64_t kIds = 500'000;
  for (std::uint64_t number = 0; number < kIds; ++number) {
    index.insert({number * 0x9e3779b97f4a7c15ULL, number * 0xc2b2ae3d27d4eb4fULL}, {Index{number}, 0});
  }
  const std::size_t per_id = (index.memory_bytes() - empty) / kIds;
  EXPECT_GE(per_id, 12U);
  EXPECT_LE(per_id, 20U);
}

}  // namespace
}  // namespace weir::broker
