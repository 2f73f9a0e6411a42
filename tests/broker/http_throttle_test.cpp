// The throttle behind the HTTP port (docs/design/limits.md#backpressure).
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <thread>

#include "tests/broker/http_fixture.hpp"
#include "wire/client_message.hpp"

namespace weir::broker::http {
namespace {

class Throttled : public testing::Test {
 protected:
  /// Takes far longer than Throttle::kWaitMax.
  static constexpr std::size_t kHeavyBytes = 900'000;
  static constexpr std::string_view kText = "Content-Type: text/plain\r\n";

  Throttled() {
    broker_.service().knows_all_tokens();
    EXPECT_EQ(ask(broker_, "POST /v1/events/a", kText, "first").status, 201U);
    broker_.service().set_backpressure({.bytes_per_s = 10'000, .member = "n1"});
  }

  [[nodiscard]] bool has_paused() {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (broker_.service().metrics().throttle_pauses == 0 && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::yield();
    }
    return broker_.service().metrics().throttle_pauses > 0;
  }

  static std::string text_publish(int rid, std::size_t bytes) {
    return R"({"op":"pub","rid":)" + std::to_string(rid) + R"(,"topic":"a","data":")" + std::string(bytes, 'x') + "\"}";
  }

  TestBroker broker_;
};

TEST_F(Throttled, ABodyIsReadLaterWhileAModestPublisherAtTheSameAddressGoesOn) {
  TestClient heavy(broker_.port());
  heavy.send("POST /v1/events/a HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: " +
             std::to_string(kHeavyBytes) + "\r\n\r\n");
  ASSERT_TRUE(has_paused());
  EXPECT_EQ(ask(broker_, "POST /v1/events/a", kText, "modest").status, 201U);
  broker_.service().set_backpressure({});
  EXPECT_TRUE(heavy.read_until("\r\n\r\n").starts_with("HTTP/1.1 100"));
  heavy.send(std::string(kHeavyBytes, 'x'));
  EXPECT_EQ(heavy.reply().status, 201U);
  EXPECT_EQ(broker_.service().metrics().throttle_refusals, 0U);
}

TEST_F(Throttled, AWebSocketIsNotReadForAWhileAndThenRefusedWhatItCannotPayFor) {
  TestWebSocket socket(broker_.port());
  const auto began = std::chrono::steady_clock::now();
  socket.send_text(text_publish(1, kHeavyBytes));
  socket.send_text(text_publish(2, 1));
  EXPECT_TRUE(socket.next_text().starts_with(R"({"op":"ack","rid":1,)"));
  const std::string refused = socket.next_text();
  EXPECT_GE(std::chrono::steady_clock::now() - began, Throttle::kWaitMax);
  EXPECT_TRUE(refused.starts_with(R"({"op":"error","rid":2,)") && refused.contains("packing is behind")) << refused;
  broker_.service().set_backpressure({});
  socket.send_text(text_publish(3, 1));
  EXPECT_TRUE(socket.next_text().starts_with(R"({"op":"ack","rid":3,)"));
}

TEST_F(Throttled, AWebSocketGoesOnWhenTheLimitEnds) {
  TestWebSocket socket(broker_.port());
  socket.send_text(text_publish(1, 25'000));
  socket.send_text(text_publish(2, 1));
  ASSERT_TRUE(has_paused());
  broker_.service().set_backpressure({});
  EXPECT_TRUE(socket.next_text().starts_with(R"({"op":"ack","rid":1,)"));
  EXPECT_TRUE(socket.next_text().starts_with(R"({"op":"ack","rid":2,)"));
}

TEST_F(Throttled, AtTheBoundEventsAreRefusedBeforeTheyAreParsed) {
  broker_.service().set_backpressure({.bytes_per_s = 10'000, .member = "n1", .why_full = "packing is behind"});
  TestClient client(broker_.port());
  const Reply refused = client.request("POST /v1/events/a", "Content-Type: application/json\r\n", "{no JSON");
  EXPECT_EQ(refused.status, 503U) << refused.body;
  EXPECT_FALSE(refused.header("retry-after").empty());
  EXPECT_EQ(client.request("GET /v1/topics/a").status, 200U) << "the connection stays";

  wire::PublishBuilder builder;
  wire::EventView event;
  event.topic = "a";
  event.content_type = "application/json";
  event.body = "{no JSON";
  builder.add(event);
  std::string message;
  wire::append_publish(message, 7, 0, builder.finish().value());
  TestWebSocket socket(broker_.port(), "/v1/ws", "Sec-WebSocket-Protocol: weir.bin.v1\r\n");
  socket.send_frame(0x82, message);
  const std::string error = socket.next_text();
  EXPECT_TRUE(error.starts_with(R"({"op":"error","rid":7,)") && error.contains("problem:overloaded")) << error;
  EXPECT_TRUE(client.request("GET /metrics").body.contains("\nweir_requests_refused_total 2\n"));
}

}  // namespace
}  // namespace weir::broker::http
