// How reading ends: whole, cut off, or to be taken up again (docs/api/reading.md).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr std::string_view kLines = "Content-Type: application/x-ndjson\r\n";
constexpr std::string_view kSse = "Accept: text/event-stream\r\n";
constexpr std::string_view kLastChunk = "\r\n0\r\n\r\n";

/// Returns the cursor of the last one.
std::string publish_numbers(const TestBroker& broker, const std::string& topic, int first, int count) {
  std::string lines;
  for (int n = first; n < first + count; ++n) { lines += R"({"data":)" + std::to_string(n) + "}\n"; }
  const Reply reply = ask(broker, "POST /v1/events/" + topic, kLines, lines);
  EXPECT_EQ(reply.status, 201U) << reply.body;
  const auto at = reply.body.rfind(R"("cursor":")") + 10;
  return reply.body.substr(at, reply.body.find('"', at) - at);
}

std::size_t count_of(std::string_view part, std::string_view text) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != std::string_view::npos; at = text.find(part, at + part.size())) { ++count; }
  return count;
}

/// A stream's client: `headers` are finished lines.
void begin(TestClient& client, const std::string& target, std::string_view headers = {}) {
  client.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + std::string(headers) + "\r\n");
}

/// The value of the last `id:` of some SSE text.
std::string last_id(const std::string& text) {
  const auto at = text.rfind("\nid: ") + 5;
  return text.substr(at, text.find('\n', at) - at);
}

TEST(Replay, GivesAllThatWasThereWhenItWasAskedFor) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 1500);
  const std::string end = publish_numbers(broker, "a", 1500, 1100);
  TestClient client(broker.port());
  begin(client, "/v1/events/a");
  const std::string head = client.read_until("\r\n\r\n");
  EXPECT_THAT(head, AllOf(HasSubstr("\r\nWeir-Next: 2600\r\n"), HasSubstr("\r\nWeir-Cursor: " + end + "\r\n")));
  const std::string body = client.read_until(kLastChunk);
  EXPECT_EQ(count_of(R"({"topic":"a",)", body), 2600U);
  EXPECT_THAT(body, AllOf(HasSubstr(R"("data":2599})"), Not(HasSubstr("control")), Not(HasSubstr("cursor"))));

  TestClient text(broker.port());
  begin(text, "/v1/events/a?until=2099", "Accept: text/plain\r\n");
  EXPECT_THAT(text.read_until("\r\n\r\n"), AllOf(HasSubstr("Weir-Next: 2100\r\n"), Not(HasSubstr("Weir-Cursor"))));
  EXPECT_THAT(text.read_until(kLastChunk), EndsWith("\n2098\n2099\n" + std::string(kLastChunk)));
}

TEST(Replay, ProgramsThatPageGetPages) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 1200);
  EXPECT_EQ(ask(broker, "GET /v1/events/a?limit=1000").header("weir-next"), "1000");
  EXPECT_EQ(ask(broker, "GET /v1/events/a?max_bytes=100000").header("weir-next"), "1000");
  EXPECT_EQ(ask(broker, "GET /v1/events/a?wait=1s").header("weir-next"), "1000");
  EXPECT_EQ(member(ask(broker, "GET /v1/events/a", "Accept: application/json\r\n").body, "next"), "1000");
  TestClient old(broker.port());
  old.send("GET /v1/events/a?limit=1000 HTTP/1.0\r\nHost: localhost\r\n\r\n");
  EXPECT_THAT(old.read_until("\r\n\r\n"), AllOf(HasSubstr("Weir-Next: 1000\r\n"), HasSubstr("Content-Length: ")));
}

TEST(Replay, WhatBreaksOffHasNoEnd) {
  TestBroker broker;
  for (int i = 0; i < 60; ++i) { ask(broker, "POST /v1/events/a", "", std::string(500'000, 'a')); }
  TestClient client(broker.port());
  begin(client, "/v1/events/a");
  client.read_until("\r\n\r\n");
  broker.stop({}, 50);
  const std::string rest = client.read_until(kLastChunk);
  EXPECT_THAT(rest, Not(EndsWith(kLastChunk)));
}

TEST(Offsets, OneBeyondTheNextIsRefusedInEveryKindOfRead) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 5);
  for (const std::string query : {"", "&limit=1", "&wait=1h", "&follow=1", "&partition=0"}) {
    const Reply reply = ask(broker, "GET /v1/events/a?from=6" + query);
    EXPECT_EQ(reply.status, 416U) << query;
    EXPECT_THAT(reply.body, AllOf(HasSubstr("offset-out-of-range"), HasSubstr(R"("offset":6,"next":5)"))) << query;
  }
  EXPECT_EQ(ask(broker, "GET /v1/events/a?from=6", kSse).status, 416U);
  EXPECT_EQ(ask(broker, "GET /v1/events/a?from=6&consistency=stale").status, 200U) << "another node may have it";
  EXPECT_EQ(ask(broker, "GET /v1/events/a?from=5").status, 200U);
  EXPECT_EQ(ask(broker, "GET /v1/events/a?from=6&order=desc").status, 200U) << "the last event up to there";
  EXPECT_EQ(ask(broker, "GET /v1/events/none?from=1").status, 404U);
  EXPECT_EQ(ask(broker, "GET /v1/events/none?from=1&missing=empty").status, 416U);
}

TEST(Consistency, EveryReadOfReplicatedStateTakesItAndACurrentNodeMarksNothing) {
  const TestBroker broker;
  ask(broker, "POST /v1/events/a?id=x", "", "1");
  for (const std::string path : {"events/a?", "keys/a?", "ids/a?id=x&", "topics?limit=5&", "topics/a?", "defaults?",
                                 "delayed/a?", "groups?", "transactions?", "tokens?", "revocations?"}) {
    for (const char* consistency : {"timeout=1s", "consistency=linear", "consistency=stale"}) {
      const Reply reply = ask(broker, "GET /v1/" + path + consistency);
      EXPECT_EQ(reply.status, 200U) << path << consistency << reply.body;
      EXPECT_EQ(reply.header("weir-stale"), "") << path << consistency;
    }
    EXPECT_EQ(ask(broker, "GET /v1/" + path + "consistency=committed").status, 400U) << path;
    EXPECT_EQ(ask(broker, "GET /v1/" + path + "timeout=soon").status, 400U) << path;
  }
}

TEST(Cursors, NoneIsGivenOutThatWouldBringWhatWasNotAskedFor) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 5);
  const std::string future = "2999-01-01T00:00:00Z";
  const Reply page = ask(broker, "GET /v1/events/a?limit=9&from=" + future);
  EXPECT_EQ(page.status, 200U);
  EXPECT_EQ(page.header("weir-cursor"), "");
  TestClient client(broker.port());
  begin(client, "/v1/events/a?from=" + future, kSse);
  EXPECT_THAT(client.read_until("caught-up\n"), Not(HasSubstr("id: ")));
  EXPECT_EQ(client.read_until("\n\n"), "data: {\"cursor\":null}\n\n");
  for (const std::string from : {"0", "3", "5", "latest", "-2", "1h", "2020-01-01T00:00:00Z"}) {
    EXPECT_NE(ask(broker, "GET /v1/events/a?limit=9&from=" + from).header("weir-cursor"), "") << from;
  }
}

TEST(EventSource, ABoundedStreamEndsForGood) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 9);
  const std::string target = "/v1/events/a?from=2&limit=5";
  TestClient first(broker.port());
  begin(first, target, kSse);
  const std::string text = first.read_until("\"data\":3}\n\n");
  const std::string id = last_id(text);
  EXPECT_THAT(id, EndsWith("-3"));

  TestClient second(broker.port());
  begin(second, target, std::string(kSse) + "Last-Event-ID: " + id + "\r\n");
  const std::string rest = second.read_until(kLastChunk);
  EXPECT_EQ(count_of("\"topic\"", rest), 3U) << rest;
  EXPECT_THAT(rest, AllOf(HasSubstr("\"data\":6}"), HasSubstr("event: finished\n")));
  const std::string end = last_id(rest);
  EXPECT_THAT(end, EndsWith("-0"));
  EXPECT_EQ(ask(broker, "GET " + target, std::string(kSse) + "Last-Event-ID: " + end + "\r\n").status, 204U);

  EXPECT_EQ(ask(broker, "GET /v1/events/a?limit=9&from=after:" + end, "Accept: text/plain\r\n").body, "7\n8\n")
      << "who names a place wants what follows it";
}

TEST(EventSource, AReplayUntilAnOffsetEndsForGood) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 9);
  TestClient client(broker.port());
  begin(client, "/v1/events/a?from=0&until=3", kSse);
  const std::string text = client.read_until(kLastChunk);
  EXPECT_EQ(count_of("\"topic\"", text), 4U) << text;
  EXPECT_THAT(last_id(text), EndsWith("-0"));
}

TEST(EventSource, WaitsInCommentsForANodeThatCannotAnswerYet) {
  const TestBroker broker({}, Start::forming);
  TestClient client(broker.port());
  begin(client, "/v1/events/a", kSse);
  EXPECT_THAT(client.read_until("\r\n\r\n"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(client.read_until(":\n\n"), EndsWith(":\n\n"));
  EXPECT_EQ(ask(broker, "GET /v1/events/a?follow=1&timeout=10ms").status, 503U);
}

TEST(EventSource, IsToldWhatWillNeverWork) {
  const TestBroker broker;
  publish_numbers(broker, "a", 0, 1);
  TestClient client(broker.port());
  begin(client, "/v1/events/a", std::string(kSse) + "Last-Event-ID: eother.7\r\n");
  EXPECT_THAT(client.read_until("\r\n\r\n"), StartsWith("HTTP/1.1 200 "));
  const std::string text = client.read_until(kLastChunk);
  EXPECT_THAT(text, AllOf(HasSubstr("event: problem\nid: end\ndata: {"), HasSubstr("epoch-changed")));
  EXPECT_EQ(ask(broker, "GET /v1/events/a", std::string(kSse) + "Last-Event-ID: end\r\n").status, 204U);
  EXPECT_EQ(ask(broker, "GET /v1/events/a?follow=1", "Last-Event-ID: eother.7\r\n").status, 410U);
}

TEST(EventSource, HearsOfABrokerThatHasEventsOnlyForOthers) {
  HttpLimits limits;
  limits.heartbeat_ms = 300;
  const TestBroker broker(limits);
  TestClient client(broker.port());
  begin(client, "/v1/events/a?key=mine", kSse);
  client.read_until("event: caught-up\n");
  client.read_until("\n\n\r\n");
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!client.has_input()) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline) << "it is silent for as long as others get events";
    ask(broker, "POST /v1/events/a?key=theirs", "", "x");
  }
  EXPECT_THAT(client.read_until(":\n\n"), EndsWith("\r\n:\n\n"));
}

TEST(BarePayloads, HaveNoHeartbeatThatLooksLikeAnEvent) {
  HttpLimits limits;
  limits.heartbeat_ms = 5;
  const TestBroker broker(limits);
  TestClient text(broker.port());
  begin(text, "/v1/events/a?follow=1", "Accept: text/plain\r\n");
  text.read_until("\r\n\r\n");
  TestClient events(broker.port());
  begin(events, "/v1/events/a", kSse);
  for (int beats = 0; beats < 5; ++beats) { events.read_until(":\n\n"); }
  publish_numbers(broker, "a", 7, 1);
  EXPECT_EQ(text.read_until("7\n"), "2\r\n7\n");
}

TEST(BarePayloads, EndWhereEventsAreMissing) {
  const TestBroker broker;
  for (int i = 0; i < 60; ++i) { ask(broker, "POST /v1/events/a", "", std::string(500'000, 'a')); }
  TestClient client(broker.port());
  begin(client, "/v1/events/a?from=0&follow=1", "Accept: text/plain\r\n");
  client.read_until("\r\n\r\n");
  ask(broker, "PATCH /v1/topics/a", kJson, R"({"retention":{"count":1}})");
  ask(broker, "POST /v1/events/a", "", "last");
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (member(ask(broker, "GET /v1/topics/a").body, "first_offset") != "60") {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
  }
  const std::string rest = client.read_until("last\n");
  EXPECT_THAT(rest, AllOf(Not(EndsWith("last\n")), Not(EndsWith(kLastChunk)))) << "cut off: nothing else can tell";
  EXPECT_EQ(ask(broker, "GET /v1/events/a?from=0&follow=1", "Accept: text/plain\r\n").status, 410U);
}

TEST(WebSocket, TopicsInTheQueryAreSubscribedToAtOnce) {
  const TestBroker broker;
  publish_numbers(broker, "a", 1, 1);
  publish_numbers(broker, "b", 2, 1);
  TestWebSocket socket(broker.port(), "/v1/events?topic=a&topic=b&from=earliest");
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("op":"subscribed")"));
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("data":1)"));
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("data":2)"));
  TestWebSocket nothing(broker.port(), "/v1/events");
  EXPECT_THAT(nothing.next_text(), HasSubstr("name a topic")) << "said, not silent";
}

}  // namespace
}  // namespace weir::broker::http
