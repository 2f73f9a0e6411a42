#include "broker/core/writing/coalescer.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/core/fakes.hpp"
#include "tests/support/core/samples.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker::test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

/// A leader alone: what is durable is committed. Entries are not applied; the tests say how that ended.
class Coalescing : public testing::Test {
 protected:
  Coalescing() {
    replica.begin(config(), empty_log());
    while (!replica.leads()) {
      replica.tick();
      settle_replica();
    }
    settle();
    disk.log.clear();
  }

  static raft::Config config() {
    raft::Config config;
    config.id = raft::NodeId{1};
    config.uncommitted_bytes_max = std::size_t{4} << 20U;
    return config;
  }
  /// Of the only voter.
  static raft::Recovered empty_log() {
    raft::Recovered recovered;
    const raft::Configuration alone{.voters = {raft::NodeId{1}}, .learners = {}};
    recovered.configurations = {{.index = {}, .configuration = std::make_shared<raft::Configuration>(alone)}};
    return recovered;
  }
  static Replica::Hooks hooks() {
    return {.may_send = [](const raft::Message&) { return true; },
            .stamp = [](raft::Message&) {},
            .before_install = {},
            .installing = {},
            .installed = {}};
  }
  void settle_replica() {
    while (replica.next_output()) {}
  }
  void submit(const Request& request, std::uint64_t timeout_ms = 1'000) {
    const std::size_t place = outcomes.size();
    outcomes.emplace_back();
    coalescer.submit(job_of(request, clock.steady + timeout_ms * 1'000,
                            [this, place](const wire::Outcome& outcome) { outcomes[place] += text_of(outcome); }));
  }
  bool flush() {
    const bool proposed = coalescer.flush();
    settle_replica();
    return proposed;
  }
  void settle() {
    settle_replica();
    disk.finish_all();
    settle_replica();
  }
  /// The entry at the end of the disk's log is applied with these results.
  void applied(std::vector<wire::Outcome> results, std::uint64_t term = 0) {
    raft::Entry entry = disk.log.back();
    entry.term = term == 0 ? entry.term : raft::Term{term};
    coalescer.applied(*decoded(entry), results);
  }
  static wire::Outcome stored(std::uint64_t position) {
    return wire::Published{.results = {{.offset = {}, .position = Position{position}, .time_ms = 1}}};
  }

  FakeDisk disk;
  FakeNetwork network;
  FakeClock clock;
  LogTime log_time;
  FakeLife life;
  Loop loop{[this] { static_cast<void>(loop.take_request()); }, [] {}};
  Replica::Limits limits{.disk_stall_timeout_ms = 1'000, .snapshot_piece_bytes = 1};
  Replica replica{limits, disk, network, clock, log_time, life.life, loop, hooks()};
  std::vector<WriteJob> given_back;
  std::vector<std::string> outcomes;
  int tries = 0;  ///< to encode and propose: knows_log_time is the last condition for that
  Coalescer coalescer{replica,
                      log_time,
                      clock,
                      {.give_back = [this](WriteJob job) { given_back.push_back(std::move(job)); },
                       .answer = [](WriteJob& job, wire::Outcome& outcome) { job.answer(std::move(outcome)); },
                       .knows_log_time = [this] { return ++tries > 0; }}};
};

TEST_F(Coalescing, ALoneWriteWaitsForNobody) {
  submit({.events = {{}}});
  EXPECT_TRUE(flush());
  EXPECT_THAT(disk.writes, SizeIs(1));
}

TEST_F(Coalescing, GathersWhatArrivesWhileTheDiskIsAtWork) {
  submit({.events = {{}}});
  flush();
  submit({.events = {{}}});
  submit({.events = {{}, {}}});
  EXPECT_FALSE(flush());
  settle();
  EXPECT_TRUE(flush());
  settle();
  ASSERT_THAT(disk.log, SizeIs(2));
  const auto entry = decoded(disk.log[1]);
  EXPECT_EQ(entry->publish()->request_count(), 2U) << "requests keep their boundaries";
  EXPECT_EQ(entry->publish()->event_count(), 3U);
}

TEST_F(Coalescing, AFullEntryQueuesBehindTheOneThatIsBeingWrittenButNoThird) {
  const Request half{.events = {{.body = std::string(600'000, 'x')}}};
  submit({.events = {{}}});
  flush();
  submit(half);
  EXPECT_FALSE(flush()) << "more may come";
  for (int i = 0; i < 3; ++i) { submit(half); }
  EXPECT_TRUE(flush());
  EXPECT_FALSE(flush());
  EXPECT_THAT(disk.writes, SizeIs(2));
  settle();
  EXPECT_TRUE(flush());
  EXPECT_TRUE(flush());
  settle();
  EXPECT_TRUE(flush());
  submit({.events = {{}}});
  EXPECT_FALSE(flush()) << "what was proposed no longer counts";
}

TEST_F(Coalescing, WritesThatHaveLeftFillNoEntry) {
  const Request full{.events = {{.body = std::string(600'000, 'x')}, {.body = std::string(600'000, 'y')}}};
  submit({.events = {{}}}, 60'000);
  flush();
  submit(full, 1);
  coalescer.expire(clock.steady + 1'000);
  submit({.events = {{}}});
  EXPECT_FALSE(flush()) << "it has expired";
  submit(full);
  coalescer.leadership_lost();
  submit({.events = {{}}});
  EXPECT_FALSE(flush()) << "it was given back";
}

TEST_F(Coalescing, StampsLogTime) {
  submit({.events = {{}}});
  flush();
  settle();
  EXPECT_EQ(decoded(disk.log[0])->time_ms(), clock.wall);
}

TEST_F(Coalescing, StopsAtTheTargetSizeButTakesALargerRequestAlone) {
  const Request large{.events = {{.body = std::string(700'000, 'x')}}};
  const Request larger{.events = {{.body = std::string(1'000'000, 'x')}, {.body = std::string(1'000'000, 'y')}}};
  submit({.events = {{}}});
  flush();
  submit(large);
  submit(large);
  submit(larger);
  submit({.events = {{}}});
  for (int i = 0; i < 8; ++i) {
    settle();
    flush();
  }
  std::vector<std::uint32_t> counts;
  for (const auto& entry : disk.log) { counts.push_back(decoded(entry)->publish()->request_count()); }
  EXPECT_THAT(counts, ElementsAre(1, 1, 1, 1, 1));
}

// Each topic costs time of its own, and the strand is held until the whole entry is applied.
TEST_F(Coalescing, PutsFewerEventsIntoAnEntryIfTheirTopicsDiffer) {
  submit({.events = {{}}});
  flush();
  for (int i = 0; i < 700; ++i) { submit({.events = {{.topic = "few/" + std::to_string(i % 20)}}}); }
  for (int i = 0; i < 700; ++i) { submit({.events = {{.topic = "many/" + std::to_string(i)}}}); }
  for (int i = 0; i < 8; ++i) {
    settle();
    flush();
  }
  ASSERT_THAT(disk.log, SizeIs(3));
  EXPECT_GT(decoded(disk.log[1])->publish()->request_count(), 700U) << "few topics cost little, however many events";
  for (const auto& entry : disk.log) { EXPECT_LE(decoded(entry)->publish()->topics().size(), 512U); }
}

TEST_F(Coalescing, KeepsTheOrderOfClaimsAndPublishes) {
  submit({.events = {{}}});
  flush();
  submit({.events = {{}}});
  coalescer.submit(job_of(wire::IdClaim{.topic = "t", .source = {}, .id = "a"}, clock.steady + 1'000'000,
                          [](const wire::Outcome&) {}));
  submit({.events = {{}}});
  for (int i = 0; i < 6; ++i) {
    settle();
    flush();
  }
  std::vector<raft::Command> commands;
  for (const auto& entry : disk.log) { commands.push_back(entry.command); }
  using enum raft::Command;
  EXPECT_THAT(commands, ElementsAre(publish, publish, dedup, publish));
}

TEST_F(Coalescing, WritesOfAllKindsShareOneAppendAndEachGetsTheOutcomeOfItsOwnEntry) {
  submit({.events = {{}}});
  flush();
  for (int i = 0; i < 3; ++i) {
    submit({.events = {{}}});
    submit({.events = {{}}, .key = "k" + std::to_string(i)});
  }
  settle();
  EXPECT_TRUE(flush());
  EXPECT_THAT(disk.writes, SizeIs(1));
  settle();
  EXPECT_FALSE(flush()) << "nothing is left";
  ASSERT_THAT(disk.log, SizeIs(7));
  for (std::uint64_t i = 0; i < disk.log.size(); ++i) {
    std::vector<wire::Outcome> results{stored(i + 1)};
    coalescer.applied(*decoded(disk.log[i]), results);
  }
  EXPECT_THAT(outcomes, ElementsAre("0@1", "0@2", "0@3", "0@4", "0@5", "0@6", "0@7"));
}

TEST_F(Coalescing, AFullAppendQueuesBehindOneOfSeveralEntries) {
  submit({.events = {{}}});
  submit({.events = {{}}, .key = "k"});
  flush();
  submit({.events = std::vector<Event>(2, {.body = std::string(600'000, 'x')})});
  EXPECT_TRUE(flush());
}

TEST_F(Coalescing, AnAppendHasABoundedNumberOfEntries) {
  for (int i = 0; i < 1'500; ++i) { submit({.events = {{}}, .key = i % 2 == 0 ? "" : std::to_string(i)}); }
  flush();
  settle();
  EXPECT_THAT(disk.log, SizeIs(testing::AllOf(testing::Gt(500U), testing::Le(1'024U))));
}

TEST_F(Coalescing, AnAppendThatRaftRefusedKeepsItsOrder) {
  submit({.events = std::vector<Event>(4, {.body = std::string(900'000, 'x')})});
  flush();
  for (const char* id : {"a", "b", "c", "d", "e"}) {
    submit({.events = {{.id = id, .body = std::string(250'000, 'x')}}, .key = *id == 'c' ? "k" : ""});
  }
  EXPECT_FALSE(flush()) << "too much is uncommitted";
  for (int i = 0; i < 3; ++i) {
    settle();
    flush();
  }
  std::string ids;
  for (const auto& entry : disk.log) {
    const auto events = *decoded(entry)->publish();
    for (std::uint32_t i = 0; i < events.event_count(); ++i) { ids += events.id(i); }
  }
  EXPECT_EQ(ids, "abcde");
}

// An entry with more claims than a reader of the format takes would stop every node.
TEST_F(Coalescing, PutsNoMoreClaimsIntoAnEntryThanCanBeReadBack) {
  submit({.events = {{}}});
  flush();
  for (std::size_t i = 0; i <= wire::kBatchEventsMax; ++i) {
    coalescer.submit(job_of(wire::IdClaim{.topic = "t", .source = {}, .id = std::to_string(i)},
                            clock.steady + 1'000'000, [](const wire::Outcome&) {}));
  }
  for (int i = 0; i < 6; ++i) {
    settle();
    flush();
  }
  std::size_t claims = 0;
  for (std::size_t i = 1; i < disk.log.size(); ++i) {
    const auto entry = decode(disk.log[i]);
    ASSERT_TRUE(entry) << entry.error();
    claims += (*entry)->dedup()->claims.size();
  }
  EXPECT_EQ(claims, wire::kBatchEventsMax + 1);
}

TEST_F(Coalescing, AnswersEachRequestWithItsOwnOutcome) {
  submit({.events = {{}}});
  flush();
  settle();
  applied({stored(1)});
  submit({.events = {{}}});
  submit({.events = {{}}});
  flush();
  settle();
  applied({stored(2), stored(3)});
  EXPECT_THAT(outcomes, ElementsAre("0@1", "0@2", "0@3"));
  EXPECT_EQ(coalescer.pending(), 0U);
}

TEST_F(Coalescing, GivesBackWhatAnotherLeadersEntryReplaced) {
  submit({.events = {{}}});
  flush();
  settle();
  applied({stored(1)}, 99);
  EXPECT_THAT(given_back, SizeIs(1));
  EXPECT_THAT(outcomes, ElementsAre(""));
}

TEST_F(Coalescing, GivesBackWhatItHasProposedBehindAnEntryOfALaterTerm) {
  for (int i = 0; i < 3; ++i) {
    submit({.events = {{}}});
    flush();
    settle();
  }
  disk.log.resize(1);
  applied({stored(1)}, 99);
  EXPECT_THAT(given_back, SizeIs(3));
  EXPECT_EQ(coalescer.pending(), 0U);
}

TEST_F(Coalescing, GivesBackWhatWaitsWhenLeadershipIsLostAndKeepsWhatWasProposed) {
  submit({.events = {{}}});
  flush();
  submit({.events = {{}}});
  coalescer.leadership_lost();
  EXPECT_THAT(given_back, SizeIs(1));
  EXPECT_EQ(coalescer.pending(), 1U);
  settle();
  applied({stored(1)});
  EXPECT_EQ(outcomes[0], "0@1") << "its fate is known after all";
}

TEST_F(Coalescing, AnEntryThatRaftRefusedIsNotEncodedAgainUntilThereIsRoom) {
  const Request large{.events = std::vector<Event>(3, {.body = std::string(900'000, 'x')})};
  submit(large);
  EXPECT_TRUE(flush());
  submit(large);
  for (int i = 0; i < 5; ++i) { EXPECT_FALSE(flush()) << "too much is uncommitted"; }
  EXPECT_EQ(tries, 2);
  settle();
  EXPECT_TRUE(flush());
  EXPECT_EQ(tries, 3);
}

TEST_F(Coalescing, Fault065AtTheDeadlineProposedIsUnknownAndWaitingIsRefused) {
  submit({.events = {{}}}, 100);
  flush();
  submit({.events = {{}}}, 100);
  clock.pass_ms(100);
  coalescer.expire(clock.steady);
  EXPECT_THAT(outcomes, ElementsAre("outcome_unknown(0)", "overloaded(0)"));
  settle();
  applied({stored(1)});
  EXPECT_THAT(outcomes, ElementsAre("outcome_unknown(0)", "overloaded(0)")) << "answered once";
  EXPECT_EQ(coalescer.pending(), 0U);
}

TEST_F(Coalescing, HoldsNothingForRequestsThatWereAllAnswered) {
  submit({.events = {{}}}, 100);
  flush();
  clock.pass_ms(100);
  coalescer.expire(clock.steady);
  EXPECT_EQ(coalescer.pending(), 0U);
}

TEST_F(Coalescing, LetsACallbackSettleWhatExpires) {
  coalescer.submit(job_of({.events = {{}}}, clock.steady + 1'000, [this](const wire::Outcome& outcome) {
    outcomes.push_back(text_of(outcome));
    disk.finish_all();
    applied({stored(1), stored(2)});
  }));
  submit({.events = {{}}}, 1);
  flush();
  clock.pass_ms(1);
  coalescer.expire(clock.steady);
  EXPECT_THAT(outcomes, ElementsAre("outcome_unknown(0)", "outcome_unknown(0)"));
}

TEST_F(Coalescing, AbandonedSaysWhatIsUnknown) {
  submit({.events = {{}}});
  flush();
  submit({.events = {{}}});
  coalescer.abandon("stopping");
  EXPECT_THAT(outcomes, ElementsAre("outcome_unknown(0)", "no_leader(0)"));
  EXPECT_EQ(coalescer.pending(), 0U);
}

}  // namespace
}  // namespace weir::broker::test
