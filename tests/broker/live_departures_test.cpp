// How subscribers leave a node that is stale or drained.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>
#include <map>
#include <string>

#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Of a thousand streams that were opened in the millisecond before `opened_at`.
int due_count(const Departures& departures, SteadyClock::time_point opened_at, SteadyClock::time_point now) {
  int count = 0;
  for (int stream = 0; stream < 1'000; ++stream) {
    count += departures.is_due(opened_at - std::chrono::microseconds(stream), now) ? 1 : 0;
  }
  return count;
}

TEST(Departures, AStaleNodeEndsOldStreamsWithinSecondsAndHoldsNewOnes) {
  const SteadyClock::time_point since(std::chrono::hours(1));
  Departures departures;
  EXPECT_EQ(due_count(departures, since - seconds(60), since), 0);
  departures.set_staleness(Staleness::stale, since);
  EXPECT_THAT(due_count(departures, since - seconds(60), since + milliseconds(1'500)),
              testing::AllOf(testing::Gt(300), testing::Lt(700)));
  EXPECT_EQ(due_count(departures, since - seconds(60), since + seconds(3)), 1'000);
  EXPECT_EQ(due_count(departures, since + seconds(60), since + milliseconds(64'900)), 0);
  EXPECT_EQ(due_count(departures, since + seconds(60), since + seconds(70)), 1'000);
}

TEST(Departures, ALaggingNodeShedsGraduallyAndOnlyIfAnotherIsReady) {
  const SteadyClock::time_point since(std::chrono::hours(1));
  Departures departures;
  departures.set_staleness(Staleness::lagging, since);
  EXPECT_EQ(due_count(departures, since - seconds(60), since + seconds(600)), 0);
  departures.set_destinations({"n2:7400"});
  EXPECT_THAT(due_count(departures, since - seconds(60), since + seconds(6)),
              testing::AllOf(testing::Gt(30), testing::Lt(200)));
  EXPECT_EQ(due_count(departures, since - seconds(60), since + seconds(61)), 1'000);
}

TEST(Departures, OnlyReadyVotersAreDestinationsUnlessThisNodeStops) {
  NodeStatus status;
  status.node = raft::NodeId{1};
  const auto add = [&status](wire::Readiness readiness) -> MemberStatus& {
    MemberStatus& added = status.members.emplace_back();
    added.node = raft::NodeId{status.members.size()};
    added.http_address = "n" + std::to_string(status.members.size());
    added.readiness = readiness;
    return added;
  };
  add(wire::Readiness::ready);
  add(wire::Readiness::stale);
  add(wire::Readiness::unready).role = raft::Role::leader;
  add(wire::Readiness::ready).kind = wire::MemberKind::learner;
  EXPECT_THAT(ready_members(status), testing::IsEmpty());
  EXPECT_THAT(members_for_drain(status), testing::ElementsAre("n3"));
  add(wire::Readiness::ready);
  add(wire::Readiness::ready);
  EXPECT_THAT(members_for_drain(status), testing::ElementsAre("n5", "n6"));
}

TEST(Departures, ADrainSpreadsSubscribersOverTheMembers) {
  TestBroker broker;
  std::list<TestWebSocket> sockets;
  for (int i = 0; i < 200; ++i) { sockets.emplace_back(broker.port()); }
  broker.send_away({"n2:7400", "n3:7400"});
  std::map<std::string, int> counts;
  for (TestWebSocket& socket : sockets) { ++counts[member(socket.next_text(), "to")]; }
  EXPECT_THAT(counts, testing::ElementsAre(testing::Pair("n2:7400", 100), testing::Pair("n3:7400", 100)));
}

TEST(Departures, StreamsOfAStaleNodeAreToldAndThenSentAway) {
  TestBroker broker;
  ask(broker, "POST /v1/events/a", "", "1");
  TestWebSocket old(broker.port(), "/v1/events/a");
  TestWebSocket publisher(broker.port());
  old.next_text();
  EXPECT_THAT(old.next_text(),
              testing::AllOf(testing::HasSubstr("caught-up"), testing::Not(testing::HasSubstr("stale"))));
  for (const Staleness staleness : {Staleness::stale, Staleness::none, Staleness::stale}) {
    broker.set_staleness(staleness, {"n2:7400"});
    EXPECT_EQ(old.next_text().contains(R"("stale":true)"), staleness == Staleness::stale);
  }
  TestClient source(broker.port());
  source.send("GET /v1/events/a?from=earliest HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n");
  EXPECT_THAT(source.read_until(R"("stale":true)"), testing::HasSubstr(R"("offset":0)")) << "history is served";
  EXPECT_THAT(source.read_until("0\r\n\r\n"), testing::HasSubstr(R"("to":"n2:7400")"));
  EXPECT_THAT(old.next_text(), testing::StartsWith(R"({"op":"goaway","to":"n2:7400","cursors")"));
  publisher.send_text(R"({"op":"ping"})");
  EXPECT_EQ(publisher.next_text(), R"({"op":"ack"})") << "it has no subscription";
}

}  // namespace
}  // namespace weir::broker::http
