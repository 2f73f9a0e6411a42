// What quotas count besides the payloads that were published: compaction, and large headers (docs/api/topics.md).
#include <gtest/gtest.h>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class Usage : public testing::Test {
 protected:
  static constexpr std::size_t kValueBytes = 100;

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
  /// Its header has `beyond` bytes more than are free.
  bool put_with_header(const std::string& topic, std::size_t beyond) {
    const std::string value(1023 + beyond, 'h');
    return stores({.topic = topic, .key = "k", .headers = {{"h", value}}, .body = "v"});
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
  EXPECT_EQ(used(), 30 * kValueBytes);
  let_it_settle();
  EXPECT_EQ(used(), 3 * kValueBytes);
  on.restart();
  put("new");
  EXPECT_EQ(used(), 4 * kValueBytes);
}

TEST_F(Usage, ANewQuotaDoesNotCountWhatWasCompactedBefore) {
  set("t/state", true);
  for (int i = 0; i < 30; ++i) { put("k"); }
  let_it_settle();
  limit(1'000'000);
  let_it_settle();
  EXPECT_EQ(used(), kValueBytes);
}

TEST_F(Usage, AFullQuotaHastensCompactionHoweverLittleIsReplaced) {
  pack_after_ms = 3'600'000;
  on.restart();
  limit(11 * kValueBytes);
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
  limit(kValueBytes);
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
    EXPECT_EQ(used(), kept());
  }
}

TEST_F(Usage, CountsHeadersBeyondAKibibyteUntilTheirEventsGo) {
  limit(1'000);
  EXPECT_TRUE(put_with_header("t/log", 0));
  EXPECT_TRUE(put_with_header("t/log", 500));
  EXPECT_FALSE(put_with_header("t/log", 500));
  on.pack_all();
  on.restart();
  EXPECT_EQ(used(), 502U);
  EXPECT_TRUE(put_with_header("t/log", 7));
  set("t/log", false, 1);
  let_it_settle();
  EXPECT_EQ(used(), 8U);
  on.write(wire::TopicChange{.topic = "t/log", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_TRUE(on.state().tables().header_sizes.rows().empty());
}

TEST_F(Usage, CountsTheHeadersOfDelayedEventsAndNotThoseOfReplacedOnes) {
  limit(1'000'000);
  set("t/state", true);
  for (int i = 0; i < 10; ++i) { put_with_header("t/state", 99); }
  const std::string value(5'000, 'h');
  stores(in_envelope({.topic = "t/later", .headers = {{"h", value}}}, "+3600000"));
  let_it_settle();
  EXPECT_GT(used(), 100U + 5'000 - 1'024);
  EXPECT_LT(used(), 200U + 5'000 - 1'024);
}

TEST(HeaderSizes, StayFewAndFallInSteps) {
  constexpr std::uint64_t kEvents = 100'000;
  constexpr std::uint64_t kRetained = 10'000;
  HeaderSizes sizes;
  for (std::uint64_t offset = 0; offset < kEvents; ++offset) {
    sizes.add(TopicId{1}, Offset{offset}, 1);
    sizes.drop_before(TopicId{1}, Offset{offset + 1 - std::min(offset + 1, kRetained)});
    ASSERT_LT(sizes.rows().size(), 200U);
  }
  EXPECT_GE(sizes.bytes_of(TopicId{1}), kRetained);
  EXPECT_LE(sizes.bytes_of(TopicId{1}), kRetained + (kRetained / 12));
}

}  // namespace
}  // namespace weir::broker::test
