#include "broker/core/reading/read_gate.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace weir::broker {
namespace {

class GatedReads : public testing::Test {
 protected:
  void read(std::uint64_t deadline_us = 1000) {
    gate.pass(deadline_us, [this](Currency currency) { results.push_back(currency); });
  }
  ReadGate gate;
  std::vector<Currency> results;
};

TEST_F(GatedReads, DoNotWaitForWhatIsApplied) {
  gate.applied(raft::Index{5});
  gate.acknowledged(raft::Index{5});
  EXPECT_EQ(gate.currency(), Currency::current);
  read();
  EXPECT_THAT(results, testing::ElementsAre(Currency::current));
}

TEST_F(GatedReads, WaitForEarlierWritesAndForNoLaterOnes) {
  gate.acknowledged(raft::Index{7});
  gate.acknowledged(raft::Index{3});
  read();
  gate.acknowledged(raft::Index{9});
  read();
  gate.applied(raft::Index{6});
  EXPECT_THAT(results, testing::IsEmpty());
  gate.applied(raft::Index{7});
  EXPECT_THAT(results, testing::ElementsAre(Currency::current));
  EXPECT_EQ(gate.currency(), Currency::behind);
  gate.applied(raft::Index{9});
  EXPECT_THAT(results, testing::ElementsAre(Currency::current, Currency::current));
  EXPECT_EQ(gate.currency(), Currency::current);
}

TEST_F(GatedReads, EndAtTheirOwnDeadlines) {
  gate.acknowledged(raft::Index{1});
  read(2000);
  read(1000);
  gate.expire(1000);
  EXPECT_THAT(results, testing::ElementsAre(Currency::behind));
  gate.applied(raft::Index{1});
  EXPECT_THAT(results, testing::ElementsAre(Currency::behind, Currency::current));
}

TEST_F(GatedReads, AreNeverCurrentAtAMemberThatIsStaleOrLags) {
  gate.acknowledged(raft::Index{1});
  read();
  EXPECT_TRUE(gate.set_staleness(Staleness::stale));
  EXPECT_FALSE(gate.set_staleness(Staleness::lagging));
  gate.applied(raft::Index{1});
  read();
  EXPECT_THAT(results, testing::ElementsAre(Currency::stale, Currency::stale));
  EXPECT_FALSE(gate.set_staleness(Staleness::none));
  EXPECT_EQ(gate.currency(), Currency::current);
}

}  // namespace
}  // namespace weir::broker
