// A reader or a group gets a gap exactly when it has missed something (docs/design/reading.md#gaps).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/state/query/loss_search.hpp"
#include "raft/random.hpp"
#include "tests/support/core/packed_node.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

[[nodiscard]] wire::TopicChange deletion_of(const std::string& topic) {
  return {.topic = topic, .action = wire::TopicAction::remove, .settings = {}};
}

[[nodiscard]] wire::TopicChange compaction_of(const std::string& topic) {
  wire::TopicChange change{.topic = topic, .action = wire::TopicAction::put, .settings = {}};
  change.settings.compact = true;
  return change;
}

/// Readers of all topics below `s`, on one node.
class GapsOfReaders : public testing::Test {
 protected:
  void store(const std::vector<std::string>& topics) {
    for (const std::string& topic : topics) { one.publish({.events = {{.topic = topic}}}); }
  }
  /// An empty value deletes the key.
  void put(const std::string& topic, const std::string& key, const std::string& value) {
    wire::PublishBuilder builder;
    builder.add({.topic = topic, .key = key, .content_type = value.empty() ? wire::kTombstoneType : "", .body = value});
    one.write(to_write_request(builder.finish().value()).value());
  }
  void compact(const std::string& topic) { one.write(compaction_of(topic)); }
  void let_tombstones_go() {
    one.pack_all();
    one.pass_ms(kTombstonesMs * 8);
  }

  std::expected<ReadStart, StartError> try_start(const From& from) {
    std::optional<std::expected<ReadStart, StartError>> start;
    one.node->start_read(selector, from, [&start](auto found) { start = std::move(found); });
    one.settle();
    return start.value();
  }
  ReadState begin(const From& from = FromEarliest{}) { return try_start(from).value().state; }
  FromCursor cursor_of(const ReadState& state) {
    return {.epoch = one.node->status().epoch,
            .position = state.after,
            .known_losses = state.known_losses,
            .baseline = state.baseline};
  }
  /// The positions of the next events, or "gap 1-3". The reader moves on.
  std::string page(ReadState& state, std::size_t events_max = 100) {
    std::optional<ReadBatch> batch;
    one.node->read(selector, state, {.events_max = events_max}, [&batch](auto read) { batch = read.value(); });
    one.pass_ms(10);
    const ReadBatch& got = batch.value();
    state = got.next;
    if (got.removed) {
      return "gap " + std::to_string(got.removed->from.value) + "-" + std::to_string(got.removed->to.value);
    }
    std::string text;
    for (const ReadEvent& event : got.events) {
      text += (text.empty() ? "" : " ") + std::to_string(event.position.value);
    }
    return text;
  }

  static constexpr std::uint64_t kTombstonesMs = 10'000;
  Selector selector = selector_of({"s/**"});
  PackedNode one{[](NodeConfig& config) {
    config.packs.after_ms = 5'000;
    config.packs.tombstones_ms = kTombstonesMs;
  }};
};

TEST_F(GapsOfReaders, ALaterLossIsToldThoughAnEarlierOneReachesFurther) {
  store({"s/a", "s/a", "s/late", "s/early", "s/a"});
  one.write(deletion_of("s/early"));
  ReadState reader = begin();
  EXPECT_EQ(page(reader, 1), "1");
  one.write(deletion_of("s/late"));
  ReadState resumed = begin(cursor_of(reader));
  for (ReadState* const each : {&reader, &resumed}) {
    EXPECT_EQ(page(*each), "gap 2-3");
    *each = begin(cursor_of(*each));
    EXPECT_EQ(page(*each), "2 5") << "once, and not for the earlier one";
  }
}

TEST_F(GapsOfReaders, ALossAmongThoseThatWereToldIsToldToo) {
  store({"s/second", "s/first", "s/a"});
  ReadState reader = begin();
  one.write(deletion_of("s/first"));
  EXPECT_EQ(page(reader), "gap 1-2");
  one.write(deletion_of("s/second"));
  EXPECT_EQ(page(reader), "gap 1-1");
  EXPECT_EQ(page(reader), "3");
}

TEST_F(GapsOfReaders, NoPageGetsAGapForWhatWasGoneBeforeTheFirst) {
  store({"s/a", "s/a", "s/a", "s/x", "s/y", "other", "s/a"});
  one.write(deletion_of("s/x"));
  one.write(deletion_of("s/y"));
  ReadState reader = begin();
  EXPECT_EQ(page(reader, 1), "1");
  one.write(deletion_of("other"));
  for (const char* const position : {"2", "3", "7"}) {
    one.restart();
    reader = begin(cursor_of(reader));
    EXPECT_EQ(page(reader, 1), position);
  }
}

TEST_F(GapsOfReaders, WhatWasReadBeforeItWentIsNoLoss) {
  store({"s/read", "s/a", "s/early"});
  one.write(deletion_of("s/early"));
  ReadState reader = begin();
  EXPECT_EQ(page(reader, 1), "1");
  one.write(deletion_of("s/read"));
  EXPECT_EQ(page(reader), "2");
}

TEST_F(GapsOfReaders, ACursorWithoutADateHidesNoLoss) {
  store({"s/a", "s/late", "s/early"});
  one.write(deletion_of("s/early"));
  one.write(deletion_of("s/late"));
  for (const wire::KnownLosses known : {wire::KnownLosses{}, wire::KnownLosses{.to = Position{3}}}) {
    ReadState reader = begin(cursor_of({.known_losses = known}));
    EXPECT_EQ(page(reader), "gap 1-3");
    EXPECT_EQ(page(reader), "1");
  }
}

TEST_F(GapsOfReaders, OneTopicsNextGapBeginsWhereItsLastOneEnded) {
  selector = selector_of({"s/a"});
  store({"s/a", "s/a"});
  one.write(deletion_of("s/a"));
  store({"s/a"});
  ReadState reader = begin();
  one.write(deletion_of("s/a"));
  EXPECT_EQ(page(reader), "gap 3-3");
}

TEST_F(GapsOfReaders, ANodeServesNoCursorThatKnowsOfALossWhichItHasYetToApply) {
  store({"s/a", "s/b"});
  const wire::KnownLosses later{.to = Position{2}, .as_of = one.state().applied_index().next()};
  EXPECT_EQ(try_start(cursor_of({.known_losses = later})).error(), StartError::beyond_log);
}

TEST_F(GapsOfReaders, ATombstoneIsMissedThoughAnEarlierLossReachesFurther) {
  compact("s/keys");
  put("s/keys", "k", "value");
  put("s/keys", "k", "");
  store({"s/early"});
  one.write(deletion_of("s/early"));
  ReadState reader = begin();
  EXPECT_EQ(page(reader, 1), "1");
  let_tombstones_go();
  EXPECT_EQ(page(reader), "gap 2-2");
}

TEST_F(GapsOfReaders, ABaselineSaysNothingOfATopicThatWasCompactedLater) {
  put("s/later", "k", "value");
  put("s/later", "k", "");
  compact("s/keys");
  put("s/keys", "k", "value");
  put("s/keys", "k", "");
  let_tombstones_go();
  ReadState reader = begin();
  ASSERT_EQ(reader.baseline.position, Position{4});
  EXPECT_EQ(page(reader, 1), "1");
  compact("s/later");
  put("s/keys", "another", "value");
  let_tombstones_go();
  ReadState plain = begin(cursor_of({.after = reader.after, .baseline = reader.baseline}));
  EXPECT_EQ(page(plain), "gap 2-2");
  EXPECT_EQ(page(reader), "gap 2-2");
  ReadState fresh = begin();
  EXPECT_EQ(page(fresh), "5");
}

/// The rule on a state machine, at any feature level.
class GapsOfState : public testing::Test {
 protected:
  void store(const std::vector<std::string>& topics) {
    for (const std::string& topic : topics) { log.publish({{.events = {{.topic = topic}}}}); }
  }
  void raise(wire::Level level) { log.apply(level_entry(level)); }
  void order(const wire::PackEntry& change) {
    raft::Entry entry = noop_entry(0);
    entry.command = raft::Command::pack;
    entry.data = wire::encode(change);
    entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    log.apply(entry);
  }
  static void create_group(Applying& on, const std::string& name = "g") {
    on.change({.group = name, .action = wire::GroupAction::put, .patterns = {"s/**"}});
  }
  /// The highest position for which a gap is due; 0 = none is.
  std::uint64_t due(const Applying& on, const ReadState& reader, std::size_t step = kAllLooks) {
    LossSearch search(on.state, selector, reader);
    while (true) {
      std::size_t looks = step;
      if (const auto found = search.go_on(looks)) { return found->value; }
    }
  }
  std::uint64_t due_to_group(const Applying& on, const std::string& name = "g") {
    const Group& group = *on.state.groups().find(name);
    return due(on, {.after = group.committed(), .known_losses = group.known_losses});
  }
  /// Call it once.
  void restart_into(Applying& restarted) {
    ASSERT_TRUE(restarted.state.restore(log.state.save()));
    ASSERT_TRUE(restarted.state.add_delta(log.state.take_delta()));
    ASSERT_TRUE(restarted.state.finish_restore());
    restarted.digest = log.digest;
    restarted.log = log.log;
  }

  Selector selector = selector_of({"s/**"});
  Applying log;
};

TEST_F(GapsOfState, AGroupIsToldOfWhatWentAfterItBeganAlsoAfterARestart) {
  raise(wire::Level::dated_losses);
  store({"s/late", "s/x", "s/y"});
  log.change(deletion_of("s/x"));
  log.change(deletion_of("s/y"));
  create_group(log);
  Applying restarted;
  restart_into(restarted);
  for (Applying* const each : {&log, &restarted}) {
    EXPECT_EQ(due_to_group(*each), 0U);
    each->change(deletion_of("s/late"));
    EXPECT_EQ(due_to_group(*each), 1U);
    create_group(*each, "newer");
    EXPECT_EQ(due_to_group(*each, "newer"), 0U);
  }
  EXPECT_EQ(restarted.digest.value(), log.digest.value());
}

TEST_F(GapsOfState, AGroupThatIsMovedToACursorKnowsWhatTheCursorKnows) {
  raise(wire::Level::dated_losses);
  store({"s/a", "s/a", "s/early"});
  log.change(deletion_of("s/early"));
  create_group(log);
  wire::GroupChange seek{.group = "g", .start = wire::GroupStart::position, .to = Position{1}};
  log.change(seek);
  EXPECT_EQ(due_to_group(log), 3U);
  seek.known_losses = {.to = Position{3}, .as_of = log.state.topics().last_loss()};
  EXPECT_EQ(seek.level(), wire::Level::dated_losses);
  log.change(seek);
  EXPECT_EQ(due_to_group(log), 0U);
  seek.known_losses.as_of = seek.known_losses.as_of.next();
  EXPECT_EQ(outcome(log.change(seek)), "malformed(0)") << "it would hide the next loss";
}

TEST_F(GapsOfState, ATombstoneThatWentWithItsTopicIsNotLostAgainByAMergeThatWasPlannedBefore) {
  raise(wire::Level::dated_losses);
  log.change(compaction_of("s/keys"));
  store({"s/keys"});
  const raft::Index stored_at = log.state.applied_index();
  order({.action = wire::PackAction::cut, .last = stored_at});
  const raft::Index first = log.state.packs().rows().front().first_index;
  log.change(deletion_of("s/keys"));
  create_group(log);
  order({.action = wire::PackAction::merge,
         .first = first,
         .last = stored_at,
         .compaction = {.events = wire::PositionSet(std::vector{Position{1}}),
                        .tombstones = {{.topic = "s/keys", .position = Position{1}}}}});
  ASSERT_EQ(log.state.packs().rows().front().number, log.state.applied_index().value);
  EXPECT_EQ(due_to_group(log), 0U);
}

TEST_F(GapsOfState, MembersAgreeOnTheDatesOfEarlierLossesThoughOneHasRestartedWithoutThem) {
  raise(wire::Level::packs);
  store({"s/late", "s/early", "s/a"});
  log.change(compaction_of("s/a"));
  log.change(deletion_of("s/early"));
  create_group(log, "older");
  store({"s/a"});
  Applying restarted;
  restart_into(restarted);
  for (Applying* const each : {&log, &restarted}) {
    each->apply(level_entry(wire::Level::dated_losses));
    create_group(*each);
    EXPECT_EQ(due_to_group(*each), 0U);
    EXPECT_EQ(due_to_group(*each, "older"), 0U);
    each->change(deletion_of("s/late"));
    EXPECT_EQ(due_to_group(*each), 1U);
    EXPECT_EQ(due_to_group(*each, "older"), 1U);
  }
  EXPECT_EQ(restarted.digest.value(), log.digest.value());
  EXPECT_EQ(restarted.state.save(), log.state.save());
}

TEST_F(GapsOfState, ALossThatAnOlderGroupWasNotToldIsToldOnceTheLevelHasRisen) {
  raise(wire::Level::packs);
  store({"s/late", "s/early"});
  log.change(deletion_of("s/early"));
  create_group(log);
  EXPECT_EQ(log.state.groups().find("g")->known_losses, (wire::KnownLosses{.to = Position{2}}));
  log.change(deletion_of("s/late"));
  raise(wire::Level::dated_losses);
  EXPECT_EQ(due_to_group(log), 1U);
}

TEST_F(GapsOfState, BelowTheLevelAStreamIsToldAndTheCursorBehindItsGapGetsNoOther) {
  raise(wire::Level::packs);
  store({"s/late", "s/early"});
  log.change(deletion_of("s/early"));
  const ReadState stream{.known_losses = {.to = Position{2}, .as_of = log.state.topics().last_loss()}};
  EXPECT_EQ(due(log, stream), 0U);
  log.change(deletion_of("s/late"));
  EXPECT_EQ(due(log, stream), 1U);
  EXPECT_EQ(due(log, {.known_losses = {.to = Position{2}}}), 0U);
}

TEST_F(GapsOfState, TheSearchFindsWhatEachEventsFateSaysHoweverSmallItsSteps) {
  struct Stored {
    std::string topic;
    raft::Index removed_by = {};
  };
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed_or(56)));
  raft::Random random(seed_or(56));
  raise(wire::Level::dated_losses);
  std::vector<Stored> events;
  std::vector<ReadState> readers;
  for (int round = 0; round < 1'500; ++round) {
    const std::string topic = (random.between(0, 1) == 0 ? "s/" : "other/") + std::to_string(random.between(0, 199));
    if (random.between(0, 2) == 0) {
      log.change(deletion_of(topic));
      for (Stored& event : events) {
        if (event.topic == topic && event.removed_by == raft::Index{}) { event.removed_by = log.state.applied_index(); }
      }
    } else {
      store({topic});
      events.push_back({.topic = topic});
    }
    readers.push_back({.after = Position{random.between(0, static_cast<std::uint32_t>(events.size()))},
                       .known_losses = {.to = Position{due(log, {})}, .as_of = log.state.topics().last_loss()}});
    const std::size_t age = std::min<std::size_t>(readers.size() - 1, random.between(0, 40));
    const ReadState& reader = readers[readers.size() - 1 - age];
    std::uint64_t missed = 0;
    for (std::uint64_t before = reader.after.value; before < events.size(); ++before) {
      const Stored& event = events[before];
      if (selector.matches(event.topic) && event.removed_by > reader.known_losses.as_of) { missed = before + 1; }
    }
    ASSERT_EQ(due(log, reader, random.between(1, 100)), missed) << round;
  }
}

TEST_F(GapsOfState, APageCostsTheLossesSinceTheLastOneAndNotThoseBeforeTheFirst) {
  constexpr int kTopics = 2'000;
  raise(wire::Level::dated_losses);
  store({"s/late"});
  log.publish({to_topics_of_their_own(kTopics, "s/gone")});
  std::vector<wire::TopicChange> deletions;
  for (const auto& [name, topic] : log.state.topics().by_name()) {
    if (name != "s/late") { deletions.push_back(deletion_of(std::string(name))); }
  }
  for (const wire::TopicChange& deletion : deletions) { log.change(deletion); }
  const ReadState reader{.known_losses = {.to = log.state.last_position(), .as_of = log.state.topics().last_loss()}};
  log.change(deletion_of("s/late"));
  std::size_t looks = 2;
  EXPECT_EQ(LossSearch(log.state, selector, reader).go_on(looks), Position{1});
}

}  // namespace
}  // namespace weir::broker::test
