// Requests of tools that cannot be told weir's own form (docs/api/senders.md).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/http/api/publish_request.hpp"
#include "values/secret.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::http {
namespace {

struct Sent {
  std::string query = {};
  std::vector<Field> fields = {};
  std::string body = {};
};

std::expected<PublishRequest, Failure> read_sent(const Sent& sent, const HttpLimits& limits = {},
                                                 const wire::SenderSettings& of_topic = {}) {
  Request request;
  request.method = Method::post;
  request.query = split_query(sent.query);
  request.fields = sent.fields;
  request.body = sent.body;
  return parse_publish(request, "logs", "e7", limits, Plus::blank, of_topic);
}

/// The events as `ID TYPE PAYLOAD`; the status and the detail if they are refused.
std::vector<std::string> stored(const Sent& sent, const HttpLimits& limits = {},
                                const wire::SenderSettings& of_topic = {}) {
  auto parsed = read_sent(sent, limits, of_topic);
  if (!parsed) { return {std::to_string(problem_of(parsed.error()).status) + ' ' + parsed.error().detail}; }
  const auto view = wire::PublishView::verify(parsed->events.value().bytes()).value();
  std::vector<std::string> events;
  for (std::uint32_t i = 0; i < view.event_count(); ++i) {
    const wire::EventView event = view.event(i);
    events.push_back(std::string(event.id) + ' ' + std::string(event.content_type) + ' ' + std::string(event.body));
  }
  return events;
}

using Events = std::vector<std::string>;
const std::vector<Field> kAsJson = {{"content-type", "application/json"}};

TEST(Senders, LinesAndElementsAreThePayloadsThemselves) {
  const Events two = {R"( application/json {"level":"info"})", R"( application/json {"level":"warn","n":[1]})"};
  const std::string lines = "{\"level\":\"info\"}\r\n\n {\"level\":\"warn\",\"n\":[1]} ";
  EXPECT_EQ(stored({"lines=data", kAsJson, R"([{"level":"info"}, {"level":"warn","n":[1]}])"}), two);
  EXPECT_EQ(stored({"lines=data", kAsJson, lines}), two) << "older Fluent Bits call lines application/json";
  EXPECT_EQ(stored({"lines=data", {{"content-type", "application/x-ndjson"}}, lines}), two);
  EXPECT_EQ(stored({"lines=data", kAsJson, "{\n\"a\": 1\n}"}), Events{" application/json {\n\"a\": 1\n}"});
  EXPECT_EQ(stored({"lines=data", {{"content-type", "application/x-ndjson"}}, "[1]\n[2]"}),
            (Events{" application/json [1]", " application/json [2]"}));
}

TEST(Senders, LinesOfTextStayText) {
  const std::string lines = "  one\r\n[two]\n{\"n\":3}\n";
  EXPECT_EQ(stored({"lines=data", {{"content-type", "text/plain"}}, lines}),
            (Events{" text/plain   one", " text/plain [two]", " text/plain {\"n\":3}"}));
  EXPECT_EQ(stored({"lines=data", {}, lines}),
            (Events{" text/plain   one", " text/plain [two]", " application/json {\"n\":3}"}))
      << "without a type, each line is what it looks like";
}

TEST(Senders, WhatIsNoLineOfDataIsNamed) {
  const auto refusal = [](const std::string& type, const std::string& body, const HttpLimits& limits = {}) {
    return stored({"lines=data", {{"content-type", type}}, body}, limits).front();
  };
  EXPECT_TRUE(refusal("application/msgpack", "\x81").starts_with("415 lines=data takes JSON or text"));
  EXPECT_TRUE(refusal("application/json", "{\"a\":1}\n{\"a\"").starts_with("400 line 2: not JSON"));
  EXPECT_TRUE(refusal("application/json", "[{\"a\":1},]").starts_with("400 not JSON"));
  EXPECT_TRUE(refusal("application/json", "[]").ends_with("contains no event"));
  HttpLimits limits;
  limits.event_bytes_max = 7;
  EXPECT_TRUE(refusal("application/json", "[{\"a\":1},{\"a\":12}]", limits).starts_with("413 line 2: "));
  EXPECT_TRUE(stored({"lines=yes", kAsJson, "1"}).front().contains("not 'yes'"));
}

TEST(Senders, ABodyOfLinesMayBeAsLongAsABatch) {
  const HttpLimits limits;
  Request request;
  request.framing = BodyCoding::length;
  request.content_length = limits.event_bytes_max + 1;
  request.fields = kAsJson;
  EXPECT_EQ(publish_body_bytes_max(request, limits), limits.event_bytes_max);
  EXPECT_EQ(publish_body_bytes_max(request, limits, wire::LineForm::data), batch_body_bytes_max(limits));
  request.query = split_query("id_from=json:/id&lines=data");
  EXPECT_EQ(publish_body_bytes_max(request, limits), batch_body_bytes_max(limits));
}

TEST(Senders, TheIdStandsWhereTheUrlSays) {
  const std::string body = R"({"a/b":{"id":[7,"x"]},"none":null,"object":{ "n" : 1 }})";
  const auto id = [&body](const std::string& query) {
    const std::string event = stored({query, {kAsJson[0], {"x-github-delivery", "72d3"}}, body}).front();
    return event.substr(0, event.find(" application/json"));
  };
  EXPECT_EQ(id("id_from=header:X-GitHub-Delivery"), "72d3");
  EXPECT_EQ(id("id_from=json:/a~1b/id/1"), "x");
  EXPECT_EQ(id("id_from=json:/a~1b/id/0"), "7");
  EXPECT_EQ(id("id_from=json:/object"), R"({ "n" : 1 })");
  EXPECT_EQ(id("id_from=json:/a~1b/id/0&id_from=header:x-github-delivery"), "7:72d3");
  for (const char* query :
       {"id_from=json:/none", "id_from=json:/a~1b/id/2", "id_from=json:/missing", "id_from=header:x-other",
        "id_from=x-github-delivery", "id_from=json:id", "id_from=json:", "id_from=json:/a~2",
        "id_from=header:", "id_from=json:/a~1b/id/0&id=1", "id_from=header:Authorization"}) {
    EXPECT_TRUE(id(query).starts_with("400 ")) << query << ' ' << id(query);
  }
  const std::string text = stored({"id_from=json:/id", {{"content-type", "text/plain"}}, "x"}).front();
  EXPECT_TRUE(text.contains("not JSON")) << text;
}

TEST(Senders, TheIdIsFoundInJsonThatIsSentAsText) {
  const std::vector<Field> as_text = {{"content-type", "text/plain"}};
  for (const std::string body : {R"({"id":"a"})", "\r\n {\"id\": \"a\"}\r\n", "\xEF\xBB\xBF{\"id\":\"a\"}"}) {
    EXPECT_EQ(stored({"id_from=json:/id", as_text, body}), Events{"a text/plain " + body});
  }
  EXPECT_EQ(stored({"lines=data&id_from=json:/id", as_text, "{\"id\":1}\n{\"id\":2}"}),
            (Events{R"(1 text/plain {"id":1})", R"(2 text/plain {"id":2})"}));
  EXPECT_TRUE(stored({"id_from=json:/id", as_text, R"({"id":"a")"}).front().contains("not JSON"));
}

TEST(Senders, EachLineHasItsOwnId) {
  EXPECT_EQ(stored({"lines=data&id_from=json:/id", kAsJson, R"([{"id":"a"},{"id":"b"}])"}),
            (Events{R"(a application/json {"id":"a"})", R"(b application/json {"id":"b"})"}));
  EXPECT_EQ(stored({"id_from=json:/data/id", {{"content-type", "application/x-ndjson"}}, R"({"data":{"id":"a"}})"}),
            Events{R"(a application/json {"id":"a"})"});
  const std::string without = stored({"lines=data&id_from=json:/id", kAsJson, R"([{"id":"a"},{}])"}).front();
  EXPECT_TRUE(without.starts_with("400 line 2: the event has no id: there is nothing at json:/id")) << without;
}

TEST(Senders, EventsThatShareTheIdOfAHeaderGetTheirIndex) {
  const auto ids = [](const std::string& query, const char* type, const std::string& body,
                      const std::string& id = "d") {
    Events events = stored({query + "&id_from=header:x-id", {{"content-type", type}, {"x-id", id}}, body});
    for (std::string& event : events) { event.resize(event.find(' ')); }
    return events;
  };
  EXPECT_EQ(ids("lines=data&id_reuse=duplicate", "application/json", "[1,2,2]"), (Events{"d", "d:1", "d:2"}));
  EXPECT_EQ(ids("lines=data", "text/plain", "a\n\nb"), (Events{"d", "d:1"}));
  EXPECT_EQ(ids("lines=events", "application/x-ndjson", "{\"data\":1}\n{\"data\":2}"), (Events{"d", "d:1"}));
  EXPECT_EQ(ids("lines=data&id_from=json:/n", "application/json", R"([{"n":7},{"n":8}])"), (Events{"7:d", "8:d"}));
  const std::string longest(256, 'x');
  EXPECT_EQ(ids("lines=data", "application/json", "[1,2]", longest),
            (Events{longest, values::to_text(values::sha256(longest + ":1"))}));
}

TEST(Senders, TheTopicSaysWhatTheUrlDoesNot) {
  const wire::SenderSettings topic{.lines = wire::LineForm::data, .id_from = {"json:/id"}, .keep = {"x-a"}};
  const auto in_topic = [&topic](const Sent& sent) { return stored(sent, {}, topic); };
  const std::string list = R"([{"id":"a"},{"id":"b"}])";
  const Events two = {R"(a application/json {"id":"a"})", R"(b application/json {"id":"b"})"};
  EXPECT_EQ(in_topic({"", kAsJson, list}), two);
  EXPECT_EQ(in_topic({"", {{"content-type", "application/x-ndjson"}}, "{\"id\":\"a\"}\n{\"id\":\"b\"}\n"}), two);
  EXPECT_EQ(in_topic({"id_from=json:/n", kAsJson, R"([{"id":"a","n":1}])"}),
            Events{R"(1 application/json {"id":"a","n":1})"});
  EXPECT_TRUE(in_topic({"", kAsJson, "[1]"}).front().starts_with("400 line 1: the event has no id"));
  auto parsed = read_sent({"", {kAsJson[0], {"x-a", "1"}}, R"({"id":"a"})"}, {}, topic).value();
  EXPECT_EQ(parsed.shape, Shape::single) << "one value is one event";
  const auto view = wire::PublishView::verify(parsed.events.value().bytes()).value();
  EXPECT_EQ(view.event(0).headers, (std::vector<wire::Header>{{"x-a", "1"}}));
}

TEST(Senders, WhatARequestSaysItselfCountsMoreThanTheTopic) {
  const wire::SenderSettings topic{.lines = wire::LineForm::data, .id_from = {"json:/id"}, .keep = {}};
  const auto in_topic = [&topic](const Sent& sent) { return stored(sent, {}, topic); };
  const std::string line = R"({"id":"l","data":{"id":"a"}})";
  const Events own = {R"(l application/json {"id":"a"})"};
  EXPECT_EQ(in_topic({"lines=events", {{"content-type", "application/x-ndjson"}}, line}), own);
  EXPECT_EQ(in_topic({"", {{"content-type", "application/x-ndjson; Lines=events"}}, line}), own);
  EXPECT_EQ(in_topic({"", {{"content-type", "application/x-ndjson"}, {"user-agent", "weir-client"}}, line}), own)
      << "as clients of the first release send it";
  EXPECT_EQ(in_topic({"", {{"content-type", "application/x-ndjson"}}, line}),
            Events{R"(l application/json {"id":"l","data":{"id":"a"}})"});
  const std::string value = R"({"id":"a"})";
  EXPECT_EQ(in_topic({"id=u", kAsJson, value}), Events{R"(u application/json {"id":"a"})"});
  EXPECT_EQ(in_topic({"", {kAsJson[0], {"idempotency-key", "h"}}, value}), Events{R"(h application/json {"id":"a"})"});
  const std::vector<Field> cloud = {{"content-type", "application/cloudevents+json"}};
  const std::string event = R"({"specversion":"1.0","id":"c","source":"/s","type":"t","data":{"id":"a"}})";
  EXPECT_EQ(in_topic({"", cloud, event}), Events{R"(c application/json {"id":"a"})"});
  EXPECT_EQ(in_topic({"lines=events", {{"content-type", "application/octet-stream"}}, "x"}),
            Events{" application/octet-stream x"});
}

TEST(Senders, ALongIdBecomesItsDigest) {
  const std::string value(300, 'v');
  const std::string event = stored({"id_from=json:/id", kAsJson, R"({"id":")" + value + "\"}"}).front();
  EXPECT_EQ(event.substr(0, 64), values::to_text(values::sha256(value)));
}

TEST(Senders, HeadersAreKeptOnRequest) {
  const std::vector<Field> fields = {
      kAsJson[0], {"x-github-event", "push"}, {"via", "a"}, {"via", "b"}, {"weir-h-n", "1"}};
  auto parsed = read_sent({"keep=X-GitHub-Event,Via,x-missing", fields, "1"}).value();
  const auto view = wire::PublishView::verify(parsed.events.value().bytes()).value();
  EXPECT_EQ(view.event(0).headers,
            (std::vector<wire::Header>{{"n", "1"}, {"x-github-event", "push"}, {"via", "a, b"}}));
  for (const char* secret : {"Authorization", "cookie", "proxy-authorization"}) {
    EXPECT_FALSE(read_sent({"keep=" + std::string(secret), fields, "1"})) << secret;
  }
}

}  // namespace
}  // namespace weir::broker::http
