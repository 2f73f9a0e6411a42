// Compaction and reads by key on one node (docs/design/state.md#keys).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class Compaction : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;
  static constexpr std::uint64_t kTombstonesMs = 60'000;

  void SetUp() override { compact("t"); }
  void compact(const std::string& topic) {
    wire::TopicChange change{.topic = topic, .action = wire::TopicAction::put, .settings = {}};
    change.settings.compact = true;
    one.write(change);
  }
  /// An empty value deletes the key.
  std::string put(const std::string& key, const std::string& value, const std::string& id = "",
                  const std::string& topic = "t") {
    wire::PublishBuilder builder;
    builder.add({.topic = topic,
                 .id = id,
                 .key = key,
                 .content_type = value.empty() ? wire::kTombstoneType : "",
                 .body = value});
    return text_of(one.write(to_write_request(builder.finish().value()).value()));
  }
  void let_it_compact() {
    one.pack_all();
    one.pass_ms(20'000);
  }
  /// "offset key=value" for each event, and "gap".
  Lines read(const From& from = FromEarliest{}, const std::string& pattern = "t") {
    Lines lines = one.read({pattern}, from, {.events_max = 3});
    for (std::string& line : lines) {
      const auto key = line.find('|', line.find('|', line.find('|') + 1) + 1) + 1;
      const auto offset = line.find(' ') + 1;
      line = line.starts_with("gap")
                 ? "gap"
                 : line.substr(offset, line.find(' ', offset) - offset + 1) +
                       line.substr(key, line.find('|', key) - key) + "=" + line.substr(line.rfind('|') + 1);
    }
    return lines;
  }
  FromCursor after(std::uint64_t position, Baseline baseline = {}) {
    return {.epoch = one.node->status().epoch, .position = Position{position}, .baseline = baseline};
  }

  std::size_t key_bytes = 1U << 20U;
  PackedNode one{[this](NodeConfig& config) {
    config.packs.tombstones_ms = kTombstonesMs;
    config.packs.key_bytes = key_bytes;
  }};
};

TEST_F(Compaction, LeavesTheLatestEventOfEachKeyAndNoGap) {
  for (const char* value : {"1", "2", "3"}) {
    put("a", value);
    put("", value);
    put("a", value, "", "plain");
  }
  put("b", "1");
  const Lines latest{"4 a=3", "5 =3", "6 b=1"};
  EXPECT_EQ(read(FromState{}), latest) << "before anything is compacted";
  let_it_compact();
  for (int starts = 0; starts < 2; ++starts) {
    for (const From& from : {From(FromEarliest{}), From(FromState{}), From(FromOffset{Offset{1}}), From(after(1))}) {
      EXPECT_EQ(read(from), latest) << from.index();
    }
    EXPECT_EQ(read(FromLast{2}), (Lines{"5 =3", "6 b=1"}));
    EXPECT_THAT(read(FromEarliest{}, "plain"), testing::SizeIs(3));
    one.restart();
  }
  EXPECT_EQ(put("a", "4"), "7@11");
}

TEST_F(Compaction, ReplacesNoDeadLetterButATombstoneDeletesThem) {
  for (const char* const key : {"a", "a", "erased", "a"}) {
    wire::PublishBuilder builder;
    builder.add({.topic = "t", .key = key, .headers = {{kLetterGroup, "g"}}, .body = "letter"});
    one.write(to_write_request(builder.finish().value()).value());
  }
  for (int i = 0; i < 10; ++i) { put("b", "replaced"); }
  put("erased", "");
  let_it_compact();
  one.pass_ms(2 * kTombstonesMs);
  const Lines lines = one.read({"t"});
  const auto count = [&lines](const char* text) {
    return std::ranges::count_if(lines, [text](const std::string& line) { return line.contains(text); });
  };
  EXPECT_EQ(count("|a|"), 3);
  EXPECT_EQ(count("|b|"), 1);
  EXPECT_EQ(count("|erased|"), 0);
}

TEST_F(Compaction, ALateRetryBringsNoOldValueBack) {
  put("a", "old", "first");
  put("a", "new", "second");
  let_it_compact();
  one.restart();
  EXPECT_EQ(put("a", "old", "first"), "0@1d");
  EXPECT_EQ(put("a", "other", "first"), "id_reuse(0)");
  EXPECT_EQ(read(), Lines{"1 a=new"});
}

TEST_F(Compaction, OnlyWhoMissedATombstoneGetsAGap) {
  put("a", "1");
  put("b", "1");
  put("a", "");
  put("c", "1");
  let_it_compact();
  EXPECT_EQ(read(after(1)), (Lines{"1 b=1", "2 a=", "3 c=1"})) << "while it is kept";
  EXPECT_EQ(read(FromState{}), (Lines{"1 b=1", "3 c=1"}));
  one.pass_ms(2 * kTombstonesMs);
  for (int starts = 0; starts < 2; ++starts) {
    EXPECT_EQ(read(after(1)), (Lines{"gap", "1 b=1", "3 c=1"}));
    EXPECT_EQ(read(after(3)), Lines{"3 c=1"});
    EXPECT_EQ(read(), (Lines{"1 b=1", "3 c=1"}));
    EXPECT_EQ(read(after(2, {.position = Position{4}, .is_state = true})), Lines{"3 c=1"});
    EXPECT_EQ(read(after(1, {.position = Position{2}, .is_state = true})), (Lines{"gap", "1 b=1", "3 c=1"}))
        << "it has loaded a state that still had the key";
    one.restart();
  }
}

TEST_F(Compaction, ANodeThatLagsLowersTheBaselineOfACursor) {
  put("a", "1");
  put("a", "");
  std::optional<Baseline> baseline;
  one.node->start_read(selector_of({"t"}), after(0, {.position = Position{2}}),
                       [&baseline](const auto& start) { baseline = start.value().state.baseline; });
  one.pass_ms(10);
  EXPECT_EQ(baseline, Baseline{}) << "the reader gets the value here, so it needs the tombstone";
}

TEST_F(Compaction, ATopicWhoseKeysAreAllDeletedKeepsItsOffsets) {
  put("a", "1");
  put("a", "");
  let_it_compact();
  one.pass_ms(2 * kTombstonesMs);
  one.restart();
  EXPECT_EQ(read(), Lines{});
  EXPECT_EQ(put("a", "2"), "2@3");
  EXPECT_EQ(read(), Lines{"2 a=2"});
}

TEST_F(Compaction, EventsAreGoneFromTheirEntryOnHoweverLateThePackIsRewritten) {
  put("a", "1");
  put("a", "2");
  for (int i = 0; i < 10'000 && one.state().packs().replaced_to() == Position{}; ++i) {
    one.builds = true;
    one.pass_ms(10);
  }
  one.builds = false;
  one.restart();
  EXPECT_EQ(read(), Lines{"1 a=2"});
}

TEST_F(Compaction, KeysThatDoNotFitTakeSeveralPasses) {
  key_bytes = 2'000;
  one.restart();
  for (const char* value : {"1", "2"}) {
    for (int key = 0; key < 100; ++key) { put(std::to_string(key), value); }
  }
  let_it_compact();
  EXPECT_THAT(read(), testing::AllOf(testing::SizeIs(100), testing::Each(testing::EndsWith("=2"))));
}

TEST_F(Compaction, TheLastEventsOfAKeyAreFoundFarBack) {
  for (const char* value : {"1", "2", "3"}) {
    put("rare", value, "", "plain");
    one.publish({.events = std::vector<Event>(700, {.topic = "plain", .key = "busy"})});
  }
  EXPECT_EQ(read(FromKey{.key = "rare", .count = 2}, "plain").front(), "701 rare=2");
  EXPECT_EQ(read(FromKey{.key = "rare", .count = 9}, "plain").front(), "0 rare=1");
  EXPECT_EQ(read(FromKey{.key = "never"}, "plain"), Lines{});
}

TEST_F(Compaction, EveryReplayGivesTheTableThatWasWritten) {
  std::mt19937_64 random(seed_or(1));
  std::map<std::string, std::string> written;
  for (int round = 0; round < 40; ++round) {
    for (int i = 0; i < 12; ++i) {
      const std::string key = std::to_string(random() % 16);
      const std::string value = random() % 4 == 0 ? "" : std::to_string(random());
      put(key, value);
      written[key] = value;
    }
    std::erase_if(written, [](const auto& row) { return row.second.empty(); });
    one.pass_ms(random() % (kTombstonesMs / 2));
    if (random() % 8 == 0) { one.restart(); }
    for (const From& from : {From(FromEarliest{}), From(FromState{})}) {
      std::map<std::string, std::string> table;
      for (const std::string& line : read(from)) {
        ASSERT_NE(line, "gap");
        const auto key = line.find(' ') + 1;
        table[line.substr(key, line.find('=') - key)] = line.substr(line.find('=') + 1);
      }
      std::erase_if(table, [](const auto& row) { return row.second.empty(); });
      ASSERT_EQ(table, written) << "round " << round << ", from " << from.index();
    }
  }
  EXPECT_LT(read().size(), 100U);
}

TEST_F(Compaction, AKeyOfAClosedTopicLeavesTheStateAtOnceAndThenThePacks) {
  const wire::TopicChange erasure{
      .topic = "t", .action = wire::TopicAction::erase_key, .settings = {}, .key = wire::key_hash("ann")};
  put("ann", "secret");
  for (int i = 0; i < 20; ++i) { put(std::to_string(i), "stays"); }
  EXPECT_EQ(text_of(one.write(erasure)), "conflict(0)");
  one.publish({.events = {{.body = "end", .key = "ann", .closes = true}}});
  let_it_compact();
  EXPECT_EQ(text_of(one.write(erasure)), "unchanged 0-22");
  EXPECT_EQ(read(FromState{}).size(), 20U);
  EXPECT_THAT(read(FromKey{.key = "ann"}), testing::IsEmpty());
  one.restart();
  let_it_compact();
  EXPECT_EQ(read().size(), 20U);
  EXPECT_EQ(one.shelf().packs.events(), 20U);
  EXPECT_EQ(put("ann", "again"), "topic_closed(0)");
  one.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  put("ann", "again");
  EXPECT_EQ(read(FromState{}), Lines{"22 ann=again"});
}

TEST_F(Compaction, ASearchForAKeyPausesAndResumes) {
  put("rare", "1", "", "log");
  for (int i = 0; i < 10; ++i) { one.publish({.events = std::vector<Event>(200, {.topic = "log"})}); }
  std::optional<FromKey> rest = FromKey{.key = "rare", .reads_max = 2};
  ReadStart start;
  std::size_t rounds = 0;
  for (; rest; ++rounds) {
    one.node->start_read(selector_of({"log"}), *rest, [&start](const auto& found) { start = found.value(); });
    one.settle();
    rest = start.rest;
  }
  EXPECT_GE(rounds, 3U);
  EXPECT_EQ(start.state.after, Position{0});
}

}  // namespace
}  // namespace weir::broker::test
