// Packs in a simulated cluster, in situations that a test leads it into.
#include <gmock/gmock.h>

#include <algorithm>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/script.hpp"

namespace weir::sim {
namespace {

void pack_soon(broker::NodeConfig& config) {
  config.packs.after_ms = 200;
  config.packs.merges = false;
}

void publish_to_each(SimNode& leader, const std::vector<std::string>& topics, const char* body) {
  wire::PublishBuilder builder;
  for (const std::string& topic : topics) { builder.add({.topic = topic, .body = body}); }
  leader.later(0, [&leader, request = *broker::to_write_request(*builder.finish())]() mutable {
    leader.node().write(std::move(request), 1'000, [](const wire::Outcome&) {});
  });
}

TEST(Packs, ADamagedOneIsFetchedAloneWhileApplyWaitsForIt) {
  Script script(3, pack_soon);
  ASSERT_EQ(script.ask(script.leader(), "a", "a"), "stored 0");
  const auto has_built = [](const auto& node) { return !node->node().state().shelf()->packs.empty(); };
  ASSERT_TRUE(script.run_until([&] { return std::ranges::all_of(script.world.nodes, has_built); }));
  ASSERT_EQ(script.converge(), "even");
  SimNode& damaged = script.follower();
  const auto file = damaged.image().packs().files.begin()->second;
  for (std::uint64_t place = 0; place < file->size(); ++place) { file->flip_bit(place); }
  const std::uint64_t snapshots = script.world.history.coverage.snapshots_installed;

  EXPECT_EQ(script.ask(script.leader(), "a", "a"), "duplicate 0");
  ASSERT_TRUE(script.run_until([&] { return damaged.node().counters().packs.repaired == 1; }));

  EXPECT_EQ(script.converge(), "even");
  EXPECT_THAT(script.read(damaged), testing::ElementsAre("a"));
  EXPECT_EQ(script.world.history.coverage.snapshots_installed, snapshots);
}

TEST(Packs, MembersCompareWhatTheyHaveBuilt) {
  Script script(3, pack_soon);
  ASSERT_EQ(script.ask(script.leader(), "a", "a"), "stored 0");
  const auto total = [&script](std::uint64_t broker::PackCounters::* counter) {
    std::uint64_t sum = 0;
    for (const auto& node : script.world.nodes) { sum += node->node().counters().packs.*counter; }
    return sum;
  };
  ASSERT_TRUE(script.run_until([&] { return total(&broker::PackCounters::compared) >= 3; })) << "each pair";
  EXPECT_EQ(total(&broker::PackCounters::differing), 0U);

  broker::Node& leader = script.leader().node();
  const broker::BuiltPack pack = leader.state().shelf()->packs[0];
  leader.peer_message(script.follower().id(), {}, wire::PackDigest{pack.row.number, pack.facts.content_digest + 1});
  EXPECT_EQ(total(&broker::PackCounters::differing), 1U);
}

TEST(Packs, AReadThatOutlastsASnapshotReportsWhatWasRemovedMeanwhile) {
  Script script(3, [](broker::NodeConfig& config) {
    pack_soon(config);
    config.retention.count = 1;
    config.checkpoints.applied_bytes = 1;
    config.log_entries_kept = 0;
  });
  const Model& model = script.world.checkers->model;
  script.world.checkers->model.set_default_limits({.age_ms = 0, .bytes = 0, .count = 1});
  const auto publish = [&script](const char* topic, const char* body) {
    publish_to_each(script.leader(), {topic}, body);
    script.run_for(4 * kSecond);
  };
  // Another topic has lost an event, so the read has to search for losses of its own.
  publish("read", "a");
  publish("other", "b");
  publish("other", "c");
  SimNode& slow = script.follower();
  script.crash_and_start(slow);
  ASSERT_EQ(script.converge(), "even");
  ASSERT_EQ(slow.node().state().shelf()->last_position, Position{3});

  script.isolate(slow);
  slow.disk().slow_down_reads(20 * kSecond);
  std::optional<std::expected<broker::ReadBatch, broker::ReadError>> batch;
  slow.later(0, [&] {
    slow.node().read(broker::selector_of(std::vector<std::string>{"read"}), {}, {},
                     [&batch](auto read) { batch = std::move(read); });
  });
  script.run_for(kSecond / 10);
  slow.disk().slow_down_reads(0);
  publish("read", "d");
  ASSERT_EQ(model.first_offset("read"), 1U);
  const std::uint64_t snapshots = script.world.history.coverage.snapshots_installed;
  script.run_for(10 * kSecond);  // until the connections have broken, with the entries that they held
  script.world.network->heal_all();
  ASSERT_TRUE(script.run_until([&batch] { return batch.has_value(); }));

  ASSERT_GT(script.world.history.coverage.snapshots_installed, snapshots);
  ASSERT_TRUE(batch->has_value());
  ASSERT_TRUE((*batch)->removed.has_value());
  EXPECT_EQ((*batch)->removed->to, Position{1});
}

void refuse_all_packs(SimNode& node) {
  node.disk().when_building([&node] {
    dynamic_cast<SimPackStore&>(*node.disk().packs()).disk().fail_next_put = storage::Errc::disk_full;
    refuse_all_packs(node);
  });
}

TEST(Packs, ABackwardReadThatOutlastsASnapshotFindsEventsThatAreNoLongerPacked) {
  Script script(3, [](broker::NodeConfig& config) {
    pack_soon(config);
    config.checkpoints.applied_bytes = 1;
    config.log_entries_kept = 0;
  });
  refuse_all_packs(script.leader());
  ASSERT_EQ(script.ask(script.leader(), "a", "a"), "stored 0");
  SimNode& slow = script.follower();
  const auto packed_to = [&slow] { return slow.node().state().shelf()->last_position; };
  ASSERT_TRUE(script.run_until([&] { return packed_to() == Position{1}; }));
  refuse_all_packs(slow);
  // Behind so many other topics, the search asks the topic itself for its rows, and learns that the log has none.
  std::vector<std::string> others(100);
  std::ranges::generate(others, [number = 0]() mutable { return "other-" + std::to_string(++number); });
  publish_to_each(script.leader(), others, "x");
  ASSERT_TRUE(script.run_until([&slow] { return slow.node().state().last_position() == Position{101}; }));

  script.isolate(slow);
  script.run_for(kSecond);
  slow.disk().slow_down_reads(30 * kSecond);
  std::optional<std::expected<broker::ReadBatch, broker::ReadError>> batch;
  slow.later(0, [&] {
    slow.node().read(broker::selector_of(std::vector<std::string>{"t"}),
                     {.after = Position{101}, .direction = broker::Direction::backward}, {},
                     [&batch](auto read) { batch = std::move(read); });
  });
  script.run_for(kSecond / 10);
  slow.disk().slow_down_reads(0);
  ASSERT_EQ(script.ask(script.leader(), "b", "b"), "stored 1");
  script.run_for(14 * kSecond);  // until the connections have broken, with the entries that they held
  script.world.network->heal_all();
  ASSERT_TRUE(script.run_until([&] { return packed_to() == Position{}; }));
  ASSERT_TRUE(script.run_until([&batch] { return batch.has_value(); }, 30 * kSecond));

  ASSERT_TRUE(batch->has_value());
  EXPECT_THAT((*batch)->events, testing::ElementsAre(testing::Field(&broker::ReadEvent::position, Position{1})));
}

}  // namespace
}  // namespace weir::sim
