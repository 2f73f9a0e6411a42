#include "broker/core/consensus/slow_leader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace weir::broker::test {
namespace {

/// How long appends of some size take.
struct AppendTimes {
  std::uint64_t write_ms = 2;
  std::uint64_t commit_ms = 3;
  std::size_t bytes = 20'000;
};
constexpr AppendTimes kOverThinLink{.commit_ms = 1'500};
constexpr AppendTimes kToSlowDisk{.write_ms = 600, .commit_ms = 2};

/// A leader that stays, whatever it decides. It makes one append after the other.
class TimedLeader {
 public:
  explicit TimedLeader(const AppendTimes& first = {}) { append(first); }

  void append(const AppendTimes& times) {
    index_ = index_.next();
    slow.appended(term, index_, times.bytes, now_us_);
    const std::uint64_t written_us = now_us_ + (times.write_ms * 1'000);
    const std::uint64_t committed_us = now_us_ + (times.commit_ms * 1'000);
    if (committed_us < written_us) { slow.committed(index_, committed_us); }
    slow.written(term, index_, written_us);
    now_us_ = std::max(written_us, committed_us);
    slow.committed(index_, now_us_);
    if (auto why = slow.decide(followers, now_us_)) { reasons.push_back(*std::move(why)); }
  }
  /// Returns the hand-overs in that time.
  std::size_t run(const AppendTimes& times, std::uint64_t seconds = 60) {
    const std::size_t before = reasons.size();
    for (const std::uint64_t until_us = now_us_ + (seconds * 1'000'000); now_us_ < until_us;) { append(times); }
    return reasons.size() - before;
  }

  static constexpr raft::ProgressView kKeepsUp{.node = {},
                                               .state = raft::ProgressState::replicate,
                                               .match_index = raft::Index{1'000'000},
                                               .next_index = {},
                                               .recently_active = true};
  SlowLeader slow;
  raft::Term term{1};
  std::vector<raft::ProgressView> followers{kKeepsUp, kKeepsUp};
  std::vector<std::string> reasons;

 private:
  raft::Index index_;
  std::uint64_t now_us_ = 0;
};

TEST(SlowLeader, HandsOverOnlyToClearlyFasterDisksAndEverLessOften) {
  EXPECT_EQ(TimedLeader().run(kToSlowDisk), 3U);
  EXPECT_EQ(TimedLeader().run({.write_ms = 600, .commit_ms = 600}), 0U);
  EXPECT_EQ(TimedLeader().run({.write_ms = 600, .commit_ms = 300}), 0U);
  EXPECT_EQ(TimedLeader().run({.write_ms = 20, .commit_ms = 1}), 0U);
}

TEST(SlowLeader, SaysAndCountsWhyItHandsOver) {
  TimedLeader leader;
  leader.run(kToSlowDisk, 8);
  EXPECT_EQ(std::pair(leader.slow.hand_overs().disk, leader.slow.hand_overs().link), std::pair(1UL, 0UL));
  leader.run(kOverThinLink, 8);
  EXPECT_EQ(std::pair(leader.slow.hand_overs().disk, leader.slow.hand_overs().link), std::pair(1UL, 1UL));
  EXPECT_THAT(leader.reasons,
              testing::ElementsAre(testing::HasSubstr("disk is slow: a write took 600 ms, and 2 ms on a majority"),
                                   testing::HasSubstr("link may be slow: 19 KiB took 1500 ms to reach a majority")));
}

TEST(SlowLeader, OneAppendInTimeOrANewTermEndsTheSuspicion) {
  for (const AppendTimes& late : {kToSlowDisk, kOverThinLink}) {
    TimedLeader leader;
    for (int round = 0; round < 10; ++round) {
      leader.run(late, 4);
      leader.append({});
    }
    leader.run(late, 4);
    leader.term = leader.term.next();
    leader.run(late, 4);
    EXPECT_THAT(leader.reasons, testing::IsEmpty());
  }
}

TEST(SlowLeader, OneStallOfTheFollowersIsNoThinLinkButTwoLargeAppendsAre) {
  TimedLeader leader;
  leader.append({.commit_ms = 16'000, .bytes = 800'000});
  EXPECT_THAT(leader.reasons, testing::IsEmpty());
  leader.append({.commit_ms = 16'000, .bytes = 800'000});
  EXPECT_THAT(leader.reasons, testing::SizeIs(1));
}

TEST(SlowLeader, TheFirstAppendOfEachBurstMayBeInTimeButNotAllBetweenStalls) {
  TimedLeader bursts;
  TimedLeader stalls;
  for (int round = 0; round < 10; ++round) {
    bursts.append({.commit_ms = 400});
    bursts.append(kOverThinLink);
    stalls.run({.bytes = 100}, 2);
    stalls.append(kOverThinLink);
  }
  EXPECT_THAT(bursts.reasons, testing::SizeIs(1));
  EXPECT_THAT(stalls.reasons, testing::IsEmpty());
}

TEST(SlowLeader, TrialsOfAnotherLinkBecomeRare) {
  TimedLeader leader;
  EXPECT_EQ(leader.run(kOverThinLink, 290), 1U);
  EXPECT_EQ(leader.run(kOverThinLink, 3'300), 3U);
  leader.run(kOverThinLink, 10 * 3'600UL);
  EXPECT_LE(leader.run(kOverThinLink, 24 * 3'600UL), 4U);
}

TEST(SlowLeader, DoesNotTakeDistanceLoadOrDisksForAThinLink) {
  EXPECT_EQ(TimedLeader().run({.commit_ms = 400}), 0U) << "a busy follower";
  EXPECT_EQ(TimedLeader({.commit_ms = 200}).run({.commit_ms = 1'200, .bytes = 500'000}), 0U) << "slow start, far away";
  EXPECT_EQ(TimedLeader().run({.commit_ms = 1'500, .bytes = 16'000'000}), 0U) << "flat out";
  EXPECT_EQ(TimedLeader().run({.commit_ms = 1'500, .bytes = 500}), 0U) << "not for lack of bandwidth";
  EXPECT_EQ(TimedLeader({.commit_ms = 700}).run(kOverThinLink), 0U) << "the followers' disks";
  EXPECT_EQ(TimedLeader().run({.write_ms = 700, .commit_ms = 1'500}), 0U) << "all disks";
}

TEST(SlowLeader, DoesNotBlameItsLinkForOneFollowerOrForASnapshot) {
  using View = raft::ProgressView;
  const auto hand_overs = [](std::size_t follower_count, void (*change)(View&)) {
    TimedLeader leader;
    leader.followers.assign(follower_count, TimedLeader::kKeepsUp);
    change(leader.followers.back());
    return leader.run(kOverThinLink);
  };
  EXPECT_EQ(hand_overs(2, [](View& other) { other.recently_active = false; }), 0U);
  EXPECT_EQ(hand_overs(2, [](View& other) { other.match_index = {}; }), 0U);
  EXPECT_EQ(hand_overs(2, [](View& other) { other.is_learner = true; }), 0U);
  EXPECT_EQ(hand_overs(4, [](View& other) { other.state = raft::ProgressState::snapshot; }), 0U);
  EXPECT_EQ(hand_overs(4, [](View& other) { other.recently_active = false; }), 1U) << "three of five are enough";
}

}  // namespace
}  // namespace weir::broker::test
