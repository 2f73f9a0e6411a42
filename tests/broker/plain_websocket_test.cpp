// WebSockets as programs use them that have none of weir's clients (docs/api/websocket.md).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/http/websocket/deflated_messages.hpp"
#include "tests/broker/http_fixture.hpp"
#include "wire/client_message.hpp"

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

TEST(PlainWebSocket, AUrlThatTheNodeCannotServeYetEndsTheConnectionSoThatItsClientRetries) {
  const TestBroker broker({}, Start::forming);
  TestWebSocket by_url(broker.port(), "/v1/events/orders?from=group:g&timeout=20ms");
  EXPECT_THAT(by_url.next_text(), AllOf(StartsWith(R"({"op":"error","sid":0,)"), HasSubstr(R"("status":503)")));
  EXPECT_THAT(by_url.next_text(), StartsWith(R"({"op":"goaway",)"));
  EXPECT_EQ(by_url.next_text(), "closed 1001");

  TestWebSocket by_frame(broker.port());
  by_frame.send_text(R"({"op":"sub","sid":0,"topic":"orders","from":"group:g"})");
  EXPECT_THAT(by_frame.next_text(), HasSubstr(R"("status":503)"));
  by_frame.send_text(R"({"op":"ping"})");
  EXPECT_EQ(by_frame.next_text(), R"({"op":"ack"})");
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

TEST(PlainWebSocket, ARefusalRepeatsEachIdThatCanBeRead) {
  const TestBroker broker;
  TestWebSocket socket(broker.port());
  const auto ids_in_error = [&socket](const std::string& request) {
    socket.send_text(request);
    const std::string error = socket.next_text();
    return error.substr(0, error.find(R"("problem")")).substr(std::string_view(R"({"op":"error",)").size());
  };
  EXPECT_EQ(ids_in_error(R"({"op":"pub","topic":"a","key":"\ud83d","data":1,"rid":1})"), R"("rid":1,)");
  EXPECT_EQ(ids_in_error(R"({"op":"pub","topic":"a","data":{"n":NaN,"rid":9},"rid":2})"), R"("rid":2,)");
  EXPECT_EQ(ids_in_error(R"({"op":"sub","rid":3,"sid":4,"topic":"a)"), R"("rid":3,"sid":4,)");
  EXPECT_EQ(ids_in_error(R"({"rid":5,"data":)" + std::string(5000, '[') + std::string(5000, ']') + '}'), R"("rid":5,)");
  EXPECT_EQ(ids_in_error(R"({"op":"sub","rid":"x","sid":6})"), R"("sid":6,)");
  EXPECT_EQ(ids_in_error(R"({"op":"pub","rid":78)"), "") << "it may have been 789";
  socket.send_text(R"({"op":"ping","rid":18446744073709551615})");
  EXPECT_EQ(socket.next_text(), R"({"op":"ack","rid":18446744073709551615})");
  socket.send_text(R"({"op":"ping","rid":18446744073709551616})");
  EXPECT_THAT(socket.next_text(), HasSubstr("rid must be a whole number from 0 to 2^64 - 1"));
}

TEST(PlainWebSocket, ABinaryPublishWithAnInvalidRequestIsRefusedWithItsRid) {
  const TestBroker broker;
  TestWebSocket socket(broker.port(), "/v1/ws", "Sec-WebSocket-Protocol: weir.bin.v1\r\n");
  std::string message;
  wire::append_publish(message, 7, 0, raft::Bytes::copy_of(std::string_view("this is no request at all")));
  socket.send_frame(0x82, message);
  EXPECT_THAT(socket.next_text(), StartsWith(R"({"op":"error","rid":7,)"));
  socket.send_text(R"({"op":"ping"})");
  EXPECT_EQ(socket.next_text(), R"({"op":"ack"})");
}

TEST(PlainWebSocket, AClientThatNeverCompletesTheClosingHandshakeIsDisconnected) {
  HttpLimits limits;
  limits.handshake_timeout_ms = 50;
  TestBroker broker(limits);
  TestWebSocket closed_by_broker(broker.port());
  closed_by_broker.send_frame(0x82, "binary");
  EXPECT_EQ(closed_by_broker.next().close_code(), 1003);
  TestWebSocket keeps_its_socket(broker.port());
  keeps_its_socket.send_frame(0x88, "\x03\xe8");
  EXPECT_EQ(keeps_its_socket.next().close_code(), 1000);
  broker.wait_for_connections(0);
}

TEST(DeflatedMessages, EqualMessagesAreCompressedOnceWithinABound) {
  MemoryBudget budget(std::size_t{64} << 20U);
  DeflatedMessages deflated(budget);
  const std::string message(5000, 'a');
  std::string expected;
  Deflater().append(expected, message);
  EXPECT_EQ(deflated.of(message), expected);
  EXPECT_NE(deflated.of(message + 'b'), expected);
  const std::size_t held = budget.held();
  EXPECT_EQ(deflated.of(message), expected);
  EXPECT_EQ(budget.held(), held);
  for (int i = 0; i < 1000; ++i) { static_cast<void>(deflated.of(message + std::to_string(i))); }
  EXPECT_LT(budget.held(), std::size_t{2} << 20U);
  deflated.forget();
  EXPECT_EQ(budget.held(), 0U);
}

}  // namespace
}  // namespace weir::broker::http
