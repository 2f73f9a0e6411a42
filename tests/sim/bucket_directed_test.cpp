// The bucket in a simulated cluster, in situations that a test leads it into.
#include <gmock/gmock.h>

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/script.hpp"
#include "tests/sim/sim_bucket.hpp"

namespace weir::sim {
namespace {

void evict_soon(broker::NodeConfig& config) {
  config.packs.after_ms = 200;
  config.packs.cache_bytes = 1;
  config.packs.bucket = {.keep_local_ms = 0, .tail_every_ms = 500};
}

broker::BucketStatus bucket_of(SimNode& node) {
  return node.node().status().bucket;
}

TEST(Bucket, ALostObjectIsReplacedByTheOneMemberThatHasThePack) {
  std::string keeper;
  Script script(
      3,
      [&keeper](broker::NodeConfig& config) {
        evict_soon(config);
        config.packs.bucket.keep_local_ms = config.name == keeper ? UINT32_MAX : 0;
      },
      0, Script::Bucket::shared);
  SimNode& reader = script.other_follower();
  keeper = script.follower().name();
  script.crash_and_start(script.follower());
  ASSERT_EQ(script.ask(script.leader(), "a", "a"), "stored 0");
  ASSERT_TRUE(script.run_until([&] { return bucket_of(reader).evicted_packs == 1; }));
  ASSERT_TRUE(script.run_until([&] { return bucket_of(script.leader()).evicted_packs == 1; }));

  script.world.bucket->spoil(script.world.checkers->model.copies().back().copy.key, BucketFault::missing);
  reader.later(0, [&reader] {
    reader.node().read(broker::selector_of(std::vector<std::string>{"t"}), {}, {},
                       [](const auto& batch) { EXPECT_FALSE(batch.has_value()); });
  });

  ASSERT_TRUE(script.run_until([&] { return script.world.history.coverage.repaired_objects == 1; }));
  ASSERT_TRUE(script.run_until([&] { return bucket_of(reader).bad_packs.empty(); }));
  EXPECT_THAT(script.read(reader), testing::ElementsAre("a"));
  EXPECT_EQ(script.converge(), "even");
}

TEST(Bucket, ANewLeaderFillsAnEmptyOneThatHasTakenItsPlace) {
  const auto keep_packs = [](broker::NodeConfig& config) {
    evict_soon(config);
    config.packs.bucket.keep_local_ms = UINT32_MAX;
  };
  Script script(3, keep_packs, 0, Script::Bucket::shared);
  const Model& model = script.world.checkers->model;
  const auto becomes_safe = [&](SimNode& leader) {
    return script.run_until([&] { return bucket_of(leader).safe_index >= model.applied_index(); });
  };
  ASSERT_EQ(script.ask(script.leader(), "a", "a"), "stored 0");
  ASSERT_TRUE(script.run_until([&] { return model.copies().size() == 1; }));
  ASSERT_TRUE(becomes_safe(script.leader()));

  script.world.bucket->losses().lose({});
  script.crash_and_start(script.leader());
  ASSERT_TRUE(script.run_until([&] { return model.copies().size() == 2; }));
  ASSERT_TRUE(becomes_safe(script.leader()));

  script.world.checkers->bucket.restore_newest();
  EXPECT_GT(script.world.history.coverage.restores_after_losses, 0U);
  EXPECT_EQ(script.converge(), "even");
}

TEST(Bucket, ANewMemberCopiesNoEvictedEvents) {
  Script script(3, evict_soon, 1, Script::Bucket::shared);
  ASSERT_EQ(script.ask(script.leader(), "a", "a"), "stored 0");
  SimNode& leader = script.leader();
  ASSERT_TRUE(script.run_until([&] { return bucket_of(leader).evicted_packs == 1; }));
  SimNode& spare = script.node(3);
  spare.set_peers({"n1", "n2", "n3", "n4"});
  script.crash_and_start(spare);
  script.run_for(3 * kSecond);
  ASSERT_EQ(script.change(leader, broker::MemberAction::add, spare), "done");

  ASSERT_TRUE(script.run_until([&] { return bucket_of(spare).evicted_packs == 1; }));
  EXPECT_EQ(spare.node().counters().packs.built, 0U);
  EXPECT_EQ(bucket_of(spare).fetched_bytes, 0U);
  EXPECT_THAT(script.read(spare), testing::ElementsAre("a"));
  EXPECT_GT(bucket_of(spare).fetched_bytes, 0U);
  EXPECT_EQ(script.converge(), "even");
}

}  // namespace
}  // namespace weir::sim
