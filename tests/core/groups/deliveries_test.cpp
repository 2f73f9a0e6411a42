// What groups do from Level::deliveries on: leases that are renewed or given back, events that come one at a time, and
// those that nobody could process (docs/design/groups.md#deliveries).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using wire::ClaimKind;
using wire::GroupAction;

constexpr std::uint64_t kLasts = 100;

class Deliveries : public testing::Test {
 protected:
  void SetUp() override {
    for (int n = 0; n < 6; ++n) { log.publish({{.events = {{.body = std::to_string(n)}}}}); }
    log.apply(level_entry(wire::Level::deliveries));
    change({.group = "g", .action = GroupAction::put, .patterns = {"t"}, .dead_letters = wire::DeadLetters{2, "dead"}});
  }
  std::string change(const wire::GroupChange& change, std::uint64_t time_ms = 1'000) {
    return text_of(log.change(change, time_ms).outcomes.at(0));
  }
  std::string claim(std::uint64_t from, std::uint64_t to, std::uint64_t time_ms, ClaimKind kind = ClaimKind::events) {
    return change({.group = "g",
                   .action = GroupAction::claim,
                   .from = Position{from},
                   .to = Position{to},
                   .lease_ms = kLasts,
                   .kind = kind},
                  time_ms);
  }
  std::string single(std::uint64_t from, std::uint64_t time_ms) {
    return claim(from, from + 1, time_ms, ClaimKind::single);
  }
  std::string commit(std::uint64_t lease, std::uint64_t to, std::uint64_t time_ms) {
    return change({.group = "g", .action = GroupAction::commit, .to = Position{to}, .lease = lease}, time_ms);
  }
  std::string renew(std::uint64_t lease, std::uint64_t time_ms, std::uint64_t lease_ms = kLasts) {
    return change({.group = "g", .action = GroupAction::renew, .lease_ms = lease_ms, .lease = lease}, time_ms);
  }
  std::string nack(std::uint64_t lease, std::uint64_t time_ms, std::uint64_t delay_ms = 0) {
    return change({.group = "g", .action = GroupAction::nack, .lease = lease, .delay_ms = delay_ms, .reason = "no"},
                  time_ms);
  }
  std::string release(std::uint64_t lease, std::uint64_t time_ms) {
    log.apply(level_entry(wire::Level::uncounted_nack));
    return change({.group = "g", .action = GroupAction::nack, .lease = lease, .delivered = wire::Delivered::uncounted},
                  time_ms);
  }
  /// The first event was handed out as often as allowed. `time_ms`: when it is dead.
  void kill_first(std::uint64_t time_ms) {
    claim(0, 1, time_ms);
    nack(1, time_ms);
    single(0, time_ms);
    nack(2, time_ms);
    single(0, time_ms);
    ASSERT_THAT(log.state.groups().at_limit(), ElementsAre("g"));
    nack(3, time_ms);
  }
  const Group& group() { return *log.state.groups().find("g"); }
  Applying log;
};

TEST_F(Deliveries, WhatWasLostComesEventByEvent) {
  EXPECT_EQ(claim(0, 4, 1'000), "claimed 0 g2 L1");
  EXPECT_EQ(claim(0, 4, 1'101), "moved_on(0)") << "as a node would ask that does not know the level yet";
  EXPECT_EQ(single(0, 1'101), "claimed 0 g3 L2 x1");
  EXPECT_EQ(single(1, 1'101), "claimed 0 g4 L3 x1") << "for another worker";
  EXPECT_EQ(commit(2, 1, 1'101), "committed 1 g4 L2");
  EXPECT_EQ(single(2, 1'101), "claimed 1 g5 L4 x1");
  EXPECT_EQ(single(3, 1'101), "claimed 1 g6 L5 x1");
  EXPECT_EQ(claim(4, 6, 1'101), "claimed 1 g7 L6") << "these were never lost";
}

TEST_F(Deliveries, OnlyThoseOfASingleEventCount) {
  claim(0, 1, 1'000);
  EXPECT_EQ(single(0, 1'101), "claimed 0 g3 L2 x1") << "it was alone before, but nobody could rely on that";
  EXPECT_EQ(single(0, 1'202), "claimed 0 g4 L3 x2");
}

TEST_F(Deliveries, ALeaseCanBeRenewedInTime) {
  claim(0, 2, 1'000);
  EXPECT_EQ(renew(1, 1'090), "renewed 0 g2 L1");
  EXPECT_EQ(group().ranges.next(0)->expires_ms, 1'190U);
  EXPECT_EQ(renew(1, 1'095, 10), "renewed 0 g2 L1");
  EXPECT_EQ(group().ranges.next(0)->expires_ms, 1'190U) << "never shorter";
  EXPECT_EQ(renew(2, 1'095), "lease_lost(0)") << "never given";
  EXPECT_EQ(renew(1, 1'191), "lease_lost(0)") << "even if nobody has taken over";
  EXPECT_EQ(single(0, 1'191), "claimed 0 g3 L2 x1");
  EXPECT_EQ(commit(2, 1, 1'191), "committed 1 g3 L2");
  EXPECT_EQ(renew(2, 1'191), "lease_lost(0)") << "it holds nothing any more";
}

TEST_F(Deliveries, ARenewedLeaseKeepsARivalOutAfterItsFirstTerm) {
  claim(0, 1, 1'000);
  EXPECT_EQ(renew(1, 1'090), "renewed 0 g2 L1");
  EXPECT_EQ(single(0, 1'150), "moved_on(0)");
  EXPECT_EQ(single(0, 1'191), "claimed 0 g3 L2 x1");
}

TEST_F(Deliveries, ANackGivesBackWhatTheLeaseStillHolds) {
  claim(0, 3, 1'000);
  commit(1, 1, 1'000);
  EXPECT_EQ(nack(1, 1'000), "given_back 1 g2 L1");
  EXPECT_EQ(nack(1, 1'000), "given_back 1 g2 L1") << "the same again, as its answer was lost";
  EXPECT_EQ(commit(1, 3, 1'000), "lease_lost(0)");
  EXPECT_EQ(renew(1, 1'000), "lease_lost(0)");
  EXPECT_EQ(single(1, 1'000), "claimed 1 g3 L2 x1") << "at once";
  EXPECT_EQ(nack(1, 1'000), "lease_lost(0)") << "another lease has some of it";
  EXPECT_EQ(nack(2, 1'101), "lease_lost(0)") << "too late";
}

TEST_F(Deliveries, AFirstDeliveryThatIsNotCountedComesAgainLikeNewEvents) {
  claim(0, 4, 1'000);
  EXPECT_EQ(release(1, 1'000), "given_back 0 g2 L1");
  EXPECT_EQ(release(1, 1'000), "given_back 0 g2 L1") << "a retry";
  EXPECT_EQ(claim(0, 2, 1'000), "claimed 0 g3 L2");
  EXPECT_EQ(claim(2, 4, 1'000), "claimed 0 g4 L3") << "the rest of a split range too";
  EXPECT_EQ(claim(0, 2, 1'101), "moved_on(0)") << "a lease that is lost counts as ever";
}

TEST_F(Deliveries, ARedeliveryThatIsNotCountedNeverMakesADeadLetter) {
  claim(0, 1, 1'000);
  nack(1, 1'000);
  single(0, 1'000);
  nack(2, 1'000);
  for (std::uint64_t lease = 3; lease < 7; ++lease) {
    EXPECT_THAT(single(0, 1'000), testing::EndsWith(" x2"));
    release(lease, 1'000);
    release(lease, 1'000);
    EXPECT_THAT(log.state.groups().at_limit(), testing::IsEmpty());
  }
}

TEST_F(Deliveries, ReleasedEventsAreSaved) {
  claim(0, 4, 1'000);
  release(1, 1'000);
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  const GroupRange* const range = restored.groups().find("g")->ranges.next(0);
  ASSERT_NE(range, nullptr);
  EXPECT_FALSE(Group::comes_singly(*range, wire::Level::uncounted_nack));
}

TEST_F(Deliveries, ANackCanHoldEventsBackForAWhile) {
  claim(0, 1, 1'000);
  EXPECT_EQ(nack(1, 1'000, 50), "given_back 0 g2 L1");
  EXPECT_EQ(single(0, 1'049), "moved_on(0)");
  EXPECT_EQ(claim(1, 2, 1'049), "claimed 0 g3 L2") << "the others go on";
  EXPECT_EQ(single(0, 1'050), "claimed 0 g4 L3 x1");
}

TEST_F(Deliveries, ADeadEventIsForTheLeaderAlone) {
  kill_first(1'000);
  EXPECT_EQ(single(0, 1'000), "moved_on(0)");
  EXPECT_EQ(claim(1, 2, 1'000), "claimed 0 g5 L4") << "the group goes on";
  EXPECT_EQ(claim(1, 2, 1'200, ClaimKind::dead), "moved_on(0)") << "lost once is not dead";
  EXPECT_EQ(claim(0, 1, 1'200, ClaimKind::dead), "claimed 0 g6 L5 x2");
  EXPECT_EQ(claim(0, 1, 1'200, ClaimKind::dead), "moved_on(0)") << "another leader has it";
  EXPECT_EQ(group().ranges.next(0)->reason, "no") << "in case this one dies on the way";
  EXPECT_EQ(claim(0, 1, 1'301, ClaimKind::dead), "claimed 0 g7 L6 x2");
  const Request letter{.events = {{.topic = "dead", .id = "g/t/0", .body = "0"}},
                       .commits = {{.group = "g", .lease = 6, .position = Position{1}}}};
  EXPECT_EQ(text_of(log.publish({letter}, 1'301).outcomes.at(0)), "0@7");
  EXPECT_EQ(group().committed(), Position{1});
  EXPECT_THAT(log.state.groups().at_limit(), IsEmpty());
}

TEST_F(Deliveries, ADeadEventIsHandedOutAgainIfTheLimitRises) {
  kill_first(1'000);
  EXPECT_EQ(change({.group = "g", .action = GroupAction::put, .dead_letters = wire::DeadLetters{3, "dead"}}),
            "changed 0 g4");
  EXPECT_EQ(single(0, 1'000), "claimed 0 g5 L4 x3");
  nack(4, 1'000);
  EXPECT_EQ(change({.group = "g", .action = GroupAction::put, .dead_letters = wire::DeadLetters{}}), "changed 0 g5");
  EXPECT_EQ(single(0, 1'000), "claimed 0 g6 L5 x4") << "for ever";
}

TEST_F(Deliveries, SetBackAGroupBeginsToCountAnew) {
  kill_first(1'000);
  change({.group = "g", .action = GroupAction::put, .start = wire::GroupStart::earliest});
  EXPECT_EQ(claim(0, 1, 1'000), "claimed 0 g6 L4");
  EXPECT_EQ(group().dead_letters, (wire::DeadLetters{2, "dead"})) << "that stays";
}

TEST_F(Deliveries, AGroupDoesNotReadItsDeadLettersByName) {
  EXPECT_EQ(change({.group = "g", .action = GroupAction::put, .patterns = {"t", "dead"}}), "conflict(0)");
  EXPECT_EQ(change({.group = "g", .action = GroupAction::put, .dead_letters = wire::DeadLetters{2, "t"}}),
            "conflict(0)");
  EXPECT_EQ(change({.group = "h",
                    .action = GroupAction::put,
                    .patterns = {"dead"},
                    .dead_letters = wire::DeadLetters{2, "dead"}}),
            "conflict(0)");
  EXPECT_EQ(log.state.groups().find("h"), nullptr);
  EXPECT_EQ(change({.group = "g", .action = GroupAction::put, .patterns = {"**"}}), "changed 0 g1")
      << "a wildcard leaves them out";
  Selector selector = selector_of({"**"});
  selector.except = "dead";
  EXPECT_TRUE(selector.matches("t"));
  EXPECT_FALSE(selector.matches("dead"));
}

TEST_F(Deliveries, AFullTableOfLostRangesCanBeFinished) {
  for (std::size_t n = 0; n < 2 * kGroupLeasesMax; ++n) { log.publish({{.events = {{}}}}); }
  for (std::uint64_t n = 0; n < kGroupLeasesMax; ++n) {
    ASSERT_THAT(claim(2 * n, 2 * n + 2, 1'000), testing::StartsWith("claimed")) << n;
  }
  EXPECT_THAT(single(0, 2'000), testing::StartsWith("claimed")) << "the first can always be split";
  EXPECT_THAT(single(1, 2'000), testing::StartsWith("claimed"));
  EXPECT_EQ(single(2, 2'000), "quota(0)");
  const std::uint64_t last = kGroupLeasesMax + 2;
  commit(last - 1, 1, 2'000);
  commit(last, 2, 2'000);
  EXPECT_THAT(single(2, 2'000), testing::StartsWith("claimed 2 "));
}

// A group that is told to read more topics finds events before the one that was split off.
TEST_F(Deliveries, AFullTableIsNotSplitWithoutEnd) {
  for (std::size_t n = 0; n < 2 * kGroupLeasesMax + 8; ++n) { log.publish({{.events = {{}}}}); }
  ASSERT_THAT(claim(0, 10, 1'000), testing::StartsWith("claimed"));
  for (std::uint64_t n = 0; n < kGroupLeasesMax - 1; ++n) {
    ASSERT_THAT(claim(2 * n + 10, 2 * n + 12, 1'000), testing::StartsWith("claimed")) << n;
  }
  EXPECT_THAT(claim(0, 5, 2'000, ClaimKind::single), testing::StartsWith("claimed"));
  EXPECT_EQ(claim(0, 4, 3'000, ClaimKind::single), "quota(0)");
  EXPECT_THAT(claim(0, 5, 3'000, ClaimKind::single), testing::EndsWith(" x2")) << "as it is";
}

TEST_F(Deliveries, Fault044ComeBackFromTheSavedStateOrNotAtAll) {
  kill_first(1'000);
  claim(1, 2, 1'000);
  nack(4, 1'000, 500);
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(*restored.groups().find("g"), group());
  EXPECT_EQ(restored.groups().digest(), log.state.groups().digest());
  EXPECT_THAT(restored.groups().at_limit(), ElementsAre("g"));
  EXPECT_EQ(restored.save(), log.state.save());
  ImageWriter first;
  log.state.groups().save(first);
  ImageWriter second;
  log.state.groups().save_deliveries(second);
  const std::string whole = std::string(first.content()) + std::string(second.content());
  for (std::size_t size = first.content().size(); size <= whole.size(); ++size) {
    ImageWriter cut;
    cut.text(std::string_view(whole).substr(0, size));
    const std::string bytes = cut.finish(kStateMagic, kStateVersion);
    auto reader = ImageReader::open(bytes, kStateMagic);
    ASSERT_TRUE(reader);
    Groups groups;
    const bool is_read = groups.restore(*reader) && groups.restore_deliveries(*reader) && reader->whole();
    EXPECT_EQ(is_read, size == whole.size()) << size;
  }
}

/// As the first release saved a group `g` of which lease L7 holds the positions 1 to 3.
std::string image_of_first_release() {
  ImageWriter image;
  for (const auto number : std::to_array<std::uint64_t>({5, 1'000, 0, 6, 0})) { image.number(number); }
  image.number(std::uint32_t{0});  // topics
  image.number(std::uint64_t{7});  // the last lease
  image.number(std::uint32_t{1});  // groups
  for (const std::string_view text : {"g", "t"}) {
    image.number(static_cast<std::uint16_t>(1));
    image.text(text);
    if (text == "g") { image.number(std::uint32_t{1}); }  // patterns
  }
  for (const auto number : std::to_array<std::uint64_t>({0, 0, 3})) { image.number(number); }
  image.number(std::uint32_t{1});  // ranges
  image.number(std::uint64_t{3});
  image.number(std::uint8_t{1});
  image.number(std::uint64_t{7});
  image.number(std::uint64_t{1'100});
  image.number(std::uint32_t{0});                                                           // commits
  for (const auto number : std::to_array<std::uint64_t>({0, 0})) { image.number(number); }  // ids for ever
  return image.finish(kStateMagic, 5);
}

TEST(DeliveriesBefore, Fault040AStateOfTheFirstReleaseIsRead) {
  LocalState state;
  ASSERT_TRUE(state.restore(image_of_first_release()));
  const Group& group = *state.groups().find("g");
  EXPECT_EQ(next_claim(group, 1'100).from, Position{3});
  EXPECT_EQ(next_claim(group, 1'101).to, Position{3}) << "what L7 held is free";
}

// The digest of a group is what members of two releases compare.
TEST(DeliveriesBefore, Fault040WhatIsLostComesWholeBelowTheirLevel) {
  Applying log;
  for (int n = 0; n < 4; ++n) { log.publish({{.events = {{}}}}); }
  log.change({.group = "g", .action = GroupAction::put, .patterns = {"t"}});
  const wire::GroupChange claim{.group = "g", .action = GroupAction::claim, .to = Position{4}, .lease_ms = 100};
  log.change(claim, 1'000);
  EXPECT_EQ(text_of(log.change(claim, 1'101).outcomes.at(0)), "claimed 0 g3 L2");
}

}  // namespace
}  // namespace weir::broker::test
