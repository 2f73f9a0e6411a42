// Whose backlog of packing slows a node's publishers down (docs/design/limits.md#backpressure).
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "broker/core/history/packer/pack_backlog.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

class BacklogOfOthers : public testing::Test {
 protected:
  BacklogOfOthers() { three_.join(); }

  void reports(const std::string& member, std::uint32_t pressure) {
    three_.node->peer_message(id_of(member), {}, wire::BacklogReport{.pressure = pressure});
  }
  void pass_ms(int ms) {
    for (int left = ms; left > 0; left -= 10) {
      three_.tick();
      three_.settle();
    }
  }
  [[nodiscard]] std::uint64_t limit() const { return three_.node->backpressure().bytes_per_s; }

  NodeFixture three_;
};

TEST_F(BacklogOfOthers, TheLeaderWaitsForTheSlowestMemberOfTheFastestMajority) {
  three_.lead();
  reports("n2", 900);
  EXPECT_EQ(limit(), 0U) << "n1 and n3 are a majority";
  reports("n3", 500);
  EXPECT_EQ(limit(), publish_limit(500));
  EXPECT_EQ(three_.node->counters().packs.backpressure.member, "n3");
  reports("n3", 1000);
  EXPECT_EQ(limit(), publish_limit(900));
  reports("n2", 0);
  EXPECT_EQ(limit(), 0U);
}

TEST_F(BacklogOfOthers, AMemberThatDoesNotRespondIsNoPartOfTheMajority) {
  three_.lead();
  three_.obedient.erase("n3");
  pass_ms(400);
  reports("n2", 1000);
  EXPECT_EQ(limit(), publish_limit(1000));
  EXPECT_EQ(three_.node->backpressure().why_full, "") << "only its own backlog makes a node refuse all events";
}

TEST_F(BacklogOfOthers, AFollowerWaitsForTheLeader) {
  three_.follow(raft::Term{2}, 1, 1);
  reports("n3", 900);
  EXPECT_EQ(limit(), 0U);
  reports("n3", 0);
  reports("n2", 700);
  EXPECT_EQ(limit(), publish_limit(700));
}

TEST_F(BacklogOfOthers, AReportEndsUnlessItIsRepeatedAndAStrangersIsIgnored) {
  three_.lead();
  reports("n2", 600);
  reports("n3", 600);
  pass_ms(2'500);
  EXPECT_EQ(limit(), publish_limit(600));
  pass_ms(800);
  EXPECT_EQ(limit(), 0U);
  reports("n2", 600);
  reports("n9", 600);
  EXPECT_EQ(limit(), 0U);
}

TEST_F(BacklogOfOthers, OfAnyMemberMakesANodeFrameBatches) {
  three_.lead();
  reports("n3", 1);
  pass_ms(250);
  EXPECT_TRUE(three_.node->backpressure().wants_frames);
  EXPECT_EQ(limit(), 0U);
  reports("n3", 0);
  pass_ms(3'500);
  EXPECT_FALSE(three_.node->backpressure().wants_frames);
}

}  // namespace
}  // namespace weir::broker::test
