// WebSockets as programs use them that have none of weir's clients (docs/api/websocket.md).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

/// Passes over other messages.
std::string next_with(TestWebSocket& socket, std::string_view part) {
  std::string text;
  do { text = socket.next_text(); } while (!text.contains(part) && !text.starts_with("closed"));
  return text;
}

TEST(PlainWebSocket, WhatHttpStoresIsStored) {
  const TestBroker broker;
  TestWebSocket socket(broker.port());
  std::string escaped;
  for (int i = 0; i < 300'000; ++i) { escaped += "\\u044f"; }
  socket.send_text(R"({"op":"pub","rid":7,"topic":"a","content_type":"text/plain","data":")" + escaped + "\"}");
  EXPECT_THAT(socket.next_text(), StartsWith(R"({"op":"ack","rid":7,)"));
}

TEST(PlainWebSocket, AMessageBeyondTheLimitIsToldTheLimit) {
  const TestBroker broker;
  TestWebSocket socket(broker.port());
  socket.send_bytes(std::string("\x81\xff\0\0\0\0\x01\0\0\0\0\0\0\0", 14));
  EXPECT_EQ(socket.next().payload.substr(2), "a message has at most 12648448 bytes");
}

TEST(PlainWebSocket, ParametersOfAReadSubscribeAndOthersAreIgnored) {
  const TestBroker broker;
  for (int i = 0; i < 2; ++i) { ask(broker, "POST /v1/events/orders", "", "1"); }
  TestWebSocket socket(broker.port(), "/v1/ws?_=123&topic=orders&from=earliest&credit=1");
  EXPECT_THAT(socket.next_text(), StartsWith(R"({"op":"subscribed","sid":0,)"));
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("offset":0)"));
  socket.send_text(R"({"op":"ping","rid":3})");
  EXPECT_EQ(socket.next_text(), R"({"op":"ack","rid":3})") << "and no event beyond the credit";
  EXPECT_THAT(TestWebSocket(broker.port(), "/v1/ws?from=earliest").next_text(), HasSubstr("name a topic"));
  EXPECT_THAT(TestWebSocket(broker.port(), "/v1/events/orders?credit=x").next_text(), HasSubstr("credit must be"));
  TestWebSocket busted(broker.port(), "/v1/ws?_=123&prefer=full-cursors");
  busted.send_text(R"({"op":"ping"})");
  EXPECT_EQ(busted.next_text(), R"({"op":"ack"})");
}

TEST(PlainWebSocket, EachResponseHasItsRidAndAnErrorSaysWhetherTheSubscriptionContinues) {
  const TestBroker broker;
  TestWebSocket socket(broker.port());
  socket.send_text(R"({"op":"sub","rid":1,"sid":5,"topic":"a"})");
  EXPECT_THAT(socket.next_text(), AllOf(HasSubstr("subscribed"), HasSubstr(R"("rid":1)")));
  const auto error_for = [&socket](const std::string& request) {
    socket.send_text(request);
    return next_with(socket, "error");
  };
  const auto has = [](const std::string& active) {
    return AllOf(HasSubstr(R"("rid":2,)"), HasSubstr(R"("active":)" + active));
  };
  EXPECT_THAT(error_for(R"({"op":"sub","rid":2,"sid":5,"topic":"a"})"), has("true"));
  EXPECT_THAT(error_for(R"({"op":"credit","rid":2,"sid":5})"), has("true"));
  EXPECT_THAT(error_for(R"({"op":"credit","rid":2,"sid":6,"n":1})"), has("false"));
  EXPECT_THAT(error_for(R"({"op":"unsub","rid":2,"sid":6})"), has("false"));
  EXPECT_THAT(error_for(R"({"op":"sub","rid":2,"sid":6,"topic":"a","from":"after:e7.5"})"), has("false"));
  EXPECT_THAT(error_for(R"({"op":"sub","rid":2,"sid":6,"topic":"a","key":")" + std::string(1025, 'k') + "\"}"),
              AllOf(has("false"), HasSubstr("at most 1024 bytes")));
}

TEST(PlainWebSocket, SubscriptionsAreChargedWhatTheyHoldAndLeaveRoomForPublishers) {
  TestBroker broker({}, Start::leading, {}, nullptr,
                    [](TestConfig& config) { config.subscription_bytes_max = 100'000; });
  std::string patterns = R"("a/*")";
  for (int i = 1; i < 20; ++i) { patterns += ",\"fleet/" + std::to_string(i) + "/*/position\""; }
  {
    TestWebSocket socket(broker.port());
    std::string response;
    int count = 0;
    do {
      socket.send_text(R"({"op":"sub","rid":1,"topic":[)" + patterns + R"(],"sid":)" + std::to_string(++count) + '}');
      response = next_with(socket, R"("rid":1)");
    } while (response.contains("subscribed\""));
    EXPECT_LE(count, 20) << "a pattern counts as 256 bytes or more";
    EXPECT_THAT(response, HasSubstr("no memory left for subscriptions"));
    EXPECT_EQ(ask(broker, "POST /v1/events/a", "", "1").status, 201U);
  }
  broker.wait_for_connections(0);
  EXPECT_EQ(broker.service().threads().front()->server().subscriptions.held(), 0U);
}

TEST(PlainWebSocket, PingsTravelWithinABacklog) {
  const TestBroker broker;
  std::string lines;
  for (int i = 0; i < 200; ++i) { lines += "{\"data\":1}\n"; }
  ASSERT_EQ(ask(broker, "POST /v1/events/a", "Content-Type: application/x-ndjson\r\n", lines).status, 201U);
  TestWebSocket socket(broker.port(), "/v1/events/a?from=earliest");
  int pings = 0;
  for (WsFrame frame = socket.next(); !frame.payload.contains("caught-up"); frame = socket.next()) {
    ASSERT_NE(frame.opcode, -1);
    pings += frame.opcode == 9 ? 1 : 0;
  }
  EXPECT_GE(pings, 2);
}

TEST(PlainWebSocket, ADropHasAReasonAndACounter) {
  HttpLimits limits;
  limits.heartbeat_ms = 20;
  limits.ping_timeout_ms = 40;
  const TestBroker broker(limits);
  TestWebSocket socket(broker.port());
  WsFrame frame = socket.next();
  while (frame.opcode == 9) { frame = socket.next(); }
  EXPECT_EQ(frame.close_code(), 1011);
  EXPECT_THAT(frame.payload, HasSubstr("no response to a ping"));
  EXPECT_THAT(ask(broker, "GET /metrics").body, HasSubstr("weir_websockets_dropped_total{reason=\"silent\"} 1"));
}

TEST(PlainWebSocket, TheUpgradeTakesEveryFormOfItsHead) {
  const TestBroker broker;
  const auto status_of = [&broker](const std::string& fields) {
    TestClient client(broker.port());
    client.send("GET /v1/ws HTTP/1.1\r\nHost: localhost:7400\r\nSec-WebSocket-Version: 13\r\n" + fields +
                "sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
    return client.read_until("\r\n").substr(9, 3);
  };
  const std::string usual = "Connection: Upgrade\r\nUpgrade: websocket\r\n";
  EXPECT_EQ(status_of("Connection: keep-alive\r\nConnection: UPGRADE\r\nUpgrade: h2c\r\nUpgrade: WebSocket\r\n"),
            "101");
  EXPECT_EQ(status_of("Connection: ,upgrade,\r\nUpgrade: websocket/13\r\nContent-Length: 0\r\n"), "101");
  EXPECT_EQ(status_of(usual + "Origin: ws://localhost:7400\r\n"), "101");
  EXPECT_EQ(status_of(usual + "Origin: wss://localhost:7400/\r\n"), "101");
  EXPECT_EQ(status_of(usual + "Origin: ws://other.example\r\n"), "403");
}

}  // namespace
}  // namespace weir::broker::http
