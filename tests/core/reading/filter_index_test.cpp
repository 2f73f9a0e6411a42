// Joining, leaving and matching cost what they change (docs/design/reading.md#live-delivery).
#include "broker/core/reading/filter_index.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/core/instructions.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

struct IndexedFilters {
  struct Filtered : FilterIndex::Owner {
    EventFilter filter;
  };

  Filtered& add(EventFilter filter) {
    Filtered& added = all.emplace_back();
    added.filter = std::move(filter);
    index.add(0, added.filter, added);
    return added;
  }
  ReadEvent next_event(const Event& event) {
    position = position.next();
    return {.entry = std::make_shared<const wire::PublishView>(view_of({.events = {event}})),
            .offset = {},
            .position = position};
  }
  std::vector<FilterIndex::Owner*> find(const ReadEvent& event) {
    std::vector<FilterIndex::Owner*> found;
    index.find(0, event, found);
    return found;
  }

  std::deque<Filtered> all;
  FilterIndex index;
  Position position;
};

TEST(FilterIndex, AnEventVisitsOnlyTheFilterWithItsKeyAndItsHeader) {
  IndexedFilters filters;
  for (int key = 0; key < 20; ++key) {
    for (int tenant = 0; tenant < 20; ++tenant) {
      filters.add({.keys = {std::to_string(key)}, .headers = {{"tenant", {std::to_string(tenant)}}}});
    }
  }
  EXPECT_THAT(filters.find(filters.next_event({.key = "3", .headers = {{"tenant", "7"}}})),
              testing::ElementsAre(&filters.all[67]));
  EXPECT_EQ(filters.index.counts().visits, 1U);
}

TEST(FilterIndex, AnEventVisitsOnlyTheFilterWithItsSource) {
  IndexedFilters filters;
  for (int user = 0; user < 20; ++user) { filters.add({.keys = {"k"}, .sources = {std::to_string(user)}}); }
  EXPECT_THAT(filters.find(filters.next_event({.source = "7", .key = "k"})), testing::ElementsAre(&filters.all[7]));
  EXPECT_EQ(filters.index.counts().visits, 1U);
}

TEST(FilterIndex, FiltersWithManyKeysAndValuesAreListedUnderWhatDiffers) {
  IndexedFilters filters;
  for (int user = 0; user < 100; ++user) {
    EventFilter filter;
    for (int i = 0; i < 8; ++i) {
      filter.keys.insert("shared-" + std::to_string(i));
      filter.headers["tenant"].insert(std::to_string((8 * user) + i));
    }
    filters.add(filter);
  }
  EXPECT_THAT(filters.find(filters.next_event({.key = "shared-1", .headers = {{"tenant", "81"}}})),
              testing::ElementsAre(&filters.all[10]));
  EXPECT_EQ(filters.index.counts().visits, 1U);
}

TEST(FilterIndex, JoiningAndLeavingCostTheSameInACrowd) {
  if (!kCountsInstructions) { GTEST_SKIP() << "instructions cannot be counted in this build"; }
  std::vector<std::uint64_t> instructions;
  for (const int crowd : {10, 5'000}) {
    IndexedFilters filters;
    for (int user = 0; user < crowd; ++user) { filters.add({.keys = {"popular", std::to_string(user)}}); }
    instructions.push_back(instructions_of([&] { filters.index.remove(filters.add({.keys = {"popular", "own"}})); }));
  }
  EXPECT_LT(instructions[1], 2 * instructions[0]);
}

TEST(FilterIndex, FindsWhatAScanFinds) {
  const std::uint64_t seed = seed_or(1);
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  std::mt19937_64 dice(seed);
  const auto word = [&dice] { return std::to_string(dice() % 8); };
  const auto name = [&dice] { return dice() % 2 == 0 ? "x" : "y"; };
  IndexedFilters filters;
  for (int round = 0; round < 300; ++round) {
    EventFilter filter;
    for (std::uint64_t left = dice() % 3 == 0 ? 0 : dice() % 12; left > 0; --left) { filter.keys.insert(word()); }
    for (std::uint64_t left = filter.keys.empty() ? 1 + (dice() % 3) : dice() % 20; left > 0; --left) {
      const char* const header = name();
      filter.headers[header].insert(word());
    }
    if (dice() % 6 == 0) { filter = {}; }
    for (std::uint64_t left = filter.is_empty() ? 2 : dice() % 3; left > 0; --left) { filter.sources.insert(word()); }
    filters.add(filter);
    if (dice() % 2 == 0) {
      filters.index.remove(filters.all.front());
      filters.all.pop_front();
    }
    const ReadEvent event = filters.next_event(
        {.source = word(), .key = word(), .headers = {{name(), word()}, {name(), word()}, {"X", word()}}});
    std::multiset<FilterIndex::Owner*> scanned;
    for (IndexedFilters::Filtered& each : filters.all) {
      if (each.filter.matches(event)) { scanned.insert(&each); }
    }
    const std::vector<FilterIndex::Owner*> found = filters.find(event);
    ASSERT_EQ(std::multiset<FilterIndex::Owner*>(found.begin(), found.end()), scanned);
  }
  for (const IndexedFilters::Filtered& each : filters.all) { filters.index.remove(each); }
  EXPECT_TRUE(filters.index.is_empty());
}

}  // namespace
}  // namespace weir::broker::test
