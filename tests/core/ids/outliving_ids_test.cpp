// Ids whose `dedup` duration outlives the retention of their events
// (docs/design/publishing.md#ids-that-outlive-retention).
#include <gtest/gtest.h>

#include "tests/support/core/packed_node.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

/// The topic `t` keeps its last event.
class OutlivingIds : public testing::Test {
 protected:
  static constexpr std::uint64_t kWindowMs = 7'200'000;

  void set_dedup(wire::Setting dedup) {
    wire::TopicChange change{.topic = "t", .settings = {}};
    change.settings.count = {wire::Setting::Kind::value, 1};
    change.settings.dedup_ms = dedup;
    on.write(change);
  }
  void SetUp() override {
    set_dedup({wire::Setting::Kind::value, kWindowMs});
    on.publish(with_id_);
    on.publish(with_key_);
    on.publish({.events = {{}}});
    on.pass_ms(2'000);
    ASSERT_EQ(on.state().topics().partition("t").first_offset, Offset{2});
  }
  std::string retries() {
    const std::string first = on.publish(with_id_);
    return first + " " + on.publish(with_key_);
  }

  PackedNode on;

 private:
  Request with_id_{.events = {{.id = "1"}}};
  Request with_key_{.events = {{}}, .key = "batch"};
};

TEST_F(OutlivingIds, ARetryIsADuplicateInTheLogInAPackAndAfterRestarts) {
  EXPECT_EQ(retries(), "0@1d 1@2d");
  on.restart();
  EXPECT_EQ(retries(), "0@1d 1@2d");
  on.pack_all();
  on.restart();
  EXPECT_EQ(retries(), "0@1d 1@2d");
}

TEST_F(OutlivingIds, APackOfRemovedEventsStaysForThemAndGoesWithTheirWindow) {
  on.pack_all();
  on.publish({.events = {{}}});
  on.pass_ms(20'000);
  ASSERT_GT(on.state().topics().partition("t").first_offset, Offset{2});
  EXPECT_EQ(retries(), "0@1d 1@2d");
  set_dedup({wire::Setting::Kind::value, 1'000});
  on.pass_ms(20'000);
  EXPECT_GE(on.state().removed_to(), Position{3}) << "the pack is dropped";
  EXPECT_EQ(retries(), "4@5 5@6");
}

TEST_F(OutlivingIds, TheyEndWithTheSettingAndDoNotComeBack) {
  on.clock.pass_ms(kRetainedWindowMsMin);
  set_dedup({});
  set_dedup({wire::Setting::Kind::value, kWindowMs});
  EXPECT_EQ(retries(), "3@4 4@5");
}

TEST_F(OutlivingIds, TheyEndWithTheTopic) {
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  set_dedup({wire::Setting::Kind::value, kWindowMs});
  EXPECT_EQ(retries(), "3@4 4@5");
}

}  // namespace
}  // namespace weir::broker::test
