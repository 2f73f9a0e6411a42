// When a leader hands over because of its link, and when it stays (docs/design/consensus.md#slow-disks-and-links).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/sim/script.hpp"

namespace weir::sim {
namespace {

/// Three members with default timeouts, fast disks and fast links.
class ThinLink : public testing::Test {
 protected:
  /// Each event takes 0.4 s.
  static constexpr LinkShape kThin{.delay_us = 500, .bytes_per_s = 50'000};
  static constexpr std::size_t kEventBytes = 20'000;

  ThinLink() {
    for (const auto& node : script.world.nodes) {
      node->disk().slow_down(1'500);
      node->clock().set_rate(1'000);
    }
    shape_all({.delay_us = 500});
    script.run_for(2 * kSecond);
    first = script.leader().place();
    script.world.on_leader = [this](SimNode& /*node*/) { ++elections; };
  }
  void TearDown() override { EXPECT_EQ(script.world.checkers->verdict.violation(), ""); }

  [[nodiscard]] SimNode& member(std::size_t behind_first) { return script.node((first + behind_first) % 3); }
  void shape_from(const SimNode& node, const LinkShape& shape) {
    for (const std::size_t step : {1U, 2U}) {
      script.world.network->shape(node.place(), (node.place() + step) % 3) = shape;
    }
  }
  void shape_all(const LinkShape& shape) {
    for (const auto& node : script.world.nodes) { shape_from(*node, shape); }
  }
  /// Each publisher sends its next event when it has a response, five a second at most. Returns how many were stored.
  std::size_t publish_at(SimNode& node, std::uint64_t seconds, std::size_t publisher_count = 4) {
    std::vector<Answer> answers(publisher_count);
    std::size_t stored = 0;
    for (std::uint64_t round = 0; round < 5 * seconds; ++round) {
      for (Answer& answer : answers) {
        if (answer && answer->empty()) { continue; }
        stored += answer && answer->starts_with("stored") ? 1 : 0;
        answer = script.publish(node, "e" + std::to_string(++events), std::string(kEventBytes, 'x'), 5'000);
      }
      script.run_for(200 * kMillisecond);
    }
    return stored;
  }
  [[nodiscard]] std::uint64_t hand_overs() {
    std::uint64_t count = 0;
    for (const auto& node : script.world.nodes) {
      count += node->running() ? node->node().counters().consensus.slow_link_hand_overs : 0;
    }
    return count;
  }

  Script script{Settings{}, 3, [](broker::NodeConfig& /*config*/) {}};
  std::size_t first = 0;  ///< the place of the first leader
  std::size_t elections = 0;
  std::size_t events = 0;
};

TEST_F(ThinLink, OfTheLeaderMakesItHandOver) {
  shape_from(member(0), kThin);
  EXPECT_LT(publish_at(member(1), 4), 12U);
  publish_at(member(1), 8);
  EXPECT_NE(script.leader().place(), first);
  EXPECT_GT(publish_at(member(1), 4), 60U);
  EXPECT_EQ(std::pair(hand_overs(), elections), std::pair(1UL, 1UL));
}

TEST_F(ThinLink, WithABacklogOfManyElectionTimeoutsStillEndsInAHandOver) {
  shape_from(member(0), kThin);
  publish_at(member(0), 20, 20);
  ASSERT_EQ(std::pair(hand_overs(), elections), std::pair(1UL, 0UL));
  EXPECT_TRUE(script.run_until([this] { return elections > 0; }, 30 * kSecond));
  EXPECT_NE(script.leader().place(), first);
}

TEST_F(ThinLink, OfOneFollowerChangesNothingEvenIfCommitsNeedIt) {
  shape_from(member(1), kThin);
  script.world.network->shape(first, member(1).place()) = kThin;
  EXPECT_GT(publish_at(member(0), 8, 1), 30U);
  member(2).crash();
  publish_at(member(0), 40);
  EXPECT_EQ(std::pair(hand_overs(), elections), std::pair(0UL, 0UL));
}

TEST_F(ThinLink, OfAllMembersCostsEachOneTrialAtMost) {
  shape_all(kThin);
  publish_at(member(0), 60);
  const std::size_t trials = elections;
  EXPECT_LE(trials, 3U);
  EXPECT_GT(publish_at(member(0), 60), 50U);
  EXPECT_EQ(elections, trials);
}

TEST_F(ThinLink, IsSuspectedOnceAtMostIfBothFollowersHaveSlowDisks) {
  for (const std::size_t each : {1U, 2U}) { member(each).disk().slow_down(400'000); }
  EXPECT_GT(publish_at(member(0), 40), 40U);
  EXPECT_LE(hand_overs(), 1U);
}

TEST_F(ThinLink, IsNotSuspectedAtLongRoundTrips) {
  for (const std::uint64_t round_trip_ms : {20U, 100U, 200U}) {
    shape_all({.delay_us = round_trip_ms * kMillisecond / 2});
    EXPECT_GT(publish_at(member(1), 8, 2), 15U);
  }
  EXPECT_EQ(std::pair(hand_overs(), elections), std::pair(0UL, 0UL));
}

}  // namespace
}  // namespace weir::sim
