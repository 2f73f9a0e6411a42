#include "broker/core/reading/selector_index.hpp"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>

#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

TEST(SelectorIndex, FindsWhatAskingEachSelectorFinds) {
  std::mt19937 dice(1);
  const auto name = [&dice](std::string_view letters) {
    std::string text(1, letters[dice() % letters.size()]);
    for (auto more = dice() % 4; more > 0; --more) { text += std::string("/") + letters[dice() % letters.size()]; }
    return text;
  };
  const auto pattern = [&] { return dice() % 50 == 0 ? "**" : name("abc*") + (dice() % 4 == 0 ? "/**" : ""); };
  SelectorIndex index;
  std::map<std::uint64_t, Selector> selectors;
  std::vector<std::uint64_t> found;
  for (int step = 0; step < 3'000; ++step) {
    const std::uint64_t number = dice() % 200;
    if (const auto known = selectors.extract(number)) {
      index.remove(known.mapped(), number);
    } else {
      index.add(selectors[number] = selector_of({pattern(), pattern()}), number);
    }
    const std::string topic = name("abc");
    std::vector<std::uint64_t> expected;
    for (const auto& [each, selector] : selectors) {
      if (selector.matches(topic)) { expected.push_back(each); }
    }
    index.find(topic, found);
    ASSERT_EQ(found, expected) << topic;
  }
}

TEST(SelectorIndex, FindsEveryOneOfACrowdThatSharesATopic) {
  const std::vector<Selector> topics{selector_of({"a"}), selector_of({"b"}), selector_of({"c"})};
  SelectorIndex index;
  for (std::uint64_t number = 0; number < 3'000; ++number) { index.add(topics[number % 3], number); }
  std::vector<std::uint64_t> expected;
  for (std::uint64_t number = 1; number < 3'000; number += 3) {
    if (number > 1'000 && number < 2'000) {
      index.remove(topics[1], number);
    } else {
      expected.push_back(number);
    }
  }
  std::vector<std::uint64_t> found;
  index.find("b", found);
  EXPECT_EQ(found, expected);
}

}  // namespace
}  // namespace weir::broker::test
