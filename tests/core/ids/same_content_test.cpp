// An id that is published again: is its content the same (FAULTS 58)?
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/state/query/same_content.hpp"
#include "tests/support/core/samples.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

using Kind = wire::Setting::Kind;

// Another spelling of the same content, from the level on that knows it.
TEST(SameContent, IsJudgedByTheLevelInForce) {
  const auto spelt = [](const std::string& type, const std::string& body) {
    wire::PublishBuilder builder;
    builder.add({.topic = "t", .id = "a", .content_type = type, .body = body});
    return wire::PublishView::verify(*builder.finish()).value();
  };
  for (const Kind dedup : {Kind::unset, Kind::forever}) {
    Applying log;
    const auto store = [&](const std::string& type, const std::string& body) {
      const auto request = spelt(type, body);
      raft::Entry entry = publish_entry(1, {{.events = {{}}}});
      entry.data = wire::merge({&request, 1}, 1'000);
      entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
      return text_of(log.apply(entry).outcomes.at(0));
    };
    log.change({.topic = "t",
                .action = wire::TopicAction::put,
                .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {.kind = dedup, .value = 0}}});
    EXPECT_EQ(store("application/json", "{\"n\":1}"), "0@1");
    EXPECT_EQ(store("application/json; charset=utf-8", "{\"n\":1}"), "id_reuse(0)");
    log.apply(level_entry(wire::kLevelKnown));
    EXPECT_EQ(store("application/json; charset=utf-8", "{\"n\":1}"), "0@1d");
    EXPECT_EQ(store("Application/JSON", "{\n\"n\":1\n}\n"), "0@1d");
    EXPECT_EQ(store("application/json", "{\"n\":2}"), "id_reuse(0)");
    EXPECT_EQ(store("text/plain", "{\"n\":1}"), "id_reuse(0)");
  }
}

// Of an event of the first level that only its id has outlived, the digest of the spelling it came with is left.
TEST(SameContent, OfAnIdAloneIsComparedAsSentAndInItsNormalSpelling) {
  Applying log;
  const auto store = [&log](const std::string& id, const std::string& type) {
    wire::PublishBuilder builder;
    builder.add({.topic = "t", .id = id, .content_type = type, .body = "1"});
    const auto request = wire::PublishView::verify(*builder.finish()).value();
    raft::Entry entry = publish_entry(1, {{.events = {{}}}});
    entry.data = wire::merge({&request, 1}, 1'000);
    entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    return text_of(log.apply(entry).outcomes.at(0));
  };
  log.change({.topic = "t",
              .action = wire::TopicAction::put,
              .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {.kind = Kind::forever, .value = 0}}});
  EXPECT_EQ(store("old", "Application/JSON"), "0@1");
  log.apply(level_entry(wire::kLevelKnown));
  EXPECT_EQ(store("old", "Application/JSON"), "0@1d");
  EXPECT_EQ(store("old", "application/json"), "id_reuse(0)") << "which spelling it had is not known any more";
  EXPECT_EQ(store("new", "Application/JSON"), "1@2");
  EXPECT_EQ(store("new", "application/json"), "1@2d");
}

TEST(SameContent, ARefusalNamesWhatDiffers) {
  const wire::EventView stored{.key = "k", .content_type = "application/json", .body = R"({"a":1})"};
  EXPECT_EQ(difference(stored, {.key = "k", .content_type = "Application/JSON", .body = R"({"a": 1})"}),
            "another payload (spacing and order count)");
  EXPECT_EQ(difference(stored, {.content_type = "text/plain", .body = stored.body}), "another key and content type");
  Applying log;
  const auto detail = [&log](const Event& event) {
    log.publish({{.events = {{.topic = event.topic, .id = "a"}}}});
    return std::get<wire::Refused>(log.publish({{.events = {event}}}).outcomes.at(0)).detail;
  };
  EXPECT_THAT(detail({.id = "a", .key = "k"}), testing::HasSubstr("with another key at offset 0"));
  wire::TopicChange forever{.topic = "digests", .settings = {}};
  forever.settings.dedup_ms.kind = Kind::forever;
  log.change(forever);
  EXPECT_THAT(detail({.topic = "digests", .id = "a", .key = "k"}), testing::HasSubstr("payload, key or content type"));
}

}  // namespace
}  // namespace weir::broker::test
