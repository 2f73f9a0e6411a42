#include "broker/core/state/tables/topics/pattern_tree.hpp"

#include <gtest/gtest.h>

#include <array>
#include <map>

#include "raft/random.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

TEST(PatternTree, FindsWhatEachPatternWouldSayByItself) {
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed_or(5)));
  raft::Random random(seed_or(5));
  const std::array<std::string, 6> levels{"a", "b", "c", "*", "+", "a"};
  const auto name = [&](std::uint32_t kinds) {
    std::string text = levels[random.between(0, kinds)];
    for (std::uint32_t more = random.between(0, 3); more > 0; --more) {
      text += "/" + levels[random.between(0, kinds)];
    }
    return text;
  };
  PatternTree tree;
  std::map<std::uint64_t, Pattern> patterns;
  for (std::uint64_t number = 1; number <= 4'000; ++number) {
    const std::string text = name(5) + (random.between(0, 3) == 0 ? "/**" : "");
    const Pattern pattern = Pattern::parse(text).value();
    tree.add(pattern, number);
    patterns.emplace(number, pattern);
    if (random.between(0, 2) != 0) {
      const auto gone = patterns.lower_bound(random.between(1, static_cast<std::uint32_t>(number)));
      if (gone != patterns.end()) {
        tree.remove(gone->second, gone->first);
        patterns.erase(gone);
      }
    }
    const std::string topic = name(2);
    std::vector<std::uint64_t> found;
    tree.find(topic, found);
    std::ranges::sort(found);
    std::vector<std::uint64_t> expected;
    for (const auto& [other, known] : patterns) {
      if (known.matches(topic)) { expected.push_back(other); }
    }
    ASSERT_EQ(found, expected) << topic;
  }
}

}  // namespace
}  // namespace weir::broker::test
