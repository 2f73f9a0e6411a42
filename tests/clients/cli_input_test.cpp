// What the command line takes from flags, the environment and files as people have them, against a broker of a few
// lines.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "clients/cli/cli.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::cli {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using test::InputFile;
using test::run_cli;
using test::run_cli_at;
using test::Variable;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;

FakeAnswer store(const FakeRequest& request) {
  if (request.content_type != "application/x-ndjson") {
    return {.status = 201, .body = R"({"topic":"t","offset":0,"position":1,"id":null,"duplicate":false})"};
  }
  std::string results;
  for (const char c : request.body) {
    if (c == '\n') {
      results += std::string(results.empty() ? "" : ",") + R"({"offset":1,"position":1,"duplicate":false})";
    }
  }
  return {.status = 201, .body = R"({"topic":"t","results":[)" + results + R"(],"cursor":"e7.1"})"};
}

TEST(CliServer, AFlagGoesBeforeTheEnvironmentForEveryVerb) {
  const FakeBroker meant([](const FakeRequest&) { return FakeAnswer{.status = 404}; });
  const FakeBroker other([](const FakeRequest&) { return FakeAnswer{.status = 404}; });
  const Variable variable("WEIR_SERVER", other.endpoint().text());
  const std::vector<std::vector<std::string>> verbs{
      {"pub", "t", "x"},           {"get", "t", "0"},      {"id", "t", "x"},           {"topic", "ls"},
      {"topic", "rm", "t"},        {"topic", "info", "t"}, {"topic", "create", "t"},   {"group", "ls"},
      {"group", "rm", "g"},        {"cluster", "verify"},  {"cluster", "remove", "n"}, {"raft", "log"},
      {"sub", "t", "--group", "g"}};
  for (std::size_t i = 0; i < verbs.size(); ++i) {
    std::vector<std::string> words = verbs[i];
    words.insert(words.end(), {"--server", meant.endpoint().text()});
    EXPECT_EQ(run_cli(words).code, 1) << words[0] << ' ' << words[1];
    EXPECT_THAT(meant.requests(), SizeIs(i + 1)) << words[0] << ' ' << words[1];
  }
  EXPECT_THAT(other.requests(), IsEmpty());
  EXPECT_EQ(run_cli({"topic", "ls"}).code, 1);
  EXPECT_THAT(other.requests(), SizeIs(1)) << "without the flag the environment counts";
  EXPECT_EQ(run_cli({"topic", "ls", "--server", ""}).code, 1);
  EXPECT_THAT(other.requests(), SizeIs(2)) << "an empty flag is none";
}

TEST(CliServer, ABadOneIsNamedWithItsPlace) {
  const Variable variable("WEIR_SERVER", "localhost");
  const auto ran = run_cli({"topic", "ls"});
  EXPECT_EQ(ran.code, 2);
  EXPECT_THAT(ran.err, StartsWith("weir: environment WEIR_SERVER: 'localhost' is not HOST:PORT"));
  EXPECT_THAT(run_cli({"topic", "ls", "--server", "::1"}).err, StartsWith("weir: flag --server: '::1' is not"));
}

TEST(CliServer, ListsAsPeopleWriteThem) {
  const FakeBroker broker(store);
  const std::string server = broker.endpoint().text();
  for (const std::string& text : {" " + server, test::nobody().text() + ", " + server, server + "\r\n", server + ";"}) {
    EXPECT_EQ(run_cli({"pub", "t", "x", "--server", text}).code, 0) << text;
  }
}

TEST(CliOptions, TimesAndFormatsAsPeopleWriteThem) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.body = R"({"topics":[]})"}; });
  for (const char* timeout : {"5", "5s", "1.5", "500ms", "1m", "1 min"}) {
    const auto ran = run_cli_at(broker.endpoint(), "topic", {"ls", "--timeout", timeout, "-o", "JSON"});
    EXPECT_EQ(ran.code, 0) << timeout << ran.err;
    EXPECT_EQ(ran.out, "{\"topics\":[]}\n");
  }
  for (const char* timeout : {"0", "soon", "2d", "5x"}) {
    EXPECT_EQ(run_cli_at(broker.endpoint(), "topic", {"ls", "--timeout", timeout}).code, 2) << timeout;
  }
}

/// The command line with a file as its standard input.
test::Ran run_with_input(const std::string& file, std::vector<std::string> words) {
  const int kept = ::dup(STDIN_FILENO);
  std::FILE* opened = std::fopen(file.c_str(), "rb");
  ::dup2(::fileno(opened), STDIN_FILENO);
  const auto ran = run_cli(std::move(words));
  ::dup2(kept, STDIN_FILENO);
  ::close(kept);
  static_cast<void>(std::fclose(opened));
  return ran;
}

TEST(CliPub, ADashIsStandardInput) {
  const FakeBroker broker(store);
  const InputFile input("from stdin");
  for (const std::vector<std::string>& words : {std::vector<std::string>{"pub", "t", "-"}, {"pub", "t"}}) {
    auto with_server = words;
    with_server.insert(with_server.end(), {"--server", broker.endpoint().text()});
    EXPECT_EQ(run_with_input(input.name(), with_server).code, 0);
    EXPECT_EQ(broker.requests().back().body, "from stdin");
  }
  EXPECT_EQ(run_cli({"pub", "t", "-", "--from-file", input.name()}).code, 2);
}

TEST(CliOptions, AVariableThatIsNotSetIsNoValue) {
  const std::vector<std::vector<std::string>> commands{{"pub", "t", "x", "--id", ""},
                                                       {"sub", "t", "--from", ""},
                                                       {"sub", "t", "--group", ""},
                                                       {"topic", "create", "t", "--retention-age", ""},
                                                       {"topic", "set", "t", "--dedup", ""}};
  for (const auto& command : commands) {
    const auto ran = run_cli(command);
    EXPECT_EQ(ran.code, 2) << command[0];
    EXPECT_THAT(ran.err, HasSubstr("the value is empty")) << command[0];
  }
}

TEST(CliOptions, NumbersAreDecimalAndNotBelowZero) {
  const FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{.body = "{\"topic\":\"t\",\"offset\":10,\"id\":null,\"data\":1}\n",
                      .headers = {{"Weir-Next", "11"}}};
  });
  EXPECT_EQ(run_cli_at(broker.endpoint(), "get", {"t", "010"}).out, "t 10 - 1\n");
  EXPECT_EQ(broker.requests()[0].target, "/v1/events/t?limit=1&from=10&consistency=linear");
  for (const char* offset : {"-1", "0x1", "1,000", "first"}) {
    const auto ran = run_cli_at(broker.endpoint(), "get", {"t", offset});
    EXPECT_EQ(ran.code, 2) << offset;
    EXPECT_THAT(ran.err, HasSubstr("not '" + std::string(offset) + "'"));
  }
  EXPECT_EQ(run_cli({"sub", "t", "--count", "-1"}).code, 2);
}

TEST(CliPub, AStoredHeaderMayHaveItsNameInHttp) {
  const FakeBroker broker(store);
  const InputFile input("x\n");
  for (const std::string name : {"tenant", "Weir-H-tenant", "weir-h-tenant"}) {
    const auto ran =
        run_cli_at(broker.endpoint(), "pub", {"t", "--lines", "--from-file", input.name(), "-H", name + ": blue"});
    EXPECT_EQ(ran.code, 0) << ran.err;
    EXPECT_THAT(broker.requests().back().body, HasSubstr(R"("headers":{"tenant":"blue"})")) << name;
  }
}

TEST(CliPub, JsonThatLostItsQuotesInAShellIsNoticed) {
  const FakeBroker broker(store);
  for (const char* payload : {"{a:1}", "{'a':1}", R"({"a":1,})"}) {
    const auto ran = run_cli_at(broker.endpoint(), "pub", {"t", payload});
    EXPECT_EQ(ran.code, 0);
    EXPECT_THAT(ran.err, HasSubstr("looks like JSON")) << payload;
  }
  for (const char* payload : {R"({"a":1})", "{}", "a {b}", "[x]"}) {
    EXPECT_EQ(run_cli_at(broker.endpoint(), "pub", {"t", payload}).err, "") << payload;
  }
  EXPECT_EQ(run_cli_at(broker.endpoint(), "pub", {"t", "{a:1}", "--content-type", "text/plain"}).err, "");
}

TEST(CliPub, AnIdGivenAsAHeaderIsNotLost) {
  const FakeBroker broker(store);
  const auto publish = [&broker](const std::string& header) {
    return run_cli_at(broker.endpoint(), "pub", {"t", "x", "-H", header});
  };
  for (const std::string header : {"Idempotency-Key: 7", "weir-id: 7"}) {
    EXPECT_EQ(publish(header).code, 2) << header;
    EXPECT_THAT(publish(header).err, HasSubstr("--id")) << header;
  }
  EXPECT_THAT(publish("Weir-Key: anna").err, HasSubstr("--key"));
  EXPECT_THAT(broker.requests(), IsEmpty());
  EXPECT_EQ(publish("Weir-H-Idempotency-Key: 7").code, 0) << "it is stored if that is what is meant";
}

TEST(CliPub, AFileNamedJsonIsJson) {
  const FakeBroker broker(store);
  const auto publish = [&broker](const InputFile& input, std::vector<std::string> more = {}) {
    more.insert(more.end(), {"t", "--from-file", input.name()});
    const auto ran = run_cli_at(broker.endpoint(), "pub", std::move(more));
    EXPECT_EQ(ran.code, 0) << ran.err;
    return broker.requests().back().content_type + " " + ran.err;
  };
  EXPECT_EQ(publish(InputFile("{", ".JSON")), "application/json ") << "so the broker refuses it";
  EXPECT_EQ(publish(InputFile("{", ".json"), {"--content-type", "text/plain"}), "text/plain ");
  EXPECT_EQ(publish(InputFile("{")), " ");
  EXPECT_THAT(publish(InputFile("{}\n{}\n", ".jsonl")), HasSubstr("the whole file is one event"));
}

TEST(CliPub, AFolderIsNoInput) {
  const auto ran = run_cli({"pub", "t", "--from-file", ::testing::TempDir()});
  EXPECT_EQ(ran.code, 2);
  EXPECT_THAT(ran.err, HasSubstr("it is a folder"));
}

TEST(CliPub, AFileOfEventsIsABatch) {
  const FakeBroker broker(store);
  const InputFile input("{\"data\":1}\n{\"data\":2}\n{\"data\":3}\n");
  const auto whole = run_cli_at(broker.endpoint(), "pub",
                                {"t", "--from-file", input.name(), "--content-type", "application/x-ndjson"});
  EXPECT_EQ(whole.code, 0) << whole.err;
  EXPECT_EQ(std::ranges::count(whole.out, '\n'), 3) << whole.out;
  const auto lines =
      run_cli_at(broker.endpoint(), "pub",
                 {"t", "--lines", "--from-file", input.name(), "--content-type", "application/x-ndjson"});
  EXPECT_EQ(lines.code, 0) << lines.err;
  EXPECT_EQ(broker.requests().back().body, "{\"data\":1}\n{\"data\":2}\n{\"data\":3}\n");
  EXPECT_EQ(
      run_cli_at(broker.endpoint(), "pub",
                 {"t", "--lines", "--key", "k", "--from-file", input.name(), "--content-type", "application/jsonl"})
          .code,
      2);
}

TEST(CliPub, WhatReadingPrintsCanBePublishedLineByLine) {
  const FakeBroker broker(store);
  const InputFile input("{\"control\":\"gap\"}\n\n{\"id\":\"a\",\"data\":1}\r\n");
  const auto ran = run_cli_at(broker.endpoint(), "pub",
                              {"t", "--lines", "--from-file", input.name(), "--content-type", "application/x-ndjson"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_EQ(broker.requests().back().body, "{\"id\":\"a\",\"data\":1}\r\n");
}

TEST(CliPub, RowsOfCsvStayWhole) {
  const FakeBroker broker(store);
  const auto publish = [&](const InputFile& input, std::vector<std::string> more) {
    more.insert(more.end(), {"t", "--lines", "--from-file", input.name()});
    return run_cli_at(broker.endpoint(), "pub", std::move(more));
  };
  const std::string rows = "1,\"two\nlines\"\n2,b\n";
  const std::string first_row = R"("data":"1,\"two\nlines\"")";
  EXPECT_EQ(publish(InputFile(rows), {"--content-type", "text/csv"}).err, "");
  EXPECT_THAT(broker.requests().back().body, HasSubstr(first_row));
  EXPECT_EQ(publish(InputFile(rows, ".CSV"), {}).err, "");
  EXPECT_THAT(broker.requests().back().body, HasSubstr(first_row));
  EXPECT_THAT(publish(InputFile(rows), {}).err, HasSubstr("line 1 ends inside quotes"));
  const auto unclosed = publish(InputFile(rows + "3,\"c\n4,d\n", ".csv"), {});
  EXPECT_NE(unclosed.code, 0);
  EXPECT_THAT(unclosed.err, HasSubstr("line 4: a cell begins with a quote that is never closed"));
}

TEST(CliPub, LinesOfWindowsFilesAreNoSilentMisread) {
  const FakeBroker broker(store);
  const auto publish = [&](std::string_view bytes, std::vector<std::string> more) {
    const InputFile input(bytes);
    more.insert(more.end(), {"t", "--lines", "--from-file", input.name()});
    return run_cli_at(broker.endpoint(), "pub", std::move(more));
  };
  EXPECT_EQ(publish("\xef\xbb\xbf"
                    "first\nsecond\n",
                    {})
                .err,
            "");
  EXPECT_THAT(broker.requests().back().body, HasSubstr(R"("data":"first")")) << "the mark is the file's";
  EXPECT_EQ(publish("first\n\xef\xbb\xbfsecond\n", {}).code, 0);
  EXPECT_THAT(broker.requests().back().body, HasSubstr(R"("data":"second")")) << "two files, joined";
  EXPECT_THAT(publish("first\r\n", {}).err, HasSubstr("tr -d '\\r'"));
  EXPECT_THAT(broker.requests().back().body, HasSubstr(R"("data":"first\r")"));
  EXPECT_THAT(publish("first\nsecond\r\nthird\r\n", {}).err, HasSubstr("line 2 ends in CR LF"));
  EXPECT_EQ(publish("1\r\n", {"--content-type", "application/json"}).err, "");
  EXPECT_THAT(publish("1\r\n", {"--content-type", "application/json", "--id-template", "{hash}"}).err,
              HasSubstr("the CR is part of its {hash}"));
  EXPECT_EQ(publish("first\rsecond\r", {}).err, "");
  EXPECT_THAT(broker.requests().back().body, HasSubstr(R"("data":"second")")) << "CR ends lines where no LF does";
  EXPECT_THAT(publish("first\rsecond\n", {}).err, HasSubstr("tr '\\r' '\\n'"));
  EXPECT_THAT(publish("first\r\n", {"--content-type", "application/octet-stream"}).err, Not(HasSubstr("CR")));
  const std::size_t sent = broker.requests().size();
  const auto utf16 = publish(std::string_view("\xff\xfe"
                                              "a\0b\0\n\0",
                                              8),
                             {});
  EXPECT_EQ(utf16.code, 2);
  EXPECT_THAT(utf16.err, HasSubstr("iconv -f UTF-16 -t UTF-8"));
  EXPECT_THAT(broker.requests(), SizeIs(sent)) << "nothing was sent";
  const auto json = publish("{\"a\":1}\r\n\r\n{\"a\":2}\r\n\n", {"--content-type", "application/json"});
  EXPECT_EQ(json.code, 0) << json.err;
  EXPECT_EQ(std::ranges::count(broker.requests().back().body, '\n'), 2) << "blank lines are none";
}

TEST(CliPub, ABadLineHasItsNumberInTheInput) {
  int asked = 0;
  const FakeBroker broker([&asked](const FakeRequest& request) {
    if (++asked == 1) { return store(request); }
    return FakeAnswer{.status = 400,
                      .body = R"({"type":"urn:weir:problem:bad-request","title":"Bad request","status":400,)"
                              R"("detail":"line 500: not JSON at byte 1","line":500})"};
  });
  std::string lines;
  for (int n = 0; n < 1'500; ++n) { lines += "{}\n"; }
  const InputFile input(lines);
  const auto ran =
      run_cli_at(broker.endpoint(), "pub",
                 {"t", "--lines", "-q", "--content-type", "application/json", "--from-file", input.name()});
  EXPECT_EQ(ran.code, 1);
  EXPECT_THAT(ran.err, HasSubstr("line 1500: not JSON at byte 1"));
  EXPECT_THAT(ran.err, Not(HasSubstr("line 500:")));
}

constexpr auto kNoLeader = R"({"type":"urn:weir:problem:no-leader","title":"No leader at the moment","status":503,)"
                           R"("detail":"n1 has not reached n2 for 4.1 s","retry_after_ms":1})";

TEST(CliPub, WithoutALeaderItSaysWhyInsteadOfUnknown) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 503, .body = kNoLeader}; });
  const std::string servers = broker.endpoint().text() + "," + test::nobody().text();
  const auto ran = run_cli({"pub", "t", "x", "--timeout", "300ms", "--server", servers});
  EXPECT_EQ(ran.code, 3) << ran.err;
  EXPECT_THAT(ran.err, HasSubstr("n1 has not reached n2 for 4.1 s; "));
  EXPECT_THAT(ran.err, HasSubstr("Connection refused"));
  EXPECT_THAT(broker.requests().front().target, HasSubstr("timeout=")) << "the broker answers while somebody listens";
}

}  // namespace
}  // namespace weir::cli
