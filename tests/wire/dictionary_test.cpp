#include "wire/dictionary.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace weir::wire {
namespace {

[[nodiscard]] bool are_distinct(const std::vector<std::string>& names) {
  return distinct({names.begin(), names.end()});
}

TEST(Dictionary, DistinctAgreesWithASetOfNames) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937 random(seed);
  for (int turn = 0; turn < 500; ++turn) {
    std::vector<std::string> names(random() % 300);
    for (auto& name : names) { name = std::to_string(random() % 20'000); }
    EXPECT_EQ(are_distinct(names), std::set(names.begin(), names.end()).size() == names.size());
  }
}

// Clients choose the names.
TEST(Dictionary, DistinctHoldsForNamesWhoseHashesEndAlike) {
  std::vector<std::string> names;
  for (int i = 0; names.size() < 200; ++i) {
    std::string name = std::to_string(i);
    if (std::hash<std::string_view>{}(name) % 512 == 0) { names.push_back(std::move(name)); }
  }
  EXPECT_TRUE(are_distinct(names));
  names.back() = names.front();
  EXPECT_FALSE(are_distinct(names));
}

}  // namespace
}  // namespace weir::wire
