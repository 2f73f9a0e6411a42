// Packs on their way into the bucket, off the disk, and out of the bucket again (docs/design/packs.md#the-bucket).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/features/archive/archive.hpp"
#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/bucket_node.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;

void keep_for_a_minute(NodeConfig& config) {
  config.packs.bucket.keep_local_ms = 60'000;
}

void never_merge(NodeConfig& config) {
  config.packs.merges = false;
}

void remove_topic(BucketNode& one, const std::string& topic) {
  one.write(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
}

void keep_last(BucketNode& one, const std::string& topic, std::uint64_t count) {
  wire::TopicChange change{.topic = topic, .action = wire::TopicAction::put, .settings = {}};
  change.settings.count = {.kind = wire::Setting::Kind::value, .value = count};
  one.write(change);
}

std::expected<GivenUp, ChangeRefusal> give_up(BucketNode& one, std::uint64_t pack, GiveUp how) {
  std::optional<std::expected<GivenUp, ChangeRefusal>> result;
  one.node->feature<Archive>().give_up_pack(pack, how, [&result](auto given_up) { result = std::move(given_up); });
  one.pass_until([&result] { return result.has_value(); });
  return result.value();
}

// --- upload and eviction

TEST(Bucket, APackIsUploadedReadBackRecordedAndEvictedAtItsAge) {
  BucketNode one(keep_for_a_minute);
  one.put("t", 50'000);
  const auto before = one.read({"t"});
  one.store_all();
  const std::uint64_t bytes = one.shelf().packs[0].file->size();
  EXPECT_THAT(one.sizes_of(BucketCall::put), ElementsAre(bytes));
  EXPECT_EQ(one.downloaded_bytes(), bytes);
  one.pass_ms(50'000);
  EXPECT_EQ(one.store().packs()->bytes(), bytes);
  one.pass_ms(11'000);
  EXPECT_LT(one.store().packs()->bytes(), 1'000U);
  EXPECT_THAT(one.sizes_of(BucketCall::size_of), SizeIs(1));
  one.requests.clear();
  one.restart();
  EXPECT_TRUE(one.read({"t"}) == before);
  EXPECT_THAT(one.sizes_of(BucketCall::get), ElementsAre(one.status().evicted_bytes));
  EXPECT_THAT(one.sizes_of(BucketCall::put), IsEmpty());
}

TEST(Bucket, AnUploadThatDoesNotReadBackIsNeitherRecordedNorKept) {
  for (const BucketFault fault : {BucketFault::stores_nothing, BucketFault::flips_bit, BucketFault::fails_after}) {
    BucketNode one;
    one.fail(fault, BucketCall::put, "/packs/");
    one.put("t", 50'000);
    one.pass_ms(10'000);
    EXPECT_THAT(one.state().packs().stored(), IsEmpty());
    EXPECT_GT(one.store().packs()->bytes(), 50'000U);
    EXPECT_THAT(one.status().trouble, HasSubstr("a pack was not stored"));
    EXPECT_LE(one.sizes_of(BucketCall::put).size(), 8U) << "the pauses grow";
    one.heal();
    one.evict_all();
    one.pass_ms(2 * kDeleteAfterMs);
    EXPECT_THAT(one.keys_with("/packs/"), ElementsAre(one.key_of(0)));
    EXPECT_EQ(one.status().trouble, "");
  }
}

TEST(Bucket, TheLastObjectGoesFromAnIdleClusterWithACompactedTopic) {
  BucketNode one;
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.compact = true;
  one.write(change);
  one.put("t");
  one.store_all();
  one.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  one.pass_until([&one] { return one.keys_with("/packs/").empty(); });
  const raft::Index idle_at = one.state().packs().packed_to();
  one.pass_ms(10'000);
  EXPECT_EQ(one.state().packs().packed_to(), idle_at);
}

TEST(Bucket, AFillingDiskEvictsYoungPacksEvenInAnOutage) {
  BucketNode one(keep_for_a_minute);
  one.put("t", 50'000);
  one.store_all();
  one.pass_ms(2'000);
  one.fail(BucketFault::fails);
  one.pass_ms(70'000);
  EXPECT_EQ(one.status().evicted_packs, 0U);
  one.image.set_used_percent(80);
  one.pass_ms(1'000);
  EXPECT_EQ(one.status().evicted_packs, 1U);
}

TEST(Bucket, DelayedEventsStayOnTheDiskUntilTheyAreDelivered) {
  BucketNode one(never_merge);
  one.put("t");
  one.publish({.events = {{.topic = "later", .due = due_after(30'000)}}});
  one.store_all();
  one.pass_ms(10'000);
  EXPECT_EQ(one.status().evicted_packs, 0U);
  one.fail(BucketFault::fails);
  one.pass_ms(25'000);
  EXPECT_THAT(one.read({"later"}), SizeIs(1));
  one.heal();
  one.pass_ms(600'000);  // until the envelope is removed
  one.evict_all();
}

TEST(Bucket, AReadOnlyOneIsReadAndNeverChanged) {
  bool is_read_only = false;
  BucketNode one([&is_read_only](NodeConfig& config) { config.packs.bucket.is_read_only = is_read_only; });
  one.put("old");
  one.evict_all();
  is_read_only = true;
  const sim::Objects objects = one.bucket->objects();
  one.restart();
  EXPECT_THAT(one.read({"old"}), SizeIs(1));
  remove_topic(one, "old");
  one.put("new");
  one.pass_ms(3 * kDeleteAfterMs);
  EXPECT_TRUE(one.bucket->objects() == objects);
  EXPECT_EQ(one.status().evicted_packs, 0U);
  EXPECT_EQ(one.status().waiting_packs, 1U);
}

// --- outages

TEST(Bucket, DuplicatesOfEvictedEventsNeedNoRequest) {
  BucketNode one;
  const Request request{.events = {{.id = "a"}, {.id = "b"}}};
  one.publish(request);
  one.evict_all();
  one.restart();
  EXPECT_EQ(one.publish(request), "0@1d 1@2d");
  EXPECT_EQ(one.publish({.events = {{.id = "a", .body = "other"}}}), "id_reuse(0)");
  EXPECT_THAT(one.find_id({.topic = "t", .source = {}, .id = "b"}), HasSubstr("1@2"));
  EXPECT_THAT(one.sizes_of(BucketCall::get), IsEmpty());
}

TEST(Bucket, InAnOutageReadsFailAtOnceAndThenWorkAgain) {
  BucketNode one;
  one.put("t");
  one.evict_all();
  one.fail(BucketFault::fails);
  for (int i = 0; i < 10; ++i) { EXPECT_EQ(one.begin_read("t")->value().error(), ReadError::bucket_unavailable); }
  EXPECT_THAT(one.sizes_of(BucketCall::get), SizeIs(1));
  EXPECT_TRUE(one.status().is_down);
  one.heal();
  one.pass_ms(600);
  EXPECT_THAT(one.read({"t"}), SizeIs(1));
  EXPECT_EQ(one.node->counters().packs.damaged, 0U);
}

TEST(Bucket, CutsAndTheRetentionOfOtherTopicsGoOnInAnOutage) {
  BucketNode one(never_merge);
  for (int i = 0; i < 5; ++i) { one.put("evicted"); }
  one.evict_all();
  one.fail(BucketFault::fails);
  for (int i = 0; i < 5; ++i) { one.put("local"); }
  one.pack_all();
  keep_last(one, "evicted", 4);
  keep_last(one, "local", 4);
  one.pass_ms(10'000);
  EXPECT_EQ(one.node->topic("evicted")->first_offset, Offset{0});
  EXPECT_EQ(one.node->topic("local")->first_offset, Offset{1});
  EXPECT_GT(one.store().first_index(), one.shelf().last_index) << "the log is not held for the bucket";
  one.heal();
  one.pass_until([&one] { return one.node->topic("evicted")->first_offset == Offset{1}; });
  one.pass_until([&one] { return one.status().safe_index == one.state().applied_index(); });
}

// --- merges

TEST(Bucket, AMergeFetchesOnlyWhatIsRetainedAndItsInputGoesLater) {
  BucketNode one;
  for (int i = 0; i < 4; ++i) { one.put("goes", kBlockBody); }
  one.put("stays", kBlockBody);
  const auto before = one.read({"stays"});
  one.evict_all();
  const std::string input = one.key_of(0);
  remove_topic(one, "goes");
  one.pass_until([&] { return !one.key_of(0).empty() && one.key_of(0) != input; });
  EXPECT_LT(one.status().fetched_bytes, kBlockBody + 1'000);
  one.pass_ms(kDeleteAfterMs - 100);
  EXPECT_THAT(one.keys_with("/packs/"), SizeIs(2));
  one.pass_ms(kDeleteAfterMs * 3 / 10);
  EXPECT_THAT(one.keys_with("/packs/"), ElementsAre(one.key_of(0)));
  EXPECT_TRUE(one.read({"stays"}) == before);
}

TEST(Bucket, TheInputOfAMergeStaysWhileTheResultHasNoCopy) {
  BucketNode one;
  for (const char* topic : {"goes", "goes", "stays"}) { one.put(topic); }
  one.evict_all();
  const std::string input = one.key_of(0);
  one.fail(BucketFault::fails, BucketCall::put, "/packs/");
  remove_topic(one, "goes");
  one.pass_ms(3 * kDeleteAfterMs);
  ASSERT_EQ(one.shelf().packs[0].facts.events, 1U);
  EXPECT_THAT(one.keys_with("/packs/"), ElementsAre(input));
}

TEST(Bucket, AMergeThatHasACopyIsNotBuiltAgainFromEvictedInputs) {
  BucketNode one;
  for (const char* topic : {"goes", "goes", "stays"}) { one.put(topic, 50'000); }
  const auto before = one.read({"stays"});
  one.evict_all();
  const std::string input = one.key_of(0);
  one.pass_ms(5'000);
  remove_topic(one, "goes");
  one.pass_until([&] {
    one.image.fail_next_save(storage::Errc::io);  // so that the start finds the merge as a job
    return !one.key_of(0).empty() && one.key_of(0) != input;
  });
  one.bucket->objects().erase(input);
  one.requests.clear();
  one.restart();
  one.pack_all();
  EXPECT_THAT(one.sizes_of(BucketCall::get), testing::Each(testing::Lt(1'000U))) << "only directories and ids";
  EXPECT_TRUE(one.read({"stays"}) == before);
}

// A member may miss the repair of an object, if the pack is merged soon after.
TEST(Bucket, AMergeTakesAnInputWhoseObjectIsBadFromAnotherCopy) {
  BucketNode one;
  for (const char* topic : {"goes", "goes", "stays"}) { one.put(topic, 50'000); }
  const auto before = one.read({"stays"});
  one.evict_all();
  const ObjectKeys keys("c");
  const std::string lost = one.key_of(0);
  PackKey other = keys.pack(lost).value();
  other.begun = one.state().applied_index();
  auto& objects = one.bucket->objects();
  objects[keys.of(other)] = "an upload that went wrong";
  ++other.nonce;
  objects[keys.of(other)] = objects.at(lost);
  objects.erase(lost);
  remove_topic(one, "goes");
  one.pass_until([&] { return !one.key_of(0).empty() && one.key_of(0) != lost; });
  EXPECT_TRUE(one.read({"stays"}) == before);
}

TEST(Bucket, NoStateHasAnEvictedInputWhoseObjectItsManifestLetsGo) {
  BucketNode one;
  for (const char* topic : {"goes", "goes", "stays"}) { one.put(topic, 50'000); }
  one.evict_all();
  const std::string input = one.key_of(0);
  one.pass_ms(5'000);
  const auto newest_state = [&one] { return list_states(*one.bucket, ObjectKeys("c")).value().back(); };
  remove_topic(one, "goes");
  for (std::uint64_t ms = 0; ms < kDeleteAfterMs; ms += 10) {
    one.image.fail_next_save(storage::Errc::io);  // so that the snapshot keeps the input
    one.pass_ms(10);
  }
  ASSERT_NE(one.key_of(0), input);
  const auto pack = read_manifest(*one.bucket, newest_state().manifest).value().packs.at(0);
  EXPECT_TRUE(!pack.stored || pack.is_left_out);
  one.pass_until([&] { return !one.bucket->objects().contains(input); });
}

TEST(Bucket, NoStateHasAnEvictedInputOfAMergeThatWasStoredAndMergedAgain) {
  BucketNode one;
  for (const char* topic : {"first", "first", "first", "first", "second", "second", "stays"}) {
    one.put(topic, 50'000);
  }
  one.evict_all();
  const std::string input = one.key_of(0);
  one.pass_ms(5'000);
  const auto newest = [&one] { return list_states(*one.bucket, ObjectKeys("c")).value().back().key.state.index; };
  const auto pass_without_checkpoints = [&one] {
    for (std::uint64_t ms = 0; ms < kDeleteAfterMs; ms += 10) {
      one.image.fail_next_save(storage::Errc::io);
      one.pass_ms(10);
    }
  };
  remove_topic(one, "first");
  pass_without_checkpoints();
  ASSERT_THAT(one.key_of(0), testing::Not(testing::AnyOf("", input)));
  one.fail(BucketFault::fails, BucketCall::put, "/packs/");
  remove_topic(one, "second");
  const raft::Index removed_at = one.state().applied_index();
  pass_without_checkpoints();
  ASSERT_THAT(one.state().packs().stored(), IsEmpty());
  EXPECT_LT(newest(), removed_at);
  one.heal();
  one.pass_until([&] { return newest() > removed_at; });
}

TEST(Bucket, AnErasureWaitsForALaterMergeThatHasReplacedItsOwn) {
  BucketNode one;
  for (const char* topic : {"erased", "removed_later", "stays"}) { one.put(topic); }
  one.evict_all();
  one.fail(BucketFault::fails);
  remove_topic(one, "erased");
  std::optional<Purged> purged;
  one.node->purge({}, 100'000, [&purged](auto result) { purged = std::move(result).value(); });
  one.pass_until([&one] { return one.state().packs().erase_to() != raft::Index{}; });
  remove_topic(one, "removed_later");
  one.image.set_space(storage::DiskSpace::nearly_full);  // so the pack is ordered again
  one.pass_until([&one] { return one.state().packs().rows()[0].number > one.state().packs().erase_entry().value; });
  one.image.set_space(storage::DiskSpace::enough);
  one.pass_ms(20'000);
  EXPECT_FALSE(purged.has_value()) << "the pack still has the id of the event";
  one.heal();
  one.pass_until([&purged] { return purged.has_value(); });
  EXPECT_THAT(purged.value().erased, ElementsAre("n1"));
}

TEST(Bucket, EvictedPacksAreCompacted) {
  BucketNode one(never_merge);
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.compact = true;
  one.write(change);
  one.publish({.events = {{.body = "a1", .key = "a"}, {.body = "b1", .key = "b"}, {.body = "c1", .key = "c"}}});
  one.evict_all();
  one.restart();
  one.publish({.events = {{.body = "a2", .key = "a"}, {.body = "b2", .key = "b"}}});
  one.pass_ms(20'000);
  EXPECT_THAT(one.read({"t"}), ElementsAre(HasSubstr("c1"), HasSubstr("a2"), HasSubstr("b2")));
  EXPECT_EQ(one.shelf().packs.events(), 3U);
  EXPECT_EQ(one.status().evicted_packs, one.shelf().packs.size());
}

// --- wrong bytes

TEST(Bucket, WrongBytesAreNeitherReturnedNorDamageOfTheNode) {
  for (const BucketFault fault : {BucketFault::flips_bit, BucketFault::other_object, BucketFault::missing}) {
    BucketNode one;
    one.put("t", 50'000);
    const auto before = one.read({"t"});
    one.evict_all();
    one.fail(fault, BucketCall::get, "/packs/");
    EXPECT_EQ(one.begin_read("t")->value().error(), ReadError::bucket_unavailable);
    EXPECT_THAT(one.sizes_of(BucketCall::get), SizeIs(3));
    one.pass_ms(5'000);
    EXPECT_THAT(one.status().bad_packs, ElementsAre(one.shelf().packs[0].row.number));
    EXPECT_FALSE(one.status().is_down);
    EXPECT_THAT(one.notices, Not(Contains(HasSubstr("damaged"))));
    one.heal();
    EXPECT_TRUE(one.read({"t"}) == before);
    one.pass_until([&one] { return one.status().bad_packs.empty(); });
  }
}

TEST(Bucket, ALostObjectIsUploadedAgainInsteadOfBeingEvictedTo) {
  BucketNode one(keep_for_a_minute);
  one.put("t", 50'000);
  const auto before = one.read({"t"});
  one.store_all();
  const std::string lost = one.key_of(0);
  one.bucket->objects().erase(lost);
  one.evict_all();
  EXPECT_NE(one.key_of(0), lost);
  EXPECT_EQ(one.status().repaired_objects, 1U);
  EXPECT_TRUE(one.read({"t"}) == before);
}

TEST(Bucket, ADamagedFileIsMadeAnewFromTheObject) {
  BucketNode one(keep_for_a_minute);
  one.put("t", 50'000);
  const auto before = one.read({"t"});
  one.store_all();
  one.image.flip_bit_of_pack(one.shelf().packs[0].row.number, 1'000);
  EXPECT_EQ(one.begin_read("t")->value().error(), ReadError::mending);
  one.pass_ms(3'000);
  EXPECT_TRUE(one.read({"t"}) == before);
  EXPECT_EQ(one.node->counters().packs.damaged, 0U);
}

TEST(Bucket, APackThatIsGivenUpBecomesAGapInItsTopics) {
  BucketNode one(never_merge);
  for (const char* topic : {"other", "t", "t", "t"}) {
    one.put(topic);
    one.evict_all();
  }
  const std::uint64_t pack = one.shelf().packs[2].row.number;
  EXPECT_THAT(give_up(one, pack, GiveUp::go).error().detail, HasSubstr("it is not lost"));
  one.bucket->objects().erase(one.key_of(2));
  EXPECT_EQ(give_up(one, pack, GiveUp::look).value().events, 2U) << "with the older one";
  EXPECT_EQ(one.node->topic("t")->first_offset, Offset{0});
  EXPECT_THAT(give_up(one, pack, GiveUp::go).value().some_topics, ElementsAre("t"));
  one.pass_ms(100);
  const FromCursor start{.epoch = one.node->status().epoch, .position = Position{1}};
  EXPECT_THAT(one.read({"t"}, start), ElementsAre("gap to 3", testing::StartsWith("t 2 4")));
  EXPECT_THAT(one.read({"other"}), SizeIs(1));
  one.pass_until([&one] { return one.status().bad_packs.empty(); });
  EXPECT_EQ(one.find_id({.topic = "t", .source = {}, .id = "3"}), "published_before 1@3") << "the ids were not lost";
  one.clock.pass_ms(kRetainedWindowMsMin);
  one.write(wire::TopicChange{.topic = "t", .settings = {}});
  one.pass_until([&one] { return one.shelf().packs.size() == 2; });
}

// --- the archive

TEST(Bucket, AnIdleNodeKeepsOneStateAndOnlyProbes) {
  BucketNode one;
  one.put("t");
  one.evict_all();
  one.bucket->objects()["c/packs/notes"] = "not of weir";
  one.bucket->objects()["d/" + one.key_of(0).substr(2)] = "of another cluster";
  one.pass_ms(3 * kDeleteAfterMs);
  EXPECT_THAT(one.keys_with(""), ElementsAre(HasSubstr("c/manifests/"), one.key_of(0), "c/packs/notes",
                                             HasSubstr("c/states/"), HasSubstr("d/packs/")));
  one.requests.clear();
  one.pass_ms(3 * kDeleteAfterMs);
  EXPECT_THAT(one.requests, testing::Each(testing::Field(&BucketRequest::key, "c/probe/")));
}

TEST(Bucket, AStartWithAClockThatIsAheadLeavesTheRestorePointsTheirTime) {
  BucketNode one;
  for (int i = 0; i < 2; ++i) {
    one.put("t");
    one.pass_ms(kDeleteAfterMs / 3);
  }
  const std::vector<std::string> points = one.keys_with("/manifests/");
  ASSERT_GE(points.size(), 2U);
  one.clock.wall += 1'000 * kDeleteAfterMs;
  one.restart();
  one.pass_ms(FakeClock::kJumpHoldMs - 2'000);
  EXPECT_THAT(one.keys_with("/manifests/"), testing::IsSupersetOf(points));
  one.pass_until([&] { return !one.bucket->objects().contains(points.front()); });
}

TEST(Bucket, AStateFollowsAStartWhoseNewestCheckpointIsInTheLastFile) {
  BucketNode one([](NodeConfig& config) {
    config.packs.after_ms = UINT64_MAX;
    config.checkpoints.applied_bytes = 1;
  });
  one.image.set_entries_in_use(10);
  for (int i = 0; i < 20; ++i) { one.put("t"); }
  ASSERT_LT(one.image.sendable(), one.image.covered());
  one.restart();
  one.pass_ms(kDeleteAfterMs);
  EXPECT_EQ(list_states(*one.bucket, ObjectKeys("c")).value().back().key.state.index, one.state().applied_index());
}

TEST(Bucket, CopiesAreSavedInStepsAsTheyWereAtTheBeginningAndComeBack) {
  BucketNode one([](NodeConfig& config) {
    config.packs.pack_bytes = 1;
    config.packs.merges = false;
  });
  for (int i = 0; i < 30; ++i) { one.put("t"); }
  one.evict_all();
  const PackTable table = one.state().packs();
  ASSERT_THAT(table.stored(), SizeIs(30));
  ImageWriter whole;
  std::size_t all_looks = SIZE_MAX;
  ASSERT_TRUE(table.begin_saving().go_on(all_looks, whole));

  RowSaving saving = one.state().packs().begin_saving();
  EXPECT_EQ(saving.bytes(), whole.content().size());
  remove_topic(one, "t");
  ImageWriter image;
  for (std::size_t looks = 7; !saving.go_on(looks, image); looks = 7) { one.pass_ms(1'000); }
  EXPECT_THAT(one.state().packs().stored(), IsEmpty());
  EXPECT_TRUE(image.content() == whole.content());

  const std::string bytes = image.finish("TEST", 1);
  ImageReader reader = ImageReader::open(bytes, "TEST").value();
  PackTable restored;
  ASSERT_TRUE(restored.restore(reader));
  EXPECT_TRUE(std::ranges::equal(restored.stored(), table.stored()));
  EXPECT_EQ(restored.digest(), table.digest());
}

}  // namespace
}  // namespace weir::broker::test
