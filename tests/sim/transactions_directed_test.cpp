// Kafka's transactions in a simulated cluster, in situations that a test leads it into.
#include <gmock/gmock.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/features/admin/admin.hpp"
#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "tests/sim/script.hpp"
#include "tests/sim/workload/transaction_link.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kScriptedMinuteMs = 60'000;
constexpr std::uint64_t kScriptedRetentionMs = std::uint64_t{10} * kScriptedMinuteMs;
/// About ten batches.
constexpr std::size_t kScriptedWholeBytes = 2'000;

/// The topic "t" has one event. Each batch has one record for it, and each request a connection of its own.
class Transaction : public testing::Test {
 protected:
  struct Open {
    wire::Transactor by;
    std::vector<std::string> bodies = {};
  };

  static void adapt(broker::NodeConfig& config) {
    config.pending = {.transaction_bytes = kScriptedWholeBytes};
    config.retention.age_ms = kScriptedRetentionMs;
    config.packs.after_ms = kScriptedMinuteMs;
    config.checkpoints.applied_bytes = 1;
    config.log_entries_kept = 0;
  }

  void SetUp() override {
    model.set_default_limits({.age_ms = kScriptedRetentionMs, .bytes = 0, .count = 0});
    model.set_transaction_bytes(kScriptedWholeBytes);
    ASSERT_TRUE(script.run_until([this] { return model.level() >= wire::Level::transactions; }));
    ASSERT_EQ(script.ask(script.leader(), "", "first"), "stored 0");
    ASSERT_EQ(script.converge(), "even");
  }
  void TearDown() override { EXPECT_EQ(script.converge(), "even"); }

  [[nodiscard]] std::shared_ptr<TransactionLink> connect() {
    return std::make_shared<TransactionLink>(script.world, KafkaConnection(script.leader()));
  }
  wire::Outcome ask(TransactionLink& link, const TransactionRequest& request) {
    const auto outcome = std::make_shared<std::optional<wire::Outcome>>();
    link.send(request, [outcome](const wire::Outcome& got) { *outcome = got; });
    EXPECT_TRUE(script.run_until([&outcome] { return outcome->has_value(); }));
    return outcome->value();
  }
  /// It retries once, as a client does that has reconnected.
  wire::Outcome require(const TransactionRequest& request) {
    const auto link = connect();
    wire::Outcome outcome = ask(*link, request);
    if (std::holds_alternative<wire::Refused>(outcome)) { outcome = ask(*link, request); }
    if (const auto* const refused = std::get_if<wire::Refused>(&outcome)) { ADD_FAILURE() << refused->detail; }
    return outcome;
  }

  [[nodiscard]] wire::Transactor init(const std::string& id) {
    const auto given = std::get<wire::KafkaChanged>(
        require(wire::KafkaChange{.action = wire::KafkaAction::init_transactions,
                                  .transactor = {.id = id, .timeout_ms = 120 * kScriptedMinuteMs}}));
    return {.id = id, .producer_id = given.number, .epoch = given.epoch};
  }
  /// It also sends the number of its batches as an offset.
  [[nodiscard]] Open begin(const wire::Transactor& producer, std::uint32_t batches) {
    Open open{.by = with_intent(producer, intents.begin())};
    const wire::KafkaOffset offset{.partition = "t", .offset = Offset{batches}};
    intents.set_offset(intent_of(open.by), offset);
    require(
        wire::KafkaChange{.action = wire::KafkaAction::extend_transaction, .offsets = {{"t"}}, .transactor = open.by});
    require(wire::KafkaChange{.action = wire::KafkaAction::stage_offsets,
                              .name = kTransactionsGroup,
                              .offsets = {offset},
                              .transactor = open.by});
    while (open.bodies.size() < batches) { add_batch(open); }
    return open;
  }
  void add_batch(Open& open) {
    const auto sequence = static_cast<std::uint32_t>(open.bodies.size());
    const RequestEvent record{.topic = "t", .id = {}, .body = intents.add_record(intent_of(open.by), "t")};
    open.bodies.push_back(record.body);
    require(TransactionBatch{.transactional_id = open.by.id,
                             .producer = {.id = open.by.producer_id, .epoch = open.by.epoch, .sequence = sequence},
                             .partition = "t",
                             .records = {record}});
  }
  [[nodiscard]] static wire::KafkaChange commit_of(const Open& open) {
    return {.action = wire::KafkaAction::commit_transaction, .transactor = open.by};
  }
  [[nodiscard]] static wire::KafkaChange abort_of(const Open& open) {
    return {.action = wire::KafkaAction::abort_transaction, .transactor = open.by};
  }

  /// What the leader has published since the last call.
  [[nodiscard]] std::vector<std::string> news() { return script.read(script.leader(), cursor); }
  [[nodiscard]] std::vector<wire::KafkaOffset> offsets() {
    return script.leader().node().state().kafka().groups.offsets(kTransactionsGroup);
  }

  Script script{3, adapt};
  Model& model = script.world.checkers->model;
  IntentChecker& intents = script.world.checkers->intents;
  const Coverage& coverage = script.world.history.coverage;
  Position cursor{1};
};

TEST_F(Transaction, ThatIsOpenForAnHourHoldsUpNoReaderRetentionOrPacking) {
  const Open open = begin(init("slow"), 5);
  for (std::uint32_t minute = 1; minute <= 60; ++minute) {
    const raft::Index before = model.applied_index();
    script.run_for(63 * kSecond);
    ASSERT_GE(model.packed_to(), before);
    ASSERT_LE(model.next_offset("t") - model.first_offset("t"), 10U);
    const Open quick = begin(init("quick"), 1);
    require(commit_of(quick));
    ASSERT_EQ(news(), quick.bodies);
  }
  ASSERT_GE(script.leader().node().feature<broker::Kafka>().transaction("slow").value().age_ms,
            60U * kScriptedMinuteMs);
  for (const auto& node : script.world.nodes) { ASSERT_GT(node->image().first_index(), model.events()[5].log_index); }

  require(commit_of(open));

  EXPECT_EQ(news(), open.bodies);
  EXPECT_EQ(coverage.packed_batches, 1U);
  const std::string staged(broker::kStagingTopic);
  EXPECT_TRUE(script.run_until([&] { return model.bytes(staged) == 0; }));
}

TEST_F(Transaction, SurvivesASnapshotAndARestartOfAllNodes) {
  SimNode& behind = script.follower();
  behind.crash();
  Open open = begin(init("id"), 5);
  for (const auto& node : script.world.nodes) { node->clock().suspend_until(std::int64_t{2} * kScriptedMinuteMs); }
  script.run_for(10 * kSecond);
  const std::uint64_t snapshots = coverage.snapshots_installed;
  ASSERT_EQ(script.converge(), "even");
  ASSERT_GT(coverage.snapshots_installed, snapshots);
  for (const auto& node : script.world.nodes) { node->crash(); }
  ASSERT_EQ(script.converge(), "even");
  SimNode& leader = script.leader();
  leader.later(0, [&] { EXPECT_TRUE(leader.node().feature<broker::Admin>().transfer_leadership(behind.name())); });
  script.run_for(kSecond);
  ASSERT_EQ(&script.leader(), &behind);
  ASSERT_THAT(news(), testing::IsEmpty());

  add_batch(open);
  require(commit_of(open));

  EXPECT_EQ(news(), open.bodies);
  EXPECT_THAT(offsets(), testing::ElementsAre(wire::KafkaOffset{"t", Offset{5}}));
}

TEST_F(Transaction, IsPublishedOnceAndInOrderAlthoughLeadersDieBetweenItsPieces) {
  const Open later = begin(init("small"), 2);
  Open large = begin(init("large"), 60);
  connect()->send(commit_of(large), [](const wire::Outcome&) {});
  connect()->send(commit_of(later), [](const wire::Outcome&) {});
  for (const std::uint64_t pieces : {10U, 20U, 30U}) {
    ASSERT_TRUE(script.run_until([&] { return coverage.transaction_pieces >= pieces; }));
    ASSERT_EQ(coverage.committed_transactions, 0U);
    for (const auto& node : script.world.nodes) {
      if (node->raft_status().role != raft::Role::leader) { continue; }
      const std::vector<std::string> partitions =
          node->node().feature<broker::Kafka>().offset_partitions(kTransactionsGroup, "", 10);
      ASSERT_THAT(partitions, testing::ElementsAre("t"));
      EXPECT_TRUE(node->node().feature<broker::Kafka>().offsets(kTransactionsGroup, partitions).front().is_unstable);
      script.crash_and_start(*node);
    }
  }

  ASSERT_TRUE(script.run_until([this] { return coverage.committed_transactions == 2; }));

  large.bodies.insert(large.bodies.end(), later.bodies.begin(), later.bodies.end());
  EXPECT_EQ(news(), large.bodies);
  EXPECT_THAT(offsets(), testing::ElementsAre(wire::KafkaOffset{"t", Offset{60}})) << "it was sent later";
}

TEST_F(Transaction, StaysOpenWhileAPurgeErasesAnAbortedOne) {
  Open open = begin(init("open"), 3);
  require(abort_of(begin(init("aborted"), 3)));
  const std::size_t last_aborted = model.events().size() - 1;
  add_batch(open);

  SimNode& leader = script.leader();
  const auto is_purged = std::make_shared<bool>(false);
  leader.later(0, [&leader, is_purged] {
    leader.node().purge({}, 30'000,
                        [is_purged](const auto& purged) { *is_purged = purged && purged->pending.empty(); });
  });
  ASSERT_TRUE(script.run_until([&is_purged] { return *is_purged; }, 30 * kSecond));

  for (const auto& node : script.world.nodes) {
    script.world.checkers->packs.erased(node->name(), node->image(), model.events()[last_aborted].removed_by.value());
  }
  EXPECT_GE(coverage.moved_batches, 3U);
  add_batch(open);
  require(commit_of(open));
  EXPECT_EQ(news(), open.bodies);
}

TEST_F(Transaction, IsNotEndedByTheLateAbortOfAnEmptyOne) {
  const wire::Transactor producer = init("id");
  const Open empty{.by = with_intent(producer, intents.begin())};
  require(abort_of(empty));
  const Open next = begin(producer, 2);

  EXPECT_EQ(std::get<wire::Refused>(ask(*connect(), abort_of(empty))).kind, wire::RefusalKind::maybe_late);

  require(commit_of(next));
  EXPECT_EQ(news(), next.bodies);
}

}  // namespace
}  // namespace weir::sim
