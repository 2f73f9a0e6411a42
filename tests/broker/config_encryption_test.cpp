// The settings for encryption, and what a broker needs before other machines may reach it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include "broker/config/config.hpp"
#include "broker/config/encryption_files.hpp"
#include "broker/config/protection.hpp"
#include "broker/runtime/web_address.hpp"
#include "tls/authority.hpp"

namespace weir::broker {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using Flags = std::map<std::string, std::string, std::less<>>;

std::expected<LoadedConfig, values::InputError> load_with(Flags flags) {
  return load_config({.flags = std::move(flags),
                      .environment = [](const std::string& /*name*/) { return std::optional<std::string>(); }});
}

std::string refusal_of(const Flags& flags) {
  const auto loaded = load_with(flags);
  return loaded ? "(none)" : loaded.error().text;
}

std::string http_address_of(const Flags& flags) {
  const auto loaded = load_with(flags);
  return loaded ? loaded->config.node.http_address : loaded.error().text;
}

/// The file of an admin's token, for as long as the test runs.
class AdminFile {
 public:
  AdminFile() { std::ofstream(path_) << "weir_root_" << std::string(32, 'x') << '\n'; }
  ~AdminFile() { std::filesystem::remove(path_); }
  AdminFile(const AdminFile&) = delete;
  AdminFile& operator=(const AdminFile&) = delete;
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  const std::string path_ = ::testing::TempDir() + "weir-admin-" + std::to_string(getpid());
};

Flags and_also(Flags flags, const Flags& more) {
  for (const auto& [name, value] : more) { flags[name] = value; }
  return flags;
}

TEST(Protection, AReachableHttpPortNeedsAnAdminAndEncryption) {
  const AdminFile admin;
  const Flags open{{"http", "0.0.0.0:7400"}};
  EXPECT_EQ(
      refusal_of(open),
      "http.listen 0.0.0.0:7400 can be reached from other machines, which needs an admin (--admin-token-file FILE) "
      "and encryption for clients (--http-tls-cert FILE --http-tls-key FILE, or --behind-proxy); add that, listen "
      "on 127.0.0.1, or take the risk with --insecure");
  const Flags with_admin = and_also(open, {{"admin-token-file", admin.path()}});
  EXPECT_THAT(refusal_of(with_admin), AllOf(HasSubstr("which needs encryption for clients (--http-tls-cert"),
                                            Not(HasSubstr("--admin-token-file"))));
  EXPECT_THAT(refusal_of(and_also(open, {{"behind-proxy", "true"}})),
              AllOf(HasSubstr("which needs an admin (--admin-token-file FILE);"), Not(HasSubstr("--http-tls-cert"))));
  EXPECT_EQ(refusal_of(and_also(with_admin, {{"behind-proxy", "true"}})), "(none)");
  EXPECT_EQ(refusal_of(and_also(with_admin, {{"http-tls-cert", "c"}, {"http-tls-key", "k"}})), "(none)");
  EXPECT_EQ(refusal_of(and_also(open, {{"insecure", "true"}})), "(none)");
}

TEST(Protection, AReachableRaftPortNeedsProof) {
  const AdminFile admin;
  const Flags open{{"raft", "10.0.0.1:7401"}, {"admin-token-file", admin.path()}};
  EXPECT_EQ(refusal_of(open),
            "raft.listen 10.0.0.1:7401 can be reached from other machines, which needs proof among the members "
            "(--raft-secret-file FILE); add that, listen on 127.0.0.1, or take the risk with --insecure");
  EXPECT_EQ(refusal_of(and_also(open, {{"raft-secret-file", "s"}})), "(none)");
  EXPECT_EQ(refusal_of(and_also(open, {{"raft-tls-cert", "c"}, {"raft-tls-key", "k"}, {"raft-tls-ca", "a"}})),
            "(none)");
  EXPECT_THAT(refusal_of({{"http", "10.0.0.1:7400"}, {"raft", "10.0.0.1:7401"}}),
              AllOf(HasSubstr("http.listen 10.0.0.1:7400 and raft.listen 10.0.0.1:7401 can be reached"),
                    HasSubstr("--admin-token-file"), HasSubstr("--http-tls-cert"), HasSubstr("--raft-secret-file")));
}

TEST(Protection, InsecureSaysWhatIsMissing) {
  const auto open = load_with({{"http", "10.0.0.1:7400"}, {"raft", "10.0.0.1:7401"}, {"insecure", "true"}});
  ASSERT_TRUE(open) << open.error();
  EXPECT_EQ(insecure_notice(open->config),
            "INSECURE: reachable from other machines without an admin, encryption for clients and proof among the "
            "members");
  const auto local = load_with({{"insecure", "true"}});
  ASSERT_TRUE(local) << local.error();
  EXPECT_EQ(insecure_notice(local->config), "") << "nobody can reach it";
}

TEST(EncryptionSettings, FilesBelongTogether) {
  EXPECT_EQ(refusal_of({{"http-tls-cert", "c"}}),
            "http.tls_cert and http.tls_key belong together; add --http-tls-key FILE");
  EXPECT_THAT(refusal_of({{"http-tls-key", "k"}}), HasSubstr("add --http-tls-cert FILE"));
  EXPECT_THAT(refusal_of({{"http-tls-key", ""}}), HasSubstr("http.tls_key (flag --http-tls-key): must name a file"));
  EXPECT_THAT(refusal_of({{"raft-tls-cert", "c"}}), HasSubstr("add --raft-tls-key FILE and --raft-tls-ca FILE"));
  EXPECT_THAT(refusal_of({{"raft-secret-file", "s"}, {"raft-tls-ca", "a"}}), HasSubstr("not by both"));
}

TEST(EncryptionSettings, ProofIsRequiredUnlessOneSaysOtherwise) {
  const auto secret = load_with({{"raft-secret-file", "s"}});
  ASSERT_TRUE(secret) << secret.error();
  EXPECT_EQ(secret->config.proof_rule, ProofRule::require);
  const auto accepting = load_with({{"raft-secret-file", "s"}, {"raft-tls", "Accept"}});
  ASSERT_TRUE(accepting) << accepting.error();
  EXPECT_EQ(accepting->config.proof_rule, ProofRule::accept);
  EXPECT_THAT(refusal_of({{"raft-secret-file", "s"}, {"raft-tls", "maybe"}}),
              HasSubstr("must be accept or require, not 'maybe'"));
  EXPECT_THAT(refusal_of({{"raft-tls", "require"}}), HasSubstr("add --raft-secret-file FILE"));
}

TEST(EncryptionSettings, TheClusterShowsHowAPortIsReached) {
  const Flags encrypted{{"http-tls-cert", "c"}, {"http-tls-key", "k"}};
  EXPECT_EQ(http_address_of({}), "127.0.0.1:7400");
  EXPECT_EQ(http_address_of(encrypted), "https://127.0.0.1:7400");
  EXPECT_EQ(http_address_of(and_also(encrypted, {{"advertise-http", "a.example:7400"}})), "https://a.example:7400");
  EXPECT_EQ(http_address_of(and_also(encrypted, {{"advertise-http", "http://a.example"}})), "a.example:80");
  EXPECT_EQ(http_address_of({{"behind-proxy", "true"}}), "127.0.0.1:7400");
  EXPECT_EQ(http_address_of({{"advertise-http", "https://a.example"}}), "https://a.example:443");
  EXPECT_EQ(http_address_of({{"advertise-http", "http://a.example:7400/"}}), "a.example:7400");
  EXPECT_THAT(http_address_of({{"advertise-http", "ftp://a.example"}}), HasSubstr("'ftp://a.example' is not"));
  EXPECT_THAT(http_address_of({{"advertise-http", "https://a.example:0"}}), HasSubstr("port 0"));
  EXPECT_THAT(http_address_of({{"node", "n1"},
                               {"peers", "n1=127.0.0.1:7401,n2=127.0.0.1:7501"},
                               {"advertise-http", "https://0.0.0.0:7400"}}),
              HasSubstr("--advertise-http"));
}

TEST(WebAddress, IsAnAddressOrAUrl) {
  const auto shown = [](std::string_view text) {
    const auto address = parse_web_address(text);
    return address ? address->text() : address.error();
  };
  EXPECT_EQ(shown("a:1"), "a:1");
  EXPECT_EQ(shown("HTTPS://a"), "https://a:443");
  EXPECT_EQ(shown("https://[::1]"), "https://[::1]:443");
  EXPECT_EQ(shown("https://[::1]:7400/"), "https://[::1]:7400");
  EXPECT_EQ(shown("http://a"), "a:80");
  EXPECT_THAT(shown("https://a/path"), HasSubstr("'https://a/path' is not the address of a port"));
  EXPECT_EQ(web_url("a:1"), "http://a:1");
  EXPECT_EQ(web_url("https://a:1"), "https://a:1");
}

TEST(EncryptionFiles, ThatCannotBeUsedStopTheStartButNotARunningBroker) {
  ::testing::internal::CaptureStderr();
  {
    const Log log(LogLevel::info, LogFormat::text, "n1");
    EXPECT_EQ(open_certificates(Config{}, log), nullptr);
    EXPECT_EQ(open_member_credential(Config{}, log), nullptr);
    Config config;
    config.certificate = {.certificate = "/no/such/cert.pem", .key = "/no/such/key.pem"};
    config.member_files.secret = "/no/such/secret";
    EXPECT_THROW(static_cast<void>(open_certificates(config, log)), std::runtime_error);
    EXPECT_THROW(static_cast<void>(open_member_credential(config, log)), std::runtime_error);
    EXPECT_FALSE(MemberCredential(config, &log).read_again());
  }
  const std::string lines = ::testing::internal::GetCapturedStderr();
  EXPECT_THAT(lines, AllOf(HasSubstr("the old one stays in force"), HasSubstr("/no/such/secret")));
  EXPECT_EQ(std::ranges::count(lines, '\n'), 1) << lines;
}

TEST(EncryptionFiles, AreReadAgain) {
  const tls::Authority authority("cluster");
  const tls::KeyPair pair = authority.issue({"n1"});
  const std::string folder = ::testing::TempDir() + "weir-proof-" + std::to_string(getpid());
  std::filesystem::create_directories(folder);
  const auto file = [&folder](const std::string& name, const std::string& content) {
    std::ofstream(folder + name) << content;
    return folder + name;
  };
  Config config;
  config.member_files = {.secret = {},
                         .certificate = file("/cert.pem", pair.certificate),
                         .key = file("/key.pem", pair.key),
                         .authority = file("/ca.pem", authority.certificate())};
  ::testing::internal::CaptureStderr();
  {
    const Log log(LogLevel::info, LogFormat::text, "n1");
    const auto credential = open_member_credential(config, log);
    tls::SharedProof handed_over;
    credential->on_replaced([&handed_over](const tls::SharedProof& proof) { handed_over = proof; });
    EXPECT_FALSE(credential->look());
    file("/ca.pem", authority.certificate() + tls::Authority("next").certificate());
    EXPECT_TRUE(credential->look()) << "the CA's file is watched too";
    EXPECT_EQ(handed_over, credential->proof());
  }
  EXPECT_THAT(::testing::internal::GetCapturedStderr(),
              AllOf(HasSubstr("read the certificate for members"), HasSubstr("cert.pem")));
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace weir::broker
