// FAULTS 42. What a node with packs does to empty a full disk (docs/design/packs.md#a-full-disk).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

#include "raft/random.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/little_endian.hpp"

namespace weir::broker::test {
namespace {

class FullDiskPacks : public testing::Test {
 protected:
  void put(const std::string& topic, std::size_t bytes = 30'000) {
    std::string body;
    while (body.size() < bytes) { little_endian::append(body, random_.next()); }
    one_.publish({.events = {{.topic = topic, .body = body}}});
  }
  /// Makes five packs, each with an event of all these topics.
  void share_packs(std::initializer_list<const char*> topics) {
    for (int pack = 0; pack < 5; ++pack) {
      for (const char* topic : topics) { put(topic); }
      one_.pack_all();
    }
  }
  void change(const std::string& topic, wire::TopicAction action, const wire::TopicSettings& settings = {}) {
    one_.write(wire::TopicChange{.topic = topic, .action = action, .settings = settings});
  }
  void claim_forever(int ids) {
    wire::TopicSettings settings;
    settings.dedup_ms = {.kind = wire::Setting::Kind::forever, .value = 0};
    change("forever", wire::TopicAction::put, settings);
    Request request;
    for (int id = 0; id < ids; ++id) { request.events.push_back({.topic = "forever", .id = std::to_string(id)}); }
    one_.publish(request);
  }
  void fill() { one_.image.set_space(storage::DiskSpace::nearly_full); }
  [[nodiscard]] std::vector<std::string> purge() {
    std::optional<Purged> purged;
    one_.node->purge({}, 60'000, [&purged](auto result) { purged = std::move(result).value(); });
    while (!purged) { one_.pass_ms(100); }
    return purged.value().erased;
  }

  raft::Random random_{1};
  std::function<void()> before_start_ = [] {};
  PackedNode one_{[this](NodeConfig& config) {
    config.packs.merges = false;
    config.packs.segment_bytes = std::uint64_t{256} << 10U;
    config.checkpoints.delta_bytes = std::size_t{16} << 10U;
    before_start_();
  }};
};

TEST_F(FullDiskPacks, AreRewrittenForAThirdThatIsGoneOnlyOnceTheDiskIsFull) {
  share_packs({"a", "b", "c"});
  const std::uint64_t before = one_.store().packs()->bytes();
  change("b", wire::TopicAction::remove);
  one_.pass_ms(10'000);
  EXPECT_EQ(one_.store().packs()->bytes(), before);
  fill();
  one_.pass_ms(20'000);
  EXPECT_LT(one_.store().packs()->bytes(), before * 7 / 10);
  EXPECT_EQ(one_.shelf().packs.events(), 10U);
}

TEST_F(FullDiskPacks, AreWrittenOnlyOnceWhatTheOneBeforeReplacesHasGone) {
  share_packs({"a", "b", "c"});
  one_.pass_ms(5'000);
  fill();
  change("b", wire::TopicAction::remove);
  std::size_t most_files = 0;
  for (int tick = 0; tick < 2'000; ++tick) {
    one_.pass_ms(10);
    most_files = std::max(most_files, one_.store().packs()->files().size());
  }
  ASSERT_EQ(one_.shelf().packs.events(), 10U);
  EXPECT_EQ(most_files, 6U);
}

TEST_F(FullDiskPacks, ThatFreeMostAreRewrittenFirst) {
  share_packs({"a", "b", "c"});
  for (const char* topic : {"a", "a", "a", "a", "a", "a", "b", "b", "b"}) { put(topic); }
  one_.pack_all();
  const std::size_t newest = one_.shelf().packs.size() - 1;
  change("b", wire::TopicAction::remove);
  one_.pass_ms(10'000);
  fill();
  one_.pass_ms(20'000);
  ASSERT_EQ(one_.shelf().packs.events(), 16U);
  EXPECT_LT(one_.shelf().packs[newest].row.number, one_.shelf().packs[0].row.number);
}

TEST_F(FullDiskPacks, AreNotCopiedForAFewEventsUnlessAPurgeAsksForIt) {
  share_packs({"a", "a", "a", "a", "a", "a", "a", "a", "a", "erased"});
  fill();
  change("erased", wire::TopicAction::remove);
  one_.pass_ms(10'000);
  EXPECT_EQ(one_.shelf().packs.events(), 50U);
  EXPECT_THAT(purge(), testing::ElementsAre("n1"));
  EXPECT_EQ(one_.shelf().packs.events(), 45U);
}

TEST_F(FullDiskPacks, AreRewrittenWhileCutsWaitForRoom) {
  share_packs({"a", "b", "c"});
  // The first cut then ends no file.
  while (one_.state().applied_index().value % sim::SimLogStore::kEntriesInFile != 1) {
    change("a", wire::TopicAction::put);
  }
  for (int cut = 0; cut < 4; ++cut) {
    one_.image.set_space(storage::DiskSpace::enough);
    put("removed", 8);
    put("unpacked", 600'000);
    fill();
    one_.pass_ms(2'500);
  }
  change("removed", wire::TopicAction::remove);  // so they are ordered again, as merges
  one_.pass_ms(5'000);
  ASSERT_THAT(one_.notices, testing::Contains(testing::HasSubstr("no room")));
  change("b", wire::TopicAction::remove);
  one_.pass_ms(40'000);
  EXPECT_EQ(one_.shelf().packs.events(), 10U);
}

TEST_F(FullDiskPacks, DoNotKeepTheEntriesWithoutEventsThatFollowThem) {
  share_packs({"a"});
  fill();
  for (int again = 0; again < 5'000; ++again) { change("a-topic-with-rather-a-long-name", wire::TopicAction::put); }
  one_.pass_ms(10'000);
  EXPECT_GT(one_.store().first_index(), raft::Index{4'000});
}

TEST_F(FullDiskPacks, ReplaceTheLogThatStaysForIdsThatOutliveTheirEvents) {
  claim_forever(1);
  share_packs({"a", "b", "c"});
  for (int again = 0; again < 20; ++again) { change("a", wire::TopicAction::put); }  // so that a file ends
  put("a");
  one_.pack_all();
  one_.pass_ms(5'000);
  ASSERT_LT(one_.store().first_index(), one_.shelf().packs[0].row.last_index);
  fill();
  one_.pass_ms(10'000);
  EXPECT_GT(one_.store().first_index(), one_.shelf().packs[4].row.last_index);
}

TEST_F(FullDiskPacks, AnIdleNodeErasesAlthoughItsIdsFillSeveralDeltas) {
  claim_forever(20'000);
  put("erased");
  change("erased", wire::TopicAction::remove);
  EXPECT_THAT(purge(), testing::ElementsAre("n1"));
}

TEST_F(FullDiskPacks, AreIndexedAtAStartOnceThereIsRoom) {
  share_packs({"a"});
  one_.pass_ms(5'000);
  const auto before = one_.read({"a"});
  before_start_ = [this] {
    one_.image.packs().runs.clear();
    one_.image.packs().fail_next_index = storage::Errc::disk_full;
  };
  one_.restart();
  one_.pass_ms(2'000);
  EXPECT_THAT(one_.notices, testing::Contains(testing::HasSubstr("has room for the index")));
  ASSERT_EQ(one_.node->status().phase, Phase::running);
  EXPECT_EQ(one_.read({"a"}), before);
}

}  // namespace
}  // namespace weir::broker::test
