// CloudEvents in and out (docs/api/senders.md#cloudevents).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/http/api/cloud_event.hpp"
#include "broker/http/api/publish_request.hpp"
#include "tests/broker/http_events.hpp"

namespace weir::broker::http {
namespace {

constexpr std::string_view kOne = R"("specversion":"1.0","id":"1","source":"//s","type":"t")";

std::expected<wire::PublishView, std::string> published(const std::string& type, const std::string& body,
                                                        std::vector<Field> fields = {}) {
  Request request;
  request.method = Method::post;
  request.fields = std::move(fields);
  request.fields.push_back({"content-type", type});
  request.body = body;
  auto parsed = parse_publish(request, "orders/new", "e7", {});
  if (!parsed) {
    return std::unexpected(std::to_string(problem_of(parsed.error()).status) + ' ' + parsed.error().detail);
  }
  return wire::PublishView::verify(parsed->events.value().bytes()).value();
}

std::expected<wire::PublishView, std::string> structured(const std::string& members, std::vector<Field> fields = {}) {
  return published("application/cloudevents+json; charset=utf-8", '{' + members + '}', std::move(fields));
}

std::string shown(const wire::EventView& event) {
  std::string json;
  append_cloud_event(json, read_event(event, 3, 20), "e7");
  return json;
}

TEST(CloudEvents, AttributesBecomeIdSourceKeyAndHeaders) {
  const auto view =
      structured(std::string(kOne) + R"(,"partitionkey":"k","subject":"a b","count":5,"flag":true,"none":null,)"
                                     R"("time":"2026-11-20T08:00:00.5+01:00","weiroffset":"7","data":{ "n" : 1 })");
  ASSERT_TRUE(view) << view.error();
  const wire::EventView event = view->event(0);
  EXPECT_EQ(event.id, "1");
  EXPECT_EQ(event.source, "//s");
  EXPECT_EQ(event.key, "k");
  EXPECT_EQ(event.content_type, "application/json");
  EXPECT_EQ(event.body, R"({ "n" : 1 })");
  EXPECT_EQ(event.headers, (std::vector<wire::Header>{{"ce-type", "t"},
                                                      {"ce-subject", "a b"},
                                                      {"ce-count", "5"},
                                                      {"ce-flag", "true"},
                                                      {"ce-time", "2026-11-20T08:00:00.5+01:00"},
                                                      {"weir-ce-types", "count=integer,flag=boolean"}}));
}

TEST(CloudEvents, PayloadsAreJsonTextOrBytes) {
  const auto payload = [](const std::string& members) {
    const auto view = structured(std::string(kOne) + members);
    if (!view) { return view.error(); }
    return std::string(view->event(0).content_type) + ' ' + std::string(view->event(0).body);
  };
  EXPECT_EQ(payload(R"(,"data":"text")"), R"(application/json "text")");
  EXPECT_EQ(payload(R"(,"datacontenttype":"text/plain","data":"text")"), "text/plain text");
  EXPECT_EQ(payload(R"(,"datacontenttype":"image/png","data_base64":"aGk=")"), "image/png hi");
  EXPECT_EQ(payload(""), "application/octet-stream ");
  EXPECT_TRUE(payload(R"(,"data":1,"data_base64":"aGk=")").starts_with("400 ")) << "both";
}

TEST(CloudEvents, WhatIsNoneIsToldWhy) {
  const auto refusal = [](const std::string& members) {
    const auto view = structured(members);
    return view ? "taken" : view.error();
  };
  EXPECT_TRUE(refusal(R"("id":"1","source":"s","type":"t")").contains(R"("specversion":"1.0")"));
  EXPECT_TRUE(refusal(R"("specversion":"0.3","id":"1","source":"s","type":"t")").contains("not '0.3'"));
  EXPECT_TRUE(refusal(R"("specversion":"1.0","source":"s","type":"t")").contains("'id'"));
  EXPECT_TRUE(refusal(R"("specversion":"1.0","id":"1","source":"","type":"t")").contains("'source'"));
  EXPECT_TRUE(refusal(R"("specversion":"1.0","id":"1","source":"s")").contains("'type'"));
  EXPECT_TRUE(refusal(std::string(kOne) + R"(,"my_own":1)").contains("'my_own'"));
  EXPECT_TRUE(refusal(std::string(kOne) + R"(,"list":[1])").contains("'list'"));
  for (const char* time : {"yesterday", "2026-11-20", "2026-11-20T08:00:00", "2026-11-20T08:00:00.Z"}) {
    EXPECT_TRUE(refusal(std::string(kOne) + R"(,"time":")" + time + '"').contains(time)) << time;
  }
  EXPECT_EQ(refusal(std::string(kOne) + R"(,"time":"0001-01-01T00:00:00Z")"), "taken") << "a time that was not set";
}

TEST(CloudEvents, AnotherIdReplacesTheirOwn) {
  const auto same = structured(std::string(kOne), {{"ce-id", "1"}, {"ce-source", "//s"}});
  EXPECT_EQ(same->event(0).headers, (std::vector<wire::Header>{{"ce-type", "t"}}));
  const auto other = structured(std::string(kOne), {{"idempotency-key", "\"k\""}});
  EXPECT_EQ(other->event(0).id, "k");
  EXPECT_EQ(other->event(0).headers, (std::vector<wire::Header>{{"ce-type", "t"}, {"ce-id", "1"}}));
}

TEST(CloudEvents, ABatchIsAnArray) {
  const std::string one = '{' + std::string(kOne) + '}';
  const std::string type = "application/cloudevents-batch+json";
  const auto view = published(type, '[' + one + R"(,{"specversion":"1.0","id":"2","source":"s","type":"t"}])");
  ASSERT_TRUE(view) << view.error();
  EXPECT_EQ(view->event_count(), 2U);
  EXPECT_EQ(view->id(1), "2");
  EXPECT_TRUE(published(type, one).error().contains("must be an array"));
  EXPECT_TRUE(published(type, '[' + one + ",{}]").error().starts_with("400 line 2: "));
  EXPECT_TRUE(published("application/cloudevents+json", '[' + one + ']').error().contains("batch+json"));
}

TEST(CloudEvents, AttributesInHeadersAreDecodedAndChecked) {
  const std::vector<Field> fields = {{"ce-specversion", "1.0"}, {"ce-id", "1"},           {"ce-source", "//s"},
                                     {"ce-type", "t"},          {"ce-subject", "%C3%A4"}, {"ce-note", "100% sure"},
                                     {"ce-weiroffset", "7"}};
  const auto view = published("application/json", "1", fields);
  ASSERT_TRUE(view) << view.error();
  EXPECT_EQ(view->event(0).headers,
            (std::vector<wire::Header>{{"ce-type", "t"}, {"ce-subject", "ä"}, {"ce-note", "100% sure"}}));
  EXPECT_FALSE(published("application/json", "1", {{"ce-specversion", "1.0"}, {"ce-time", "yesterday"}}));
  EXPECT_FALSE(published("application/json", "1", {{"ce-subject", "%0A"}})) << "a line break";
  EXPECT_EQ(header_value("ä \"50%\""), "%C3%A4%20%2250%25%22");
}

TEST(CloudEvents, EveryEventCanBeReadAsOne) {
  wire::EventView event = json_event("orders/new", "{\"n\":\n1}");
  EXPECT_EQ(shown(event),
            R"({"specversion":"1.0","id":"e7.20","source":"/v1/events/orders/new","type":"weir.event",)"
            R"("time":"2026-11-20T22:50:01.123Z","weirtopic":"orders/new","weiroffset":"3","weircursor":"e7.20",)"
            R"("datacontenttype":"application/json","data":{"n":1}})");
  event.id = "1";
  event.source = "//s";
  event.key = "k";
  event.content_type = "text/plain";
  event.body = "hi";
  event.headers = {{"ce-type", "t"},      {"ce-time", "2026-11-20T08:00:00Z"}, {"ce-subject", "x"},  {"region", "eu"},
                   {"ce-my_own", "left"}, {"ce-data", "no second one"},        {"traceparent", "00"}};
  EXPECT_EQ(shown(event),
            R"({"specversion":"1.0","id":"1","source":"//s","type":"t","time":"2026-11-20T08:00:00Z",)"
            R"("partitionkey":"k","subject":"x","traceparent":"00","weirtopic":"orders/new","weiroffset":"3",)"
            R"("weircursor":"e7.20","datacontenttype":"text/plain","data":"hi"})");
}

TEST(CloudEvents, ReadingAndPublishingAgainChangesNothing) {
  const auto first =
      structured(std::string(kOne) + R"(,"subject":"x","datacontenttype":"image/png","data_base64":"/w==")");
  const std::string json = shown(first->event(0));
  const auto second = published("application/cloudevents+json", json);
  ASSERT_TRUE(second) << second.error();
  EXPECT_EQ(second->event(0).body, first->event(0).body);
  EXPECT_EQ(second->event(0).content_type, first->event(0).content_type);
  EXPECT_EQ(second->id(0), first->id(0));
  EXPECT_EQ(second->source(0), first->source(0));
}

}  // namespace
}  // namespace weir::broker::http
