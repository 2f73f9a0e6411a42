// What stands between the net threads and the core: publishes that go over together, readers that share what they read.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/service/gateway.hpp"
#include "broker/service/thread/tail.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker {
namespace {

using test::NodeFixture;
using testing::ElementsAre;
using testing::IsEmpty;

/// A node that leads alone. One thread plays both parts; nothing runs but in run().
class HandOver : public testing::Test {
 protected:
  HandOver() {
    alone.unsettled = [this] { boost::asio::post(context, [this] { alone.node->settle(); }); };
    alone.restart();
    gateway = std::make_unique<Gateway>(context.get_executor(), *alone.node);
    alone.join();
    alone.lead();
    run();
  }
  void run() {
    std::size_t ran = 0;
    do {
      context.restart();
      ran = context.poll();
      alone.settle();
    } while (ran > 0);
  }
  void store(const std::string& id) {
    alone.publish({.events = {{.id = id}}});
    run();
  }

  boost::asio::io_context context{1};
  NodeFixture alone{{"n1"}};
  std::unique_ptr<Gateway> gateway;
};

class PublishLanes : public HandOver {
 protected:
  void publish(const std::string& id) {
    lane->write(*to_write_request(test::bytes_of({.events = {{.id = id}}})), {.timeout_ms = 1'000},
                [this](const wire::Outcome& outcome) { outcomes.push_back(test::text_of(outcome)); });
  }
  std::shared_ptr<PublishLane> lane = gateway->lane(context.get_executor());
  std::vector<std::string> outcomes;
};

TEST_F(PublishLanes, WhatIsReadyTogetherSharesAnEntry) {
  const auto last = alone.node->status().last_index;
  for (const char* id : {"a", "b", "c", "a"}) { publish(id); }
  EXPECT_THAT(outcomes, IsEmpty()) << "nothing is answered from within";
  run();
  EXPECT_EQ(alone.node->status().last_index, last.next());
  EXPECT_THAT(outcomes, ElementsAre("0@1", "1@2", "2@3", "0@1d"));
  publish("d");
  run();
  EXPECT_EQ(alone.node->status().last_index, last.next().next());
  EXPECT_THAT(outcomes.back(), "3@4");
}

/// A connection that pipelines: each turn of the net thread reads one request.
class PipelinedWrites : public PublishLanes {
 protected:
  void publish_in_turns(std::size_t count) {
    publish(std::to_string(count));
    if (count > 1) {
      boost::asio::post(context, [this, count] { publish_in_turns(count - 1); });
    }
  }
  std::uint64_t entries_for(std::size_t count) {
    const auto last = alone.node->status().last_index;
    publish_in_turns(count);
    context.restart();
    while (context.poll_one() > 0) {
      alone.settle();  // a disk without delay, so that only the lane batches
    }
    run();
    EXPECT_EQ(outcomes.size(), count);
    return alone.node->status().last_index.value - last.value;
  }
};

TEST_F(PipelinedWrites, ShareAnEntry) {
  EXPECT_EQ(entries_for(10), 1U);
}

TEST_F(PipelinedWrites, AreHandedOverWhileMoreKeepComing) {
  EXPECT_GT(entries_for(100), 2U);
}

TEST_F(PublishLanes, AnswersLeaveAtTheEndOfTheCoresTurn) {
  TurnEnd end;
  Gateway with_end(context.get_executor(), *alone.node, nullptr, end.for_answers());
  lane = with_end.lane(context.get_executor());
  publish("a");
  publish("b");
  run();
  EXPECT_THAT(outcomes, IsEmpty());
  end.run();
  run();
  EXPECT_THAT(outcomes, ElementsAre("0@1", "1@2"));
}

TEST_F(PublishLanes, WhoeverIsAnsweredCanWaitForTheAnswersThatCameAlong) {
  lane->write(*to_write_request(test::bytes_of({.events = {{.id = "a"}}})), {.timeout_ms = 1'000},
              [this](const wire::Outcome& outcome) {
                EXPECT_TRUE(lane->hands_out());
                lane->after_answers([this] { outcomes.emplace_back("the end"); });
                outcomes.push_back(test::text_of(outcome));
              });
  publish("b");
  run();
  EXPECT_FALSE(lane->hands_out());
  EXPECT_THAT(outcomes, ElementsAre("0@1", "1@2", "the end"));
}

TEST_F(PublishLanes, RefusalsComeBackTheSameWay) {
  alone.node->drain(1'000, [] {});
  publish("a");
  publish("b");
  run();
  EXPECT_THAT(outcomes, ElementsAre("draining(0)", "draining(0)"));
}

/// Answers that arrive together are given out at a pace.
class PacedAnswers : public PublishLanes {
 protected:
  void publish(const std::string& id, PublishLane::Done then) {
    lane->write(*to_write_request(test::bytes_of({.events = {{.id = id}}})), {.timeout_ms = 1'000}, std::move(then));
  }
  /// Takes longer than one turn may give out answers.
  static void spend_a_turn() {
    const auto began = std::chrono::steady_clock::now();
    while (std::chrono::steady_clock::now() < began + std::chrono::milliseconds(10)) {}
  }
  void take_long(const std::string& what) {
    boost::asio::post(context, [this] { outcomes.emplace_back("other work"); });
    spend_a_turn();
    outcomes.push_back(what);
  }
};

TEST_F(PacedAnswers, OneThatTakesLongLetsOtherWorkPassBeforeTheNext) {
  publish("a", [this](const wire::Outcome& outcome) { take_long(test::text_of(outcome)); });
  publish("b", [this](const wire::Outcome& outcome) { outcomes.push_back(test::text_of(outcome)); });
  run();
  EXPECT_THAT(outcomes, ElementsAre("0@1", "other work", "1@2"));
}

TEST_F(PacedAnswers, WhatWaitsForAllOfThemIsDoneAtTheSamePace) {
  publish("a", [this](const wire::Outcome& outcome) {
    EXPECT_TRUE(lane->hands_out());
    lane->after_answers([this] { take_long("a is written"); });
    outcomes.push_back(test::text_of(outcome));
  });
  publish("b", [this](const wire::Outcome& outcome) {
    lane->after_answers([this] { outcomes.emplace_back("b is written"); });
    outcomes.push_back(test::text_of(outcome));
  });
  run();
  EXPECT_FALSE(lane->hands_out());
  EXPECT_THAT(outcomes, ElementsAre("0@1", "1@2", "a is written", "other work", "b is written"));
}

TEST_F(PacedAnswers, LaterOnesDoNotOvertakeThoseThatWait) {
  alone.node->drain(1'000, [] {});  // refuses at once, so that an answer arrives while others wait
  for (const char* id : {"a", "b", "c", "d", "e", "f", "g", "h"}) {
    publish(id, [this, id](const wire::Outcome& /*refused*/) {
      if (outcomes.empty()) {
        publish("late", [this](const wire::Outcome& /*refused*/) { outcomes.emplace_back("late"); });
      }
      spend_a_turn();
      outcomes.emplace_back(id);
    });
  }
  run();
  EXPECT_THAT(outcomes, ElementsAre("a", "b", "c", "d", "e", "f", "g", "h", "late"));
}

class Tails : public HandOver {
 protected:
  using Result = Tail::Result;
  /// The place in `results` that the answer comes to.
  std::size_t read(ReadState from, ReadLimits limits = {}) {
    results.emplace_back();
    tail->read(from, limits, [this, place = results.size() - 1](const Result& result) { results[place] = result; });
    return results.size() - 1;
  }
  [[nodiscard]] std::shared_ptr<const ReadBatch> batch(std::size_t place) const {
    return results[place] && *results[place] ? **results[place] : nullptr;
  }

  std::shared_ptr<DeliveryRounds> rounds = std::make_shared<DeliveryRounds>(context.get_executor());
  std::shared_ptr<Tail> tail = std::make_shared<Tail>(
      *gateway, context.get_executor(), std::make_shared<const Selector>(test::selector_of({"t"})), rounds);
  std::vector<std::optional<Result>> results;
};

TEST_F(Tails, ReadersAtOnePlaceShareARead) {
  store("a");
  store("b");
  const std::size_t first = read({});
  const std::size_t same = read({});
  ReadState behind_one;
  behind_one.after = Position{1};
  const std::size_t elsewhere = read(behind_one);
  const std::size_t less = read({}, {.events_max = 1});
  EXPECT_FALSE(results[first]) << "never from within";
  run();
  ASSERT_NE(batch(first), nullptr);
  EXPECT_EQ(batch(first)->events.size(), 2U);
  EXPECT_EQ(batch(same), batch(first));
  ASSERT_NE(batch(elsewhere), nullptr);
  EXPECT_EQ(batch(elsewhere)->events.size(), 1U);
  ASSERT_NE(batch(less), nullptr);
  EXPECT_EQ(batch(less)->events.size(), 1U);
  store("c");
  const std::size_t later = read({});
  run();
  EXPECT_EQ(batch(later)->events.size(), 3U) << "a read that has ended answers nobody else";
}

TEST_F(Tails, AnAnswerThatTakesLongLetsOtherWorkPassBeforeTheNext) {
  using Clock = DeliveryRounds::Clock;
  std::vector<std::string> done;
  tail->read({}, {}, [&](const Result& /*result*/) {
    boost::asio::post(context, [&done] { done.emplace_back("other work"); });
    const auto began = Clock::now();
    while (Clock::now() < began + std::chrono::milliseconds(5)) {}
    done.emplace_back("first");
  });
  tail->read({}, {}, [&done](const Result& /*result*/) { done.emplace_back("second"); });
  run();
  EXPECT_THAT(done, ElementsAre("first", "other work", "second"));
}

TEST_F(Tails, AnEventWakesAllThatWaitOnceAndNobodyWhoHasGone) {
  int first = 0;
  int second = 0;
  int gone = 0;
  const auto waits = tail->wait(Position{}, raft::Index{}, [&first] { ++first; });
  const auto also = tail->wait(Position{}, raft::Index{}, [&second] { ++second; });
  {
    const auto leaves = tail->wait(Position{}, raft::Index{}, [&gone] { ++gone; });
    run();
  }
  EXPECT_EQ(first + second, 0);
  for (const char* id : {"a", "b"}) {
    store(id);
    EXPECT_EQ(first, 1);
    EXPECT_EQ(second, 1);
  }
  EXPECT_EQ(gone, 0);
}

TEST_F(Tails, ManyReadersAreWokenTogetherForAllThatHasCome) {
  struct Follower {
    std::optional<Tail::Waiting> waiting;
    std::uint64_t seen = 0;
    std::uint64_t woken = 0;
  };
  std::uint64_t stored = 0;
  std::vector<Follower> followers(300);
  std::function<void(Follower*)> follow = [&](Follower* one) {
    one->seen = stored;
    one->waiting.emplace(tail->wait(Position{stored}, raft::Index{}, [&follow, one] {
      ++one->woken;
      follow(one);
    }));
  };
  for (Follower& one : followers) { follow(&one); }
  run();

  const auto began = DeliveryRounds::Clock::now();
  constexpr std::uint64_t kEvents = 100;
  while (stored < kEvents) {
    ++stored;
    store(std::to_string(stored));
  }
  const auto has_all = [&](const Follower& one) { return one.seen == kEvents; };
  while (!std::ranges::all_of(followers, has_all) && DeliveryRounds::Clock::now() < began + std::chrono::seconds(20)) {
    context.restart();
    context.run_one_for(DeliveryRounds::kPauseMax);
    run();
  }
  // However long this takes, 300 readers pause for 9 ms at least.
  const auto pauses = (DeliveryRounds::Clock::now() - began) / std::chrono::milliseconds(9);
  for (const Follower& one : followers) {
    ASSERT_TRUE(has_all(one)) << one.seen;
    ASSERT_LE(one.woken, 2 + static_cast<std::uint64_t>(pauses));
  }
}

TEST_F(Tails, OneThatIsWokenMayEndTheWaitOfAnother) {
  std::optional<Tail::Waiting> other;
  int woken = 0;
  const auto waits = tail->wait(Position{}, raft::Index{}, [&] {
    ++woken;
    other.reset();
  });
  other.emplace(tail->wait(Position{}, raft::Index{}, [&woken] { woken += 100; }));
  run();
  store("a");
  EXPECT_EQ(woken, 1);
}

TEST_F(Tails, AWatchThatOutlivesTheCoreHasNobodyToTell) {
  auto core = std::make_unique<boost::asio::io_context>(1);
  auto another = std::make_unique<Gateway>(core->get_executor(), *alone.node);
  std::optional<Gateway::Watch> watch(another->watch(std::make_shared<const Selector>(test::selector_of({"t"})),
                                                     Position{}, context.get_executor(), [] {}));
  another.reset();
  core.reset();
  watch.reset();
}

TEST_F(Tails, OneThatIsBehindIsWokenThoughOthersWaitFurtherOn) {
  store("a");
  store("b");
  int behind = 0;
  int up_to_date = 0;
  const auto waits = tail->wait(Position{2}, raft::Index{}, [&up_to_date] { ++up_to_date; });
  run();
  EXPECT_EQ(up_to_date, 0);
  const auto late = tail->wait(Position{1}, raft::Index{}, [&behind] { ++behind; });
  run();
  EXPECT_EQ(behind, 1);
}

TEST_F(Tails, ARemovalBetweenAReadAndItsWaitWakesTheReader) {
  store("a");
  const std::size_t before = read({});
  run();
  alone.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  run();
  const std::size_t after = read(batch(before)->next);
  run();
  ASSERT_FALSE(batch(after)->lifecycle.is_live);
  int informed = 0;
  int uninformed = 0;
  const auto waits = tail->wait(Position{1}, batch(after)->read_at, [&informed] { ++informed; });
  run();
  EXPECT_EQ(informed, 0);
  const auto late = tail->wait(Position{1}, batch(before)->read_at, [&uninformed] { ++uninformed; });
  run();
  EXPECT_EQ(uninformed, 1);
}

}  // namespace
}  // namespace weir::broker
