// A leader makes claims of what workers want, in order if the group has one
// (docs/design/groups.md#the-leader-hands-out-claims).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "raft/random.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "values/checksum.hpp"

namespace weir::broker::test {
namespace {

using testing::StartsWith;
using wire::GroupAction;

constexpr wire::GroupOrder kByKey{.by = wire::OrderBy::key, .lanes = wire::kLanesDefault};
constexpr int kWantLeaseMs = 500;

class Dispatch : public testing::Test {
 protected:
  struct Response {
    std::string text;  ///< "L2: 3 5" with the positions, and " x1" for a redelivery; empty while the want waits
    std::uint64_t lease = 0;
    std::vector<std::uint64_t> positions = {};
  };

  /// n1 leads, and the group `g` has an event for each letter, which is its key.
  void start(std::string_view letters, std::optional<wire::GroupOrder> order = {}) {
    three.join();
    three.lead();
    pass_ms(10);
    ASSERT_EQ(write({.group = "g", .patterns = {"t"}, .order = order}), "created 0 g1");
    publish(letters);
  }
  void publish(std::string_view letters) {
    Request request;
    Position position = three.node->state().last_position();
    for (const char letter : letters) {
      position = position.next();
      keys[position.value] = letter;
      request.events.push_back({.key = std::string(1, letter)});
    }
    if (!letters.empty()) { three.publish(request); }
    three.settle();
  }
  std::string write(const wire::GroupChange& change) {
    const auto place = three.write(change);
    three.settle();
    return three.outcomes[place];
  }
  static wire::GroupChange want_of(std::uint32_t events_max, std::uint32_t wait_ms, std::uint64_t claim_id) {
    return {.group = "g",
            .action = GroupAction::want,
            .lease_ms = kWantLeaseMs,
            .claim_id = claim_id,
            .want = {.events_max = events_max, .bytes_max = 1'000, .wait_ms = wait_ms}};
  }
  /// Gives the node no turn.
  const Response& want(std::uint32_t events_max, std::uint32_t wait_ms = 0, std::uint64_t claim_id = 0) {
    Response& response = responses.emplace_back();
    three.node->write(want_of(events_max, wait_ms, claim_id == 0 ? 1'000 + responses.size() : claim_id), 60'000,
                      [this, &response](const wire::Outcome& outcome) { response = response_of(outcome); });
    return response;
  }
  std::string claim(std::uint32_t events_max = 10, std::uint64_t claim_id = 0) {
    const Response& response = want(events_max, 0, claim_id);
    three.settle();
    return response.text;
  }
  void commit(std::uint64_t lease, std::uint64_t to) {
    EXPECT_THAT(write({.group = "g", .action = GroupAction::commit, .to = Position{to}, .lease = lease}),
                StartsWith("committed"));
  }
  void nack(std::uint64_t lease, std::uint64_t delay_ms = 0) {
    EXPECT_THAT(write({.group = "g", .action = GroupAction::nack, .lease = lease, .delay_ms = delay_ms}),
                StartsWith("given_back"));
  }
  void pass_ms(int ms) {
    for (int passed = 0; passed < ms; passed += 10) {
      three.tick();
      three.settle();
    }
  }
  /// The events were "aabab", and a lease has ended with only the first one committed.
  void expect_redeliveries_in_order() {
    EXPECT_EQ(claim(), "L2: 2 x1");
    EXPECT_EQ(claim(), "L3: 3 x1");
    EXPECT_EQ(claim(), "idle");
    commit(3, 3);
    EXPECT_EQ(claim(), "L4: 5 x1");
    commit(2, 2);
    EXPECT_EQ(claim(), "L5: 4 x1");
  }
  void expect_saved() const {
    const LocalState& state = three.node->state();
    LocalState restored;
    ASSERT_TRUE(restored.restore(state.save()));
    EXPECT_TRUE(*restored.groups().find("g") == *state.groups().find("g"));
    EXPECT_EQ(restored.groups().digest(), state.groups().digest());
  }

  std::map<std::uint64_t, char> keys;  ///< by position
  std::deque<Response> responses;
  NodeFixture three;

 private:
  /// Repeats the formula of lane_of(), which must never change.
  [[nodiscard]] Response response_of(const wire::Outcome& outcome) const {
    const auto* const changed = std::get_if<wire::GroupChanged>(&outcome);
    if (changed == nullptr || !changed->handed_out) {
      const std::string text = text_of(outcome);
      return {.text = text.substr(0, text.find_first_of(" ("))};
    }
    const wire::GroupOrder order = changed->handed_out->order;
    Response response{.text = "L" + std::to_string(changed->lease) + ":", .lease = changed->lease};
    for (const auto& event : keys) {
      const std::string key(order.by == wire::OrderBy::key ? 1 : 0, event.second);
      const std::uint64_t lane = xxh3(key, xxh3(std::string_view("t"))) % std::max(order.lanes, 1U);
      const auto holds = [&](const wire::GroupPart& part) {
        return part.lane == lane && part.from.value < event.first && event.first <= part.to.value;
      };
      if (std::ranges::none_of(changed->handed_out->parts, holds)) { continue; }
      response.positions.push_back(event.first);
      response.text += " " + std::to_string(event.first);
    }
    if (changed->deliveries != 0) { response.text += " x" + std::to_string(changed->deliveries); }
    return response;
  }
};

TEST_F(Dispatch, SixteenWantsShareOneEntry) {
  start(std::string(40, 'a'));
  const std::size_t entries = three.disk.log.size();
  for (int n = 0; n < 16; ++n) { want(2); }
  three.take_turns();
  EXPECT_EQ(responses.front().text, "") << "no response before the entry is applied";
  three.settle();
  EXPECT_EQ(three.disk.log.size(), entries + 1);
  for (std::uint64_t n = 0; n < 16; ++n) { EXPECT_EQ(responses[n].positions, (std::vector{2 * n + 1, 2 * n + 2})); }
}

TEST_F(Dispatch, SixteenWantsOfAnOrderedGroupShareOneEntry) {
  start("abcdefghijklmnopqrstuvwxyz", kByKey);
  const std::size_t entries = three.disk.log.size();
  for (int n = 0; n < 16; ++n) { want(1); }
  three.settle();
  EXPECT_EQ(three.disk.log.size(), entries + 1);
  EXPECT_EQ(responses.back().lease, 16U);
}

TEST_F(Dispatch, WantsWaitWithoutEntriesForEventsRetriesOrTheirTime) {
  start("");
  const Response& first = want(1, 5'000);
  const Response& second = want(1, 5'000);
  const Response& impatient = want(1, 300);
  const std::size_t entries = three.disk.log.size();
  pass_ms(290);
  EXPECT_EQ(first.text + second.text + impatient.text, "");
  pass_ms(200);
  EXPECT_EQ(impatient.text, "idle");
  EXPECT_EQ(three.disk.log.size(), entries);
  publish("a");
  EXPECT_EQ(first.text, "L1: 1");
  nack(1, 100);
  pass_ms(90);
  EXPECT_EQ(second.text, "");
  pass_ms(20);
  EXPECT_EQ(second.text, "L2: 1 x1");
}

TEST_F(Dispatch, ManyRetriesTakeTurnsWithNewEventsThoughTheWorkerIsSlow) {
  start(std::string(110, 'a'));
  claim(100);
  nack(1);
  for (const auto* expected : {"L2: 1 x1", "L3: 101", "L4: 2 x1", "L5: 102"}) {
    EXPECT_EQ(claim(1), expected);
    pass_ms(20);
  }
}

TEST_F(Dispatch, ARepeatedClaimIdGetsTheSameLeaseWhileItIsHeld) {
  start("abc", kByKey);
  EXPECT_EQ(claim(2, 7), "L1: 1 2");
  const std::size_t entries = three.disk.log.size();
  EXPECT_EQ(claim(2, 7), "L1: 1 2");
  EXPECT_EQ(three.disk.log.size(), entries);
  commit(1, 2);
  EXPECT_EQ(claim(2, 7), "L2: 3");
  const Response& replaced = want(1, 5'000, 8);
  const Response& waiting = want(1, 5'000, 8);
  three.settle();
  EXPECT_EQ(replaced.text, "withdrawn");
  EXPECT_EQ(waiting.text, "");
  EXPECT_EQ(claim(0, 8), "withdrawn");
  EXPECT_EQ(waiting.text, "withdrawn");
}

TEST_F(Dispatch, AClaimIdThatIsRepeatedBeforeItsEntryIsAppliedGetsOneLease) {
  start("ab");
  const Response& first = want(1, 0, 7);
  three.take_turns();
  EXPECT_EQ(claim(1, 7), "L1: 1");
  EXPECT_EQ(first.text, "L1: 1");
  EXPECT_EQ(claim(), "L2: 2");
}

TEST_F(Dispatch, ALeaderThatStepsDownKeepsNoWant) {
  start("");
  const Response& own = want(1, 5'000, 7);
  three.node->peer_message(id_of("n3"), {.incarnation = 3, .boot_nonce = 77},
                           wire::Forward{.number = 1,
                                         .boot_nonce = 77,
                                         .command = raft::Command::group,
                                         .timeout_ms = 60'000,
                                         .request = group_entry({want_of(1, 5'000, 8)}, 0).data});
  three.settle();
  const raft::Entry last = three.disk.log.back();
  three.follow(last.term.next(), last.index.value, last.term.value);
  three.tick();
  std::vector<std::string> sent;
  for (const auto& [to, message] : three.network.sent) {
    if (const auto* reply = std::get_if<wire::ForwardReply>(&message)) { sent.push_back(text_of(reply->outcome)); }
    if (const auto* forward = std::get_if<wire::Forward>(&message); forward != nullptr && to == id_of("n2")) {
      sent.push_back("want " + std::to_string(wire::decode_group(forward->request).value().changes.at(0).claim_id));
    }
  }
  EXPECT_THAT(sent, testing::UnorderedElementsAre("want 7", "not_leader(0)"));
  EXPECT_EQ(own.text, "") << "the new leader serves it";
}

TEST_F(Dispatch, AGroupThatOnlyFollowersHaveAppliedIsNotMissing) {
  start("a");
  write({.group = "g", .action = GroupAction::remove});
  const raft::Entry last = three.disk.log.back();
  three.write(wire::GroupChange{.group = "g", .patterns = {"t"}});
  raft::AppendEntriesReply reply;
  reply.answer = raft::AppendAnswer::matched;
  reply.match_index = last.index.next();
  for (const char* follower : {"n2", "n3"}) { three.receive(follower, last.term, reply); }
  const Response& early = want(1);
  three.take_turns();
  EXPECT_EQ(early.text, "") << "the leader's own disk is the last";
  pass_ms(10);
  EXPECT_EQ(early.text, "L1: 1");
}

TEST_F(Dispatch, RemovingAGroupEndsItsWants) {
  start("");
  const Response& waiting = want(1, 5'000);
  write({.group = "g", .action = GroupAction::remove});
  EXPECT_EQ(waiting.text, "no_group");
}

TEST_F(Dispatch, ALaneHasOneLease) {
  start("aabab", kByKey);
  EXPECT_EQ(claim(2), "L1: 1 2");
  EXPECT_EQ(claim(), "L2: 3 5");
  EXPECT_EQ(claim(), "idle");
  const Response& waiting = want(10, 5'000);
  commit(1, 1);
  EXPECT_EQ(waiting.text, "") << "the lease still holds an event of the lane";
  commit(1, 2);
  EXPECT_EQ(waiting.text, "L3: 4");
}

TEST_F(Dispatch, ApplyRefusesAClaimThatWouldBreakTheOrder) {
  start("abc", wire::GroupOrder{.by = wire::OrderBy::topic, .lanes = 1});
  EXPECT_EQ(claim(1), "L1: 1");
  EXPECT_EQ(claim(1), "idle") << "keys do not count";
  wire::GroupChange stale{.group = "g",
                          .action = GroupAction::claim,
                          .lease_ms = 100,
                          .order = wire::GroupOrder{.by = wire::OrderBy::topic, .lanes = 1},
                          .parts = {{.count = 1, .from = Position{1}, .to = Position{2}}}};
  EXPECT_EQ(write(stale), "moved_on(0)");
  commit(1, 1);
  stale.order->by = wire::OrderBy::key;
  EXPECT_EQ(write(stale), "moved_on(0)") << "planned for another order";
  stale.order->by = wire::OrderBy::topic;
  EXPECT_THAT(write(stale), StartsWith("claimed"));
}

TEST_F(Dispatch, OrderHoldsAfterANack) {
  start("aabab", kByKey);
  EXPECT_EQ(claim(), "L1: 1 2 3 4 5");
  commit(1, 1);
  nack(1);
  expect_redeliveries_in_order();
}

TEST_F(Dispatch, OrderHoldsAfterALeaseExpires) {
  start("aabab", kByKey);
  EXPECT_EQ(claim(), "L1: 1 2 3 4 5");
  commit(1, 1);
  pass_ms(kWantLeaseMs + 10);
  expect_redeliveries_in_order();
}

TEST_F(Dispatch, AFailingEventHoldsUpItsLaneUntilItIsADeadLetter) {
  start("aab", kByKey);
  write({.group = "g", .dead_letters = wire::DeadLetters{1, "dead"}});
  EXPECT_EQ(claim(1), "L1: 1");
  nack(1, 50);
  EXPECT_EQ(claim(), "L2: 3");
  const GroupInfo info = three.node->feature<ConsumerGroups>().group("g").value();
  EXPECT_EQ(std::tuple(info.unfinished, info.waiting, info.blocked), std::tuple(3U, 1U, 1U));
  pass_ms(50);
  EXPECT_EQ(claim(), "L3: 1 x1");
  nack(3);
  EXPECT_EQ(claim(), "idle");
  pass_ms(300);
  EXPECT_EQ(three.node->topic("dead").value().next_offset, Offset{1});
  EXPECT_EQ(claim(), "L5: 2");
}

TEST_F(Dispatch, OrderChangesOnlyWhileNothingIsLeasedOrWithASeek) {
  start("aa");
  EXPECT_EQ(claim(1), "L1: 1");
  EXPECT_EQ(write({.group = "g", .order = kByKey}), "conflict(0)");
  commit(1, 1);
  EXPECT_THAT(write({.group = "g", .order = kByKey}), StartsWith("changed"));
  EXPECT_EQ(claim(1), "L2: 2");
  nack(2);
  wire::GroupChange fewer{.group = "g", .order = wire::GroupOrder{.by = wire::OrderBy::key, .lanes = 2}};
  EXPECT_EQ(write(fewer), "conflict(0)");
  fewer.start = wire::GroupStart::earliest;
  EXPECT_THAT(write(fewer), StartsWith("changed 0"));
  EXPECT_EQ(claim(), "L3: 1 2");
  EXPECT_EQ(write({.group = "g", .action = GroupAction::create, .patterns = {"t"}, .order = kByKey}), "conflict(0)");
}

TEST_F(Dispatch, NoKeyIsOutOfOrderOrHeldTwiceWhateverWorkersDo) {
  const std::uint64_t seed = seed_or(38);
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  raft::Random random(seed);
  start("", wire::GroupOrder{.by = wire::OrderBy::key, .lanes = 3});
  std::vector<Response> held;
  std::set<std::uint64_t> taken;  // held or finished
  const auto give_back = [&taken](const Response& lease) {
    for (const std::uint64_t position : lease.positions) { taken.erase(position); }
  };
  for (int step = 0; step < 600 && !HasFailure(); ++step) {
    const auto draw = random.between(0, 39);
    if (draw < 6) {
      publish(std::string(random.between(1, 3), static_cast<char>('a' + draw)));
    } else if (draw == 6) {
      three.clock.pass_ms(kWantLeaseMs + 1);
      std::ranges::for_each(std::exchange(held, {}), give_back);
      expect_saved();
    } else if (draw < 24 || held.empty()) {
      const std::string text = claim(random.between(1, 5));
      const Response& got = responses.back();
      EXPECT_TRUE(got.lease != 0 || (text == "idle" && (!held.empty() || taken.size() == keys.size()))) << text;
      for (const std::uint64_t position : got.positions) {
        const auto is_same_key = [&](std::uint64_t other) { return keys.at(other) == keys.at(position); };
        for (const Response& other : held) { EXPECT_TRUE(std::ranges::none_of(other.positions, is_same_key)) << text; }
        for (std::uint64_t p = 1; p < position; ++p) { EXPECT_TRUE(!is_same_key(p) || taken.contains(p)) << text; }
        EXPECT_TRUE(taken.insert(position).second) << text;
      }
      if (!got.positions.empty()) { held.push_back(got); }
      if (got.lease != 0 && got.positions.empty()) { ADD_FAILURE() << "an empty lease: " << text; }
    } else {
      Response& lease = held[draw % held.size()];
      if (draw < 27) {
        nack(lease.lease);
        give_back(lease);
        lease.positions.clear();
      } else {
        const std::uint64_t to = draw < 31 ? lease.positions.front() : lease.positions.back();
        commit(lease.lease, to);
        std::erase_if(lease.positions, [to](std::uint64_t position) { return position <= to; });
      }
      std::erase_if(held, [](const Response& each) { return each.positions.empty(); });
    }
  }
  EXPECT_GT(taken.size(), 100U);
}

TEST_F(Dispatch, IdleGroupsAreNotExaminedUntilTheirWantsTimeOut) {
  start("");
  constexpr std::uint64_t kIdleGroups = 200;
  std::vector<std::size_t> wants;
  for (std::uint64_t n = 1; n <= kIdleGroups; ++n) {
    wire::GroupChange asked = want_of(1, 2'000, n);
    asked.group = "idle" + std::to_string(n);
    ASSERT_THAT(write({.group = asked.group, .patterns = {asked.group + "/**"}}), StartsWith("created"));
    wants.push_back(three.write(asked, 60'000));
    three.settle();
  }
  const std::uint64_t before = three.node->counters().group_checks;
  for (int n = 0; n < 50; ++n) {
    publish("a");
    pass_ms(10);
  }
  EXPECT_EQ(three.node->counters().group_checks, before);
  pass_ms(2'000);
  for (const std::size_t place : wants) { EXPECT_THAT(three.outcomes[place], StartsWith("idle")); }
  EXPECT_EQ(three.node->counters().group_checks, before + (2 * kIdleGroups)) << "to respond, and to forget the desk";
}

wire::GroupChange first_event_to(GroupAction action) {
  return {.group = "g",
          .action = action,
          .to = Position{1},
          .order = wire::GroupOrder{},
          .parts = {{.lane = 0, .count = 1, .from = {}, .to = Position{1}}}};
}

TEST_F(Dispatch, ASkipThatAClaimOrAnotherSkipHasOvertakenIsRefused) {
  start("abc");
  EXPECT_EQ(claim(), "L1: 1 2 3");
  EXPECT_EQ(write(first_event_to(GroupAction::skip)), "conflict(0)");
  nack(1);
  EXPECT_THAT(write(first_event_to(GroupAction::skip)), StartsWith("changed 1"));
  EXPECT_EQ(write(first_event_to(GroupAction::skip)), "conflict(0)");
  EXPECT_EQ(claim(), "L2: 2 x1");
}

TEST_F(Dispatch, AnEventThatWasGivenUpIsSavedAndGoesToNoWorker) {
  start("ab");
  write({.group = "g", .dead_letters = wire::DeadLetters{5, "dead"}});
  EXPECT_EQ(claim(), "L1: 1 2");
  nack(1);
  EXPECT_THAT(write(first_event_to(GroupAction::dead_letter)), StartsWith("changed 0"));
  expect_saved();
  EXPECT_EQ(claim(), "L2: 2 x1");
}

TEST_F(Dispatch, GroupsAreFoundByTheirDeadLetterTopicAlsoAfterARestore) {
  start("");
  for (const char* name : {"a", "b", "c"}) {
    write({.group = name, .patterns = {"t"}, .dead_letters = wire::DeadLetters{1, "dead"}});
  }
  write({.group = "a", .action = GroupAction::remove});
  write({.group = "b", .dead_letters = wire::DeadLetters{1, "dead2"}});
  EXPECT_THAT(three.node->state().groups().with_dead_letters_in("dead"), testing::ElementsAre("c"));
  LocalState restored;
  ASSERT_TRUE(restored.restore(three.node->state().save()));
  EXPECT_THAT(restored.groups().with_dead_letters_in("dead2"), testing::ElementsAre("b"));
}

}  // namespace
}  // namespace weir::broker::test
