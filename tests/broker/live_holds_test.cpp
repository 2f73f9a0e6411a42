// Keys that a WebSocket holds (docs/api/websocket.md#held-keys).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/broker/http_fixture.hpp"
#include "tests/broker/tokens.hpp"

namespace weir::broker::http {
namespace {

class SocketHolds : public testing::Test {
 protected:
  /// Returns the next message after it. `members`: besides topic and key.
  static std::string pub(TestWebSocket& socket, const std::string& key, const std::string& members) {
    socket.send_text(R"({"op":"pub","rid":1,"topic":"online","key":")" + key + "\"," + members + "}");
    return socket.next_text();
  }
  static void hold(TestWebSocket& socket, const std::string& key) {
    EXPECT_THAT(pub(socket, key, kHeld), testing::StartsWith(kAck));
  }
  static std::string lost(const std::string& key, const std::string& taken) {
    return R"({"op":"hold-lost","topic":"online","key":")" + key + R"(","taken":)" + taken + "}";
  }
  /// After the broker has finished with the socket's earlier messages.
  std::uint64_t held_keys(TestWebSocket& socket) {
    socket.send_text(R"({"op":"ping"})");
    EXPECT_EQ(socket.next_text(), R"({"op":"ack"})");
    return held_keys();
  }
  std::uint64_t held_keys() {
    std::uint64_t count = 0;
    broker.on_core([&] { count = broker.node().counters().held_keys; });
    return count;
  }

  static constexpr const char* kHeld = R"("ttl":"1h","hold":true,"data":{})";
  static constexpr const char* kAck = R"({"op":"ack","rid":1,"offset":)";
  TestBroker broker;
};

TEST_F(SocketHolds, NeedAKeyAndATtlAndNothingThatCouldLeaveTheEventUnstored) {
  TestWebSocket socket(broker.port());
  for (const char* const members :
       {R"("hold":true,"data":1)", R"("hold":true,"ttl":"4999ms","data":1)", R"("hold":"yes","ttl":"5s","data":1)",
        R"("hold":true,"ttl":"5s","id":"a","data":1)", R"("hold":true,"ttl":"5s","delay":"1s","data":1)",
        R"("hold":true,"ttl":"5s","tombstone":true)", R"("hold":true,"tombstone":true)"}) {
    EXPECT_THAT(pub(socket, "ann", members), testing::HasSubstr(R"("status":400)")) << members;
  }
  EXPECT_THAT(pub(socket, "", kHeld), testing::HasSubstr(R"("status":400)"));
  const std::string event = R"({"topic":"online","key":"ann","ttl":"5s","hold":true,"data":1})";
  socket.send_text(R"({"op":"batch","rid":1,"publish":[)" + event + "]}");
  EXPECT_THAT(socket.next_text(), testing::HasSubstr("'hold' is only for a pub message"));
  EXPECT_EQ(ask(broker, "POST /v1/batch", kJson, R"({"publish":[)" + event + "]}").status, 400U);
  EXPECT_EQ(ask(broker, "POST /v1/events/online", "Content-Type: application/x-ndjson\r\n", event).status, 400U);
  EXPECT_EQ(ask(broker, "POST /v1/events/online?key=ann&ttl=5s&hold=true", "", "1").status, 400U);
  EXPECT_THAT(pub(socket, "ann", R"("hold":false,"data":1)"), testing::StartsWith(std::string(kAck) + "0,"));
  EXPECT_EQ(held_keys(socket), 0U);
}

TEST_F(SocketHolds, OnlyWhatOthersPublishIsReportedAsALoss) {
  TestWebSocket socket(broker.port());
  for (const char* const key : {"updated", "updated", "left", "deleted", "taken"}) { hold(socket, key); }
  EXPECT_THAT(pub(socket, "left", R"("tombstone":true)"), testing::StartsWith(kAck));
  EXPECT_THAT(pub(socket, "updated", R"("delay":"1h","data":1)"), testing::HasSubstr("scheduled"));
  EXPECT_THAT(pub(socket, "updated", R"("expect":0,"data":1)"), testing::HasSubstr(R"("op":"error")"));
  EXPECT_EQ(held_keys(socket), 3U);

  TestWebSocket other(broker.port());
  EXPECT_THAT(pub(other, "deleted", R"("tombstone":true)"), testing::StartsWith(kAck));
  EXPECT_EQ(socket.next_text(), lost("deleted", "false"));
  hold(other, "taken");
  EXPECT_EQ(socket.next_text(), lost("taken", "true"));
  EXPECT_EQ(held_keys(socket), 2U);
  EXPECT_THAT(ask(broker, "GET /metrics").body, testing::AllOf(testing::HasSubstr("\nweir_holds_lost_total 2\n"),
                                                               testing::HasSubstr("\nweir_held_keys 2\n")));
}

TEST_F(SocketHolds, OfPipelinedPublishesTheLastDecides) {
  TestWebSocket socket(broker.port());
  constexpr int kRounds = 200;
  for (int round = 0; round < kRounds; ++round) {
    socket.send_text(R"({"op":"pub","rid":1,"topic":"online","key":"a","ttl":"1h","hold":true,"data":1})");
    socket.send_text(R"({"op":"pub","rid":1,"topic":"online","key":"b","ttl":"1h","hold":true,"data":1})");
    socket.send_text(R"({"op":"pub","rid":1,"topic":"online","key":"b","ttl":"1h","data":1})");
  }
  for (int count = 0; count < 3 * kRounds; ++count) { ASSERT_THAT(socket.next_text(), testing::StartsWith(kAck)); }
  EXPECT_EQ(held_keys(socket), 1U);
  ASSERT_EQ(ask(broker, "POST /v1/events/online?key=a", "", "1").status, 201U);
  EXPECT_EQ(socket.next_text(), lost("a", "false"));
}

TEST_F(SocketHolds, AreAtMost64AndEndWithTheirSocket) {
  {
    TestWebSocket socket(broker.port());
    for (int key = 0; key < 64; ++key) { hold(socket, std::to_string(key)); }
    EXPECT_THAT(pub(socket, "more", kHeld),
                testing::AllOf(testing::HasSubstr("urn:weir:problem:quota\""), testing::HasSubstr(R"("status":429)")));
    EXPECT_THAT(pub(socket, "7", kHeld), testing::StartsWith(std::string(kAck) + "64,")) << "an update is no new hold";
    EXPECT_THAT(pub(socket, "8", R"("tombstone":true)"), testing::StartsWith(kAck));
    hold(socket, "more");
    EXPECT_EQ(held_keys(socket), 64U);
  }
  broker.wait_for_connections(0);
  EXPECT_EQ(held_keys(), 0U);
}

TEST_F(SocketHolds, EndWithAnAuthThatMayNotPublishTheirKey) {
  broker.set_tokens(table_of({{"all", {"pub:online"}}, {"ann", {"pub-self:online"}}, {"reader", {"sub:online"}}}));
  TestWebSocket socket(broker.port(), "/v1/ws", bearer("all"));
  const auto auth = [&socket](const std::string& name) {
    socket.send_text(R"({"op":"auth","token":")" + token_for(name) + "\"}");
    EXPECT_EQ(socket.next_text(), R"({"op":"ack"})");
  };
  hold(socket, "token:ann/1");
  hold(socket, "token:bob/1");
  auth("ann");
  EXPECT_EQ(socket.next_text(), lost("token:bob/1", "false"));
  EXPECT_THAT(pub(socket, "token:bob/1", kHeld), testing::HasSubstr(R"("status":403)"));
  hold(socket, "token:ann/1");
  EXPECT_EQ(held_keys(socket), 1U);
  auth("reader");
  EXPECT_EQ(socket.next_text(), lost("token:ann/1", "false"));
  EXPECT_EQ(held_keys(socket), 0U);
}

TEST_F(SocketHolds, MoveFromAStaleNodeEvenWithoutSubscriptions) {
  TestWebSocket socket(broker.port());
  hold(socket, "ann");
  broker.set_staleness(Staleness::stale, {"n2:7400"});
  EXPECT_EQ(socket.next_text(), R"({"op":"goaway","to":"n2:7400"})");
  EXPECT_EQ(socket.next().close_code(), 1001);
  EXPECT_EQ(held_keys(), 0U);
}

}  // namespace
}  // namespace weir::broker::http
