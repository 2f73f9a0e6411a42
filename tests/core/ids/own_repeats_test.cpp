// A request that the broker itself hands over again is "stored", not "duplicate", if its first try was: FAULTS 58.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/writing/own_repeats.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

using Kind = wire::Setting::Kind;

/// n1 leads; n2 forwards what its clients ask.
class OwnRepeat : public testing::Test {
 protected:
  void join() {
    three.join();
    three.lead();
  }
  enum class Try : std::uint8_t { first = 1, again = 2 };
  /// How the request that n2 calls `number` ended.
  std::string forward(std::uint64_t number, Try which, raft::Command command, raft::Bytes request) {
    wire::Forward forward{
        .number = number, .boot_nonce = 77, .command = command, .timeout_ms = 1'000, .request = std::move(request)};
    forward.again = which == Try::again;
    three.network.sent.clear();
    three.node->peer_message(id_of("n2"), {.incarnation = 2, .boot_nonce = 77}, std::move(forward));
    std::string answer;
    for (int i = 0; i < 10 && answer.empty(); ++i) {
      three.disk.finish_all();
      for (auto& [to, message] : std::exchange(three.network.sent, {})) {
        if (const auto* reply = std::get_if<wire::ForwardReply>(&message)) {
          answer = text_of(reply->outcome);
        } else if (const auto* asked = std::get_if<raft::Message>(&message)) {
          have_it(to == id_of("n2") ? "n2" : "n3", *asked);
        }
      }
    }
    three.settle();
    return answer;
  }
  void have_it(const std::string& peer, const raft::Message& asked) {
    if (const auto* append = std::get_if<raft::AppendEntries>(&asked.body)) {
      raft::AppendEntriesReply reply;
      reply.answer = raft::AppendAnswer::matched;
      reply.match_index = append->prev_log_index + append->entries.size();
      three.receive(peer, asked.term, reply);
    }
  }
  std::string publish(std::uint64_t number, Try which, const Request& request) {
    const auto view = view_of(request);
    return forward(number, which, view.is_batch() ? raft::Command::batch : raft::Command::publish, view.bytes());
  }
  std::string claim(std::uint64_t number, Try which, const std::string& id) {
    return forward(number, which, raft::Command::dedup,
                   wire::encode(wire::DedupEntry{.time_ms = 0, .claims = {{.topic = "t", .source = {}, .id = id}}}));
  }
  void remember_forever() {
    const wire::TopicChange change{
        .topic = "t",
        .action = wire::TopicAction::put,
        .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {.kind = Kind::forever, .value = 0}}};
    ASSERT_EQ(
        forward(1, Try::first, raft::Command::topic, wire::encode(wire::TopicEntry{.time_ms = 0, .changes = {change}})),
        "created 0-0");
  }

  NodeFixture three;
};

TEST_F(OwnRepeat, IsStoredAndAnothersIsADuplicate) {
  join();
  const Request request{.events = {{.id = "a"}, {.id = "b"}}};
  EXPECT_EQ(publish(7, Try::first, request), "0@1 1@2");
  EXPECT_EQ(publish(7, Try::again, request), "0@1 1@2");
  EXPECT_EQ(publish(8, Try::first, request), "0@1d 1@2d") << "the client asked again";
  EXPECT_EQ(publish(9, Try::again, request), "0@1d 1@2d") << "the first try of this one was never stored";
}

TEST_F(OwnRepeat, SaysOfEachEventWhatTheFirstTryWouldHaveSaid) {
  join();
  EXPECT_EQ(publish(6, Try::first, {.events = {{.id = "old"}}}), "0@1");
  const Request request{.events = {{.id = "old"}, {.id = "a"}, {.id = "a"}, {.id = "b"}}};
  const std::string first = publish(7, Try::first, request);
  EXPECT_EQ(first, "0@1d 1@2 1@2d 2@3");
  EXPECT_EQ(publish(7, Try::again, request), first);
}

TEST_F(OwnRepeat, IsKnownByTheKeyOfABatchToo) {
  join();
  const Request request{.events = {{.id = "a"}, {}}, .key = "batch"};
  const std::string first = publish(7, Try::first, request);
  EXPECT_EQ(first, "0@1 1@2");
  EXPECT_EQ(publish(7, Try::again, request), first);
  EXPECT_EQ(publish(8, Try::first, request), "0@1d 1@2d");
}

TEST_F(OwnRepeat, OfDelayedEventsHasScheduledThemWhetherTheyStillWaitOrNot) {
  join();
  const std::uint64_t now_ms = three.clock.wall;
  const Request request{.events = {{.id = "soon", .due = due_after(20)},
                                   {.id = "a"},
                                   {.id = "later", .due = due_after(60'000)},
                                   {.id = "later", .due = due_after(60'000)}}};
  const std::string soon = "due " + std::to_string(now_ms + 20);
  const std::string later = "due " + std::to_string(now_ms + 60'000);
  const std::string first = soon + " 0@2 " + later + " " + later + "d";
  EXPECT_EQ(publish(7, Try::first, request), first);
  EXPECT_EQ(publish(7, Try::again, request), first);
  for (int i = 0; i < 5; ++i) {
    three.tick();
    three.settle();
  }
  EXPECT_EQ(publish(7, Try::again, request), first) << "one is delivered";
  EXPECT_EQ(publish(8, Try::again, request), "1@4d 0@2d " + later + "d " + later + "d") << "another client's";
}

TEST_F(OwnRepeat, OfABatchWithDelayedEventsNeedsNoIds) {
  join();
  const Request request{.events = {{.due = due_at(9'000'000)}, {}}, .key = "batch"};
  EXPECT_EQ(publish(7, Try::first, request), "due 9000000 0@2");
  EXPECT_EQ(publish(7, Try::again, request), "due 9000000 0@2");
  EXPECT_EQ(publish(8, Try::first, request), "due 9000000d 0@2d");
}

TEST_F(OwnRepeat, OfADelayedEventIsKnownToANodeThatHasOnlyAppliedTheFirstTry) {
  join();
  const Request request{.events = {{.id = "a", .due = due_at(9'000'000)}}};
  EXPECT_EQ(publish(7, Try::first, request), "due 9000000");
  three.restart();
  join();
  EXPECT_EQ(publish(7, Try::again, request), "due 9000000");
}

TEST_F(OwnRepeat, IsKnownWhereIdsOutliveTheirEvents) {
  join();
  remember_forever();
  const Request request{.events = {{.id = "a"}}};
  EXPECT_EQ(publish(7, Try::first, request), "0@1");
  EXPECT_EQ(publish(7, Try::again, request), "0@1");
  EXPECT_EQ(publish(8, Try::first, request), "0@1d");
  EXPECT_EQ(claim(9, Try::first, "c"), "claimed_now");
  EXPECT_EQ(claim(9, Try::again, "c"), "claimed_now");
}

TEST_F(OwnRepeat, OfAClaimHasClaimed) {
  join();
  EXPECT_EQ(claim(7, Try::first, "a"), "claimed_now");
  EXPECT_EQ(claim(7, Try::again, "a"), "claimed_now");
  EXPECT_EQ(claim(8, Try::again, "a"), "claimed_before");
}

TEST_F(OwnRepeat, OfAClaimThatCameBeforeTheReleaseHasNotClaimed) {
  join();
  const wire::IdClaim plain{.topic = "t", .source = {}, .id = "a"};
  wire::IdClaim owned = plain;
  owned.owner = "w";
  wire::IdClaim release = owned;
  release.action = wire::ClaimAction::release;
  std::uint64_t number = 5;
  // The first one is on its way to the disk while the others arrive, so these share an entry.
  for (const wire::IdClaim& asked : {owned, plain, release, plain}) {
    wire::Forward forward{.number = ++number,
                          .boot_nonce = 77,
                          .command = raft::Command::dedup,
                          .timeout_ms = 1'000,
                          .request = wire::encode(wire::DedupEntry{.time_ms = 0, .claims = {asked}})};
    three.node->peer_message(id_of("n2"), {.incarnation = 2, .boot_nonce = 77}, std::move(forward));
  }
  three.settle();
  ASSERT_EQ(decoded(three.disk.log.back())->dedup()->claims.size(), 3U);
  EXPECT_EQ(claim(7, Try::again, "a"), "claimed_before") << "the id was not free yet";
  EXPECT_EQ(claim(9, Try::again, "a"), "claimed_now");
}

TEST_F(OwnRepeat, IsLookedForOnDiskIfNeedBe) {
  three.adapt = [](NodeConfig& config) { config.entry_cache_bytes = 1; };
  three.restart();
  join();
  const Request request{.events = {{.id = "a"}}};
  EXPECT_EQ(publish(7, Try::first, request), "0@1");
  EXPECT_EQ(publish(8, Try::first, {.events = {{.id = "b"}}}), "1@2");
  EXPECT_EQ(publish(7, Try::again, request), "0@1");
}

// What comes to the leader itself is asked of nobody else: it costs nothing.
TEST_F(OwnRepeat, NeedsNoNumberWhereTheLeaderWasAsked) {
  join();
  three.publish({.events = {{.id = "a"}}});
  three.settle();
  EXPECT_EQ(three.disk.log.back().data, merged({{.events = {{.id = "a"}}}}, decoded(three.disk.log.back())->time_ms()));
}

/// A claim of an id that is kept forever, tried again where the id's place has moved from memory to disk.
class OwnRepeatOfAMovedId : public testing::Test {
 protected:
  OwnRepeatOfAMovedId() {
    log.change(wire::TopicChange{
        .topic = "t",
        .action = wire::TopicAction::put,
        .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {.kind = Kind::forever, .value = 0}}});
  }
  /// All in one entry. The first has number 1, the next one 2.
  std::vector<std::string> claim(const std::vector<wire::IdClaim>& claims) {
    wire::DedupEntry together{.time_ms = 1'000, .claims = claims};
    for (std::uint64_t number = 1; number <= claims.size(); ++number) { together.numbers.push_back(number); }
    raft::Entry entry = claims_entry(1, claims);
    entry.data = wire::encode(together);
    entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    std::vector<std::string> texts;
    for (const wire::Outcome& outcome : log.apply(std::move(entry)).outcomes) { texts.push_back(text_of(outcome)); }
    return texts;
  }
  void move_ids() {
    std::vector<storage::KeyedPlace> ids;
    ASSERT_TRUE(ids_in_delta(log.state.take_delta(), ids).has_value());
    log.state.take_id_runs(
        {std::make_shared<sim::MemoryIdRun>(raft::Index{1}, log.state.applied_index(), std::move(ids))});
    log.state.sweep_ids();
    ASSERT_EQ(log.state.ids().index().size(), 0U);
  }
  std::string try_again(std::uint64_t number, const wire::IdClaim& claim) {
    std::string answer;
    WriteJob job = job_of(claim, 1'000'000, [&answer](const wire::Outcome& outcome) { answer = text_of(outcome); });
    job.log_number = number;
    job.again = true;
    Applied applied = log.claim({claim});
    disk.log = log.log;
    own_repeats.answer(job, applied.outcomes.at(0));
    disk.finish_all();
    return answer;
  }

  const wire::IdClaim plain{.topic = "t", .source = {}, .id = "a"};
  const wire::IdClaim leased{.topic = "t", .source = {}, .id = "a", .owner = "w", .lease_ms = 60'000};
  Applying log;

 private:
  FakeDisk disk;
  EntryCache cache{1};
  ReadPace pace{1};
  TurnsAtOnce turns;
  NoBucket bucket{log.state, disk};
  PackReads packs{log.state, disk, bucket.link, turns, 0, {}};
  LogReader reader{
      log.state, cache, disk, packs, pace, turns, [](const storage::Error& error) { ADD_FAILURE() << error.text; }};
  OwnRepeats own_repeats{log.state, reader, packs};
};

TEST_F(OwnRepeatOfAMovedId, HasClaimedIfTheFirstTryHas) {
  ASSERT_THAT(claim({plain, plain}), testing::ElementsAre("claimed_now", "claimed_before"));
  move_ids();
  EXPECT_EQ(try_again(1, plain), "claimed_now");
  EXPECT_EQ(try_again(2, plain), "claimed_before") << "the other one in this entry has it";
  EXPECT_EQ(try_again(3, plain), "claimed_before") << "the first try of this one was never stored";
}

TEST_F(OwnRepeatOfAMovedId, HasNotClaimedWhatTheOwnerOfALeaseKept) {
  claim({leased});
  wire::IdClaim for_good = leased;
  for_good.lease_ms = 0;
  ASSERT_THAT(claim({plain, for_good}), testing::ElementsAre(testing::HasSubstr("claimed_before"), "claimed_before w"));
  move_ids();
  EXPECT_EQ(try_again(1, plain), "claimed_before");
}

TEST_F(OwnRepeatOfAMovedId, HasNotClaimedWhatWasReleasedAfterIt) {
  claim({leased});
  wire::IdClaim release = leased;
  release.action = wire::ClaimAction::release;
  release.lease_ms = 0;
  ASSERT_THAT(claim({plain, release, plain}),
              testing::ElementsAre(testing::HasSubstr("claimed_before"), "released w", "claimed_now"));
  move_ids();
  EXPECT_EQ(try_again(1, plain), "claimed_before");
}

}  // namespace
}  // namespace weir::broker::test
