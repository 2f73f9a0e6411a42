// /v1/groups: groups that are made, set, claimed from, committed and removed, over a real socket, against a real node
// that is alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <regex>
#include <set>
#include <string>
#include <vector>

#include "broker/http/api/group_request.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class HttpGroups : public ::testing::Test {
 protected:
  std::string publish(const std::string& topic, const std::string& data) {
    const Reply reply = ask(broker, "POST /v1/events/" + topic, kJson, data);
    EXPECT_EQ(reply.status, 201U) << reply.body;
    return member(reply.body, "cursor");
  }
  Reply claim(const std::string& query = "topic=t") { return ask(broker, "POST /v1/groups/g/claim?" + query); }
  Reply commit(const std::string& lease, const std::string& cursor) {
    const std::string with = lease.empty() ? "" : "&lease=" + lease;
    return ask(broker, "POST /v1/groups/g/commit?cursor=" + cursor + with);
  }
  std::string cursor_at(const std::string& position) {
    const std::string cursor = member(ask(broker, "GET /v1/groups/g").body, "cursor");
    return cursor.substr(0, cursor.find('.') + 1) + position;
  }
  TestBroker broker;
};

TEST_F(HttpGroups, CommitARemovedEventThatIsLeasedAndSkipOneThatHoldsUpItsLane) {
  for (const char* data : {"0", "1", "2"}) { publish("t?key=k", data); }
  const Reply leased = claim("topic=t&order=key&max=1");
  EXPECT_EQ(member(ask(broker, "DELETE /v1/events/t?offset=0").body, "removed"), "1");
  EXPECT_EQ(commit(member(leased.body, "lease"), cursor_at("1")).status, 200U);
  const std::string failing = member(claim("max=1").body, "lease");
  EXPECT_EQ(ask(broker, "POST /v1/groups/g/nack?delay=1h&lease=" + failing).status, 200U);
  EXPECT_EQ(claim("max=1").status, 204U);
  EXPECT_EQ(member(ask(broker, "DELETE /v1/events/t?offset=1").body, "removed"), "1");
  EXPECT_THAT(claim("max=1").body, HasSubstr(R"("offset":2)"));
}

TEST_F(HttpGroups, HandOutCommitAndGoOn) {
  publish("t", "0");
  publish("other", "1");
  const std::string second = publish("t", "2");
  publish("t", "3");
  const Reply first = claim("topic=t&max=2&lease=30s");
  EXPECT_EQ(first.status, 200U) << first.body;
  EXPECT_EQ(member(first.body, "lease"), "L1");
  EXPECT_EQ(member(first.body, "generation"), "2");
  EXPECT_THAT(first.body, HasSubstr(R"("topic":"t","offset":0)"));
  EXPECT_THAT(first.body, HasSubstr(R"("topic":"t","offset":1)"));
  EXPECT_THAT(first.body, Not(HasSubstr("other")));
  EXPECT_THAT(first.body, HasSubstr(R"("cursor":")" + second + "\"}\n")) << "that is to be committed";

  const Reply next = claim("max=2");
  EXPECT_EQ(member(next.body, "lease"), "L2");
  EXPECT_THAT(next.body, HasSubstr(R"("offset":2)"));
  EXPECT_EQ(claim("max=2").status, 204U) << "all is handed out";

  const Reply shown = ask(broker, "GET /v1/groups/g");
  EXPECT_THAT(shown.body, HasSubstr(R"("patterns":["t"])"));
  EXPECT_THAT(shown.body, HasSubstr(R"("lag":3)"));
  EXPECT_THAT(shown.body, HasSubstr(R"({"lease":"L1","from":)"));

  const Reply done = commit("L1", second);
  EXPECT_EQ(done.status, 200U) << done.body;
  EXPECT_EQ(member(done.body, "committed"), second);
  EXPECT_EQ(member(done.body, "cursor"), second);
  EXPECT_EQ(commit("L1", second).status, 200U) << "the same commit again succeeds";
  EXPECT_THAT(ask(broker, "GET /v1/groups").body, HasSubstr(R"("lag":1,)"));
}

TEST_F(HttpGroups, AClaimWaitsForAnEvent) {
  publish("t", "0");
  ASSERT_EQ(member(claim().body, "lease"), "L1");
  TestClient waiting(broker.port());
  ASSERT_TRUE(waiting.send("POST /v1/groups/g/claim?wait=20s HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  publish("other", "1");
  publish("t", "2");
  const Reply reply = waiting.reply();
  EXPECT_EQ(reply.status, 200U);
  EXPECT_THAT(reply.body, HasSubstr(R"("offset":1)"));
}

TEST_F(HttpGroups, WhatALeaseHeldGoesToAnotherWhenItRunsOut) {
  const std::string cursor = publish("t", "0");
  ASSERT_EQ(member(claim("topic=t&lease=100ms").body, "lease"), "L1");
  const Reply taken = claim("lease=30s&wait=20s");
  EXPECT_EQ(member(taken.body, "lease"), "L2") << taken.body;
  EXPECT_THAT(taken.body, HasSubstr(R"("offset":0)"));
  const Reply late = commit("L1", cursor);
  EXPECT_EQ(late.status, 409U);
  EXPECT_THAT(late.body, HasSubstr("urn:weir:problem:lease-lost"));
  EXPECT_EQ(commit("L2", cursor).status, 200U);
}

TEST_F(HttpGroups, LeasesAreRenewedAndGivenBack) {
  for (int n = 0; n < 3; ++n) { publish("t", std::to_string(n)); }
  const Reply first = claim("topic=t&max=3&lease=30s");
  ASSERT_EQ(member(first.body, "lease"), "L1");
  EXPECT_EQ(member(first.body, "deliveries"), "0");
  const Reply renewed = ask(broker, "POST /v1/groups/g/renew?lease=L1&for=1h");
  EXPECT_EQ(renewed.status, 200U) << renewed.body;
  EXPECT_EQ(member(renewed.body, "lease"), "L1");
  EXPECT_GT(member(renewed.body, "expires"), member(first.body, "expires"));
  const std::string nack = R"({"lease":"L1","reason":"no price\nat line 7"})";
  const Reply given = ask(broker, "POST /v1/groups/g/nack", kJson, nack);
  EXPECT_EQ(given.status, 200U) << given.body;
  EXPECT_EQ(ask(broker, "POST /v1/groups/g/nack", kJson, nack).status, 200U) << "the same again";
  const Reply again = claim("max=3");
  EXPECT_EQ(member(again.body, "deliveries"), "1");
  EXPECT_THAT(again.body, HasSubstr(R"("offset":0)"));
  EXPECT_THAT(again.body, Not(HasSubstr(R"("offset":1)"))) << "one at a time";
  for (const auto* late : {"POST /v1/groups/g/renew?lease=L1", "POST /v1/groups/g/nack?lease=L1"}) {
    const Reply reply = ask(broker, late);
    EXPECT_EQ(reply.status, 409U) << late;
    EXPECT_THAT(reply.body, HasSubstr("urn:weir:problem:lease-lost"));
  }
  EXPECT_EQ(ask(broker, "POST /v1/groups/g/nack?lease=L2&delay=1h").status, 200U);
  EXPECT_THAT(claim("max=3").body, HasSubstr(R"("offset":1)")) << "the first one is held back";
}

TEST_F(HttpGroups, WhatNobodyCanProcessGoesToTheDeadLetters) {
  const std::string place = publish("t", "0");
  const Reply set =
      ask(broker, "PUT /v1/groups/g", kJson, R"({"pattern":"t","max_deliveries":1,"dead_letter":"t-dead"})");
  ASSERT_EQ(set.status, 201U) << set.body;
  for (const auto* lease : {"L1", "L2"}) {
    ASSERT_EQ(member(claim().body, "lease"), lease);
    ASSERT_EQ(ask(broker, "POST /v1/groups/g/nack?reason=no+price&lease=" + std::string(lease)).status, 200U);
  }
  const Reply letter = ask(broker, "POST /v1/groups/h/claim?topic=t-dead&wait=20s");
  ASSERT_EQ(letter.status, 200U);
  EXPECT_THAT(letter.body, HasSubstr(R"("id":"g/t/0")"));
  EXPECT_THAT(letter.body, HasSubstr(R"("dead-letter-reason":"no price")"));
  EXPECT_THAT(letter.body, HasSubstr(R"("data":0)"));
  const Reply shown = ask(broker, "GET /v1/groups/g");
  EXPECT_EQ(member(shown.body, "cursor"), place) << "the group has stepped past it";
  EXPECT_EQ(member(shown.body, "max_deliveries"), "1");
  EXPECT_EQ(member(shown.body, "dead_letter"), "t-dead");
  ASSERT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"max_deliveries":null,"dead_letter":null})").status, 200U);
  EXPECT_THAT(ask(broker, "GET /v1/groups/g").body, HasSubstr(R"("max_deliveries":null,"dead_letter":null)"));
}

TEST_F(HttpGroups, ContinueAtAnOffset) {
  publish("t", "0");
  publish("u", "1");
  publish("t", "2");
  const auto put = [this](const std::string& body) { return ask(broker, "PUT /v1/groups/g", kJson, body); };
  ASSERT_EQ(put(R"({"pattern":"t","offset":1})").status, 201U);
  EXPECT_THAT(claim().body, HasSubstr(R"("offset":1)"));
  EXPECT_EQ(member(put(R"({"offset":0})").body, "cursor"), cursor_at("0"));
  EXPECT_EQ(member(put(R"({"offset":2})").body, "cursor"), cursor_at("3")) << "the event that comes next";
  EXPECT_THAT(put(R"({"offset":3})").body, HasSubstr("its next offset is 2"));
  EXPECT_EQ(put(R"({"offset":0,"topic":"none"})").status, 404U);
  EXPECT_EQ(put(R"({"pattern":"**"})").status, 409U) << "the group is past the event of u";
  ASSERT_EQ(put(R"({"pattern":"**","skip":true})").status, 200U);
  EXPECT_THAT(put(R"({"offset":0})").body, HasSubstr("name the topic of offset 0"));
  EXPECT_EQ(member(put(R"({"offset":0,"topic":"u"})").body, "cursor"), cursor_at("1"));
  ASSERT_EQ(ask(broker, "DELETE /v1/topics/t").status, 200U);
  publish("t", "4");
  const Reply gone = put(R"({"offset":0,"topic":"t"})");
  EXPECT_EQ(gone.status, 410U);
  EXPECT_EQ(member(gone.body, "first"), "2");
}

TEST_F(HttpGroups, AreInTheMetrics) {
  publish("t", "0");
  publish("t", "1");
  ASSERT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"pattern":"t"})").status, 201U);
  const std::string metrics = ask(broker, "GET /metrics").body;
  EXPECT_THAT(metrics, HasSubstr("\nweir_groups 1\n"));
  EXPECT_THAT(metrics, HasSubstr("\nweir_group_lag{group=\"g\"} 2\n"));
  EXPECT_THAT(metrics, HasSubstr("\nweir_group_oldest_unfinished_seconds{group=\"g\"} "));
  EXPECT_THAT(metrics, HasSubstr("\nweir_group_dead_events{group=\"g\"} 0\n"));
}

TEST_F(HttpGroups, WithoutALeaseOnlyWhileNobodyHoldsOne) {
  const std::string cursor = publish("t", "0");
  ASSERT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"pattern":"t"})").status, 201U);
  ASSERT_EQ(claim().status, 200U);
  const Reply refused = commit("", cursor);
  EXPECT_EQ(refused.status, 409U);
  EXPECT_THAT(refused.body, HasSubstr("urn:weir:problem:conflict"));
  EXPECT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"cursor":"earliest"})").status, 200U);
  EXPECT_EQ(commit("", cursor).status, 200U) << "set elsewhere, its leases are lost";
}

TEST_F(HttpGroups, ArePutOnceSetAndRemoved) {
  const std::string end = publish("t", "0");
  const std::string new_only = "Content-Type: application/json\r\nIf-None-Match: *\r\n";
  EXPECT_EQ(ask(broker, "PUT /v1/groups/g", new_only, R"({"patterns":["t","u/**"]})").status, 201U);
  EXPECT_EQ(ask(broker, "PUT /v1/groups/g", new_only, R"({"patterns":["t","u/**"]})").status, 200U);
  EXPECT_EQ(ask(broker, "PUT /v1/groups/g", new_only, R"({"pattern":"t"})").status, 409U);
  const Reply set = ask(broker, "PUT /v1/groups/g", kJson, R"({"cursor":"latest"})");
  EXPECT_EQ(set.status, 200U);
  EXPECT_EQ(member(set.body, "cursor"), end);
  EXPECT_EQ(member(ask(broker, "PUT /v1/groups/g", kJson, R"({"cursor":"1h"})").body, "cursor"), cursor_at("0"));
  EXPECT_EQ(ask(broker, "DELETE /v1/groups/g").status, 200U);
  EXPECT_EQ(ask(broker, "DELETE /v1/groups/g").status, 404U);
  EXPECT_EQ(ask(broker, "GET /v1/groups/g").status, 404U);
  EXPECT_EQ(ask(broker, "GET /v1/groups").body, "{\"groups\":[]}\n");
}

TEST_F(HttpGroups, ThatDoNotExistAreNotMadeByAccident) {
  publish("t", "0");
  EXPECT_EQ(claim("max=1").status, 404U);
  EXPECT_EQ(commit("L1", "e7.1").status, 410U);
  EXPECT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"cursor":"earliest"})").status, 404U);
  EXPECT_EQ(claim("topic=t&from=latest").status, 204U);
  EXPECT_EQ(claim("topic=t&from=earliest").status, 204U) << "from= is for the claim that makes the group";
  EXPECT_EQ(claim("topic=u").status, 409U);
  EXPECT_EQ(commit("L9", cursor_at("1")).status, 409U);
}

TEST_F(HttpGroups, CursorsOfAnotherLifeAreGone) {
  publish("t", "0");
  ASSERT_EQ(claim().status, 200U);
  for (const Reply& reply :
       {commit("L1", "eaaaaaaaa.1"), ask(broker, "POST /v1/groups/h/claim?topic=t&from=after:e7.1"),
        ask(broker, "PUT /v1/groups/g", kJson, R"({"cursor":"e7.1"})"),
        ask(broker, "POST /v1/batch", kJson, R"({"commit":{"group":"g","cursor":"e7.1"}})")}) {
    EXPECT_EQ(reply.status, 410U) << reply.body;
    EXPECT_THAT(reply.body, HasSubstr("urn:weir:problem:epoch-changed"));
    EXPECT_THAT(reply.body, HasSubstr(R"("earliest":)"));
  }
}

TEST(HttpGroupsEarly, ANodeThatIsInNoClusterDoesNotCallACursorGone) {
  const TestBroker broker({}, Start::forming);
  const Reply commit = ask(broker, "POST /v1/groups/g/commit?lease=L1&cursor=e7.1&timeout=20ms");
  EXPECT_EQ(commit.status, 503U) << commit.body;
  const Reply batch =
      ask(broker, "POST /v1/batch?timeout=20ms", kJson, R"({"commit":{"group":"g","lease":"L1","cursor":"e7.1"}})");
  EXPECT_EQ(batch.status, 503U) << batch.body;
}

TEST_F(HttpGroups, ReadersGoOnWhereAGroupIs) {
  publish("t", "0");
  const std::string second = publish("t", "1");
  publish("t", "2");
  EXPECT_EQ(ask(broker, "GET /v1/events/t?from=group:g").status, 404U);
  ASSERT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"pattern":"t"})").status, 201U);
  EXPECT_THAT(ask(broker, "GET /v1/events/t?from=group:g&limit=1").body, HasSubstr(R"("offset":0)"));
  ASSERT_EQ(commit("", second).status, 200U);
  EXPECT_THAT(ask(broker, "GET /v1/events/t?from=group:g").body, HasSubstr(R"({"topic":"t","offset":2)"));
  TestWebSocket socket(broker.port());
  socket.send_text(R"({"op":"sub","sid":1,"topic":"t","from":"group:g"})");
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("op":"subscribed","sid":1,"cursor":")" + second));
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("offset":2)"));
}

TEST_F(HttpGroups, WebSocketsCommitToo) {
  const std::string cursor = publish("t", "0");
  ASSERT_EQ(claim().status, 200U);
  TestWebSocket socket(broker.port());
  socket.send_text(R"({"op":"commit","rid":1,"group":"g","lease":"L1","cursor":")" + cursor + "\"}");
  EXPECT_EQ(socket.next_text(), R"({"op":"ack","rid":1,"committed":")" + cursor + R"(","cursor":")" + cursor + "\"}");
  socket.send_text(R"({"op":"commit","rid":2,"group":"g","lease":"L2","cursor":")" + cursor + "\"}");
  EXPECT_THAT(socket.next_text(), HasSubstr("urn:weir:problem:lease-lost"));
  for (const auto* wrong :
       {R"({"op":"commit","rid":3,"group":"g"})", R"({"op":"commit","rid":3,"group":7,"cursor":"e7.1"})",
        R"({"op":"commit","rid":3,"group":"a/b","cursor":"e7.1"})",
        R"({"op":"commit","rid":3,"group":"g","cursor":"e7.1","x":1})"}) {
    socket.send_text(wrong);
    EXPECT_THAT(socket.next_text(), HasSubstr(R"("op":"error","rid":3)")) << wrong;
  }
}

TEST_F(HttpGroups, WebSocketsRenewAndGiveBackToo) {
  publish("t", "0");
  ASSERT_EQ(claim().status, 200U);
  TestWebSocket socket(broker.port());
  socket.send_text(R"({"op":"renew","rid":1,"group":"g","lease":"L1","for":"1h"})");
  EXPECT_THAT(socket.next_text(), HasSubstr(R"({"op":"ack","rid":1,"expires":)"));
  socket.send_text(R"({"op":"nack","rid":2,"group":"g","lease":"L1","delay":"1h","reason":"later"})");
  EXPECT_THAT(socket.next_text(), HasSubstr(R"({"op":"ack","rid":2,"cursor":)"));
  socket.send_text(R"({"op":"renew","rid":3,"group":"g","lease":"L1"})");
  EXPECT_THAT(socket.next_text(), HasSubstr("urn:weir:problem:lease-lost"));
  for (const auto* wrong : {R"({"op":"renew","rid":4,"group":"g"})", R"({"op":"nack","rid":4,"lease":"L1"})",
                            R"({"op":"nack","rid":4,"group":"g","lease":7})",
                            R"({"op":"renew","rid":4,"group":"g","lease":"L1","delay":"1s"})",
                            R"({"op":"nack","rid":4,"group":"g","lease":"L1","delay":"5"})"}) {
    socket.send_text(wrong);
    EXPECT_THAT(socket.next_text(), HasSubstr(R"("op":"error","rid":4)")) << wrong;
  }
}

TEST_F(HttpGroups, WhatHasNoPlaceIsRefusedByName) {
  publish("t", "0");
  for (const auto* line : {"POST /v1/groups/g/claim?topic=t&max=0",
                           "POST /v1/groups/g/claim?topic=t&max=1001",
                           "POST /v1/groups/g/claim?topic=t&lease=30",
                           "POST /v1/groups/g/claim?topic=t&lease=10ms",
                           "POST /v1/groups/g/claim?topic=t&lease=13h",
                           "POST /v1/groups/g/claim?topic=t&wait=1",
                           "POST /v1/groups/g/claim?topic=t/",
                           "POST /v1/groups/g/claim?topic=t&topic=t",
                           "POST /v1/groups/g/claim?topic=t&from=-1",
                           "POST /v1/groups/g/claim?topic=t&from=5",
                           "POST /v1/groups/g/claim?topic=t&x=1",
                           "POST /v1/groups/a%2Fb/claim?topic=t",
                           "POST /v1/groups/../claim?topic=t",
                           "POST /v1/groups/g/commit",
                           "POST /v1/groups/g/commit?cursor=7",
                           "POST /v1/groups/g/commit?cursor=e7.1&lease=7",
                           "GET /v1/groups/a/b",
                           "GET /v1/groups/g?x=1",
                           "POST /v1/groups/g/renew",
                           "POST /v1/groups/g/renew?lease=7",
                           "POST /v1/groups/g/renew?lease=L1&for=30",
                           "POST /v1/groups/g/renew?lease=L1&delay=1s",
                           "POST /v1/groups/g/nack",
                           "POST /v1/groups/g/nack?lease=L1&delay=13h",
                           "POST /v1/groups/g/nack?lease=L1&reason=%ff",
                           "POST /v1/groups/a%2Fb/nack?lease=L1"}) {
    const Reply reply = ask(broker, line);
    EXPECT_TRUE(reply.status == 400 || reply.status == 410) << line << ": " << reply.status << reply.body;
  }
  for (const auto* body :
       {"", "{}", "[]", R"({"pattern":7})", R"({"patterns":"t"})", R"({"patterns":[7]})", R"({"pattern":"t","x":1})",
        R"({"cursor":7})", R"({"cursor":"-1"})", R"({"pattern":"a/**/b"})", R"({"pattern":"t","max_deliveries":5})",
        R"({"pattern":"t","dead_letter":"d"})", R"({"pattern":"t","max_deliveries":0,"dead_letter":"d"})",
        R"({"pattern":"t","max_deliveries":5,"dead_letter":null})",
        R"({"pattern":"t","max_deliveries":5,"dead_letter":"*"})", R"({"pattern":"t","offset":-1})",
        R"({"pattern":"t","topic":"t"})", R"({"pattern":"t","offset":1,"cursor":"latest"})"}) {
    EXPECT_EQ(ask(broker, "PUT /v1/groups/g", kJson, body).status, 400U) << body;
  }
  EXPECT_EQ(ask(broker, "POST /v1/groups/g").status, 405U);
  EXPECT_EQ(ask(broker, "GET /v1/groups/g/claim").status, 405U);
  EXPECT_EQ(ask(broker, "GET /v1/groups").body, "{\"groups\":[]}\n") << "nothing came of it";
}

TEST_F(HttpGroups, ManyWorkersGetEachEventOnce) {
  constexpr int kEvents = 60;
  constexpr int kWorkers = 6;
  for (int i = 0; i < kEvents; ++i) { publish("t", std::to_string(i)); }
  ASSERT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"pattern":"t"})").status, 201U);
  std::vector<std::unique_ptr<TestClient>> workers;
  for (int i = 0; i < kWorkers; ++i) { workers.push_back(std::make_unique<TestClient>(broker.port())); }
  std::multiset<std::string> seen;
  for (int round = 0; round < kEvents / kWorkers / 2; ++round) {
    for (const auto& worker : workers) {
      ASSERT_TRUE(worker->send("POST /v1/groups/g/claim?max=2&wait=20s HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    }
    for (const auto& worker : workers) {
      const Reply reply = worker->reply();
      ASSERT_EQ(reply.status, 200U) << reply.body;
      const std::regex offset(R"re("offset":([0-9]+))re");
      for (std::sregex_iterator found(reply.body.begin(), reply.body.end(), offset), end; found != end; ++found) {
        seen.insert((*found)[1]);
      }
    }
  }
  EXPECT_EQ(seen.size(), static_cast<std::size_t>(kEvents));
  EXPECT_EQ(std::set(seen.begin(), seen.end()).size(), seen.size()) << "none to two of them";
}

}  // namespace
}  // namespace weir::broker::http
