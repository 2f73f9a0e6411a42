// The files of `weir dev --tls --tokens`: who can read them, and how long they are kept.
#include "clients/dev/credentials.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <array>
#include <chrono>
#include <ctime>
#include <fstream>
#include <iterator>
#include <map>

#include "tls/context.hpp"
#include "values/base64.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::string text_of(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

std::string day_after(int days) {
  const std::time_t time = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()) + days * 86'400L;
  std::array<char, 16> text{};
  std::tm parts{};
  ::gmtime_r(&time, &parts);
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d", &parts)};
}

class DevCredentialsTest : public ::testing::Test {
 protected:
  DevCredentialsTest() {
    std::string name = (fs::temp_directory_path() / "weir-test-XXXXXX").string();
    EXPECT_NE(::mkdtemp(name.data()), nullptr);
    home_ = name;
    file_.folder = home_ / "data";
    file_.nodes = {{.node = "n1", .http = "", .raft = ""}, {.node = "n2", .http = "", .raft = ""}};
    options_.tls = options_.tokens = true;
  }
  ~DevCredentialsTest() override { fs::remove_all(home_); }

  DevCredentials prepare() {
    auto prepared = prepare_credentials(file_, options_);
    EXPECT_TRUE(prepared) << prepared.error();
    return prepared.value_or(DevCredentials{});
  }
  [[nodiscard]] std::map<std::string, std::string> contents() const {
    std::map<std::string, std::string> found;
    for (const auto& entry : fs::directory_iterator(file_.folder / "credentials")) {
      found[entry.path().filename()] = text_of(entry.path());
    }
    return found;
  }

  fs::path home_;
  DevFile file_;
  DevOptions options_;
};

TEST_F(DevCredentialsTest, OnlyTheirOwnerCanReadThem) {
  const DevCredentials files = prepare();
  struct stat status{};
  ASSERT_EQ(::stat(files.folder.c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 0777U, 0700U);
  for (const auto& entry : fs::directory_iterator(files.folder)) {
    ASSERT_EQ(::stat(entry.path().c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777U, 0600U) << entry.path();
  }
  fs::permissions(files.folder, fs::perms(0755));
  const auto open = prepare_credentials(file_, options_);
  ASSERT_FALSE(open);
  EXPECT_THAT(open.error(), HasSubstr("open to other users"));
}

TEST_F(DevCredentialsTest, EachFileIsWhatItsReadersExpect) {
  const DevCredentials files = prepare();
  EXPECT_TRUE(tls::client_context(files.ca_file));
  EXPECT_TRUE(tls::server_context(files.folder / "n1.pem", files.folder / "n1.key"));
  const std::string secret = text_of(files.secret_file);
  EXPECT_EQ(values::decode_base64(secret.substr(0, secret.size() - 1)).value_or("").size(), 32U);
  const std::string token = text_of(files.token_file);
  EXPECT_EQ(values::token_name(token.substr(0, token.size() - 1)), "admin");
  EXPECT_EQ(text_of(files.header_file), "Authorization: Bearer " + token);
  for (const std::string& flag : files.serve_flags("n1")) { EXPECT_THAT(flag, Not(HasSubstr("weir_admin_"))); }
}

TEST_F(DevCredentialsTest, TheyAreKeptUntilCertificatesAreAboutToExpire) {
  const std::string authority = prepare().ca_file;
  const auto before = contents();
  prepare();
  EXPECT_EQ(contents(), before);
  const auto expires_in = [&](int days) {
    const std::string text = before.at("ca.pem");
    std::ofstream(authority) << "Valid until " << day_after(days) << text.substr(text.find('\n'));
    prepare();
  };
  expires_in(32);
  EXPECT_EQ(contents().at("n1.pem"), before.at("n1.pem"));
  expires_in(29);
  const auto after = contents();
  EXPECT_NE(after.at("n1.pem"), before.at("n1.pem"));
  EXPECT_THAT(after.at("ca.pem"), HasSubstr("Valid until " + day_after(365)));
  EXPECT_EQ(after.at("admin.token"), before.at("admin.token"));
  EXPECT_EQ(after.at("members.secret"), before.at("members.secret"));
}

TEST_F(DevCredentialsTest, AnotherNodeGetsACertificateOfTheSameAuthority) {
  prepare();
  const auto before = contents();
  file_.nodes.push_back({.node = "n3", .http = "", .raft = ""});
  prepare();
  EXPECT_EQ(contents().count("n3.pem"), 1U);
  EXPECT_NE(contents().at("ca.pem"), before.at("ca.pem")) << "the old authority's key was not kept";
}

TEST_F(DevCredentialsTest, EachOptionWorksAlone) {
  options_.tokens = false;
  const DevCredentials tls = prepare();
  EXPECT_EQ(tls.serve_flags("n1").size(), 6U);
  EXPECT_THAT(tls.commands("https://127.0.0.1:1"), Not(HasSubstr("TOKEN")));
  options_ = {};
  options_.tokens = true;
  const DevCredentials tokens = prepare();
  EXPECT_THAT(tokens.serve_flags("n1"), ElementsAre("--admin-token-file", tokens.token_file));
  EXPECT_THAT(tokens.commands("http://127.0.0.1:1"), Not(HasSubstr("--cacert")));
  options_ = {};
  const DevCredentials none = prepare();
  EXPECT_THAT(none.serve_flags("n1"), IsEmpty());
  EXPECT_EQ(none.commands("http://127.0.0.1:1"), "");
}

TEST_F(DevCredentialsTest, CommandsNameFilesAsAShellReadsThem) {
  options_.tls = false;
  file_.folder = home_ / "it's data";
  const DevCredentials files = prepare();
  const std::string quoted = "'" + (home_ / "it'\\''s data").string() + "/credentials/";
  EXPECT_EQ(files.commands("http://127.0.0.1:7400"),
            "in another terminal:\n  export WEIR_TOKEN_FILE=" + quoted + "admin.token'\n  curl -H '@" +
                quoted.substr(1) +
                "curl.header' http://127.0.0.1:7400/v1/events/demo/hello -d hello\n  weir pub demo/hello hello\n");
}

}  // namespace
}  // namespace weir::cli
