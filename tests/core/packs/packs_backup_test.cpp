// An erasure and a backup that meet (docs/design/packs.md#erasure).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "broker/core/features/backups/backups.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class BackupBesideErasure : public testing::Test {
 protected:
  static constexpr std::uint64_t kWithinMs = 20'000;

  /// A backup has begun with a snapshot that holds a topic, which is then removed.
  void SetUp() override {
    alone.publish({.events = {{.topic = "gone"}}});
    alone.pack_all();
    std::optional<Purged> purged;
    alone.node->purge({}, 60'000, [&purged](auto result) { purged = std::move(result).value(); });
    while (!purged) { pass_ms(100); }
    ASSERT_THAT(purged.value().erased, testing::ElementsAre("n1"));
    hold = alone.node->feature<Backups>().hold_log();
    ASSERT_TRUE(reads_on());
    ASSERT_NE(number, 0U);
    alone.write(wire::TopicChange{.topic = "gone", .action = wire::TopicAction::remove, .settings = {}});
    removal = alone.state().applied_index();
  }
  /// The simulated store ends a file only when it is full, so this publishes too.
  void pass_ms(std::uint64_t ms) {
    for (std::uint64_t passed = 0; passed < ms; passed += 100) {
      alone.publish({.events = {{.body = ""}}});
      alone.pass_ms(100);
    }
  }
  /// Reads one more byte of the snapshot. False: the backup is cut off.
  bool reads_on() {
    bool has_read = false;
    alone.node->feature<Backups>().read_snapshot(number, offset++, 1, [&](const auto& data) {
      has_read = data.has_value();
      if (has_read) { number = data->snapshot.number; }
    });
    alone.settle();
    return has_read;
  }
  void back_up_for(std::uint64_t ms) {
    for (std::uint64_t passed = 0; passed < ms; passed += 1'000) {
      pass_ms(1'000);
      ASSERT_TRUE(reads_on()) << "after " << passed << " ms";
    }
  }
  [[nodiscard]] bool is_erased() const { return alone.store().first_index() > removal; }
  [[nodiscard]] bool warns() const { return alone.node->status().warnings.is_erasure_late_for_backup; }

  PackedNode alone{[](NodeConfig& config) { config.packs.erase_within_ms = kWithinMs; }};
  std::shared_ptr<const raft::Index> hold;
  std::uint64_t number = 0;
  std::uint64_t offset = 0;
  raft::Index removal;
};

TEST_F(BackupBesideErasure, GoesOnWhileItMakesProgressAndTheNodeWarnsPastTheDeadline) {
  back_up_for(kWithinMs - 2'000);
  ASSERT_GE(alone.state().packs().erase_to(), removal) << "the leader has ordered the erasure";
  EXPECT_FALSE(warns());
  EXPECT_NE(alone.node->feature<Backups>().hold_log(), nullptr);

  back_up_for(15'000);
  EXPECT_LE(alone.store().first_index(), *hold);
  EXPECT_TRUE(warns());
  EXPECT_EQ(std::ranges::count(alone.notices, kErasureLateForBackup), 1);
  EXPECT_GT(alone.node->counters().packs.unerased_ms, kWithinMs) << "the alert fires";
  EXPECT_EQ(alone.node->feature<Backups>().hold_log(), nullptr) << "no second backup keeps it waiting";

  hold.reset();
  pass_ms(10'000);
  EXPECT_TRUE(is_erased());
  EXPECT_FALSE(warns());
  EXPECT_NE(alone.node->feature<Backups>().hold_log(), nullptr);
}

TEST_F(BackupBesideErasure, IsCutOffOnceItHasStalled) {
  pass_ms(55'000);
  EXPECT_FALSE(is_erased());
  pass_ms(15'000);
  EXPECT_TRUE(is_erased());
  EXPECT_GT(alone.store().first_index(), *hold) << "the entries that the backup needs are gone";
}

}  // namespace
}  // namespace weir::broker::test
