// Exact floors, and what a purge takes of trimmed and removed events (docs/design/packs.md#erasure).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/core/features/removal/removal.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class Erasing : public testing::Test {
 protected:
  using Bodies = std::vector<std::string>;

  /// One entry. Each body is the id and the key of its event.
  std::string store(const Bodies& bodies, const std::string& topic = "t") {
    Request request;
    for (const std::string& body : bodies) {
      request.events.push_back({.topic = topic, .id = body.substr(0, 8), .body = body, .key = body.substr(0, 8)});
    }
    return one.publish(request);
  }
  void limit(wire::Setting wire::TopicSettings::* setting, std::uint64_t value) {
    wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
    change.settings.*setting = {.kind = wire::Setting::Kind::value, .value = value};
    one.write(change);
  }
  void keep(std::uint64_t count) { limit(&wire::TopicSettings::count, count); }
  void remove(std::uint64_t offset) {
    std::optional<PlannedRemoval> plan;
    one.node->feature<Removal>().plan({.topic = "t", .events = RemovalQuery::ByOffset{.offset = Offset{offset}}}, 1'000,
                                      [&plan](PlannedRemoval found) { plan = std::move(found); });
    one.pass_ms(10);
    ASSERT_EQ(std::get<wire::TopicChanged>(one.write(plan.value().value().change)).removed_count, 1U);
  }
  void purge() {
    std::optional<Purged> purged;
    one.node->purge({}, 60'000, [&purged](auto result) { purged = std::move(result).value(); });
    while (!purged) { one.pass_ms(10); }
    ASSERT_THAT(purged->erased, testing::ElementsAre("n1"));
  }
  Bodies read(const From& from = FromEarliest{}) {
    Bodies bodies = one.read({"t"}, from);
    for (std::string& line : bodies) { line.erase(0, line.rfind('|') + 1); }
    return bodies;
  }
  FromCursor after(std::uint64_t position) {
    return {.epoch = one.node->status().epoch, .position = Position{position}};
  }
  [[nodiscard]] Topic topic() const { return one.state().topics()[*one.state().topics().find("t")]; }
  [[nodiscard]] std::size_t waiting() const { return one.state().tables().removed_events.rows().size(); }

  std::uint64_t erase_within_ms = 86'400'000;
  /// Only erasures pack.
  PackedNode one{[this](NodeConfig& config) {
    config.packs.after_ms = 86'400'000;
    config.packs.erase_within_ms = erase_within_ms;
  }};
};

TEST_F(Erasing, ACountDividesAnEntryWithOtherTopicsAndDuplicates) {
  store({"0"});
  one.publish({.events = {{.topic = "t", .body = "11"},
                          {.topic = "u", .body = "other"},
                          {.topic = "t", .id = "0", .body = "0", .key = "0"},
                          {.topic = "t", .body = "222"},
                          {.topic = "u", .body = "other"},
                          {.topic = "t", .body = "3333"},
                          {.topic = "t", .body = "44444"}}});
  keep(3);
  one.pass_ms(1'000);
  EXPECT_EQ(read(), (Bodies{"222", "3333", "44444"}));
  EXPECT_EQ(topic().bytes, 12U);
  keep(2);
  one.pass_ms(1'000);
  EXPECT_EQ(topic().bytes, 9U);
  one.restart();
  EXPECT_EQ(read(after(3)), (Bodies{"gap to 4", "3333", "44444"}));
  EXPECT_EQ(read(after(4)), (Bodies{"3333", "44444"})) << "it has missed nothing";
  store({"5", "66"});
  one.pass_ms(1'000);
  EXPECT_EQ(read(), (Bodies{"5", "66"}));
  EXPECT_EQ(topic().bytes, 3U);
  EXPECT_EQ(one.read({"u"}).size(), 2U);
}

TEST_F(Erasing, ALimitOfBytesCountsFromTheFloorWithinAnEntry) {
  store({std::string(100, 'a'), "b", "c"});
  keep(2);
  one.pass_ms(1'000);
  limit(&wire::TopicSettings::bytes, 50);
  one.pass_ms(2'000);
  EXPECT_EQ(read(), (Bodies{"b", "c"}));
}

TEST_F(Erasing, APurgeWaitsForTheFloorsInPacksAndInTheLog) {
  store({"a", "b", "c"});
  purge();
  keep(2);
  purge();
  EXPECT_EQ(read(), (Bodies{"b", "c"}));
  EXPECT_EQ(one.shelf().packs.events(), 2U);
  store({"d", "e", "f"});
  purge();
  EXPECT_EQ(read(), (Bodies{"e", "f"}));
  EXPECT_EQ(one.shelf().packs.events(), 2U);
  EXPECT_EQ(topic().bytes, 2U);
}

TEST_F(Erasing, APurgeWaitsForWhatKafkasClientsHaveDeleted) {
  store({"a", "b", "c"});
  wire::KafkaChange deletion;
  deletion.action = wire::KafkaAction::truncate;
  deletion.name = "t";
  deletion.offsets.emplace_back().partition = "t";
  deletion.offsets.back().offset = Offset{2};
  one.write(deletion);
  purge();
  EXPECT_EQ(read(), Bodies{"c"});
  EXPECT_EQ(one.shelf().packs.events(), 1U);
}

TEST_F(Erasing, APurgeTakesRemovedEventsFromPacksAndTheLogAndKeepsTheirIds) {
  store({"a", "b", "c"});
  purge();
  store({"d", "e"});
  remove(1);
  remove(3);
  EXPECT_EQ(waiting(), 2U);
  purge();
  EXPECT_EQ(waiting(), 0U);
  EXPECT_EQ(one.shelf().packs.events(), 3U);
  one.restart();
  EXPECT_EQ(read(), (Bodies{"a", "c", "e"}));
  EXPECT_EQ(store({"b", "d"}), "1@2d 3@4d");
  EXPECT_EQ(one.publish({.events = {{.id = "b", .body = "other", .key = "b"}}}), "id_reuse(0)");
}

TEST_F(Erasing, ARemovedEventStaysHiddenBetweenItsMergeAndTheNewPack) {
  store({"a", "b", "c"});
  purge();
  remove(1);
  const raft::Index removal = one.state().applied_index();
  one.node->purge({}, 60'000, [](const auto& /*result*/) {});
  for (int round = 0; round < 1'000 && waiting() > 0; ++round) {
    one.holds_drafts = one.state().first_needed() > removal;
    one.pass_ms(10);
  }
  ASSERT_EQ(waiting(), 0U);
  ASSERT_EQ(one.shelf().packs.events(), 3U);
  EXPECT_EQ(read(), (Bodies{"a", "c"}));
  one.restart();
  EXPECT_EQ(read(), (Bodies{"a", "c"}));
}

TEST_F(Erasing, ARemovedEventIsErasedInTimeWithoutAPurge) {
  erase_within_ms = 10'000;
  one.restart();
  store({"a", "b"});
  remove(0);
  one.pass_ms(erase_within_ms);
  EXPECT_EQ(waiting(), 0U);
  EXPECT_EQ(one.shelf().packs.events(), 1U);
}

TEST_F(Erasing, WhatIsRemovedDuringASlowErasureKeepsItsAge) {
  erase_within_ms = 60'000;
  one.restart();
  store({"a", "b"});
  remove(0);
  one.builds = false;
  one.pass_ms(erase_within_ms);
  store({"c", "d"});
  remove(2);
  one.pass_ms(erase_within_ms);
  one.builds = true;
  while (one.state().packs().erase_to() == raft::Index{}) { one.pass_ms(10); }
  ASSERT_EQ(waiting(), 1U);
  EXPECT_GE(one.node->counters().packs.unerased_ms, erase_within_ms) << "the alert goes on";
  one.restart();
  one.pass_ms(erase_within_ms / 4);
  EXPECT_EQ(waiting(), 0U);
  EXPECT_EQ(one.node->counters().packs.unerased_ms, 0U);
}

TEST_F(Erasing, WhatIsRemovedDuringAQuickErasureWaitsForItsOwnTime) {
  erase_within_ms = 60'000;
  one.restart();
  store({"a", "b"});
  remove(0);
  one.builds = false;
  one.pass_ms((erase_within_ms / 2) + 2'000);
  store({"c", "d"});
  remove(2);
  one.builds = true;
  one.pass_ms(erase_within_ms / 4);
  EXPECT_EQ(waiting(), 1U) << "steady removals must not rewrite packs without a pause";
  one.pass_ms(erase_within_ms / 2);
  EXPECT_EQ(waiting(), 0U);
}

TEST_F(Erasing, AFloorAmongHolesIsErasedToo) {
  store({"a", "b", "c", "d", "e"});
  remove(1);
  remove(2);
  purge();
  keep(3);
  purge();
  EXPECT_EQ(read(), (Bodies{"d", "e"}));
  EXPECT_EQ(one.shelf().packs.events(), 2U);
}

TEST_F(Erasing, RetentionPassesATopicsPacksThatHaveOnlyHoles) {
  store({"a"});
  remove(0);
  purge();
  keep(1);
  store({"b", "c"});
  one.pass_ms(10'000);
  EXPECT_EQ(read(), Bodies{"c"});
}

TEST_F(Erasing, ALargeRemovedEventCostsNoOtherItsPlace) {
  for (const std::string& body : {std::string(1'000, 'a'), std::string("b"), std::string("c"), std::string("d")}) {
    store({body});
  }
  remove(0);
  purge();
  limit(&wire::TopicSettings::bytes, 100);
  one.pass_ms(5'000);
  EXPECT_EQ(read(), (Bodies{"b", "c", "d"}));
  limit(&wire::TopicSettings::bytes, 2);
  one.pass_ms(5'000);
  EXPECT_EQ(read(), (Bodies{"c", "d"}));
  EXPECT_EQ(topic().bytes, 2U);
}

TEST_F(Erasing, ARemovedEventReplacesNothingOnceCompactionIsTurnedOn) {
  one.publish({.events = {{.body = "first", .key = "k"}, {.body = "mistake", .key = "k"}}});
  remove(1);
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.compact = true;
  one.write(change);
  purge();
  EXPECT_EQ(read(), Bodies{"first"});
  EXPECT_EQ(one.shelf().packs.events(), 1U);
  EXPECT_EQ(waiting(), 0U);
}

}  // namespace
}  // namespace weir::broker::test
