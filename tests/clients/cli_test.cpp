#include "clients/cli/cli.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>
#include <initializer_list>

#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::cli {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using test::FakeSocket;
using test::run_cli;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;

std::string published(const char* id, const char* duplicate) {
  return std::string(R"({"topic":"demo/hello","offset":0,"position":1,"cursor":"e7.1","id":)") + id +
         R"(,"time":"2026-11-20T10:00:40.001Z","duplicate":)" + duplicate + "}";
}

/// Stores every line of a batch; as a broker, one offset after the other.
FakeAnswer store_batch(const FakeRequest& request) {
  std::string results;
  std::uint64_t offset = 0;
  for (const char c : request.body) {
    if (c != '\n') { continue; }
    results += (offset == 0 ? "" : ",") + std::string(R"({"offset":)") + std::to_string(offset) +
               R"(,"position":1,"id":null,"duplicate":false})";
    ++offset;
  }
  return {.status = 201, .body = R"({"topic":"t","results":[)" + results + R"(],"cursor":"e7.1"})"};
}

class File {
 public:
  explicit File(std::string_view bytes) : name_(::testing::TempDir() + "weir-cli-test-" + std::to_string(::getpid())) {
    std::ofstream(name_, std::ios::binary) << bytes;
  }
  ~File() { std::remove(name_.c_str()); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  std::string name_;
};

TEST(CommandLine, PubSaysStoredThenDuplicate) {
  FakeBroker fresh(
      [](const FakeRequest&) { return FakeAnswer{.status = 201, .body = published("\"first\"", "false")}; });
  const auto stored = run_cli({"pub", "demo/hello", "hi", "--id", "first", "--server", fresh.endpoint().text()});
  EXPECT_EQ(stored.code, 0) << stored.err;
  EXPECT_THAT(stored.out, MatchesRegex("demo/hello 0 stored first [0-9]+\\.[0-9] ms\n"));
  ASSERT_EQ(fresh.requests().size(), 1U);
  EXPECT_EQ(fresh.requests()[0].body, "hi");

  FakeBroker again(
      [](const FakeRequest&) { return FakeAnswer{.status = 200, .body = published("\"first\"", "true")}; });
  const auto duplicate = run_cli({"pub", "demo/hello", "hi", "--id", "first", "--server", again.endpoint().text()});
  EXPECT_EQ(duplicate.code, 0) << duplicate.err;
  EXPECT_EQ(duplicate.out, "demo/hello 0 duplicate of 10:00:40 first\n");
}

TEST(CommandLine, PayloadNamedLikeAVerbIsAPayload) {
  FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 201, .body = published("null", "false")}; });
  const auto ran = run_cli({"pub", "demo/hello", "version", "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 0) << ran.err;
  ASSERT_EQ(broker.requests().size(), 1U);
  EXPECT_EQ(broker.requests()[0].body, "version");
}

TEST(CommandLine, HeadersTravelWithTheEvent) {
  FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 201, .body = published("null", "false")}; });
  const auto ran = run_cli({"pub", "-H", "content-type: text/csv", "-H", "Colour: red", "demo/hello", "a,b", "--key",
                            "k", "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 0) << ran.err;
  ASSERT_EQ(broker.requests().size(), 1U);
  EXPECT_EQ(broker.requests()[0].content_type, "text/csv");
  EXPECT_EQ(broker.requests()[0].target, "/v1/events/demo/hello?key=k");
}

TEST(CommandLine, LinesGoAsOneBatchWithIdsFromTheTemplate) {
  FakeBroker broker(store_batch);
  const File input(std::string_view("foobar\none\r\n\xFF\n", 13));
  const auto ran = run_cli({"pub", "t", "--lines", "--from-file", input.name(), "--id-template", "{line}:{hash}",
                            "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 0) << ran.err;
  ASSERT_EQ(broker.requests().size(), 1U);
  EXPECT_EQ(broker.requests()[0].body,
            "{\"id\":\"1:85944171f73967e8\",\"content_type\":\"text/plain\",\"data\":\"foobar\"}\n"
            "{\"id\":\"2:0715aab46adb6746\",\"content_type\":\"text/plain\",\"data\":\"one\\r\"}\n"
            "{\"id\":\"3:af64724c8602eb6e\",\"content_type\":\"application/octet-stream\",\"data_base64\":\"/w==\"}\n");
  EXPECT_THAT(ran.out, MatchesRegex("t 0 stored - .*\nt 1 stored - .*\nt 2 stored - .*\n"));
  EXPECT_THAT(ran.err, MatchesRegex("weir: line 2 ends in CR LF, and the CR is kept; [^\n]*\n"
                                    "weir: line 3 is not UTF-8 and is kept as bytes; [^\n]*\n"))
      << "no summary";
}

TEST(CommandLine, ManyLinesAreSummedUp) {
  FakeBroker broker(store_batch);
  std::string lines;
  for (int n = 0; n < 2'500; ++n) { lines += "line\n"; }
  const File input(lines);
  const auto ran =
      run_cli({"pub", "t", "--lines", "-q", "--from-file", input.name(), "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_EQ(ran.out, "");
  EXPECT_THAT(ran.err, MatchesRegex("2500 stored, 0 duplicates, [0-9]+ events/s\n"));
  EXPECT_EQ(broker.requests().size(), 3U);
}

TEST(CommandLine, LostBatchNamesItsLines) {
  FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.then = FakeAnswer::Then::say_nothing_and_close}; });
  const File input("a\nb\n");
  const auto ran = run_cli({"pub", "t", "--lines", "--from-file", input.name(), "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 4);
  EXPECT_THAT(ran.err, HasSubstr("weir: lines 1-2: "));
  EXPECT_THAT(ran.err, HasSubstr("outcome is unknown"));
}

TEST(CommandLine, ExitCodesTellWhatHappened) {
  EXPECT_EQ(run_cli({"pub", "t", "x", "--timeout", "0.1", "--server", test::nobody().text()}).code, 3);
  EXPECT_EQ(run_cli({"pub"}).code, 2);
  EXPECT_EQ(run_cli({"nothing"}).code, 2);
  EXPECT_EQ(run_cli({"nothing"}).err, "weir: there is no command 'nothing'; --help lists them\n");
  EXPECT_EQ(run_cli({"topic", "nothing"}).err, "weir: there is no command 'nothing'; --help lists them\n");
  EXPECT_EQ(run_cli({}).code, 2);
  EXPECT_EQ(run_cli({"pub", "t", "x", "--lines"}).code, 2);
  EXPECT_EQ(run_cli({"pub", "t", "x", "--server", "nonsense"}).code, 2);
  EXPECT_EQ(run_cli({"--help"}).code, 0);
  FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{.status = 400,
                      .body = R"({"type":"urn:weir:problem:bad-request","title":"Bad\u001b[31m name","detail":"t"})"};
  });
  const auto refused = run_cli({"pub", "t", "x", "--server", broker.endpoint().text()});
  EXPECT_EQ(refused.code, 1);
  EXPECT_EQ(refused.err, "weir: t: Bad\\x1b[31m name: t\n") << "what a server says is escaped";
}

TEST(CommandLine, VersionAndCompletion) {
  EXPECT_THAT(run_cli({"version"}).out, MatchesRegex("weir [0-9]+\\.[0-9]+\\.[0-9]+(\\+[0-9.]+g[0-9a-f]{7})?\n"));
  EXPECT_THAT(run_cli({"completion", "bash"}).out, testing::HasSubstr("['weir topic rm']='topic ls'"));
  EXPECT_EQ(run_cli({"completion", "csh"}).code, 2);
}

std::string event(std::uint64_t position, const std::string& rest) {
  return R"({"op":"event","sid":1,"cursor":"e7.)" + std::to_string(position) + R"(","topic":"demo/hello","offset":)" +
         std::to_string(position - 1) + "," + rest + "}";
}

TEST(CommandLine, SubPrintsALinePerEventAndResumes) {
  const auto no_route = [](const FakeRequest&) { return FakeAnswer{.status = 404}; };
  FakeBroker second(no_route, [](FakeSocket& socket) {
    socket.read();
    socket.send(R"({"op":"subscribed","sid":1,"cursor":"e7.1","node":"n2"})");
    socket.send(event(2, R"("id":null,"data":{"a":1.0})"));
    socket.read();
  });
  FakeBroker first(no_route, [](FakeSocket& socket) {
    socket.read();
    socket.send(R"({"op":"subscribed","sid":1,"cursor":"e7.0","node":"n1"})");
    socket.send(event(1, R"("id":"first","content_type":"text/plain","data":"h\ni")"));
  });
  first.set_members({second.endpoint()});
  const auto ran = run_cli({"sub", "demo/**", "--count", "2", "--server", first.endpoint().text()});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_EQ(ran.out, "demo/hello 0 first h\\ni\ndemo/hello 1 - {\"a\":1.0}\n");
  EXPECT_THAT(ran.err, HasSubstr("\nresumed at e7.1, 0 missed\n"));
}

TEST(CommandLine, SubRawAsksForAndPrintsTheExactBytes) {
  std::string asked;
  FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 404}; },
                    [&](FakeSocket& socket) {
                      asked = socket.read();
                      socket.send(R"({"op":"subscribed","sid":1,"cursor":"e7.0","node":"n1"})");
                      socket.send(event(1, R"("id":null,"data_base64":"/wBhDQ==")"));
                      socket.read();
                    });
  const auto ran = run_cli({"sub", "demo/hello", "-o", "raw", "--count", "1", "--server", broker.endpoint().text()});
  broker.stop();
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_EQ(ran.out, std::string("\xFF\0a\r\n", 5));
  EXPECT_THAT(asked, HasSubstr(R"("data":"base64")"));
}

TEST(CommandLine, SubEndsWith1IfItHasMissedEvents) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 404}; },
                          [](FakeSocket& socket) {
                            socket.read();
                            socket.send(R"({"op":"subscribed","sid":1,"cursor":"e7.0","node":"n1"})");
                            socket.send(R"({"op":"gap","sid":1,"missing":{"from_position":1,"to_position":1},)"
                                        R"("detail":"gone","resume":"e7.1"})");
                            socket.send(event(2, R"("id":null,"data":1)"));
                            socket.read();
                          });
  const auto ran = run_cli({"sub", "demo/**", "--count", "1", "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 1);
  EXPECT_EQ(ran.out, "demo/hello 1 - 1\n");
  EXPECT_THAT(ran.err, HasSubstr("gap"));
}

TEST(CommandLine, AFilterReadsAHeaderAsPublishingDoes) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.body = R"({"events":[],"up_to_date":true})"}; });
  const auto get = [&broker](const std::string& header) {
    return run_cli({"get", "t", "--header", header, "--server", broker.endpoint().text()});
  };
  for (const char* header : {"status:failed", "status:  failed", "Weir-H-status: failed"}) {
    EXPECT_EQ(get(header).code, 0) << header;
    EXPECT_THAT(broker.requests().back().target, testing::EndsWith("&header=status%3Afailed&consistency=linear"))
        << header;
  }
  const auto source = get("CE-Source: shop");
  EXPECT_EQ(source.code, 2);
  EXPECT_THAT(source.err, HasSubstr("--source"));
}

TEST(CommandLine, AUsageErrorPassesNoEscapeSequenceToTheTerminal) {
  const std::string typed = "x\x1b[2J";
  const std::vector<std::vector<std::string>> slips = {
      {typed}, {"get", "t", "--order", typed}, {"topic", "ls", typed}, {"get", "t", "--" + typed}, {"get", "t", typed}};
  for (const auto& words : slips) {
    const auto ran = run_cli(words);
    EXPECT_EQ(ran.code, 2) << ran.err;
    EXPECT_FALSE(ran.err.contains('\x1b')) << ran.err;
  }
}

TEST(CommandLine, GetFindsExactlyTheOffset) {
  FakeBroker broker([](const FakeRequest& request) {
    if (request.accept == "application/octet-stream") {
      return FakeAnswer{.status = 200, .body = std::string("\xFF\0", 2), .headers = {{"Weir-Next", "8"}}};
    }
    return FakeAnswer{.status = 200,
                      .body = "{\"topic\":\"a/b\",\"offset\":7,\"id\":\"i\",\"data\":{\"n\":1.0}}\n",
                      .headers = {{"Weir-Next", "8"}}};
  });
  const auto server = broker.endpoint().text();
  EXPECT_EQ(run_cli({"get", "a/b", "7", "--server", server}).out, "a/b 7 i {\"n\":1.0}\n");
  EXPECT_EQ(run_cli({"get", "a/b", "7", "-o", "raw", "--server", server}).out, std::string("\xFF\0", 2));
  EXPECT_EQ(run_cli({"get", "a/b", "7", "-o", "json", "--server", server}).out,
            "{\"topic\":\"a/b\",\"offset\":7,\"id\":\"i\",\"data\":{\"n\":1.0}}\n");
  EXPECT_EQ(broker.requests()[0].target, "/v1/events/a/b?limit=1&from=7&consistency=linear");
  const auto other = run_cli({"get", "a/b", "6", "-o", "raw", "--server", server});
  EXPECT_EQ(other.code, 1);
  EXPECT_EQ(other.err, "weir: a/b has no event 6; 'weir event rm' or compaction has removed it\n");
  EXPECT_EQ(run_cli({"get", "a/b", "6", "--server", server}).err, other.err);
}

TEST(CommandLine, GetBeyondTheEndSaysWhereTheTopicEnds) {
  FakeBroker broker([](const FakeRequest& request) {
    if (request.target == "/v1/topics/a?consistency=linear") {
      return FakeAnswer{.body = R"({"topic":"a","first_offset":0,"next_offset":3,"events":3,"last_time":null})"};
    }
    return FakeAnswer{.status = 200, .headers = {{"Weir-Next", "99"}}};
  });
  for (const char* format : {"raw", "table"}) {
    const auto ran = run_cli({"get", "a", "99", "-o", format, "--server", broker.endpoint().text()});
    EXPECT_EQ(ran.code, 1);
    EXPECT_EQ(ran.err, "weir: a has no event 99; its next offset is 3\n") << format;
  }
}

TEST(CommandLine, IdSaysWhereAndWhen) {
  FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{.status = 200,
                      .body = R"({"topic":"a","offset":3,"position":9,"time":"2026-11-20T22:50:01.123Z"})"};
  });
  EXPECT_EQ(run_cli({"id", "a", "o 1", "--server", broker.endpoint().text()}).out,
            "a 3 stored o 1 2026-11-20T22:50:01.123Z\n");
  EXPECT_EQ(broker.requests()[0].target, "/v1/ids/a?id=o%201&consistency=linear");
}

TEST(CommandLine, TopicLsInEveryFormat) {
  const std::string body =
      R"({"topics":[{"topic":"a","first_offset":0,"next_offset":1,"events":1,"last_time":null},{"topic":"b","first_offset":0,"next_offset":0,"events":0,"last_time":null}]})";
  FakeBroker broker([&](const FakeRequest&) { return FakeAnswer{.status = 200, .body = body}; });
  const auto server = broker.endpoint().text();
  EXPECT_EQ(run_cli({"topic", "ls", "--server", server}).out,
            "TOPIC  FIRST  NEXT  EVENTS  BYTES  LAST\n"
            "a          0     1       1      0  -\n"
            "b          0     0       0      0  -\n");
  EXPECT_EQ(run_cli({"topic", "ls", "-o", "json", "--server", server}).out, body + "\n");
  EXPECT_THAT(run_cli({"topic", "ls", "-o", "ndjson", "--server", server}).out,
              MatchesRegex("\\{\"topic\":\"a\".*\n\\{\"topic\":\"b\".*\n"));
}

TEST(CommandLine, ClusterStatusAsksEveryMember) {
  FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 404}; });
  const auto ran = run_cli({"cluster", "status", "--server", broker.endpoint().text()});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_THAT(ran.out, HasSubstr("NODE"));
  EXPECT_THAT(ran.out, HasSubstr("n1*   leader"));
}

TEST(CommandLine, RaftLogPassesItsRange) {
  FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 200, .body = R"({"entries":[]})"}; });
  EXPECT_EQ(run_cli({"raft", "log", "--from", "3", "--limit", "5", "--server", broker.endpoint().text()}).out,
            "INDEX  TERM  COMMAND  TOPIC/OFFSET  ID  BYTES  STATE\n");
  EXPECT_EQ(broker.requests()[0].target, "/v1/raft/log?from=3&limit=5");
}

}  // namespace
}  // namespace weir::cli
