// What reads of evicted events download, and what they keep in memory (docs/design/packs.md#evicted-reads).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/core/bucket_node.hpp"

namespace weir::broker::test {
namespace {

using testing::SizeIs;

/// A little more than a block takes in the bucket, and in the cache.
constexpr std::size_t kBlockStored = kBlockBody + 1'000;

auto with_cache(std::size_t bytes) {
  return [bytes](NodeConfig& config) { config.packs.bucket.cache_bytes = bytes; };
}

TEST(BucketReads, EqualOnesShareADownload) {
  BucketNode one;
  one.put("t", kBlockBody);
  one.evict_all();
  one.fetches = false;
  std::vector<std::shared_ptr<BucketNode::Batch>> batches;
  for (const char* pattern : {"t", "t", "*", "**", "t"}) { batches.push_back(one.begin_read(pattern)); }
  one.put("local");
  EXPECT_THAT(one.begin_read("local")->value()->events, SizeIs(1)) << "it does not wait behind them";
  EXPECT_FALSE(batches.front()->has_value());
  one.fetches = true;
  one.settle();
  for (const auto& batch : batches) { EXPECT_EQ(batch->value()->events.at(0).body_bytes, kBlockBody); }
  EXPECT_THAT(one.read({"*"}), SizeIs(2));
  EXPECT_THAT(one.sizes_of(BucketCall::get), SizeIs(1));
}

TEST(BucketReads, ManyOfThemTakeTurnsWithinTheCache) {
  constexpr int kTopics = 20;
  BucketNode one(with_cache(3 * kBlockStored));
  for (int i = 0; i < kTopics; ++i) { one.put("t" + std::to_string(i), kBlockBody); }
  one.evict_all();
  one.fetches = false;
  std::vector<std::shared_ptr<BucketNode::Batch>> batches(kTopics);
  for (int i = 0; auto& batch : batches) { batch = one.begin_read("t" + std::to_string(i++)); }
  one.fetches = true;
  one.settle();
  for (const auto& batch : batches) { EXPECT_THAT(batch->value()->events, SizeIs(1)); }
  EXPECT_THAT(one.sizes_of(BucketCall::get), SizeIs(kTopics));
  EXPECT_GT(one.cache_bytes_max, 2 * kBlockStored);
  EXPECT_LE(one.cache_bytes_max, 3 * kBlockStored);
}

TEST(BucketReads, AWindowThatIsLargerThanTheCacheHasItAlone) {
  BucketNode one(with_cache(kBlockStored));
  for (int i = 0; i < 80; ++i) { one.put("wide/" + std::to_string(i % 8), kBlockBody / 10); }
  one.put("x", kBlockBody);
  one.evict_all();
  one.fetches = false;
  const auto wide = one.begin_read("wide/*", {}, {.events_max = 8});
  const auto narrow = one.begin_read("x");
  one.fetches = true;
  one.settle();
  EXPECT_THAT(wide->value()->events, SizeIs(8));
  EXPECT_THAT(narrow->value()->events, SizeIs(1));
  EXPECT_EQ(one.downloaded_bytes(), one.status().evicted_bytes) << "each block once";
  EXPECT_LE(one.cache_bytes_max, 8 * kBlockStored);
  EXPECT_LE(one.status().cache_bytes, kBlockStored);
}

TEST(BucketReads, ASequentialReaderGetsMoreAndMoreAhead) {
  constexpr std::size_t kBlocks = 40;
  BucketNode one;
  for (std::size_t i = 0; i < kBlocks; ++i) { one.put("t", kBlockBody); }
  one.evict_all();
  std::vector<std::uint64_t> blocks_ahead;
  for (std::uint64_t read = 0; read < kBlocks; ++read) {
    EXPECT_THAT(one.begin_read("t", Position{read}, {.events_max = 1})->value()->events, SizeIs(1));
    blocks_ahead.push_back((one.downloaded_bytes() / kBlockBody) - read - 1);
  }
  EXPECT_LE(blocks_ahead[0], 1U) << "a single read shows no direction";
  EXPECT_GT(blocks_ahead[2], blocks_ahead[0]);
  EXPECT_GT(blocks_ahead[12], 2 * blocks_ahead[2]);
  EXPECT_EQ(one.downloaded_bytes(), one.status().evicted_bytes) << "each block once";
  EXPECT_LE(one.sizes_of(BucketCall::get).size(), kBlocks / 3);
}

TEST(BucketReads, ARareTopicCostsOnlyItsOwnBlocks) {
  BucketNode one([](NodeConfig& config) { config.packs.merges = false; });
  for (int pack = 0; pack < 4; ++pack) {
    for (const char* busy : {"a", "a", "z", "z"}) { one.put(busy, kBlockBody); }
    if (pack != 2) { one.put("rare"); }
    one.evict_all();
  }
  EXPECT_THAT(one.read({"rare"}, FromEarliest{}, {.events_max = 1}), SizeIs(3));
  EXPECT_THAT(one.sizes_of(BucketCall::get), testing::AllOf(SizeIs(3), testing::Each(testing::Lt(kBlockStored))));
}

TEST(BucketReads, ANodeThatEndsDuringADownloadFreesItsBlocks) {
  BucketNode one;
  one.put("t");
  one.evict_all();
  one.fetches = false;
  const std::weak_ptr<BucketNode::Batch> batch = one.begin_read("t");
  ASSERT_FALSE(batch.expired());
  one.restart();
  EXPECT_TRUE(batch.expired());
}

}  // namespace
}  // namespace weir::broker::test
