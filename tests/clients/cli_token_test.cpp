// `weir token create, ls, rm`, and where all commands find the token that they show, against a broker of a few lines.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <atomic>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "clients/cli/cli.hpp"
#include "clients/cpp/token_source.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using test::InputFile;
using test::Ran;
using test::run_cli_at;
using test::Variable;
using ::testing::AllOf;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::MatchesRegex;
using ::testing::Not;
using ::testing::SizeIs;

constexpr auto kAppToken = "weir_app_0123456789abcdefghijklmnopqrstuvwxyzABCDEFG";
constexpr auto kAppBearer = "Bearer weir_app_0123456789abcdefghijklmnopqrstuvwxyzABCDEFG";
constexpr auto kNewToken = "weir_sensors_[A-Za-z0-9_-]{43}\n";

FakeAnswer created(const FakeRequest&) {
  return {.status = 201, .body = R"({"name":"sensors","allow":["pub:a"],"created":"2026-12-23T10:00:00Z"})"};
}

/// `weir token WORDS` at the broker.
Ran token(const FakeBroker& broker, std::vector<std::string> words) {
  return run_cli_at(broker.endpoint(), "token", std::move(words));
}

/// A name for a file that a test has written; the file is removed at the end.
class NewFile {
 public:
  NewFile() { std::remove(name_.c_str()); }
  ~NewFile() { std::remove(name_.c_str()); }
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::string text() const {
    std::ifstream in(name_, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

 private:
  std::string name_ = InputFile("", "-new-token").name();
};

TEST(CliTokenShown, ByEveryCommandThatAsksABroker) {
  const Variable variable("WEIR_TOKEN", kAppToken);
  const NewFile backup;
  const std::vector<std::vector<std::string>> commands{{"pub", "t", "x"},
                                                       {"get", "t", "0"},
                                                       {"id", "t", "x"},
                                                       {"topic", "ls"},
                                                       {"topic", "create", "t"},
                                                       {"group", "ls"},
                                                       {"cluster", "status"},
                                                       {"cluster", "verify"},
                                                       {"cluster", "remove", "n"},
                                                       {"cluster", "drain"},
                                                       {"raft", "log"},
                                                       {"sub", "t"},
                                                       {"sub", "t", "--group", "g"},
                                                       {"backup", backup.name()},
                                                       {"token", "ls"},
                                                       {"token", "rm", "x"},
                                                       {"token", "create", "x", "--allow", "admin"}};
  for (const auto& command : commands) {
    const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 404}; });
    std::vector<std::string> words(command.begin() + 1, command.end());
    static_cast<void>(run_cli_at(broker.endpoint(), command[0], std::move(words)));
    EXPECT_THAT(broker.authorizations(), AllOf(Not(IsEmpty()), Each(kAppBearer))) << command[0] << ' ' << command[1];
  }
}

TEST(CliTokenShown, AFlagGoesBeforeTheEnvironment) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.body = R"({"topics":[]})"}; });
  const InputFile flag("flag", "-flag");
  const InputFile named("named", "-named");
  const Variable file("WEIR_TOKEN_FILE", named.name());
  const auto shown = [&](const std::vector<std::string>& more) {
    std::vector<std::string> words{"ls"};
    words.insert(words.end(), more.begin(), more.end());
    EXPECT_EQ(run_cli_at(broker.endpoint(), "topic", std::move(words)).code, 0);
    return broker.authorizations().back();
  };
  EXPECT_EQ(shown({}), "Bearer named");
  const Variable text("WEIR_TOKEN", "text");
  EXPECT_EQ(shown({}), "Bearer text");
  EXPECT_EQ(shown({"--token-file", flag.name()}), "Bearer flag");
  EXPECT_EQ(shown({"--token-file", ""}), "Bearer text") << "an empty flag is none";
}

TEST(CliTokenShown, AFileIsReadAsPeopleSaveIt) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.body = R"({"topics":[]})"}; });
  const std::string good = kAppToken;
  for (const std::string& text : {good, good + "\n", good + "\r\n", "\xEF\xBB\xBF" + good, "  " + good + " \n\n"}) {
    const InputFile file(text);
    EXPECT_EQ(run_cli_at(broker.endpoint(), "topic", {"ls", "--token-file", file.name()}).code, 0) << text;
  }
  EXPECT_THAT(broker.authorizations(), Each(kAppBearer));
}

TEST(CliTokenShown, AFileMayHoldTheLongestJwt) {
  const std::string jwt(8192, 'x');
  const InputFile file(jwt + "\n");
  EXPECT_EQ(client::read_token_file(file.name()).value_or("refused"), jwt);
}

TEST(CliTokenShown, AFileWithoutATokenIsNamedAndNotQuoted) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 404}; });
  std::string wide = "\xFF\xFE";
  for (const char c : std::string(kAppToken)) { wide += {c, '\0'}; }
  const std::vector<std::pair<std::string, std::string>> files{
      {wide, "iconv -f UTF-16"},
      {"", "is empty"},
      {'"' + std::string(kAppToken) + '"', "it has quotes around it"},
      {std::string(kAppToken) + "\n" + kAppToken, "holds more than a token"},
      {std::string(40'000, 'x'), "is too large"}};
  for (const auto& [text, reason] : files) {
    const InputFile file(text);
    const Ran ran = run_cli_at(broker.endpoint(), "topic", {"ls", "--token-file", file.name()});
    EXPECT_EQ(ran.code, 2) << reason;
    EXPECT_THAT(ran.err, AllOf(HasSubstr("flag --token-file: " + file.name()), HasSubstr(reason)));
    EXPECT_THAT(ran.err, Not(HasSubstr("0123456789")));
  }
  const Variable folder("WEIR_TOKEN_FILE", ::testing::TempDir());
  EXPECT_THAT(run_cli_at(broker.endpoint(), "topic", {"ls"}).err,
              AllOf(HasSubstr("environment WEIR_TOKEN_FILE: "), HasSubstr("it is a folder")));
  EXPECT_THAT(run_cli_at(broker.endpoint(), "topic", {"ls", "--token-file", "/none/such"}).err,
              HasSubstr("/none/such: No such file"));
  EXPECT_THAT(broker.authorizations(), IsEmpty());
}

TEST(CliTokenShown, WithoutAValidOneTheWayOutIsSaid) {
  const FakeBroker broker([](const FakeRequest&) { return FakeAnswer{.status = 401}; });
  const Ran ran = run_cli_at(broker.endpoint(), "pub", {"t", "x"});
  EXPECT_EQ(ran.code, 1);
  EXPECT_THAT(ran.err, HasSubstr("--token-file FILE"));
}

TEST(CliToken, CreateSendsADigestAndPrintsTheTokenOnce) {
  const FakeBroker broker(created);
  const Ran ran =
      token(broker, {"create", "sensors", "--allow", "pub:sensors/**", "--allow", "sub:**", "--expires", "90d"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_THAT(ran.out, MatchesRegex(kNewToken));
  EXPECT_EQ(ran.err, "");
  ASSERT_THAT(broker.requests(), SizeIs(1));
  EXPECT_EQ(broker.requests()[0].method, "PUT");
  EXPECT_EQ(broker.requests()[0].target, "/v1/tokens/sensors");
  const std::string digest = values::to_text(values::sha256(ran.out.substr(0, ran.out.size() - 1)));
  EXPECT_EQ(broker.requests()[0].body,
            R"({"allow":["pub:sensors/**","sub:**"],"expires":"90d","digest":")" + digest + "\"}");
  EXPECT_NE(token(broker, {"create", "sensors", "--allow", "admin"}).out, ran.out) << "each is a new secret";
  EXPECT_THAT(token(broker, {"create", "sensors", "--allow", "admin", "-o", "json"}).out,
              MatchesRegex(R"(\{"name":"sensors".*"token":"weir_sensors_[^"]{43}"\})"
                           "\n"));
  EXPECT_EQ(token(broker, {"create", "sensors"}).code, 2) << "a token without rights is of no use";
}

TEST(CliToken, ALostAnswerIsAskedForAgainWithTheSameDigest) {
  std::atomic<int> calls = 0;
  const FakeBroker broker([&](const FakeRequest& request) {
    return ++calls == 1 ? FakeAnswer{.then = FakeAnswer::Then::say_nothing_and_close} : created(request);
  });
  const Ran ran = token(broker, {"create", "sensors", "--allow", "admin"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  ASSERT_THAT(broker.requests(), SizeIs(2));
  EXPECT_EQ(broker.requests()[0].body, broker.requests()[1].body);
}

TEST(CliToken, ATokenThatMayBeValidIsNotKeptFromItsOwner) {
  const FakeBroker broker(
      [](const FakeRequest&) { return FakeAnswer{.then = FakeAnswer::Then::say_nothing_and_close}; });
  const Ran ran = token(broker, {"create", "sensors", "--allow", "admin", "--timeout", "200ms"});
  EXPECT_EQ(ran.code, 4);
  EXPECT_THAT(ran.out, MatchesRegex(kNewToken));
  EXPECT_THAT(ran.err, HasSubstr("the outcome is unknown: try the token"));
}

TEST(CliToken, AFileForItIsNewAndClosedToOthers) {
  const FakeBroker broker(created);
  const NewFile file;
  const std::vector<std::string> words{"create", "sensors", "--allow", "admin", "--out", file.name()};
  const Ran ran = token(broker, words);
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_EQ(ran.out, "sensors created; the token is in " + file.name() + "\n");
  const std::string text = file.text();
  EXPECT_THAT(text, MatchesRegex(kNewToken));
  struct stat status{};
  ASSERT_EQ(::stat(file.name().c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 0777U, 0600U);
  const Ran again = token(broker, words);
  EXPECT_EQ(again.code, 1);
  EXPECT_THAT(again.err, HasSubstr("exists already"));
  EXPECT_EQ(file.text(), text);
  EXPECT_THAT(broker.requests(), SizeIs(1)) << "nothing is created that nobody would have";
}

TEST(CliToken, ARefusedOneLeavesNoFile) {
  const FakeBroker broker([](const FakeRequest&) {
    return FakeAnswer{.status = 409, .body = R"({"title":"Conflict","detail":"the token exists with other rights"})"};
  });
  const NewFile file;
  const Ran ran = token(broker, {"create", "sensors", "--allow", "admin", "--out", file.name()});
  EXPECT_EQ(ran.code, 1);
  EXPECT_EQ(ran.err, "weir: Conflict: the token exists with other rights\n");
  EXPECT_FALSE(std::filesystem::exists(file.name()));
}

TEST(CliToken, LsShowsRightsAndRmNamesWhatIsGone) {
  constexpr auto kTokens =
      R"({"tokens":[{"name":"root","allow":["admin"],"created":"2026-12-23T10:00:00Z","expires":null},)"
      R"({"name":"app","allow":["pub:a/**","sub:**"],"created":"2026-12-23T10:00:00Z","expires":"2027-03-23T10:00:00Z"}]})";
  const FakeBroker broker([&](const FakeRequest& request) {
    return request.method == "DELETE" ? FakeAnswer{.status = 204} : FakeAnswer{.body = kTokens};
  });
  EXPECT_EQ(token(broker, {"ls"}).out,
            "TOKEN  CREATED               EXPIRES               ALLOWS\n"
            "root   2026-12-23T10:00:00Z  never                 admin\n"
            "app    2026-12-23T10:00:00Z  2027-03-23T10:00:00Z  pub:a/** sub:**\n");
  EXPECT_EQ(token(broker, {"ls", "-o", "json"}).out, std::string(kTokens) + "\n");
  EXPECT_EQ(token(broker, {"rm", "app"}).out, "app removed\n");
  EXPECT_EQ(token(broker, {"rm", "app", "-o", "json"}).out, "{\"name\":\"app\",\"removed\":true}\n");
  EXPECT_EQ(broker.requests().back().target, "/v1/tokens/app");
}

}  // namespace
}  // namespace weir::cli
