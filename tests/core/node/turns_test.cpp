// Work in steps: others have their turn between them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/core/tasks/turns.hpp"

namespace weir::broker::test {
namespace {

Turns::Step step_of(std::string& done, char name, int steps) {
  return [&done, name, steps](std::size_t /*looks*/) mutable {
    done += name;
    return --steps == 0;
  };
}

TEST(Turns, TakeOneStepEachInOrder) {
  int asked = 0;
  std::string done;
  Turns turns([&asked] { ++asked; });
  turns.begin(step_of(done, 'a', 3));
  turns.begin(step_of(done, 'b', 1));
  turns.begin(step_of(done, 'c', 2));
  EXPECT_EQ(done, "abc") << "the first step is taken at once";
  for (int i = 0; i < 3; ++i) { turns.go_on(); }
  EXPECT_EQ(done, "abcaca");
  const int asked_before = asked;
  turns.go_on();
  EXPECT_EQ(done, "abcaca");
  EXPECT_EQ(asked, asked_before) << "nothing is left";
}

TEST(Turns, SayHowFarAStepMayGo) {
  std::size_t told = 0;
  Turns turns([] {}, 7);
  turns.begin([&told](std::size_t looks) {
    told = looks;
    return true;
  });
  EXPECT_EQ(told, 7U);
}

}  // namespace
}  // namespace weir::broker::test
