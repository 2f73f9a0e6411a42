// The bounds of Kafka's transactions, and what they do to ids, quotas and expiry, on one node. The simulator has their
// faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/features/kafka/offset_forecasts.hpp"
#include "broker/core/features/kafka/transaction_plan.hpp"
#include "broker/core/state/apply/transaction_rules.hpp"
#include "broker/core/state/query/staging_checks.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

using enum wire::KafkaAction;
using testing::StartsWith;

constexpr wire::Stamp kObservedAll = kNumberLimit - 1;

wire::KafkaChange init_of(std::string id) {
  return {.action = init_transactions, .transactor = {.id = std::move(id), .timeout_ms = 3'600'000}};
}

class Transactions : public testing::Test {
 protected:
  void SetUp() override { on.write(with_partitions("t", 1)); }

  wire::Transactor begin(const std::string& id, const std::string& partition = "t") {
    const auto given = std::get<wire::KafkaChanged>(on.write(init_of(id)));
    wire::Transactor by{.id = id, .producer_id = given.number, .epoch = given.epoch, .observed = kObservedAll};
    EXPECT_EQ(ask(by, extend_transaction, {{partition}}), "done");
    return by;
  }
  std::string ask(const wire::Transactor& by, wire::KafkaAction action, std::vector<wire::KafkaOffset> offsets = {}) {
    return text_of(on.write(wire::KafkaChange{.action = action,
                                              .name = action == stage_offsets ? "g" : "",
                                              .offsets = std::move(offsets),
                                              .transactor = by}));
  }
  std::string stage(const wire::Transactor& by, std::uint32_t sequence, const std::vector<std::string>& ids,
                    const std::string& partition = "t") {
    const auto batch = record_batch(partition, {.id = by.producer_id, .epoch = by.epoch, .sequence = sequence}, ids);
    return places_of(on.write(staging_request(batch, by.id, by.observed).value()));
  }
  [[nodiscard]] std::uint64_t end_of(const std::string& partition) const {
    return on.state().topics().partition(partition).next_offset.value;
  }
  [[nodiscard]] TransactionCounters counters() const { return on.node->counters().tables.transactions; }

  PackedNode on;
};

TEST_F(Transactions, ABatchGetsTheOffsetThatItWillHaveAlsoAsARetry) {
  on.publish({.events = {{}}});
  const auto by = begin("a");
  EXPECT_EQ(stage(by, 0, {"", ""}), "0:1");
  EXPECT_EQ(stage(by, 2, {""}), "0:3");
  EXPECT_EQ(stage(by, 0, {"", ""}), "0:1d");
  on.pack_all();
  on.restart();
  EXPECT_EQ(end_of("t"), 1U);
  EXPECT_EQ(ask(by, commit_transaction), "done");
  EXPECT_EQ(end_of("t"), 4U);
}

TEST_F(Transactions, AFollowerThatRespondsBeforeItAppliesSeesAnotherWriterOnlyIfThereIsOne) {
  OffsetForecasts forecasts;
  const auto by = begin("a");
  const auto withholds = [&](std::uint32_t sequence) {
    const auto batch = record_batch("t", {.id = by.producer_id, .epoch = by.epoch, .sequence = sequence}, {"", ""});
    const auto request = staging_request(batch, by.id, by.observed).value();
    wire::Outcome of_leader = wire::Published{.results = {{.offset = Offset{end_of("t")}, .position = {}}}};
    forecasts.review(on.state(), request, of_leader);
    on.write(request);
    EXPECT_EQ(ask(by, commit_transaction), "done");
    EXPECT_EQ(ask(by, extend_transaction, {{"t"}}), "done");
    return std::get<wire::Published>(of_leader).has_other_writer;
  };
  EXPECT_FALSE(withholds(0));
  EXPECT_FALSE(withholds(2));
  on.publish({.events = {{}}});
  EXPECT_TRUE(withholds(4));
}

TEST_F(Transactions, ASequenceNumberOfAnAbortedBatchIsNotAcknowledgedAgain) {
  const auto by = begin("a");
  stage(by, 0, {""});
  ask(by, abort_transaction);
  ask(by, extend_transaction, {{"t"}});
  EXPECT_EQ(stage(by, 0, {""}), "out_of_sequence(0)");
}

TEST_F(Transactions, RecordsWhoseHeaderNamesWouldFillAPackersMemoryFollowInPieces) {
  constexpr std::uint32_t kRecords = 700;
  const std::string name(10'000, 'n');
  const auto by = begin("a");
  for (std::uint32_t sequence = 0; sequence < 3 * kRecords; sequence += kRecords) {
    wire::PublishBuilder builder;
    builder.set_producer({.id = by.producer_id, .epoch = by.epoch, .sequence = sequence});
    for (std::uint32_t i = 0; i < kRecords; ++i) {
      builder.add({.topic = "t", .headers = {{.name = name, .value = "v"}}, .body = "body"});
    }
    on.write(staging_request(wire::PublishView::verify(builder.finish().value()).value(), "a", by.observed).value());
  }
  EXPECT_EQ(ask(by, commit_transaction), "done");
  EXPECT_EQ(end_of("t"), 2'100U);
  const TopicId topic = on.state().topics().find("t").value();
  EXPECT_EQ(on.state().events().part_at(topic, Offset{0}).value().part.count, 2 * kRecords);
}

TEST_F(Transactions, AnIdWithTheSameContentIsStoredOnce) {
  on.publish({.events = {{.id = "before"}}});
  const auto by = begin("a");
  stage(by, 0, {"before", "meanwhile", "new", "new"});
  on.publish({.events = {{.id = "meanwhile"}}});
  EXPECT_EQ(ask(by, commit_transaction), "done");
  EXPECT_EQ(end_of("t"), 3U);
  EXPECT_EQ(on.node->counters().events_duplicate, 3U);
  EXPECT_TRUE(on.state().tables().staged_ids.rows().empty());
}

TEST_F(Transactions, ABatchIsRefusedForAnIdThatIsTakenAlsoInAPack) {
  on.publish({.events = {{.id = "other", .body = "differs"}, {.id = "late", .body = "differs", .due = "+3600000000"}}});
  on.write(wire::IdClaim{.topic = "t", .source = "", .id = "claimed"});
  on.pack_all();
  on.write(wire::IdClaim{.topic = "t", .source = "", .id = "leased", .lease_ms = 60'000});
  const auto by = begin("a");
  EXPECT_THAT(stage(by, 0, {"free", "other"}), StartsWith("id_reuse(1"));
  EXPECT_THAT(stage(by, 0, {"late"}), StartsWith("id_reuse(0"));
  EXPECT_EQ(stage(by, 0, {"claimed"}), "id_claimed(0)");
  EXPECT_EQ(stage(by, 0, {"leased"}), "id_claimed(0)");
  EXPECT_TRUE(on.state().tables().staged_batches.rows().empty());
}

TEST_F(Transactions, TwoOfThemCannotHaveOneIdWithOtherContent) {
  const auto first = begin("a");
  const auto second = begin("b");
  const auto keyed = record_batch("t", {.id = second.producer_id, .epoch = second.epoch}, {"x"}, "another key");
  const auto stage_keyed = [&] { return places_of(on.write(staging_request(keyed, "b", kObservedAll).value())); };
  stage(first, 0, {"x"});
  EXPECT_THAT(stage_keyed(), StartsWith("id_reuse(0"));
  ask(first, abort_transaction);
  EXPECT_EQ(stage_keyed(), "0:0");
}

TEST_F(Transactions, WhatTakesAnIdOrClosesTheTopicFailsTheCommit) {
  on.write(with_partitions("debit", 1));
  const std::vector<std::pair<WriteRequest, std::string>> rivals{
      {view_of({.events = {{.id = "0", .body = "differs"}}}), "id_reuse(0"},
      {view_of({.events = {{.id = "1", .due = "+3600000000"}}}), "id_reuse(0"},
      {wire::IdClaim{.topic = "t", .source = "", .id = "2"}, "id_reuse(0"},
      {wire::IdClaim{.topic = "t", .source = "", .id = "3", .lease_ms = 60'000}, "id_reuse(0"},
      {view_of({.events = {{.closes = true}}}), "topic_closed(0"}};
  for (std::size_t number = 0; number < rivals.size(); ++number) {
    const auto by = begin(std::to_string(number));
    ask(by, extend_transaction, {{"debit"}});
    stage(by, 0, {""}, "debit");
    stage(by, 0, {std::to_string(number)});
    EXPECT_FALSE(std::holds_alternative<wire::Refused>(on.write(rivals[number].first))) << number;
    on.pack_all();
    on.restart();
    EXPECT_THAT(ask(by, commit_transaction), StartsWith(rivals[number].second)) << number;
    on.restart();
    EXPECT_THAT(ask(by, commit_transaction), StartsWith("id_reuse(0")) << "the retry of " << number;
    EXPECT_EQ(ask(by, abort_transaction), "done");
    EXPECT_EQ(end_of("debit"), 0U) << number;
  }
  EXPECT_TRUE(on.state().tables().staged_ids.rows().empty());
}

TEST_F(Transactions, RivalsOfACommittedOneWaitForItsRecords) {
  const auto by = begin("a");
  stage(by, 0, {"x", "y"});
  std::vector<std::string> outcomes(4);
  const auto send = [&](std::size_t number, WriteRequest request) {
    on.node->write(std::move(request), 5'000,
                   [&, number](const wire::Outcome& got) { outcomes[number] = text_of(got); });
  };
  send(0, wire::KafkaChange{.action = commit_transaction, .transactor = by});
  send(1, view_of({.events = {{.id = "x", .body = "differs"}}}));
  send(2, view_of({.events = {{.closes = true}}}));
  send(3, wire::IdClaim{.topic = "t", .source = "", .id = "y"});
  on.pass_ms(500);
  EXPECT_THAT(outcomes, testing::ElementsAre("done", StartsWith("id_reuse(0"), "2@4", "published_before 1@3"));
}

TEST_F(Transactions, RecordsAndOffsetsOfARemovedTopicStayOutOfItsSuccessor) {
  const auto by = begin("a");
  stage(by, 0, {"", ""});
  ask(by, stage_offsets, {{"t", Offset{7}}});
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  on.write(with_partitions("t", 1));
  wire::Transactor late = by;
  late.observed = 0;
  EXPECT_EQ(stage(late, 0, {"", ""}), "maybe_late(0)");
  EXPECT_EQ(ask(by, commit_transaction), "done");
  EXPECT_EQ(end_of("t"), 0U);
  EXPECT_TRUE(on.state().kafka().groups.offsets("g").empty());
  EXPECT_EQ(counters().ends.dropped_records, 2U);
}

TEST_F(Transactions, StagedRecordsKeepTheirTopicFromExpiring) {
  wire::TopicChange expiring{.topic = "t", .settings = {}};
  expiring.settings.expire_ms = 2'000;
  on.write(expiring);
  const auto by = begin("a");
  stage(by, 0, {""});
  on.pass_ms(6'000);
  EXPECT_TRUE(on.state().topics().find_live("t"));
  ask(by, abort_transaction);
  on.pass_ms(2'000);
  EXPECT_FALSE(on.state().topics().find_live("t"));
}

TEST_F(Transactions, AnEndOffsetWaitsOnlyForThoseThatHadSentOffsetsAtItsArrival) {
  const auto first = begin("a");
  const auto second = begin("b");
  stage(first, 0, {""});
  stage(second, 0, {""});
  ask(first, stage_offsets, {{"t"}});
  const std::vector<std::string> names{"t", "u"};
  std::vector<std::vector<std::string>> responses;
  for (const std::uint32_t timeout_ms : {100U, 60'000U}) {
    on.node->feature<Kafka>().await_transactions(
        names, timeout_ms, [&](std::vector<std::string> left) { responses.push_back(std::move(left)); });
  }
  ask(second, stage_offsets, {{"t"}});
  on.pass_ms(500);
  ASSERT_EQ(responses.size(), 1U);
  EXPECT_EQ(responses[0], std::vector<std::string>{"t"});
  ask(first, commit_transaction);
  ASSERT_EQ(responses.size(), 2U);
  EXPECT_TRUE(responses[1].empty());
}

TEST_F(Transactions, ARevokedProducerIsFencedInEpochsThatTheLogDoesNotKnow) {
  auto by = begin("a");
  stage(by, 0, {""});
  ask({.id = "a"}, revoke_producer);
  EXPECT_TRUE(on.state().tables().staged_batches.rows().empty());
  for (; by.epoch < 3; ++by.epoch) { EXPECT_EQ(ask(by, extend_transaction, {{"t"}}), "old_epoch(0)"); }
  EXPECT_GT(begin("a").producer_id, by.producer_id);
}

TEST(RevokedProducer, KeepsItsDecidedTransaction) {
  Applying log;
  Tables tables;
  log.apply(level_entry(wire::Level::transactions));
  tables.transactional_ids.put(
      "a", {.producer = {.id = 1}, .state = TransactionState::publishing, .opened = 1, .decided = 2});
  tables.staged_batches.put(Position{1},
                            {1, Position{1}, {}, 0, tables.topics.find_or_create("t", raft::Index{1}), 1, 100});
  TransactionRules rules(log.state, tables);
  rules.change({.action = revoke_producer, .transactor = {.id = "a"}}, 3);
  ASSERT_TRUE(rules.go_on(SIZE_MAX));
  EXPECT_FALSE(find_unfenced(tables, "a", {.id = 1}));
  EXPECT_EQ(plan_staged_writes(tables, {}).size(), 1U);
}

TEST_F(Transactions, TooManyPartitionsChangeNothing) {
  const auto by = begin("a");
  std::vector<wire::KafkaOffset> many(kTransactionPartsMax);
  for (std::size_t i = 0; i < many.size(); ++i) { many[i].partition = std::to_string(i); }
  EXPECT_EQ(ask(by, extend_transaction, many), "quota_exceeded(0)");
  EXPECT_EQ(on.node->feature<Kafka>().transaction("a")->partitions, std::vector<std::string>{"t"});
  many.pop_back();
  EXPECT_EQ(ask(by, extend_transaction, many), "done");
}

TEST(TransactionBounds, OneMayStageHalfOfWhatAllMay) {
  Tables tables;
  const TopicId topic = tables.topics.find_or_create("t", raft::Index{1});
  tables.transactional_ids.put("a", {.producer = {.id = 1}, .state = TransactionState::open, .opened = 1});
  tables.transaction_partitions.put({1, "t"}, {});
  const Staging batch{
      .producer = {.id = 1},
      .content = {.transactional_id = "a", .observed = kObservedAll, .records = record_batch("t", {.id = 1})}};
  const auto after = [&](Position position, wire::Stamp transaction) {
    tables.staged_batches.put(position, {transaction, position, {}, 0, topic, 1, kStagedMax.bytes / 2});
    const auto checked = check_staging(tables, batch, Producers::Partition{topic}, raft::Index{2});
    return checked ? "staged" : text_of(checked.error());
  };
  EXPECT_EQ(after(Position{1}, 1), "quota_exceeded(0)");
  EXPECT_EQ(after(Position{1}, 2), "staged");
  EXPECT_EQ(after(Position{2}, 3), "quota(0)");
}

/// The outcome of the last of `count` initializations.
wire::KafkaChanged init_many(Applying& log, std::size_t count, const std::function<std::string(std::size_t)>& id_of) {
  Applied last;
  for (std::size_t done = 0; done < count;) {
    wire::KafkaEntry entry{.time_ms = log.state.time_ms() + 1, .changes = {}};
    while (done < count && entry.changes.size() < 4'000) { entry.changes.push_back(init_of(id_of(done++))); }
    last = log.apply(sealed(raft::Command::kafka, wire::encode(entry)));
  }
  return std::get<wire::KafkaChanged>(last.outcomes.back());
}

TEST(TransactionBounds, ANewProducerIdFollowsTheLastEpoch) {
  Applying log;
  log.apply(level_entry(wire::Level::transactions));
  const auto same = [](std::size_t) { return "a"; };
  const wire::KafkaChanged last = init_many(log, 32'767, same);
  EXPECT_EQ(last.epoch, 32'766);
  const wire::KafkaChanged next = init_many(log, 1, same);
  EXPECT_EQ(next.epoch, 0);
  EXPECT_GT(next.number, last.number);
}

TEST(TransactionBounds, TheIdThatWasUnusedForLongestMakesRoom) {
  Applying log;
  log.apply(level_entry(wire::Level::transactions));
  init_many(log, 1, [](std::size_t) { return "oldest"; });
  init_many(log, kTransactionalIdsMax, [](std::size_t number) { return std::to_string(number); });
  EXPECT_EQ(log.state.tables().transactional_ids.rows().size(), kTransactionalIdsMax);
  EXPECT_EQ(log.state.tables().transactional_ids.find("oldest"), nullptr);
}

}  // namespace
}  // namespace weir::broker::test
