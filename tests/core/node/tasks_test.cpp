// The shape of background work (docs/design.md#background-tasks).
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/task_list.hpp"

namespace weir::broker {
namespace {

using Calls = std::vector<std::string>;

/// Notes what it is told.
class NotingTask : public Task {
 public:
  NotingTask(std::string name, Calls& calls) : name_(std::move(name)), calls_(calls) {}

  void tick() override { calls_.push_back(name_); }
  [[nodiscard]] bool is_behind() const override { return is_behind_; }
  void role_changed() override { calls_.push_back(name_ + " hears"); }
  void reset() override { calls_.push_back(name_ + " resets"); }
  void stop(const std::string& why) override { calls_.push_back(name_ + " stops: " + why); }

  void fall_behind() { is_behind_ = true; }
  [[nodiscard]] std::function<void()> callback() {
    return scope().guard([this] { calls_.push_back(name_ + " is called back"); });
  }

 private:
  std::string name_;
  Calls& calls_;
  bool is_behind_ = false;
};

class Tasks : public testing::Test {
 protected:
  void add_one_of_each() {
    rows_.add(role_, {1}, DependsOn::role);
    rows_.add(state_, {1}, DependsOn::state);
    rows_.add(log_, {1}, DependsOn::log);
    rows_.add(free_, {1}, DependsOn::nothing);
  }
  [[nodiscard]] std::vector<std::function<void()>> callbacks() {
    return {role_.callback(), state_.callback(), log_.callback(), free_.callback()};
  }
  Calls calls_of(const std::vector<std::function<void()>>& callbacks) {
    for (const auto& callback : callbacks) { callback(); }
    return take();
  }
  Calls tick(std::uint64_t number = 1) {
    list_.tick(number);
    return take();
  }
  Calls take() { return std::exchange(calls_, {}); }

  Calls calls_;
  TaskList::Stage stage_ = TaskList::Stage::ready;
  NotingTask role_{"role", calls_};
  NotingTask state_{"state", calls_};
  NotingTask log_{"log", calls_};
  NotingTask free_{"free", calls_};
  Loop loop_{[this] {
               while (loop_.take_request()) { calls_.emplace_back("settle"); }
             },
             [this] { calls_.emplace_back("turn"); }};
  TaskList list_{loop_, [this] { return stage_; }};
  TaskList::Rows rows_ = list_.in(Section::storage);
};

TEST_F(Tasks, RowsAreTickedInTheirOrderWithTheirPeriods) {
  rows_.add(log_, {3}, DependsOn::log);
  rows_.add([this] { calls_.emplace_back("function"); }, {2}, DependsOn::log);
  rows_.add(state_, {0}, DependsOn::state);
  EXPECT_EQ(tick(1), Calls{});
  EXPECT_EQ(tick(2), Calls{"function"});
  EXPECT_EQ(tick(3), Calls{"log"});
  EXPECT_EQ(tick(6), (Calls{"log", "function"}));
}

TEST_F(Tasks, SettleRunsOnceBetweenTheRowThatRequestedItAndTheNext) {
  const auto request_twice = [this] {
    loop_.request_settle();
    loop_.request_settle();
    calls_.emplace_back("requested");
  };
  rows_.add(request_twice, {1}, DependsOn::log);
  rows_.add(log_, {1}, DependsOn::log);
  EXPECT_EQ(tick(), (Calls{"requested", "settle", "log"}));
}

TEST_F(Tasks, CallFromACallbackIsPartOfTheInputThatIsBeingHandled) {
  auto client = loop_.handler([this](const char* name) {
    calls_.emplace_back(name);
    loop_.request_settle();
  });
  loop_.handle([&] {
    client("nested");
    calls_.emplace_back("returned");
  });
  client("alone");
  EXPECT_EQ(take(), (Calls{"nested", "returned", "settle", "alone", "settle"}));
}

TEST_F(Tasks, RequestsShareATurnUntilItBegins) {
  loop_.request_turn();
  loop_.request_turn();
  EXPECT_EQ(take(), Calls{"turn"});
  loop_.begin_turn();
  loop_.request_turn();
  EXPECT_EQ(take(), Calls{"turn"});
}

TEST_F(Tasks, SectionsRunInTheirOrderWhicheverGotItsRowsFirst) {
  list_.in(Section::readers).add(role_, {1}, DependsOn::role);
  list_.in(Section::clocks).add(state_, {1}, DependsOn::state);
  list_.in(Section::readers).add(log_, {1}, DependsOn::log);
  list_.in(Section::clocks).add(free_, {1}, DependsOn::nothing);
  EXPECT_EQ(tick(), (Calls{"state", "free", "role", "log"}));
}

TEST_F(Tasks, TaskThatIsBehindIsTickedOnceWithEveryTickButNotDuringAnInstall) {
  rows_.add(state_, {100}, DependsOn::state);
  state_.fall_behind();
  EXPECT_EQ(tick(99), Calls{"state"});
  EXPECT_EQ(tick(100), Calls{"state"});
  stage_ = TaskList::Stage::installing;
  EXPECT_EQ(tick(101), Calls{});
}

TEST_F(Tasks, RowIsTickedOnlyWhileTheNodeHasWhatItDependsOn) {
  add_one_of_each();
  stage_ = TaskList::Stage::without_log;
  EXPECT_EQ(tick(), Calls{"free"});
  stage_ = TaskList::Stage::installing;
  EXPECT_EQ(tick(), (Calls{"log", "free"}));
  stage_ = TaskList::Stage::ready;
  EXPECT_EQ(tick(), (Calls{"role", "state", "log", "free"}));
  stage_ = TaskList::Stage::failed;
  EXPECT_EQ(tick(), Calls{});
}

TEST_F(Tasks, InstallCancelsWorkForTheOldStateAndNoOther) {
  add_one_of_each();
  const auto earlier = callbacks();
  list_.install();
  EXPECT_EQ(take(), (Calls{"role resets", "state resets"}));
  EXPECT_EQ(calls_of(earlier), (Calls{"log is called back", "free is called back"}));
  EXPECT_EQ(calls_of(callbacks()).size(), 4U);
}

TEST_F(Tasks, EndOfAnInstallResetsWhatANewLeaderHasLearntFromTheOldState) {
  add_one_of_each();
  list_.installed();
  EXPECT_EQ(take(), Calls{"role resets"});
}

TEST_F(Tasks, ChangeOfRoleIsToldToAllAndCancelsOnlyWorkForTheRole) {
  add_one_of_each();
  const auto earlier = callbacks();
  list_.role_changed();
  EXPECT_EQ(take(), (Calls{"role hears", "state hears", "log hears", "free hears", "role resets"}));
  EXPECT_EQ(calls_of(earlier), (Calls{"state is called back", "log is called back", "free is called back"}));
}

TEST_F(Tasks, InstallThatBeginsWithinATickHoldsBackTheRestOfIt) {
  const auto install = [this] {
    list_.install();
    stage_ = TaskList::Stage::installing;
  };
  rows_.add(install, {1}, DependsOn::log);
  add_one_of_each();
  EXPECT_EQ(tick(), (Calls{"role resets", "state resets", "log", "free"}));
}

TEST_F(Tasks, FailureWithinATickStopsAllAndEndsIt) {
  const auto fail = [this] {
    stage_ = TaskList::Stage::failed;
    list_.stop("x");
  };
  rows_.add(fail, {1}, DependsOn::nothing);
  add_one_of_each();
  EXPECT_EQ(tick(), (Calls{"role stops: x", "state stops: x", "log stops: x", "free stops: x"}));
}

TEST(Scope, GuardedCallbackGetsItsArgumentsUntilTheScopeIsCancelledOrGone) {
  std::optional<Scope> scope(std::in_place);
  int sum = 0;
  const auto add = [&sum](std::unique_ptr<int> number) { sum += *number; };
  auto first = scope->guard(add);
  first(std::make_unique<int>(1));
  scope->cancel();
  auto second = scope->guard(add);
  first(std::make_unique<int>(10));
  second(std::make_unique<int>(100));
  scope.reset();
  second(std::make_unique<int>(1000));
  EXPECT_EQ(sum, 101);
}

TEST(Scope, CancelledStepIsFinishedWithoutRunning) {
  Scope scope;
  std::size_t looked = 0;
  auto step = scope.guard_step([&looked](std::size_t looks) {
    looked += looks;
    return false;
  });
  EXPECT_FALSE(step(7));
  scope.cancel();
  EXPECT_TRUE(step(7));
  EXPECT_EQ(looked, 7U);
}

TEST(Scope, TokenTellsOfACancellation) {
  Scope scope;
  const Scope::Token token = scope.token();
  EXPECT_FALSE(token.is_cancelled());
  scope.cancel();
  EXPECT_TRUE(token.is_cancelled());
  EXPECT_FALSE(scope.token().is_cancelled());
}

TEST(Backoff, PauseDoublesUpToItsLimit) {
  Backoff backoff(Backoff::Limits{.first_us = 10, .longest_us = 50});
  EXPECT_TRUE(backoff.is_over(0));
  for (const std::uint64_t pause_us : {10U, 20U, 40U, 50U, 50U}) {
    backoff.fail(1000);
    EXPECT_FALSE(backoff.is_over(1000 + pause_us - 1));
    EXPECT_TRUE(backoff.is_over(1000 + pause_us));
  }
  EXPECT_EQ(backoff.failures(), 5U);
}

TEST(Backoff, ResetEndsThePauseAndKeepsTheLimits) {
  Backoff backoff(Backoff::Limits{.first_us = 10, .longest_us = 50});
  backoff.fail(1000);
  backoff.fail(1000);
  backoff.reset();
  EXPECT_TRUE(backoff.is_over(0));
  EXPECT_EQ(backoff.failures(), 0U);
  backoff.fail(2000);
  EXPECT_EQ(backoff.until_us(), 2010U);
}

}  // namespace
}  // namespace weir::broker
