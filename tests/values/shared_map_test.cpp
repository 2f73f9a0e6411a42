#include "values/shared_map.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <map>
#include <random>
#include <utility>
#include <vector>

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
