// The life of packs on one node: when they are cut, merged and dropped, what they hold, and what they free.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/history/checkpoints/log_trimming.hpp"
#include "tests/support/core/packed_node.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

wire::TopicChange with_window(const std::string& topic, std::uint64_t window_ms) {
  wire::TopicChange change{.topic = topic, .action = wire::TopicAction::put, .settings = {}};
  change.settings.dedup_ms = {.kind = wire::Setting::Kind::value, .value = window_ms};
  return change;
}

wire::TopicChange removal_of(const std::string& topic) {
  return {.topic = topic, .action = wire::TopicAction::remove, .settings = {}};
}

Request with_ids(const std::string& topic, int first, int count, const std::string& body = "body") {
  Request request;
  for (int i = first; i < first + count; ++i) {
    request.events.push_back({.topic = topic, .id = std::to_string(i), .body = body});
  }
  return request;
}

std::uint64_t packed_keys(const PackedNode& one) {
  std::uint64_t keys = 0;
  for (const auto& run : one.shelf().runs) { keys += run->size(); }
  return keys;
}

void make_tiny_packs(NodeConfig& config) {
  config.packs.pack_bytes = 1;
  config.packs.merges = false;
}

TEST(Packs, AnIdleNodePacksItsEventsAndThenComesToRest) {
  PackedNode one;
  one.publish(with_ids("t", 0, 3));
  const auto before = one.read({"t"});
  one.pass_ms(900);
  EXPECT_THAT(one.state().packs().rows(), IsEmpty());
  one.pass_ms(10'000);
  ASSERT_THAT(one.shelf().packs, SizeIs(1));
  EXPECT_EQ(one.state().events().row_count(), 0U);
  EXPECT_EQ(one.state().ids().index().size(), 0U);
  EXPECT_GT(one.store().first_index(), one.shelf().last_index);
  EXPECT_EQ(one.read({"t"}), before);
  const std::uint64_t writes = one.image.writes_done();
  one.pass_ms(60'000);
  EXPECT_EQ(one.image.writes_done(), writes);
}

TEST(Packs, EveryFieldOfAnEventComesBack) {
  PackedNode one;
  wire::PublishBuilder builder;
  builder.add({.topic = "t",
               .id = "i",
               .source = std::string_view("s\0", 2),
               .key = "k",
               .content_type = "text/plain",
               .headers = {{.name = "a", .value = "1"}, {.name = "a", .value = ""}},
               .body = std::string_view("\0\xff", 2)});
  builder.add({.topic = "t", .id = "j", .source = "s"});
  const auto request = to_write_request(builder.finish().value()).value();
  one.write(request);
  const auto before = one.read({"t"});
  one.pack_all();
  one.restart();
  EXPECT_EQ(one.read({"t"}), before);
  EXPECT_EQ(text_of(one.write(request)), "0@1d 1@2d");
}

TEST(Packs, TheContentIsThatOfTheCutHoweverLateItIsBuilt) {
  const auto facts = [](bool is_late) {
    PackedNode one;
    one.write(with_window("a", 60'000));
    one.publish(with_ids("a", 0, 5));
    one.publish(with_ids("b", 0, 5));
    for (int i = 0; i < 1'000 && one.state().packs().rows().empty(); ++i) { one.pass_ms(10); }
    one.builds = !is_late;
    one.pass_ms(100);
    EXPECT_EQ(one.shelf().packs.empty(), is_late);
    one.write(with_window("a", 1));
    one.write(removal_of("b"));
    if (is_late) {
      one.pass_ms(100);
      one.restart();
    }
    one.builds = true;
    for (int i = 0; i < 100 && one.shelf().packs.empty(); ++i) { one.pass_ms(10); }
    return one.shelf().packs[0].facts;
  };
  EXPECT_EQ(facts(true), facts(false));
  EXPECT_EQ(facts(true).ids, 10U);
}

TEST(Packs, ALongerWindowBringsNoIdBack) {
  PackedNode one([](NodeConfig& config) { config.packs.after_ms = UINT64_MAX; });
  one.write(with_window("t", 1'000));
  one.publish(with_ids("t", 0, 1));
  one.pass_ms(600);
  one.publish(with_ids("t", 1, 1));
  one.pass_ms(600);
  one.write(with_window("t", 60'000));
  one.restart();
  EXPECT_EQ(one.publish(with_ids("t", 0, 2)), "2@3 1@2d");
}

TEST(Packs, IdsThatLeaveTheirWindowTakeNoMemory) {
  PackedNode one;
  one.write(with_window("t", 30'000));
  one.publish(with_ids("t", 0, 2'000));
  one.pack_all();
  EXPECT_EQ(packed_keys(one), 2'001U) << "and one for the topic";
  one.pass_ms(30'000);
  one.publish({.events = {{.topic = "t"}}});  // log time moves with the log
  one.pass_ms(10'000);
  EXPECT_LE(packed_keys(one), 2U);
  EXPECT_THAT(one.read({"t"}), SizeIs(2'001));
}

TEST(Packs, TheirNumberDoesNotGrowWithTime) {
  PackedNode one;
  for (int i = 0; i < 200; ++i) {
    one.publish(with_ids("t", i, 1));
    one.pass_ms(2'000);
  }
  one.pass_ms(10'000);
  EXPECT_LE(one.shelf().packs.size(), 12U);
  EXPECT_THAT(one.read({"t"}), SizeIs(200));
  EXPECT_EQ(one.publish(with_ids("t", 7, 1)), "7@8d");
}

TEST(Packs, WhatIsRemovedLeavesTheStore) {
  PackedNode one;
  one.publish(with_ids("kept", 0, 1));
  one.publish(with_ids("gone", 0, 100));
  one.pack_all();
  one.write(removal_of("gone"));
  one.pass_ms(10'000);
  ASSERT_THAT(one.shelf().packs, SizeIs(1));
  EXPECT_EQ(one.shelf().packs[0].facts.events, 1U);
  EXPECT_THAT(one.store().packs()->files(), SizeIs(1));
  one.write(removal_of("kept"));
  one.pass_ms(10'000);
  EXPECT_THAT(one.state().packs().rows(), IsEmpty());
  EXPECT_THAT(one.store().packs()->files(), IsEmpty());
  EXPECT_EQ(one.state().removed_to(), one.state().last_position());
}

TEST(Packs, ClaimsEndWithTheAgeOfTheBroker) {
  PackedNode one([](NodeConfig& config) { config.retention.age_ms = 20'000; });
  const wire::IdClaim claim{.topic = "t", .source = {}, .id = "c"};
  one.write(claim);
  one.pack_all();
  EXPECT_THAT(one.find_id(claim), HasSubstr("claimed_before"));
  one.clock.pass_ms(kRetainedWindowMsMin);
  one.pass_ms(25'000);
  EXPECT_EQ(one.find_id(claim), "unknown");
  EXPECT_THAT(one.state().packs().rows(), IsEmpty());
}

TEST(Packs, ARareTopicIsReadWithoutThePacksThatLackIt) {
  PackedNode one(make_tiny_packs);
  one.publish(with_ids("rare", 0, 1));
  for (int i = 0; i < 150; ++i) { one.publish(with_ids("busy", i, 1)); }
  one.publish(with_ids("rare", 1, 1));
  one.pack_all();
  ASSERT_THAT(one.shelf().packs, SizeIs(152));
  one.pack_reads = 0;
  EXPECT_THAT(one.read({"rare"}), SizeIs(2));
  EXPECT_EQ(one.pack_reads, 1U);
}

TEST(Packs, ManyOfThemAreSavedInStepsAsTheyWereAtTheBeginning) {
  PackedNode one(make_tiny_packs);
  for (int i = 0; i < 100; ++i) { one.publish(with_ids("t", i, 1)); }
  one.pack_all();
  const auto begin_saving = [&one] {
    return std::array{one.state().packs().begin_saving(), one.state().built().begin_saving()};
  };
  ImageWriter whole;
  std::size_t all_looks = SIZE_MAX;
  for (RowSaving& saving : begin_saving()) { ASSERT_TRUE(saving.go_on(all_looks, whole)); }

  auto [table, shelf] = begin_saving();
  EXPECT_EQ(table.bytes() + shelf.bytes(), whole.content().size());
  one.write(removal_of("t"));
  ImageWriter image;
  int steps = 1;
  for (std::size_t looks = 10; !table.go_on(looks, image) || !shelf.go_on(looks, image); looks = 10, ++steps) {
    one.pass_ms(1'000);
  }
  EXPECT_THAT(one.shelf().packs, IsEmpty());
  EXPECT_EQ(steps, 21);
  EXPECT_TRUE(image.content() == whole.content());
}

TEST(Packs, CheckpointsHoldNoRunThatWasMergedAway) {
  PackedNode one(make_tiny_packs);
  one.image.set_entries_in_use(1'000);  // one log file, so that all checkpoints stay
  std::vector<std::weak_ptr<const storage::IdRun>> runs;
  for (int i = 0; i < 20; ++i) {
    one.publish(with_ids("t", i, 1));
    one.pack_all();
    runs.push_back(one.shelf().runs.back());
  }
  ASSERT_GE(one.store().checkpoints().size(), 20U);
  EXPECT_LE(std::ranges::count(runs, false, &std::weak_ptr<const storage::IdRun>::expired), 3);
}

TEST(Packs, TheyAreDroppedAFewAtATime) {
  PackedNode one(make_tiny_packs);
  for (int i = 0; i < 700; ++i) { one.publish(with_ids(i < 650 || i % 3 == 0 ? "goes" : "stays", i, 1, "b")); }
  one.pack_all();
  one.write(removal_of("goes"));
  for (int tick = 0; tick < 1'000; ++tick) {
    const std::size_t before = one.shelf().packs.size();
    one.pass_ms(10);
    ASSERT_LE(before - one.shelf().packs.size(), 512U);
  }
  ASSERT_EQ(one.shelf().packs.size(), 33U);
  EXPECT_EQ(one.shelf().packs.events(), 33U);
  EXPECT_EQ(one.store().packs()->files().size(), 33U);
}

TEST(Packs, TheFilesThatAShelfLacksAreFoundUpToWhatItHasBuilt) {
  PackedNode one(make_tiny_packs);
  for (int i = 0; i < 40; ++i) { one.publish(with_ids("t", i, 1)); }
  one.pack_all();
  const BuiltPacks& all = one.shelf().packs;
  const auto fewer = std::make_shared<Shelf>(one.shelf());
  for (const std::size_t place : {0U, 1U, 17U, 30U, 39U}) {
    fewer->packs.remove(all[place].row.first_index, all[place].row.last_index);
  }
  const auto store = one.store().packs();
  EXPECT_THAT(packs_beyond(*store, one.state().needs()), IsEmpty());
  EXPECT_THAT(packs_beyond(*store, {.first_index = {}, .shelf = fewer, .built_to = all[30].row.number}),
              testing::ElementsAre(all[0].file, all[1].file, all[17].file, all[30].file));
}

TEST(Packs, AFullDiskIsEmptiedAlthoughAPackThatWasOrderedHasNoRoom) {
  PackedNode one;
  std::string noise;
  for (std::uint64_t i = 0; i < 20'000; ++i) { noise += digest_text(wire::id_hash({}, {}, std::to_string(i)).low); }
  one.publish(with_ids("kept", 0, 1));
  one.publish(with_ids("large", 0, 1, noise));
  one.image.set_space(storage::DiskSpace::nearly_full);
  one.pass_ms(10'000);
  EXPECT_THAT(one.notices, Contains(HasSubstr("was not built, it is tried again: the disk has no room")));
  EXPECT_THAT(one.shelf().packs, IsEmpty());
  one.write(removal_of("large"));
  one.pass_ms(30'000);
  ASSERT_THAT(one.shelf().packs, SizeIs(1));
  EXPECT_EQ(one.shelf().packs[0].facts.events, 1U);
  EXPECT_GT(one.store().first_index(), one.shelf().last_index);
}

TEST(Packs, EntriesThatDoNotFitChangeNothing) {
  Applying log;
  const auto pack = [&log](wire::PackAction action, std::uint64_t first, std::uint64_t last) {
    const raft::Bytes data = wire::encode(
        wire::PackEntry{.time_ms = 1'000, .action = action, .first = raft::Index{first}, .last = raft::Index{last}});
    log.apply({.index = {},
               .term = raft::Term{1},
               .command = raft::Command::pack,
               .checksum = wire::entry_checksum(raft::Command::pack, data.view()),
               .data = data});
    return log.state.packs().rows().size();
  };
  log.publish({with_ids("t", 0, 2)});
  EXPECT_EQ(pack(wire::PackAction::cut, 0, 1), 0U) << "below the level";
  log.apply(level_entry(wire::Level::packs));
  EXPECT_EQ(pack(wire::PackAction::cut, 0, 99), 0U) << "beyond itself";
  EXPECT_EQ(pack(wire::PackAction::cut, 0, 2), 1U);
  EXPECT_EQ(pack(wire::PackAction::cut, 0, 2), 1U) << "twice";
  EXPECT_EQ(pack(wire::PackAction::cut, 0, 4), 2U);
  EXPECT_EQ(pack(wire::PackAction::merge, 2, 4), 2U) << "within a pack";
  EXPECT_EQ(pack(wire::PackAction::drop, 1, 3), 2U) << "within a pack";
  EXPECT_EQ(pack(wire::PackAction::merge, 1, 4), 1U);
  log.apply(retain_entry({{.topic = "t", .first_offset = Offset{2}}}));
  log.apply(retain_entry(
      {{.topic = "t", .first_offset = Offset{2}, .from = Offset{1}, .removed_to = Position{2}, .bytes = 4}}));
  EXPECT_EQ(log.state.topics().kept_event_count(), 2U) << "one says nothing of what goes, the other begins elsewhere";
}

}  // namespace
}  // namespace weir::broker::test
