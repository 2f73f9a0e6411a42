// What quotas count besides the payloads that were published: compaction, and metadata (docs/api/topics.md).
#include <gtest/gtest.h>

#include "broker/core/history/packer/usage_recount.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::test {
namespace {

class Usage : public testing::Test {
 protected:
  static constexpr std::size_t kValueBytes = 100;
  /// With a key of one byte.
  static constexpr std::size_t kEventBytes = kValueBytes + 1;

  void limit(std::uint64_t bytes) {
    on.write(wire::TopicChange{.topic = "t/*", .settings = {}, .quota = wire::Quota{.bytes = bytes}});
  }
  void set(const std::string& topic, bool compact, std::uint64_t count = 0) {
    wire::TopicChange change{.topic = topic, .settings = {}};
    change.settings.compact = compact;
    if (count != 0) { change.settings.count = {wire::Setting::Kind::value, count}; }
    on.write(change);
  }
  bool stores(const wire::EventView& event) {
    wire::PublishBuilder builder;
    builder.add(event);
    return std::holds_alternative<wire::Published>(on.write(to_write_request(builder.finish().value()).value()));
  }
  bool put(const std::string& key, std::size_t bytes = kValueBytes) {
    return stores({.topic = "t/state", .key = key, .body = std::string(bytes, 'v')});
  }
  /// It counts so many bytes.
  bool put_with_header(const std::string& topic, std::size_t bytes) {
    const std::string value(bytes - 3, 'h');
    return stores({.topic = topic, .key = "k", .headers = {{"h", value}}, .body = "v"});
  }
  void keep_bytes(const std::string& name, std::uint64_t bytes) {
    wire::TopicChange change{.topic = name, .settings = {}};
    change.settings.bytes = wire::Setting::of(bytes);
    on.write(change);
  }
  /// It counts 40 bytes besides its payload.
  bool put_small(const std::string& topic, std::string_view body = "0123456789") {
    return stores({.topic = topic, .key = std::string(40, 'k'), .body = body});
  }
  [[nodiscard]] std::uint64_t used() const {
    const UsagePage page = on.node->usage({.pattern = "t/*"}).value();
    return page.rows.empty() ? 0 : page.rows.front().usage.bytes;
  }
  /// The sum of the payloads that a reader gets.
  std::uint64_t kept() {
    std::uint64_t bytes = 0;
    for (const std::string& line : on.read({"t/*"})) { bytes += line.size() - line.rfind('|') - 1; }
    return bytes;
  }
  void let_it_settle() {
    on.pack_all();
    on.pass_ms(10'000);
  }

  std::uint64_t pack_after_ms = 1'000;
  PackedNode on{[this](NodeConfig& config) { config.packs.after_ms = pack_after_ms; }};
};

TEST_F(Usage, FallsWithCompactionAndSurvivesARestart) {
  limit(1'000'000);
  set("t/state", true);
  for (int i = 0; i < 30; ++i) { put(std::to_string(i % 3)); }
  EXPECT_EQ(used(), 30 * kEventBytes);
  let_it_settle();
  EXPECT_EQ(used(), 3 * kEventBytes);
  on.restart();
  put("n");
  EXPECT_EQ(used(), 4 * kEventBytes);
}

TEST_F(Usage, ANewQuotaDoesNotCountWhatWasCompactedBefore) {
  set("t/state", true);
  for (int i = 0; i < 30; ++i) { put("k"); }
  let_it_settle();
  limit(1'000'000);
  let_it_settle();
  EXPECT_EQ(used(), kEventBytes);
}

TEST_F(Usage, AFullQuotaHastensCompactionHoweverLittleIsReplaced) {
  pack_after_ms = 3'600'000;
  on.restart();
  limit(11 * kEventBytes);
  set("t/state", true);
  for (int i = 0; i < 11; ++i) { ASSERT_TRUE(put(std::to_string(i % 10))); }
  on.pass_ms(20'000);
  EXPECT_FALSE(put("0"));
  on.pass_ms(5'000);
  EXPECT_TRUE(put("0"));
}

TEST_F(Usage, AQuotaThatStaysFullCausesNoFurtherPacks) {
  pack_after_ms = 3'600'000;
  on.restart();
  limit(kEventBytes);
  set("t/state", true);
  put("k");
  for (int i = 0; i < 10; ++i) {
    EXPECT_FALSE(put("other"));
    on.publish({.events = {{.topic = "neighbour"}}});
    on.pass_ms(6'000);
  }
  EXPECT_EQ(on.node->counters().packs.built, 1U);
}

TEST_F(Usage, IsExactAgainAfterRetentionHasPassedHolesOfAnySize) {
  limit(1'000'000);
  for (const std::size_t replaced : {1U, 5'000U}) {
    set("t/state", true);
    for (int i = 0; i < 20; ++i) { put("often", replaced); }
    for (int i = 0; i < 10; ++i) { put(std::to_string(i)); }
    let_it_settle();
    set("t/state", true, 5);
    let_it_settle();
    EXPECT_EQ(kept(), 5 * kValueBytes);
    EXPECT_EQ(used(), 5 * kEventBytes);
  }
}

TEST_F(Usage, CountsAllThatAnEventHasBesidesItsTopicAndItsMarks) {
  limit(1'000'000);
  const wire::EventView event{.topic = "t/log",
                              .id = "id",
                              .source = "s",
                              .key = "key.",
                              .content_type = "text/csv",
                              .headers = {{"name", "twelve bytes"}, {values::kTtlMark, "900000"}}};
  EXPECT_TRUE(stores(event));
  EXPECT_EQ(used(), 31U);
  wire::EventView delayed = event;
  delayed.topic = "t/later";
  EXPECT_TRUE(stores(in_envelope(delayed, "+5000")));
  EXPECT_EQ(used(), 62U);
  on.pass_ms(6'000);
  EXPECT_EQ(on.state().schedule().size(), 0U);
  EXPECT_EQ(used(), 62U);
}

TEST_F(Usage, CountsHeadersUntilTheirEventsGo) {
  limit(10'000);
  EXPECT_TRUE(put_with_header("t/log", 10));
  EXPECT_TRUE(put_with_header("t/log", 5'000));
  EXPECT_FALSE(put_with_header("t/log", 5'000));
  on.pack_all();
  on.restart();
  EXPECT_EQ(used(), 5'010U);
  for (int i = 0; i < 3; ++i) { EXPECT_TRUE(put_with_header("t/log", 8)); }
  set("t/log", false, 1);
  let_it_settle();
  EXPECT_EQ(used(), 8U);
  on.write(wire::TopicChange{.topic = "t/log", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_TRUE(on.state().tables().header_sizes.rows().empty());
}

TEST_F(Usage, CountsTheHeadersOfDelayedEventsAndNotThoseOfReplacedOnes) {
  limit(1'000'000);
  set("t/state", true);
  for (int i = 0; i < 10; ++i) { put_with_header("t/state", 100); }
  const std::string value(5'000, 'h');
  stores(in_envelope({.topic = "t/later", .headers = {{"h", value}}}, "+3600000"));
  let_it_settle();
  EXPECT_EQ(used(), 100U + 5'001);
}

TEST_F(Usage, ARetentionThatFitsTheQuotaNeverJamsHoweverSmallThePayloads) {
  limit(1'000);
  keep_bytes("t/*", 1'000);
  for (const std::string_view body : {"0123456789", "", "a payload that is larger than all the rest of its event"}) {
    for (int i = 0; i < 100; ++i) {
      ASSERT_TRUE(put_small("t/log", body)) << i;
      on.pass_ms(300);
    }
    on.pass_ms(2'000);
    EXPECT_LE(used(), 1'000U);
    EXPECT_GE(used(), 800U);
  }
}

TEST_F(Usage, OnlyAFullQuotaMakesRetentionCountMetadataAndThenInAllItsTopics) {
  limit(1'000);
  keep_bytes("t/*", 500);
  for (int i = 0; i < 20; ++i) { ASSERT_TRUE(put_small("t/idle")); }
  let_it_settle();
  EXPECT_EQ(on.read({"t/idle"}).size(), 20U);
  EXPECT_FALSE(put_small("t/busy"));
  on.pass_ms(3'000);
  EXPECT_EQ(on.read({"t/idle"}).size(), 10U);
  for (int i = 0; i < 60; ++i) {
    ASSERT_TRUE(put_small("t/busy")) << i;
    on.pass_ms(300);
  }
  EXPECT_EQ(on.read({"t/idle"}).size(), 10U);
}

TEST_F(Usage, AFullQuotaRemovesNothingOfATopicWhoseRetentionDoesNotFit) {
  limit(1'000);
  keep_bytes("t/*", 600);
  for (int i = 0; i < 20; ++i) { ASSERT_TRUE(put_small("t/log")); }
  limit(500);
  EXPECT_FALSE(put_small("t/log"));
  let_it_settle();
  EXPECT_EQ(on.read({"t/log"}).size(), 20U);
}

TEST_F(Usage, AWriteThatIsTooLargeForAnEmptierQuotaRemovesNothing) {
  limit(3'000);
  keep_bytes("t/*", 500);
  for (int i = 0; i < 20; ++i) { ASSERT_TRUE(put_small("t/log")); }
  EXPECT_FALSE(put_small("t/log", std::string(6'000, 'x')));
  let_it_settle();
  EXPECT_EQ(on.read({"t/log"}).size(), 20U);
}

TEST(UsageByLevel, AnEventCountsByTheLevelAtWhichItWasStored) {
  Applying log;
  log.apply(level_entry(wire::Level::saved_state_13));
  log.change(wire::TopicChange{.topic = "*", .settings = {}, .quota = wire::Quota{.bytes = 1'000'000}});
  const auto event = [](std::size_t header_bytes, const char* due = "") {
    return Event{.body = "v", .key = "key", .due = due, .headers = {{"h", std::string(header_bytes - 1, 'h')}}};
  };
  log.publish({{.events = {event(1'024), event(1'124), event(1'124)}}});
  log.publish({{.events = {event(1'124, "+5000")}}});
  const TopicId topic = log.state.topics().find("t").value();
  EXPECT_EQ(kept_usage(log.state, topic), 203U);
  EXPECT_EQ(waiting_usage(log.state, topic), 117U) << "with the headers of its envelope";
  EXPECT_EQ(log.state.tables().header_sizes.rows().size(), 2U);
  EXPECT_EQ(log.state.tables().header_sizes.digest(), 0x396DFA5258599B6FU);

  log.apply(level_entry(wire::Level::whole_usage));
  EXPECT_EQ(kept_usage(log.state, topic), 203U);
  log.publish({{.events = {event(10), event(10)}}});
  EXPECT_EQ(kept_usage(log.state, topic), 231U);

  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  const Position whole_after = restored.tables().header_sizes.whole_after();
  EXPECT_EQ(whole_after, Position{4});
  const PackedUsage all{.end = Offset{5}, .metadata_end = Offset{5}, .whole_after = whole_after};
  const RuleCopy::Named named{.topic = topic, .name = "t", .rule = {}, .usage = all};
  EXPECT_EQ(UsageRecount::size_of({.position = whole_after, .key = "key", .body = "v"}, named), 1U);
  EXPECT_EQ(UsageRecount::size_of({.position = whole_after.next(), .key = "key", .body = "v"}, named), 4U);
}

TEST(UsageByLevel, OnlyLevel10JoinsSmallRangesAndDividesThemAtAFloor) {
  const auto rows_and_bytes = [](Position whole_after) {
    HeaderSizes sizes;
    sizes.count_whole_after(whole_after);
    for (std::uint64_t at = 0; at < 100; ++at) { sizes.add(TopicId{1}, Offset{at}, {.last = Offset{at}, .bytes = 10}); }
    sizes.drop_before(TopicId{1}, Offset{89});
    return std::pair(sizes.rows().size(), sizes.bytes_of(TopicId{1}));
  };
  EXPECT_EQ(rows_and_bytes(Position{kNumberLimit}), (std::pair<std::size_t, std::uint64_t>(3, 120)));
  EXPECT_EQ(rows_and_bytes(Position{}), (std::pair<std::size_t, std::uint64_t>(1, 110)));
}

TEST(HeaderSizes, StayFewAndFallInSteps) {
  constexpr std::uint64_t kEvents = 100'000;
  constexpr std::uint64_t kRetained = 10'000;
  HeaderSizes sizes;
  for (std::uint64_t offset = 0; offset < kEvents; ++offset) {
    sizes.add(TopicId{1}, Offset{offset}, {.last = Offset{offset}, .bytes = 1});
    sizes.drop_before(TopicId{1}, Offset{offset + 1 - std::min(offset + 1, kRetained)});
    ASSERT_LT(sizes.rows().size(), 200U);
  }
  EXPECT_GE(sizes.bytes_of(TopicId{1}), kRetained);
  EXPECT_LE(sizes.bytes_of(TopicId{1}), kRetained + (kRetained / 12));
}

}  // namespace
}  // namespace weir::broker::test
