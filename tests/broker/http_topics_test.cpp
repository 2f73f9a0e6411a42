// /v1/topics/{topic}: settings that are put, changed and refused, topics that are removed; over a real socket, against
// a real node that is alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "broker/http/api/topic_settings.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::string_view kNew = "Content-Type: application/json\r\nIf-None-Match: *\r\n";

/// Retention has come by within kPatience.
bool loses_events_before(const TestBroker& broker, const std::string& topic, const std::string& first_offset) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (member(ask(broker, "GET /v1/topics/" + topic).body, "first_offset") != first_offset) {
    if (std::chrono::steady_clock::now() > deadline) { return false; }
  }
  return true;
}

/// The names in a list, a space behind each.
std::string names_in(const std::string& json) {
  constexpr std::string_view kName = R"({"topic":")";
  std::string names;
  for (std::size_t at = json.find(kName); at != std::string::npos; at = json.find(kName, at)) {
    at += kName.size();
    names += json.substr(at, json.find('"', at) - at) + " ";
  }
  return names;
}

/// `count` topics below `prefix`, by one batch.
void create_topics(const TestBroker& broker, const std::string& prefix, int count) {
  std::string batch = R"({"publish":[)";
  for (int i = 0; i < count; ++i) {
    batch += (i == 0 ? "" : ",") + (R"({"topic":")" + prefix + std::to_string(1'000 + i) + R"(","data":1})");
  }
  EXPECT_EQ(ask(broker, "POST /v1/batch", kJson, batch + "]}").status, 201U);
}

TEST(HttpTopics, LoseTheEventsOfAKeyInStepsAndNoneInADryRun) {
  const TestBroker broker;
  std::string events = "[1";
  for (int i = 0; i < 1'000; ++i) { events += ",1"; }
  ASSERT_EQ(ask(broker, "POST /v1/events/t?key=a+b&lines=data", kJson, events + "]").status, 201U);
  ASSERT_EQ(ask(broker, "POST /v1/events/t?last=1", kJson, "2").status, 201U);
  EXPECT_EQ(ask(broker, "DELETE /v1/events/t?offset=0&dry_run=true").body,
            "{\"topic\":\"t\",\"removed\":1,\"copies\":0,\"dry_run\":true}\n");
  for (const std::string line : {"DELETE /v1/events/t?key=a+b&dry_run=true", "DELETE /v1/events/t?key=a%20b"}) {
    const std::string first = ask(broker, line).body;
    EXPECT_EQ(member(first, "removed"), "1000") << line;
    const std::string rest = ask(broker, line + "&after=" + member(first, "next")).body;
    EXPECT_EQ(member(rest, "removed"), "1") << line;
    EXPECT_THAT(rest, Not(HasSubstr("next")));
  }
  EXPECT_EQ(ask(broker, "DELETE /v1/events/t?offset=0").body, "{\"topic\":\"t\",\"removed\":0,\"copies\":0}\n");
  const std::string left = ask(broker, "GET /v1/events/t?from=0").body;
  EXPECT_EQ(member(left, "offset"), "1001");
  EXPECT_THAT(left, Not(HasSubstr("gap")));
  EXPECT_EQ(member(ask(broker, "GET /v1/topics/t").body, "events"), "1002");
}

TEST(HttpTopics, LoseNoEventToARemovalThatIsRefused) {
  const TestBroker broker;
  ASSERT_EQ(ask(broker, "PUT /v1/topics/t", kJson, R"({"compact":true})").status, 201U);
  ASSERT_EQ(ask(broker, "POST /v1/events/t?key=k", kJson, "1").status, 201U);
  for (const std::string wrong : {"t", "t?key=", "t?offset=0&key=k", "t?offset=-1", "*?offset=0", "t?key=k&partition=0",
                                  "t?offset=0&after=e1.0.1", "t?key=k&after=1", "t?key=k&after=eother.0.1",
                                  "t?source=", "t?header=a:", "t?header=a", "t?key=k&key=", "t?offset=0&source=s",
                                  "t?key=k&keep_current=maybe"}) {
    EXPECT_EQ(ask(broker, "DELETE /v1/events/" + wrong).status, 400U) << wrong;
  }
  for (const std::string missing : {"u?offset=0", "t?offset=1", "t?offset=0&partition=1"}) {
    EXPECT_EQ(ask(broker, "DELETE /v1/events/" + missing).status, 404U) << missing;
  }
  for (const std::string latest : {"offset=0", "key=k", "key=k&dry_run=true"}) {
    const Reply refused = ask(broker, "DELETE /v1/events/t?" + latest);
    EXPECT_EQ(refused.status, 409U) << latest;
    EXPECT_EQ(member(refused.body, "reason"), "latest-of-key") << latest;
    EXPECT_EQ(member(refused.body, "topic") + member(refused.body, "key"), "tk") << latest;
  }
  EXPECT_THAT(ask(broker, "DELETE /v1/events/*?key=k&keep_current=true").body,
              HasSubstr(R"("current":[{"topic":"t","key":"k"}])"));
  EXPECT_EQ(ask(broker, "GET /v1/keys/t?key=k").status, 200U);
}

TEST(HttpTopics, LoseAKeyThatIsNotText) {
  const TestBroker broker;
  ASSERT_EQ(ask(broker, "PUT /v1/topics/t", kJson, R"({"compact":true})").status, 201U);
  ASSERT_EQ(ask(broker, "POST /v1/batch", kJson, R"({"publish":[{"topic":"t","key_base64":"AMg=","data":1}]})").status,
            201U);
  EXPECT_EQ(member(ask(broker, "DELETE /v1/events/t?key=%00%C8").body, "key_base64"), "AMg=");
  EXPECT_EQ(ask(broker, "DELETE /v1/keys/t?key=%00%C8").status, 201U);
  EXPECT_EQ(member(ask(broker, "DELETE /v1/events/t?key=%00%C8").body, "removed"), "1");
}

TEST(HttpTopics, AreListedPageByPage) {
  const TestBroker broker;
  create_topics(broker, "a/", 5);
  create_topics(broker, "b/", 2);
  const std::string first = ask(broker, "GET /v1/topics?prefix=a/&limit=3").body;
  EXPECT_EQ(names_in(first), "a/1000 a/1001 a/1002 ");
  EXPECT_THAT(first, HasSubstr(R"(],"next_after":"a/1002"})"));
  const std::string rest = ask(broker, "GET /v1/topics?prefix=a/&limit=3&after=a/1002").body;
  EXPECT_EQ(names_in(rest), "a/1003 a/1004 ");
  EXPECT_THAT(rest, Not(HasSubstr("next_after")));
  EXPECT_EQ(names_in(ask(broker, "GET /v1/topics?prefix=b").body), "b/1000 b/1001 ");
  EXPECT_EQ(names_in(ask(broker, "GET /v1/topics?after=a/1004").body), "b/1000 b/1001 ");
  EXPECT_EQ(ask(broker, "GET /v1/topics?prefix=c").body, "{\"topics\":[]}\n");
  for (const auto* limit : {"0", "10001", "x", ""}) {
    const Reply refused = ask(broker, "GET /v1/topics?limit=" + std::string(limit));
    EXPECT_EQ(refused.status, 400U) << limit;
    EXPECT_THAT(refused.body, HasSubstr("limit must be a whole number from 1 to 10000")) << limit;
  }
}

TEST(HttpTopics, OfWhichThereAreManyAreSentAsAStream) {
  const TestBroker broker;
  create_topics(broker, "a/", 1'500);
  create_topics(broker, "b/", 700);
  TestClient client(broker.port());
  client.send("GET /v1/topics HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const std::string answer = client.read_until("\r\n0\r\n\r\n");
  EXPECT_THAT(answer, HasSubstr("Transfer-Encoding: chunked"));
  EXPECT_THAT(answer, HasSubstr("]}\n"));
  const std::string names = names_in(answer);
  EXPECT_EQ(std::ranges::count(names, ' '), 2'200);
  EXPECT_TRUE(names.starts_with("a/1000 a/1001 ")) << names.substr(0, 100);
  EXPECT_TRUE(names.ends_with(" b/1698 b/1699 ")) << names.substr(names.size() - 100);
  EXPECT_EQ(std::ranges::count(names_in(ask(broker, "GET /v1/topics?limit=2100").body), ' '), 2'100);
}

TEST(HttpTopics, ArePutChangedShownAndRemoved) {
  const TestBroker broker;
  const Reply put = ask(broker, "PUT /v1/topics/a/b", kJson,
                        R"({"retention":{"age":"7d","bytes":"1GiB","count":1000},"dedup":"12h"})");
  EXPECT_EQ(put.status, 201U) << put.body;
  EXPECT_EQ(put.header("Weir-Durability"), "quorum-disk");
  const std::string settings = R"({"retention":{"age":"7d","bytes":1073741824,"count":1000},"dedup":"12h"})";
  const std::string shown =
      R"({"topic":"a/b","first_offset":0,"next_offset":0,"events":0,"last_time":null,"bytes":0,"settings":)" +
      settings + R"(,"in_force":)" + settings + R"(,"kafka_name":"a.b"})" + "\n";
  EXPECT_EQ(put.body, shown);
  EXPECT_EQ(ask(broker, "GET /v1/topics/a/b").body, shown);
  EXPECT_EQ(ask(broker, "GET /v1/events/a/b?from=earliest").status, 200U) << "it exists, and is empty";

  const Reply changed =
      ask(broker, "PATCH /v1/topics/a/b", kJson, R"({"retention":{"age":null,"bytes":"off"},"dedup":"retained"})");
  EXPECT_EQ(changed.status, 200U) << changed.body;
  EXPECT_THAT(changed.body, HasSubstr(R"("settings":{"retention":{"age":null,"bytes":"off","count":1000},)"
                                      R"("dedup":"retained"},"in_force":{"retention":{"age":"off","bytes":"off",)"
                                      R"("count":1000},"dedup":"retained"},"kafka_name":"a.b"})"));

  EXPECT_EQ(ask(broker, "POST /v1/events/a/b?id=i", "", "1").status, 201U);
  EXPECT_THAT(ask(broker, "DELETE /v1/topics/a/*").body, HasSubstr("topics are removed one by one"));
  EXPECT_EQ(ask(broker, "PUT /v1/topics/a/*", kJson, R"({"dedup":"1h"})").status, 201U);
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/a/*").body,
            "{\"pattern\":\"a/*\",\"removed\":\"defaults\",\"topics_removed\":0}\n");
  const Reply removed = ask(broker, "DELETE /v1/topics/a/b");
  EXPECT_EQ(removed.status, 200U);
  EXPECT_EQ(removed.body, "{\"topic\":\"a/b\",\"removed\":true,\"next_offset\":1}\n");
  EXPECT_EQ(ask(broker, "GET /v1/topics/a/b").status, 404U);
  EXPECT_EQ(ask(broker, "GET /v1/events/a/b?from=earliest").status, 404U);
  EXPECT_EQ(ask(broker, "HEAD /v1/events/a/b").status, 404U);
  EXPECT_EQ(ask(broker, "GET /v1/ids/a/b?id=i").status, 404U);
  EXPECT_EQ(ask(broker, "GET /v1/topics").body, "{\"topics\":[]}\n");
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/a/b").status, 404U);
  EXPECT_EQ(ask(broker, "PATCH /v1/topics/a/b", kJson, "{}").status, 404U);
  const Reply back = ask(broker, "POST /v1/events/a/b?id=i", "", "1");
  EXPECT_EQ(back.status, 201U);
  EXPECT_EQ(back.header("Weir-Offset"), "1");
}

TEST(HttpTopics, ThatAreThereAreOnlyCreatedWithTheVerySameSettings) {
  const TestBroker broker;
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", kNew, R"({"dedup":"off"})").status, 201U);
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", kNew, R"({"dedup":"off"})").status, 200U);
  const Reply other = ask(broker, "PUT /v1/topics/t", kNew);
  EXPECT_EQ(other.status, 409U);
  EXPECT_THAT(other.body, HasSubstr("urn:weir:problem:conflict"));
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", kJson, "{}").status, 200U) << "without If-None-Match they are replaced";
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", "If-None-Match: \"e7-1\"\r\n").status, 400U);
}

TEST(HttpTopics, APutWithoutABodyMakesOneAndChangesNone) {
  const TestBroker broker;
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t").status, 201U);
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", kJson, R"({"retention":{"age":"off"}})").status, 200U);
  for (const char* body : {"", " \r\n"}) {
    const Reply again = ask(broker, "PUT /v1/topics/t", kJson, body);
    EXPECT_EQ(again.status, 200U) << again.body;
    EXPECT_THAT(again.body, HasSubstr(R"("settings":{"retention":{"age":"off")"));
  }
  EXPECT_THAT(ask(broker, "PUT /v1/topics/t", kJson, R"({"retention":{"age":""}})").body, HasSubstr("not ''"));
  EXPECT_THAT(ask(broker, "GET /v1/topics/t").body, HasSubstr(R"("settings":{"retention":{"age":"off")"));
}

TEST(HttpTopics, WithoutDedupStoreAgainAndTakeNoClaims) {
  const TestBroker broker;
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", kJson, R"({"dedup":"off"})").status, 201U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t?id=i", "", "1").status, 201U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t?id=i", "", "1").status, 201U);
  EXPECT_EQ(ask(broker, "PUT /v1/ids/t?id=k").status, 409U);
}

TEST(HttpTopics, ThatRememberForeverSaySoAndKnowIdsWhoseEventsAreGone) {
  const TestBroker broker;
  const Reply created = ask(broker, "PUT /v1/topics/t", kJson, R"({"dedup":"forever","retention":{"count":1}})");
  EXPECT_EQ(created.status, 201U) << created.body;
  EXPECT_THAT(created.body,
              HasSubstr(R"("settings":{"retention":{"age":null,"bytes":null,"count":1},"dedup":"forever"})"));
  const Reply shown = ask(broker, "GET /v1/topics/t");
  EXPECT_THAT(shown.body, HasSubstr(R"("count":1},"dedup":"forever"},"kafka_name")")) << "in force too";
  const Reply first = ask(broker, "POST /v1/events/t?id=i", "", "1");
  EXPECT_EQ(first.status, 201U);
  EXPECT_EQ(ask(broker, "PUT /v1/ids/t?id=k").status, 201U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t?id=j", "", "2").status, 201U);
  ASSERT_TRUE(loses_events_before(broker, "t", "1"));
  const Reply again = ask(broker, "POST /v1/events/t?id=i", "", "1");
  EXPECT_EQ(again.status, 200U);
  EXPECT_THAT(again.body, HasSubstr(R"("offset":0,"position":1)"));
  const Reply other = ask(broker, "POST /v1/events/t?id=i", "", "other");
  EXPECT_EQ(other.status, 422U);
  EXPECT_THAT(other.body, HasSubstr(R"("offset":0)"));
  EXPECT_THAT(ask(broker, "GET /v1/ids/t?id=i").body, HasSubstr(R"("state":"published")"));
  EXPECT_THAT(ask(broker, "GET /v1/ids/t?id=k").body, HasSubstr(R"("state":"claimed")"));
  EXPECT_EQ(ask(broker, "PUT /v1/ids/t?id=i").status, 200U) << "published before";
  EXPECT_THAT(ask(broker, "GET /metrics").body, HasSubstr("weir_forever_ids 3\n"));
  EXPECT_EQ(ask(broker, "PATCH /v1/topics/t", kJson, R"({"dedup":"retained"})").status, 200U);
  EXPECT_EQ(ask(broker, "GET /v1/ids/t?id=i").status, 200U) << "for five minutes";
  EXPECT_EQ(ask(broker, "PATCH /v1/topics/t", kJson, R"({"dedup":"off"})").status, 200U);
  EXPECT_EQ(ask(broker, "GET /v1/ids/t?id=i").status, 404U);
  EXPECT_EQ(ask(broker, "PATCH /v1/topics/t", kJson, R"({"dedup":"forever"})").status, 200U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t?id=i", "", "1").status, 201U);
}

TEST(HttpTopics, WhatHasNoPlaceIsRefusedByName) {
  const TestBroker broker;
  const auto refused = [&broker](std::string_view body) {
    const Reply reply = ask(broker, "PUT /v1/topics/t", kJson, body);
    EXPECT_EQ(reply.status, 400U) << body << reply.body;
    return reply.body;
  };
  EXPECT_THAT(refused(R"({"retain":{}})"), HasSubstr("'retain'"));
  EXPECT_THAT(refused(R"({"retention":{"days":7}})"), HasSubstr("'retention.days'"));
  EXPECT_THAT(refused(R"({"retention":{"age":7}})"), HasSubstr("retention.age"));
  EXPECT_THAT(refused(R"({"retention":{"age":"7 x"}})"), HasSubstr("retention.age"));
  EXPECT_THAT(refused(R"({"retention":{"age":true}})"), HasSubstr("retention.age"));
  EXPECT_THAT(refused(R"({"retention":{"bytes":1}})"), HasSubstr("retention.bytes"));
  EXPECT_THAT(refused(R"({"retention":{"count":0}})"), HasSubstr("retention.count"));
  EXPECT_THAT(refused(R"({"retention":{"count":-1}})"), HasSubstr("retention.count"));
  EXPECT_THAT(refused(R"({"retention":"7d"})"), HasSubstr("retention must be"));
  EXPECT_THAT(refused(R"({"retention":{"age":"forever"}})"), HasSubstr("retention.age"));
  EXPECT_THAT(refused(R"({"dedup":"5"})"), HasSubstr("must be retained, off, forever, or an age"));
  EXPECT_THAT(refused(R"({"dedup":"5s","dedup":"6s"})"), HasSubstr("JSON"));
  EXPECT_THAT(refused("[]"), HasSubstr("JSON object"));
  EXPECT_EQ(ask(broker, "PUT /v1/topics/$sys/a", kJson, "{}").status, 400U);
  EXPECT_EQ(ask(broker, "PUT /v1/topics/a?x=1", kJson, "{}").status, 400U);
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", kJson, R"({"a":1})").status, 400U);
  EXPECT_EQ(ask(broker, "POST /v1/topics/t", kJson, "{}").status, 405U);
  EXPECT_EQ(ask(broker, "GET /v1/topics").body, "{\"topics\":[]}\n") << "nothing came of it";
}

TEST(TopicSettings, ShownSettingsAreSettingsThatArePut) {
  const auto body = R"({"retention":{"age":"90m","bytes":"off","count":null},"dedup":"off"})";
  const auto settings = parse_settings(body, {});
  ASSERT_TRUE(settings);
  EXPECT_EQ(settings_json(settings->settings, {}), body);
  EXPECT_EQ(parse_settings(settings_json(settings->settings, {}), {}).value(), *settings);
  const auto forever = parse_settings(R"({"dedup":"forever"})", {});
  ASSERT_TRUE(forever);
  EXPECT_EQ(forever->settings.dedup_ms.kind, wire::Setting::Kind::forever);
  EXPECT_EQ(parse_settings(settings_json(forever->settings, {}), {}).value(), *forever);
  const wire::SenderSettings senders{.lines = wire::LineForm::data, .id_from = {"json:/a", "json:/b"}, .keep = {"x-a"}};
  const std::string json = settings_json({}, senders);
  EXPECT_THAT(json, HasSubstr(R"("lines":"data","id_from":["json:/a","json:/b"],"keep":["x-a"])"));
  const auto again = parse_settings(json, {});
  ASSERT_TRUE(again);
  EXPECT_EQ(again->senders.lines, senders.lines);
  EXPECT_EQ(again->senders.id_from, senders.id_from);
  EXPECT_EQ(again->senders.keep, senders.keep);
}

/// A value of the row's type as JSON, which is not the default.
std::string sample_of(const values::TopicSetting& row) {
  using enum values::TopicSetting::Type;
  if (row.type == age || row.type == window) { return R"("2h")"; }
  if (row.type == size || row.type == count || row.type == partitions) { return "100"; }
  if (row.type == boolean) { return "true"; }
  if (row.type == places) { return R"(["json:/id"])"; }
  if (row.type == headers) { return R"(["x-a"])"; }
  if (row.type == quota) { return R"({"topics":3})"; }
  if (row.type == configs) { return R"({"min.compaction.lag.ms":"60000"})"; }
  return row.on == "200" ? "200" : '"' + std::string(row.on) + '"';
}

TEST(HttpTopics, EachSettingIsShownInheritedAndResetAsItsRowSays) {
  using Row = values::TopicSetting;
  const TestBroker broker;
  for (const Row& row : values::kTopicSettings) {
    SCOPED_TRACE(row.name);
    const std::string name(row.name.substr(row.name.find('.') + 1));
    const std::string shown = '"' + name + "\":" + sample_of(row);
    const std::string body = row.name.contains('.') ? R"({"retention":{)" + shown + "}}" : '{' + shown + '}';
    const std::string own = "/v1/topics/own/" + name + (row.scope == Row::pattern ? "/*" : "");
    ASSERT_EQ(ask(broker, "PUT " + own, kJson, body).status, 201U);
    const Reply of_pattern = ask(broker, "PUT /v1/topics/" + name + "/*", kJson, body);
    EXPECT_EQ(of_pattern.status, row.scope == Row::topic ? 400U : 201U);
    EXPECT_EQ(ask(broker, "PUT /v1/topics/" + name + "/a").body.contains(shown), row.scope == Row::inherited);
    // This broker's port does not follow Kafka's configs, and they join a change only after it is parsed.
    if (row.type == Row::configs) { continue; }
    EXPECT_THAT(ask(broker, "PATCH " + own, kJson, "{}").body, HasSubstr(shown));
    EXPECT_EQ(ask(broker, "PUT " + own, kJson, "{}").body.contains(shown), row.on_put == Row::stays);
    EXPECT_EQ(parse_settings(body, wire::kKept)->level(), wire::Level{row.level});
  }
}

TEST(TopicSettings, WhatSendersNeedIsCheckedLikeInAUrl) {
  const auto refusal = [](const std::string& body) {
    const auto parsed = parse_settings(body, {});
    return parsed ? std::string("taken") : parsed.error().detail;
  };
  EXPECT_THAT(refusal(R"({"lines":"yes"})"), HasSubstr("not 'yes'"));
  EXPECT_THAT(refusal(R"({"id_from":"json:id"})"), HasSubstr("'json:id'"));
  EXPECT_THAT(refusal(R"({"id_from":7})"), HasSubstr("id_from must be a string"));
  EXPECT_THAT(refusal(R"({"keep":["x-a",7]})"), HasSubstr("keep must be a string"));
  EXPECT_THAT(refusal(R"({"keep":"x-a, Authorization"})"), HasSubstr("holds a secret"));
  EXPECT_THAT(refusal(R"({"keep":")" + std::string(wire::kSenderBytesMax + 1, 'h') + R"("})"), HasSubstr("at most"));
  EXPECT_EQ(parse_settings(R"({"keep":"X-A, x-b"})", {})->senders.keep, (std::vector<std::string>{"x-a", "x-b"}));
  EXPECT_EQ(refusal(R"({"lines":null,"id_from":null,"keep":[]})"), "taken");
}

TEST(HttpTopics, SendersNeedNoParametersIfTheTopicHasThem) {
  const TestBroker broker;
  EXPECT_EQ(ask(broker, "PUT /v1/topics/hooks", kJson, R"({"id_from":"header:X-Id","keep":"x-event"})").status, 201U);
  const Reply stored = ask(broker, "POST /v1/events/hooks", "X-Id: 7\r\nX-Event: push\r\n", "{}");
  EXPECT_EQ(stored.status, 201U);
  EXPECT_THAT(stored.body, HasSubstr(R"("id":"7")"));
  EXPECT_EQ(ask(broker, "POST /v1/events/hooks", "X-Id: 7\r\n", "{}").status, 200U) << "a repeat";
  EXPECT_EQ(ask(broker, "POST /v1/events/hooks", "", "{}").status, 400U) << "it has no id";
  EXPECT_THAT(ask(broker, "GET /v1/events/hooks").body, HasSubstr(R"("headers":{"x-event":"push"})"));
  EXPECT_THAT(ask(broker, "GET /v1/topics/hooks").body, HasSubstr(R"("id_from":["header:X-Id"],"keep":["x-event"])"));
  EXPECT_THAT(ask(broker, "PATCH /v1/topics/hooks", kJson, R"({"id_from":null,"lines":"data"})").body,
              HasSubstr(R"("lines":"data","keep":["x-event"])"));
  EXPECT_THAT(ask(broker, "POST /v1/events/hooks", kJson, "[1,2]").body, HasSubstr(R"("stored":2)"));
  EXPECT_THAT(ask(broker, "PUT /v1/topics/hooks", kJson, "{\"dedup\":null}").body, Not(HasSubstr("keep")));
  EXPECT_THAT(ask(broker, "POST /v1/events/hooks", kJson, "[1,2]").body, Not(HasSubstr("stored"))) << "one event again";
}

}  // namespace
}  // namespace weir::broker::http
