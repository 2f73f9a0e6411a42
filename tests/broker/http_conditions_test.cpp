// Conditions and dry runs: each route that changes something honours or refuses them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <utility>

#include "broker/http/router.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class HttpConditions : public testing::Test {
 protected:
  /// Empty if the route changes nothing. Whatever its path names is called `t`, except a pack.
  static std::string change_by(const Route& route) {
    constexpr std::array<std::pair<Method, const char*>, 4> kChanging = {
        {{Method::post, "POST "}, {Method::put, "PUT "}, {Method::patch, "PATCH "}, {Method::delete_, "DELETE "}}};
    const std::string name = route.path.contains("{pack}") ? "1" : "t";
    for (const auto& [method, text] : kChanging) {
      if (method != route.method) { continue; }
      return text + std::string(route.prefix()) + (route.takes_name() ? name : "") + std::string(route.suffix());
    }
    return "";
  }
  static std::string batch_for(const std::string& topic) {
    return R"({"publish":[{"topic":")" + topic + R"(","data":1}]})";
  }
  void add_event() { ASSERT_EQ(ask(broker, "POST /v1/events/t", "", "1").status, 201U); }
  std::string if_current() {
    return "If-Match: " + std::string(ask(broker, "HEAD /v1/events/t").header("etag")) + "\r\n";
  }
  std::string if_stale() {
    add_event();
    std::string header = if_current();
    add_event();
    return header;
  }
  std::string shown() { return ask(broker, "GET /v1/topics/t").body; }
  std::string dry_run(const std::string& line, const std::string& body = "") {
    const Reply reply = ask(broker, line + "?dry_run=true", "", body);
    EXPECT_EQ(reply.status, 200U) << reply.body;
    return reply.body;
  }

  TestBroker broker;
};

TEST_F(HttpConditions, NoRouteChangesAnythingIfAConditionDoesNotHold) {
  const std::array<std::pair<Conditions, std::string>, 5> conditions = {
      {{kIfMatch, if_stale()},
       {kIfNoneMatch, "If-None-Match: *\r\n"},
       {kExpect, "Weir-Expect: 1\r\n"},
       {0, "If-Unmodified-Since: Sat, 29 Oct 1994 19:43:31 GMT\r\n"},
       {0, "Weir-Deliver-At: 2030-01-01\r\n"}}};
  ASSERT_EQ(ask(broker, "PUT /v1/groups/t", "", R"({"pattern":"t"})").status, 201U);
  const std::string before = shown();
  for (const Route& route : all_routes()) {
    const std::string line = change_by(route) + (route.name == "key_delete" ? "?key=k" : "");
    if (line.empty()) { continue; }
    const std::string body = route.name == "batch"       ? batch_for("t")
                             : route.name == "group_put" ? R"({"pattern":"other"})"
                             : route.is(kReadsBody)      ? R"({"dedup":"1h"})"
                                                         : "";
    for (const auto& [condition, header] : conditions) {
      const Reply reply = ask(broker, line, header, body);
      const unsigned failed = condition == kIfNoneMatch && route.method == Method::put ? 409 : 412;
      EXPECT_EQ(reply.status, route.honours(condition) ? failed : 400U) << line << ' ' << header << reply.body;
      EXPECT_EQ(reply.body.contains("does not honour"), !route.honours(condition)) << line << ' ' << header;
    }
  }
  EXPECT_EQ(shown(), before);
}

TEST_F(HttpConditions, TheTableSaysWhatEachRouteTakes) {
  add_event();  // a key is deleted only in a topic that exists
  for (const Route& route : all_routes()) {
    const std::string line = change_by(route);
    if (line.empty()) { continue; }
    SCOPED_TRACE(line);
    const std::string selection = route.name == "events_remove"   ? "offset=0&"
                                  : route.name == "topics_remove" ? "match=*&"
                                                                  : "";
    const auto knows = [&](const std::string& parameter) {
      const Reply reply = ask(broker, std::string(line).append("?").append(selection).append(parameter).append("=x"));
      EXPECT_EQ(reply.status, 400U) << parameter;
      return reply.body.contains(parameter + " must be");
    };
    EXPECT_EQ(knows("expect"), route.honours(kExpect));
    EXPECT_EQ(knows("dry_run"), route.honours(kDryRun));
    const bool has_members =
        std::ranges::any_of(route.operation->inputs, [](const InputRow& row) { return row.stands(kInBody); });
    EXPECT_EQ(has_members || route.operation->description.contains("\"requestBody\""), route.is(kReadsBody));
    // No route knows this parameter, so nothing is changed.
    const auto honours = [&](const char* header) {
      return !ask(broker, line + "?x=1", header).body.contains("does not honour");
    };
    EXPECT_EQ(honours("Weir-Delay: 1h\r\n"), route.honours(kDelay));
    EXPECT_EQ(honours("If-Match: *\r\n"), route.honours(kIfExists));
  }
}

TEST_F(HttpConditions, ACurrentTagAndTheStarLetAChangePass) {
  EXPECT_EQ(ask(broker, "PUT /v1/topics/t", "If-Match: *\r\n").status, 412U) << "it does not exist";
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", "If-Match: *\r\n").status, 404U);
  for (const bool has_tag : {true, false}) {
    add_event();
    const auto header = [&] { return has_tag ? if_current() : std::string("If-Match: *\r\n"); };
    EXPECT_EQ(ask(broker, "POST /v1/batch", header(), batch_for("t")).status, 201U);
    EXPECT_EQ(ask(broker, "POST /v1/batch?atomic=false", header(), batch_for("t")).status, 400U);
    EXPECT_EQ(ask(broker, "PUT /v1/topics/t", header(), R"({"dedup":"1h"})").status, 200U);
    EXPECT_EQ(ask(broker, "PATCH /v1/topics/t", header(), R"({"dedup":"2h"})").status, 200U);
    EXPECT_EQ(ask(broker, "DELETE /v1/topics/t?dry_run=true", header()).status, 200U);
    EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", header()).status, 200U);
  }
}

TEST_F(HttpConditions, ATagThatCannotCoverTheRequestIsRefused) {
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/t?dry_run=true", if_stale()).status, 412U);
  const std::string current = if_current();
  const std::string two_topics = R"({"publish":[{"topic":"t","data":1},{"topic":"u","data":1}]})";
  EXPECT_THAT(ask(broker, "POST /v1/batch", current, two_topics).body, HasSubstr("for a batch of one topic"));
  EXPECT_THAT(ask(broker, "DELETE /v1/topics/*", current).body, HasSubstr("have no tag"));
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", "If-Match: \"eaaaaaaaa-2\"\r\n").status, 412U) << "of another epoch";
  ASSERT_EQ(ask(broker, "PATCH /v1/topics/t", "", R"({"partitions":2})").status, 200U);
  EXPECT_EQ(ask(broker, "DELETE /v1/topics/t", current).status, 409U);
}

TEST_F(HttpConditions, HeadersExpectAndDelayLikeTheirParameters) {
  EXPECT_EQ(ask(broker, "POST /v1/events/t", "Weir-Expect: 0\r\nWeir-Key: k\r\nWeir-Ttl: 1h\r\n", "1").status, 201U);
  EXPECT_THAT(ask(broker, "GET /v1/events/t").body, HasSubstr(R"("ttl":"1h")"));
  EXPECT_EQ(ask(broker, "POST /v1/events/t", "Weir-Expect: x\r\n", "1").status, 400U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t", "Weir-Delay: soon\r\n", "1").status, 400U);
  EXPECT_EQ(ask(broker, "POST /v1/events/t?expect=1", "Weir-Expect: 0\r\n", "1").status, 201U)
      << "the parameter counts";
  EXPECT_EQ(ask(broker, "POST /v1/batch", "Weir-Delay: 1h\r\n", batch_for("t")).status, 202U);
  // A delayed event is checked when it is scheduled, and takes no offset until it is delivered.
  for (const auto& [next, status] : {std::pair("2", 202U), {"2", 202U}, {"3", 412U}}) {
    EXPECT_EQ(
        ask(broker, "POST /v1/events/t", "Weir-Delay: 1h\r\nWeir-Expect: " + std::string(next) + "\r\n", "1").status,
        status);
  }
  EXPECT_THAT(shown(), AllOf(HasSubstr(R"("next_offset":2)"), HasSubstr(R"("delayed":3)")));
}

TEST_F(HttpConditions, ADryRunNamesTheEffectsThatItDoesNotCount) {
  const auto names = [](const std::string& effect) { return HasSubstr(R"("effect":")" + effect + '"'); };
  ASSERT_EQ(ask(broker, "PUT /v1/topics/a/t", "", R"({"dedup":"1h"})").status, 201U);
  for (const std::string line : {"PATCH /v1/topics/a/t", "PUT /v1/topics/a/*"}) {
    EXPECT_THAT(dry_run(line, R"({"compact":true})"), AllOf(names("compaction"), Not(names("shorter-dedup"))));
    EXPECT_THAT(dry_run(line, R"({"expire":"1s"})"), AllOf(names("expiry"), names("expiry-ends-dedup")));
    EXPECT_THAT(dry_run(line, R"({"expire":"2h"})"), AllOf(names("expiry"), Not(names("expiry-ends-dedup"))));
    EXPECT_THAT(dry_run(line, R"({"dedup":"2h","retention":{"count":5}})"), Not(HasSubstr("not_counted")));
  }
  EXPECT_THAT(dry_run("PATCH /v1/topics/a/t", R"({"dedup":"1m"})"), names("shorter-dedup"));
  EXPECT_THAT(dry_run("DELETE /v1/topics/a/t"), names("removal"));
  for (const std::string name : {"new", "new/*"}) {
    EXPECT_THAT(dry_run("PUT /v1/topics/" + name, R"({"dedup":"1h","expire":"1s"})"), names("expiry-ends-dedup"));
  }
}

}  // namespace
}  // namespace weir::broker::http
