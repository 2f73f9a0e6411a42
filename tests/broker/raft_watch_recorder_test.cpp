// What is kept for those who watch the consensus, and for how long: the ring, traces, and an election of three nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/watch/recorder.hpp"
#include "broker/watch/ring.hpp"
#include "broker/watch/traces.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::watch {
namespace {

using test::NodeFixture;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr std::size_t kAll = 1'000'000;

What commit(std::uint64_t index) {
  return Committed{.index = raft::Index{index}};
}
What lost(std::uint64_t term) {
  return QuorumLost{.term = raft::Term{term}};
}
std::vector<std::uint64_t> numbers(const Batch& batch) {
  std::vector<std::uint64_t> numbers;
  for (const Event& event : batch.events) { numbers.push_back(event.seq); }
  return numbers;
}

TEST(RaftWatchRing, ReadsBothShelvesInOneOrder) {
  Ring ring(10);
  ring.add(1, commit(1), Rarity::frequent);
  ring.add(2, lost(1), Rarity::rare);
  ring.add(3, commit(2), Rarity::frequent);
  ring.add(4, lost(2), Rarity::rare);
  const Batch first = ring.read({}, 3, Detail::everything);
  EXPECT_THAT(numbers(first), ElementsAre(10, 11, 12));
  EXPECT_FALSE(first.up_to_date);
  const Batch second = ring.read(first.next, 3, Detail::everything);
  EXPECT_THAT(numbers(second), ElementsAre(13));
  EXPECT_TRUE(second.up_to_date);
  EXPECT_EQ(second.next, ring.end());
  EXPECT_THAT(ring.read(ring.end(), 3, Detail::everything).events, IsEmpty());
}

TEST(RaftWatchRing, LeavesOutFrequentEventsAndDoesNotCallThemMissing) {
  Ring ring(1, {.rare_bytes = 10'000, .frequent_bytes = 2 * sizeof(Event)});
  for (std::uint64_t i = 0; i < 10; ++i) { ring.add(i, commit(i), Rarity::frequent); }
  ring.add(10, lost(1), Rarity::rare);
  const Batch batch = ring.read({}, kAll, Detail::rare_only);
  EXPECT_THAT(numbers(batch), ElementsAre(11));
  EXPECT_EQ(batch.skipped, 0U);
  EXPECT_TRUE(batch.up_to_date);
}

TEST(RaftWatchRing, KeepsItsBoundsAndLosesFrequentEventsFirst) {
  const Ring::Limits limits{.rare_bytes = 20 * sizeof(Event), .frequent_bytes = 5 * sizeof(Event)};
  Ring ring(1, limits);
  for (std::uint64_t i = 1; i <= 20; ++i) {
    ring.add(i, lost(i), Rarity::rare);
    ring.add(i, commit(i), Rarity::frequent);
    EXPECT_LE(ring.bytes(), limits.rare_bytes + limits.frequent_bytes);
  }
  const Batch batch = ring.read({}, kAll, Detail::everything);
  EXPECT_THAT(batch.events, SizeIs(25)) << "all rare ones, and the last five others";
  EXPECT_EQ(batch.skipped, 15U);
}

TEST(RaftWatchRing, CountsWhatEventsHoldOutsideThemselves) {
  Ring ring(1, {.rare_bytes = 3 * (sizeof(Event) + 1'000), .frequent_bytes = 0});
  for (int i = 0; i < 10; ++i) {
    ring.add(1, PeerChanged{.name = std::string(1'000, 'n'), .link = PeerLink::up}, Rarity::rare);
  }
  EXPECT_THAT(ring.read({}, kAll, Detail::everything).events, SizeIs(3));
}

TEST(RaftWatchRing, BeginsAtATime) {
  Ring ring(1);
  ring.add(100, lost(1), Rarity::rare);
  ring.add(200, commit(1), Rarity::frequent);
  ring.add(300, lost(2), Rarity::rare);
  EXPECT_THAT(numbers(ring.read(ring.since(0), kAll, Detail::everything)), ElementsAre(1, 2, 3));
  EXPECT_THAT(numbers(ring.read(ring.since(200), kAll, Detail::everything)), ElementsAre(2, 3));
  EXPECT_EQ(ring.since(301), ring.end());
}

TEST(RaftWatchTraces, AreBounded) {
  Traces traces;
  for (std::size_t i = 0; i < Traces::kOpenMax; ++i) { EXPECT_NE(traces.begin(raft::kNobody, "t", 1), 0U); }
  EXPECT_EQ(traces.begin(raft::kNobody, "t", 1), 0U);
  traces.answered(1, wire::Refused{}, 2);
  EXPECT_NE(traces.begin(raft::kNobody, "t", 1), 0U) << "a refused write makes room";
}

/// n1 of three nodes, or alone, with a recorder.
class RaftWatchRecorder : public testing::Test {
 protected:
  void watch(NodeFixture& fixture) {
    const std::shared_ptr<const Clock> clock(std::shared_ptr<void>(), &fixture.clock);
    recorder = std::make_shared<Recorder>(clock, 1);
    fixture.node->observe(recorder);
  }
  template <class Kind>
  std::vector<Kind> all(Detail detail = Detail::everything) {
    std::vector<Kind> found;
    for (const Event& event : recorder->ring().read({}, kAll, detail).events) {
      if (const auto* one = std::get_if<Kind>(&event.what)) { found.push_back(*one); }
    }
    return found;
  }
  std::vector<raft::Role> roles(Detail detail) {
    std::vector<raft::Role> roles;
    for (const auto& changed : all<raft::RoleChanged>(detail)) { roles.push_back(changed.role); }
    return roles;
  }
  std::shared_ptr<Recorder> recorder;
};

TEST_F(RaftWatchRecorder, AnElectionShowsAsOne) {
  NodeFixture three;
  watch(three);
  three.join();
  three.lead();
  const auto elections = all<Election>(Detail::rare_only);
  ASSERT_THAT(elections, SizeIs(1));
  EXPECT_EQ(elections[0].end, ElectionEnd::won);
  EXPECT_EQ(elections[0].tries, 1U);
  EXPECT_EQ(elections[0].term, three.node->status().term);
  EXPECT_THAT(roles(Detail::rare_only),
              ElementsAre(raft::Role::pre_candidate, raft::Role::candidate, raft::Role::leader));
  EXPECT_THAT(all<VoteAsked>(Detail::rare_only), SizeIs(2));
  EXPECT_THAT(all<EntriesSent>(), IsEmpty()) << "nobody looks closely";
}

TEST_F(RaftWatchRecorder, TheTimeWithoutALeaderBeginsAtItsLastMessage) {
  NodeFixture three;
  watch(three);
  three.join();
  for (int heartbeat = 0; heartbeat < 200; ++heartbeat) {
    three.follow(raft::Term{2}, 1, 1);
    three.tick(1);
  }
  three.lead();
  const auto elections = all<Election>();
  ASSERT_THAT(elections, SizeIs(1));
  const std::uint64_t waited_ms = (elections[0].leaderless_us - elections[0].took_us) / 1000;
  const NodeConfig defaults;
  EXPECT_GE(waited_ms + defaults.tick_ms, defaults.election_timeout_min_ms);
  EXPECT_LE(waited_ms, defaults.election_timeout_max_ms);
}

TEST_F(RaftWatchRecorder, ANodeThatIsCutOffForLongAddsLittleUntilItHasALeaderAgain) {
  NodeFixture three;
  watch(three);
  three.join();
  three.obedient.clear();
  three.tick(6'000);
  EXPECT_THAT(roles(Detail::rare_only), ElementsAre(raft::Role::pre_candidate));
  EXPECT_THAT(all<Election>(), IsEmpty());
  three.follow(raft::Term{2}, 1, 1);
  three.settle();
  const auto elections = all<Election>();
  ASSERT_THAT(elections, SizeIs(1));
  EXPECT_EQ(elections[0].end, ElectionEnd::lost);
  EXPECT_GT(elections[0].tries, 100U);
  EXPECT_GT(elections[0].took_us, 50'000'000U);
}

TEST_F(RaftWatchRecorder, ReplicationIsShownWhileSomebodyLooksClosely) {
  NodeFixture three;
  watch(three);
  three.join();
  three.lead();
  auto presence = recorder->look_closely();
  three.tick();
  for (const char* id : {"a", "b", "c"}) { three.publish({.events = {{.id = id}}}); }
  three.settle();
  three.tick(2);
  const auto sent = all<EntriesSent>();
  ASSERT_THAT(sent, SizeIs(2)) << "one for each follower, however many messages there were";
  EXPECT_EQ(sent[0].last, three.node->status().last_index);
  EXPECT_THAT(all<EntriesAcknowledged>(), SizeIs(2));
  EXPECT_THAT(all<Flushed>(), SizeIs(1));
  EXPECT_THAT(all<AppliedTo>(), SizeIs(1));
  presence.reset();
  three.tick();
  const Place end = recorder->ring().end();
  three.publish({.events = {{.id = "d"}}});
  three.settle();
  three.tick(20);
  EXPECT_EQ(recorder->ring().end(), end);
}

TEST_F(RaftWatchRecorder, ABusyNodeSumsUpForLongerAndTellsAllInTheEnd) {
  NodeFixture three;
  watch(three);
  three.join();
  three.lead();
  const auto presence = recorder->look_closely();
  three.tick();
  for (int tick = 0; tick < 300; ++tick) {
    three.publish({.events = {{.id = std::to_string(tick)}}});
    three.settle();
    three.tick();
  }
  const std::size_t shown = all<Committed>().size();
  EXPECT_GE(shown, 3'000'000 / Recorder::kSumsEveryUs);
  EXPECT_LE(shown, 3'000'000 / Recorder::kSumsEveryUs + Recorder::kSumsAtOnce + 1);
  three.settle();
  three.tick(4);
  EXPECT_EQ(all<Committed>().back().index, three.node->status().commit_index);
}

TEST_F(RaftWatchRecorder, AWriteIsFollowedThroughTheLeader) {
  NodeFixture three;
  watch(three);
  three.join();
  three.lead();
  const auto presence = recorder->look_closely();
  three.tick();
  auto request = *to_write_request(test::bytes_of({.events = {{.id = "a"}}}));
  const TraceId trace = recorder->begin_trace(request, three.clock.steady - 10);
  three.node->write(std::move(request), 1'000, [](const wire::Outcome&) {}, trace);
  three.settle();
  EXPECT_THAT(all<std::shared_ptr<const Trace>>(), IsEmpty()) << "slower members and readers may still come";
  for (int i = 0; i < 4; ++i) {
    three.tick(10);
    three.settle();
  }
  const auto traces = all<std::shared_ptr<const Trace>>();
  ASSERT_THAT(traces, SizeIs(1));
  EXPECT_EQ(traces[0]->position, Position{1});
  EXPECT_EQ(traces[0]->index, three.node->status().last_index);
  std::vector<int> disks(3);
  std::vector<Stage> stages;
  for (const Step& step : traces[0]->steps) {
    if (step.stage == Stage::on_disk) {
      ++disks[step.node == raft::kNobody ? 0 : step.node == test::id_of("n2") ? 1 : 2];
    } else {
      stages.push_back(step.stage);
    }
  }
  EXPECT_THAT(disks, ElementsAre(1, 1, 1));
  EXPECT_THAT(stages, ElementsAre(Stage::received, Stage::appended, Stage::committed, Stage::applied));
}

}  // namespace
}  // namespace weir::broker::watch
