// FAULTS 72. What is asked of many topics at once: the searches say what a look at every topic and row would say,
// however small their steps, and take few looks where few are needed.
#include "broker/core/state/query/topic_search.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>

#include "broker/core/state/query/loss_search.hpp"
#include "raft/random.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

/// Asks in steps of so many looks until there is an answer.
template <class Search>
auto answer_of(Search& search, std::size_t step) {
  while (true) {
    std::size_t looks = step;
    if (const auto found = search.go_on(looks)) { return *found; }
  }
}

/// Every row and topic looked at.
class PlainSearch {
 public:
  PlainSearch(const LocalState& state, const Selector& selector) : state_(state), selector_(selector) {}

  [[nodiscard]] std::vector<raft::Index> rows_after(Position after) const {
    std::vector<raft::Index> found;
    for (const auto& row : rows()) {
      if (row.first_position + (row.stored_count - 1) > after && kept_in(row) > 0) { found.push_back(row.log_index); }
    }
    return found;
  }
  [[nodiscard]] Position removed_to() const {
    Position removed;
    for (const TopicId topic : topics()) { removed = std::max(removed, state_.topics()[topic].removed_to); }
    return removed;
  }
  [[nodiscard]] LastStart last(std::uint64_t count) const {
    LastStart start;
    if (count == 0) {
      start.after = state_.last_position();
      return start;
    }
    std::uint64_t sum = 0;
    const auto all = rows();
    for (auto row = all.rbegin(); row != all.rend(); ++row) {
      sum += kept_in(*row);
      if (sum >= count) {
        start.after = row->first_position.prev();
        start.of_row = sum == count ? 0 : kept_in(*row) - (sum - count);
        return start;
      }
    }
    return start;
  }
  [[nodiscard]] std::uint64_t count_after(Position position) const {
    std::uint64_t count = 0;
    for (const TopicId topic : topics()) {
      const auto next = state_.events().next_part(topic, std::max(position, state_.removed_to()));
      if (!next) { continue; }
      Offset begin = next->part.first_offset;
      if (next->first_position + next->part.last <= position) {
        begin = begin + next->part.count;
      } else if (next->first_position <= position && next->is_alone) {
        begin = begin + (position - next->first_position + 1);
      }
      count += state_.events().next_offset(topic) - std::max(begin, state_.topics()[topic].first_offset);
    }
    return count;
  }

 private:
  [[nodiscard]] std::vector<EntryRow> rows() const {
    return state_.events().rows(raft::Index{1}, state_.applied_index().next(), SIZE_MAX);
  }
  [[nodiscard]] std::vector<TopicId> topics() const {
    std::vector<TopicId> found;
    for (std::size_t i = 0; i < state_.topics().size(); ++i) {
      if (selector_.matches(state_.topics()[TopicId{i}].name)) { found.emplace_back(i); }
    }
    return found;
  }
  [[nodiscard]] std::uint64_t kept_in(const EntryRow& row) const {
    std::uint64_t kept = 0;
    for (const auto& part : row.topics) {
      const Offset end = part.first_offset + part.count;
      const Offset begin = std::max(part.first_offset, state_.topics()[part.topic].first_offset);
      kept += selector_.matches(state_.topics()[part.topic].name) && end > begin ? end - begin : 0;
    }
    return kept;
  }

  const LocalState& state_;
  const Selector& selector_;
};

class SearchModel : public testing::Test {
 protected:
  std::string topic() {
    const std::array<std::string, 4> first{"a", "b", "hot", "k"};
    return first[random.between(0, 3)] + "/" + std::to_string(random.between(0, 30));
  }
  void apply_one() {
    if (random.between(0, 9) == 0) {
      const std::string name = topic();
      if (const auto known = log.state.topics().find(name)) {
        const auto info = log.state.topics().info(*known);
        log.apply(retain_entry({{name, info.first_offset + random.between(0, 5)}}));
      }
      return;
    }
    Request request;
    for (std::uint32_t left = random.between(1, 6); left > 0; --left) {
      request.events.push_back({.topic = random.between(0, 2) == 0 ? topic() : "hot/1"});
    }
    log.publish({request});
  }
  std::vector<raft::Index> rows_after(const Selector& selector, Position after, std::size_t step) {
    std::vector<raft::Index> found;
    RowSearch search(log.state, selector);
    while (true) {
      std::size_t looks = step;
      const auto next = search.next(after, looks);
      if (next == RowSearch::Found::nothing) { return found; }
      if (next == RowSearch::Found::row) {
        found.push_back(search.row().log_index);
        after = search.row().first_position + (search.row().stored_count - 1);
      }
    }
  }

  raft::Random random{seed_or(72)};
  Applying log;
};

TEST(NextCandidate, PassesOverNoNameThatMatches) {
  std::set<std::string> names;
  const std::array levels{"a", "a-b", "a0", "b", "b,", "bb", "c"};
  for (const std::string first : levels) {
    for (const std::string second : levels) {
      const std::string two = ("p/" + first).append("/").append(second);
      names.insert({"p/" + first, two, two + "$1"});
      for (const char* const third : levels) { names.insert(two + "/" + third); }
    }
  }
  std::size_t passed = 0;
  for (const char* const text : {"p/*/b", "p/*/b/*", "p/*/a/**", "*/a/*/b", "p/*/*/a", "p/**"}) {
    const Pattern pattern = Pattern::parse(text).value();
    for (auto name = names.begin(); name != names.end(); ++name) {
      const std::string next = pattern.next_candidate(*name);
      for (auto between = std::next(name); between != names.end() && *between < next; ++between, ++passed) {
        ASSERT_FALSE(pattern.matches(*between)) << text << " after " << *name << ": " << *between;
      }
    }
  }
  EXPECT_GT(passed, names.size());
}

TEST_F(SearchModel, Fault072SaysWhatALookAtEverythingWouldHoweverSmallTheSteps) {
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed_or(72)));
  const std::vector<Selector> selectors{
      selector_of({"**"}),         selector_of({"k/**"}),    selector_of({"*/7"}),      selector_of({"hot/1"}),
      selector_of({"a/3", "b/*"}), selector_of({"none/**"}), selector_of({"a/*", "**"})};
  for (int round = 0; round < 600; ++round) {
    apply_one();
    const Selector& selector = selectors[random.between(0, static_cast<std::uint32_t>(selectors.size()) - 1)];
    const PlainSearch plain(log.state, selector);
    const std::size_t step = random.between(1, random.between(0, 1) == 0 ? 9 : 500);
    const Position at{random.between(0, static_cast<std::uint32_t>(log.state.last_position().value))};
    ASSERT_EQ(rows_after(selector, at, step), plain.rows_after(at)) << round << " " << at.value << " by " << step;
    LossSearch removed(log.state, selector, {});
    ASSERT_EQ(answer_of(removed, step), plain.removed_to()) << round;
    const std::uint64_t count = random.between(0, 200);
    LastSearch last(log.state, selector, count);
    ASSERT_EQ(answer_of(last, step), count >= log.state.last_position().value ? LastStart{} : plain.last(count))
        << round << ", the last " << count;
    CountSearch behind(log.state, selector, at);
    ASSERT_EQ(answer_of(behind, step), plain.count_after(at)) << round << " " << at.value << " by " << step;
  }
}

/// 20,000 topics of which each has an event, made by one entry, and as many entries of another one.
class ManyTopics : public testing::Test {
 protected:
  static constexpr std::size_t kCount = 20'000;

  static void SetUpTestSuite() {
    log = std::make_unique<Applying>();
    log->publish({{.events = {{.topic = "quiet/1"}}}, {.events = {{.topic = "quiet/2"}}}});
    Request batch;
    for (std::size_t i = 0; i < kCount; ++i) {
      batch.events.push_back({.topic = "k/" + std::to_string(i), .body = "1"});
    }
    log->publish({batch});
    for (std::size_t i = 0; i < kCount; ++i) { log->publish({{.events = {{.topic = "hot", .body = "1"}}}}); }
  }
  static void TearDownTestSuite() { log.reset(); }

  template <class Search>
  static std::size_t looks_of(Search search) {
    std::size_t looks = kAllLooks;
    EXPECT_TRUE(search.go_on(looks).has_value());
    return kAllLooks - looks;
  }
  static const LocalState& state() { return log->state; }

  static std::unique_ptr<Applying> log;
  const Selector all = selector_of({"**"});
  const Selector quiet = selector_of({"quiet/*"});
  const Selector none = selector_of({"none/**"});
};
std::unique_ptr<Applying> ManyTopics::log;

TEST_F(ManyTopics, Fault072TheLastTenAreFoundFromTheEndOfTheLog) {
  EXPECT_EQ(looks_of(LastSearch(state(), all, 10)), 10U);
  EXPECT_LT(looks_of(LastSearch(state(), quiet, 10)), 500U) << "there are two, behind 20,000 rows";
}

TEST_F(ManyTopics, Fault072FewTopicsAreReadWithoutALookAtTheRowsBetween) {
  RowSearch search(state(), quiet);
  std::size_t looks = 500;
  EXPECT_EQ(search.next({}, looks), RowSearch::Found::row);
  EXPECT_EQ(search.next(Position{2}, looks), RowSearch::Found::nothing);
}

TEST_F(ManyTopics, Fault072ALagIsCountedAlongTheShorterWay) {
  EXPECT_LT(looks_of(CountSearch(state(), all, state().last_position().prev())), 5U);
  EXPECT_LT(looks_of(CountSearch(state(), quiet, {})), 500U);
}

TEST_F(ManyTopics, Fault072WhatWasRemovedOfOthersIsNotLookedThrough) {
  EXPECT_LT(looks_of(LossSearch(state(), none, {})), 500U);
}

TEST_F(ManyTopics, AWildcardInTheMiddleCostsItsValuesAndNotAllTopics) {
  EXPECT_LT(looks_of(CountSearch(state(), selector_of({"*/12345"}), {})), 500U);
}

TEST_F(ManyTopics, Fault072AWalkThatIsLongEndsWithItsLooks) {
  std::size_t looks = 1'000;
  EXPECT_FALSE(LastSearch(state(), selector_of({"*/*/x", "*/*/y"}), 1).go_on(looks).has_value());
  EXPECT_EQ(looks, 0U);
}

}  // namespace
}  // namespace weir::broker::test
