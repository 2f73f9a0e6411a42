// A DELETE with a Weir-Call-Id is carried out once, however often it arrives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <variant>

#include "broker/http/connection/recent_calls.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::HasSubstr;

class HttpCallIds : public testing::Test {
 protected:
  void schedule(const std::string& id) {
    ASSERT_EQ(ask(broker, "POST /v1/events/t?delay=1h&id=" + id, "", "1").status, 202U);
  }
  Reply cancel(const std::string& query, const std::string& call) {
    return ask(broker, "DELETE /v1/ids/t?" + query, "Weir-Call-Id: " + call + "\r\n");
  }

  TestBroker broker;
};

TEST_F(HttpCallIds, AResentDeleteGetsTheFirstResponseAndDeletesNothing) {
  schedule("a");
  const Reply first = cancel("id=a", "one");
  EXPECT_THAT(first.body, HasSubstr("cancelled"));
  schedule("a");
  EXPECT_EQ(cancel("id=a&timeout=3s", "one").body, first.body);
  EXPECT_THAT(ask(broker, "GET /v1/ids/t?id=a").body, HasSubstr("scheduled"));
  EXPECT_THAT(cancel("id=b", "one").body, HasSubstr("released")) << "another target is another call";
  EXPECT_THAT(cancel("id=a", "two").body, HasSubstr("cancelled"));
  EXPECT_THAT(cancel("id=a", "three").body, HasSubstr("released"));
}

TEST_F(HttpCallIds, ACopyWaitsForTheFirst) {
  schedule("a");
  broker.wait_for_connections(0);
  broker.on_core([this] { broker.disk().hold(); });
  const auto send = [this] { return cancel("id=a", "one").body; };
  auto first = std::async(std::launch::async, send);
  auto second = std::async(std::launch::async, send);
  broker.wait_for_connections(2);
  broker.on_core([this] { broker.disk().release(); });
  EXPECT_THAT(first.get(), HasSubstr("cancelled"));
  EXPECT_THAT(second.get(), HasSubstr("cancelled"));
}

TEST_F(HttpCallIds, AnIdThatWouldBeIgnoredIsRefused) {
  EXPECT_EQ(cancel("id=a", std::string(65, 'x')).status, 400U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t", "Weir-Call-Id: one\r\n", "1").status, 400U);
}

TEST(RecentCalls, ForgetsByAgeAndBySizeAndKeepsNothingThatAsksForARetry) {
  RecentCalls calls(4'000);
  const RecentCalls::TimePoint start;
  const auto is_first = [&](std::uint64_t number, RecentCalls::TimePoint now) {
    return std::holds_alternative<RecentCalls::First>(calls.begin({.high = 0, .low = number}, now));
  };
  const auto respond = [&](std::uint64_t number, unsigned status, std::size_t bytes) {
    ASSERT_TRUE(is_first(number, start));
    calls.end({.high = 0, .low = number}, {.status = status, .body = std::string(bytes, 'x')}, start);
  };
  respond(1, 503, 0);
  EXPECT_TRUE(is_first(1, start));
  EXPECT_TRUE(std::holds_alternative<RecentCalls::InFlight>(calls.begin({.high = 0, .low = 1}, start)));
  respond(2, 200, 2'000);
  respond(3, 504, 2'000);
  EXPECT_TRUE(is_first(2, start));
  EXPECT_FALSE(is_first(3, start + kCallRememberedFor));
  EXPECT_TRUE(is_first(3, start + kCallRememberedFor + std::chrono::seconds(1)));
}

TEST(RecentCalls, BelongToTheirPrincipal) {
  Request request;
  request.fields.push_back({.name = "weir-call-id", .value = "one"});
  const RecentCalls::Key anonymous = RecentCalls::key_of(request);
  auto caller = std::make_shared<Identity>();
  caller->name = "ann";
  request.caller = caller;
  EXPECT_NE(RecentCalls::key_of(request), anonymous);
}

}  // namespace
}  // namespace weir::broker::http
