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
#include "wire/framer.hpp"

namespace weir::broker {
namespace {

using test::NodeFixture;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::uint64_t kConnection = 1;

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
    lane->write(kConnection, *to_write_request(test::bytes_of({.events = {{.id = id}}})), {.timeout_ms = 1'000},
                [this](const wire::Outcome& outcome) { outcomes.push_back(test::text_of(outcome)); });
  }
  boost::asio::io_context workers{1};
  std::shared_ptr<PublishLane> lane = gateway->lane(context.get_executor(), workers.get_executor());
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

/// Packing is behind. The workers run only in work().
class FramedWrites : public PublishLanes {
 protected:
  static constexpr std::size_t kBatchBytes = FramingQueue::kJobBytesMax / 4;

  FramedWrites() { gateway->set_backpressure({.wants_frames = true}); }
  void write(std::uint64_t connection, const std::string& name, std::size_t body_bytes = 1,
             std::uint32_t timeout_ms = 60'000) {
    lane->write(
        connection, test::view_of({.events = {{.body = std::string(body_bytes, 'x')}}}), {.timeout_ms = timeout_ms},
        [this, name](const wire::Outcome& outcome) { outcomes.push_back(name + " " + test::text_of(outcome)); });
  }
  /// Returns how many jobs there were.
  std::size_t work() {
    workers.restart();
    const std::size_t jobs = workers.poll();
    run();
    return jobs;
  }
  [[nodiscard]] std::uint64_t framed_bytes() const { return alone.node->counters().disk.framed_bytes; }
};

TEST_F(FramedWrites, ASmallOneWaitsOnlyForTheBatchesOfItsOwnConnection) {
  write(1, "before");
  write(1, "batch", kBatchBytes);
  write(1, "behind");
  write(2, "modest");
  run();
  EXPECT_THAT(outcomes, ElementsAre("before 0@1", "modest 1@2"));
  EXPECT_EQ(framed_bytes(), 0U);
  EXPECT_EQ(work(), 1U);
  EXPECT_THAT(outcomes, ElementsAre("before 0@1", "modest 1@2", "batch 2@3", "behind 3@4"));
  EXPECT_EQ(framed_bytes(), kBatchBytes);
}

TEST_F(FramedWrites, ConnectionsTakeTurnsAtABoundedNumberOfJobs) {
  for (const char* name : {"a", "b", "c", "d", "e", "f", "g"}) { write(2, name, kBatchBytes); }
  for (const char* name : {"X", "Y"}) { write(1, name, kBatchBytes); }
  EXPECT_EQ(work(), 4U);
  EXPECT_EQ(work(), 4U);
  EXPECT_EQ(work(), 1U);
  EXPECT_THAT(outcomes, ElementsAre("a 0@1", "b 1@2", "c 2@3", "d 3@4", "e 4@5", "X 5@6", "f 6@7", "Y 7@8", "g 8@9"));
  EXPECT_EQ(framed_bytes(), 9 * kBatchBytes);
}

TEST_F(FramedWrites, OnlyTheJobsThatHaveStartedAreDoneOncePackingHasCaughtUp) {
  write(1, "started", FramingQueue::kJobBytesMax);
  write(1, "waits", kBatchBytes);
  gateway->set_backpressure({});
  write(1, "later", kBatchBytes);
  run();
  EXPECT_THAT(outcomes, IsEmpty());
  EXPECT_EQ(work(), 1U);
  write(1, "last", kBatchBytes);
  EXPECT_EQ(work(), 0U);
  EXPECT_THAT(outcomes, ElementsAre("started 0@1", "waits 1@2", "later 2@3", "last 3@4"));
  EXPECT_EQ(framed_bytes(), FramingQueue::kJobBytesMax);
}

TEST_F(FramedWrites, TheirTimeoutRunsWhileTheWorkersAreBusy) {
  write(1, "started", FramingQueue::kJobBytesMax, 1);
  write(1, "waits", kBatchBytes, 1);
  write(1, "patient");
  context.restart();
  while (outcomes.size() < 2) { ASSERT_GT(context.run_one(), 0U); }
  EXPECT_THAT(outcomes,
              ElementsAre(testing::StartsWith("started overloaded"), testing::StartsWith("waits overloaded")));
  EXPECT_EQ(work(), 1U);
  EXPECT_EQ(outcomes.back(), "patient 0@1");
}

class BundledEvents : public FramedWrites {
 protected:
  static constexpr std::size_t kFlood = 1'000;
  static constexpr std::size_t kEventBytes = wire::kBodyFrameBytesMin / 4;

  void send(PublishLane::Sender sender, const std::string& name, std::uint32_t timeout_ms = 60'000) {
    const std::string body(kEventBytes, 'x');
    lane->publish(
        sender, {.topic = "t", .id = name, .body = body}, {.timeout_ms = timeout_ms},
        [this, name](const wire::Outcome& outcome) { outcomes.push_back(name + " " + test::text_of(outcome)); });
  }
};

TEST_F(BundledEvents, ThoseOfAllConnectionsKeepTheirPlaceAndWaitForNoWorker) {
  for (std::uint64_t connection = 0; const char* name : {"a", "b", "c", "d"}) {
    send({.connection = ++connection}, name);
  }
  send({.connection = 1}, "a");
  write(1, "other");
  send({.connection = 1}, "e");
  run();
  EXPECT_THAT(outcomes, ElementsAre("a 0@1", "b 1@2", "c 2@3", "d 3@4", "a 0@1d", "other 4@5", "e 5@6"));
  EXPECT_EQ(framed_bytes(), 0U);
}

TEST_F(BundledEvents, ThoseOfAFloodAreCompressedAndOthersPassThem) {
  send({.connection = 1}, "before");
  for (const char* name : {"a", "b", "c", "d"}) { send({.connection = 1, .in_flight = kFlood}, name); }
  send({.connection = 2}, "modest");
  send({.connection = 1}, "e");
  run();
  send({.connection = 1}, "behind");
  write(1, "other");
  run();
  EXPECT_THAT(outcomes, ElementsAre("before 0@1", "modest 1@2"));
  EXPECT_EQ(work(), 1U);
  EXPECT_THAT(outcomes, ElementsAre("before 0@1", "modest 1@2", "a 2@3", "b 3@4", "c 4@5", "d 5@6", "e 6@7",
                                    "behind 7@8", "other 8@9"));
  EXPECT_EQ(framed_bytes(), 5 * kEventBytes);
}

TEST_F(BundledEvents, EachKeepsItsTimeout) {
  for (const char* name : {"a", "b", "c", "d"}) { send({.connection = 1, .in_flight = kFlood}, name, 1); }
  send({.connection = 1, .in_flight = kFlood}, "patient");
  context.restart();
  while (outcomes.size() < 4) { ASSERT_GT(context.run_one(), 0U); }
  EXPECT_THAT(outcomes, ElementsAre("a overloaded(0)", "b overloaded(0)", "c overloaded(0)", "d overloaded(0)"));
  EXPECT_EQ(work(), 1U);
  EXPECT_EQ(outcomes.back(), "patient 0@1");
}

TEST_F(BundledEvents, LaterOnesDoNotWaitForTheOutcomeOfEarlierOnes) {
  for (int turn = 0; turn < 3; ++turn) {
    for (const char* name : {"a", "b"}) { send({.connection = 1}, name + std::to_string(turn)); }
    context.restart();
    context.poll();  // the disk completes nothing
  }
  EXPECT_THAT(outcomes, IsEmpty());
  EXPECT_EQ(alone.node->counters().pending_requests, 6U);
  alone.settle();
  run();
  EXPECT_THAT(outcomes, testing::SizeIs(6));
}

TEST_F(BundledEvents, MoreThanABundleHoldsAreStoredInOrder) {
  gateway->set_backpressure({});
  std::vector<std::string> expected;
  for (std::size_t n = 0; n < (2 * kBundleEventsMax) + 1; ++n) {
    expected.push_back(std::to_string(n) + "@" + std::to_string(n + 1));
    lane->publish({.connection = n % 3}, {.topic = "t"}, {.timeout_ms = 1'000},
                  [this](const wire::Outcome& outcome) { outcomes.push_back(test::text_of(outcome)); });
  }
  run();
  EXPECT_EQ(outcomes, expected);
}

TEST(EventBundlers, LeaveOutWhatIsLargeTracedOrWouldSpoilTheOthers) {
  const std::string text(EventBundler::kEventBytesMax, 'x');
  EXPECT_TRUE(EventBundler::suits({.topic = "t"}, {}));
  EXPECT_FALSE(EventBundler::suits({.topic = "t", .body = text}, {}));
  EXPECT_FALSE(EventBundler::suits({.topic = "t"}, {.traced_since_us = 1}));
  EXPECT_FALSE(EventBundler::suits({.topic = ""}, {}));
  EXPECT_FALSE(EventBundler::suits({.topic = "t", .id = std::string_view(text).substr(0, 257)}, {}));
}

TEST_F(FramedWrites, ThoseThatWaitEndWithTheirNetThread) {
  auto net = std::make_unique<boost::asio::io_context>(1);
  lane = gateway->lane(net->get_executor(), workers.get_executor());
  const auto connection = std::make_shared<int>();
  lane->write(kConnection, test::view_of({.events = {{.body = std::string(kBatchBytes, 'x')}}}), {},
              [connection](const wire::Outcome& /*never*/) {});
  const std::weak_ptr<PublishLane> weak = std::exchange(lane, nullptr);
  EXPECT_EQ(work(), 1U);
  EXPECT_EQ(connection.use_count(), 2) << "a worker destroys nothing of a connection";
  net.reset();
  EXPECT_TRUE(weak.expired());
  EXPECT_EQ(connection.use_count(), 1);
}

TEST(FramingQueues, KeepTheOrderOfJobsThatFinishInAnother) {
  FramingQueue queue;
  for (const char* id : {"a", "b", "c"}) {
    const test::Request batch{.events = {{.id = id, .body = std::string(wire::kBodyFrameBytesMin, 'x')}}};
    queue.push(kConnection, {.request = test::view_of(batch), .options = {}, .done = nullptr, .pipeline = nullptr}, {});
  }
  const auto ready_ids = [&queue] {
    std::string ids;
    while (const auto write = queue.pop_ready({})) {
      ids += std::get<wire::PublishView>(write->request).columns().id.at(0);
    }
    return ids;
  };
  const FramingQueue::Job a = queue.start_job(true).value();
  const FramingQueue::Job b = queue.start_job(true).value();
  const FramingQueue::Job c = queue.start_job(true).value();
  queue.finish(c);
  EXPECT_EQ(ready_ids(), "");
  queue.finish(a);
  EXPECT_EQ(ready_ids(), "a");
  EXPECT_TRUE(queue.holds(kConnection));
  queue.finish(b);
  EXPECT_EQ(ready_ids(), "bc");
  EXPECT_FALSE(queue.holds(kConnection));
}

TEST(FramingQueues, DropLateWritesAndLeaveOthersTheRestOfTheirTimeout) {
  const auto at = [](int ms) { return FramingQueue::Clock::time_point(std::chrono::milliseconds(ms)); };
  FramingQueue queue;
  const auto push = [&](std::uint64_t connection, std::uint32_t timeout_ms) {
    const test::Request batch{.events = {{.body = std::string(FramingQueue::kJobBytesMax, 'x')}}};
    queue.push(
        connection,
        {.request = test::view_of(batch), .options = {.timeout_ms = timeout_ms}, .done = nullptr, .pipeline = nullptr},
        at(0));
  };
  push(1, 100);
  push(1, 1'000);
  push(2, 100);
  const FramingQueue::Job started = queue.start_job(true).value();
  EXPECT_EQ(queue.drop_late(at(99)).size(), 0U);
  EXPECT_EQ(queue.drop_late(at(100)).size(), 2U);
  EXPECT_EQ(queue.drop_late(at(200)).size(), 0U);
  EXPECT_FALSE(queue.holds(2));
  queue.finish(started);
  queue.finish(queue.start_job(true).value());
  EXPECT_EQ(queue.pop_ready(at(300)).value().options.timeout_ms, 700U);
  EXPECT_FALSE(queue.pop_ready(at(300)).has_value());
  EXPECT_FALSE(queue.holds(1));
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
  lane = with_end.lane(context.get_executor(), workers.get_executor());
  publish("a");
  publish("b");
  run();
  EXPECT_THAT(outcomes, IsEmpty());
  end.run();
  run();
  EXPECT_THAT(outcomes, ElementsAre("0@1", "1@2"));
}

TEST_F(PublishLanes, WhoeverIsAnsweredCanWaitForTheAnswersThatCameAlong) {
  lane->write(kConnection, *to_write_request(test::bytes_of({.events = {{.id = "a"}}})), {.timeout_ms = 1'000},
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
    lane->write(kConnection, *to_write_request(test::bytes_of({.events = {{.id = id}}})), {.timeout_ms = 1'000},
                std::move(then));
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
