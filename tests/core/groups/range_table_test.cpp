// The ranges of a group: their indexes, their limits, and the form in which the last release compares them
// (docs/design/groups.md#ranges-and-leases).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/groups/claim_plan.hpp"
#include "raft/random.hpp"
#include "tests/support/core/samples.hpp"
#include "values/checksum.hpp"

namespace weir::broker::test {
namespace {

using testing::HasSubstr;
using testing::StartsWith;
using wire::GroupAction;

/// The end of each range, in the order of the index.
std::string ends_of(const RangeTable::Index& index) {
  std::string ends;
  for (const auto& [key, range] : index) { ends += std::to_string(range->to.value); }
  return ends;
}

TEST(RangeTable, IndexesFollowRangesAndRules) {
  using enum GroupRange::State;
  RangeTable table;
  table.put({.lane = 1, .count = 2, .from = {}, .to = Position{3}, .lease = 7, .expires_ms = 50, .claim_id = 9});
  table.put({.lane = 1, .count = 1, .from = Position{3}, .to = Position{6}, .state = queued});
  table.put(
      {.from = Position{1}, .to = Position{2}, .state = failed, .lease = 4, .deliveries = 2, .not_before_ms = 20});
  EXPECT_EQ(ends_of(table.heads()), "32");
  EXPECT_EQ(ends_of(table.due()), "623");
  EXPECT_EQ(ends_of(table.held()), "3");
  EXPECT_EQ(table.next(1, Position{3}), table.last(1));
  EXPECT_EQ(table.next(0, Position{2}), nullptr) << "the next range is of another lane";
  EXPECT_EQ(table.claimed(9, 50), table.next(1));
  EXPECT_EQ(table.claimed(9, 51), nullptr);
  EXPECT_TRUE(table.has_given_back(4));
  EXPECT_EQ(table.events(), 4U);
  EXPECT_EQ(table.given_back_events(), 1U);

  table.follow({.is_ordered = true, .max_deliveries = 2});
  EXPECT_EQ(ends_of(table.due()), "3");
  EXPECT_EQ(ends_of(table.dying()), "2");
  const RangeTable::Rows before = table.rows();
  table.erase(1, Position{3});
  EXPECT_EQ(ends_of(table.due()), "6") << "it is now the first of its lane";
  table.erase(1, Position{6});
  table.erase(0, Position{2});
  EXPECT_EQ(ends_of(table.heads()) + ends_of(table.due()) + ends_of(table.dying()) + ends_of(table.held()), "");
  EXPECT_EQ(table.events(), 0U);
  EXPECT_EQ(table.totals().digest(), RangeTable().totals().digest());
  EXPECT_EQ(before.size(), 3U) << "a copy that is being saved does not change";
}

class RangeLimits : public testing::Test {
 protected:
  /// A group in which each of so many events waits until 2,000. Loading them is faster than a claim and a nack each.
  void add_group(const std::string& name, std::uint64_t waiting) {
    groups.raise(now.level);
    groups.put({.group = name, .patterns = {"t"}}, Groups::Start{.committed = Position{waiting}}, now.level);
    ImageWriter image;
    image.number(std::uint32_t{1});
    image.sized_text(name);
    image.number(static_cast<std::uint32_t>(waiting));
    for (Position at; at.value < waiting; at = at.next()) {
      GroupRange{.from = at, .to = at.next(), .state = GroupRange::State::failed, .not_before_ms = 2'000}.save(image);
    }
    const std::string bytes = image.finish(kStateMagic);
    auto reader = ImageReader::open(bytes, kStateMagic);
    ASSERT_TRUE(reader && groups.restore_deliveries(*reader));
  }
  /// The outcome of a claim of one event; of a refusal with its detail.
  std::string claim(const std::string& name, std::uint64_t from) {
    const wire::Outcome outcome = groups.claim({.group = name,
                                                .action = GroupAction::claim,
                                                .from = Position{from},
                                                .to = Position{from + 1},
                                                .lease_ms = 100,
                                                .kind = wire::ClaimKind::single},
                                               now);
    const auto* const refused = std::get_if<wire::Refused>(&outcome);
    return text_of(outcome) + (refused == nullptr ? "" : refused->detail);
  }
  Groups groups;
  Groups::Now now{.time_ms = 1'000, .last_position = Position{1'000'000}, .level = wire::Level::dispatch};
};

TEST_F(RangeLimits, WaitingEventsStopNewOnesOnlyAtTheLimits) {
  static_assert(kGroupRangesMax > 100'000);
  add_group("g", kGroupRangesMax - 1);
  const std::vector<wire::Want> wants{{.events_max = 10}};
  ClaimPlan plan(groups, *groups.find("g"), now, ClaimPlan::Turn::retries);
  EXPECT_EQ(plan.next_read(wants).value().from.after.value, kGroupRangesMax - 1) << "no waiting event is read";
  EXPECT_THAT(claim("g", kGroupRangesMax - 1), StartsWith("claimed"));
  EXPECT_THAT(claim("g", kGroupRangesMax), testing::AllOf(StartsWith("quota"), HasSubstr("dead_letter")));

  add_group("h", kGroupRangesMax - kGroupLeasesMax - 1);
  add_group("i", kGroupLeasesMax);
  EXPECT_THAT(claim("i", kGroupLeasesMax), StartsWith("claimed"));
  EXPECT_THAT(claim("i", kGroupLeasesMax + 1), HasSubstr("all groups have 262144"));
  add_group("healthy", 0);
  EXPECT_THAT(claim("healthy", 0), StartsWith("claimed"));
  now.time_ms = 2'000;
  EXPECT_THAT(claim("g", 77), testing::EndsWith(" x1")) << "redeliveries go on";
}

TEST_F(RangeLimits, OnlyLeasesThatAreHeldCountAsLeases) {
  add_group("g", 0);
  for (std::uint64_t n = 0; n < kGroupLeasesMax; ++n) { ASSERT_THAT(claim("g", n), StartsWith("claimed")) << n; }
  EXPECT_THAT(claim("g", kGroupLeasesMax), HasSubstr("has 512 leases"));
  now.time_ms += 101;
  EXPECT_THAT(claim("g", kGroupLeasesMax), StartsWith("claimed"));
}

/// Covers the outcome and the digest after each of many changes, some of which are refused.
std::uint64_t hash_of_group_history(wire::Level level) {
  Applying log;
  raft::Random random(38);
  log.publish({{.events = std::vector<Event>(400)}});
  log.apply(level_entry(level));
  wire::GroupChange put{.group = "g", .patterns = {"t"}};
  const bool delivers = level >= wire::Level::deliveries;
  if (delivers) { put.dead_letters = wire::DeadLetters{2, "dead"}; }
  log.change(put);
  std::uint64_t hash = 0;
  std::vector<wire::GroupChange> leases{{.group = "g", .lease = 1}};
  Position committed;
  for (std::uint64_t now_ms = 1'000; now_ms < 3'000; ++now_ms) {
    const auto back = random.between(1, static_cast<std::uint32_t>(std::min<std::size_t>(leases.size(), 4)));
    const wire::GroupChange lease = leases[leases.size() - back];
    wire::GroupChange change{.group = "g", .action = GroupAction::commit, .lease = lease.lease};
    const auto draw = random.between(0, delivers ? 19 : 17);
    if (draw < 16) {
      change = {.group = "g", .action = GroupAction::claim, .lease_ms = 60};
      change.from = draw < 5 ? leases.back().to : committed + random.between(0, draw - 5);
      change.to = change.from + random.between(1, 3);
      change.kind = static_cast<wire::ClaimKind>(delivers ? random.between(0, 2) : 0);
    } else if (draw < 18) {
      change.to = draw == 16 ? lease.to : lease.from.next();
    } else if (draw == 18) {
      change = {.group = "g", .action = GroupAction::nack, .lease = lease.lease, .delay_ms = 9, .reason = "no"};
    } else {
      change = {.group = "g", .action = GroupAction::renew, .lease_ms = 30, .lease = lease.lease};
    }
    const wire::Outcome outcome = log.change(change, now_ms).outcomes.at(0);
    if (const auto* const changed = std::get_if<wire::GroupChanged>(&outcome)) {
      committed = changed->committed;
      change.lease = changed->lease;
      if (change.action == GroupAction::claim) { leases.push_back(change); }
    }
    hash = xxh3(text_of(outcome), hash ^ log.digest.value());
  }
  EXPECT_GT(leases.size(), 50U);
  return hash;
}

// The numbers are those of release a34a051, which agrees with 92a7117 in this.
TEST(WholeGroups, Fault040AreDecidedAndComparedAsByEarlierReleases) {
  EXPECT_EQ(hash_of_group_history(wire::Level::tokens), 1103149554001469753U);
  EXPECT_EQ(hash_of_group_history(wire::Level::deliveries), 2014554201462362140U);
}

}  // namespace
}  // namespace weir::broker::test
