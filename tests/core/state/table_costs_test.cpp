// In every table, a change costs what it changes, and a list what it lists.
#include <gtest/gtest.h>

#include <algorithm>
#include <ostream>
#include <set>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/features/standby/standby_feed.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/apply/expired_tokens.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "tests/support/core/instructions.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::test {
namespace {

/// How a row of some tables is added, and how a few are listed.
struct TableUse {
  std::vector<std::string> tables;
  std::function<void(PackedNode&, const std::string& row)> add;
  std::function<void(Node&)> list = nullptr;
  std::function<void(PackedNode&)> prepare = nullptr;

  friend std::ostream& operator<<(std::ostream& out, const TableUse& use) { return out << use.tables.front(); }
};

constexpr std::size_t kListedRows = 3;

wire::Outcome accepted(PackedNode& on, WriteRequest request) {
  wire::Outcome outcome = on.write(std::move(request));
  if (const auto* const refused = std::get_if<wire::Refused>(&outcome)) { ADD_FAILURE() << refused->detail; }
  return outcome;
}

void publish_one(PackedNode& on, const wire::EventView& event) {
  wire::PublishBuilder builder;
  builder.add(event);
  accepted(on, to_write_request(builder.finish().value()).value());
}

void limit_tenants(PackedNode& on) {
  accepted(on, wire::TopicChange{
                   .topic = "u/*", .settings = {}, .quota = wire::Quota{.bytes = 1U << 30U, .tenant_level = 2}});
}

wire::TopicChange plan_of(const std::string& tenant) {
  return {.topic = "p/" + tenant + "/**", .settings = {}, .quota = wire::Quota{.bytes = 1U << 30U}};
}

std::vector<TableUse> uses_of_topics() {
  return {
      {.tables = {"topics"},
       .add = [](PackedNode& on, const std::string& row) { publish_one(on, {.topic = "u/" + row}); },
       .list =
           [](Node& node) {
             EXPECT_EQ(node.topics({.count_max = kListedRows}).topics.size(), kListedRows);
             EXPECT_EQ(node.usage({.pattern = "u/*", .count_max = kListedRows}).value().rows.size(), kListedRows);
           },
       .prepare = limit_tenants},
      {.tables = {"header_sizes"},
       .add = [header = std::string(1'100, 'h')](
                  PackedNode& on,
                  const std::string& row) { publish_one(on, {.topic = "u/" + row, .headers = {{"h", header}}}); },
       .prepare = limit_tenants},
      {.tables = {"plans"},
       .add = [](PackedNode& on, const std::string& row) { accepted(on, plan_of(row)); },
       .prepare =
           [](PackedNode& on) {
             for (std::size_t i = 0; i < wire::kDefaultsMax; ++i) { accepted(on, plan_of(std::to_string(i))); }
           }},
      {.tables = {"senders"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(on, wire::TopicChange{.topic = row, .settings = {}, .senders = {.lines = wire::LineForm::data}});
           }},
      {.tables = {"key_deletes", "deleted_keys"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(on, with_partitions(row, 2));
             publish_one(on, {.topic = row, .key = row, .content_type = wire::kTombstoneType});
           }},
      {.tables = {"erased_keys"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(
                 on,
                 wire::TopicChange{
                     .topic = "t", .action = wire::TopicAction::erase_key, .settings = {}, .key = wire::key_hash(row)});
           },
       .prepare = [](PackedNode& on) { on.publish({.events = {{.closes = true}}}); }},
      {.tables = {"removed_events", "last_holes", "retractions"},
       .add =
           [](PackedNode& on, const std::string& /*row*/) {
             publish_one(on, {.topic = "t"});
             const Position last = on.state().last_position();
             wire::TopicChange change{.topic = "t", .action = wire::TopicAction::remove_events, .settings = {}};
             change.removal.events = {{last, Offset{last.value - 1}}};
             accepted(on, change);
           }},
  };
}

std::vector<TableUse> uses_of_timers() {
  return {
      {.tables = {"schedule"},
       .add = [](PackedNode& on,
                 const std::string& row) { publish_one(on, in_envelope({.topic = "t", .id = row}, "+900000")); },
       .list =
           [](Node& node) {
             node.feature<StandbyFeed>().read(Pattern::parse("one").value(), std::nullopt,
                                              [](const auto& page) { EXPECT_EQ(page.value().waiting.size(), 1U); });
           },
       .prepare = [](PackedNode& on) { publish_one(on, in_envelope({.topic = "one"}, "+900000")); }},
      {.tables = {"replaced_ids"},
       .add =
           [](PackedNode& on, const std::string& row) {
             const wire::EventView event{.topic = "t", .id = row, .key = "k", .headers = {{values::kReplaceMark, ""}}};
             publish_one(on, in_envelope(event, "+900000"));
           }},
      {.tables = {"retained_delays"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(on, view_of({.events = {{.topic = row, .due = "+0"}}, .key = row}));
             if (on.state().schedule().size() == 0) { return; }
             accepted(on, view_of({.events = {{.topic = row, .takes = on.state().last_position().value}}}));
           }},
      {.tables = {"key_timers"},
       .add =
           [](PackedNode& on, const std::string& row) {
             publish_one(on, {.topic = "t", .key = row, .headers = {{values::kTtlMark, "900000"}}});
           }},
  };
}

std::vector<TableUse> uses_of_clients() {
  return {
      {.tables = {"ids"},
       .add = [](PackedNode& on, const std::string& row) { publish_one(on, {.topic = "t", .id = row}); },
       .prepare =
           [](PackedNode& on) {
             accepted(
                 on, with_partitions(
                         "t", 1, {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {wire::Setting::Kind::forever}}));
           }},
      {.tables = {"leased_ids"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(on, wire::IdClaim{.topic = "t", .source = {}, .id = row, .owner = "w", .lease_ms = 900'000});
           }},
      {.tables = {"groups"},
       .add =
           [](PackedNode& on, const std::string& row) {
             publish_one(on, {.topic = row + "/events"});
             accepted(on, wire::GroupChange{.group = row, .patterns = {row + "/*"}});
           },
       .list =
           [](Node& node) {
             node.feature<ConsumerGroups>().groups({.count_max = kListedRows},
                                                   [](const auto& page) { EXPECT_EQ(page.size(), kListedRows); });
             node.feature<ConsumerGroups>().groups({.from = "missing", .last = "missing"},
                                                   [](const auto& page) { EXPECT_TRUE(page.empty()); });
           }},
      {.tables = {"letter_topics"},
       .add =
           [](PackedNode& on, const std::string& row) {
             publish_one(on, {.topic = row});
             wire::GroupChange group{.group = "g", .patterns = {"t"}};
             group.dead_letters = wire::DeadLetters{.max_deliveries = 1, .topic = row};
             accepted(on, group);
           }},
      {.tables = {"tokens"},
       .add = [](PackedNode& on, const std::string& row) { accepted(on, new_reader(row)); },
       .prepare = [](PackedNode& on) { accepted(on, new_admin("admin")); }},
      {.tables = {"revocations"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(on, wire::TokenChange{.name = "jwt",
                                            .action = wire::TokenAction::ban,
                                            .expires_ms = 9'000'000,
                                            .subject = row,
                                            .asked_ms = 1});
           }},
  };
}

void begin_transaction(PackedNode& on, const std::string& row) {
  using enum wire::KafkaAction;
  const auto given = std::get<wire::KafkaChanged>(
      on.write(wire::KafkaChange{.action = init_transactions, .transactor = {.id = row, .timeout_ms = 900'000}}));
  const wire::Transactor by{.id = row, .producer_id = given.number, .epoch = given.epoch, .observed = kNumberLimit - 1};
  accepted(on, wire::KafkaChange{.action = extend_transaction, .offsets = {{"t"}}, .transactor = by});
  accepted(
      on,
      staging_request(record_batch("t", {.id = by.producer_id, .epoch = by.epoch}, {row}), row, by.observed).value());
  accepted(on, wire::KafkaChange{.action = stage_offsets, .name = row, .offsets = {{"t"}}, .transactor = by});
}

std::vector<TableUse> uses_of_kafka() {
  const auto create_topic = [](PackedNode& on) { accepted(on, with_partitions("t", 1)); };
  return {
      {.tables = {"kafka"},
       .add =
           [](PackedNode& on, const std::string& row) {
             accepted(on, wire::KafkaChange{.action = wire::KafkaAction::commit, .name = row, .offsets = {{"t"}}});
             const auto id =
                 std::get<wire::KafkaChanged>(on.write(wire::KafkaChange{.action = wire::KafkaAction::new_producer}));
             accepted(on, record_batch("t", {.id = id.number}));
           },
       .list = [](Node& node) { EXPECT_TRUE(node.feature<Kafka>().group("r1000001", Lags::computed)); },
       .prepare = create_topic},
      {.tables = {"transactional_ids", "transaction_partitions", "staged_offsets", "staged_batches", "staged_ids"},
       .add = begin_transaction,
       .list =
           [](Node& node) {
             EXPECT_EQ(node.feature<Kafka>().transactions({.count_max = kListedRows}).transactions.size(), kListedRows);
           },
       .prepare = create_topic},
  };
}

std::vector<TableUse> all_uses() {
  std::vector<TableUse> all = uses_of_topics();
  std::ranges::move(uses_of_timers(), std::back_inserter(all));
  std::ranges::move(uses_of_clients(), std::back_inserter(all));
  std::ranges::move(uses_of_kafka(), std::back_inserter(all));
  return all;
}

/// A table with some rows, and what it costs to add and to list more.
class MeasuredTable {
 public:
  explicit MeasuredTable(const TableUse& use) : use_(use) {
    if (use.prepare) { use.prepare(on_); }
  }
  void grow_to(std::size_t rows) {
    while (rows_ < rows) { add(); }
  }
  std::uint64_t change() {
    return instructions_of([this] { add(); });
  }
  std::uint64_t list() {
    return !use_.list ? 0 : instructions_of([this] {
      use_.list(*on_.node);
      on_.settle();
    });
  }

 private:
  void add() { use_.add(on_, "r" + std::to_string(1'000'000 + rows_++)); }

  const TableUse& use_;
  PackedNode on_;
  std::size_t rows_ = 0;
};

/// A test for each use, as counting the instructions of one write takes most of a second.
class CostsOfTable : public testing::TestWithParam<TableUse> {};

TEST_P(CostsOfTable, DoNotGrowWithIt) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  constexpr std::size_t kRows = 95;
  /// Deeper trees add a few per cent. A visit of each row would add more than ten instructions for each.
  const auto at_most = [](std::uint64_t before) { return before + before / 32 + 9 * kRows * 10; };
  MeasuredTable table(GetParam());
  table.grow_to(kRows);
  const std::uint64_t change = table.change();
  const std::uint64_t list = table.list();
  table.grow_to(10 * kRows);
  EXPECT_GT(change, 1'000U);
  std::uint64_t later = table.change();
  if (later > at_most(change)) { later = table.change(); }  // now and then, an array doubles
  EXPECT_LE(later, at_most(change));
  EXPECT_LE(table.list(), at_most(list));
}

INSTANTIATE_TEST_SUITE_P(TableCosts, CostsOfTable, testing::ValuesIn(all_uses()), testing::PrintToStringParamName());

TEST(TableCosts, OfAPublishDoNotGrowWithThePlansOfTenants) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  const auto cost_among = [](std::size_t plans) {
    PackedNode on;
    accepted(on,
             wire::TopicChange{.topic = "p/*/**", .settings = {}, .quota = wire::Quota{.bytes = 1, .tenant_level = 2}});
    for (std::size_t i = 0; i < plans; ++i) { accepted(on, plan_of(std::to_string(i))); }
    on.pass_ms(100);
    const auto publish = [&on] { publish_one(on, {.topic = "p/0/log", .key = "k", .body = "more than one byte"}); };
    publish();
    return std::min(instructions_of(publish), instructions_of(publish));
  };
  const std::uint64_t alone = cost_among(1);
  // A deeper tree adds a few per cent. A visit of each plan would add more than ten instructions for each.
  EXPECT_LE(cost_among(10'000), alone + (alone / 32) + 10'000);
}

TEST(TableCosts, OfForgettingDoNotGrowWithTheParents) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  ForgottenParents parents;
  std::uint64_t next = 0;
  const auto forget = [&] {
    ++next;
    parents.add("a/" + std::to_string(next) + "/1", {.to = Position{next}, .at = raft::Index{next}});
  };
  const auto cost_at = [&](std::size_t rows) {
    while (parents.rows().size() < rows) { forget(); }
    return instructions_of(forget);
  };
  const std::uint64_t small = cost_at(1'000);
  EXPECT_LE(cost_at(10'000), small + 9'000);
}

TEST(TableCosts, OfASignInDoNotGrowWithTheRevocations) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  Revocations table;
  const auto cost_among = [&table](std::size_t count) {
    for (std::size_t i = table.rows().size(); i < count; ++i) { table.put(std::to_string(i), {.until_ms = 900}); }
    return instructions_of([&table] {
      const RevokedSubjects of_net_thread = table.index().subjects;
      EXPECT_NE(of_net_thread.find("7"), nullptr);
      EXPECT_EQ(of_net_thread.find("ann"), nullptr);
    });
  };
  const std::uint64_t few = cost_among(10);
  EXPECT_LE(cost_among(5'000), few + 5'000);
}

/// An admin is removed only if another one stays, and a full table looks for expired tokens.
TEST(TableCosts, OfTokensThatDependOnOthersDoNotGrowEither) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  Tokens tokens;
  for (const char* name : {"z1", "z2"}) { tokens.change(new_admin(name), 1); }
  for (std::size_t i = 2; i < wire::kTokensMax; ++i) { tokens.change(new_reader("r" + std::to_string(i)), 1); }
  const auto cost_of = [&tokens](const wire::TokenChange& change, std::string_view expected) {
    wire::Outcome outcome;
    const std::uint64_t cost =
        instructions_of([&] { outcome = change_making_room(tokens, change, 2, wire::kLevelKnown); });
    EXPECT_EQ(text_of(outcome), expected);
    return cost;
  };
  EXPECT_LT(cost_of(new_reader("more"), "quota(0)"), 4 * wire::kTokensMax);
  EXPECT_LT(cost_of({.name = "z1", .action = wire::TokenAction::remove}, "removed"), 4 * wire::kTokensMax);
}

TEST(TableCosts, OfAGroupsDescriptionDoNotGrowWithTheQueueOfALane) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  Group group;
  group.order = {.by = wire::OrderBy::key, .lanes = 1};
  group.follow_settings();
  const auto cost_at = [&group](std::uint64_t ranges, GroupDetail detail) {
    for (std::uint64_t at = group.ranges.size(); at < ranges; ++at) {
      const auto state = at == 0 ? GroupRange::State::failed : GroupRange::State::queued;
      group.ranges.put({.count = 2, .from = Position{2 * at}, .to = Position{2 * (at + 1)}, .state = state});
    }
    GroupInfo info;
    const std::uint64_t cost = instructions_of([&] { info = describe("g", group, detail, 1); });
    EXPECT_EQ(info.blocked, detail == GroupDetail::ranges ? 2 * (ranges - 1) : 0);
    return cost;
  };
  const std::uint64_t small = cost_at(10, GroupDetail::ranges);
  EXPECT_LE(cost_at(1'000, GroupDetail::ranges), small + 1'000);
  EXPECT_LT(cost_at(1'000, GroupDetail::settings), small);
}

TEST(TableCosts, TheDelayedEventsOfOneTopicAreFoundInOrderWhileOthersComeAndGo) {
  Schedule schedule;
  for (const std::uint64_t at : {1U, 2U, 3U, 4U, 5U, 7U, 6U, 8U, 12U, 10U}) {
    ScheduledEvent event;
    event.number = Position{at};
    event.topic = static_cast<std::uint32_t>(at % 2);
    schedule.add(Position{at}, event);
  }
  const auto even = [&schedule] {
    std::string text;
    for (auto row = schedule.next_of(TopicId{0}, {}); row != schedule.rows().end();
         row = schedule.next_of(TopicId{0}, row->first)) {
      text += " " + std::to_string(row->first.value);
    }
    return text;
  };
  EXPECT_EQ(even(), " 2 4 6 8 10 12");
  for (const std::uint64_t at : {2U, 3U, 8U}) { schedule.take(Position{at}); }
  EXPECT_EQ(even(), " 4 6 10 12");
  for (const std::uint64_t at : {12U, 4U}) { schedule.take(Position{at}); }
  EXPECT_EQ(even(), " 6 10");
}

TEST(TableCosts, OfCountersDoNotGrowWithTheBrokersOwnTopics) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  Topics topics;
  topics.find_or_create("t", raft::Index{1});
  for (int i = 0; i < 1'000; ++i) { topics.find_or_create(replay_topic(std::to_string(i)), raft::Index{1}); }
  std::size_t count = 0;
  EXPECT_LT(instructions_of([&] { count = topics.live_count(); }), 1'000U);
  EXPECT_EQ(count, 1U);
}

TEST(TableCosts, OfAListOfGroupsAreSpreadOverTurnsAndLeaveOutHiddenOnes) {
  PackedNode on;
  on.publish({.events = {{}}});
  for (int i = 0; i < 300; ++i) {
    accepted(on, wire::GroupChange{.group = "g" + std::to_string(i), .patterns = {"t"}});
  }
  std::vector<GroupInfo> found;
  const auto keep = [&found](std::vector<GroupInfo> groups) { found = std::move(groups); };
  on.node->feature<ConsumerGroups>().groups({}, keep);
  EXPECT_TRUE(found.empty());
  on.settle();
  EXPECT_EQ(found.size(), 300U);
  on.node->feature<ConsumerGroups>().groups({.includes = [](std::string_view name) { return name == "g99"; }}, keep);
  ASSERT_EQ(found.size(), 1U) << "in one turn";
  EXPECT_EQ(found.front().name, "g99");
  for (const char* name : {"k1", "k2"}) {
    accepted(on, wire::KafkaChange{.action = wire::KafkaAction::commit, .name = name, .offsets = {{"t"}}});
  }
  const KafkaGroupPage page =
      on.node->feature<Kafka>().groups({.includes = [](std::string_view name) { return name == "k2"; }});
  ASSERT_EQ(page.groups.size(), 1U);
  EXPECT_EQ(page.groups.front().name, "k2");
}

/// Only the leader's own entries change the table of packs, so it is measured without a node.
TEST(TableCosts, OfPacksDoNotGrowEither) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  PackTable packs;
  std::uint64_t next = 1;
  const auto cut_and_merge = [&] {
    const raft::Index index{next};
    packs.cut({.number = next,
               .first_index = index,
               .last_index = index,
               .after = {},
               .last_position = {},
               .last_time_ms = 0});
    EXPECT_TRUE(packs.merge(++next, index, index));
  };
  const auto cost_at = [&](std::size_t rows) {
    while (packs.rows().size() < rows) { cut_and_merge(); }
    return std::min(instructions_of(cut_and_merge), instructions_of(cut_and_merge));
  };
  const std::uint64_t small = cost_at(1'000);
  EXPECT_LE(cost_at(10'000), small + 9'000);
}

TEST(TableCosts, AreMeasuredForEveryTableThatGrows) {
  std::set<std::string> measured{"levels", "upload_bound",        "packs",
                                 "leaps",  "dropped_retractions", "forgotten_parents"};
  for (const TableUse& use : all_uses()) { measured.insert(use.tables.begin(), use.tables.end()); }
  const std::set<std::string> tables{
      "plans",  // a part of `topics`
#define WEIR_TABLE(Class, member, section, lifecycle) #member,
#define WEIR_SECTION(section)
#include "broker/core/state/tables/tables.inc"
#undef WEIR_SECTION
#undef WEIR_TABLE
  };
  EXPECT_EQ(measured, tables);
}

}  // namespace
}  // namespace weir::broker::test
