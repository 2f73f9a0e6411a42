// What the broker does so that a client can tell a cut from the end, read its own writes, and keep traces apart.
#include <gtest/gtest.h>

#include <string>

#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

constexpr std::string_view kLastChunkText = "\r\n0\r\n\r\n";

std::string whole_stream(TestClient& client, const std::string& target, const std::string& headers = {}) {
  client.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n");
  return client.read_until(kLastChunkText);
}

TEST(StreamEnd, ChunksNeverComeWithConnectionCloseAndTheConnectionServesMore) {
  const TestBroker broker;
  ask(broker, "POST /v1/events/a", "", "1");
  TestClient client(broker.port());
  for (const char* headers : {"", "Accept: text/event-stream\r\n", "Accept: text/plain\r\n", "Connection: close\r\n"}) {
    const std::string stream = whole_stream(client, "/v1/events/a?follow=1&from=0&until=0", headers);
    EXPECT_TRUE(stream.contains("Transfer-Encoding: chunked") && stream.ends_with(kLastChunkText)) << stream;
    EXPECT_FALSE(stream.contains("Connection:")) << stream;
  }
  EXPECT_TRUE(client.closes());
}

TEST(StreamEnd, NdjsonSaysFinishedOnlyOnRequest) {
  const TestBroker broker;
  ask(broker, "POST /v1/events/a", "", "1");
  TestClient client(broker.port());
  for (const std::string end : {"until=0", "limit=1"}) {
    const std::string target = "/v1/events/a?follow=1&from=0&" + end;
    EXPECT_FALSE(whole_stream(client, target).contains("finished"));
    const std::string stream = whole_stream(client, target, "Prefer: finished\r\n");
    EXPECT_TRUE(stream.contains("Preference-Applied: finished\r\n")) << stream;
    EXPECT_TRUE(stream.contains("\n{\"control\":\"finished\",\"cursor\":")) << stream;
  }
}

TEST(MinCursor, AStaleReadWaitsForTheWriteThatItNames) {
  const TestBroker broker;
  const std::string first = member(ask(broker, "POST /v1/events/a", "", "1").body, "cursor");
  const std::string second = "Weir-Min-Cursor: " + first.substr(0, first.find('.')) + ".2\r\n";
  for (const std::string target : {"/v1/events/a", "/v1/keys/a", "/v1/topics/a"}) {
    const Reply reply = ask(broker, "GET " + target + "?consistency=stale", second);
    EXPECT_EQ(member(reply.body, "type"), "urn:weir:problem:behind") << target;
  }
  ask(broker, "POST /v1/events/a", "", "2");
  EXPECT_EQ(member(ask(broker, "GET /v1/keys/a?consistency=stale", second).body, "offset"), "1");
}

TEST(MinCursor, OneOfAnotherEpochIsIgnoredAndOtherTextIsRefused) {
  const TestBroker broker;
  EXPECT_EQ(ask(broker, "GET /v1/topics?consistency=stale", "Weir-Min-Cursor: ezzzzzzzz.99\r\n").status, 200U);
  EXPECT_EQ(ask(broker, "GET /v1/topics", "Weir-Min-Cursor: soon\r\n").status, 400U);
}

/// Publishes a line of ndjson, and returns the event as it is read.
std::string stored_with(const TestBroker& broker, const std::string& headers, std::string_view line = R"({"data":1})") {
  EXPECT_EQ(ask(broker, "POST /v1/events/a", "Content-Type: application/x-ndjson\r\n" + headers, line).status, 201U);
  return ask(broker, "GET /v1/events/a?from=-1").body;
}

TEST(TraceState, IsStoredOnlyWithItsOwnTraceparent) {
  const TestBroker broker;
  const std::string trace = "traceparent: 00-1\r\ntracestate: a=1\r\ntracestate: b=2\r\n";
  EXPECT_TRUE(stored_with(broker, trace).contains(R"("headers":{"traceparent":"00-1","tracestate":"a=1, b=2"})"));
  const Reply octets = ask(broker, "GET /v1/events/a?limit=1", "Accept: application/octet-stream\r\n");
  EXPECT_EQ(octets.header("tracestate"), "a=1, b=2");
  EXPECT_EQ(octets.header("weir-h-tracestate"), "");
  const Reply cloud = ask(broker, "GET /v1/events/a?limit=1", "Accept: application/cloudevents+json\r\n");
  EXPECT_TRUE(cloud.body.contains(R"("tracestate":"a=1, b=2")")) << cloud.body;

  const std::string_view traced = R"({"data":1,"headers":{"traceparent":"00-2"}})";
  EXPECT_TRUE(stored_with(broker, trace, traced).contains(R"("headers":{"traceparent":"00-2"})"));
  EXPECT_FALSE(stored_with(broker, "tracestate: a=1\r\n").contains("headers"));
  EXPECT_FALSE(stored_with(broker, trace + "Prefer: own-traces\r\n").contains("headers"));
}

TEST(TraceState, ThatDoesNotFitIsLeftOut) {
  const TestBroker broker;
  std::string line = R"({"data":1,"headers":{"h":"")";
  for (int count = 2; count < 64; ++count) { line += ",\"h" + std::to_string(count) + R"(":"")"; }
  const std::string event = stored_with(broker, "traceparent: 00-1\r\ntracestate: a=1\r\n", line + "}}");
  EXPECT_TRUE(event.contains("traceparent") && !event.contains("tracestate")) << event;
}

}  // namespace
}  // namespace weir::broker::http
