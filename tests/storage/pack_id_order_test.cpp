// The order of a pack's ids, against a plain sort of their keys.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <random>
#include <string>
#include <vector>

#include "storage/packs/id_order.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage::packs {
namespace {

TEST(IdOrder, IsThatOfAStableSortByKeys) {
  std::mt19937_64 random(test_seed());
  // Few pieces make keys that are equal, that begin with one another, and that differ late, also by a zero byte.
  const std::vector<std::string> pieces{
      "a", "b", std::string(1, '\0'), "\xff", "$1", std::string(7, 'a'), std::string(15, 'a')};
  for (int round = 0; round < 300; ++round) {
    std::deque<std::string> texts;
    const auto text = [&](std::uint64_t pieces_max) -> std::string_view {
      std::string& made = texts.emplace_back();
      for (std::uint64_t left = random() % (pieces_max + 1); left > 0; --left) {
        made += pieces[random() % pieces.size()];
      }
      return made;
    };
    const std::uint64_t scope_pieces = random() % 3;
    const std::uint64_t id_pieces = random() % 9;
    std::vector<Id> ids(random() % 300);
    std::vector<const Id*> sorted;
    for (Id& id : ids) {
      id = {.topic = text(scope_pieces), .source = text(scope_pieces), .id = text(id_pieces)};
      sorted.push_back(&id);
    }
    std::vector<const Id*> expected = sorted;
    std::ranges::stable_sort(expected, {}, [](const Id* id) { return sort_key(*id); });
    sort_ids(sorted);
    ASSERT_EQ(sorted, expected) << "round " << round;
  }
}

TEST(IdOrder, AKeyIsTheWholeTopicTheSourceAndTheId) {
  std::string key = "an earlier and longer key";
  write_sort_key(key, Id{.topic = "t$2", .source = "s", .id = "i"});
  EXPECT_EQ(key, std::string("t\0s\0i", 5));
}

}  // namespace
}  // namespace weir::storage::packs
