// Cursors remember the removals that their reader needs no gap for (docs/api/reading.md#gaps).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;
using ::testing::Not;

/// s/a has the positions 1, 2 and 5, and s/late has 3. The event at 4 is gone.
class GapsOverHttp : public testing::Test {
 protected:
  static constexpr std::string_view kFull = "Prefer: full-cursors\r\n";

  void SetUp() override {
    for (const std::string topic : {"s/a", "s/a", "s/late", "s/early", "s/a"}) {
      ASSERT_EQ(ask(broker, "POST /v1/events/" + topic, kJson, "1").status, 201U);
    }
    remove("s/early");
  }
  void remove(const std::string& topic) { ASSERT_EQ(ask(broker, "DELETE /v1/topics/" + topic).status, 200U); }
  Reply page(const std::string& from, std::string_view headers = {}) {
    return ask(broker, "GET /v1/events/s/**?limit=1&from=" + from, headers);
  }
  /// The head and the body of a stream, up to the mark.
  std::string stream(const std::string& query, std::string_view headers, std::string_view mark) {
    TestClient client(broker.port());
    client.send("GET /v1/events/s/**?" + query + " HTTP/1.1\r\nHost: localhost\r\n" + std::string(headers) + "\r\n");
    return client.read_until(mark);
  }
  /// The rest of the first line that begins so.
  static std::string line_of(const std::string& text, const std::string& begin) {
    const auto at = text.find('\n' + begin) + 1 + begin.size();
    return text.substr(at, text.find_first_of("\r\n", at) - at);
  }
  static auto is_full(int position) { return MatchesRegex("e[a-z0-9]+\\." + std::to_string(position) + "~4[a-z]+"); }
  static auto is_plain(int position) { return MatchesRegex("e[a-z0-9]+\\." + std::to_string(position)); }

  TestBroker broker;
};

TEST_F(GapsOverHttp, PagesGetNoGapForWhatWasGoneBeforeTheFirst) {
  std::string from = "earliest";
  for (const int position : {1, 2, 3}) {
    const Reply reply = page(from);
    ASSERT_EQ(reply.status, 200U) << reply.body;
    EXPECT_THAT(reply.header("Weir-Cursor"), is_full(position));
    from = "after:" + reply.header("Weir-Cursor");
  }
  EXPECT_THAT(page(from).header("Weir-Cursor"), is_plain(5));
}

TEST_F(GapsOverHttp, APageGetsOneGapForWhatWentAfterTheFirst) {
  const std::string first = page("earliest").header("Weir-Cursor");
  remove("s/late");
  const Reply gap = page("after:" + first);
  ASSERT_EQ(gap.status, 410U);
  EXPECT_THAT(gap.body, HasSubstr(R"("missing":{"from_position":2,"to_position":3},"topic":"s/late")"));
  EXPECT_EQ(member(page("after:" + member(gap.body, "cursor")).body, "position"), "2");
}

TEST_F(GapsOverHttp, CursorsOfEventsAreFull) {
  for (const Reply& reply : {page("earliest"), page("earliest", kFull), page("earliest&prefer=full-cursors")}) {
    EXPECT_THAT(member(reply.body, "cursor"), is_full(1));
    EXPECT_EQ(page("after:" + member(reply.body, "cursor")).status, 200U);
  }
  EXPECT_EQ(page("earliest&prefer=other").status, 400U);
}

TEST_F(GapsOverHttp, AStreamHasThemInItsHeadAndInItsEvents) {
  const std::string head = line_of(stream("follow=1&from=earliest", {}, "caught-up"), "Weir-Cursor: ");
  EXPECT_THAT(head, is_full(0));
  const std::string resumed = stream("follow=1&from=after:" + head, {}, "caught-up");
  EXPECT_EQ(line_of(resumed, "Weir-Cursor: "), head);
  EXPECT_THAT(member(resumed.substr(resumed.find(R"("position":2)")), "cursor"), is_full(2));
  EXPECT_THAT(resumed, Not(HasSubstr(R"("gap")")));
}

TEST_F(GapsOverHttp, ATransferThatEndsEarlyCanBeContinued) {
  const std::string until = member(page("earliest").body, "cursor");
  const Reply first = ask(broker, "GET /v1/events/s/**?until=" + until);
  EXPECT_EQ(page("after:" + first.header("Weir-Cursor")).status, 200U);
}

TEST_F(GapsOverHttp, AnEventSourceResumesWithAGapOnlyForALaterLoss) {
  const std::string accept = "Accept: text/event-stream\r\n";
  const std::string first = stream("from=earliest", accept, R"("position":1)");
  const std::string id = line_of(first.substr(first.rfind("\nid: ")), "id: ");
  EXPECT_THAT(id, is_full(1));
  const std::string again = accept + "Last-Event-ID: " + id + "\r\n";
  EXPECT_THAT(stream("from=earliest", again, "caught-up"), Not(HasSubstr("event: gap")));
  remove("s/late");
  const std::string told = stream("from=earliest", again, "caught-up");
  ASSERT_THAT(told, HasSubstr("event: gap"));
  const std::string behind =
      accept + "Last-Event-ID: " + line_of(told.substr(told.find("event: gap")), "id: ") + "\r\n";
  EXPECT_THAT(stream("from=earliest", behind, "caught-up"), Not(HasSubstr("event: gap")));
}

TEST_F(GapsOverHttp, AWebSocketHasThemWithOrWithoutThePreference) {
  constexpr std::string_view kSubscribe = R"({"op":"sub","sid":1,"topic":"s/**","from":"earliest","credit":1})";
  TestWebSocket plain(broker.port());
  plain.send_text(kSubscribe);
  EXPECT_THAT(member(plain.next_text(), "cursor"), is_full(0));
  EXPECT_THAT(member(plain.next_text(), "cursor"), is_full(1));
  TestWebSocket full(broker.port(), "/v1/ws?prefer=full-cursors");
  full.send_text(kSubscribe);
  EXPECT_THAT(member(full.next_text(), "cursor"), is_full(0));
  EXPECT_THAT(member(full.next_text(), "cursor"), is_full(1));
  remove("s/late");
  for (TestWebSocket* const socket : {&plain, &full}) {
    socket->send_text(R"({"op":"credit","sid":1,"n":1})");
    const std::string gap = socket->next_text();
    EXPECT_EQ(member(gap, "topic"), "s/late");
    EXPECT_THAT(member(gap, "resume"), is_full(1));
    EXPECT_EQ(member(socket->next_text(), "position"), "2");
  }
}

TEST_F(GapsOverHttp, ABinaryClientResumesWithAnotherPositionInTheCursorOfItsSubscription) {
  TestWebSocket socket(broker.port(), "/v1/ws", "Sec-WebSocket-Protocol: weir.bin.v1\r\n" + std::string(kFull));
  socket.send_text(R"({"op":"sub","sid":1,"topic":"s/**","from":"earliest","credit":1})");
  std::string cursor = member(socket.next_text(), "cursor");
  ASSERT_THAT(cursor, is_full(0));
  cursor.replace(cursor.find(".0~"), 3, ".1~");
  EXPECT_EQ(member(page("after:" + cursor).body, "position"), "2");
  remove("s/late");
  EXPECT_EQ(page("after:" + cursor).status, 410U);
}

TEST_F(GapsOverHttp, AGroupAndItsReadersGetAGapOnlyForALaterLoss) {
  const std::string cursor = page("earliest").header("Weir-Cursor");
  ASSERT_EQ(ask(broker, "PUT /v1/groups/new", kJson, R"({"pattern":"s/**"})").status, 201U);
  ASSERT_EQ(ask(broker, "PUT /v1/groups/moved", kJson, R"({"pattern":"s/**","cursor":")" + cursor + "\"}").status,
            201U);
  for (const std::string group : {"new", "moved"}) {
    EXPECT_EQ(page("group:" + group).status, 200U);
    const Reply claim = ask(broker, "POST /v1/groups/" + group + "/claim?max=1");
    EXPECT_EQ(claim.status, 200U);
    EXPECT_THAT(claim.body, Not(HasSubstr("from_position")));
  }
  remove("s/late");
  for (const std::string group : {"new", "moved"}) {
    EXPECT_EQ(page("group:" + group).status, 410U);
    EXPECT_THAT(ask(broker, "POST /v1/groups/" + group + "/claim?max=10").body,
                HasSubstr(R"("to_position":3,"topic":"s/late")"));
  }
}

}  // namespace
}  // namespace weir::broker::http
