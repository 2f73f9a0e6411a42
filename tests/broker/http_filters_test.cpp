// Filters by keys and headers, on each transport (docs/api/reading.md#filters).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/reading/event_filter.hpp"
#include "tests/broker/http_events.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using testing::HasSubstr;

constexpr std::string_view kAcceptsPage = "Accept: application/json\r\n";

/// The payloads "pay-N" in a text of any format, as their numbers.
std::string payments_in(std::string_view text) {
  std::string numbers;
  for (std::size_t at = text.find("pay-"); at != std::string_view::npos; at = text.find("pay-", at + 1)) {
    numbers += text[at + 4];
  }
  return numbers;
}

class Filters : public testing::Test {
 protected:
  static constexpr std::string_view kQuery = "key=a&key=b&header=Status:failed&header=status:paid+back";
  static constexpr std::string_view kMembers = R"("key":["a","b"],"header":["Status:failed","status:paid back"])";

  void store(std::string_view lines) const {
    const Reply reply = ask(broker, "POST /v1/events/payments", "Content-Type: application/x-ndjson\r\n", lines);
    ASSERT_EQ(reply.status, 201U) << reply.body;
  }
  /// kQuery selects 1, 3 and 4.
  void store_payments() const {
    store(R"({"key":"a","data":"pay-0","headers":{"status":"paid","shop":"x"}})"
          "\n"
          R"({"key":"a","data":"pay-1","headers":{"status":"failed","shop":"x"}})"
          "\n"
          R"({"key":"c","data":"pay-2","headers":{"status":"failed","shop":"https://y"}})"
          "\n"
          R"({"key":"b","data":"pay-3","headers":{"status":"paid back"}})"
          "\n"
          R"({"key":"b","data":"pay-4","headers":{"status":"failed","shop":""}})"
          "\n"
          R"({"data":"pay-5"})");
  }
  [[nodiscard]] Reply get(std::string_view query, std::string_view headers = kAcceptsPage) const {
    return ask(broker, "GET /v1/events/payments?" + std::string(query), headers);
  }
  [[nodiscard]] std::string selected(std::string_view query) const {
    const Reply reply = get(query);
    EXPECT_EQ(reply.status, 200U) << query << ": " << reply.body;
    return payments_in(reply.body);
  }
  /// All messages up to one that has `mark`.
  static std::string messages_until(TestWebSocket& socket, std::string_view mark) {
    std::string all;
    while (!all.contains(mark)) {
      const WsFrame frame = socket.next();
      if (frame.opcode < 0) { break; }
      all += frame.payload;
    }
    return all;
  }

  const TestBroker broker;
};

TEST_F(Filters, AnEventNeedsOneOfTheKeysAndOneValueOfEachHeader) {
  store_payments();
  EXPECT_EQ(selected(kQuery), "134");
  EXPECT_EQ(selected("key=c&key=&key=c"), "25");
  EXPECT_EQ(selected("header=status:failed"), "124");
  EXPECT_EQ(selected("header=status:failed&header=shop:x"), "1");
  EXPECT_EQ(selected("header=shop:https://y"), "2");
  EXPECT_EQ(selected("header=shop:"), "4");
  EXPECT_EQ(selected("header=status:FAILED&header=status:fail&header=status:paid%2Bback"), "");
}

TEST_F(Filters, PagesCountMatchesInBothOrders) {
  store_payments();
  const std::string query = std::string(kQuery) + "&limit=2";
  const Reply oldest = get(query);
  EXPECT_EQ(payments_in(oldest.body), "13");
  EXPECT_EQ(selected(query + "&from=after:" + oldest.header("Weir-Cursor")), "4");
  EXPECT_EQ(selected("from=after:" + oldest.header("Weir-Cursor")), "45") << "the cursor has no filter";
  const Reply newest = get(query + "&order=desc");
  EXPECT_EQ(payments_in(newest.body), "43");
  EXPECT_EQ(selected(query + "&order=desc&from=before:" + newest.header("Weir-Cursor")), "1");
  EXPECT_EQ(selected(query + "&order=desc&from=3"), "31");
  EXPECT_EQ(payments_in(get(kQuery, "").body), "134") << "a transfer of all events";
}

TEST_F(Filters, TheStateHasTheLatestEventOfEachNamedKey) {
  store_payments();
  EXPECT_EQ(selected("from=state&key=a&key=b"), "14");
  ASSERT_EQ(ask(broker, "DELETE /v1/keys/payments?key=a").status, 201U);
  EXPECT_EQ(selected("from=state&key=a&key=b"), "4");
  EXPECT_THAT(get("key=a&key=b").body, HasSubstr(R"("tombstone":true)"));
  EXPECT_THAT(get(kQuery).body, testing::Not(HasSubstr("tombstone")));
}

TEST_F(Filters, APageWithoutMatchesIsBoundedAndMovesItsCursor) {
  constexpr int kRequestEvents = 35'000;
  std::string lines;
  for (int event = 0; event < kRequestEvents; ++event) { lines += "{\"data\":0}\n"; }
  store(lines);
  store(lines);
  store_payments();
  const Reply first = get(kQuery);
  EXPECT_THAT(first.body, HasSubstr(R"("events":[])"));
  EXPECT_EQ(member(first.body, "up_to_date"), "false");
  EXPECT_THAT(std::stoi(first.header("Weir-Next")), testing::AllOf(testing::Gt(0), testing::Le(64'000)));
  const std::string rest = std::string(kQuery) + "&wait=10s&from=after:" + first.header("Weir-Cursor");
  EXPECT_EQ(selected(rest), "134");
}

TEST_F(Filters, ALongPollEndsOnlyForAMatch) {
  store_payments();
  const Reply none = get("header=status:lost&wait=1ms");
  EXPECT_EQ(none.status, 204U);
  EXPECT_EQ(none.header("Weir-Next"), "6");
  TestClient client(broker.port());
  client.send("GET /v1/events/payments?header=status:lost&wait=60s&from=6 HTTP/1.1\r\nHost: localhost\r\n\r\n");
  store_payments();
  store(R"({"data":"pay-6","headers":{"status":"lost"}})");
  EXPECT_EQ(payments_in(client.reply().body), "6");
}

TEST_F(Filters, StreamsFilterOldAndLiveEventsAndFinishAtARejectedClosingEvent) {
  store_payments();
  TestClient lines(broker.port());
  TestClient source(broker.port());
  const std::string head =
      "GET /v1/events/payments?follow=1&from=earliest&until=last&" + std::string(kQuery) + " HTTP/1.1\r\n";
  lines.send(head + "Host: localhost\r\nPrefer: finished\r\n\r\n");
  source.send(head + "Host: localhost\r\nAccept: text/event-stream\r\n\r\n");
  EXPECT_EQ(payments_in(lines.read_until("caught-up")), "134");
  EXPECT_EQ(payments_in(source.read_until("caught-up")), "134");
  store_payments();
  store(R"({"data":"pay-6","last":true})");
  for (TestClient* const client : {&lines, &source}) {
    const std::string rest = client->read_until("finished");
    EXPECT_EQ(payments_in(rest), "134");
    EXPECT_THAT(rest, testing::AllOf(testing::EndsWith("finished"), testing::Not(HasSubstr("gap"))));
  }
}

TEST_F(Filters, WebSocketsFilterByUrlAndByFrameInBothSubprotocols) {
  store_payments();
  std::string expected = "134";
  for (const char* const protocol : {"", "Sec-WebSocket-Protocol: weir.bin.v1\r\n"}) {
    const std::string query = "from=earliest&" + std::string(kQuery);
    TestWebSocket by_path(broker.port(), "/v1/events/payments?" + query, protocol);
    TestWebSocket by_query(broker.port(), "/v1/ws?topic=payments&" + query, protocol);
    TestWebSocket by_frame(broker.port(), "/v1/ws", protocol);
    by_frame.send_text(R"({"op":"sub","sid":1,"topic":"payments","from":"earliest",)" + std::string(kMembers) + "}");
    // Binary messages have the payloads as they are stored, so a whole entry would show those that were rejected.
    for (TestWebSocket* const socket : {&by_path, &by_query, &by_frame}) {
      EXPECT_EQ(payments_in(messages_until(*socket, "caught-up")), expected) << protocol;
    }
    store_payments();
    expected += "134";
    for (TestWebSocket* const socket : {&by_path, &by_query, &by_frame}) {
      EXPECT_EQ(payments_in(messages_until(*socket, "pay-4")), "134") << protocol;
    }
  }
}

TEST_F(Filters, WrongFiltersGet400) {
  store_payments();
  for (const char* const query :
       {"header=", "header=status", "header=:failed", "header=my+status:failed", "header=status:failed&from=state",
        "header=status:failed&from=-1", "key=a&key=b&from=-1", "key=a&header=status:failed&from=-1"}) {
    EXPECT_EQ(get(query).status, 400U) << query;
  }
  EXPECT_EQ(selected("key=a&key=a&from=-1"), "1");
  EXPECT_EQ(ask(broker, "GET /v1/keys/payments?key=a&key=b").status, 400U);
}

TEST_F(Filters, WrongFiltersInAFrameAreRefusedWithTheirSid) {
  const auto list = [](const std::string& name, int count) {
    std::string text = '"' + name + R"(":["a:b")";
    while (--count > 0) { text += R"(,"a:b")"; }
    return text + ']';
  };
  TestWebSocket socket(broker.port());
  const auto response = [&socket](const std::string& members) {
    socket.send_text(R"({"op":"sub","sid":7,"topic":"payments",)" + members + "}");
    return socket.next_text();
  };
  for (const std::string& members : std::vector<std::string>{
           R"("key":[])", R"("header":[])", R"("key":["a",1])", R"("header":{"status":"failed"})", R"("header":"a")",
           R"("header":"a:b","from":"state")", R"("key":["a","b"],"from":-1)", list("key", 65), list("header", 17),
           R"("key":["a",")" + std::string(1025, 'k') + R"("])", R"("header":"a:)" + std::string(16'384, 'v') + '"'}) {
    EXPECT_THAT(response(members), testing::AllOf(HasSubstr(R"("sid":7)"), HasSubstr(R"("status":400)"))) << members;
  }
  EXPECT_THAT(response(list("key", 64) + ',' + list("header", 16)), HasSubstr("subscribed"));
}

TEST(EventFilter, AHeaderHasTheValueThatReadersSee) {
  const auto value_of = [](std::string_view name, std::vector<wire::Header> headers) {
    const ReadEvent event = read_event({.topic = "t", .headers = std::move(headers)}, 0, 1);
    return std::string(broker::header_value(event, name).value_or("none"));
  };
  EXPECT_EQ(value_of("a", {{"b", "1"}}), "none");
  EXPECT_EQ(value_of("a", {{"a", "1"}, {"a", "2"}}), "2");
  EXPECT_EQ(value_of("a", {{"a", "1"}, {"$null:a", ""}}), "none");
  EXPECT_EQ(value_of("eventtype", {{"eventType", "1"}}), "1");
  EXPECT_EQ(value_of("a", {{"A", "1"}, {"a", "2"}, {"A", "3"}}), "2");
  EXPECT_EQ(value_of("weir-ttl", {{"$:weir-ttl", "1000"}}), "none");
  EXPECT_EQ(value_of("$created", {{"$created", "1000"}}), "none");
  EXPECT_EQ(value_of("$created", {{"$created", "soon"}}), "soon");
  EXPECT_EQ(value_of("$created", {{"$:$created", "1"}, {"$created", "1000"}}), "1");
}

}  // namespace
}  // namespace weir::broker::http
