// Ids, claims and keys of batches last for their topic's window, whatever happens to what carried them
// (docs/design/publishing.md#how-long-an-id-is-remembered).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"
#include "tests/support/core/samples.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::test {
namespace {

/// The broker keeps events for two seconds.
class LastingIds : public testing::Test {
 protected:
  static constexpr std::uint64_t kMinuteMs = 60'000;
  static constexpr wire::Setting kAnHour{wire::Setting::Kind::value, 60 * kMinuteMs};
  static constexpr wire::Setting kNoLimit{wire::Setting::Kind::off, 0};

  /// Until then, the node does not trust its clock to delete by age.
  void SetUp() override { on.pass_ms(FakeClock::kJumpHoldMs); }
  void set(const std::string& topic, wire::Setting age, wire::Setting dedup = {}) {
    on.write(
        wire::TopicChange{.topic = topic, .settings = {.age_ms = age, .bytes = {}, .count = {}, .dedup_ms = dedup}});
  }
  /// The last seconds have their ticks, and an entry that carries the time into the log.
  void pass_minutes(std::uint64_t minutes) {
    on.clock.pass_ms((minutes * kMinuteMs) - 5'000);
    on.publish({.events = {{.topic = "clock"}}});
    on.pass_ms(5'000);
  }
  void pack_and_restart() {
    on.pack_all();
    on.restart();
    on.pass_ms(FakeClock::kJumpHoldMs);
  }
  bool is_duplicate(const Request& request) { return on.publish(request).ends_with('d'); }
  std::string claim(const std::string& topic, const std::string& owner) {
    return text_of(on.write(wire::IdClaim{.topic = topic, .source = {}, .id = "job", .owner = owner}));
  }
  static Request replacing(const std::string& id, const std::string& body = "body") {
    Event event{.id = id, .body = body, .key = "cart", .due = due_after(600 * kMinuteMs)};
    event.headers.emplace_back(values::kReplaceMark, "");
    return {.events = {event}};
  }
  /// The id of the only event that waits.
  std::string waiting() {
    EXPECT_EQ(on.state().schedule().size(), 1U);
    return std::string(Schedule::id_in(on.state().schedule().rows().begin()->second.name).id);
  }
  std::string cancel(const std::string& id) {
    return text_of(on.write(wire::IdClaim{.topic = "t", .source = {}, .id = id, .action = wire::ClaimAction::release}));
  }

  PackedNode on{[](NodeConfig& config) { config.retention.age_ms = 2'000; }};
  const Request with_id{.events = {{.id = "1"}}};
  const Request with_key{.events = {{}}, .key = "batch"};
};

TEST_F(LastingIds, ByDefaultARetryIsADuplicateForFiveMinutesAlthoughItsEventIsGone) {
  on.publish(with_id);
  on.publish(with_key);
  on.pass_ms(4'000);
  ASSERT_EQ(on.state().topics().partition("t").first_offset, Offset{2});
  EXPECT_EQ(on.publish(with_id), "0@1d");
  EXPECT_EQ(on.publish(with_key), "1@2d");
  pack_and_restart();
  pass_minutes(4);
  EXPECT_EQ(on.publish(with_id), "0@1d");
  EXPECT_EQ(on.publish(with_key), "1@2d");
  pass_minutes(1);
  EXPECT_FALSE(is_duplicate(with_id));
  EXPECT_FALSE(is_duplicate(with_key));
}

TEST_F(LastingIds, AShorterDurationStaysAsItIs) {
  set("t", {}, wire::Setting::of(1'000));
  on.publish(with_id);
  on.publish(with_key);
  on.pass_ms(4'000);
  EXPECT_FALSE(is_duplicate(with_id));
  EXPECT_FALSE(is_duplicate(with_key));
}

TEST_F(LastingIds, TheWindowThatCompactionSetsOutlastsRetentionToo) {
  wire::TopicChange change{.topic = "t", .settings = {}};
  change.settings.age_ms = wire::Setting::of(1'000);
  change.settings.compact = true;
  on.write(change);
  const Request value{.events = {{.id = "1", .key = "k"}}};
  on.publish(value);
  pass_minutes(50);
  ASSERT_EQ(on.state().topics().partition("t").first_offset, Offset{1});
  EXPECT_TRUE(is_duplicate(value));
}

TEST_F(LastingIds, AWindowInPlaceOfTheDefaultKeepsWhatWasKnownAndBringsNothingBack) {
  const auto event = [](const char* id) { return Request{.events = {{.id = id}}}; };
  set("t", wire::Setting::of(20 * kMinuteMs));
  on.publish(event("gone"));
  on.publish(with_key);
  pass_minutes(15);
  on.publish(event("retained"));
  pass_minutes(10);
  ASSERT_EQ(on.state().topics().partition("t").first_offset, Offset{2});
  set("t", {}, kAnHour);
  pass_minutes(10);
  ASSERT_THAT(on.read({"t"}), testing::Not(testing::Contains(testing::HasSubstr("retained"))));
  EXPECT_TRUE(is_duplicate(event("retained")));
  EXPECT_FALSE(is_duplicate(event("gone")));
  EXPECT_FALSE(is_duplicate(with_key));
}

TEST_F(LastingIds, TheKeyOfABatchOfDuplicatesOutlastsTheirCancellation) {
  const Request delayed = replacing("a");
  Request batch = delayed;
  batch.key = "again";
  on.publish(delayed);
  ASSERT_TRUE(is_duplicate(batch));
  ASSERT_THAT(cancel("a"), testing::StartsWith("cancelled"));
  pass_minutes(2);
  pack_and_restart();
  EXPECT_TRUE(is_duplicate(batch));
  EXPECT_EQ(on.state().schedule().size(), 0U);
}

TEST_F(LastingIds, AStreamOfIdsIntoAShortTopicLevelsOffAfterFiveMinutes) {
  constexpr std::uint64_t kIdsPerMinute = 200;
  std::uint64_t most = 0;
  for (int minute = 0; minute < 20; ++minute) {
    Request request;
    for (std::uint64_t i = 0; i < kIdsPerMinute; ++i) {
      request.events.push_back({.id = std::to_string(minute) + "-" + std::to_string(i)});
    }
    on.publish(request);
    pass_minutes(1);
    std::uint64_t packed = 0;
    for (const BuiltPack& pack : on.shelf().packs) { packed += pack.facts.ids; }
    most = std::max(most, packed);
  }
  EXPECT_GE(most, 4 * kIdsPerMinute);
  EXPECT_LE(most, 10 * kIdsPerMinute) << "a pack is rewritten when half of it is gone";
}

// --- claims

TEST_F(LastingIds, AClaimLastsForTheWindowOfItsTopicOrElseForTheLongerRetention) {
  set("window", {}, kAnHour);
  set("longer", kAnHour);
  set("endless", kNoLimit);
  set("pattern/*", kAnHour);
  for (const char* const topic : {"window", "longer", "endless", "pattern/a", "default"}) {
    ASSERT_EQ(claim(topic, "first"), "claimed_now first");
  }
  pass_minutes(4);
  EXPECT_EQ(claim("default", "second"), "claimed_before first");
  pack_and_restart();
  pass_minutes(50);
  EXPECT_EQ(claim("default", "second"), "claimed_now second");
  for (const char* const topic : {"window", "longer", "pattern/a"}) {
    EXPECT_EQ(claim(topic, "second"), "claimed_before first") << topic;
  }
  pass_minutes(10);
  for (const char* const topic : {"window", "longer", "pattern/a"}) {
    EXPECT_EQ(claim(topic, "second"), "claimed_now second") << topic;
  }
  EXPECT_EQ(claim("endless", "second"), "claimed_before first");
}

TEST_F(LastingIds, NoSettingBringsAClaimBack) {
  claim("longer", "first");
  claim("window", "first");
  pass_minutes(6);
  set("longer", kNoLimit);
  set("window", {}, kAnHour);
  on.restart();
  EXPECT_EQ(claim("longer", "second"), "claimed_now second");
  EXPECT_EQ(claim("window", "second"), "claimed_now second");
}

TEST(LastingClaims, DoNotEndWhileTheBrokerHasNoRetention) {
  PackedNode on;
  on.write(wire::TopicChange{
      .topic = "t", .settings = {.age_ms = wire::Setting::of(1'000), .bytes = {}, .count = {}, .dedup_ms = {}}});
  const wire::IdClaim claim{.topic = "t", .source = {}, .id = "job"};
  on.write(claim);
  on.clock.pass_ms(3'600'000);
  on.publish({.events = {{}}});
  on.pass_ms(2 * FakeClock::kJumpHoldMs);
  EXPECT_EQ(text_of(on.write(claim)), "claimed_before");
}

// --- replaced events

TEST_F(LastingIds, TheRetryOfAReplacedEventLeavesItsSuccessorAlone) {
  const std::string first = on.publish(replacing("a"));
  on.publish(replacing("b"));
  const auto retry = [&](const char* where) {
    SCOPED_TRACE(where);
    EXPECT_EQ(on.publish(replacing("a")), first + "d");
    EXPECT_EQ(on.publish(replacing("a", "other")), "id_reuse(0)");
    EXPECT_EQ(on.find_id({.topic = "t", .source = {}, .id = "a"}), "replaced " + first);
    EXPECT_EQ(waiting(), "b");
  };
  ASSERT_EQ(on.state().tables().replaced_ids.rows().size(), 1U);
  retry("in its table");
  on.pass_ms(300);
  ASSERT_TRUE(on.state().tables().replaced_ids.rows().empty());
  retry("in the log");
  pass_minutes(4);
  pack_and_restart();
  retry("in a pack");
  pass_minutes(1);
  EXPECT_FALSE(is_duplicate(replacing("a")));
}

TEST_F(LastingIds, TheIdOfAReplacedEventLastsForALongerWindowUnlessItIsCancelled) {
  set("t", {}, kAnHour);
  for (const char* const id : {"a", "b", "c", "d"}) { on.publish(replacing(id)); }
  EXPECT_EQ(cancel("a"), "unclaimed");
  on.pass_ms(300);
  EXPECT_EQ(cancel("b"), "unclaimed");
  pass_minutes(50);
  pack_and_restart();
  EXPECT_TRUE(is_duplicate(replacing("c")));
  EXPECT_FALSE(is_duplicate(replacing("a")));
  EXPECT_FALSE(is_duplicate(replacing("b")));
}

TEST_F(LastingIds, TheIdOfAReplacedEventEndsWithItsTopic) {
  on.publish(replacing("a"));
  on.publish(replacing("b"));
  on.pass_ms(300);
  on.publish(replacing("c"));
  on.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_FALSE(is_duplicate(replacing("a")));
  EXPECT_FALSE(is_duplicate(replacing("b")));
}

// --- before level 9

TEST(IdsBelowLevel9, EndWithWhatCarriedThemAndDoNotComeBack) {
  Applying log;
  log.apply(level_entry(wire::Level::dedup_rule));
  Event replaced{.id = "a", .key = "cart", .due = due_after(9'000)};
  replaced.headers.emplace_back(values::kReplaceMark, "");
  Event successor = replaced;
  successor.id = "b";
  const Request with_id{.events = {{.id = "1"}}};
  const Request with_key{.events = {{}}, .key = "batch"};
  const wire::IdClaim claim{.topic = "t", .source = {}, .id = "job"};
  log.publish({{.events = {{.topic = "stays"}}}});
  log.publish({with_id});
  log.publish({with_key});
  log.claim({claim});
  log.publish({{.events = {replaced}}, {.events = {successor}}});
  log.apply(retain_entry({{"t", Offset{2}}}, log.state.applied_index().value));
  log.apply(level_entry(wire::Level::lasting_ids));
  EXPECT_EQ(outcome(log.publish({with_id})), "2@6");
  EXPECT_EQ(outcome(log.publish({with_key})), "3@7");
  EXPECT_EQ(outcome(log.claim({claim})), "claimed_now");
  EXPECT_EQ(outcome(log.publish({{.events = {replaced}}})), "due 10000");
}

}  // namespace
}  // namespace weir::broker::test
