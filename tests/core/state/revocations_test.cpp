// Revocations of JWTs in the replicated state (docs/api/access.md#revocations).
#include "broker/core/state/tables/revocations.hpp"

#include <gtest/gtest.h>

#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

wire::TokenChange revocation(wire::TokenAction action, std::string subject, std::uint64_t from_ms,
                             std::uint64_t to_ms) {
  return {.name = "jwt", .action = action, .expires_ms = to_ms, .subject = std::move(subject), .asked_ms = from_ms};
}

TEST(Revocations, RefuseEarlierTokensAndABanAllUntilTheyEnd) {
  Revocations table;
  change_revocations(table, revocation(wire::TokenAction::revoke, "ann", 100, 900));
  change_revocations(table, revocation(wire::TokenAction::ban, "ann", 50, 500));
  const Revocation& ann = *table.index().subjects.find("ann");
  EXPECT_TRUE(ann.refuses(101, 499));
  EXPECT_FALSE(ann.refuses(101, 500));
  EXPECT_TRUE(ann.refuses(100, 899)) << "the second has not weakened the first";
  EXPECT_TRUE(ann.refuses(0, 899));
  EXPECT_FALSE(ann.refuses(100, 900));
  EXPECT_EQ(table.index().subjects.find("Ann"), nullptr);
}

TEST(Revocations, ACopyDoesNotChangeWithTheTable) {
  Revocations table;
  change_revocations(table, revocation(wire::TokenAction::ban, "ann", 1, 900));
  const RevokedSubjects before = table.index().subjects;
  EXPECT_EQ(text_of(change_revocations(table, revocation(wire::TokenAction::lift, "ann", 2, 0))), "removed");
  EXPECT_NE(before.find("ann"), nullptr);
  EXPECT_EQ(table.index().subjects.find("ann"), nullptr);
  EXPECT_TRUE(std::holds_alternative<wire::Refused>(
      change_revocations(table, revocation(wire::TokenAction::lift, "ann", 3, 0))));
}

TEST(Revocations, AreBoundedAndThoseThatHaveEndedMakeRoom) {
  Revocations table;
  for (std::size_t i = 0; i < wire::kRevocationsMax; ++i) {
    table.put(std::to_string(i), {.issued_to_ms = 1, .until_ms = 900});
  }
  const auto is_refused = [&table](const char* subject, std::uint64_t now_ms) {
    return std::holds_alternative<wire::Refused>(
        change_revocations(table, revocation(wire::TokenAction::ban, subject, now_ms, 2000)));
  };
  EXPECT_TRUE(is_refused("ann", 899));
  EXPECT_FALSE(is_refused("7", 899));
  EXPECT_FALSE(is_refused("ann", 900));
  EXPECT_EQ(table.rows().size(), wire::kRevocationsMax - 15) << "a change removes only a few";
}

TEST(Revocations, FromLevelEightOnTheTimeInOneChangeEndsNoOther) {
  for (const wire::Level level : {wire::Level::revocations, wire::Level::guarded_rows}) {
    Applying log;
    log.apply(level_entry(level));
    log.change(revocation(wire::TokenAction::ban, "ann", 100, 900));
    log.change(revocation(wire::TokenAction::revoke, "bob", 5'000, 6'000));
    EXPECT_EQ(log.state.revoked().find("ann") != nullptr, level == wire::Level::guarded_rows);
  }
}

TEST(Revocations, ComeBackFromTheSavedState) {
  Applying log;
  log.apply(level_entry(wire::kLevelServed));
  EXPECT_EQ(outcome(log.change(revocation(wire::TokenAction::ban, "ann", 100, 900))), "created");
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.save(), log.state.save());
  ASSERT_NE(restored.revoked().find("ann"), nullptr);
  EXPECT_TRUE(restored.revoked().find("ann")->refuses(500, 899));
}

}  // namespace
}  // namespace weir::broker::test
