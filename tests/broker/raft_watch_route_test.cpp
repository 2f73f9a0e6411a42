// GET /v1/raft/watch, over a real socket, against a real node that is alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "broker/http/routes/raft_watch_members.hpp"
#include "broker/http/routes/raft_watch_text.hpp"
#include "tests/broker/http_fixture.hpp"
#include "tests/broker/net_thread_fixture.hpp"

namespace weir::broker::http {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

/// A client that has read the head of its watch.
class Watcher {
 public:
  Watcher(const TestBroker& broker, std::string_view query, std::string_view headers = {}) : client_(broker.port()) {
    client_.send("GET /v1/raft/watch" + std::string(query) + " HTTP/1.1\r\nHost: localhost\r\n" + std::string(headers) +
                 "\r\n");
    head_ = client_.read_until("\r\n\r\n");
  }
  [[nodiscard]] const std::string& head() const { return head_; }
  /// Everything up to the end of the line that has `mark`.
  std::string read_line_with(std::string_view mark) {
    const std::string before = client_.read_until(mark);
    return before + client_.read_until("\n");
  }

 private:
  TestClient client_;
  std::string head_;
};

wire::Hello guest(const std::string& name) {
  wire::Hello hello;
  hello.node = name;
  hello.incarnation = 4;
  hello.boot_nonce = 1;
  hello.members = {"n1", name};
  hello.raft_address = "127.0.0.1:1";
  hello.http_address = "127.0.0.1:2";
  return hello;
}

TEST(RaftWatchRoute, ShowsHowTheNodeStandsAndWhatHappensThen) {
  TestBroker broker;
  Watcher watcher(broker, "");
  EXPECT_THAT(watcher.head(), AllOf(StartsWith("HTTP/1.1 200 "), HasSubstr("Content-Type: application/x-ndjson")));
  EXPECT_THAT(watcher.read_line_with("caught-up"), HasSubstr(R"("node":"n1","role":"leader","term":)"));
  broker.on_core([&] { broker.node().peer_up(guest("n4")); });
  const std::string up = watcher.read_line_with(R"("peer":"n4")");
  EXPECT_THAT(up, HasSubstr(R"("node":"n1","event":"peer","peer":"n4","connected":true})"));
  ask(broker, "POST /v1/events/a", "", "1");
  EXPECT_THAT(watcher.read_line_with(R"("event":"apply")"), HasSubstr(R"("position":1})"));
}

TEST(RaftWatchRoute, BeginsWithWhatWasKept) {
  TestBroker broker;
  broker.on_core([&] { broker.node().peer_up(guest("n4")); });
  Watcher all(broker, "?since=10m&fine=false");
  const std::string kept = all.read_line_with("caught-up");
  EXPECT_THAT(kept, HasSubstr(R"("peer":"n4")"));
  Watcher later(broker, "?fine=false");
  EXPECT_THAT(later.read_line_with("caught-up"), Not(HasSubstr(R"("peer":"n4")")));
  const RaftWatchPlace place = place_of_line(std::string_view(kept).substr(kept.find(R"({"time")")));
  EXPECT_GT(place.seq, 0U);
  Watcher again(broker, "?since=" + std::to_string(place.time_us));
  EXPECT_THAT(again.read_line_with("caught-up"), HasSubstr(R"("peer":"n4")"));
}

TEST(RaftWatchRoute, ServesEventSources) {
  TestBroker broker;
  Watcher watcher(broker, "", "Accept: text/event-stream\r\n");
  EXPECT_THAT(watcher.head(), HasSubstr("Content-Type: text/event-stream"));
  EXPECT_THAT(watcher.read_line_with("event: caught-up"), HasSubstr("retry: 1000\n\n"));
  EXPECT_THAT(watcher.read_line_with("data: "), HasSubstr(R"({"node":"n1","role":"leader")"));
  broker.on_core([&] { broker.node().peer_up(guest("n4")); });
  EXPECT_THAT(watcher.read_line_with(R"("peer":"n4")"), HasSubstr("\nid: "));
}

TEST(RaftWatchRoute, TracesWhatAClientAsksFor) {
  const TestBroker broker;
  Watcher watcher(broker, "");
  watcher.read_line_with("caught-up");
  ask(broker, "POST /v1/events/orders/first?trace=1", "", "1");
  ask(broker, "POST /v1/events/orders/second", "Weir-Trace: 1\r\n", "1");
  for (const char* topic : {"orders/first", "orders/second"}) {
    const std::string trace = watcher.read_line_with(R"("event":"trace","topic":")" + std::string(topic));
    EXPECT_THAT(trace, HasSubstr(R"("offset":0)"));
    for (const char* step : {"received", "appended", "on-disk", "committed", "applied"}) {
      EXPECT_THAT(trace, HasSubstr(R"({"step":")" + std::string(step))) << topic;
    }
  }
}

TEST(RaftWatchRoute, ShowsAClusterOfOneAsWell) {
  const TestBroker broker;
  Watcher watcher(broker, "?cluster=true");
  EXPECT_THAT(watcher.read_line_with("caught-up"), Not(HasSubstr(R"("control":"member")")));
}

TEST(RaftWatchRoute, RefusesWhatItDoesNotUnderstand) {
  const TestBroker broker;
  for (const char* query :
       {"?since=soon", "?since=", "?since=1797559226", "?cluster=maybe", "?fine=2", "?nonsense=1"}) {
    const Reply reply = ask(broker, "GET /v1/raft/watch" + std::string(query));
    EXPECT_EQ(reply.status, 400U) << query << ' ' << reply.body;
  }
  EXPECT_THAT(ask(broker, "GET /v1/raft/watch?since=soon").body, HasSubstr("soon"));
  EXPECT_EQ(ask(broker, "GET /v1/raft/watch", "Accept: text/plain\r\n").status, 406U);
  EXPECT_EQ(ask(broker, "POST /v1/raft/watch").status, 405U);
}

TEST(RaftWatchRoute, EndsWhenTheNodeStops) {
  TestBroker broker;
  Watcher watcher(broker, "?fine=false");
  watcher.read_line_with("caught-up");
  broker.stop("n2.example:7400");
  EXPECT_THAT(watcher.read_line_with("goaway"), HasSubstr(R"("to":"n2.example:7400")"));
}

/// The part of a node that asks others. Nothing runs but in read().
class RaftWatchMembersTest : public test::NetThreadFixture {
 protected:
  /// Reads until the lines have `mark`, or for kPatience.
  const std::string& read(RaftWatchMembers& members, std::string_view mark) {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (!lines.contains(mark) && std::chrono::steady_clock::now() < deadline) {
      net.restart();
      net.run_for(std::chrono::milliseconds(10));
      members.take(lines);
    }
    return lines;
  }
  static NodeStatus status_with(const std::string& http_address) {
    NodeStatus status;
    status.name = "n1";
    status.node = raft::NodeId{1};
    status.members.resize(2);
    status.members[0].name = "n1";
    status.members[0].node = raft::NodeId{1};
    status.members[1].name = "n2";
    status.members[1].node = raft::NodeId{2};
    status.members[1].http_address = http_address;
    return status;
  }

  std::string lines;
};

TEST_F(RaftWatchMembersTest, BringTheEventsOfAnotherNodeOnceAndSayWhenItIsGone) {
  auto other = std::make_unique<TestBroker>();
  other->on_core([&] { other->node().peer_up(guest("n4")); });
  {
    RaftWatchMembers members(thread, {.credentials = {}, .since_us = 1'000'000'000'000'000, .asking = "n1"});
    members.tend(status_with("127.0.0.1:" + std::to_string(other->port())));
    EXPECT_THAT(read(members, "caught-up"), AllOf(StartsWith(R"({"control":"member","node":"n2","state":"followed"})"),
                                                  HasSubstr(R"("peer":"n4","connected":true)")));
    lines.clear();
    other->stop();
    other.reset();
    EXPECT_THAT(read(members, R"("state":"lost")"), Not(HasSubstr("goaway"))) << "that concerns this node alone";
  }
  net.restart();
  net.run_for(std::chrono::milliseconds(10));
}

TEST_F(RaftWatchMembersTest, SayWhyANodeCannotBeWatched) {
  RaftWatchMembers members(thread, {.credentials = {}, .since_us = {}, .asking = "n1"});
  members.tend(status_with(""));
  EXPECT_THAT(read(members, "lost"), HasSubstr("it states no HTTP address"));
}

TEST(RaftWatchText, NamesMembersAndRemembersThoseThatHaveLeft) {
  RaftWatchText text;
  NodeStatus status;
  status.name = "n1";
  status.members.resize(1);
  status.members[0].name = "n2";
  status.members[0].node = raft::NodeId{2};
  text.learn(status);
  status.members.clear();
  text.learn(status);
  std::string line;
  text.append_event(line, {.seq = 7, .at_us = 5, .what = watch::Transfer{.to = raft::NodeId{2}, .term = raft::Term{3}}},
                    100);
  EXPECT_EQ(line, R"({"time":105,"seq":7,"node":"n1","event":"transfer","to":"n2","term":3})"
                  "\n");
  EXPECT_EQ(text.name_of(raft::NodeId{9}), "unlisted-9");
  EXPECT_EQ(framed_lines(line + member_line("n2", "lost", "why") + "{\"control\":\"x\"}\n", Format::sse),
            "id: 105\ndata: " + line +
                "\nevent: member\ndata: {\"node\":\"n2\",\"state\":\"lost\",\"why\":\"why\"}\n\n" +
                "event: x\ndata: {}\n\n");
}

}  // namespace
}  // namespace weir::broker::http
