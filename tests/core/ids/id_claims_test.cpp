// Ids that workers claim for a while or for good, renew and release (docs/design/publishing.md#claims).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

using testing::HasSubstr;
using testing::SizeIs;
using wire::ClaimAction;
using wire::IdClaim;
using wire::Level;

constexpr std::uint64_t kHeldFor = 100;

IdClaim claim_of(const std::string& owner, const std::string& id = "a", std::uint64_t lease_ms = kHeldFor) {
  return {.topic = "t", .source = {}, .id = id, .owner = owner, .lease_ms = lease_ms};
}

IdClaim release_of(const std::string& owner, const std::string& id = "a") {
  return {.topic = "t", .source = {}, .id = id, .owner = owner, .action = ClaimAction::release};
}

wire::TopicChange topic_with(wire::Setting::Kind dedup) {
  return {.topic = "t",
          .action = wire::TopicAction::put,
          .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {.kind = dedup, .value = 0}}};
}

class IdClaims : public testing::Test {
 protected:
  void SetUp() override { log.apply(level_entry(Level::owned_ids)); }
  std::string ask(const IdClaim& claim, std::uint64_t time_ms = 1'000) {
    return text_of(log.claim({claim}, time_ms).outcomes.at(0));
  }
  std::string store(const std::string& id = "a", std::uint64_t time_ms = 1'000) {
    return text_of(log.publish({{.events = {{.id = id}}}}, time_ms).outcomes.at(0));
  }
  [[nodiscard]] std::string find(const std::string& id = "a") {
    const auto found = test::find_id(log.state, log.log, {.topic = "t", .source = {}, .id = id});
    return found ? text_of(*found) : "free";
  }
  Applying log;
};

TEST_F(IdClaims, OneHasTheIdUntilTheLeaseEnds) {
  EXPECT_EQ(ask(claim_of("w1")), "claimed_now w1 until 1100");
  EXPECT_EQ(ask(claim_of("w2"), 1'100), "claimed_before w1 until 1100") << "its last moment";
  EXPECT_EQ(find(), "claimed_before w1 until 1100");
  EXPECT_EQ(store("a", 1'100), "id_claimed(0)");
  EXPECT_EQ(ask(claim_of("w2"), 1'101), "claimed_now w2 until 1201");
  EXPECT_EQ(ask(claim_of("w1"), 1'101), "claimed_before w2 until 1201") << "too late";
  EXPECT_EQ(store("a", 1'202), "0@1");
  EXPECT_EQ(ask(claim_of("w2"), 1'202), "published_before 0@1");
}

TEST_F(IdClaims, TheOwnerRenewsAndNeverShortens) {
  ask(claim_of("w1"));
  EXPECT_EQ(ask(claim_of("w1"), 1'050), "claimed_before w1 until 1150");
  EXPECT_EQ(ask(claim_of("w1", "a", 10), 1'060), "claimed_before w1 until 1150") << "a request that was delayed";
  EXPECT_EQ(log.state.leased_ids().size(), 1U);
  EXPECT_EQ(ask(claim_of("w2"), 1'140), "claimed_before w1 until 1150");
}

TEST_F(IdClaims, TheOwnerMakesAClaimLastForGood) {
  ask(claim_of("w1"));
  EXPECT_EQ(ask(claim_of("w1", "a", 0), 1'050), "claimed_before w1");
  EXPECT_THAT(log.state.leased_ids().size(), 0U);
  EXPECT_EQ(ask(claim_of("w2"), 9'000), "claimed_before w1") << "as it is in the log";
  EXPECT_EQ(ask(claim_of("w1"), 9'000), "claimed_before w1") << "a lease does not shorten it";
  EXPECT_EQ(store("a", 9'000), "id_claimed(0)");
}

TEST_F(IdClaims, OnlyTheOwnerReleases) {
  for (const std::uint64_t lease_ms : {kHeldFor, std::uint64_t{0}}) {
    const std::string id = std::to_string(lease_ms);
    ask(claim_of("w1", id, lease_ms));
    EXPECT_THAT(ask(release_of("w2", id)), testing::StartsWith("claimed_before w1"));
    EXPECT_EQ(ask(release_of("w1", id)), "released w1") << lease_ms;
    EXPECT_EQ(find(id), "free");
    EXPECT_EQ(ask(release_of("w1", id)), "unclaimed w1") << "the same again, as its answer was lost";
    EXPECT_THAT(ask(claim_of("w2", id, lease_ms)), testing::StartsWith("claimed_now w2"));
    EXPECT_EQ(ask(release_of("w2", id)), "released w2");
    EXPECT_THAT(store(id), testing::StartsWith(lease_ms == 0 ? "1@2" : "0@1"));
    EXPECT_THAT(ask(release_of("w2", id)), testing::StartsWith("published_before"));
  }
  ask({.topic = "t", .source = {}, .id = "nobody's"});
  EXPECT_EQ(ask(release_of("w1", "nobody's")), "claimed_before");
}

TEST_F(IdClaims, WithoutAnOwnerALeaseOnlyEnds) {
  EXPECT_EQ(ask(claim_of("")), "claimed_now until 1100");
  EXPECT_EQ(ask(claim_of(""), 1'050), "claimed_before until 1100") << "nobody in particular cannot renew";
  EXPECT_EQ(store("a", 1'101), "0@1");
}

TEST_F(IdClaims, SeveralInAnEntryAreDecidedInOrder) {
  const Applied applied = log.claim({claim_of("w1"), claim_of("w2"), release_of("w1"), claim_of("w2", "a", 0),
                                     release_of("w2"), claim_of("w3", "a", 0)});
  std::vector<std::string> texts;
  for (const auto& outcome : applied.outcomes) { texts.push_back(text_of(outcome)); }
  EXPECT_THAT(texts, testing::ElementsAre("claimed_now w1 until 1100", "claimed_before w1 until 1100", "released w1",
                                          "claimed_now w2", "released w2", "claimed_now w3"));
  EXPECT_EQ(find(), "claimed_before w3");
}

TEST_F(IdClaims, AnIdIsNotReleasedForEverWithoutALease) {
  for (int time = 0; time < 16; ++time) {
    ASSERT_EQ(ask(claim_of("w1", "a", 0)), "claimed_now w1") << time;
    ASSERT_EQ(ask(release_of("w1")), "released w1") << time;
  }
  EXPECT_EQ(ask(claim_of("w1", "a", 0)), "conflict(0)");
  EXPECT_THAT(std::get<wire::Refused>(log.claim({claim_of("w1", "a", 0)}).outcomes.at(0)).detail,
              HasSubstr("claim it with a lease"));
  EXPECT_EQ(ask(claim_of("w1")), "claimed_now w1 until 1100");
  EXPECT_EQ(ask(claim_of("w1", "a", 0)), "conflict(0)");
  EXPECT_EQ(find(), "claimed_before w1 until 1100") << "a refusal changes nothing";
  EXPECT_EQ(ask(claim_of("w1", "b", 0)), "claimed_now w1") << "another id";
}

TEST_F(IdClaims, GoWithTheirTopicAndItsMemory) {
  store("first");
  ask(claim_of("w1"));
  ask(claim_of("w1", "b", 0));
  ask({.topic = "s", .source = {}, .id = "a", .lease_ms = kHeldFor});
  ask({.topic = "u", .source = {}, .id = "a", .lease_ms = kHeldFor});
  log.change(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(find(), "free");
  EXPECT_EQ(log.state.leased_ids().size(), 2U) << "it leaves room for those of other topics";
  EXPECT_EQ(ask(claim_of("w2")), "claimed_now w2 until 1100");
  log.change(topic_with(wire::Setting::Kind::off));
  EXPECT_EQ(ask(claim_of("w2")), "conflict(0)");
  EXPECT_EQ(find(), "free") << "no id means anything there";
  EXPECT_EQ(store(), "1@2");
}

TEST_F(IdClaims, ALongerWindowDoesNotBringBackWhoHadTheIdBefore) {
  wire::TopicChange window = topic_with(wire::Setting::Kind::value);
  window.settings.dedup_ms.value = 100;
  log.change(window);
  EXPECT_EQ(ask(claim_of("w1", "a", 0)), "claimed_now w1");
  EXPECT_EQ(ask(claim_of("w1", "b", 0)), "claimed_now w1");
  EXPECT_EQ(ask(claim_of("w2", "a", 0), 1'101), "claimed_now w2");
  EXPECT_EQ(store("b", 1'101), "0@1");
  log.change(topic_with(wire::Setting::Kind::unset));
  EXPECT_EQ(find("a"), "claimed_before w2");
  EXPECT_EQ(store("b", 1'101), "0@1d") << "a repeat";
  EXPECT_EQ(ask(release_of("w2"), 1'101), "released w2");
  EXPECT_EQ(find("a"), "free");
}

TEST_F(IdClaims, WhatIsRememberedForeverCannotBeReleased) {
  log.change(topic_with(wire::Setting::Kind::forever));
  EXPECT_EQ(ask(claim_of("w1", "a", 0)), "claimed_now w1");
  EXPECT_EQ(ask(claim_of("w1", "a", 0)), "claimed_before w1") << "the owner recognises the claim";
  EXPECT_EQ(ask(claim_of("w2", "a", 0)), "claimed_before") << "others only hear that there is one";
  EXPECT_EQ(ask(release_of("w2")), "claimed_before");
  EXPECT_EQ(ask(release_of("w1")), "conflict(0)");
  EXPECT_EQ(ask(claim_of("w1", "b")), "claimed_now w1 until 1100");
  EXPECT_EQ(ask(release_of("w1", "b")), "released w1") << "with a lease";
  EXPECT_EQ(store("b"), "0@1");
}

TEST_F(IdClaims, APublishSaysWhoHasTheIdAndWhenThatEnds) {
  ask(claim_of("w1"));
  const auto refused = [this](const std::string& id) {
    return std::get<wire::Refused>(log.publish({{.events = {{.id = id}}}}, 1'040).outcomes.at(0));
  };
  EXPECT_THAT(refused("a").detail, HasSubstr("by 'w1'; the claim ends in 60 ms"));
}

TEST(LeasedIds, AreBoundedAndMakeRoomForOthersWhenTheyEnd) {
  const std::size_t room = LeasedIds::bytes_of(claim_of("w", "1"));
  LeasedIds leases(2 * room);
  const auto take = [&leases](const std::string& id, std::uint64_t now_ms) {
    const IdClaim claim = claim_of("w", id);
    if (!leases.make_room(claim, now_ms)) { return false; }
    leases.put(hash_of(claim.topic, {.source = {}, .id = id}), claim, {"w", raft::Index{1}, now_ms, now_ms + kHeldFor});
    return true;
  };
  EXPECT_TRUE(take("1", 0));
  EXPECT_TRUE(take("2", 10));
  EXPECT_FALSE(take("3", 100)) << "both are held";
  EXPECT_TRUE(take("3", 101));
  EXPECT_EQ(leases.size(), 2U);
  EXPECT_EQ(leases.bytes(), 2 * room);
  leases.drop_ended(1'000, 1);
  EXPECT_EQ(leases.find(hash_of("t", {.source = {}, .id = "2"}), "t", {.source = {}, .id = "2"}), nullptr);
  leases.drop_ended(1'000, 1);
  EXPECT_TRUE(leases.empty());
  EXPECT_EQ(leases.digest(), 0U);
  EXPECT_EQ(leases.bytes(), 0U);
}

TEST_F(IdClaims, MemoryIsFreedOnceLeasesHaveEnded) {
  for (int i = 0; i < 100; ++i) { ask(claim_of("w", std::to_string(i))); }
  EXPECT_THAT(log.state.leased_ids().size(), 100U);
  store("x", 2'000);
  store("y", 2'000);
  EXPECT_TRUE(log.state.leased_ids().empty());
  EXPECT_EQ(log.state.ids().index().size(), 2U) << "leases are not among the ids of the log";
}

TEST_F(IdClaims, MemoryOfARemovedTopicIsFreedByTheEntriesThatFollow) {
  store("first");
  for (int i = 0; i < 200; ++i) { ask(claim_of("w", std::to_string(i))); }
  log.change(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_TRUE(log.state.leased_ids().empty());
  EXPECT_GT(log.state.leased_ids().forgotten_bytes(), 0U) << "one entry does not free them all";
  for (int i = 0; i < 3; ++i) { log.apply(noop_entry(1)); }
  EXPECT_EQ(log.state.leased_ids().forgotten_bytes(), 0U);
}

TEST_F(IdClaims, Fault044ComeBackFromTheSavedStateOrNotAtAll) {
  ask(claim_of("w2", "b", 50));
  ask(claim_of("w1"));
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.leased_ids().digest(), log.state.leased_ids().digest());
  EXPECT_EQ(restored.leased_ids().bytes(), log.state.leased_ids().bytes());
  EXPECT_EQ(restored.save(), log.state.save());
  const EventId a{.source = {}, .id = "a"};
  ASSERT_NE(restored.lease_on(hash_of("t", a), "t", a), nullptr);
  EXPECT_EQ(*restored.lease_on(hash_of("t", a), "t", a), *log.state.lease_on(hash_of("t", a), "t", a));
  ImageWriter image;
  log.state.leased_ids().save(image);
  const std::string whole(image.content());
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    ImageWriter cut;
    cut.text(std::string_view(whole).substr(0, size));
    const std::string bytes = cut.finish(kStateMagic);
    auto reader = ImageReader::open(bytes, kStateMagic);
    ASSERT_TRUE(reader);
    LeasedIds leases;
    EXPECT_EQ(leases.restore(*reader) && reader->whole(), size == whole.size()) << size;
  }
}

/// The simplest possible implementation: who has an id, and until when. 0 = for good.
struct Plain {
  std::string owner;
  std::uint64_t expires_ms = 0;
};

// Whatever workers do, an id has one owner at a time, and never two events.
TEST_F(IdClaims, AgreeWithTheSimplestModel) {
  std::mt19937_64 random(seed_or(7));
  std::map<std::string, Plain> held;
  std::map<std::string, int> stored;
  std::map<std::string, int> released;
  std::uint64_t now_ms = 1'000;
  for (int step = 0; step < 3'000; ++step) {
    now_ms += random() % 20;
    const std::string id = "i" + std::to_string(random() % 40);
    const std::string owner = "w" + std::to_string(random() % 3);
    const auto known = held.find(id);
    if (known != held.end() && known->second.expires_ms != 0 && known->second.expires_ms < now_ms) {
      held.erase(known);
    }
    const bool is_free = !held.contains(id) && !stored.contains(id);
    const bool is_own = held.contains(id) && held[id].owner == owner;
    const std::uint64_t kind = random() % 10;
    if (kind == 0) {
      const std::string said = store(id, now_ms);
      EXPECT_EQ(said == "id_claimed(0)", held.contains(id)) << step << ' ' << said;
      EXPECT_EQ(said.ends_with('d'), stored.contains(id)) << step << ' ' << said;
      if (is_free) { stored[id] = step; }
    } else if (kind < 4) {
      const std::string said = ask(release_of(owner, id), now_ms);
      EXPECT_EQ(said == "released " + owner, is_own) << step << ' ' << said;
      if (is_own && held[id].expires_ms == 0) { ++released[id]; }
      if (is_own) { held.erase(id); }
    } else {
      const std::uint64_t lease_ms = kind == 4 ? 0 : 50 + random() % 100;
      const std::string said = ask(claim_of(owner, id, lease_ms), now_ms);
      if (lease_ms == 0 && released[id] >= 16 && (is_free || (is_own && held[id].expires_ms != 0))) {
        EXPECT_EQ(said, "conflict(0)") << step;
        continue;
      }
      EXPECT_EQ(said.starts_with("claimed_now " + owner), is_free) << step << ' ' << said;
      EXPECT_EQ(said.starts_with("claimed_before"), held.contains(id)) << step << ' ' << said;
      if (is_free) {
        held[id] = {owner, lease_ms == 0 ? 0 : now_ms + lease_ms};
      } else if (is_own && held[id].expires_ms != 0) {
        held[id].expires_ms = lease_ms == 0 ? 0 : std::max(held[id].expires_ms, now_ms + lease_ms);
      }
    }
    if (held.contains(id)) {
      const Plain& plain = held[id];
      const std::string until = plain.expires_ms == 0 ? "" : " until " + std::to_string(plain.expires_ms);
      EXPECT_EQ(find(id), "claimed_before " + plain.owner + until) << step;
    }
    if (HasFailure()) { return; }
  }
  EXPECT_GT(stored.size(), 10U);
}

/// n1 leads n2 and n3.
class NodeIdClaims : public testing::Test {
 protected:
  void join() {
    three.join();
    three.lead();
    three.settle();
  }
  NodeFixture three;
};

TEST_F(NodeIdClaims, WhatAnOwnerAsksIsNotHandedOverTwice) {
  join();
  const auto before = three.node->status();
  three.follow(before.term.next(), before.last_index.value, before.term.value);
  three.settle();
  three.network.sent.clear();
  const auto plain = three.write(IdClaim{.topic = "t", .source = {}, .id = "a"}, 60'000);
  const auto claim = three.write(claim_of("w1"), 60'000);
  const auto release = three.write(release_of("w1"), 60'000);
  EXPECT_THAT(three.network.take<wire::Forward>(), SizeIs(3));
  three.node->peer_down(id_of("n2"));
  three.settle();
  EXPECT_EQ(three.outcomes[plain], "") << "it waits for another leader";
  EXPECT_EQ(three.outcomes[claim], "outcome_unknown(0)");
  EXPECT_EQ(three.outcomes[release], "outcome_unknown(0)");
}

}  // namespace
}  // namespace weir::broker::test
