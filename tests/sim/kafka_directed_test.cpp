// Kafka groups and producers in a simulated cluster whose leader changes, in situations that a test leads it into.
#include <gmock/gmock.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/features/kafka/kafka.hpp"
#include "tests/sim/script.hpp"
#include "tests/sim/workload/kafka_write.hpp"

namespace weir::sim {
namespace {

using broker::ConsumerAction;
using broker::ConsumerError;
using Reply = std::shared_ptr<std::optional<broker::ConsumerReply>>;

constexpr std::uint32_t kScriptedSessionMs = 3'000;

/// Has a group whose only member is static and has the assignment "first".
class KafkaGroup : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(script.run_until([this] { return model().level() >= wire::Level::kafka; }));
    ASSERT_EQ(script.converge(), "even");
    join(script.leader());
    ASSERT_EQ(wait_for(send(script.leader(), sync("first"))).assignment, "first");
  }

  [[nodiscard]] const Model& model() const { return script.world.checkers->model; }
  [[nodiscard]] wire::KafkaGeneration stored() const { return model().consumers().generation("g"); }

  [[nodiscard]] broker::ConsumerCall call(ConsumerAction action) const {
    return {.action = action,
            .group = "g",
            .member = {.id = member_id,
                       .instance_id = "static",
                       .session_ms = kScriptedSessionMs,
                       .protocols = {{"range", "topics"}}},
            .generation = generation,
            .protocol_type = "consumer"};
  }
  [[nodiscard]] broker::ConsumerCall sync(const std::string& assignment) const {
    broker::ConsumerCall syncing = call(ConsumerAction::sync);
    syncing.assignments = {{member_id, assignment}};
    return syncing;
  }
  void join(SimNode& node) {
    const broker::ConsumerReply joined = wait_for(send(node, call(ConsumerAction::join)));
    ASSERT_EQ(joined.error, ConsumerError::none);
    member_id = joined.member_id;
    generation = joined.generation.number;
  }

  static Reply send(SimNode& node, broker::ConsumerCall call) {
    const auto reply = std::make_shared<std::optional<broker::ConsumerReply>>();
    node.later(0, [&node, call = std::move(call), reply] {
      node.node().feature<broker::Kafka>().coordinate(call,
                                                      [reply](broker::ConsumerReply got) { *reply = std::move(got); });
    });
    return reply;
  }
  broker::ConsumerReply wait_for(const Reply& reply) {
    EXPECT_TRUE(script.run_until([&reply] { return reply->has_value(); }));
    return reply->value_or(broker::ConsumerReply{.error = ConsumerError::unavailable});
  }
  /// Cuts the leader off, and waits until its successor has applied its whole log.
  SimNode& depose(SimNode& leader) {
    script.isolate(leader);
    EXPECT_TRUE(script.run_until([&] { return leader.node().status().role != raft::Role::leader; }));
    return script.leader();
  }

  Script script;
  std::string member_id;
  std::int32_t generation = -1;
};

TEST_F(KafkaGroup, AnElectionAloneCausesNoRebalance) {
  const wire::KafkaGeneration before = stored();
  SimNode& successor = depose(script.leader());

  for (std::uint32_t ms = 0; ms < 3 * kScriptedSessionMs; ms += 500) {
    ASSERT_EQ(wait_for(send(successor, call(ConsumerAction::heartbeat))).error, ConsumerError::none);
    script.run_for(500 * kMillisecond);
  }

  EXPECT_EQ(wait_for(send(successor, sync("ignored"))).assignment, "first");
  EXPECT_EQ(stored(), before);
  EXPECT_EQ(script.converge(), "even");
}

TEST_F(KafkaGroup, ADeposedCoordinatorsRebalanceChangesNothing) {
  SimNode& deposed = script.leader();
  join(deposed);
  const Reply stale = send(deposed, sync("stale"));
  SimNode& successor = depose(deposed);
  EXPECT_EQ(wait_for(stale).error, ConsumerError::not_coordinator);
  join(successor);
  ASSERT_EQ(wait_for(send(successor, sync("second"))).assignment, "second");
  const wire::KafkaGeneration before = stored();

  // The old leader learns that its entry was replaced, and forwards the write to the new one.
  ASSERT_EQ(script.converge(), "even");
  ASSERT_TRUE(script.run_until([this] { return model().consumers().deposed_count() == 1; }));

  EXPECT_EQ(script.converge(), "even");
  EXPECT_EQ(stored(), before);
  for (const auto& node : script.world.nodes) {
    EXPECT_EQ(node->node().feature<broker::Kafka>().group("g", broker::Lags::omitted)->generation, before);
  }
}

TEST_F(KafkaGroup, AStaticMemberWhoseNewIdWasNeverStoredIsNotFenced) {
  join(script.leader());
  member_id.clear();
  join(script.leader());
  ASSERT_NE(member_id, stored().members.front().id);
  SimNode& successor = depose(script.leader());

  EXPECT_EQ(wait_for(send(successor, sync("second"))).error, ConsumerError::unknown_member);
}

TEST_F(KafkaGroup, ASessionEndsUnderANewLeaderAlthoughNobodyCalls) {
  depose(script.leader());
  script.run_for((kScriptedSessionMs - 500) * kMillisecond);
  EXPECT_THAT(stored().members, testing::SizeIs(1));

  EXPECT_TRUE(script.run_until([this] { return stored().members.empty(); }, 2 * kSecond));
  EXPECT_EQ(script.converge(), "even");
}

/// The topic "t" has one event. Each batch has one record.
class KafkaPipeline : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(script.run_until([this] { return script.world.checkers->model.level() >= wire::Level::kafka; }));
    ASSERT_EQ(script.ask(script.leader(), "", "first"), "stored 0");
    ASSERT_EQ(script.converge(), "even");
  }

  void send(const KafkaConnection& connection, std::uint64_t producer) {
    const auto number = static_cast<std::uint32_t>(results.size());
    results.emplace_back();
    const RequestEvent record{.topic = "t", .id = {}, .body = "batch " + std::to_string(number)};
    produce_checked(script.world, connection, record_batch({.id = producer, .sequence = number}, "t", {&record, 1}),
                    30'000, [this, number](const wire::Outcome& outcome) {
                      const auto* const published = std::get_if<wire::Published>(&outcome);
                      results[number] = published != nullptr  ? std::to_string(published->results.front().offset.value)
                                        : is_unknown(outcome) ? "unknown"
                                                              : "refused";
                    });
    script.run_for(20 * kMillisecond);
  }
  [[nodiscard]] bool all_are_answered() {
    const auto is_open = [](const std::string& result) { return result.empty(); };
    return script.run_until([&] { return std::ranges::none_of(results, is_open); });
  }
  /// The leader appends three batches that nobody gets, and two more come while it knows no leader.
  void send_through_an_election(std::uint64_t producer) {
    SimNode& deposed = script.leader();
    const KafkaConnection connection(deposed);
    script.isolate(deposed);
    for (int i = 0; i < 3; ++i) { send(connection, producer); }
    ASSERT_TRUE(script.run_until([&] { return deposed.raft_status().role != raft::Role::leader; }));
    static_cast<void>(script.leader());
    for (int i = 0; i < 2; ++i) { send(connection, producer); }
    script.world.network->heal_all();
    ASSERT_TRUE(all_are_answered());
  }

  Script script{3, [](broker::NodeConfig& config) { config.pending.requests_max = 100; }};
  std::vector<std::string> results;  ///< offsets
};

TEST_F(KafkaPipeline, TheBatchesOfADeposedLeaderReachItsSuccessorInOrder) {
  send_through_an_election(7);
  EXPECT_THAT(results, testing::ElementsAre("1", "2", "3", "4", "5"));
  EXPECT_EQ(script.converge(), "even");
}

TEST_F(KafkaPipeline, SoDoThoseOfAProducerWithoutIdempotence) {
  send_through_an_election(0);
  EXPECT_THAT(results, testing::ElementsAre("1", "2", "3", "4", "5"));
  EXPECT_EQ(script.converge(), "even");
}

TEST_F(KafkaPipeline, NoBatchPassesOneThatASilentLeaderMayHave) {
  const SimNode& silent = script.leader();
  const KafkaConnection connection(script.follower());
  script.isolate(silent);
  send(connection, 0);
  ASSERT_TRUE(all_are_answered());
  send(connection, 0);
  ASSERT_TRUE(all_are_answered());
  EXPECT_THAT(results, testing::ElementsAre("unknown", "refused"));
}

}  // namespace
}  // namespace weir::sim
