#include "broker/core/reading/read_barriers.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "tests/support/core/instructions.hpp"

namespace weir::broker {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Barriers : public testing::Test {
 protected:
  void add(std::uint64_t deadline_us = 10'000'000) {
    barriers.add(deadline_us, [this](bool confirmed) { answers.push_back(confirmed); });
  }
  ReadBarriers barriers{raft::NodeId{1}, 42};
  std::vector<bool> answers;
};

TEST_F(Barriers, AreConfirmedWhenTheirIndexIsApplied) {
  add();
  const auto context = barriers.ask(0);
  ASSERT_TRUE(context);
  EXPECT_EQ(context->node, raft::NodeId{1});
  EXPECT_EQ(context->boot_nonce, 42U);
  barriers.settle(raft::Index{100}, 1);
  EXPECT_THAT(answers, IsEmpty()) << "applied, and nobody confirmed it";
  barriers.confirmed(*context, raft::Index{7});
  barriers.settle(raft::Index{6}, 2);
  EXPECT_THAT(answers, IsEmpty());
  barriers.settle(raft::Index{7}, 3);
  EXPECT_THAT(answers, ElementsAre(true));
  EXPECT_TRUE(barriers.empty());
}

TEST_F(Barriers, ShareOneQuestion) {
  add();
  add();
  const auto context = barriers.ask(0);
  EXPECT_FALSE(barriers.ask(1));
  barriers.confirmed(*context, raft::Index{1});
  barriers.settle(raft::Index{1}, 2);
  EXPECT_THAT(answers, ElementsAre(true, true));
}

TEST_F(Barriers, Fault016AQuestionFromBeforeABarrierDoesNotConfirmIt) {
  add();
  const auto first = barriers.ask(0);
  add();
  const auto second = barriers.ask(1);
  ASSERT_TRUE(second);
  barriers.confirmed(*first, raft::Index{3});
  barriers.settle(raft::Index{9}, 2);
  EXPECT_THAT(answers, ElementsAre(true));
  barriers.confirmed(*second, raft::Index{9});
  barriers.settle(raft::Index{9}, 3);
  EXPECT_THAT(answers, ElementsAre(true, true));
}

TEST_F(Barriers, ThatArriveDuringAQuestionAreHeldUntilItsAnswerOrForAMillisecond) {
  add();
  EXPECT_EQ(barriers.hold_us(0), 0U);
  const auto first = barriers.ask(0);
  EXPECT_EQ(barriers.hold_us(100), 0U) << "nothing waits to be asked";
  add();
  EXPECT_EQ(barriers.hold_us(100), 900U);
  EXPECT_EQ(barriers.hold_us(1'000), 0U);
  ASSERT_TRUE(barriers.ask(1'000));
  add();
  barriers.confirmed(*first, raft::Index{1});
  EXPECT_EQ(barriers.hold_us(1'100), 900U) << "the second question is in flight";
  barriers.ask_anew();
  EXPECT_EQ(barriers.hold_us(1'100), 0U);
  const auto third = barriers.ask(1'100);
  add();
  barriers.confirmed(*third, raft::Index{1});
  EXPECT_EQ(barriers.hold_us(1'200), 0U);
}

TEST_F(Barriers, AreAskedAgainAndTakeTheLateAnswerToAnEarlierQuestion) {
  add();
  const auto first = barriers.ask(0);
  const auto second = barriers.ask(100'000);
  ASSERT_TRUE(second);
  EXPECT_GT(second->sequence, first->sequence);
  // On a slow network every answer is to the question before.
  barriers.confirmed(*first, raft::Index{3});
  barriers.settle(raft::Index{3}, 150'000);
  EXPECT_THAT(answers, ElementsAre(true));
}

TEST_F(Barriers, EndWithTheirDeadline) {
  add(1'000);
  static_cast<void>(barriers.ask(0));
  barriers.settle(raft::Index{9}, 999);
  EXPECT_THAT(answers, IsEmpty());
  barriers.settle(raft::Index{9}, 1'000);
  EXPECT_THAT(answers, ElementsAre(false));
}

TEST_F(Barriers, CostTheSameHoweverManyWait) {
  if (!test::kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  std::vector<raft::ReadContext> questions;
  const auto cost_among = [&](std::size_t count) {
    while (questions.size() < count) {
      add();
      questions.push_back(barriers.ask(0).value());
    }
    return test::instructions_of([&] {
      add();
      static_cast<void>(barriers.ask(0));
      barriers.confirmed(questions.at(answers.size()), raft::Index{1});
      barriers.settle(raft::Index{1}, 0);
    });
  };
  const std::uint64_t few = cost_among(10);
  EXPECT_LE(cost_among(2'000), few + 5'000);
  EXPECT_THAT(answers, ElementsAre(true, true));
}

TEST_F(Barriers, AllEndWhenAbandoned) {
  add();
  add();
  barriers.abandon();
  EXPECT_THAT(answers, ElementsAre(false, false));
  EXPECT_TRUE(barriers.empty());
}

}  // namespace
}  // namespace weir::broker
