// Who gets a gap for topics that have expired and are forgotten (docs/api/reading.md#forgotten-topics).
#include "broker/core/state/tables/topics/forgotten_parents.hpp"

#include <gtest/gtest.h>

#include <format>
#include <ranges>

#include "broker/core/state/query/loss_search.hpp"
#include "tests/support/core/samples.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {
namespace {

class Forgetting : public testing::Test {
 protected:
  void begin_at(wire::Level level) {
    log.looks = SIZE_MAX;
    log.apply(level_entry(level));
    wire::TopicChange expiring{.topic = "answers/**", .settings = {}};
    expiring.settings.expire_ms = 1;
    log.change(expiring);
  }
  /// Each topic gets an event, expires and is forgotten.
  void pass(const std::vector<std::string>& topics) {
    for (const auto some : topics | std::views::chunk(std::ptrdiff_t{wire::kFloorsMax})) {
      Request request;
      for (const std::string& topic : some) { request.events.push_back({.topic = topic}); }
      const std::vector<TopicId> ids = log.publish({request}, now_ms_ += 10).topics;
      std::vector<std::uint32_t> numbers;
      numbers.reserve(ids.size());
      for (const TopicId id : ids) { numbers.push_back(static_cast<std::uint32_t>(id.value)); }
      retain({.time_ms = now_ms_ += 10, .floors = {}, .claims_before = {}, .expired = numbers});
      retain({.time_ms = now_ms_ += 10, .floors = {}, .claims_before = {}, .forgotten = numbers});
    }
    ASSERT_EQ(log.state.topics().size(), 0U);
  }
  /// Where the gap of a reader with this cursor ends; 0 = it has none.
  static std::uint64_t gap_to(const StateView& state, const std::string& pattern, std::uint64_t after) {
    const Selector selector{.patterns = {Pattern::parse(pattern).value()}};
    std::size_t looks = kAllLooks;
    return LossSearch(state, selector, {.after = Position{after}}).go_on(looks).value().value;
  }

  Applying log;

 private:
  void retain(const wire::RetainEntry& asked) {
    raft::Entry entry = retain_entry({});
    entry.data = wire::encode(asked);
    entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    log.apply(entry);
  }

  std::uint64_t now_ms_ = 1'000;
};

TEST_F(Forgetting, IsAGapOnlyForPatternsThatBeginWithOneOfItsParents) {
  begin_at(wire::Level::gaps_by_parent);
  pass({"answers/ann/1", "answers/bob/chat/1", "answers/eve/1"});
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  for (const LocalState* const state : {&log.state, &restored}) {
    for (const auto& [pattern, to] : std::vector<std::pair<std::string, std::uint64_t>>{{"answers/ann/*", 1},
                                                                                        {"answers/ann/1", 1},
                                                                                        {"answers/bob/**", 2},
                                                                                        {"answers/bob/chat/*", 2},
                                                                                        {"answers/bob/mail/*", 0},
                                                                                        {"answers/joe/*", 0},
                                                                                        {"answers/*/1", 3},
                                                                                        {"*/ann/1", 3},
                                                                                        {"**", 3}}) {
      EXPECT_EQ(gap_to(*state, pattern, 0), to) << pattern;
      EXPECT_EQ(gap_to(*state, pattern, to), 0U) << pattern;
    }
  }
}

TEST_F(Forgetting, AtLevel9IsAGapForTheWholePatternAndStaysOne) {
  begin_at(wire::Level::saved_state_13);
  pass({"answers/ann/1", "answers/bob/1"});
  EXPECT_TRUE(log.state.tables().forgotten_parents.rows().empty());
  EXPECT_EQ(log.state.topics().forgotten().rows().at("answers/**").to, Position{2});
  EXPECT_EQ(gap_to(log.state, "answers/joe/*", 0), 2U);
  log.apply(level_entry(wire::Level::gaps_by_parent));
  pass({"answers/eve/1"});
  EXPECT_EQ(gap_to(log.state, "answers/bob/*", 0), 2U);
  EXPECT_EQ(gap_to(log.state, "answers/bob/*", 2), 0U);
  EXPECT_EQ(gap_to(log.state, "answers/eve/*", 2), 3U);
}

TEST_F(Forgetting, Of100000UsersTellsAllWhoHaveMissedSomethingAndNoOthers) {
  constexpr std::uint64_t kUsers = 100'000;
  begin_at(wire::Level::gaps_by_parent);
  std::vector<std::string> topics;
  topics.reserve(kUsers);
  for (std::uint64_t user = 1; user <= kUsers; ++user) { topics.push_back(std::format("answers/{}/1", user)); }
  pass(topics);
  std::uint64_t told = 0;
  std::uint64_t needless = 0;
  for (std::uint64_t user = 1; user <= kUsers; ++user) {
    const std::string pattern = std::format("answers/{}/*", user);
    told += gap_to(log.state, pattern, user - 1) >= user ? 1 : 0;
    needless += gap_to(log.state, pattern, user) != 0 ? 1 : 0;
  }
  EXPECT_EQ(told, kUsers);
  EXPECT_EQ(needless, 0U);
}

TEST(ForgottenParents, AFullTableFoldsItsOldestRowsAndHidesNoLoss) {
  constexpr std::uint64_t kFolded = 100;
  ForgottenParents parents;
  const auto loss_of = [&parents](std::uint64_t user) {
    return parents.loss_of(Pattern::parse(std::format("{}/*", user)).value());
  };
  for (std::uint64_t user = 1; user <= kForgottenParentsMax + kFolded; ++user) {
    parents.add(std::format("{}/1", user), {.to = Position{user}, .at = raft::Index{user}});
  }
  EXPECT_EQ(parents.rows().size(), kForgottenParentsMax + 1);
  EXPECT_EQ(loss_of(7).to, Position{kFolded});
  EXPECT_EQ(loss_of(7).at, raft::Index{kFolded});
  EXPECT_EQ(loss_of(kFolded + 2).to, Position{kFolded + 2});
  parents.add("50/older", {.to = Position{3}, .at = raft::Index{3}});
  EXPECT_GE(loss_of(50).to, Position{50});
}

}  // namespace
}  // namespace weir::broker::test
