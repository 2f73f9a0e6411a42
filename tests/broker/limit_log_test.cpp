// Each limit that closes a connection or refuses a request leaves a trace (docs/api/limits.md#when-a-limit-is-reached).
#include "broker/runtime/limit_log.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "broker/core/state/tables/topics/defaults.hpp"
#include "tests/broker/http_fixture.hpp"
#include "tests/broker/tokens.hpp"

namespace weir::broker::http {
namespace {

TEST(LimitLog, CountsEveryHitAndLogsAFewOfEachLimit) {
  ::testing::internal::CaptureStderr();
  {
    const Log log(LogLevel::info, LogFormat::text, "n1");
    LimitLog limits(&log);
    for (int i = 0; i < 1000; ++i) {
      limits.report(Limit::backups, {});
      limits.report(Limit::idle_timeout, {});
    }
    limits.report(Limit::open_files, {.from = "192.0.2.1:5", .by = "ann", .detail = "some"});
    EXPECT_EQ(limits.count(Limit::backups), 1000U);
    EXPECT_EQ(limits.count(Limit::idle_timeout), 1000U);
  }
  const std::string lines = ::testing::internal::GetCapturedStderr();
  EXPECT_EQ(static_cast<unsigned>(std::ranges::count(lines, '\n')), LimitLog::kLinesPerWindow + 1) << lines;
  EXPECT_THAT(lines,
              ::testing::HasSubstr(R"(warn node=n1 msg="a limit was reached" limit=open_files bound="ulimit -n" )"
                                   R"(from=192.0.2.1:5 by=ann detail=some advice="raise it")"));
}

TEST(LimitLog, ALineSaysHowManyWereLeftOutBeforeIt) {
  const std::chrono::seconds window(60);
  const auto start = std::chrono::steady_clock::now();
  LogRate rate(1, window);
  EXPECT_EQ(rate.admit(start), 0U);
  EXPECT_FALSE(rate.admit(start));
  EXPECT_FALSE(rate.admit(start + (window / 2)));
  EXPECT_EQ(rate.admit(start + window), 2U);
}

class AtALimit : public testing::Test {
 protected:
  void start(const HttpLimits& limits = {}) {
    broker = std::make_unique<TestBroker>(limits, Start::leading, std::nullopt, nullptr,
                                          [this](TestConfig& config) { config.limit_log = reached; });
  }
  /// For a limit that tells the client nothing.
  [[nodiscard]] bool is_soon_reached(Limit limit) const {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (reached->count(limit) == 0 && std::chrono::steady_clock::now() < deadline) { ask(*broker, "GET /healthz"); }
    return reached->count(limit) > 0;
  }

  const std::shared_ptr<LimitLog> reached = std::make_shared<LimitLog>(nullptr);
  std::unique_ptr<TestBroker> broker;
};

TEST_F(AtALimit, ARefusedRequestIsCountedOnceUnderItsLimit) {
  start({.event_bytes_max = 1000, .json_depth_max = 2});
  const std::string batch_type = "Content-Type: application/x-ndjson\r\n";
  std::string headers;
  for (int i = 0; i < 65; ++i) { headers += "X-" + std::to_string(i) + ": 1\r\n"; }
  const struct {
    Limit limit;
    unsigned status;
    std::string line;
    std::string headers = {};
    std::string body = {};
  } cases[] = {
      {Limit::request_head, 414, "GET /" + std::string(5000, 'a')},
      {Limit::request_head, 431, "GET /", "X: " + std::string(17'000, 'a') + "\r\n"},
      {Limit::request_head, 431, "GET /", headers},
      {Limit::request_size, 413, "POST /v1/events/a", "", std::string(1001, 'a')},
      {Limit::request_size, 413, "POST /v1/events/a", batch_type, R"({"data":")" + std::string(1001, 'a') + "\"}"},
      {Limit::request_field, 400, "POST /v1/events/a?id=" + std::string(257, 'a'), "", "1"},
      {Limit::request_field, 400, "POST /v1/events/a?key=" + std::string(1025, 'a'), "", "1"},
      {Limit::request_field, 400, "POST /v1/events/a", std::string(kJson), "[[[1]]]"},
      {Limit::request_field, 400, "POST /v1/events/a", batch_type,
       R"({"data":1,"headers":{"h":")" + std::string(16'384, 'a') + "\"}}"},
      {Limit::request_field, 400, "PUT /v1/ids/a?id=1&owner=" + std::string(129, 'a')},
  };
  for (const auto& each : cases) {
    const std::uint64_t before = reached->count(each.limit);
    const Reply reply = ask(*broker, each.line, each.headers, each.body);
    EXPECT_EQ(reply.status, each.status) << reply.body;
    EXPECT_EQ(reached->count(each.limit), before + 1) << reply.body;
  }
  EXPECT_EQ(ask(*broker, "POST /v1/events/a?colour=red", "", "1").status, 400U);
  const std::string metrics = ask(*broker, "GET /metrics").body;
  EXPECT_TRUE(metrics.contains("\nweir_limits_reached_total{limit=\"request_field\"} 5\n")) << "a mistake is no limit";
  EXPECT_TRUE(metrics.contains("\nweir_limits_reached_total{limit=\"tokens\"} 0\n"));
}

TEST_F(AtALimit, EachDeadlineOfARequestHasItsOwnCounter) {
  start({.header_timeout_ms = 300, .body_timeout_ms = 300});
  TestClient silent(broker->port());
  TestClient in_head(broker->port());
  TestClient in_body(broker->port());
  in_head.send("GET / HT");
  in_body.send("POST /v1/events/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n1");
  EXPECT_TRUE(silent.closes() && in_head.closes() && in_body.closes());
  for (const Limit limit : {Limit::idle_timeout, Limit::header_timeout, Limit::body_timeout}) {
    EXPECT_EQ(reached->count(limit), 1U) << static_cast<int>(limit);
  }
}

TEST_F(AtALimit, AStreamThatIsNotReadIsCounted) {
  start({.stalled_write_ms = 200});
  for (int i = 0; i < 8; ++i) { ask(*broker, "POST /v1/events/a", "", std::string(1'000'000, 'a')); }
  TestClient stalled(broker->port());
  stalled.send("GET /v1/events/a?follow=1&from=earliest HTTP/1.1\r\nHost: localhost\r\n\r\n");
  EXPECT_TRUE(is_soon_reached(Limit::stalled_write));
}

TEST_F(AtALimit, AStreamWhoseClientKeepsSendingIsCounted) {
  start();
  TestClient talker(broker->port());
  talker.send("GET /v1/events/a?follow=1 HTTP/1.1\r\nHost: localhost\r\n\r\n");
  talker.read_until("caught-up");
  talker.send(std::string(200'000, 'a'));
  EXPECT_TRUE(talker.closes());
  EXPECT_EQ(reached->count(Limit::pipelined_bytes), 1U);
}

TEST_F(AtALimit, TheLimitsOfAWebSocketAreCounted) {
  start({.event_bytes_max = 1000, .batch_bytes_max = 1000, .subscriptions_max = 1});
  TestWebSocket socket(broker->port());
  const auto await_error = [&socket] {
    for (std::string frame = socket.next_text(); !frame.starts_with("closed"); frame = socket.next_text()) {
      if (frame.starts_with(R"({"op":"error")")) { return; }
    }
  };
  socket.send_text(R"({"op":"sub","sid":1,"topic":"a"})");
  socket.send_text(R"({"op":"sub","sid":2,"topic":"a"})");
  await_error();
  EXPECT_EQ(reached->count(Limit::subscriptions), 1U);
  socket.send_text(R"({"op":"pub","rid":1,"topic":"a","data":")" + std::string(1001, 'a') + "\"}");
  await_error();
  EXPECT_EQ(reached->count(Limit::request_size), 1U);
  socket.send_bytes(std::string("\x81\xff\0\0\0\0\x7f\0\0\0\0\0\0\0", 14));  // the head of a frame of 2 GiB
  await_error();
  EXPECT_EQ(reached->count(Limit::request_size), 2U);
}

TEST_F(AtALimit, AWebSocketThatIsDroppedIsCounted) {
  start({.heartbeat_ms = 50, .ping_timeout_ms = 50});
  TestWebSocket deaf(broker->port());
  EXPECT_TRUE(deaf.client().closes());
  EXPECT_EQ(reached->count(Limit::ping_timeout), 1U);
  broker->change_settings({}, {});
  broker->set_tokens(table_of({{"ann", {"sub:**"}}}));
  TestWebSocket stranger(broker->port());
  stranger.send_text(std::string(5000, ' '));
  EXPECT_TRUE(stranger.next_text().contains("unauthenticated"));
  EXPECT_EQ(reached->count(Limit::sign_in), 1U);
}

TEST_F(AtALimit, AFullTableIsCounted) {
  start();
  TestClient client(broker->port());
  for (std::size_t i = 0; i < wire::kDefaultsMax; ++i) {
    const Reply reply = client.request("PUT /v1/topics/t" + std::to_string(i) + "/**", kJson, R"({"compact":true})");
    ASSERT_LT(reply.status, 300U) << reply.body;
  }
  EXPECT_EQ(reached->count(Limit::topic_settings), 0U);
  EXPECT_EQ(client.request("PUT /v1/topics/more/**", kJson, R"({"compact":true})").status, 429U);
  EXPECT_EQ(reached->count(Limit::topic_settings), 1U);
}

}  // namespace
}  // namespace weir::broker::http
