#include "broker/s3/credentials.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "broker/s3/bucket_address.hpp"
#include "tests/broker/s3/environment.hpp"

namespace weir::broker::s3 {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string text_of(const Credentials& credentials) {
  return credentials.key_id + ' ' + credentials.secret + ' ' + credentials.session_token;
}

std::string parsed(const std::string& text, const std::string& profile = "") {
  const auto credentials = parse_credentials(text, profile);
  return credentials ? text_of(credentials->credentials) + credentials->command : credentials.error();
}

std::string opened(const std::string& file, const Variables& variables) {
  const auto source = CredentialSource::open({.credentials_file = file}, environment_of(variables));
  return source ? text_of((*source)->current()) : source.error().text;
}

std::string key_lines(const std::string& id) {
  return "aws_access_key_id = " + id + "\naws_secret_access_key = hush\n";
}

TEST(Credentials, AreReadAsEditorsAndConsolesSaveThem) {
  EXPECT_EQ(parsed("\xEF\xBB\xBF[default]\r\naws_access_key_id=ID\r\naws_secret_access_key=a/b+c==\r\n"),
            "ID a/b+c== ");
  EXPECT_EQ(parsed("# M\xC3\xBCller\n; old\n[ default ] # ours\n\tAWS_ACCESS_KEY_ID = ID ; new\nregion = x\n"
                   "#aws_access_key_id = OLD\naws_secret_access_key = a#b;c\naws_session_token = T="),
            "ID a#b;c T=");
  EXPECT_EQ(parsed(key_lines("ID")), "ID hush ");
}

TEST(Credentials, TheProfileIsTheNamedOneOrDefaultOrTheOnlyOne) {
  const std::string others = "[a]\n" + key_lines("A") + "[profile b]\n" + key_lines("B");
  EXPECT_EQ(parsed(others + "[default]\n" + key_lines("D")), "D hush ");
  EXPECT_EQ(parsed(others, "b"), "B hush ");
  EXPECT_EQ(parsed(others + "[profile 'c d']\n" + key_lines("C"), "c d"), "C hush ");
  EXPECT_EQ(parsed("[123_Admin]\n" + key_lines("A")), "A hush ");
  EXPECT_THAT(parsed(others), AllOf(HasSubstr("default"), HasSubstr("AWS_PROFILE")));
  EXPECT_THAT(parsed("[a]\n" + key_lines("A"), "c"), HasSubstr("AWS_PROFILE"));
}

TEST(Credentials, NeverComeFromAProfileThatNobodyHasSelected) {
  const std::string other = "[admin]\n" + key_lines("A");
  EXPECT_THAT(parsed("[default]\nrole_arn = r\n" + other), HasSubstr("has role_arn"));
  EXPECT_THAT(parsed("[default]\nsso_session = s\n" + key_lines("D")), HasSubstr("has sso_session"));
  EXPECT_THAT(parsed("[default]\nregion = x\n" + other), HasSubstr("no aws_access_key_id"));
  EXPECT_THAT(parsed("[work]\nregion = x\n" + other), HasSubstr("AWS_PROFILE"));
  EXPECT_THAT(parse_credentials(other, "", Sharing::shared).error(), HasSubstr("AWS_PROFILE"));
}

TEST(Credentials, AnAgentOnAnotherMachineNeedsTls) {
  EXPECT_THAT(opened("", {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://agent.example/key"}}),
              HasSubstr("unencrypted"));
  EXPECT_THAT(opened("", {{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "@agent.example/"}}), HasSubstr("begin with /"));
}

TEST(Credentials, AnErrorNamesWhatIsMissingAndRepeatsNoValue) {
  const auto says = [](const char* text) { return AllOf(HasSubstr(text), Not(HasSubstr("hush"))); };
  EXPECT_THAT(parsed(""), says("has no access key"));
  EXPECT_THAT(parsed("Access key ID,Secret access key\nID,hush\n"), says("aws_access_key_id = ID"));
  EXPECT_THAT(parsed("aws_secret_access_key = hush"), says("no aws_access_key_id"));
  EXPECT_THAT(parsed("aws_access_key_id = hush"), says("no aws_secret_access_key"));
  EXPECT_THAT(parsed(key_lines("hush hush")), says("without blanks"));
  EXPECT_THAT(parsed(key_lines("\"hush\"")), says("quotes"));
  EXPECT_THAT(parsed(key_lines("A") + "\xEF\xBB\xBF[other]\n" + key_lines("B")), says("invisible character"));
  EXPECT_THAT(opened("", {{"AWS_ACCESS_KEY_ID", "ID"}, {"AWS_SECRET_ACCESS_KEY", "'hush'"}}),
              says("AWS_SECRET_ACCESS_KEY: it has quotes"));
  EXPECT_THAT(parsed(std::string("\xFF\xFE[\0d\0e\0", 8)), says("UTF-16"));
}

TEST(Credentials, ACommandKeepsItsQuotesAndYieldsToAKey) {
  EXPECT_EQ(parsed("[profile a]\ncredential_process=\"/a b/get\" --for \"x ;y\"\r\n"), "  \"/a b/get\" --for \"x ;y\"");
  EXPECT_EQ(parsed("credential_process = get\n" + key_lines("ID")), "ID hush ");
  EXPECT_THAT(parsed("credential_process = # none"), HasSubstr("has no access key"));
}

class CredentialsFile : public ::testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(file_); }
  void save(const std::string& text) const { std::ofstream(file_) << text; }

  const std::string file_ = ::testing::TempDir() + "weir_credentials_" + std::to_string(::getpid());
};

TEST_F(CredentialsFile, WinsOverTheVariablesIfItIsTheSetting) {
  save(key_lines("FILE"));
  Variables variables{{"AWS_SHARED_CREDENTIALS_FILE", file_}};
  EXPECT_EQ(opened("", variables), "FILE hush ");
  variables.insert({{"AWS_ACCESS_KEY_ID", "ID"}, {"AWS_SECRET_ACCESS_KEY", "S\n"}, {"AWS_SESSION_TOKEN", "T"}});
  EXPECT_EQ(opened("", variables), "ID S T");
  EXPECT_EQ(opened(file_, variables), "FILE hush ");
}

TEST_F(CredentialsFile, ThatOfAwsConfigCountsIfNoEarlierSourceHasAKey) {
  save("[default]\nregion = x\n[profile work]\n" + key_lines("CONFIG") + "[profile role]\nrole_arn = r\n");
  Variables variables{{"AWS_CONFIG_FILE", file_}};
  EXPECT_THAT(opened("", variables), HasSubstr("AWS_CONFIG_FILE names no file with a key"));
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "no-path";
  EXPECT_THAT(opened("", variables), HasSubstr("begin with /")) << "a profile without a key leaves it to the agent";
  variables["AWS_PROFILE"] = "role";
  EXPECT_THAT(opened("", variables), HasSubstr("AWS_CONFIG_FILE: " + file_ + ": the profile 'role' has role_arn"));
  variables["AWS_PROFILE"] = "work";
  EXPECT_EQ(opened("", variables), "CONFIG hush ");
  variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = file_;
  EXPECT_THAT(opened("", variables), HasSubstr("needs AWS_ROLE_ARN"));

  const std::string shared = file_ + ".shared";
  variables["AWS_SHARED_CREDENTIALS_FILE"] = shared;
  std::ofstream(shared) << "[other]\n" << key_lines("OTHER");
  EXPECT_EQ(opened("", variables), "CONFIG hush ");
  std::ofstream(shared) << "[work]\n" << key_lines("SHARED");
  EXPECT_EQ(opened("", variables), "SHARED hush ");
  std::filesystem::remove(shared);
}

TEST_F(CredentialsFile, ThatOfAwsConfigGivesRegionAndServerUnlessVariablesDo) {
  Variables variables{{"AWS_CONFIG_FILE", file_}};
  const auto place = [&variables] {
    const auto at = locate_bucket({.url = "s3://b"}, environment_of(variables));
    return at ? at->region + ' ' + at->authority : at.error().text;
  };
  EXPECT_EQ(place(), "us-east-1 b.s3.us-east-1.amazonaws.com") << "the file need not exist";
  save("[default]\nsqs =\n  endpoint_url = https://queue.example\nregion = eu-west-1\n");
  EXPECT_EQ(place(), "eu-west-1 b.s3.eu-west-1.amazonaws.com");
  save("[default]\nregion = far away\nendpoint_url = https://store.example\n");
  EXPECT_THAT(place(), HasSubstr("region in AWS_CONFIG_FILE must be"));
  variables["AWS_REGION"] = "here";
  EXPECT_EQ(place(), "here store.example");
  variables["AWS_ENDPOINT_URL"] = "https://other.example";
  EXPECT_EQ(place(), "here other.example");
}

TEST_F(CredentialsFile, OrBothVariablesMustExist) {
  EXPECT_THAT(opened(file_, {}), HasSubstr("bucket.credentials_file: " + file_ + " cannot be read"));
  EXPECT_THAT(opened(::testing::TempDir(), {}), HasSubstr("cannot be read"));
  EXPECT_THAT(opened("", {}), HasSubstr("--bucket-credentials-file"));
  EXPECT_THAT(opened("", {{"AWS_ACCESS_KEY_ID", "ID"}}), HasSubstr("AWS_SECRET_ACCESS_KEY"));
}

TEST_F(CredentialsFile, AWebIdentityNeedsARoleATokenAndASafeService) {
  const auto refusal = [](const Variables& variables) {
    const auto source = CredentialSource::open({.url = "https://127.0.0.1/b"}, environment_of(variables));
    return source ? "(no error)" : source.error().text;
  };
  Variables variables{{"AWS_WEB_IDENTITY_TOKEN_FILE", file_}};
  EXPECT_THAT(refusal(variables), HasSubstr("needs AWS_ROLE_ARN"));
  variables["AWS_ROLE_ARN"] = "role";
  EXPECT_THAT(refusal(variables), HasSubstr("cannot be read"));
  save("token");
  EXPECT_THAT(refusal(variables), HasSubstr("not at AWS"));
  variables["AWS_ENDPOINT_URL_STS"] = "http://sts.example";
  EXPECT_THAT(refusal(variables), HasSubstr("unencrypted"));
  variables["AWS_ENDPOINT_URL_STS"] = "https://127.0.0.1";
  EXPECT_EQ(refusal(variables), "(no error)");
  variables.insert({{"AWS_ACCESS_KEY_ID", "ID"}, {"AWS_SECRET_ACCESS_KEY", "S"}});
  EXPECT_EQ(opened("", variables), "ID S ");
}

TEST_F(CredentialsFile, IsReadAgainAndTheLastGoodKeyStays) {
  save(key_lines("OLD"));
  const auto source = CredentialSource::open({.credentials_file = file_}, environment_of({})).value();
  save("");
  EXPECT_EQ(source->current().key_id, "OLD");
  EXPECT_THAT(source->complaint(), HasSubstr(file_));
  save("credential_process = true");
  EXPECT_EQ(source->current().key_id, "OLD");
  EXPECT_THAT(source->complaint(), HasSubstr("needs a restart"));
  save(key_lines("NEW"));
  EXPECT_EQ(source->current().key_id, "NEW");
  EXPECT_EQ(source->complaint(), "");
}

}  // namespace
}  // namespace weir::broker::s3
