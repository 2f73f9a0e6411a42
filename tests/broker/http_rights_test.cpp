// Who may do what, over a real socket (docs/api/access.md#rights; FAULTS 103).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "broker/http/router.hpp"
#include "broker/runtime/log.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "tests/broker/http_fixture.hpp"
#include "tests/broker/tokens.hpp"
#include "values/event_marks.hpp"
#include "wire/client_message.hpp"

namespace weir::broker::http {
namespace {

using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::HasSubstr;
using ::testing::Not;

/// The topic `t` and the group `g` are what requests are about.
TokenTable usual_tokens() {
  return table_of({{"ops", {"admin"}},
                   {"elsewhere", {"pub:other/**", "sub:other/**"}},
                   {"publisher", {"pub:t", "pub:x/**"}},
                   {"reader", {"sub:t", "sub:x/**"}},
                   {"worker", {"group:g"}},
                   {"prometheus", {"metrics"}}});
}

std::string method_text(Method method) {
  switch (method) {
    case Method::get:
      return "GET";
    case Method::head:
      return "HEAD";
    case Method::post:
      return "POST";
    case Method::put:
      return "PUT";
    case Method::patch:
      return "PATCH";
    case Method::delete_:
      return "DELETE";
    default:
      return "OPTIONS";
  }
}

/// Whose token a route with this need takes, besides an admin's.
std::vector<std::string> served(Needs needs) {
  switch (needs) {
    case Needs::nothing:
    case Needs::token:
      return {"elsewhere", "publisher", "reader", "worker", "prometheus"};
    case Needs::metrics:
      return {"prometheus"};
    case Needs::publish:
      return {"publisher"};
    case Needs::subscribe:
      return {"reader"};
    case Needs::group:
      return {"worker"};
    case Needs::topic:
    case Needs::revoke:
    case Needs::admin:
      break;
  }
  return {};
}

/// No route knows the parameter, so whoever is let in is told so, and nothing is changed.
std::string harmless(const Route& rule) {
  const std::string name = rule.needs == Needs::group ? "g" : "t";
  return method_text(rule.method) + ' ' + std::string(rule.prefix()) + (rule.takes_name() ? name : "") +
         std::string(rule.suffix()) + "?nonsense=1";
}

TEST(HttpRights, EachRouteTakesOnlyTheTokensThatAllowIt) {
  TestBroker broker;
  TokenTable tokens = usual_tokens();
  tokens.erase("worker");
  broker.set_tokens(std::move(tokens));
  EXPECT_EQ(ask(broker, "GET /v1/groups/g", bearer("worker")).status, 401U) << "removed";
  broker.set_tokens(usual_tokens());
  const std::string wrong = "Authorization: Bearer " + token_for("ops") + "x\r\n";
  for (const Route& rule : all_routes()) {
    const std::string line = harmless(rule);
    const bool is_open = rule.needs == Needs::nothing;
    for (const std::string& headers : {std::string{}, wrong, bearer("nobody")}) {
      const unsigned status = ask(broker, line, headers).status;
      EXPECT_EQ(status == 401U, !is_open && !(rule.is(kOpenStatus) && headers.empty()))
          << line << ' ' << headers << ' ' << status;
    }
    for (const auto& [name, token] : usual_tokens()) {
      const unsigned status = ask(broker, line, bearer(name)).status;
      const bool is_allowed = is_open || name == "ops" || std::ranges::count(served(rule.needs), name) > 0;
      EXPECT_NE(status, 401U) << line << ' ' << name;
      EXPECT_EQ(status != 403U, is_allowed) << line << ' ' << name << ' ' << status;
    }
  }
}

TEST(HttpRights, ABalancerIsToldWhetherTheNodeIsReadyAndNothingElse) {
  TestBroker broker;
  broker.set_tokens(usual_tokens());
  TestClient balancer(broker.port());
  EXPECT_TRUE(balancer.request("GET /readyz", bearer("ops")).body.contains("leader"));
  EXPECT_EQ(balancer.request("GET /readyz").body, "{\"ready\":true}\n");
  broker.on_core([&] { broker.node().drain(0, [] {}); });
  const Reply unready = balancer.request("GET /readyz");
  EXPECT_EQ(unready.status, 503U);
  EXPECT_EQ(member(unready.body, "type"), "urn:weir:problem:not-ready");
  EXPECT_FALSE(unready.body.contains("shutting down"));
}

TEST(HttpRights, WhatIsNotInThePathIsJudgedToo) {
  TestBroker broker;
  ASSERT_EQ(
      ask(broker, "POST /v1/batch", kJson, R"({"publish":[{"topic":"t","data":1},{"topic":"u","data":1}]})").status,
      201U);
  broker.set_tokens(usual_tokens());
  const auto status = [&](const char* line, const char* name, std::string_view body = {}) {
    return ask(broker, line, bearer(name) + std::string(kJson), body).status;
  };
  EXPECT_EQ(status("GET /v1/events/t", "reader"), 200U);
  EXPECT_EQ(status("GET /v1/events/t", "publisher"), 403U);
  EXPECT_EQ(status("GET /v1/events/u", "reader"), 403U);
  EXPECT_EQ(status("GET /v1/events?topic=t&topic=u", "reader"), 403U);
  EXPECT_EQ(status("GET /v1/events/**", "reader"), 403U);
  EXPECT_EQ(status("GET /v1/events/x/**?limit=1", "reader"), 200U);
  EXPECT_EQ(status("GET /v1/events/t?from=group:g", "reader"), 403U);
  EXPECT_EQ(status("HEAD /v1/events/t", "reader"), 200U);
  EXPECT_EQ(status("HEAD /v1/events/u", "reader"), 403U);
  EXPECT_EQ(status("PUT /v1/groups/g", "worker", R"({"pattern":"t"})"), 403U) << "it may not read that topic";
  EXPECT_EQ(status("PUT /v1/groups/g", "ops", R"({"pattern":"t"})"), 201U);
  EXPECT_EQ(status("POST /v1/groups/g/claim?topic=t", "worker"), 403U);
  EXPECT_EQ(status("POST /v1/groups/g/claim", "worker"), 200U) << "an admin has said what it reads";
  EXPECT_EQ(status("POST /v1/batch", "publisher", R"({"publish":[{"topic":"t","data":1}]})"), 201U);
  EXPECT_EQ(status("POST /v1/batch", "publisher", R"({"publish":[{"topic":"t","data":1},{"topic":"u","data":1}]})"),
            403U);
  EXPECT_EQ(status("POST /v1/batch", "publisher", R"({"publish":[{"topic":"t","data":1}],"expect":{"u":{"next":1}}})"),
            403U);
}

TEST(HttpRights, WhatExistsAndWhatDoesNotIsRefusedAlike) {
  TestBroker broker;
  ASSERT_EQ(ask(broker, "POST /v1/events/u", "", "1").status, 201U);
  broker.set_tokens(usual_tokens());
  for (const std::string path : {"/v1/events/", "/v1/topics/"}) {
    const Reply there = ask(broker, "GET " + path + "u", bearer("reader"));
    Reply missing = ask(broker, "GET " + path + "v", bearer("reader"));
    std::ranges::replace(missing.body, 'v', 'u');
    std::string shown = there.body;
    std::ranges::replace(shown, 'v', 'u');
    EXPECT_EQ(there.status, 403U) << there.body;
    EXPECT_EQ(missing.status, 403U) << missing.body;
    EXPECT_EQ(missing.body, shown);
  }
}

TEST(HttpRights, ListsShowWhatSomeRightCovers) {
  TestBroker broker;
  for (const char* topic : {"a/1", "a/2", "b/1", "c/1", "c/2"}) {
    ASSERT_EQ(ask(broker, "POST /v1/events/" + std::string(topic), "", "1").status, 201U);
  }
  for (const char* group : {"ci-1", "g"}) {
    ASSERT_EQ(ask(broker, "PUT /v1/groups/" + std::string(group), kJson, R"({"pattern":"a/1"})").status, 201U);
  }
  broker.set_tokens(table_of({{"ops", {"admin"}}, {"some", {"pub:a/2", "sub:c/*", "group:ci-*"}}}));
  const auto list = [&broker](const std::string& query) {
    return ask(broker, "GET /v1/topics" + query, bearer("some")).body;
  };
  EXPECT_THAT(list(""), AllOf(HasSubstr("a/2"), HasSubstr("c/1"), HasSubstr("c/2"), Not(HasSubstr("a/1")),
                              Not(HasSubstr("b/1")), Not(HasSubstr("next_after"))));
  EXPECT_THAT(list("?limit=1"), AllOf(HasSubstr("a/2"), HasSubstr(R"("next_after":"a/2")"), Not(HasSubstr("c/1"))));
  EXPECT_THAT(list("?limit=1&after=a/2"), AllOf(HasSubstr("c/1"), HasSubstr(R"("next_after":"c/1")")));
  EXPECT_THAT(list("?limit=5&after=c/1"), AllOf(HasSubstr("c/2"), Not(HasSubstr("next_after"))));
  EXPECT_EQ(list("?prefix=b"), "{\"topics\":[]}\n");
  EXPECT_THAT(ask(broker, "GET /v1/topics", bearer("ops")).body, HasSubstr("b/1"));
  EXPECT_THAT(ask(broker, "GET /v1/groups", bearer("some")).body, AllOf(HasSubstr("ci-1"), Not(HasSubstr(R"("g")"))));
}

TEST(HttpRights, AStreamEndsWhenItsTokenIsRemoved) {
  TestBroker broker;
  ASSERT_EQ(ask(broker, "POST /v1/events/t", kJson, "1").status, 201U);
  broker.set_tokens(usual_tokens());
  const auto open = [&broker](const std::string& request, const std::string& headers = {}) {
    auto client = std::make_unique<TestClient>(broker.port());
    client->send(request + " HTTP/1.1\r\nHost: localhost\r\n" + bearer("reader") + headers + "\r\n");
    return client;
  };
  const auto lines = open("GET /v1/events/t?from=earliest&follow=1");
  lines->read_until("caught-up");
  const auto source = open("GET /v1/events/t?from=earliest", "Accept: text/event-stream\r\n");
  source->read_until("event: caught-up");
  const auto poll = open("GET /v1/events/t?from=latest&wait=60s");
  TestWebSocket socket(broker.port(), "/v1/events/t", bearer("reader"));
  EXPECT_THAT(socket.next_text(), HasSubstr("subscribed"));
  EXPECT_THAT(socket.next_text(), HasSubstr("caught-up"));
  TestClient other(broker.port());
  other.send("GET /v1/events/t?follow=1 HTTP/1.1\r\nHost: localhost\r\n" + bearer("ops") + "\r\n");
  other.read_until("caught-up");

  TokenTable tokens = usual_tokens();
  tokens.erase("reader");
  const auto removed_at = std::chrono::steady_clock::now();
  broker.set_tokens(std::move(tokens));
  EXPECT_THAT(lines->read_until("0\r\n\r\n"),
              HasSubstr(R"({"control":"problem","type":"urn:weir:problem:unauthenticated")"));
  EXPECT_THAT(source->read_until("0\r\n\r\n"), HasSubstr("event: problem\ndata: {\"type\":\"urn:weir:problem:unauth"));
  EXPECT_EQ(lines->request("GET /v1/events/t", bearer("reader")).status, 401U);
  EXPECT_EQ(source->request("GET /v1/events/t").status, 401U);
  EXPECT_EQ(poll->reply().status, 401U);
  EXPECT_THAT(socket.next_text(), HasSubstr("urn:weir:problem:unauthenticated"));
  EXPECT_EQ(socket.next_text(), "closed 1008");
  EXPECT_LT(std::chrono::steady_clock::now() - removed_at, kPatience);
  ASSERT_EQ(ask(broker, "POST /v1/events/t", bearer("publisher") + std::string(kJson), "2").status, 201U);
  EXPECT_TRUE(other.read_until(R"("data":2)").ends_with(R"("data":2)")) << "others go on";
}

TEST(HttpRights, AWaitEndsWhenItsTokenRunsOut) {
  TestBroker broker;
  ASSERT_EQ(ask(broker, "PUT /v1/groups/g", kJson, R"({"pattern":"t"})").status, 201U);
  TokenTable tokens = usual_tokens();
  set_expiry(tokens, "worker", wall_clock_ms() + 300);
  broker.set_tokens(std::move(tokens));
  EXPECT_EQ(ask(broker, "POST /v1/groups/g/claim?wait=60s", bearer("worker")).status, 401U);
}

TEST(HttpRights, WhoeverCameBeforeThereWereTokensMustLeave) {
  TestBroker broker;
  TestClient stream(broker.port());
  stream.send("GET /v1/events/t?follow=1 HTTP/1.1\r\nHost: localhost\r\n\r\n");
  stream.read_until("caught-up");
  TestWebSocket socket(broker.port());
  broker.set_tokens(usual_tokens());
  EXPECT_THAT(stream.read_until("0\r\n\r\n"), HasSubstr("unauthenticated"));
  EXPECT_THAT(socket.next_text(), HasSubstr("unauthenticated"));
  EXPECT_EQ(socket.next_text(), "closed 1008");
}

TEST(HttpRights, APublishWaitsForANodeThatHasJustStartedAsLongAsItSays) {
  HttpLimits limits;
  limits.publish_timeout_ms = 60'000;  // no client of these tests waits so long
  TestBroker broker(limits, Start::forming);
  broker.set_tokens(usual_tokens());
  EXPECT_EQ(ask(broker, "POST /v1/events/t?timeout=20ms", bearer("publisher"), "1").status, 503U);
}

TEST(HttpRights, APublishIsJudgedAgainOnceItsNodeKnowsAllTokens) {
  TestBroker broker;
  broker.set_tokens(usual_tokens());
  TestClient client(broker.port());
  client.send("POST /v1/events/t HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nExpect: 100-continue\r\n" +
              bearer("publisher") + "\r\n");
  EXPECT_THAT(client.read_until("\r\n\r\n"), HasSubstr("100 Continue")) << "the token is valid, as far as it knows";
  TokenTable tokens = usual_tokens();
  tokens.erase("publisher");
  broker.set_tokens(std::move(tokens));
  client.send("1");
  EXPECT_EQ(client.reply().status, 401U);
}

TEST(HttpRights, ChangesAreLoggedWithWhoAskedForThem) {
  ::testing::internal::CaptureStderr();
  {
    const Log log(LogLevel::info, LogFormat::text, "n1");
    TestBroker broker({}, Start::leading, {}, &log);
    EXPECT_EQ(ask(broker, "PUT /v1/topics/t", kJson, R"({"dedup":"1h"})").status, 201U);
    broker.set_tokens(usual_tokens());
    EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", bearer("reader")).status, 403U);
    EXPECT_EQ(ask(broker, "POST /v1/events/t", bearer("publisher"), "1").status, 201U);
    EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", bearer("ops")).status, 200U);
  }
  const std::string lines = ::testing::internal::GetCapturedStderr();
  EXPECT_THAT(lines, HasSubstr(R"(request="PUT /v1/topics/t" body="{\"dedup\":\"1h\"}" status=201 by=anybody)"));
  EXPECT_THAT(lines, HasSubstr(R"(request="DELETE /v1/topics/t" body="" status=200 by=ops)"));
  EXPECT_THAT(lines, HasSubstr(R"(request="DELETE /v1/topics/t" status=403 by=reader from=127.0.0.1:)"));
  EXPECT_EQ(std::ranges::count(lines, '\n'), 3) << lines;
}

TEST(WebSocketRights, EachFrameIsJudged) {
  TestBroker broker;
  broker.set_tokens(table_of({{"ops", {"admin"}}, {"some", {"pub:t", "sub:t", "group:g"}}}));
  TestWebSocket socket(broker.port(), "/v1/ws", bearer("some"));
  const auto refused = [&socket](const std::string& frame, const std::string& number) {
    socket.send_text(frame);
    const std::string answer = socket.next_text();
    EXPECT_THAT(answer, AllOf(HasSubstr(R"({"op":"error",)" + number), HasSubstr("urn:weir:problem:forbidden")))
        << frame;
  };
  refused(R"({"op":"pub","rid":1,"topic":"u","data":1})", R"("rid":1)");
  refused(R"({"op":"sub","sid":2,"topic":["t","u"]})", R"("sid":2)");
  refused(R"({"op":"sub","sid":3,"topic":"t","from":"group:h"})", R"("sid":3)");
  refused(R"({"op":"batch","rid":4,"publish":[{"topic":"t","data":1},{"topic":"u","data":1}]})", R"("rid":4)");
  socket.send_text(R"({"op":"pub","rid":5,"topic":"t","data":1})");
  const std::string ack = socket.next_text();
  EXPECT_THAT(ack, HasSubstr(R"({"op":"ack","rid":5,"offset":0)"));
  const std::string commit = R"(","cursor":")" + member(ack, "cursor") + "\"}";
  refused(R"({"op":"commit","rid":6,"group":"h)" + commit, R"("rid":6)");
  socket.send_text(R"({"op":"commit","rid":7,"group":"g)" + commit);
  EXPECT_THAT(socket.next_text(), HasSubstr("urn:weir:problem:not-found")) << "allowed, but the group does not exist";
}

TEST(WebSocketRights, BinaryMessagesAreJudgedAlike) {
  TestBroker broker;
  broker.set_tokens(table_of({{"ops", {"admin"}}, {"some", {"pub:t"}}}));
  TestWebSocket socket(broker.port(), "/v1/ws", "Sec-WebSocket-Protocol: weir.bin.v1\r\n" + bearer("some"));
  const auto publish = [&socket](std::uint64_t rid, std::string_view topic) {
    wire::PublishBuilder builder;
    builder.add({.topic = topic, .content_type = "text/plain", .body = "x"});
    std::string message;
    wire::append_publish(message, rid, 0, builder.finish().value());
    socket.send_frame(0x82, message);
  };
  publish(1, "u");
  EXPECT_THAT(socket.next_text(), AllOf(HasSubstr(R"("rid":1)"), HasSubstr("urn:weir:problem:forbidden")));
  publish(2, "t");
  EXPECT_EQ(socket.next().opcode, 2) << "an Ack";
}

TEST(WebSocketRights, BinaryMessagesWithPubSelfGetTheirSourceAndCannotClose) {
  TestBroker broker;
  broker.set_tokens(table_of({{"ops", {"admin"}}, {"bob", {"pub-self:t"}}}));
  TestWebSocket socket(broker.port(), "/v1/ws", "Sec-WebSocket-Protocol: weir.bin.v1\r\n" + bearer("bob"));
  const auto publish = [&socket](const wire::EventView& event) {
    wire::PublishBuilder builder;
    builder.add(event);
    std::string message;
    wire::append_publish(message, 1, 0, builder.finish().value());
    socket.send_frame(0x82, message);
  };
  const std::vector<wire::EventView> foreign = {{.topic = "t", .source = "token:ann"},
                                                {.topic = "t", .key = "token:ann"},
                                                {.topic = "t", .headers = {{.name = values::kLastMark, .value = {}}}}};
  for (const wire::EventView& event : foreign) {
    publish(event);
    EXPECT_THAT(socket.next_text(), HasSubstr("urn:weir:problem:forbidden"));
  }
  publish({.topic = "t", .body = "x"});
  EXPECT_EQ(socket.next().opcode, 2) << "an Ack";
  EXPECT_THAT(ask(broker, "GET /v1/events/t?from=earliest", bearer("ops")).body, HasSubstr(R"("source":"token:bob")"));
}

TEST(WebSocketRights, ABrowserSendsItsTokenFirst) {
  TestBroker broker;
  ASSERT_EQ(ask(broker, "POST /v1/events/t", kJson, "1").status, 201U);
  broker.set_tokens(usual_tokens());
  TestWebSocket socket(broker.port(), "/v1/events/t?from=earliest");
  ASSERT_EQ(socket.status(), 101U);
  socket.send_text(R"({"op":"auth","rid":1,"token":")" + token_for("reader") + "\"}");
  EXPECT_EQ(socket.next_text(), R"({"op":"ack","rid":1})");
  EXPECT_THAT(socket.next_text(), HasSubstr("subscribed")) << "as the URL asks";
  EXPECT_THAT(socket.next_text(), HasSubstr(R"("data":1)"));
  EXPECT_THAT(socket.next_text(), HasSubstr("caught-up"));
  socket.send_text(R"({"op":"auth","token":")" + token_for("publisher") + "\"}");
  EXPECT_EQ(socket.next_text(), R"({"op":"ack"})");
  EXPECT_THAT(socket.next_text(), AllOf(HasSubstr(R"("sid":0)"), HasSubstr("urn:weir:problem:forbidden")));
  socket.send_text(R"({"op":"pub","rid":2,"topic":"t","data":2})");
  EXPECT_THAT(socket.next_text(), HasSubstr(R"({"op":"ack","rid":2)"));
}

TEST(WebSocketRights, WithoutATokenNothingElseIsTaken) {
  TestBroker broker;
  broker.set_tokens(usual_tokens());
  EXPECT_EQ(TestWebSocket(broker.port(), "/v1/ws", bearer("nobody")).status(), 401U);
  const auto ends = [&broker](const std::string& frame) {
    TestWebSocket socket(broker.port());
    EXPECT_EQ(socket.status(), 101U);
    socket.send_text(frame);
    const std::string error = socket.next_text();
    EXPECT_THAT(error, HasSubstr("urn:weir:problem:unauthenticated")) << frame.substr(0, 100);
    return socket.next_text();
  };
  EXPECT_EQ(ends(R"({"op":"sub","sid":1,"topic":"t"})"), "closed 1008");
  EXPECT_EQ(ends(R"({"op":"auth","token":")" + token_for("nobody") + "\"}"), "closed 1008");
  EXPECT_EQ(ends(R"({"op":"auth","token":")" + std::string(5000, 'x') + "\"}"), "closed 1008");
  TestWebSocket silent(broker.port());
  EXPECT_THAT(silent.next_text(), HasSubstr("unauthenticated"));
  EXPECT_EQ(silent.next_text(), "closed 1008");
}

TEST(Session, IsACookieForPagesThatCanSendNoHeader) {
  TestBroker broker;
  TokenTable tokens = usual_tokens();
  set_expiry(tokens, "reader", wall_clock_ms() + 3'600'000);
  broker.set_tokens(std::move(tokens));
  const Reply begun = ask(broker, "POST /v1/session", bearer("ops"));
  EXPECT_EQ(begun.status, 204U) << begun.body;
  EXPECT_EQ(begun.header("set-cookie"), "weir_session=" + token_for("ops") + "; Path=/; HttpOnly; SameSite=Strict");
  const Reply bounded = ask(broker, "POST /v1/session", kJson, R"({"token":")" + token_for("reader") + "\"}");
  EXPECT_THAT(bounded.header("set-cookie"), HasSubstr("; Max-Age=3")) << bounded.body;
  const std::string cookie = "Cookie: theme=dark; weir_session=" + token_for("reader") + "\r\n";
  EXPECT_EQ(ask(broker, "GET /v1/topics", cookie).status, 200U);
  EXPECT_EQ(ask(broker, "GET /v1/tokens", cookie).status, 403U);
  EXPECT_EQ(ask(broker, "POST /v1/session", bearer("nobody")).status, 401U);
  EXPECT_EQ(ask(broker, "POST /v1/session").status, 401U);
  EXPECT_THAT(ask(broker, "DELETE /v1/session").header("set-cookie"), HasSubstr("weir_session=; Path=/;"));
}

TEST(HttpRights, TheHandshakeOfAWebhookNeedsNoTokenAndGrantsNothing) {
  TestBroker broker;
  broker.set_tokens(usual_tokens());
  const std::string sender = "WebHook-Request-Origin: sender.example\r\nWebHook-Request-Rate: 120\r\n";
  const Reply consent = ask(broker, "OPTIONS /v1/events/shop/orders?keep=x-signature", sender);
  EXPECT_EQ(consent.status, 200U);
  EXPECT_EQ(consent.header("allow"), "POST");
  EXPECT_EQ(consent.header("webhook-allowed-origin"), "*");
  EXPECT_EQ(consent.header("webhook-allowed-rate"), "*");
  EXPECT_EQ(ask(broker, "POST /v1/events/shop/orders", sender, "1").status, 401U);
  for (const std::string path : {"/v1/events/", "/v1/events/shop/*", "/v1/events/%zz", "/v1/topics/shop"}) {
    EXPECT_EQ(ask(broker, "OPTIONS " + path, sender).header("webhook-allowed-origin"), "") << path;
  }
  EXPECT_EQ(ask(broker, "OPTIONS /v1/events/shop").header("webhook-allowed-origin"), "") << "nobody asked";
}

TEST(HttpRights, PagesOfOtherSitesMaySendAToken) {
  TestBroker broker;
  broker.set_tokens(usual_tokens());
  const std::string origin = "Origin: http://console.example\r\n";
  const Reply preflight = ask(broker, "OPTIONS /v1/events/t",
                              origin +
                                  "Access-Control-Request-Method: GET\r\n"
                                  "Access-Control-Request-Headers: authorization\r\n");
  EXPECT_EQ(preflight.status, 204U);
  EXPECT_EQ(preflight.header("access-control-allow-headers"), "authorization");
  const Reply refused = ask(broker, "GET /v1/topics", origin);
  EXPECT_EQ(refused.status, 401U);
  EXPECT_EQ(refused.header("www-authenticate"), R"(Bearer realm="weir")");
  EXPECT_EQ(refused.header("access-control-allow-origin"), "http://console.example");
}

}  // namespace
}  // namespace weir::broker::http
