// The order of the batches that one connection has in flight (docs/design/kafka.md#order).
#include <gmock/gmock.h>

#include <map>
#include <memory>

#include "broker/core/writing/commands.hpp"
#include "broker/core/writing/pipelines.hpp"
#include "broker/core/writing/unconfirmed_batches.hpp"
#include "tests/support/core/fakes.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker::test {
namespace {

using Why = wire::RefusalKind;

/// Node 1 leads at first. Writes are numbered from 0, and the tests say how each attempt ends.
class PipelinesTest : public testing::Test {
 protected:
  PipelinesTest() { pipelines.leader_is(raft::NodeId{1}); }

  void submit(int count = 1, const SharedPipeline& other = nullptr) {
    for (int i = 0; i < count; ++i) {
      const auto number = static_cast<std::uint32_t>(outcomes.size());
      outcomes.emplace_back();
      pipelines.submit(other ? other : own, {.request = record_batch("t", {.sequence = number}),
                                             .deadline_us = clock.deadline_us(1'000),
                                             .done = [this, number](const wire::Outcome& outcome) {
                                               outcomes[number] += text_of(outcome);
                                             }});
    }
  }
  /// The numbers of the writes that were sent since the last call.
  std::string sent() { return std::exchange(sent_, {}); }
  void end(std::uint32_t number, wire::Outcome outcome) {
    WriteJob job = std::move(attempts_.at(number));
    attempts_.erase(number);
    job.answer(std::move(outcome));
  }
  void store(std::uint32_t number) { end(number, wire::Published{.results = {{Offset{number}, Position{1}}}}); }
  void refuse(std::uint32_t number, Why why) { end(number, wire::refusal(why, {})); }
  void pass_ms(std::uint64_t ms) {
    clock.pass_ms(ms);
    pipelines.tick([] { return std::string(); });
  }

  FakeClock clock;
  SharedPipeline own = std::make_shared<Pipeline>();
  std::vector<std::string> outcomes;
  Pipelines pipelines{clock, [this](WriteJob job) {
                        const std::uint32_t number =
                            std::get<wire::PublishView>(job.request).request(0).producer->sequence;
                        sent_ += std::to_string(number);
                        attempts_.emplace(number, std::move(job));
                      }};

 private:
  std::string sent_;
  std::map<std::uint32_t, WriteJob> attempts_;
};

TEST_F(PipelinesTest, WritesToOneLeaderWaitForNothing) {
  submit(3);
  EXPECT_EQ(sent(), "012");
  EXPECT_EQ(pipelines.pending(), 0U);
  refuse(1, Why::id_reuse);
  store(0);
  store(2);
  EXPECT_THAT(outcomes, testing::ElementsAre("0@1", "id_reuse(0)", "2@1"));
}

TEST_F(PipelinesTest, AWriteWaitsWhileAFormerLeaderHasAnEarlierOne) {
  submit();
  pipelines.leader_is(raft::NodeId{2});
  submit();
  submit(1, std::make_shared<Pipeline>());
  pass_ms(10);
  EXPECT_EQ(sent(), "02") << "other connections do not wait";
  EXPECT_EQ(pipelines.pending(), 1U);
  store(0);
  pass_ms(10);
  EXPECT_EQ(sent(), "1");
}

TEST_F(PipelinesTest, WritesThatComeBackInAnyOrderLeaveInTheirOwn) {
  submit(3);
  EXPECT_EQ(sent(), "012");
  pipelines.leader_is(raft::kNobody);
  refuse(2, Why::not_leader);
  submit();
  pipelines.leader_is(raft::NodeId{2});
  refuse(0, Why::not_leader);
  pass_ms(10);
  EXPECT_EQ(sent(), "");
  refuse(1, Why::not_leader);
  pass_ms(10);
  EXPECT_EQ(sent(), "0123");
  EXPECT_THAT(outcomes, testing::Each(""));
}

TEST_F(PipelinesTest, ALeaderThatTurnsAWriteAwayIsAskedAgainLater) {
  submit();
  refuse(0, Why::draining);
  submit();
  pass_ms(10);
  EXPECT_EQ(sent(), "0");
  pass_ms(50);
  EXPECT_EQ(sent(), "01");
}

TEST_F(PipelinesTest, AnUnknownOutcomeRefusesAllThatFollow) {
  submit(2);
  pipelines.leader_is(raft::NodeId{2});
  submit();
  refuse(0, Why::outcome_unknown);
  refuse(1, Why::not_leader);
  submit();
  EXPECT_THAT(outcomes, testing::ElementsAre("outcome_unknown(0)", "no_leader(0)", "no_leader(0)", "no_leader(0)"));
  EXPECT_EQ(sent(), "01");
  EXPECT_EQ(pipelines.pending(), 0U);
}

TEST_F(PipelinesTest, AWriteIsNotSentAgainBehindALaterOne) {
  submit(2);
  refuse(0, Why::not_leader);
  store(1);
  const auto other = std::make_shared<Pipeline>();
  submit(2, other);
  store(3);
  refuse(2, Why::not_leader);
  pass_ms(100);
  EXPECT_THAT(outcomes, testing::ElementsAre("no_leader(0)", "1@1", "no_leader(0)", "3@1"));
  EXPECT_EQ(sent(), "0123");
}

TEST_F(PipelinesTest, AWriteThatFindsNoLeaderInTimeTakesTheLaterOnesWithIt) {
  pipelines.leader_is(raft::kNobody);
  submit();
  pass_ms(900);
  submit();
  pass_ms(100);
  EXPECT_THAT(outcomes, testing::ElementsAre("no_leader(0)", "no_leader(0)"));
  EXPECT_TRUE(own->is_cut);
}

TEST_F(PipelinesTest, ANodeThatStopsAnswersTheHeldWrites) {
  pipelines.leader_is(raft::kNobody);
  submit(2);
  pipelines.abandon("stopped");
  EXPECT_THAT(outcomes, testing::ElementsAre("no_leader(0)", "no_leader(0)"));
}

class UnconfirmedBatchesTest : public testing::Test {
 protected:
  UnconfirmedBatches::Ticket arrive(std::uint32_t sequence, std::uint16_t epoch = 0) {
    return batches.arrived({.id = 7, .epoch = epoch, .sequence = sequence}, "t");
  }
  bool is_early(const UnconfirmedBatches::Ticket& ticket, Why why) {
    return batches.answered(ticket, wire::refusal(why, {}));
  }
  void store(const UnconfirmedBatches::Ticket& ticket) { EXPECT_FALSE(batches.answered(ticket, wire::Published{})); }

  UnconfirmedBatches batches;
};

TEST_F(UnconfirmedBatchesTest, ABatchFollowsThoseOfItsProducerAndPartitionUntilTheyAreStored) {
  const auto first = arrive(INT32_MAX);
  const auto second = arrive(3);
  EXPECT_FALSE(first.follows);
  EXPECT_TRUE(second.follows) << "sequence numbers wrap";
  store(first);
  store(second);
  EXPECT_EQ(batches.size(), 0U);
  EXPECT_FALSE(arrive(4).follows);
  EXPECT_FALSE(batches.arrived({.id = 8, .sequence = 5}, "t").follows);
  EXPECT_FALSE(batches.arrived({.id = 7, .sequence = 5}, "t$1").follows);
  EXPECT_FALSE(arrive(5, 1).follows) << "a new epoch";
}

TEST_F(UnconfirmedBatchesTest, BatchesBehindARefusedOneAreEarlyUntilItIsRetried) {
  batches.refused(arrive(5));
  EXPECT_TRUE(is_early(arrive(6), Why::out_of_sequence));
  EXPECT_TRUE(is_early(arrive(7), Why::unknown_producer));
  EXPECT_FALSE(is_early(arrive(8), Why::no_topic));
  EXPECT_FALSE(arrive(5).follows);
  EXPECT_TRUE(arrive(6).follows);
}

TEST_F(UnconfirmedBatchesTest, AClientThatHasGivenABatchUpGetsTheTruthAtItsSecondTry) {
  batches.refused(arrive(5));
  EXPECT_TRUE(is_early(arrive(6), Why::out_of_sequence));
  EXPECT_FALSE(is_early(arrive(6), Why::out_of_sequence));
  EXPECT_EQ(batches.size(), 0U);
}

TEST_F(UnconfirmedBatchesTest, OfVeryManyInFlightTheLatestIsRemembered) {
  std::vector<UnconfirmedBatches::Ticket> tickets;
  tickets.reserve(100);
  for (std::uint32_t sequence = 0; sequence < 100; ++sequence) { tickets.push_back(arrive(sequence)); }
  for (std::uint32_t sequence = 0; sequence < 99; ++sequence) { store(tickets[sequence]); }
  EXPECT_TRUE(arrive(100).follows);
}

}  // namespace
}  // namespace weir::broker::test
