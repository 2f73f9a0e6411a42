// Keys that do not expire while they are held, on one node (docs/design/state.md#times-to-live).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "broker/core/features/held_keys/held_keys.hpp"
#include "broker/core/features/held_keys/hold_reports.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::test {
namespace {

class HeldKeysOfANode : public testing::Test {
 protected:
  static constexpr std::uint64_t kTtlMs = 5'000;

  static wire::EventView timed(std::string_view key, std::string_view ttl_ms = "5000") {
    return {.topic = "online", .key = key, .headers = {{values::kTtlMark, ttl_ms}}, .body = "v"};
  }
  wire::EventResult store(const wire::EventView& event) {
    wire::PublishBuilder builder;
    builder.add(event);
    return std::get<wire::Published>(on.write(to_write_request(builder.finish().value()).value())).results.at(0);
  }
  void hold(const std::string& key, const wire::EventResult& stored) {
    on.node->feature<HeldKeys>().hold(
        {.topic = "online", .key = key, .position = stored.position, .due_ms = stored.time_ms + kTtlMs},
        [this, key](HoldLoss loss) { losses.emplace(key, loss); });
  }
  Position hold(const std::string& key) {
    const wire::EventResult stored = store(timed(key));
    hold(key, stored);
    return stored.position;
  }
  [[nodiscard]] std::size_t timed_keys() const { return on.state().tables().key_timers.queue().size(); }

  PackedNode on{[](NodeConfig&) {}};
  std::multimap<std::string, HoldLoss> losses;
};

TEST_F(HeldKeysOfANode, ExpireOneTtlAfterTheirReleaseAndStoreNothingBefore) {
  const Position position = hold("ann");
  on.pack_all();
  on.pass_ms(10 * kTtlMs);
  EXPECT_EQ(on.state().last_position(), position);
  EXPECT_EQ(on.node->counters().held_keys, 1U);
  on.node->feature<HeldKeys>().release(position);
  on.pass_ms(kTtlMs - 1'100);
  EXPECT_EQ(timed_keys(), 1U);
  on.pass_ms(2'200);
  EXPECT_EQ(timed_keys(), 0U);
  EXPECT_EQ(on.state().last_position(), position.next());
  EXPECT_THAT(losses, testing::IsEmpty());
}

TEST_F(HeldKeysOfANode, AReleaseBeforeTheEventIsDueAlsoLeavesAWholeTtl) {
  const Position position = hold("ann");
  on.pass_ms(kTtlMs - 500);
  on.node->feature<HeldKeys>().release(position);
  on.pass_ms(kTtlMs - 1'100);
  EXPECT_EQ(timed_keys(), 1U);
}

TEST_F(HeldKeysOfANode, AnyLaterEventOfTheKeyEndsTheHoldAndOnlyOneWithATtlTakesIt) {
  for (const char* const key : {"deleted", "delayed", "kept", "replaced", "taken"}) { hold(key); }
  store({.topic = "online", .key = "deleted", .content_type = wire::kTombstoneType});
  store({.topic = "online", .key = "replaced", .body = "w"});
  store(timed("taken"));
  store({.topic = "elsewhere", .key = "kept", .body = "w"});
  store(in_envelope({.topic = "online", .key = "delayed", .body = "w"}, "+3000"));
  on.pass_ms(1'100);
  using testing::Pair;
  EXPECT_THAT(losses, testing::ElementsAre(Pair("deleted", HoldLoss::ended), Pair("replaced", HoldLoss::ended),
                                           Pair("taken", HoldLoss::taken)));
  on.pass_ms(2 * kTtlMs);
  EXPECT_EQ(losses.count("delayed"), 1U);
  EXPECT_EQ(losses.size(), 4U);
  EXPECT_EQ(timed_keys(), 1U) << "the event that took a key is not held";
}

TEST_F(HeldKeysOfANode, RetentionAndTheRemovalOfTheTopicEndHolds) {
  wire::TopicChange last_one{.topic = "online", .settings = {}};
  last_one.settings.count = {wire::Setting::Kind::value, 1};
  on.write(last_one);
  hold("old");
  hold("new");
  on.pass_ms(4'000);
  EXPECT_THAT(losses, testing::ElementsAre(testing::Pair("old", HoldLoss::ended)));
  on.write(wire::TopicChange{.topic = "online", .action = wire::TopicAction::remove, .settings = {}});
  on.pass_ms(1'100);
  EXPECT_EQ(losses.count("new"), 1U);
  EXPECT_EQ(on.node->counters().held_keys, 0U);
}

TEST_F(HeldKeysOfANode, AHoldWhoseEventIsNotAppliedHereYetIsNotLost) {
  hold("ann", {.offset = {}, .position = Position{1}});
  on.pass_ms(3'000);
  EXPECT_THAT(losses, testing::IsEmpty());
}

TEST_F(HeldKeysOfANode, ManyAreVisitedOnceASecondAndDelayNoOtherKey) {
  constexpr std::size_t kCount = (2 * wire::kHoldsPerReportMax) + 1'000;
  for (std::size_t first = 0; first < kCount; first += 1'000) {
    std::vector<std::string> keys;
    wire::PublishBuilder builder;
    for (std::size_t n = first; n < std::min(first + 1'000, kCount); ++n) { keys.push_back(std::to_string(n)); }
    for (const std::string& key : keys) { builder.add(timed(key)); }
    const auto stored = std::get<wire::Published>(on.write(to_write_request(builder.finish().value()).value()));
    for (std::size_t n = 0; n < keys.size(); ++n) { hold(keys[n], stored.results.at(n)); }
  }
  on.pass_ms(kTtlMs + 1'000);
  const std::uint64_t checks = on.node->counters().ttl_checks;
  for (int round = 0; round < 10; ++round) {
    store(timed("brief", "200"));
    on.pass_ms(300);
    EXPECT_EQ(timed_keys(), kCount);
  }
  EXPECT_LE(on.node->counters().ttl_checks - checks, 4 * kCount + 10);
}

TEST(HoldReportsOfALeader, KeepRowsOnlyForTimersThatExist) {
  KeyTimers timers;
  HoldReports reports;
  for (std::uint64_t update = 1; update <= 1'000; ++update) {
    const KeyTimers::Timer timer{.position = Position{update}, .stored_ms = update, .ttl_ms = 86'400'000};
    timers.put({TopicId{1}, "ann"}, timer);
    reports.hear({.timers = {{timer.due_ms(), timer.position}, {7, Position{update}}}}, timers, 0);
    ASSERT_TRUE(reports.is_held(timer, 1'000'000));
    ASSERT_LE(reports.size(), 2U);
  }
}

}  // namespace
}  // namespace weir::broker::test
