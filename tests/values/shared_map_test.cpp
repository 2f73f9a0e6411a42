#include "values/shared_map.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "values/shared_name_map.hpp"

namespace weir::values {
namespace {

using Row = std::pair<const std::uint64_t, int>;

TEST(SharedMap, EveryCopyStaysWhatAMapWasAtThatTime) {
  std::mt19937_64 random(1);
  std::vector<std::pair<SharedMap<Row>, std::map<std::uint64_t, int>>> versions(1);
  for (int step = 0; step < 600; ++step) {
    auto [shared, model] = versions.back();
    if (const std::uint64_t key = random() % 100; random() % 3 == 0) {
      shared.erase(key);
      model.erase(key);
    } else {
      shared.put(key, {key, step});
      model[key] = step;
    }
    versions.emplace_back(shared, model);
  }
  for (const auto& [shared, model] : versions) {
    ASSERT_THAT(shared, testing::ElementsAreArray(model));
    for (std::uint64_t key = 0; key <= 100; ++key) {
      const Row* const found = shared.find(key);
      ASSERT_EQ(found == nullptr ? -1 : found->second, model.contains(key) ? model.at(key) : -1);
      ASSERT_EQ(std::ptrdiff_t(shared.partition_point([key](const Row& row) { return row.first < key; })),
                std::distance(model.begin(), model.lower_bound(key)));
    }
  }
}

TEST(SharedNameMap, ReadsLikeAMapAndOutlivesTheCopiesThatItCameFrom) {
  std::mt19937_64 random(1);
  SharedNameMap<int> shared;
  std::map<std::string, int> model;
  for (int step = 0; step < 600; ++step) {
    const SharedNameMap<int> before = shared;
    const auto model_before = model;
    const std::string name = "a name that is too long for a string's own buffer " + std::to_string(random() % 50);
    if (random() % 3 == 0) {
      shared.erase(name);
      model.erase(name);
    } else {
      shared.put(name, step);
      model[name] = step;
    }
    ASSERT_THAT(before, testing::ElementsAreArray(model_before));
    ASSERT_THAT(shared, testing::ElementsAreArray(model));
    ASSERT_EQ(shared == before, model == model_before);
    ASSERT_EQ(shared.contains(name), model.contains(name));
    ASSERT_EQ(std::distance(shared.begin(), shared.find(name)), std::distance(model.begin(), model.find(name)));
    ASSERT_EQ(std::distance(shared.begin(), shared.upper_bound(name)),
              std::distance(model.begin(), model.upper_bound(name)));
  }
}

struct CountsCopies {
  explicit CountsCopies(int& counter) : copies(&counter) {}
  CountsCopies(const CountsCopies& other) : copies(other.copies) { ++*copies; }
  CountsCopies(CountsCopies&&) = default;
  int* copies;
};

TEST(SharedMap, AChangeOfACopyTouchesFewOfItsValues) {
  for (const std::uint64_t stride : {1UL, 1000UL, 1UL << 32U}) {
    int copies = 0;
    SharedMap<CountsCopies> large;
    for (std::uint64_t key = 0; key < 20'000; ++key) { large.put(key * stride, CountsCopies(copies)); }
    for (std::uint64_t key = 0; key < 20'000; key += 97) {
      copies = 0;
      SharedMap<CountsCopies> changed = large;
      changed.erase(key * stride);
      changed.put(key * stride, CountsCopies(copies));
      ASSERT_LT(copies, 100) << "key " << key * stride;
    }
  }
}

}  // namespace
}  // namespace weir::values
