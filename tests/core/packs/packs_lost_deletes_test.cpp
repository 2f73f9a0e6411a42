// Deleted keys under limits of size, in topics with partitions that are not compacted
// (docs/design/state.md#retention-of-keys).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <set>

#include "broker/core/state/query/partitioning.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

/// Each partition of the topic `t` keeps two events.
class LostDeletes : public testing::Test {
 protected:
  void grow_to(std::uint16_t count, std::optional<bool> compact = std::nullopt) {
    wire::TopicChange change = with_partitions("t", partitions = count);
    change.settings.count = {wire::Setting::Kind::value, 2};
    change.settings.compact = compact;
    ASSERT_TRUE(std::holds_alternative<wire::TopicChanged>(one.write(change)));
  }
  void store(const wire::EventView& event) {
    wire::PublishBuilder builder;
    builder.add(event);
    ASSERT_TRUE(std::holds_alternative<wire::Published>(one.write(to_write_request(builder.finish().value()).value())));
  }
  void put(const std::string& key) { store({.topic = "t", .key = key, .body = "value"}); }
  void erase(const std::string& key, const std::string& id = "") {
    store({.topic = "t", .id = id, .key = key, .content_type = wire::kTombstoneType});
  }
  /// A new key that has these partitions, by the count of partitions.
  std::string key_in(const std::map<std::uint32_t, std::uint32_t>& wanted) {
    for (;;) {
      std::string key = "key" + std::to_string(++keys);
      const auto fits = [&key](const auto& each) { return partition_of_key(key, each.first) == each.second; };
      if (std::ranges::all_of(wanted, fits)) { return key; }
    }
  }
  /// Retention takes all that the partition has now.
  void flush(std::uint32_t partition) {
    for (int i = 0; i < 2; ++i) { put(key_in({{partitions, partition}})); }
    one.pass_ms(3'000);
  }
  bool has_value(const std::string& key, const From& from) {
    return std::ranges::any_of(one.read({"t"}, from),
                               [&key](const std::string& line) { return line.ends_with("|" + key + "||value"); });
  }
  /// As a node sees it that has never read the tombstone.
  bool is_live(const std::string& key) {
    one.restart();
    const bool in_state = has_value(key, FromState{});
    EXPECT_EQ(has_value(key, FromKey{.key = key, .count = 1, .wants_tombstone = false}), in_state) << key;
    return in_state;
  }

  PackedNode one;
  std::uint16_t partitions = 0;
  int keys = 0;
};

TEST_F(LostDeletes, TheLostDeleteOfAnotherKeyHidesNoValue) {
  grow_to(2);
  const std::string live = key_in({{2, 0}, {3, 1}});
  put(live);
  grow_to(3);
  erase(key_in({{3, 1}}));
  flush(1);
  EXPECT_TRUE(is_live(live));
}

TEST_F(LostDeletes, AKeyStaysDeletedWhenALimitTakesItsTombstoneBeforeItsValue) {
  const std::string moved = key_in({{3, 1}});
  const std::string settled = key_in({{3, 0}});
  grow_to(1);
  put(moved);
  put(settled);
  grow_to(3);
  erase(moved);
  flush(1);
  EXPECT_TRUE(has_value(moved, FromEarliest{})) << "the event itself is retained";
  EXPECT_FALSE(is_live(moved));
  EXPECT_TRUE(is_live(settled));
  grow_to(3, true);
  EXPECT_FALSE(is_live(moved)) << "compaction never saw the tombstone";
  EXPECT_TRUE(is_live(settled));
  put(moved);
  EXPECT_TRUE(is_live(moved));
}

TEST_F(LostDeletes, AKeyStaysDeletedWhenItMovesBackToThePartitionOfItsValue) {
  const std::string key = key_in({{2, 1}, {3, 0}});
  grow_to(1);
  put(key);
  grow_to(2);
  erase(key);
  grow_to(3);
  flush(1);
  EXPECT_FALSE(is_live(key));
}

TEST_F(LostDeletes, ADeleteWithoutAKeyHoldsInWhicheverPartitionItWent) {
  const std::uint32_t elsewhere = partition_of_key("", 3) == 1 ? 2 : 1;
  const std::string settled = key_in({{3, 0}});
  grow_to(1);
  put("");
  put(settled);
  grow_to(3);
  erase("", key_in({{3, elsewhere}}));
  flush(elsewhere);
  EXPECT_TRUE(has_value("", FromEarliest{}));
  EXPECT_FALSE(is_live(""));
  EXPECT_TRUE(is_live(settled));
}

TEST_F(LostDeletes, AKeyThatHasMovedStaysWhileNothingWasDeleted) {
  const std::string key = key_in({{3, 1}});
  grow_to(1);
  put(key);
  grow_to(3);
  flush(1);
  flush(1);
  EXPECT_TRUE(is_live(key));
}

TEST_F(LostDeletes, TheirRowGoesWithTheTopic) {
  grow_to(3);
  erase("k");
  EXPECT_THAT(one.state().tables().key_deletes.rows(), testing::SizeIs(1));
  one.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_THAT(one.state().tables().key_deletes.rows(), testing::IsEmpty());
}

TEST_F(LostDeletes, NoKeyComesBackWhileATopicGrows) {
  std::mt19937_64 random(seed_or(1));
  std::set<std::string> deleted;
  grow_to(1);
  for (int round = 0; round < 20; ++round) {
    const std::string key = key_in({});
    put(key);
    grow_to(static_cast<std::uint16_t>(partitions + (random() % 2)));
    erase(key);
    deleted.insert(key);
    flush(random() % 2 == 0 ? partition_of_key(key, partitions) : static_cast<std::uint32_t>(random() % partitions));
    one.restart();
    for (const std::string& each : deleted) { ASSERT_FALSE(has_value(each, FromState{})) << each << ", " << round; }
  }
}

}  // namespace
}  // namespace weir::broker::test
