// Kafka's groups in a node: what their requests cost, and which of them make way (docs/design/kafka.md#groups).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/core/features/kafka/kafka.hpp"
#include "tests/support/core/instructions.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::test {
namespace {

/// The topic "t" has 1,000 partitions.
class KafkaGroupsTest : public testing::Test {
 protected:
  KafkaGroupsTest() { on.write(with_partitions("t", 1'000)); }

  /// They sort like their numbers.
  static std::string numbered(std::size_t number) { return "n" + std::to_string(100'000 + number); }
  [[nodiscard]] wire::KafkaChange rebalance(const std::string& group, std::size_t members) const {
    wire::KafkaChange change{.action = wire::KafkaAction::rebalance,
                             .name = group,
                             .term = term,
                             .generation = {.number = 1, .protocol_type = "consumer"}};
    for (std::size_t i = 0; i < members; ++i) {
      change.generation.members.push_back({.id = numbered(i), .instance_id = numbered(i), .session_ms = 60'000});
    }
    return change;
  }
  /// In the first partitions.
  static wire::KafkaChange commit(const std::string& group, std::uint32_t partitions, wire::KafkaCommitter by = {}) {
    wire::KafkaChange change{.action = wire::KafkaAction::commit, .name = group, .committer = std::move(by)};
    for (std::uint32_t i = 0; i < partitions; ++i) { change.offsets.push_back({values::partition_name("t", i)}); }
    return change;
  }
  void stage_offset(const std::string& group, const std::string& partition) {
    using enum wire::KafkaAction;
    const auto given = std::get<wire::KafkaChanged>(on.write(
        wire::KafkaChange{.action = init_transactions, .transactor = {.id = partition, .timeout_ms = 900'000}}));
    const wire::Transactor by{
        .id = partition, .producer_id = given.number, .epoch = given.epoch, .observed = kNumberLimit - 1};
    on.write(wire::KafkaChange{.action = extend_transaction, .transactor = by});
    const wire::KafkaChange staging{.action = stage_offsets, .name = group, .offsets = {{partition}}, .transactor = by};
    ASSERT_EQ(text_of(on.write(staging)), "done");
  }
  /// Makes the groups 0 to count - 1, with so many offsets each. No time passes.
  void fill(std::size_t count, std::uint32_t offsets = 0) {
    for (std::size_t i = 0; i < count; ++i) {
      on.node->write(offsets == 0 ? rebalance(numbered(i), 0) : commit(numbered(i), offsets), 1'000,
                     [](const wire::Outcome& /*outcome*/) {});
    }
    on.settle();
    ASSERT_EQ(groups().all().size(), count);
  }
  /// Nothing: the join waits for its rebalance.
  std::optional<ConsumerError> join(const std::string& group) {
    joined.reset();
    on.node->feature<Kafka>().coordinate({.action = ConsumerAction::join,
                                          .group = group,
                                          .member = {.session_ms = 60'000, .protocols = {{"range", ""}}},
                                          .protocol_type = "consumer"},
                                         [this](const ConsumerReply& reply) { joined = reply.error; });
    return joined;
  }
  [[nodiscard]] const KafkaGroups& groups() const { return on.state().kafka().groups; }

  std::optional<ConsumerError> joined;
  PackedNode on;
  const raft::Term term = on.node->status().term;
};

TEST_F(KafkaGroupsTest, ARequestCostsWhatItAsksFor) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  const std::vector<std::string> asked{"t$1", "t$2"};
  const auto costs = [&](std::uint32_t size) {
    const wire::KafkaCommitter last{1, numbered(size - 1), numbered(size - 1)};
    on.write(rebalance("g", size));
    on.write(commit("g", size, last));
    on.write(commit("without members", size));
    return std::vector{
        instructions_of([&] { EXPECT_EQ(text_of(on.write(commit("g", 1, last))), "done"); }),
        instructions_of([&] { EXPECT_TRUE(on.node->feature<Kafka>().offsets("g", asked).back().commit); }),
        instructions_of([&] { EXPECT_EQ(on.node->feature<Kafka>().offset_partitions("g", "t", 2).size(), 2U); }),
        instructions_of([&] { EXPECT_TRUE(on.node->feature<Kafka>().group("without members", Lags::omitted)); }),
        instructions_of([&] { EXPECT_EQ(on.node->feature<Kafka>().groups({}).groups.size(), 2U); }),
    };
  };
  const std::vector<std::uint64_t> few = costs(50);
  const std::vector<std::uint64_t> many = costs(1'000);
  // A visit of each member or offset would add more than ten instructions for each.
  for (std::size_t i = 0; i < few.size(); ++i) { EXPECT_LE(many[i], few[i] + 9'500) << "request " << i; }
}

TEST_F(KafkaGroupsTest, PagesHaveEachPartitionOnceWhetherItsOffsetIsCommittedOrUnstable) {
  using testing::ElementsAre;
  on.write(commit("g", 3));
  on.write(commit("h", 9));
  for (const char* partition : {"t$1", "t$10", "t$7"}) { stage_offset("g", partition); }
  EXPECT_THAT(on.node->feature<Kafka>().offset_partitions("g", "", 2), ElementsAre("t", "t$1"));
  EXPECT_THAT(on.node->feature<Kafka>().offset_partitions("g", "t$1", 2), ElementsAre("t$10", "t$2"));
  EXPECT_THAT(on.node->feature<Kafka>().offset_partitions("g", "t$2", 2), ElementsAre("t$7"));
  EXPECT_THAT(on.node->feature<Kafka>().offset_partitions("g", "t$7", 2), ElementsAre());
  std::string found;
  for (const FoundOffset& each :
       on.node->feature<Kafka>().offsets("g", std::vector<std::string>{"t", "t$1", "t$7", "t$8"})) {
    found.append(each.commit ? "c" : "-").append(each.is_unstable ? "u " : "- ");
  }
  EXPECT_EQ(found, "c- cu -u -- ");
}

TEST_F(KafkaGroupsTest, SpentOnesMakeWayOldestFirstUntilATenthIsFree) {
  fill(kKafkaGroupsMax);
  EXPECT_EQ(join("new"), ConsumerError::unavailable) << "which clients retry";
  on.pass_ms(300);
  EXPECT_EQ(groups().all().size(), 9'000U);
  EXPECT_EQ(groups().all().begin()->first, numbered(1'000));
  join("new");
  on.pass_ms(600);
  EXPECT_EQ(joined, ConsumerError::none);
}

TEST_F(KafkaGroupsTest, OneThatHoldsSomethingOrIsAboutToNeverMakesWay) {
  fill(9'010);
  on.write(commit(numbered(0), 1));
  on.write(rebalance(numbered(1), 1));
  stage_offset(numbered(2), "t");
  ASSERT_EQ(join(numbered(3)), std::nullopt);
  // The disk stands still, so this commit is in the log and not applied when the removals are proposed.
  on.node->write(commit(numbered(4), 1), 1'000, [](const wire::Outcome& /*outcome*/) {});
  on.node->settle();
  const raft::Index of_commit = on.node->status().last_index;
  for (int tick = 0; tick < 5; ++tick) {
    on.clock.pass_ms(10);
    on.node->tick();
  }
  ASSERT_LT(on.state().applied_index(), of_commit);
  ASSERT_GT(on.node->status().last_index, of_commit);
  on.settle();

  EXPECT_EQ(groups().all().size(), 9'000U);
  for (std::size_t i = 0; i < 5; ++i) { EXPECT_NE(groups().find(numbered(i)), nullptr) << i; }
  EXPECT_EQ(groups().offsets(numbered(4)).size(), 1U);
  EXPECT_EQ(groups().find(numbered(5)), nullptr);
}

TEST_F(KafkaGroupsTest, ATableOfGroupsWithOffsetsIsFullUntilTheirTopicIsRemoved) {
  fill(kKafkaGroupsMax, 1);
  on.pass_ms(200);
  EXPECT_EQ(join("new"), ConsumerError::table_full);
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  on.pass_ms(200);
  EXPECT_EQ(join("new"), std::nullopt);
}

TEST_F(KafkaGroupsTest, ARestoredStateKnowsWhoIsSpentAndWhoMayCommit) {
  fill(3);
  on.write(commit(numbered(0), 1));
  on.write(rebalance(numbered(1), 3));
  LocalState restored;
  ASSERT_TRUE(restored.restore(on.state().save()).has_value());
  EXPECT_THAT(groups().spent(), testing::ElementsAre(testing::Pair(testing::_, numbered(2))));
  EXPECT_EQ(restored.kafka().groups.spent(), groups().spent());
  EXPECT_THAT(restored.kafka().groups.find(numbered(1))->by_id, testing::ElementsAre(0U, 1U, 2U));
}

}  // namespace
}  // namespace weir::broker::test
