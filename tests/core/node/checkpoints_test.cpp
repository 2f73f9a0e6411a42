// FAULTS 27. Checkpoints of the state machine: when they are taken, what a failed save leaves, what a start makes of
// them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "tests/support/core/fakes.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

/// 0 = not known.
raft::Index first_needed(const Checkpoints& checkpoints, raft::Index index) {
  const StateNeeds* const needs = checkpoints.needs(index);
  return needs == nullptr ? raft::Index{} : needs->first_index;
}

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

raft::Entry config_entry() {
  return {.index = raft::Index{1},
          .term = raft::Term{1},
          .command = raft::Command::config,
          .checksum = 0,
          .data = wire::encode(config_of(kThree))};
}

class CheckpointTest : public testing::Test {
 protected:
  void publish(const std::string& id) {
    machine_.publish({{.events = {{.id = id, .body = "body of " + id}}}});
    const DecodedEntryPtr entry = decoded(machine_.log.back());
    checkpoints_.applied(machine_.state, machine_.digest, *entry, config_entry(), founding_);
  }
  /// Between two single events. The checkpoint of the second is being saved.
  void publish_many() {
    constexpr std::size_t kEvents = 1'000;
    publish("first");
    for (std::size_t first = 0; first < kMany; first += kEvents) {
      Request request;
      for (std::size_t id = first; id < first + kEvents; ++id) { request.events.push_back({.id = std::to_string(id)}); }
      machine_.publish({request});
    }
    disk_.finish_save();
    publish("last");
  }
  /// What a start would have: nullopt if there is no checkpoint, the error's text in `error_`.
  std::optional<Checkpoints::Loaded> load() {
    std::optional<Checkpoints::Loaded> result;
    error_.clear();
    Checkpoints next(disk_, {}, life_.life, {});
    next.load([&](std::expected<std::optional<Checkpoints::Loaded>, storage::Error> loaded) {
      if (loaded) {
        result = *std::move(loaded);
      } else {
        error_ = loaded.error().text;
      }
    });
    disk_.finish_all();
    return result;
  }
  /// Every id is known to it, with the place of its event.
  void expect_ids(const LocalState& state, const std::vector<std::string>& ids) {
    EXPECT_EQ(state.last_position().value, ids.size());
    for (std::size_t i = 0; i < ids.size(); ++i) {
      const auto known = test::find_id(state, machine_.log, {.topic = "t", .source = {}, .id = ids[i]});
      ASSERT_TRUE(known.has_value()) << ids[i];
      EXPECT_EQ(known->original.position.value, i + 1) << ids[i];
    }
  }

  /// Events before this offset go, without a checkpoint being taken.
  void remove_before(std::uint64_t offset) { machine_.apply(retain_entry({{"t", Offset{offset}}})); }

  static constexpr std::size_t kMany = 160'000;
  FakeDisk disk_;
  Applying machine_;
  raft::Bytes founding_ = config_entry().data;
  FakeLife life_;
  int saved_ = 0;
  std::string error_;
  Checkpoints checkpoints_{
      disk_, {.applied_bytes = 1, .delta_bytes = std::size_t{1} << 20U}, life_.life, {.saved = [this] { ++saved_; }}};
};

TEST_F(CheckpointTest, WithoutOneAStartBeginsWithNothing) {
  EXPECT_FALSE(load().has_value());
  EXPECT_EQ(error_, "");
}

TEST_F(CheckpointTest, AStartHasTheStateOfTheNewestAndTheDeltasOfAll) {
  for (const char* id : {"a", "b", "c"}) {
    publish(id);
    disk_.finish_save();
  }
  publish("d");  // applied and not saved
  EXPECT_EQ(saved_, 3);
  EXPECT_EQ(checkpoints_.newest(), raft::Index{3});
  const auto loaded = load();
  ASSERT_TRUE(loaded.has_value()) << error_;
  EXPECT_EQ(loaded->index, raft::Index{3});
  EXPECT_EQ(loaded->state.applied_index(), raft::Index{3});
  EXPECT_EQ(loaded->config, config_entry());
  EXPECT_EQ(loaded->founding_data, founding_);
  expect_ids(loaded->state, {"a", "b", "c"});
}

TEST_F(CheckpointTest, Fault056AStartFromItNeedsWhatRetentionTookSinceItWasTaken) {
  publish("a");
  const raft::Index first = machine_.state.first_index();
  publish("b");
  remove_before(2);
  ASSERT_GT(machine_.state.first_index(), first);
  disk_.finish_save();
  ASSERT_EQ(checkpoints_.newest(), raft::Index{1});
  EXPECT_EQ(first_needed(checkpoints_, raft::Index{1}), first) << "until the entry that took it is applied again";
}

TEST_F(CheckpointTest, OneIsUnderWayAtATime) {
  publish("a");
  publish("b");
  publish("c");
  EXPECT_THAT(disk_.saves, SizeIs(1));
  disk_.finish_save();
  EXPECT_THAT(disk_.saves, IsEmpty()) << "the next is taken with the next entry";
  publish("d");
  ASSERT_THAT(disk_.saves, SizeIs(1));
  disk_.finish_save();
  const auto loaded = load();
  ASSERT_TRUE(loaded.has_value()) << error_;
  expect_ids(loaded->state, {"a", "b", "c", "d"});
}

TEST_F(CheckpointTest, WhatAFailedSaveWasToAddTheNextOneBrings) {
  publish("a");
  disk_.finish_save();
  for (const char* id : {"b", "c"}) {
    publish(id);
    disk_.fail_save();
  }
  EXPECT_THAT(life_.notices, ElementsAre(HasSubstr("no room"), HasSubstr("no room")));
  EXPECT_EQ(checkpoints_.newest(), raft::Index{1});
  publish("d");
  disk_.finish_save();
  EXPECT_THAT(disk_.kept, SizeIs(2));
  const auto loaded = load();
  ASSERT_TRUE(loaded.has_value()) << error_;
  expect_ids(loaded->state, {"a", "b", "c", "d"});
}

TEST_F(CheckpointTest, OneThatIsCutAnywhereIsRefused) {
  publish("a");
  disk_.finish_save();
  const storage::Checkpoint whole = disk_.kept.front();
  for (std::size_t size = 0; size < whole.state.size(); ++size) {
    disk_.kept.front().state = whole.state.slice(0, size);
    EXPECT_FALSE(load().has_value());
    EXPECT_THAT(error_, HasSubstr("the checkpoint of entry 1")) << size;
  }
  disk_.kept.front() = whole;
  ASSERT_THAT(whole.delta, SizeIs(1));
  for (std::size_t size = 1; size < whole.delta.front().size(); ++size) {
    disk_.kept.front().delta.front() = whole.delta.front().slice(0, size);
    EXPECT_FALSE(load().has_value());
    EXPECT_THAT(error_, HasSubstr("the checkpoint of entry 1")) << size;
  }
}

// Growing, it would be copied again and again while heartbeats wait.
TEST_F(CheckpointTest, ManyEventsMakeSeveralDeltas) {
  publish_many();
  ASSERT_THAT(disk_.saves, SizeIs(1));
  const auto& parts = disk_.saves.front().checkpoint.delta;
  EXPECT_THAT(parts, SizeIs(3)) << "160,000 ids of 16 bytes";
  for (const raft::Bytes& part : parts) { EXPECT_LT(part.size(), (std::size_t{1} << 20U) + 100); }
  disk_.finish_save();
  const auto loaded = load();
  ASSERT_TRUE(loaded.has_value()) << error_;
  EXPECT_EQ(loaded->state.ids().index().size(), kMany + 2U);
  EXPECT_EQ(loaded->state.last_position(), machine_.state.last_position());
}

// A member that installs a snapshot must go on answering its leader.
TEST_F(CheckpointTest, ManyIdsAreLoadedInManyTurns) {
  publish_many();
  disk_.finish_save();
  Turns turns([] {});
  Checkpoints next(disk_, {}, life_.life,
                   {.saved = {}, .in_turns = [&](Turns::Step step) { turns.begin(std::move(step)); }});
  std::optional<Checkpoints::Loaded> result;
  next.load([&](auto loaded) { result = std::move(loaded).value(); });
  for (int turn = 0; turn < 100 && !result; ++turn) {
    disk_.finish_all();
    turns.go_on();
  }
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(turns.steps(), 7U) << "four deltas, the end of the first checkpoint, and two turns to fill the table";
  for (std::size_t id = 0; id < kMany; ++id) {
    ASSERT_TRUE(result->state.ids().index().may_contain(hash_of("t", {.source = {}, .id = std::to_string(id)}))) << id;
  }
}

TEST_F(CheckpointTest, OneThatNamesAnotherEntryThanItsStateIsRefused) {
  publish("a");
  publish("b");
  disk_.finish_save();
  disk_.kept.front().index = raft::Index{2};
  EXPECT_FALSE(load().has_value());
  EXPECT_THAT(error_, HasSubstr("the state as of entry 1"));
}

TEST_F(CheckpointTest, OneThatWasNotSavedCanBeTakenAgainWithoutANewEntry) {
  publish("a");
  disk_.fail_save();
  checkpoints_.hasten();
  checkpoints_.poll(machine_.state, machine_.digest, config_entry(), founding_);
  ASSERT_THAT(disk_.saves, SizeIs(1));
  disk_.finish_save();
  const auto loaded = load();
  ASSERT_TRUE(loaded.has_value()) << error_;
  expect_ids(loaded->state, {"a"});
  checkpoints_.hasten();
  checkpoints_.poll(machine_.state, machine_.digest, config_entry(), founding_);
  EXPECT_THAT(disk_.saves, IsEmpty()) << "nothing was applied since";
}

TEST_F(CheckpointTest, AnInstallWaitsForTheSaveUnderWay) {
  publish("a");
  bool ran = false;
  checkpoints_.when_idle([&] { ran = true; });
  EXPECT_FALSE(ran);
  disk_.finish_save();
  EXPECT_TRUE(ran);
  ran = false;
  checkpoints_.when_idle([&] { ran = true; });
  EXPECT_TRUE(ran) << "nothing is under way";
}

TEST_F(CheckpointTest, NothingIsTakenWhileASnapshotTakesThePlaceOfAll) {
  publish("a");
  disk_.finish_save();
  checkpoints_.reset();
  publish("b");
  EXPECT_THAT(disk_.saves, IsEmpty());
  bool ran = false;
  checkpoints_.when_idle([&] { ran = true; });
  checkpoints_.load([](const auto&) {});
  EXPECT_FALSE(ran) << "another install would take away what is being read";
  disk_.finish_all();
  EXPECT_TRUE(ran);
}

/// A topic whose ids outlive their events.
class ForeverCheckpoints : public CheckpointTest {
 protected:
  ForeverCheckpoints() {
    machine_.change(wire::TopicChange{
        .topic = "t",
        .action = wire::TopicAction::put,
        .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {wire::Setting::Kind::forever, 0}}});
  }
  void publish_and_save(const std::string& id) {
    publish(id);
    disk_.finish_save();
  }
  void tick() { checkpoints_.poll(machine_.state, machine_.digest, config_entry(), founding_); }
  /// The log loses what a start from the newest checkpoint does not ask for, and the disk the checkpoints before that.
  void drop() {
    const raft::Index needed = first_needed(checkpoints_, disk_.kept.back().index);
    std::erase_if(disk_.kept, [needed](const storage::Checkpoint& checkpoint) { return checkpoint.index < needed; });
  }
  /// A start from what is kept knows so many ids, with the places of their events.
  void expect_known(std::uint64_t count) {
    const auto loaded = load();
    ASSERT_TRUE(loaded.has_value()) << error_;
    EXPECT_EQ(loaded->state.ids().forever().size(), count);
    EXPECT_EQ(loaded->state.ids().forever().digest(), machine_.state.ids().forever().digest());
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto known = test::find_id(loaded->state, {}, {.topic = "t", .source = {}, .id = std::to_string(i)});
      ASSERT_TRUE(known.has_value()) << i;
      EXPECT_EQ(known->original.position.value, i + 1);
    }
  }
};

TEST_F(ForeverCheckpoints, Fault062KeepTheDeltaOfAnIdUntilANewerOneHasIt) {
  publish_and_save("0");
  publish_and_save("1");
  remove_before(2);
  publish_and_save("2");
  const raft::Index first = machine_.state.first_index();
  const raft::Index newest = checkpoints_.newest();
  ASSERT_GT(first, disk_.kept.front().index);
  EXPECT_LE(first_needed(checkpoints_, newest), disk_.kept.front().index) << "nothing may go yet";
  drop();
  EXPECT_THAT(disk_.kept, SizeIs(3));
  tick();
  EXPECT_THAT(disk_.saves, IsEmpty()) << "nothing was applied since the last";
  publish_and_save("3");
  EXPECT_GE(first_needed(checkpoints_, checkpoints_.newest()), newest) << "it has them all";
  drop();
  EXPECT_THAT(disk_.kept, SizeIs(2));
  expect_known(4);
}

TEST_F(ForeverCheckpoints, OneIsTakenWithoutANewEntryWhenAllIdsHaveBeenPutIntoItsDelta) {
  publish_and_save("0");
  remove_before(1);
  publish("1");
  publish("2");  // while the one of "1" is being saved
  disk_.finish_save();
  ASSERT_THAT(disk_.saves, IsEmpty());
  tick();
  ASSERT_THAT(disk_.saves, SizeIs(1));
  disk_.finish_save();
  drop();
  EXPECT_GT(disk_.kept.front().index, raft::Index{2});
  expect_known(3);
  tick();
  EXPECT_THAT(disk_.saves, IsEmpty()) << "once";
}

TEST_F(ForeverCheckpoints, WhatASaveThatFailedHadIsNotLost) {
  publish_and_save("0");
  remove_before(1);
  publish_and_save("1");
  tick();  // into what the next one has
  publish("2");
  disk_.fail_save();
  EXPECT_LE(first_needed(checkpoints_, checkpoints_.newest()), disk_.kept.front().index)
      << "the one that was to have them did not come to be";
  publish("3");
  disk_.finish_save();
  EXPECT_GT(first_needed(checkpoints_, checkpoints_.newest()), disk_.kept.front().index);
  drop();
  expect_known(4);
}

TEST_F(ForeverCheckpoints, OneThatIsTakenAgainKeepsWhatWasPutIntoItsDeltaMeanwhile) {
  publish_and_save("0");
  remove_before(1);
  publish("1");
  tick();  // while it is being saved
  disk_.fail_save();
  tick();
  ASSERT_THAT(disk_.saves, SizeIs(1)) << "of the same entry";
  disk_.finish_save();
  remove_before(2);
  publish_and_save("2");
  drop();
  expect_known(3);
}

TEST_F(ForeverCheckpoints, AStartDoesNotKnowWhichDeltasHaveThem) {
  publish_and_save("0");
  publish_and_save("1");
  remove_before(2);
  publish_and_save("2");
  Checkpoints next(disk_, {.applied_bytes = 1, .delta_bytes = 1}, life_.life, {.saved = [] {}});
  std::optional<Checkpoints::Loaded> loaded;
  next.load([&loaded](auto result) { loaded = *std::move(result); });
  disk_.finish_all();
  ASSERT_TRUE(loaded.has_value());
  EXPECT_EQ(first_needed(next, loaded->index), disk_.kept.front().index) << "any of them may";
}

TEST_F(ForeverCheckpoints, ThatAreEmptyHoldNothingBack) {
  publish_and_save("");
  remove_before(1);
  publish_and_save("");
  EXPECT_EQ(first_needed(checkpoints_, checkpoints_.newest()), machine_.state.first_index());
  tick();
  EXPECT_THAT(disk_.saves, IsEmpty());
}

TEST(ForeverCheckpointLimits, ManyIdsArePutIntoSeveralDeltasInSteps) {
  constexpr std::uint64_t kIds = 20'000;
  constexpr std::size_t kDeltaBytes = std::size_t{512} << 10U;
  FakeDisk disk;
  Applying machine;
  FakeLife life;
  Checkpoints checkpoints(disk, {.applied_bytes = std::size_t{64} << 10U, .delta_bytes = kDeltaBytes}, life.life,
                          {.saved = [] {}});
  const auto saved = [&] {
    checkpoints.applied(machine.state, machine.digest, *decoded(machine.log.back()), config_entry(),
                        config_entry().data);
    while (!disk.saves.empty()) { disk.finish_save(); }
  };
  machine.change(wire::TopicChange{
      .topic = "t",
      .action = wire::TopicAction::put,
      .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {wire::Setting::Kind::forever, 0}}});
  Request request;
  for (std::uint64_t i = 0; i < kIds; ++i) {
    request.events.push_back({.id = std::to_string(i), .body = std::string(100, 'x')});
  }
  machine.publish({request});
  saved();
  machine.apply(retain_entry({{"t", Offset{kIds}}}));
  saved();
  std::size_t rounds = 0;
  while (first_needed(checkpoints, disk.kept.back().index) == raft::Index{} && rounds++ < 100) {
    checkpoints.poll(machine.state, machine.digest, config_entry(), config_entry().data);
    machine.apply(retain_entry({{"t", Offset{kIds}}}));  // with each the log needs less
    saved();
  }
  EXPECT_GT(rounds, 5U);
  EXPECT_LT(rounds, 100U);
  ASSERT_GT(disk.kept.size(), 2U);
  for (auto again = disk.kept.begin() + 1; again != disk.kept.end(); ++again) {
    EXPECT_LT(again->delta.size(), 2 * kDeltaBytes);
  }
  const raft::Index needed = first_needed(checkpoints, disk.kept.back().index);
  ASSERT_GT(needed, disk.kept.front().index);
  std::erase_if(disk.kept, [needed](const storage::Checkpoint& checkpoint) { return checkpoint.index < needed; });
  std::optional<Checkpoints::Loaded> loaded;
  Checkpoints next(disk, {}, life.life, {});
  next.load([&loaded](auto result) { loaded = *std::move(result); });
  disk.finish_all();
  ASSERT_TRUE(loaded.has_value());
  EXPECT_EQ(loaded->state.ids().forever().size(), kIds);
  EXPECT_EQ(loaded->state.ids().forever().digest(), machine.state.ids().forever().digest());
}

TEST(CheckpointLoading, ADeltaThatArrivesWhileIdsMoveWaitsForItsTurn) {
  FakeDisk disk;
  Applying machine;
  FakeLife life;
  Checkpoints checkpoints(disk, {.applied_bytes = 1}, life.life, {.saved = [] {}});
  for (const char* id : {"a", "b", "c"}) {
    machine.publish({{.events = {{.id = id}}}});
    checkpoints.applied(machine.state, machine.digest, *decoded(machine.log.back()), config_entry(),
                        config_entry().data);
    disk.finish_save();
  }
  std::optional<Checkpoints::Loaded> loaded;
  Checkpoints next(disk, {.ids_bytes = 1}, life.life, {});
  next.load([&loaded](auto result) { loaded = *std::move(result); });
  disk.finish_load();  // the small tables
  disk.finish_load();  // the delta of "a"
  ASSERT_THAT(disk.moves, SizeIs(1));
  ASSERT_THAT(disk.loads, SizeIs(1)) << "the next delta is read meanwhile";
  disk.finish_load();
  EXPECT_THAT(disk.loads, IsEmpty()) << "no more than one";
  disk.finish_all();
  ASSERT_TRUE(loaded.has_value());
  EXPECT_EQ(loaded->state.last_position(), Position{3});
  EXPECT_EQ(loaded->state.ids().index().size_with_runs(), 3U);
  EXPECT_EQ(loaded->state.ids().runs().size(), 2U) << "the last delta leaves no time for a run";
}

TEST(CheckpointLimits, AQuietSecondIsReasonEnoughForAQuarterOfTheBytes) {
  constexpr int kTicksOfASecond = 100;
  FakeDisk disk;
  Applying machine;
  FakeLife life;
  Checkpoints checkpoints(disk, {.applied_bytes = 40'000}, life.life, {.saved = [] {}});
  const auto publish = [&](std::size_t bytes) {
    machine.publish({{.events = {{.id = "", .body = std::string(bytes, 'x')}}}});
    checkpoints.applied(machine.state, machine.digest, *decoded(machine.log.back()), config_entry(),
                        config_entry().data);
  };
  const auto second = [&] {
    for (int tick = 0; tick < kTicksOfASecond; ++tick) {
      checkpoints.poll(machine.state, machine.digest, config_entry(), config_entry().data);
    }
  };
  publish(5'000);
  second();
  second();
  EXPECT_THAT(disk.saves, IsEmpty()) << "a start applies so little again in no time";
  publish(6'000);
  second();
  EXPECT_THAT(disk.saves, IsEmpty()) << "it was not quiet";
  disk.room = storage::DiskSpace::nearly_full;
  second();
  EXPECT_THAT(disk.saves, IsEmpty()) << "it would take the space that is reserved for freeing space";
  disk.room = storage::DiskSpace::enough;
  second();
  ASSERT_THAT(disk.saves, SizeIs(1));
  disk.finish_save();
  second();
  second();
  EXPECT_THAT(disk.saves, IsEmpty()) << "once";
}

TEST(CheckpointLimits, AnEarlyOneIsNotWorthItIfItsStateTakesMoreThanWhatWasApplied) {
  FakeDisk disk;
  Applying machine;
  FakeLife life;
  Checkpoints checkpoints(disk, {.applied_bytes = 4'000}, life.life, {.saved = [] {}});
  const auto publish = [&](const std::string& topic, std::size_t bytes) {
    machine.publish({{.events = {{.topic = topic, .id = "", .body = std::string(bytes, 'x')}}}});
    checkpoints.applied(machine.state, machine.digest, *decoded(machine.log.back()), config_entry(),
                        config_entry().data);
  };
  const auto three_seconds = [&] {
    for (int tick = 0; tick < 300; ++tick) {
      checkpoints.poll(machine.state, machine.digest, config_entry(), config_entry().data);
    }
  };
  for (int topic = 0; topic < 1'000; ++topic) { publish("topic-" + std::to_string(topic), 1); }
  disk.finish_save();
  publish("t", 4'000);
  ASSERT_THAT(disk.saves, SizeIs(1)) << "as many bytes as are usual";
  disk.finish_save();
  ASSERT_GT(disk.kept.back().state.size(), 3'000U);
  publish("t", 2'000);
  three_seconds();
  EXPECT_THAT(disk.saves, IsEmpty());
}

TEST(CheckpointLimits, ADeltaThatHasGrownIsReasonEnough) {
  FakeDisk disk;
  Applying machine;
  FakeLife life;
  Checkpoints checkpoints(disk, {.applied_bytes = std::size_t{1} << 30U, .delta_bytes = 1}, life.life, {});
  machine.publish({{.events = {{.id = "a"}}}});
  checkpoints.applied(machine.state, machine.digest, *decoded(machine.log.back()), config_entry(), config_entry().data);
  EXPECT_THAT(disk.saves, SizeIs(1));
}

}  // namespace
}  // namespace weir::broker::test
