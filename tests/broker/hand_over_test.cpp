// What stands between the net threads and the core: publishes that go over together, readers that wait.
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

TEST_F(PublishLanes, ALargeBatchIsFramedInSeveralTurnsAndKeepsItsPlace) {
  constexpr std::size_t kBodyBytes = 300'000;
  const auto publish_large = [this] {
    const test::Event large{.body = std::string(kBodyBytes, 'x')};
    lane->write(test::view_of({.events = {large, large, large}}), {.timeout_ms = 1'000},
                [this](const wire::Outcome& outcome) { outcomes.push_back(test::text_of(outcome)); });
  };
  gateway->set_backpressure({.wants_frames = true});
  publish("a");
  publish_large();
  context.restart();
  context.poll_one();
  gateway->set_backpressure({});  // what has begun is finished
  publish("b");
  context.poll_one();
  alone.settle();
  EXPECT_EQ(alone.node->counters().disk.framed_bytes, 0U);
  run();
  EXPECT_THAT(outcomes, ElementsAre("0@1", "1@2 2@3 3@4", "4@5"));
  EXPECT_EQ(alone.node->counters().disk.framed_bytes, 3 * kBodyBytes);
  publish_large();
  run();
  EXPECT_EQ(alone.node->counters().disk.framed_bytes, 3 * kBodyBytes);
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

class Watches : public HandOver {
 protected:
  ReadBatch read(ReadState from) {
    ReadBatch result;
    gateway->read(selector, from, {}, context.get_executor(), [&result](auto batch) { result = *std::move(batch); });
    run();
    return result;
  }
  [[nodiscard]] Gateway::Watch count_wakes(int& count, Position after, raft::Index read_at = {}) {
    return gateway->watch(selector, after, context.get_executor(), [&count] { ++count; }, read_at);
  }

  std::shared_ptr<const Selector> selector = std::make_shared<const Selector>(test::selector_of({"t"}));
};

TEST_F(Watches, AnEventWakesAllThatWaitOnceAndNobodyWhoHasGone) {
  int first = 0;
  int second = 0;
  int gone = 0;
  const auto waits = count_wakes(first, Position{});
  const auto also = count_wakes(second, Position{});
  {
    const auto leaves = count_wakes(gone, Position{});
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

TEST_F(Watches, OneThatOutlivesTheCoreHasNobodyToTell) {
  auto core = std::make_unique<boost::asio::io_context>(1);
  auto another = std::make_unique<Gateway>(core->get_executor(), *alone.node);
  std::optional<Gateway::Watch> watch(another->watch(selector, Position{}, context.get_executor(), [] {}));
  another.reset();
  core.reset();
  watch.reset();
}

TEST_F(Watches, ARemovalBetweenAReadAndItsWaitWakesTheReader) {
  store("a");
  const ReadBatch before = read({});
  alone.write(wire::TopicChange{.topic = "t", .action = wire::TopicAction::remove, .settings = {}});
  run();
  const ReadBatch after = read(before.next);
  ASSERT_FALSE(after.lifecycle.is_live);
  int informed = 0;
  int uninformed = 0;
  const auto waits = count_wakes(informed, Position{1}, after.read_at);
  const auto late = count_wakes(uninformed, Position{1}, before.read_at);
  run();
  EXPECT_EQ(informed, 0);
  EXPECT_EQ(uninformed, 1);
}

}  // namespace
}  // namespace weir::broker
