// A bucket that loses objects, is deleted, or has another history: weir evicts and deletes only on evidence, and calls
// nothing safe that it has not checked (docs/design/packs.md#the-bucket).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/features/archive/sweep.hpp"
#include "broker/core/history/packer/skipped_merges.hpp"
#include "storage/packs/pack_writer.hpp"
#include "tests/sim/pack_events.hpp"
#include "tests/support/core/bucket_node.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

void keep_packs_apart(NodeConfig& config) {
  config.packs.merges = false;
}

void keep_packs_local(NodeConfig& config) {
  keep_packs_apart(config);
  config.packs.bucket.keep_local_ms = UINT32_MAX;
}

void delete_topic(PackedNode& one, const std::string& topic) {
  one.write(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
}

bool is_all_safe(const BucketNode& one) {
  return one.status().safe_index == one.state().applied_index();
}

void pass_until_sweep(BucketNode& one) {
  one.pass_until([&one, before = one.status().sweeps] { return one.status().sweeps > before; });
}

ListedState newest_state_in(const BucketNode& one) {
  return list_states(*one.bucket, ObjectKeys("c")).value().back();
}

void fill_disk(BucketNode& one) {
  one.image.set_used_percent(80);
  one.pass_ms(5'000);
}

/// Two packs, whose copies this node has listed.
void store_two_packs(BucketNode& one) {
  for (const char* topic : {"a", "b"}) {
    one.put(topic, 50'000);
    one.store_all();
  }
  one.pass_ms(2'000);
}

/// A pack that has a copy and is in no checkpoint, so that a start finds it as a job. Returns the copy.
wire::PackCopy store_unsaved_pack(BucketNode& one) {
  one.put("t", 50'000);
  one.pass_until([&one] { return !one.shelf().packs.empty(); });
  one.pass_until([&one] {
    one.image.fail_next_save(storage::Errc::io);
    return !one.state().packs().stored().empty();
  });
  return one.state().packs().stored()[0].copy;
}

/// The events of a pack, as a pack with another number.
std::string renumbered(std::string_view file, std::uint64_t number) {
  const auto reader = storage::packs::PackReader::open(storage::packs::reading(file), file.size()).value();
  storage::packs::PackName name = reader.trailer().name;
  name.number = number;
  std::string bytes;
  storage::packs::PackWriter writer(name, [&bytes](std::string_view more) {
    bytes += more;
    return storage::packs::PackWriter::Done{};
  });
  sim::for_each_event(reader, [&writer](const storage::packs::Event& event) { EXPECT_TRUE(writer.add(event)); });
  EXPECT_TRUE(writer.finish());
  return bytes;
}

// --- eviction

TEST(LostObjects, NothingIsEvictedOnceTheServerHasSaidThatTheBucketIsGone) {
  for (const std::uint64_t noticing_ms : {0U, 5'000U}) {
    BucketNode one(keep_packs_local);
    store_two_packs(one);
    const auto before = one.read({"**"});
    one.bucket->objects().clear();
    one.fail(BucketFault::no_bucket);
    one.pass_ms(noticing_ms);
    fill_disk(one);
    EXPECT_EQ(one.status().safe_index, raft::Index{});
    one.fail(BucketFault::fails);
    one.pass_ms(5'000);
    EXPECT_EQ(one.status().evicted_packs, 0U);

    one.heal();  // it is created again
    one.pass_until([&one] { return one.status().evicted_packs == 2 && is_all_safe(one); });
    EXPECT_EQ(one.status().repaired_objects, 2U);
    EXPECT_TRUE(one.read({"**"}) == before);
  }
}

TEST(LostObjects, AStartInAnOutageEvictsNothing) {
  BucketNode one(keep_packs_local);
  store_two_packs(one);
  one.fail(BucketFault::fails);
  one.restart();
  fill_disk(one);
  EXPECT_EQ(one.status().evicted_packs, 0U);
}

TEST(LostObjects, AnOutageEvictsOnlyThePacksWhoseCopiesWereListed) {
  BucketNode one(keep_packs_local);
  store_two_packs(one);
  one.bucket->objects().erase(one.key_of(0));
  one.fail(BucketFault::fails, BucketCall::get, "/packs/");  // so the suspicion is never confirmed
  one.restart();
  one.fail(BucketFault::fails);
  one.pass_ms(2'000);
  fill_disk(one);
  EXPECT_EQ(one.status().evicted_packs, 1U);
  EXPECT_THAT(one.read({"a"}), SizeIs(1));
}

TEST(LostObjects, APackStaysIfItsObjectIsListedButCannotBeRead) {
  BucketNode one(keep_packs_local);
  store_two_packs(one);
  one.fail(BucketFault::missing, BucketCall::get, one.key_of(0));
  fill_disk(one);
  EXPECT_EQ(one.status().repaired_objects, 1U);
  EXPECT_THAT(one.read({"a"}), SizeIs(1));
}

// Otherwise the pack is built after all, and an outage may evict it to that object.
TEST(LostObjects, ACopyThatFailsToStandInForAPackIsSuspected) {
  BucketNode one(keep_packs_local);
  const wire::PackCopy copy = store_unsaved_pack(one);
  one.fail(BucketFault::missing, BucketCall::get, copy.key);
  one.image.set_used_percent(80);
  one.restart();
  one.pass_until([&one] { return !one.shelf().packs.empty(); });
  const std::string suspicion = "pack " + std::to_string(copy.pack) + " could not be read from the bucket";
  EXPECT_THAT(one.notices, testing::Contains(testing::HasSubstr(suspicion)));
}

// --- the audit

TEST(LostObjects, NothingIsSafeWhileTheCopyOfAPackThatIsNotBuiltHereIsMissing) {
  BucketNode one(keep_packs_local);
  const wire::PackCopy copy = store_unsaved_pack(one);
  one.bucket->objects().erase(copy.key);
  one.builds = false;
  one.restart();
  one.pass_ms(5'000);
  ASSERT_TRUE(one.shelf().packs.empty());
  EXPECT_THAT(one.status().bad_packs, ElementsAre(copy.pack));
  EXPECT_EQ(one.status().safe_index, raft::Index{});

  one.builds = true;
  one.pass_until([&one] { return is_all_safe(one); });
  EXPECT_EQ(one.status().repaired_objects, 1U);
}

TEST(LostObjects, ASweepHasACopyUploadedAgainThatNobodyReads) {
  BucketNode one(keep_packs_local);
  store_two_packs(one);
  one.pass_ms(3 * kDeleteAfterMs);
  const std::string lost = one.key_of(0);
  one.bucket->objects().erase(lost);
  one.clock.pass_ms(3'600'000);
  pass_until_sweep(one);
  one.pass_until([&] { return is_all_safe(one); });
  EXPECT_NE(one.key_of(0), lost);
  const auto manifest = read_manifest(*one.bucket, newest_state_in(one).manifest).value();
  EXPECT_EQ(manifest.packs.at(0).stored.value().copy.key, one.key_of(0));
}

// In one of these ticks, the old object is found bad once more just as the new copy is recorded.
TEST(LostObjects, NoStateThatNamesAReplacedCopyIsSafeWheneverItsObjectIsCheckedAgain) {
  for (std::uint64_t ticks = 0; ticks < 12; ++ticks) {
    BucketNode one(keep_packs_local);
    store_two_packs(one);
    const auto recorded = [&one] { return one.state().packs().stored()[0].copy.key; };
    const std::string lost = recorded();
    one.bucket->objects().erase(lost);
    one.clock.pass_ms(3'600'000);
    one.put("c");  // an audit and a state are due
    one.pass_ms(10 * ticks);
    one.clock.pass_ms(100);  // the pause between two checks
    one.pass_until([&] { return recorded() != lost && one.status().safe_index != raft::Index{}; });
    const auto manifest = read_manifest(*one.bucket, newest_state_in(one).manifest).value();
    EXPECT_EQ(manifest.packs.at(0).stored.value().copy.key, recorded()) << ticks;
  }
}

TEST(LostObjects, NothingIsSafeWhileTheOnlyCopyOfAPackIsMissing) {
  BucketNode one(keep_packs_apart);
  one.put("t");
  one.evict_all();
  auto lost = one.bucket->objects().extract(one.key_of(0));
  pass_until_sweep(one);
  for (int round = 0; round < 10; ++round) {
    one.put("other");
    one.pass_ms(2'000);
    EXPECT_EQ(one.status().safe_index, raft::Index{});
  }
  EXPECT_GT(one.status().safe_age_ms, 20'000U);
  EXPECT_THAT(one.status().bad_packs, ElementsAre(one.shelf().packs[0].row.number));
  one.bucket->objects().insert(std::move(lost));
  one.pass_until([&one] { return is_all_safe(one); });
}

TEST(LostObjects, AnIdleNodeReplacesAStateThatHasLostAnObject) {
  for (const char* kind : {"/states/", "/manifests/"}) {
    BucketNode one;
    one.put("t");
    one.evict_all();
    one.pass_ms(3 * kDeleteAfterMs);
    one.bucket->objects().erase(one.keys_with(kind).at(0));
    one.clock.pass_ms(3'600'000);
    pass_until_sweep(one);
    one.pass_until([&one] { return is_all_safe(one); });
    const ListedState state = newest_state_in(one);
    const auto manifest = read_manifest(*one.bucket, state.manifest).value();
    EXPECT_TRUE(has_all_parts(*one.bucket, ObjectKeys("c"), state.key.state, manifest).value()) << kind;
  }
}

TEST(LostObjects, AStateClosesAHoleInTheLog) {
  BucketNode one([](NodeConfig& config) { config.packs.bucket.delete_after_ms = UINT32_MAX; });
  for (int round = 0; round < 3; ++round) {
    one.put("t");
    one.pass_until([&one] { return is_all_safe(one); });
  }
  const ObjectKeys keys("c");
  const auto chain = [&] { return list_tails(*one.bucket, keys, newest_state_in(one).key.state.index).value(); };
  one.bucket->objects().erase(chain().objects.at(1).key);
  ASSERT_TRUE(chain().has_gap);
  one.clock.pass_ms(3'600'000);
  pass_until_sweep(one);
  one.pass_until([&one] { return is_all_safe(one); });
  EXPECT_EQ(chain().last, one.state().applied_index());
}

// --- the sweep

TEST(LostObjects, AStateThatHasLostAPartReplacesNoOlderOne) {
  BucketNode one;
  one.put("t");
  one.pass_ms(kDeleteAfterMs / 2);
  const ObjectKeys keys("c");
  const auto states = list_states(*one.bucket, keys).value();
  ASSERT_GE(states.size(), 2U);
  one.bucket->objects().erase(keys.of(states.back().key.state, 0));
  Sweep sweep(keys, UINT64_MAX, {});
  while (!sweep(*one.bucket)) {}
  EXPECT_THAT(one.keys_with("/manifests/"),
              ElementsAre(states[states.size() - 2].manifest.key, states.back().manifest.key));
}

TEST(LostObjects, ASweepNeedsNoOrderOfTheListing) {
  BucketNode one;
  one.bucket->lists_backwards = true;
  one.fail(BucketFault::short_page);
  for (int round = 0; round < 30; ++round) {
    one.put("t");
    one.pass_ms(1'000);
  }
  pass_until_sweep(one);
  const ObjectKeys keys("c");
  const raft::Index base = list_states(*one.bucket, keys).value().front().key.state.index;
  EXPECT_GT(keys.tail(one.keys_with("/log/").at(0)).value().last, base);
  EXPECT_GT(one.status().deleted_objects, 0U);
}

// --- copied disks

/// The copy has the same id, and a shorter or a longer log.
void expect_fence(int own_events) {
  const auto adapt = [](NodeConfig& config) {
    config.packs.after_ms = UINT64_MAX;
    config.packs.bucket.delete_after_ms = UINT32_MAX;
  };
  BucketNode living(adapt);
  for (int event = 0; event < 10; ++event) { living.put("living"); }
  living.pass_until([&living] { return is_all_safe(living); });

  BucketNode copy;
  copy.fail(BucketFault::fails);
  copy.builds = false;
  for (int event = 0; event < own_events; ++event) { copy.put("copy"); }
  copy.bucket->objects() = living.bucket->objects();
  copy.heal();
  copy.restart();
  copy.builds = true;
  EXPECT_THAT(copy.status().trouble, HasSubstr("weir recover"));
  for (int event = 0; event < 30; ++event) { copy.put("copy"); }
  copy.pack_all();
  copy.pass_ms(5'000);
  copy.restart();
  copy.pass_ms(3 * kDeleteAfterMs);
  EXPECT_THAT(copy.status().trouble, HasSubstr("weir recover"));
  EXPECT_TRUE(copy.bucket->objects() == living.bucket->objects());
  EXPECT_EQ(copy.node->counters().tables.topics, 1U) << "the fence is no topic that users see";
}

TEST(CopiedDisks, ThatAreBehindTheBucketStayFencedAfterARestart) {
  expect_fence(1);
}

TEST(CopiedDisks, ThatAreAheadOfTheBucketAreFencedToo) {
  expect_fence(20);
}

TEST(CopiedDisks, ThatAreAheadOfTheBucketAndHaveTrimmedTheirLogAreFenced) {
  for (const bool has_original_written : {true, false}) {
    BucketNode original;
    for (int event = 0; event < 10; ++event) { original.put("original"); }
    original.pass_until([&original] { return is_all_safe(original); });
    const raft::Index last_uploaded = original.state().applied_index();

    BucketNode copy;  // it shares the first entries
    copy.fail(BucketFault::fails);
    copy.restart();
    for (int event = 0; event < 100; ++event) { copy.put("copy", 20'000); }
    copy.pack_all();
    copy.pass_until([&] { return copy.store().first_index() > last_uploaded; });
    if (has_original_written) { copy.bucket->objects() = original.bucket->objects(); }
    copy.heal();
    copy.restart();
    copy.pass_ms(3 * kDeleteAfterMs);
    EXPECT_EQ(copy.status().trouble.contains("weir recover"), has_original_written);
    EXPECT_EQ(copy.keys_with("/manifests/") == original.keys_with("/manifests/"), has_original_written);
    EXPECT_EQ(std::ranges::includes(copy.keys_with(""), original.keys_with("")), has_original_written);
    EXPECT_EQ(is_all_safe(copy), !has_original_written) << "a long outage is no other history";
  }
}

// --- merges that wait

TEST(WaitingMerges, ALostPackStopsNeitherDropsNorCompactionNorTheErasureOfOthers) {
  BucketNode one(keep_packs_apart);
  wire::TopicChange compacted{.topic = "keys", .action = wire::TopicAction::put, .settings = {}};
  compacted.settings.compact = true;
  one.write(compacted);
  one.publish({.events = {{.topic = "keys", .body = "old", .key = "lost"}}});
  for (const char* topic : {"half", "half", "half"}) { one.put(topic); }
  one.evict_all();
  one.put("dropped");
  one.evict_all();
  for (const char* topic : {"erased", "stays", "stays", "stays"}) { one.put(topic); }
  one.evict_all();
  one.publish({.events = {{.topic = "keys", .body = "1", .key = "k"}}});
  one.evict_all();
  ASSERT_EQ(one.shelf().packs.events(), 10U);

  auto lost = one.bucket->objects().extract(one.key_of(0));
  one.restart();  // empties the cache
  delete_topic(one, "half");
  one.pass_ms(3'000);
  ASSERT_THAT(one.notices, Contains(HasSubstr("it waits for the bucket")));
  delete_topic(one, "dropped");
  one.pass_until([&one] { return one.shelf().packs.events() == 9; });
  one.publish({.events = {{.topic = "keys", .body = "2", .key = "k"}}});
  one.pass_ms(15'000);
  EXPECT_EQ(one.shelf().packs.events(), 9U);

  delete_topic(one, "erased");
  std::optional<Purged> purged;
  one.node->purge({}, 100'000, [&purged](auto result) { purged = std::move(result).value(); });
  one.pass_until([&one] { return one.shelf().packs.events() == 8; });
  one.pass_ms(5'000);
  EXPECT_FALSE(purged.has_value()) << "the lost pack's file still has ids of removed events";
  one.bucket->objects().insert(std::move(lost));
  one.pass_until([&purged] { return purged.has_value(); });
  EXPECT_THAT(purged.value().erased, ElementsAre("n1"));
  EXPECT_THAT(purged.value().unreachable, IsEmpty());
}

TEST(WaitingMerges, TheCopyOfASkippedMergeReplacesTheInputsThatItHasMadeObsolete) {
  BucketNode one(keep_packs_apart);
  for (const char* topic : {"first", "first", "first", "first", "first", "second", "second", "stays"}) {
    one.put(topic, 10'000);
  }
  one.evict_all();
  const auto stays = one.read({"stays"});
  const std::string input = one.key_of(0);
  const PackRow row = one.shelf().packs[0].row;
  const std::string whole = one.bucket->objects().extract(input).mapped();
  one.restart();  // empties the cache
  const auto merge_without = [&one](const char* topic) {
    delete_topic(one, topic);
    one.image.set_space(storage::DiskSpace::nearly_full);  // so a merge that waits is ordered again
    one.pass_ms(5'000);
    one.image.set_space(storage::DiskSpace::enough);
    return one.state().local_packs().jobs().back().row.number;
  };
  const std::uint64_t skipped = merge_without("first");
  const std::uint64_t later = merge_without("second");
  ASSERT_LT(skipped, later);
  ASSERT_EQ(one.state().local_packs().job(skipped), nullptr);

  // What a member that had the input has stored meanwhile. A failed upload comes first.
  const ObjectKeys keys("c");
  const std::string merged = renumbered(whole, skipped);
  one.bucket->objects()[keys.of(PackKey{skipped, row.first_index, raft::Index{skipped}, 1})] = merged.substr(1);
  one.bucket->objects()[keys.of(PackKey{skipped, row.first_index, raft::Index{skipped}, 2})] = merged;
  one.pass_until([&] { return one.shelf().packs.find(later) != nullptr; });
  EXPECT_EQ(one.shelf().packs.events(), 1U);
  EXPECT_TRUE(one.read({"stays"}) == stays);
}

TEST(WaitingMerges, TheCopyOfAMergeIsNoInputOnceNothingIsLeftOfItsStretch) {
  BucketNode one(keep_packs_apart);
  for (const char* topic : {"gone", "stays"}) {
    one.put(topic, 50'000);
    one.pack_all();
  }
  one.evict_all();
  Shelf shelf = one.shelf();
  ASSERT_EQ(shelf.packs.size(), 2U);
  const PackRow gone = shelf.packs[0].row;
  const std::uint64_t earlier = shelf.packs[1].row.number + 1;
  PackRow later = shelf.packs[1].row;
  later.number = earlier + 1;
  later.first_index = gone.first_index;
  const ObjectKeys keys("c");
  const std::string merged = renumbered(one.bucket->objects().at(one.key_of(0)), earlier);
  one.bucket->objects()[keys.of(PackKey{earlier, gone.first_index, raft::Index{earlier}, 1})] = merged;
  EXPECT_EQ(download_skipped_merges(*one.bucket, keys, shelf, later).value().size(), 1U);
  shelf.packs.remove(gone.first_index, gone.last_index);
  EXPECT_EQ(download_skipped_merges(*one.bucket, keys, shelf, later).value().size(), 0U);
}

TEST(WaitingMerges, APackIsDroppedWhileAMergeWaitsForRoom) {
  BucketNode one([](NodeConfig& config) {
    keep_packs_apart(config);
    config.packs.bucket.is_read_only = true;  // so no pack may count on its eviction
  });
  for (int event = 0; event < 3; ++event) { one.put("small", 50'000); }
  for (int event = 0; event < 2; ++event) { one.put("stays", 50'000); }
  one.pack_all();
  one.put("large", kBlockBody);
  one.pack_all();
  one.image.set_space(storage::DiskSpace::nearly_full);
  delete_topic(one, "small");
  const auto pass_without_room = [&one] {
    for (int tick = 0; tick < 1'000; ++tick) {
      one.image.fail_next_pack(storage::Errc::disk_full);
      one.pass_ms(10);
    }
  };
  pass_without_room();
  ASSERT_THAT(one.notices, Contains(HasSubstr("was not built")));
  delete_topic(one, "large");
  pass_without_room();
  EXPECT_LT(one.store().packs()->bytes(), (2 * kBlockBody) - 100'000);
}

}  // namespace
}  // namespace weir::broker::test
