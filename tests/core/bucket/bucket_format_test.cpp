// The keys of objects, which copies the table records, and which objects a state shows to be obsolete.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/archive/archive_format.hpp"
#include "tests/sim/memory_bucket.hpp"

namespace weir::broker::test {
namespace {

PackKey pack_key(std::uint64_t number, std::uint64_t first, std::uint64_t begun) {
  return {.number = number, .first_index = raft::Index{first}, .begun = raft::Index{begun}, .nonce = 7};
}

PackRow row_of(std::uint64_t number, std::uint64_t first, std::uint64_t last) {
  PackRow row;
  row.number = number;
  row.first_index = raft::Index{first};
  row.last_index = raft::Index{last};
  return row;
}

StoredPack stored_as(const PackKey& key, std::uint64_t stored_at) {
  return {.copy = {.pack = key.number, .key = ObjectKeys("c").of(key), .begun = key.begun},
          .stored_at = raft::Index{stored_at}};
}

TEST(ObjectKeys, SayWhatTheyWereMadeOfAndSortByTheirFirstNumber) {
  const ObjectKeys keys("c");
  const std::string tail = keys.of(TailKey{.last = raft::Index{10}, .first = raft::Index{2}});
  EXPECT_EQ(tail, "c/log/00000000000000000010-00000000000000000002");
  EXPECT_EQ(keys.of(keys.tail(tail).value()), tail);
  const std::string pack = keys.of(pack_key(9, 2, UINT64_MAX));
  EXPECT_EQ(keys.of(keys.pack(pack).value()), pack);
  EXPECT_LT(pack, keys.of(pack_key(10, 1, 1)));
  const StateKey state{.index = raft::Index{5}, .nonce = 6};
  EXPECT_EQ(keys.part(keys.of(state, 3)), state);
  const std::string manifest = keys.of(ManifestKey{.state = state, .time_ms = 7, .finished_ms = 8});
  EXPECT_EQ(keys.of(keys.manifest(manifest).value()), manifest);
}

TEST(ObjectKeys, OfAnotherFormOrClusterAreNotUnderstood) {
  const ObjectKeys keys("c");
  const std::string pack = keys.of(pack_key(9, 2, 10));
  const auto changed = [&pack](std::size_t place, const std::string& text) {
    return std::string(pack).replace(place, text.size(), text);
  };
  for (const std::string& key :
       {std::string(), keys.packs(), pack + "0", pack.substr(0, pack.size() - 1), changed(0, "d"), changed(8, "+"),
        changed(20, "x"), changed(28, "_"), changed(8, "99"), keys.of(ManifestKey{})}) {
    EXPECT_FALSE(keys.pack(key).has_value()) << key;
  }
  EXPECT_TRUE(keys.is_own(pack));
  EXPECT_FALSE(keys.is_own("c" + pack));
}

TEST(StoredPacks, AnUploadThatWasOrderedBeforeTheLastRecordIsIgnored) {
  PackTable table;
  table.cut(row_of(10, 1, 9));
  const auto recorded_at = [&table](std::uint64_t first, const StoredPack& stored) {
    table.store(raft::Index{first}, stored);
    return table.stored().empty() ? 0 : table.stored()[0].stored_at.value;
  };
  const std::uint64_t digest = table.digest();
  EXPECT_EQ(recorded_at(2, stored_as(pack_key(10, 1, 11), 12)), 0U) << "no pack begins there";
  EXPECT_EQ(recorded_at(1, stored_as(pack_key(9, 1, 11), 13)), 0U) << "of another pack";
  EXPECT_EQ(table.digest(), digest);
  EXPECT_EQ(recorded_at(1, stored_as(pack_key(10, 1, 11), 20)), 20U);
  EXPECT_NE(table.digest(), digest);
  EXPECT_EQ(recorded_at(1, stored_as(pack_key(10, 1, 19), 21)), 20U) << "a sweep may have deleted it";
  EXPECT_EQ(recorded_at(1, stored_as(pack_key(10, 1, 20), 22)), 22U);
  ASSERT_TRUE(table.drop(raft::Index{1}, raft::Index{9}));
  EXPECT_EQ(recorded_at(1, stored_as(pack_key(10, 1, 30), 31)), 0U) << "the pack is gone";
}

TEST(StateManifests, ShowWhichObjectsAreObsolete) {
  const StateManifest manifest{
      .part_bytes = {},
      .erased_to = {},
      .packs = {{.row = row_of(30, 11, 20), .stored = stored_as(pack_key(30, 11, 40), 50), .is_left_out = true},
                {.row = row_of(70, 31, 60), .stored = std::nullopt, .is_left_out = false}}};
  struct Case {
    PackKey key;
    bool is_obsolete = false;
    const char* what = "";
  };
  for (const Case& each :
       std::initializer_list<Case>{{pack_key(30, 11, 40), false, "the recorded copy"},
                                   {pack_key(30, 11, 49), true, "an upload that was ordered before that was recorded"},
                                   {pack_key(30, 11, 50), false, "a repair that may yet be recorded"},
                                   {pack_key(15, 11, 16), true, "the first input of a merge that has a copy"},
                                   {pack_key(25, 20, 26), true, "its last input"},
                                   {pack_key(12, 1, 13), true, "dropped, before all packs"},
                                   {pack_key(35, 21, 36), true, "dropped, between two packs"},
                                   {pack_key(100, 61, 100), true, "dropped, behind all packs"},
                                   {pack_key(45, 31, 46), false, "the first input of a merge without a copy"},
                                   {pack_key(65, 60, 66), false, "its last input"},
                                   {pack_key(70, 31, 71), false, "an upload that may yet be recorded"},
                                   {pack_key(101, 61, 101), false, "a later cut"},
                                   {pack_key(101, 11, 101), false, "a later merge"}}) {
    EXPECT_EQ(manifest.is_obsolete(each.key, ObjectKeys("c").of(each.key), raft::Index{100}), each.is_obsolete)
        << each.what;
  }
}

TEST(Tails, AreChainedAcrossOverlapsUpToTheFirstGap) {
  const ObjectKeys keys("c");
  sim::MemoryBucket bucket;
  bucket.on_request = [](const sim::BucketRequest&) { return sim::BucketFault::short_page; };
  for (const auto& [first, last] : {std::pair{1U, 4U}, {5U, 9U}, {6U, 7U}, {8U, 12U}, {14U, 20U}}) {
    bucket.objects()[keys.of(TailKey{.last = raft::Index{last}, .first = raft::Index{first}})] = "entries";
  }
  const TailChain chain = list_tails(bucket, keys, raft::Index{5}).value();
  EXPECT_THAT(chain.objects, testing::SizeIs(2));
  EXPECT_EQ(chain.last, raft::Index{12});
  EXPECT_TRUE(chain.has_gap);
  EXPECT_EQ(list_tails(bucket, keys, raft::Index{13}).value().last, raft::Index{20});
  bucket.lists_backwards = true;
  EXPECT_EQ(list_tails(bucket, keys, raft::Index{5}).value().objects, chain.objects);
}

}  // namespace
}  // namespace weir::broker::test
