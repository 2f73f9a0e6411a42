// `weir event rm`, against a broker of a few lines. client_behaviour.toml has the library's rules.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <memory>

#include "clients/cpp/topics.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::client {
namespace {

/// The last response is repeated.
test::FakeBroker::OnRequest responses_in_turn(std::vector<test::FakeAnswer> responses) {
  return [responses = std::move(responses), count = std::make_shared<std::atomic<std::size_t>>(0)](
             const test::FakeRequest&) { return responses[std::min((*count)++, responses.size() - 1)]; };
}

/// Without the `timeout` that a request gets close to its deadline.
std::vector<std::string> request_lines(const test::FakeBroker& broker) {
  std::vector<std::string> lines;
  for (const test::FakeRequest& request : broker.requests()) {
    lines.push_back(request.method + " " + request.target.substr(0, request.target.find("&timeout=")));
  }
  return lines;
}

TEST(CliEventRm, PrintsTheCountAndSendsADryRunAsOne) {
  const test::FakeBroker broker(responses_in_turn({{.body = R"({"topic":"t","removed":1})"}}));
  const auto rm = [&broker](std::vector<std::string> words) {
    words.insert(words.begin(), {"rm", "t"});
    return test::run_cli_at(broker.endpoint(), "event", std::move(words));
  };
  EXPECT_EQ(rm({"0", "--partition", "2"}).out, "t: removed 1 event\n");
  EXPECT_EQ(rm({"--key", "k", "--dry-run"}).out, "t: would remove 1 event\n");
  EXPECT_EQ(rm({"010", "--dry-run", "-o", "json"}).out,
            "{\"topic\":\"t\",\"removed\":1,\"copies\":0,\"dry_run\":true}\n");
  EXPECT_EQ(rm({"3:4"}).code, 0);
  const std::vector<std::vector<std::string>> misused = {{},
                                                         {"1", "--key", "k"},
                                                         {"--key", ""},
                                                         {"--key", "k", "--partition", "1"},
                                                         {""},
                                                         {"-1"},
                                                         {"1", "2"},
                                                         {"1:0", "--partition", "2"},
                                                         {"1", "--source", "s"},
                                                         {"--key-base64", "?"}};
  for (const auto& words : misused) { EXPECT_EQ(rm(words).code, 2) << ::testing::PrintToString(words); }
  EXPECT_THAT(request_lines(broker), ::testing::ElementsAre("DELETE /v1/events/t?offset=0&partition=2",
                                                            "DELETE /v1/events/t?key=k&dry_run=true&keep_current=true",
                                                            "DELETE /v1/events/t?offset=10&dry_run=true",
                                                            "DELETE /v1/events/t?offset=4&partition=3"));
}

TEST(CliEventRm, RemovesAllButCurrentValuesAndSaysWhatFreesThose) {
  const test::FakeBroker broker(responses_in_turn(
      {{.body =
            R"({"removed":2,"copies":1,"current":[{"topic":"a/1","key":"k 1"},{"topic":"a/2","key_base64":"AMg="}]})"}}));
  const test::Ran ran = test::run_cli_at(broker.endpoint(), "event", {"rm", "a/*", "--source", "s"});
  EXPECT_EQ(ran.code, 1);
  EXPECT_EQ(ran.out, "a/*: removed 2 events and 1 copy\n");
  EXPECT_THAT(ran.err, ::testing::HasSubstr("  weir key rm a/1 'k 1'\n  weir key rm a/2 --base64 'AMg='\n"));
  EXPECT_THAT(request_lines(broker).back(), ::testing::EndsWith("?source=s&keep_current=true"));
}

TEST(CliEventRm, WarnsOnlyOfInvisibleCharactersIfItFindsNothing) {
  const test::FakeBroker broker(responses_in_turn({{.body = R"({"topic":"t","removed":0})"}}));
  const auto warning_for = [&broker](const std::string& key) {
    return test::run_cli_at(broker.endpoint(), "event", {"rm", "t", "--key", key}).err;
  };
  EXPECT_EQ(warning_for("Zoë Ann"), "");
  EXPECT_THAT(warning_for("ann\r"), ::testing::HasSubstr(R"("ann\r")"));
  EXPECT_THAT(warning_for("\xEF\xBB\xBF"
                          "ann"),
              ::testing::HasSubstr("{feff}ann"));
}

TEST(CliEventRm, AnErrorAfterSomeEventsSaysHowManyAreGone) {
  const test::FakeBroker broker(responses_in_turn(
      {{.body = R"({"topic":"t","removed":1000,"next":"e1.7"})"},
       {.status = 429, .body = R"({"type":"urn:weir:problem:quota","title":"Quota","status":429,"detail":"purge"})"}}));
  const test::Ran ran = test::run_cli_at(broker.endpoint(), "event", {"rm", "t", "--key", "k"});
  EXPECT_EQ(ran.code, 1);
  EXPECT_EQ(ran.out, "");
  EXPECT_EQ(ran.err, "weir: Quota: purge; events removed before that: 1000\n");
}

TEST(RemoveTopics, FinishesAfterALostResponseAndGivesNoCount) {
  const test::FakeBroker broker(responses_in_turn({{.then = test::FakeAnswer::Then::say_nothing_and_close},
                                                   {.body = R"({"removed":0,"next":"a/1"})"},
                                                   {.body = R"({"removed":1})"}}));
  Client remover({.servers = {broker.endpoint()}});
  const auto removed = remove_topics(remover, "a/*");
  ASSERT_FALSE(removed);
  EXPECT_EQ(removed.error().code, errc::outcome_unknown);
  EXPECT_EQ(broker.requests().size(), 3U);
}

}  // namespace
}  // namespace weir::client
