// Removals of single events and exact floors in a simulated cluster, in situations that a test leads it into.
#include <gmock/gmock.h>

#include <algorithm>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "broker/core/features/removal/removal.hpp"
#include "tests/sim/pack_events.hpp"
#include "tests/sim/script.hpp"
#include "tests/sim/workload/key_clients.hpp"

namespace weir::sim {
namespace {

using testing::ElementsAre;

/// Looks at the bytes, and not at what the model says of them.
[[nodiscard]] bool has_text(const SimDisk& disk, std::string_view text) {
  bool is_found = false;
  for (const raft::Entry& entry : disk.entries()) { is_found = is_found || entry.data.view().contains(text); }
  for (const PackDisk::Files* const files : {&disk.packs().files, &disk.packs().removed}) {
    for (const auto& [number, file] : *files) {
      const auto pack = storage::packs::PackReader::open(storage::packs::reading(file->bytes()), file->size()).value();
      for_each_event(pack, [&](const storage::packs::Event& event) { is_found = is_found || event.body == text; });
    }
  }
  return is_found;
}

class Withdrawal : public testing::Test {
 protected:
  Withdrawal() {
    EXPECT_TRUE(script.run_until([this] { return script.world.checkers->model.level() == wire::kLevelKnown; }));
  }
  void TearDown() override { EXPECT_EQ(script.converge(), "even"); }

  /// Has the leader `call` with a callback, and returns what that gets.
  template <class Response>
  Response response_to(const auto& call) {
    const auto response = std::make_shared<std::optional<Response>>();
    SimNode& leader = script.leader();
    leader.later(0, [&leader, call, response] {
      call(leader.node(), [response](Response got) { *response = std::move(got); });
    });
    EXPECT_TRUE(script.run_until([&response] { return response->has_value(); }, 60 * kSecond));
    return response->value();
  }
  wire::Outcome write(const broker::WriteRequest& request) {
    return response_to<wire::Outcome>(
        [request](broker::Node& node, const auto& done) { node.write(request, 2'000, done); });
  }
  /// In one entry, and with one key.
  void publish(std::initializer_list<std::string_view> bodies) {
    wire::PublishBuilder builder;
    for (const std::string_view body : bodies) { builder.add({.topic = kLateKeysTopic, .key = "k", .body = body}); }
    EXPECT_TRUE(std::holds_alternative<wire::Published>(write(*broker::to_write_request(*builder.finish()))));
  }
  broker::PlannedRemoval plan(const char* topic, std::uint64_t offset) {
    const broker::RemovalQuery query{.topic = topic, .events = broker::RemovalQuery::ByOffset{Offset{offset}}};
    return response_to<broker::PlannedRemoval>(
        [query](broker::Node& node, const auto& done) { node.feature<broker::Removal>().plan(query, 2'000, done); });
  }
  std::uint32_t removed_by(const broker::PlannedRemoval& planned) {
    return std::get<wire::TopicChanged>(write(planned.value().change)).removed_count;
  }
  /// Returns how many members have erased.
  std::size_t purge() {
    using Purged = std::expected<broker::Purged, broker::ChangeRefusal>;
    return response_to<Purged>([](broker::Node& node, const auto& done) { node.purge({}, 50'000, done); })
        .value()
        .erased.size();
  }
  [[nodiscard]] bool is_on_a_disk(std::string_view text) const {
    return std::ranges::any_of(script.world.nodes, [text](const auto& node) { return has_text(node->image(), text); });
  }

  Script script;
};

TEST_F(Withdrawal, ReachesAMemberThatWasDownAndLeavesTheIdTaken) {
  ASSERT_EQ(script.ask(script.leader(), "a", "before"), "stored 0");
  ASSERT_EQ(script.ask(script.leader(), "b", "the secret"), "stored 1");
  ASSERT_EQ(script.ask(script.leader(), "c", "after"), "stored 2");
  ASSERT_EQ(script.converge(), "even");
  SimNode& down = script.follower();
  down.crash();

  const broker::PlannedRemoval secret = plan("t", 1);
  EXPECT_EQ(removed_by(secret), 1U);
  EXPECT_EQ(removed_by(secret), 0U);
  EXPECT_THAT(script.read(script.leader()), ElementsAre("before", "after"));
  EXPECT_EQ(purge(), 2U);
  EXPECT_TRUE(has_text(down.image(), "the secret"));
  ASSERT_EQ(script.converge(), "even");
  EXPECT_THAT(script.read(down), ElementsAre("before", "after"));

  EXPECT_EQ(purge(), 3U);
  EXPECT_FALSE(is_on_a_disk("the secret"));
  EXPECT_EQ(script.ask(down, "b", "the secret"), "duplicate 1");
  EXPECT_THAT(script.read(down), ElementsAre("before", "after"));
}

TEST_F(Withdrawal, OfALatestValueIsRefusedIfCompactionBeginsAfterTheSearch) {
  publish({"old", "new"});
  const broker::PlannedRemoval latest = plan(kLateKeysTopic, 1);
  write(wire::TopicChange{.topic = kLateKeysTopic, .settings = kCompacted});

  EXPECT_EQ(std::get<wire::Refused>(write(latest.value().change)).kind, wire::RefusalKind::moved_on);
  EXPECT_THAT(plan(kLateKeysTopic, 1).value().current, ElementsAre(broker::CurrentKey{kLateKeysTopic, "k"}));
  EXPECT_EQ(removed_by(plan(kLateKeysTopic, 0)), 1U);
  EXPECT_THAT(script.read(script.leader()), ElementsAre("new"));
}

TEST_F(Withdrawal, OfALatestValueLeavesTheOneBeforeToALaterCompaction) {
  publish({"oldest", "older", "a mistake"});
  ASSERT_EQ(removed_by(plan(kLateKeysTopic, 2)), 1U);
  write(wire::TopicChange{.topic = kLateKeysTopic, .settings = kCompacted});

  ASSERT_EQ(purge(), 3U);

  EXPECT_THAT(script.read(script.leader()), ElementsAre("older"));
  EXPECT_FALSE(is_on_a_disk("a mistake"));
}

TEST_F(Withdrawal, ByDeleteRecordsEndsWithinAnEntryAndIsErased) {
  publish({"the secret", "its neighbour"});
  write(wire::KafkaChange{
      .action = wire::KafkaAction::truncate, .name = kLateKeysTopic, .offsets = {{kLateKeysTopic, Offset{1}}}});

  ASSERT_EQ(purge(), 3U);

  EXPECT_THAT(script.read(script.leader()), ElementsAre("its neighbour"));
  EXPECT_FALSE(is_on_a_disk("the secret"));
}

}  // namespace
}  // namespace weir::sim
