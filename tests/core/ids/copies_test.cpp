// Requests that a standby stores whatever its ids and quotas say (docs/api/cluster.md#storing-copies).
#include <gtest/gtest.h>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class Copies : public testing::Test {
 protected:
  static constexpr wire::CopyTerms kAll{.stores_duplicates = true};

  std::string copy(const Request& request, wire::CopyTerms terms = {}) {
    return text_of(on.write(to_write_request(wire::as_copy(view_of(request), terms)).value()));
  }

  PackedNode on{[](NodeConfig& config) { config.topics_auto_create = false; }};
};

TEST_F(Copies, NoIdRefusesThemWhereverItIsKnown) {
  for (const auto kind : {wire::Setting::Kind::unset, wire::Setting::Kind::forever}) {
    wire::TopicChange change{.topic = kind == wire::Setting::Kind::unset ? "a" : "b", .settings = {}};
    change.settings.dedup_ms.kind = kind;
    on.write(change);
    const Event old{.topic = change.topic, .id = "1", .body = "old"};
    const Event other{.topic = change.topic, .id = "1", .body = "new"};
    const Event claimed{.topic = change.topic, .id = "2"};
    const std::string first = on.publish({.events = {old}});
    on.write(wire::IdClaim{.topic = change.topic, .source = {}, .id = "2"});
    EXPECT_EQ(copy({.events = {old}}), first + "d");
    copy({.events = {other, claimed}});
    on.pack_all();
    copy({.events = {old, old}}, kAll);
    on.pack_all();
    on.restart();
    EXPECT_EQ(on.read({change.topic}).size(), 5U);
    EXPECT_EQ(on.publish({.events = {old}}), first + "d");
  }
}

TEST_F(Copies, TheirIdsCountForLaterRetries) {
  const Request request{.events = {{.id = "1"}}};
  EXPECT_EQ(copy(request, kAll), "0@1");
  EXPECT_EQ(on.publish(request), "0@1d");
}

TEST_F(Copies, PassAQuotaOnlyIfTheySaySo) {
  on.write(wire::TopicChange{.topic = "*", .settings = {}, .quota = wire::Quota{.bytes = 1}});
  EXPECT_EQ(copy({.events = {{}}}), "quota_exceeded(0)");
  EXPECT_EQ(copy({.events = {{}}}, {.passes_quotas = true}), "0@1");
}

TEST_F(Copies, ObeyClosingsAndExpectationsAndAreNeverDelayed) {
  EXPECT_EQ(copy({.events = {{}}, .expectations = {{"t", 1}}}, kAll), "expectation_failed(0)");
  EXPECT_EQ(copy({.events = {{.due = due_after(1'000)}}}, kAll), "malformed(0)");
  EXPECT_EQ(copy({.events = {{.closes = true}}}, kAll), "0@1");
  EXPECT_EQ(copy({.events = {{}}}, kAll), "topic_closed(0)");
}

TEST_F(Copies, KeepTheirTermsInAMergedEntry) {
  const wire::PublishView plain = view_of({.events = {{}}});
  const std::array requests{plain, wire::PublishView::verify(wire::as_copy(plain, kAll)).value(), plain};
  const auto entry = wire::PublishView::verify(wire::merge(requests, 1)).value();
  EXPECT_FALSE(entry.request(0).copy || entry.request(2).copy);
  EXPECT_TRUE(entry.request(1).copy.value().stores_duplicates);
}

TEST_F(Copies, AClaimCreatesNoTopicWherePublishingDoesNot) {
  wire::TopicChange defaults{.topic = "*", .settings = {}};
  defaults.settings.expire_ms = 60'000;
  on.write(defaults);
  EXPECT_EQ(text_of(on.write(wire::IdClaim{.topic = "t", .source = {}, .id = "1"})), "no_topic(0)");
  EXPECT_EQ(on.state().topics().live_count(), 0U);
}

}  // namespace
}  // namespace weir::broker::test
