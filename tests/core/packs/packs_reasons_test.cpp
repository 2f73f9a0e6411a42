// The reasons of nacks go with the events that they may quote (docs/design/groups.md#reasons).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/core/samples.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

class NackReasons : public testing::Test {
 protected:
  using Action = wire::GroupAction;

  /// The positions 1 to 3 are of the topics a, b and a. One group reads a and b, another only a.
  void SetUp() override {
    log.apply(level_entry(wire::Level::packs));
    for (const char* topic : {"a", "b", "a"}) { log.publish({{.events = {{.topic = topic}}}}); }
    log.change(wire::GroupChange{.group = "both", .action = Action::put, .patterns = {"*"}});
    log.change(wire::GroupChange{.group = "only-a", .action = Action::put, .patterns = {"a"}});
  }
  /// Returns the lease.
  std::uint64_t claim(const std::string& group, std::uint64_t from, std::uint64_t to) {
    const Applied applied = log.change(wire::GroupChange{
        .group = group, .action = Action::claim, .from = Position{from}, .to = Position{to}, .lease_ms = 60'000});
    return std::get<wire::GroupChanged>(applied.outcomes.at(0)).lease;
  }
  void nack(const std::string& group, std::uint64_t lease, const std::string& reason) {
    log.change(wire::GroupChange{.group = group, .action = Action::nack, .lease = lease, .reason = reason});
  }
  void remove(const std::string& topic) {
    log.change(wire::TopicChange{.topic = topic, .action = wire::TopicAction::remove, .settings = {}});
  }
  void erase() {
    const wire::PackEntry erasure{.action = wire::PackAction::erase, .last = log.state.applied_index()};
    raft::Entry entry = noop_entry(1);
    entry.command = raft::Command::pack;
    entry.data = wire::encode(erasure);
    entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    log.apply(std::move(entry));
  }
  [[nodiscard]] std::vector<std::string> reasons(const std::string& group) const {
    std::vector<std::string> all;
    for (const auto& range : log.state.groups().find(group)->ranges.rows()) { all.push_back(range->reason); }
    return all;
  }

  Applying log;
};

TEST_F(NackReasons, GoAtTheFirstErasureOfTheirLevelUnlessTheyCannotQuoteARemovedEvent) {
  nack("both", claim("both", 0, 2), "quotes b");
  nack("both", claim("both", 2, 3), "later");
  nack("only-a", claim("only-a", 0, 3), "other topic");
  remove("b");
  erase();
  EXPECT_THAT(reasons("both"), testing::ElementsAre("quotes b", "later")) << "as an older member decides";

  log.apply(level_entry(wire::Level::erased_reasons));
  EXPECT_NE(log.state.packs().unerased_since_ms(), 0U) << "the leader will order another";
  log.looks = 1;
  erase();
  EXPECT_THAT(reasons("both"), testing::ElementsAre("erased", "later"));
  EXPECT_THAT(reasons("only-a"), testing::ElementsAre("other topic"));
  EXPECT_FALSE(log.state.save().contains("quotes b"));
}

TEST_F(NackReasons, ThatComeAfterTheErasureCallForAnother) {
  log.apply(level_entry(wire::Level::erased_reasons));
  const std::uint64_t lease = claim("both", 0, 2);
  remove("b");
  erase();
  ASSERT_EQ(log.state.packs().unerased_since_ms(), 0U);
  nack("both", lease, "quotes b");
  EXPECT_NE(log.state.packs().unerased_since_ms(), 0U);
  erase();
  EXPECT_THAT(reasons("both"), testing::ElementsAre("erased"));
}

TEST_F(NackReasons, ThatComeBeforeTheMergeOfARemovedEventCallForAnotherErasure) {
  log.apply(level_entry(wire::Level::removed_events));
  const std::uint64_t lease = claim("only-a", 0, 1);
  wire::TopicChange removal{.topic = "a", .action = wire::TopicAction::remove_events, .settings = {}};
  removal.removal.events.push_back({.position = Position{1}, .offset = Offset{0}, .partition = 0});
  log.change(removal);
  erase();
  ASSERT_EQ(log.state.packs().unerased_since_ms(), 0U);
  nack("only-a", lease, "quotes a");
  EXPECT_NE(log.state.packs().unerased_since_ms(), 0U);
}

TEST_F(NackReasons, CallForNoErasureWhileNothingIsRemoved) {
  log.apply(level_entry(wire::Level::erased_reasons));
  nack("both", claim("both", 0, 2), "stays");
  EXPECT_EQ(log.state.packs().unerased_since_ms(), 0U);
  erase();
  EXPECT_THAT(reasons("both"), testing::ElementsAre("stays"));
}

TEST_F(NackReasons, GoFromAllLanesOfALease) {
  log.apply(level_entry(wire::Level::erased_reasons));
  const wire::GroupOrder order{.by = wire::OrderBy::topic, .lanes = 2};
  const std::vector<wire::GroupPart> parts{{.lane = 0, .count = 1, .from = Position{1}, .to = Position{2}},
                                           {.lane = 1, .count = 1, .from = Position{2}, .to = Position{3}}};
  log.change(wire::GroupChange{.group = "both", .action = Action::put, .order = order});
  log.change(
      wire::GroupChange{.group = "both", .action = Action::queue, .to = Position{3}, .order = order, .parts = parts});
  const Applied claimed = log.change(
      wire::GroupChange{.group = "both", .action = Action::claim, .lease_ms = 60'000, .order = order, .parts = parts});
  nack("both", std::get<wire::GroupChanged>(claimed.outcomes.at(0)).lease, "quotes b");
  remove("b");
  erase();
  EXPECT_THAT(reasons("both"), testing::ElementsAre("erased", "erased"));
}

TEST_F(NackReasons, GoWhenTheirGroupDropsAPattern) {
  log.apply(level_entry(wire::Level::erased_reasons));
  nack("only-a", claim("only-a", 0, 1), "quotes a");
  log.change(wire::GroupChange{.group = "only-a", .action = Action::put, .patterns = {"a", "c"}});
  EXPECT_THAT(reasons("only-a"), testing::ElementsAre("quotes a"));
  log.change(wire::GroupChange{.group = "only-a", .action = Action::put, .patterns = {"c"}});
  EXPECT_THAT(reasons("only-a"), testing::ElementsAre("erased"));
}

}  // namespace
}  // namespace weir::broker::test
