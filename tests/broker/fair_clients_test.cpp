// A greedy client beside a modest one, and health checks when all connections are taken, over real sockets (FAULTS 59,
// 102).
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/broker/http_fixture.hpp"
#include "tests/broker/tokens.hpp"

namespace weir::broker::http {
namespace {

constexpr std::size_t kBodyBytes = 100'000;

std::unique_ptr<TestClient> begin_publish(const TestBroker& broker, const std::string& who) {
  auto client = std::make_unique<TestClient>(broker.port());
  client->send("POST /v1/events/a HTTP/1.1\r\nHost: localhost\r\n" + bearer(who) +
               "Content-Length: " + std::to_string(kBodyBytes) + "\r\n\r\n" + std::string(kBodyBytes, 'x'));
  return client;
}

/// The log stands still, and a greedy client has filled what may wait for it.
class Crowded : public testing::Test {
 protected:
  Crowded() {
    broker.set_tokens(table_of({{"greedy", {"pub:**"}}, {"modest", {"pub:**"}}}));
    broker.on_core([this] { broker.disk().hold(); });
    for (int i = 0; i < 25; ++i) { waiting.push_back(begin_publish(broker, "greedy")); }
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    auto refused = waiting.end();
    while (refused == waiting.end()) {
      if (std::chrono::steady_clock::now() > deadline) { throw std::runtime_error("all of it was taken"); }
      refused = std::ranges::find_if(waiting, [](const auto& client) { return client->has_input(); });
    }
    refused_one = std::move(*refused);
    waiting.erase(refused);
  }

  static HttpLimits limits() {
    HttpLimits limits;
    limits.bodies_bytes_max = std::size_t{8} << 20U;  // 1.75 MiB of them may wait for the log
    limits.publish_timeout_ms = 20'000;
    return limits;
  }
  void go_on() {
    broker.on_core([this] { broker.disk().release(); });
  }
  /// Until all its publishes are answered, the greedy client may still have more than its share.
  void wait_for_greedy() {
    for (const auto& client : waiting) { client->reply(); }
  }
  /// The greedy client's next refusal, once it is one of several clients.
  Reply refusal_beside_others() {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    Reply reply;
    do {
      reply = begin_publish(broker, "greedy")->reply();
    } while (reply.status == 503 && std::chrono::steady_clock::now() < deadline);
    return reply;
  }

  TestBroker broker{limits()};
  std::vector<std::unique_ptr<TestClient>> waiting;
  std::unique_ptr<TestClient> refused_one;
};

TEST_F(Crowded, Fault59AGreedyClientLeavesRoomForAModestOne) {
  const Reply full = refused_one->reply();
  EXPECT_EQ(full.status, 503U) << "nobody else wants room";
  EXPECT_GE(std::stoi(full.header("retry-after")), 1);
  const auto modest = begin_publish(broker, "modest");
  const Reply greedy = refusal_beside_others();
  EXPECT_EQ(greedy.status, 429U) << greedy.body;
  EXPECT_TRUE(greedy.head.starts_with("HTTP/1.1 429 Too Many Requests\r\n")) << greedy.head;
  EXPECT_GE(std::stoi(greedy.header("retry-after")), 1);
  EXPECT_TRUE(greedy.body.contains("urn:weir:problem:quota")) << greedy.body;
  EXPECT_GT(std::stoull(member(greedy.body, "share_bytes")), kBodyBytes);
  EXPECT_FALSE(modest->has_input()) << "it waits for the log";
  go_on();
  EXPECT_EQ(modest->reply().status, 201U);
  wait_for_greedy();
  EXPECT_EQ(ask(broker, "POST /v1/events/a", bearer("greedy"), "1").status, 201U);
}

TEST_F(Crowded, AWebSocketIsRefusedByAFrameAndGoesOn) {
  TestWebSocket socket(broker.port(), "/v1/ws", bearer("greedy"));
  socket.send_text(R"({"op":"pub","rid":1,"topic":"a","data":1})");
  const std::string refused = socket.next_text();
  EXPECT_TRUE(refused.starts_with(R"({"op":"error","rid":1,)")) << refused;
  EXPECT_TRUE(refused.contains("urn:weir:problem:overloaded")) << refused;
  EXPECT_TRUE(refused.contains("retry_after_ms")) << refused;
  TestWebSocket modest(broker.port(), "/v1/ws", bearer("modest"));
  modest.send_text(R"({"op":"pub","rid":1,"topic":"a","data":1})");
  EXPECT_EQ(refusal_beside_others().status, 429U);
  go_on();
  EXPECT_TRUE(modest.next_text().starts_with(R"({"op":"ack","rid":1,)"));
  wait_for_greedy();
  socket.send_text(R"({"op":"pub","rid":2,"topic":"a","data":1})");
  const std::string taken = socket.next_text();
  EXPECT_TRUE(taken.starts_with(R"({"op":"ack","rid":2,)")) << taken;
}

TEST_F(Crowded, WhoeverComesBackTooEarlyWaits) {
  refused_one->reply();
  const auto ask_again = [this] { return refused_one->request("POST /v1/events/a", bearer("greedy"), "1"); };
  const Reply told = ask_again();
  ASSERT_EQ(told.status, 503U) << "the connection stays open";
  const auto began = std::chrono::steady_clock::now();
  EXPECT_EQ(ask_again().status, 503U);
  const auto waited = std::chrono::steady_clock::now() - began;
  const std::chrono::milliseconds pause(std::stoi(member(told.body, "retry_after_ms")));
  // Half of it, because the answer was on its way for a part of the pause.
  EXPECT_GE(waited, std::min<std::chrono::milliseconds>(pause, std::chrono::seconds(1)) / 2);
  go_on();
}

/// A client with an address of its own, as if it came from another machine.
class Neighbour {
 public:
  explicit Neighbour(const TestBroker& broker) {
    sockaddr_in own{};
    own.sin_family = AF_INET;
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1);
    sockaddr_in server = own;
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    server.sin_port = htons(broker.port());
    const timeval patience{.tv_sec = kPatience.count(), .tv_usec = 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (::bind(socket_, reinterpret_cast<const sockaddr*>(&own), sizeof own) != 0 ||
        ::connect(socket_, reinterpret_cast<const sockaddr*>(&server), sizeof server) != 0) {
      throw std::runtime_error("cannot connect from 127.0.0.2");
    }
  }
  ~Neighbour() { ::close(socket_); }
  Neighbour(const Neighbour&) = delete;
  Neighbour& operator=(const Neighbour&) = delete;

  /// The first line of the answer to a GET.
  std::string get(const std::string& path) {
    const std::string request = "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
    if (::send(socket_, request.data(), request.size(), MSG_NOSIGNAL) < 0) { return "closed"; }
    std::string answer(1000, '\0');
    const auto size = ::recv(socket_, answer.data(), answer.size(), 0);
    return answer.substr(0, std::min(answer.find('\r'), static_cast<std::size_t>(std::max<ssize_t>(size, 0))));
  }

 private:
  int socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
};

TEST(Seats, Fault102OneAddressLeavesATenthAndHealthIsAlwaysTold) {
  HttpLimits limits;
  limits.connections_max = 10;
  const TestBroker broker(limits);
  std::vector<std::unique_ptr<TestClient>> greedy;
  for (int i = 0; i < 9; ++i) {
    greedy.push_back(std::make_unique<TestClient>(broker.port()));
    greedy.back()->send("GET / HT");
  }
  Neighbour neighbour(broker);
  EXPECT_EQ(neighbour.get("/v1/topics"), "HTTP/1.1 200 OK");
  EXPECT_EQ(ask(broker, "GET /v1/topics").status, 503U);
  EXPECT_EQ(ask(broker, "POST /v1/events/a", "", "1").status, 503U);
  for (const char* const line : {"GET /healthz", "HEAD /healthz", "GET /readyz"}) {
    const Reply reply = ask(broker, line);
    EXPECT_EQ(reply.status, 200U) << line;
    EXPECT_EQ(reply.header("connection"), "close") << line;
  }
  EXPECT_EQ(neighbour.get("/v1/topics"), "HTTP/1.1 200 OK") << "it keeps its connection";
}

/// All come from one address, and ann has opened as many WebSockets as she may.
class BehindAProxy : public testing::Test {
 protected:
  BehindAProxy() {
    broker.set_tokens(table_of({{"ann", {"sub:**"}}, {"bob", {"sub:**"}}, {"ops", {"admin"}}, {"eye", {"metrics"}}}));
    while (opens("ann")) {}
  }

  bool opens(const std::string& who) {
    auto socket = std::make_unique<TestWebSocket>(broker.port(), "/v1/ws", bearer(who));
    if (socket->status() != 101) { return false; }
    sockets.push_back(std::move(socket));
    return true;
  }
  /// As a browser does it.
  std::string sign_in(const std::string& who) {
    TestWebSocket& socket = *sockets.emplace_back(std::make_unique<TestWebSocket>(broker.port()));
    socket.send_text(R"({"op":"auth","rid":1,"token":")" + token_for(who) + "\"}");
    return socket.next_text();
  }

  TestBroker broker{HttpLimits{.connections_max = 100}};
  std::vector<std::unique_ptr<TestWebSocket>> sockets;
};

TEST_F(BehindAProxy, OneUserGetsNineTenthsAndOthersTheRest) {
  EXPECT_EQ(sockets.size(), 90U);
  EXPECT_EQ(ask(broker, "GET /v1/topics", bearer("ann")).status, 503U);
  EXPECT_EQ(ask(broker, "GET /v1/topics").status, 503U);
  EXPECT_EQ(ask(broker, "GET /v1/topics", bearer("bob")).status, 200U);
  EXPECT_EQ(ask(broker, "GET /v1/connections", bearer("ops")).status, 200U);
  EXPECT_EQ(ask(broker, "GET /ui/").status, 200U) << "the console is loaded without a token";
  EXPECT_TRUE(opens("bob"));
}

TEST_F(BehindAProxy, ATokenInTheFirstMessageCountsLikewise) {
  EXPECT_TRUE(sign_in("bob").starts_with(R"({"op":"ack")"));
  EXPECT_TRUE(sign_in("ann").contains("too many connections"));
  EXPECT_EQ(sockets.back()->next().close_code(), 1013);
  TestWebSocket silent(broker.port());
  EXPECT_TRUE(silent.next_text().contains("too many connections"));
}

TEST_F(BehindAProxy, TheGreedyUserYieldsToOneWhoNeedsMoreThanIsLeft) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  std::size_t yielded = 0;
  for (std::size_t of_bob = 0; of_bob < 12;) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline) << of_bob;
    if (opens("bob")) { ++of_bob; }
    for (auto& socket : std::span(sockets).first(90)) {
      if (!socket || !socket->client().has_input()) { continue; }
      EXPECT_TRUE(socket->next_text().starts_with(R"({"op":"goaway")"));
      socket.reset();
      ++yielded;
    }
  }
  EXPECT_LE(yielded, 12U);
  for (const auto& socket : std::span(sockets).subspan(90)) { EXPECT_FALSE(socket->client().has_input()); }
}

TEST_F(BehindAProxy, OperatorsAreServedWhenNothingIsLeft) {
  std::vector<std::unique_ptr<Neighbour>> others;
  for (int i = 0; i < 10; ++i) {
    ASSERT_EQ(others.emplace_back(std::make_unique<Neighbour>(broker))->get("/v1/topics"), "HTTP/1.1 401 Unauthorized");
  }
  EXPECT_EQ(ask(broker, "GET /v1/topics", bearer("bob")).status, 503U);
  EXPECT_EQ(ask(broker, "GET /metrics", bearer("bob")).status, 503U);
  EXPECT_EQ(ask(broker, "GET /metrics", bearer("eye")).status, 200U);
  const Reply listed = ask(broker, "GET /v1/connections", bearer("ops"));
  EXPECT_EQ(listed.status, 200U);
  EXPECT_EQ(listed.header("connection"), "close");
  for (const char* const endless : {"GET /v1/events/a?follow=1", "GET /v1/raft/watch"}) {
    EXPECT_EQ(ask(broker, endless, bearer("ops")).status, 503U) << "it would hold a connection for health checks";
  }
}

}  // namespace
}  // namespace weir::broker::http
