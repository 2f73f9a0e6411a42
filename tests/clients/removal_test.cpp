// `weir event rm`, against a broker of a few lines. client_behaviour.toml has the library's rules.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <memory>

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
  EXPECT_EQ(rm({"010", "--dry-run", "-o", "json"}).out, "{\"topic\":\"t\",\"removed\":1,\"dry_run\":true}\n");
  const std::vector<std::vector<std::string>> misused = {
      {}, {"1", "--key", "k"}, {"--key", ""}, {"--key", "k", "--partition", "1"}, {""}, {"-1"}, {"1", "2"}};
  for (const auto& words : misused) { EXPECT_EQ(rm(words).code, 2) << ::testing::PrintToString(words); }
  EXPECT_THAT(request_lines(broker), ::testing::ElementsAre("DELETE /v1/events/t?offset=0&partition=2",
                                                            "DELETE /v1/events/t?key=k&dry_run=true",
                                                            "DELETE /v1/events/t?offset=10&dry_run=true"));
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

}  // namespace
}  // namespace weir::client
