// A simulated cluster whose clocks jump (docs/design/state.md#clock-jumps).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/script.hpp"

namespace weir::sim {
namespace {

constexpr std::int64_t kJumpMs = 86'400'000;
constexpr std::uint64_t kRetainedMs = 40'000;

class JumpingClocks : public testing::Test {
 protected:
  JumpingClocks() {
    script.world.checkers->model.set_default_limits({.age_ms = kRetainedMs});
    EXPECT_EQ(script.ask(script.leader(), "a", "before"), "stored 0");
  }
  void set_all(std::int64_t offset_ms) {
    for (const auto& node : script.world.nodes) { node->clock().set_wall(offset_ms); }
  }
  /// By how much the time of a new event is ahead of true time.
  [[nodiscard]] double lead_ms(const std::string& id) {
    EXPECT_THAT(script.ask(script.leader(), id, id), testing::StartsWith("stored"));
    const std::uint64_t true_ms = kWallStartMs + (script.world.timeline.now_us() / kMillisecond);
    return static_cast<double>(script.world.checkers->model.events().back().time_ms) - static_cast<double>(true_ms);
  }

  Script script{3, [](broker::NodeConfig& config) { config.retention.age_ms = kRetainedMs; }};
};

TEST_F(JumpingClocks, Fault017AShortJumpOfAllMovesNothingThoughTheLeaderRestarts) {
  set_all(kJumpMs);
  EXPECT_NEAR(lead_ms("b"), 0, 2'000);
  script.crash_and_start(script.leader());
  script.run_for(2 * kSecond);
  EXPECT_NEAR(lead_ms("c"), 0, 2'000) << "the two others outvote its clock";
  set_all(0);
  script.run_for(kSecond);
  EXPECT_NEAR(lead_ms("d"), 0, 2'000);
  EXPECT_EQ(script.converge(), "even");
}

TEST_F(JumpingClocks, Fault017AJumpThatLastsIsFollowedAndTheNextLeaderDeletesNothingEarly) {
  set_all(kJumpMs);
  script.run_for((kSimJumpHoldMs * kMillisecond * 2) + kSecond);
  EXPECT_NEAR(lead_ms("b"), kJumpMs, 2'000);
  script.leader().crash();
  script.run_for(5 * kSecond);
  EXPECT_THAT(script.read(script.leader()), testing::ElementsAre("before", "b"));
  const auto is_removed = [this] { return script.world.checkers->model.events().front().removed_by.has_value(); };
  EXPECT_TRUE(script.run_until(is_removed, 2 * kRetainedMs * kMillisecond));
  EXPECT_GT(script.world.timeline.now_us(), kRetainedMs * kMillisecond);
  EXPECT_EQ(script.world.checkers->verdict.violation(), "");
}

TEST_F(JumpingClocks, AFollowerWhoseClockIsUnsetTakesWritesAsSoonAsItKnowsItsLeader) {
  SimNode& follower = script.follower();
  follower.clock().unset();
  script.crash_and_start(follower);
  ASSERT_TRUE(script.run_until([&] { return follower.running() && follower.node().status().leader.has_value(); }));
  EXPECT_EQ(follower.node().status().writes_refused, "");
  EXPECT_NEAR(lead_ms("b"), 0, 2'000);
}

}  // namespace
}  // namespace weir::sim
