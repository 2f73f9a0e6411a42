// How one node builds its packs: several at a time, and lightly compressed while it is behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/packer/draft_source.hpp"
#include "broker/core/history/packer/pack_content.hpp"
#include "broker/core/writing/framing_switch.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

/// A node with six events, each of which becomes a pack. Their drafts wait for the test.
class SideBySide : public PackedNode {
 public:
  explicit SideBySide(std::size_t builds_max)
      : PackedNode([builds_max](NodeConfig& config) {
          config.packs.pack_bytes = 1;
          config.packs.merges = false;
          config.packs.builds = builds_max;
        }) {
    holds_drafts = true;
    for (int i = 0; i < 6; ++i) { publish(event_number(i)); }
    pass_ms(3'000);
  }

  static Request event_number(int number) {
    Request request;
    request.events.push_back({.topic = "t", .id = std::to_string(number), .body = "body"});
    return request;
  }

  void end_newest_draft() {
    auto step = std::move(held_drafts.back());
    held_drafts.pop_back();
    step();
    settle();
    pass_ms(100);
  }
  /// Returns the facts of all packs.
  std::vector<PackFacts> end_all() {
    holds_drafts = false;
    while (!held_drafts.empty()) { end_newest_draft(); }
    pack_all();
    std::vector<PackFacts> facts;
    for (const BuiltPack& pack : shelf().packs) { facts.push_back(pack.facts); }
    return facts;
  }
};

TEST(Packer, DraftsCutsSideBySideAndWritesThemInOrder) {
  SideBySide one(3);
  const auto events = one.read({"t"});
  ASSERT_EQ(one.held_drafts.size(), 3U);
  one.end_newest_draft();
  one.end_newest_draft();
  EXPECT_TRUE(one.image.packs().files.empty()) << "they are ahead of their turn";
  ASSERT_EQ(one.held_drafts.size(), 1U) << "a draft that waits keeps its share of the memory";

  one.end_newest_draft();
  EXPECT_EQ(one.shelf().packs.size(), 3U);
  EXPECT_EQ(one.held_drafts.size(), 3U);

  const std::vector<PackFacts> facts = one.end_all();
  EXPECT_EQ(facts.size(), 6U);
  EXPECT_EQ(facts, SideBySide(1).end_all());
  EXPECT_EQ(one.read({"t"}), events);
  for (int i = 0; i < 6; ++i) { EXPECT_THAT(one.publish(SideBySide::event_number(i)), testing::EndsWith("d")); }
}

TEST(Packer, AfterAFailureItDraftsNothingAheadUntilAPackIsWritten) {
  SideBySide one(3);
  ASSERT_EQ(one.held_drafts.size(), 3U);
  one.image.packs().fail_next_put = storage::Errc::io;
  for (int i = 0; i < 3; ++i) { one.end_newest_draft(); }
  one.pass_ms(1'000);
  EXPECT_THAT(one.notices, testing::Contains(testing::HasSubstr("was not built")));
  EXPECT_TRUE(one.shelf().packs.empty());
  ASSERT_EQ(one.held_drafts.size(), 1U);

  one.end_newest_draft();
  EXPECT_EQ(one.shelf().packs.size(), 1U);
  EXPECT_EQ(one.held_drafts.size(), 3U);
  EXPECT_EQ(one.end_all(), SideBySide(1).end_all());
}

TEST(Packer, AlternatesBetweenCopyAndInputsWhileTheBucketFailsAndSeldomSearches) {
  const auto attempts = [](BucketOffer offer) {
    std::vector<DraftSource> sources(5);
    for (unsigned failures = 0; failures < sources.size(); ++failures) {
      sources[failures] = draft_source(offer, failures);
    }
    return sources;
  };
  using enum DraftSource;
  using testing::ElementsAre;
  EXPECT_THAT(attempts({}), testing::Each(inputs));
  EXPECT_THAT(attempts({.is_searchable = true}), ElementsAre(inputs, inputs, inputs, skipped_merges, inputs));
  EXPECT_THAT(attempts({.copy = BucketOffer::Copy::own, .is_searchable = true}),
              ElementsAre(inputs_or_copy, inputs, inputs_or_copy, skipped_merges, inputs_or_copy));
  EXPECT_THAT(attempts({.copy = BucketOffer::Copy::inherited}),
              ElementsAre(inputs, inputs_or_copy, inputs, inputs_or_copy, inputs));
}

/// Each event has a header with its own value, and with the same name of 10,000 bytes.
WriteRequest with_long_header_name(int events) {
  const std::string name(10'000, 'h');
  wire::PublishBuilder builder;
  for (int i = 0; i < events; ++i) {
    const std::string value = std::to_string(i);
    wire::EventView event;
    event.topic = "t";
    event.headers.push_back({.name = name, .value = value});
    builder.add(event);
  }
  return to_write_request(builder.finish().value()).value();
}

TEST(Packer, WeighsTheNameOfAHeaderForEachEventThatHasIt) {
  constexpr std::uint64_t kPackBytes = 1'000'000;
  PackedNode one([](NodeConfig& config) { config.packs.pack_bytes = kPackBytes; });
  for (int i = 0; i < 12; ++i) {
    one.node->write(with_long_header_name(60), 1'000, [](const wire::Outcome&) {});
  }
  one.pass_ms(100);
  one.pack_all();
  std::uint64_t events = 0;
  for (const BuiltPack& pack : one.shelf().packs) {
    events += pack.facts.events;
    EXPECT_LT(pack.facts.weight, 2 * kPackBytes);
  }
  EXPECT_EQ(events, 720U);
}

TEST(Packer, IsSparedARequestWhoseHeaderNamesAloneWouldFillItsMemory) {
  PackedNode one;
  EXPECT_TRUE(std::holds_alternative<wire::Published>(one.write(with_long_header_name(1'600))));
  const wire::Outcome outcome = one.write(with_long_header_name(1'700));
  ASSERT_TRUE(std::holds_alternative<wire::Refused>(outcome));
  EXPECT_EQ(std::get<wire::Refused>(outcome).kind, wire::RefusalKind::too_large);
  EXPECT_EQ(one.state().last_position(), Position{1'600});
}

/// Events that each level of compression brings to another size.
Request wordy_request() {
  Request request;
  std::mt19937_64 random(1);
  for (int i = 0; i < 100; ++i) {
    std::string body;
    for (int word = 0; word < 40; ++word) { body += "word" + std::to_string(random() % 200) + " "; }
    request.events.push_back({.topic = "t", .id = std::to_string(i), .body = std::move(body)});
  }
  return request;
}

TEST(Packer, CompressesLightlyOnlyWhileItIsBehind) {
  const Request request = wordy_request();
  for (const bool is_behind : {false, true}) {
    // A pack of version 1 can be made again from its rows.
    PackedNode one;
    one.log_bytes = PackLimits{}.log_bytes + PackLimits{}.segment_bytes * (is_behind ? 2 : 0);
    // The first pack is begun before the backlog is known, and holds up the second.
    one.builds = false;
    one.restart_on_old_log({publish_entry(3, {{.events = {{}}}}, one.clock.wall), cut_entry(3),
                            publish_entry(5, {request}, one.clock.wall), cut_entry(5)});
    one.builds = true;
    one.pack_all();
    ASSERT_EQ(one.shelf().packs.size(), 2U);
    const BuiltPack pack = one.shelf().packs[1];
    const auto has_level = [&](int level) {
      const PackRules rules{RuleCopy(PackJob{})};
      PackContent content(rules);
      EXPECT_TRUE(content.add_pack(pack).has_value());
      return sim::joined(content.encode(pack.row, level).value().bytes) ==
             one.image.packs().files.at(pack.row.number)->bytes();
    };
    EXPECT_EQ(has_level(storage::packs::kLightZstdLevel), is_behind);
    EXPECT_EQ(has_level(storage::packs::kZstdLevel), !is_behind);
  }
}

TEST(Packer, CompressesLightlyUntilTheLoadFalls) {
  constexpr std::uint64_t kWindowMs = FramingSwitch::kWindowUs / 1'000;
  const auto size_after_backlog = [](std::uint64_t backlog_bytes, std::uint64_t idle_ms) {
    PackedNode one;
    one.log_bytes = backlog_bytes;
    one.pass_ms(400);
    one.log_bytes = 0;
    one.pass_ms(idle_ms);
    one.publish(wordy_request());
    one.pack_all();
    EXPECT_EQ(one.shelf().packs.size(), 1U);
    return one.shelf().packs[0].file->size();
  };
  const std::uint64_t behind = PackLimits{}.log_bytes + (2 * PackLimits{}.segment_bytes);
  const std::uint64_t noticeably_larger = size_after_backlog(0, 0) * 21 / 20;
  EXPECT_GT(size_after_backlog(behind, 0), noticeably_larger);
  EXPECT_LT(size_after_backlog(behind, 2 * kWindowMs), noticeably_larger);
}

}  // namespace
}  // namespace weir::broker::test
