// Packs of version 2 on one node: when they begin, which frames they copy, and what is left of an id.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/history/packer/pack_survey.hpp"
#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

using storage::packs::PackVersion;

std::vector<PackVersion> versions_on(const PackedNode& one) {
  std::vector<PackVersion> versions;
  for (const BuiltPack& pack : one.shelf().packs) { versions.push_back(open_built(pack).value().trailer().version); }
  return versions;
}

Request numbered_events(int first, int count) {
  Request request;
  for (int i = first; i < first + count; ++i) {
    const std::string number = std::to_string(i);
    request.events.push_back({.topic = "t", .id = "id-" + number, .body = "body " + number, .source = "erika"});
  }
  return request;
}

Request in_frames(Request request) {
  request.is_framed = true;
  return request;
}

bool is_all_duplicates(const wire::Outcome& outcome) {
  return std::ranges::all_of(std::get<wire::Published>(outcome).results, &wire::EventResult::is_duplicate);
}

bool has_copied_frames(const BuiltPack& pack) {
  const storage::packs::PackReader reader = open_built(pack).value();
  const storage::packs::BlockHandle first = reader.directory().value().block(0).value().rows.front().block;
  return !parts_of(first, reader.stored_event_block(first).value()).copied_frames.empty();
}

/// How many rows of ids have a source in plain text.
std::ptrdiff_t plain_sources_on(const PackedNode& one) {
  std::ptrdiff_t count = 0;
  const auto add = [&count](const storage::packs::Rows<storage::packs::Id>& ids, IdForm /*form*/) {
    count += std::ranges::count(ids.rows, "erika", &storage::packs::Id::source);
  };
  for (const BuiltPack& pack : one.shelf().packs) { EXPECT_TRUE(each_packed_id(open_built(pack).value(), add)); }
  return count;
}

wire::TopicChange keeping_last(std::uint64_t count) {
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.count = {.kind = wire::Setting::Kind::value, .value = count};
  change.settings.dedup_ms = {.kind = wire::Setting::Kind::value, .value = 600'000};
  return change;
}

/// What a survey of the whole shelf finds.
SurveyResult survey_of(const PackedNode& one, Rewrite rewrite) {
  RuleCopy rules(one.state());
  EXPECT_TRUE(rules.go_on(one.state(), SIZE_MAX));
  const PackRows& rows = one.state().packs().rows();
  PackSurvey survey(rows, rows.size(), {}, one.state().shelf(), std::move(rules), {}, {}, rewrite, PackVersion::spans);
  auto result = survey.step();
  while (!result) { result = survey.step(); }
  return result->value();
}

TEST(PackVersions, FollowTheLevelAtTheOrderAndAMergeOfBothKeepsEventsAndIds) {
  PackedNode one;
  one.restart_on_old_log({publish_entry(3, {numbered_events(0, 10)}, one.clock.wall), cut_entry(3),
                          publish_entry(5, {numbered_events(10, 10)}, one.clock.wall), cut_entry(5)});
  ASSERT_EQ(one.state().level(), wire::kLevelKnown);
  one.publish(in_frames(numbered_events(20, 10)));
  one.pack_all();
  EXPECT_THAT(versions_on(one), testing::ElementsAre(PackVersion::rows, PackVersion::rows, PackVersion::spans));

  one.publish(numbered_events(30, 10));
  const std::vector<std::string> before = one.read({"t"});
  one.pack_all();
  one.pass_ms(5'000);
  EXPECT_THAT(versions_on(one), testing::ElementsAre(PackVersion::spans));
  EXPECT_FALSE(has_copied_frames(one.shelf().packs[0]));
  EXPECT_EQ(one.read({"t"}), before);
  EXPECT_TRUE(is_all_duplicates(one.write(view_of(numbered_events(0, 40)))));
  EXPECT_EQ(one.publish({.events = {{.topic = "t", .id = "id-25", .body = "other", .source = "erika"}}}),
            "id_reuse(0)");
}

TEST(PackVersions, AFrameIsCopiedOnlyIfAllItsEventsAreKept) {
  for (const bool has_duplicate : {false, true}) {
    PackedNode one;
    if (has_duplicate) { one.publish(numbered_events(5, 1)); }
    one.publish(in_frames(numbered_events(0, 10)));
    const std::vector<std::string> before = one.read({"t"});
    one.pack_all();
    ASSERT_EQ(one.shelf().packs.size(), 1U);
    EXPECT_EQ(has_copied_frames(one.shelf().packs[0]), !has_duplicate);
    EXPECT_EQ(one.shelf().packs[0].facts.events, 10U);
    EXPECT_EQ(one.read({"t"}), before);
    EXPECT_TRUE(is_all_duplicates(one.write(view_of(numbered_events(0, 10)))));
  }
}

TEST(PackVersions, IdsThatOutliveTheirEventsAreDigestsWhichASurveyCountsWithoutReadingThem) {
  PackedNode one([](NodeConfig& config) { config.packs.after_ms = 10'000; });
  one.write(keeping_last(3));
  one.publish(in_frames(numbered_events(0, 2'000)));
  one.pack_all();
  ASSERT_EQ(one.shelf().packs.size(), 1U);
  EXPECT_EQ(one.shelf().packs[0].facts.loose_ids, 1'997U);
  EXPECT_EQ(plain_sources_on(one), 3);
  EXPECT_LT(survey_of(one, Rewrite::half_gone).rows, kRowsToOpen + 20);
  one.image.packs().runs.clear();
  one.restart();
  EXPECT_TRUE(is_all_duplicates(one.write(view_of(numbered_events(0, 2'000)))));
  EXPECT_EQ(one.publish({.events = {{.topic = "t", .id = "id-7", .body = "body 7", .source = "max"}}}), "2000@2001");
}

TEST(PackVersions, AnErasureRewritesAPackOfVersion1ThatHasTheIdsOfRemovedEvents) {
  PackedNode one([](NodeConfig& config) { config.packs.after_ms = 10'000; });
  const wire::Floor floor{.topic = "t", .first_offset = Offset{7}, .removed_to = Position{7}, .bytes = 42};
  one.restart_on_old_log({topic_entry({keeping_last(3)}), publish_entry(4, {numbered_events(0, 10)}, one.clock.wall),
                          retain_entry({floor}), cut_entry(5)});
  one.pack_all();
  ASSERT_EQ(plain_sources_on(one), 10);
  EXPECT_THAT(survey_of(one, Rewrite::half_gone).changes, testing::IsEmpty());
  EXPECT_THAT(survey_of(one, Rewrite::any_gone).changes,
              testing::ElementsAre(testing::Field(&wire::PackEntry::action, wire::PackAction::merge)));
}

}  // namespace
}  // namespace weir::broker::test
