// What is queued for clients that do not read, counted in bytes; and whose turn it is to read old events.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <snappy.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <charconv>
#include <memory>
#include <string>
#include <vector>

#include "broker/service/quota/memory_budget.hpp"
#include "broker/service/read/subscription.hpp"
#include "broker/service/thread/read_turns.hpp"
#include "tests/broker/http_fixture.hpp"
#include "tests/sanitized.hpp"

namespace weir::broker::http {
namespace {

using ::testing::ElementsAre;

constexpr std::size_t kKiB = 1024;
constexpr std::size_t kMiB = 1024 * kKiB;

std::uint64_t metric(const TestBroker& broker, const std::string& name) {
  const std::string text = ask(broker, "GET /metrics", "Connection: close\r\n").body;
  const std::size_t begin = text.find("\n" + name + " ") + name.size() + 2;
  std::uint64_t value = 0;
  std::from_chars(text.data() + begin, text.data() + text.size(), value);
  return value;
}

/// Until the metric is at least that; returns the most that was seen from then on, in a few hundred looks.
std::uint64_t most_from(const TestBroker& broker, const std::string& name, std::uint64_t least) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  std::uint64_t most = 0;
  while (most < least) {
    if (std::chrono::steady_clock::now() > deadline) {
      ADD_FAILURE() << name << " is " << most << " and does not come to " << least;
      break;
    }
    most = metric(broker, name);
  }
  for (int i = 0; i < 300; ++i) { most = std::max(most, metric(broker, name)); }
  return most;
}

void publish_bodies(const TestBroker& broker, const std::string& topic, int count, std::size_t bytes) {
  for (int i = 0; i < count; ++i) {
    ASSERT_EQ(ask(broker, "POST /v1/events/" + topic, "", std::string(bytes, 'a')).status, 201U);
  }
}

TEST(MemoryBudget, ClientsThatDoNotReadLeaveRoomForOthers) {
  MemoryBudget budget(100 * kMiB);
  std::vector<std::unique_ptr<QueueShare>> stalled;
  for (int i = 0; i < 1000; ++i) {
    auto& one = *stalled.emplace_back(std::make_unique<QueueShare>(budget, kMiB));
    EXPECT_GT(one.room().bytes, 0U);
    one.add(one.room().bytes);
    EXPECT_LE(one.bytes(), kMiB);
  }
  EXPECT_LE(budget.held(), 75 * kMiB);
  EXPECT_TRUE(budget.take(25 * kMiB)) << "requests have a quarter to themselves";
  budget.give_back(25 * kMiB);
  stalled.clear();
  EXPECT_EQ(budget.held(), 0U);
}

TEST(MemoryBudget, AnEventLargerThanItsShareIsSentAlone) {
  MemoryBudget budget(4 * kMiB);
  QueueShare one(budget, kMiB);
  EXPECT_LT(one.room().bytes, kMiB);
  EXPECT_GT(one.room().first, 8 * kMiB);
  one.add(1);
  EXPECT_EQ(one.room().first, 0U);
}

TEST(MemoryBudget, ShrinksToWhatTheProcessHasLeft) {
  MemoryBudget budget(4 * kMiB);
  ASSERT_TRUE(budget.take(2 * kMiB));
  budget.fit_into(kMiB);
  EXPECT_FALSE(budget.take(1));
  EXPECT_EQ(budget.room(0, kMiB).bytes, 0U);
  budget.fit_into(100 * kMiB);
  EXPECT_EQ(budget.bytes_max(), 4 * kMiB);
  EXPECT_TRUE(budget.take(2 * kMiB));
}

TEST(MemoryBudget, Fault97ADecompressedBodyCountsUntilItIsAnswered) {
  HttpLimits limits;
  limits.bodies_bytes_max = 4 * kMiB;
  const TestBroker broker(limits);
  const auto publish = [&broker](std::size_t blank_bytes) {
    const std::string lines = std::string(blank_bytes, ' ') + "\n{\"data\":1}";
    std::string body;
    snappy::Compress(lines.data(), lines.size(), &body);
    return ask(broker, "POST /v1/events/a", "Content-Type: application/x-ndjson\r\nContent-Encoding: snappy\r\n", body);
  };
  const Reply refused = publish(5 * kMiB);
  EXPECT_EQ(refused.status, 503U) << refused.body;
  for (int i = 0; i < 8; ++i) { EXPECT_EQ(publish(kMiB).status, 201U); }
}

TEST(ReadTurns, OthersComeBetweenTwoTurns) {
  boost::asio::io_context net;
  const auto turns = std::make_shared<ReadTurns>(net.get_executor());
  std::vector<int> served;
  std::vector<ReadTurns::Place> places;
  const auto reader = [&](int number) {
    turns->ask(ReadTurn::memory, [&, number](ReadTurns::Place place) {
      served.push_back(number);
      places.push_back(std::move(place));
    });
  };
  for (int number = 1; number <= 4; ++number) { reader(number); }
  EXPECT_THAT(served, ElementsAre(1, 2)) << "two at a time";
  EXPECT_EQ(turns->size({.events = 1000, .bytes = kMiB}).events, 256U) << "little while others wait";

  boost::asio::post(net, [&] { served.push_back(100); });  // a health check
  places.clear();
  net.poll();
  EXPECT_THAT(served, ElementsAre(1, 2, 100, 3, 4));
  EXPECT_EQ(turns->size({.events = 1000, .bytes = kMiB}).events, 1000U);
}

TEST(ReadTurns, MemoryDoesNotWaitForTheDisk) {
  boost::asio::io_context net;
  const auto turns = std::make_shared<ReadTurns>(net.get_executor());
  std::vector<ReadTurns::Place> slow;
  for (int i = 0; i < 10; ++i) {
    turns->ask(ReadTurn::disk, [&](ReadTurns::Place place) { slow.push_back(std::move(place)); });
  }
  bool served = false;
  turns->ask(ReadTurn::memory, [&](const ReadTurns::Place& /*place*/) { served = true; });
  EXPECT_TRUE(served);
  EXPECT_EQ(slow.size(), 2U);
}

TEST(ReadTurns, ABoundedNumberOfReadsMayWaitForTheBucketWithoutHoldingUpOthers) {
  boost::asio::io_context net;
  const auto turns = std::make_shared<ReadTurns>(net.get_executor());
  turns->expect_slow_reads();
  std::vector<ReadTurns::Place> hanging;
  const auto ask = [&](int count) {
    for (int i = 0; i < count; ++i) {
      turns->ask(ReadTurn::disk, [&](ReadTurns::Place place) { hanging.push_back(std::move(place)); });
    }
  };
  ask(40);
  EXPECT_EQ(hanging.size(), 2U);
  while (hanging.size() < 34) { ASSERT_EQ(net.run_one(), 1U); }
  for (int check = 0; check < 4; ++check) { net.run_one(); }
  EXPECT_EQ(hanging.size(), 34U);

  hanging.clear();
  while (turns->waiting() > 0) {
    net.run_one();
    hanging.clear();
  }
  ask(3);
  EXPECT_EQ(hanging.size(), 2U) << "two at a time again";
}

TEST(ReadTurns, ThousandsWhoComeAtOnceWaitForEachOtherAlone) {
  boost::asio::io_context net;
  const auto turns = std::make_shared<ReadTurns>(net.get_executor());
  std::vector<ReadTurns::Place> busy;
  for (const ReadTurn turn : {ReadTurn::memory, ReadTurn::disk}) {
    for (int i = 0; i < 10; ++i) {
      turns->ask(turn, [&](ReadTurns::Place place) { busy.push_back(std::move(place)); });
    }
  }
  std::vector<int> begun;
  std::vector<ReadTurns::Place> places;
  for (int number = 1; number <= 10; ++number) {
    turns->ask(ReadTurn::start, [&, number](ReadTurns::Place place) {
      begun.push_back(number);
      places.push_back(std::move(place));
    });
  }
  EXPECT_THAT(begun, ElementsAre(1, 2, 3, 4, 5, 6, 7, 8)) << "eight at a time, however many others read";
  boost::asio::post(net, [&] { begun.push_back(100); });  // a publish
  places.clear();
  net.poll();
  EXPECT_THAT(begun, ElementsAre(1, 2, 3, 4, 5, 6, 7, 8, 100, 9, 10));
}

TEST(ReadTurns, FirstReadsAreSmallWhenSeveralShareTheWayToTheCore) {
  boost::asio::io_context net;
  const auto turns = std::make_shared<ReadTurns>(net.get_executor());
  std::vector<ReadTurns::Place> places;
  std::vector<std::uint64_t> sizes;
  for (int i = 0; i < 20; ++i) {
    turns->ask(ReadTurn::first, [&](ReadTurns::Place place) {
      sizes.push_back(turns->size({.events = 1000, .bytes = kMiB}).events);
      places.push_back(std::move(place));
    });
  }
  EXPECT_THAT(sizes, ElementsAre(1000, 1000, 256, 256, 256, 256, 256, 256));
  int others = 0;
  for (const ReadTurn turn : {ReadTurn::start, ReadTurn::memory, ReadTurn::disk}) {
    turns->ask(turn, [&](const ReadTurns::Place& /*place*/) { ++others; });
  }
  EXPECT_EQ(others, 3) << "nobody else waits for them";
}

TEST(ReadTurns, ANewReaderOfOldEventsWaitsForItsTurn) {
  const auto turn_after = [](std::uint64_t position) {
    ReadStart start;
    start.state.after = Position{position};
    start.last_position = Position{9};
    return first_turn(start);
  };
  EXPECT_EQ(turn_after(3), ReadTurn::first) << "a thousand that begin together would all be first";
  EXPECT_EQ(turn_after(9), ReadTurn::none);
}

TEST(Queue, Fault70AllSubscriptionsOfAConnectionShareOne) {
  HttpLimits limits;
  limits.outbound_bytes_max = kMiB;
  const TestBroker broker(limits);
  publish_bodies(broker, "a", 64, 200 * kKiB);
  TestWebSocket never_reads(broker.port());
  for (int sid = 0; sid < 64; ++sid) {
    never_reads.send_text(R"({"op":"sub","topic":"a","from":"earliest","sid":)" + std::to_string(sid) + "}");
  }
  const std::size_t subscriptions = 64 * 2 * kKiB;
  const std::size_t on_its_way = 256 * kKiB;  // an event counts twice while it is copied to what the socket is given
  EXPECT_LE(most_from(broker, "weir_http_queued_bytes", kMiB / 4), kMiB + subscriptions + on_its_way);
}

TEST(Queue, AClientThatClosesLeavesNothingWaiting) {
  HttpLimits limits;
  limits.outbound_bytes_max = 16 * kMiB;
  const TestBroker broker(limits);
  publish_bodies(broker, "a", 120, 200 * kKiB);
  TestWebSocket never_reads(broker.port(), "/v1/events/a?from=earliest");
  most_from(broker, "weir_http_queued_bytes", 6 * kMiB);
  never_reads.send_frame(0x88, "\x03\xe8");
  // What the socket was given already stays until the connection ends.
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  std::uint64_t left = 0;
  do {
    left = metric(broker, "weir_http_queued_bytes");
  } while (left > 3 * kMiB && std::chrono::steady_clock::now() < deadline);
  EXPECT_LE(left, 3 * kMiB);
}

TEST(Queue, Fault70StreamsAndAnswersThatNobodyReadsShareTheBudget) {
  HttpLimits limits;
  limits.bodies_bytes_max = 4 * kMiB;
  const TestBroker broker(limits);
  publish_bodies(broker, "a", 64, 200 * kKiB);
  std::vector<std::unique_ptr<TestClient>> clients;
  for (int i = 0; i < 60; ++i) {
    auto& client = *clients.emplace_back(std::make_unique<TestClient>(broker.port()));
    client.send(i % 2 == 0 ? "GET /v1/events/a?from=earliest&follow=1 HTTP/1.1\r\nHost: localhost\r\n\r\n"
                           : "GET /v1/events/a?max_bytes=8388608 HTTP/1.1\r\nHost: localhost\r\n\r\n");
  }
  EXPECT_LE(most_from(broker, "weir_http_queued_bytes", kMiB), 4 * kMiB);
  EXPECT_EQ(ask(broker, "GET /healthz").status, 200U);
  EXPECT_EQ(ask(broker, "POST /v1/events/b", "", std::string(500 * kKiB, 'b')).status, 201U);
}

TEST(Queue, Fault70WhatFoundNoRoomComesLater) {
  HttpLimits limits;
  limits.bodies_bytes_max = 8 * kMiB;
  const TestBroker broker(limits);
  constexpr int kEvents = kSanitized ? 100 : 1000;  // 4 MB in all, for each
  std::string lines;
  for (int i = 0; i < kEvents; ++i) { lines += R"({"data":")" + std::string(4000 * kKiB / kEvents, 'a') + "\"}\n"; }
  ASSERT_EQ(ask(broker, "POST /v1/events/a", "Content-Type: application/x-ndjson\r\n", lines).status, 201U);
  std::vector<std::unique_ptr<TestWebSocket>> sockets;
  for (int i = 0; i < 20; ++i) {
    sockets.push_back(std::make_unique<TestWebSocket>(broker.port(), "/v1/events/a?from=earliest"));
  }
  most_from(broker, "weir_http_queued_bytes", kMiB / 2);
  for (const auto& socket : sockets) { EXPECT_TRUE(socket->next_text().contains("subscribed")); }
  // In turns: whoever takes nothing for a minute is closed.
  for (int offset = 0; offset < kEvents; ++offset) {
    for (const auto& socket : sockets) { ASSERT_EQ(member(socket->next_text(), "offset"), std::to_string(offset)); }
  }
  for (const auto& socket : sockets) { EXPECT_TRUE(socket->next_text().contains("caught-up")); }
}

TEST(Queue, Fault71ABacklogDoesNotStarveAnotherSubscription) {
  const TestBroker broker;
  publish_bodies(broker, "backlog", 160, 200 * kKiB);
  TestWebSocket socket(broker.port());
  socket.send_text(R"({"op":"sub","sid":1,"topic":"live"})");
  while (!socket.next_text().contains("caught-up")) {}
  socket.send_text(R"({"op":"sub","sid":2,"topic":"backlog","from":"earliest"})");
  most_from(broker, "weir_http_queued_bytes", kMiB / 4);
  publish_bodies(broker, "live", 1, 10);
  int before = 0;
  std::string frame = socket.next_text();
  for (; frame.contains(R"("sid":2)"); frame = socket.next_text()) { ++before; }
  EXPECT_TRUE(frame.contains(R"("sid":1)")) << frame.substr(0, 200);
  EXPECT_LT(before, 160) << "it came behind all of the backlog";
}

}  // namespace
}  // namespace weir::broker::http
