// What `weir push` reads: Retry-After and files with secrets. tests/cluster/commands/push_test.py runs the command.
#include <gtest/gtest.h>

#include "clients/cli/push/push_endpoint.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::cli {
namespace {

TEST(Push, ReadsRetryAfterAsSecondsOrADate) {
  const auto now = std::chrono::system_clock::from_time_t(784'111'770);
  for (const char* text :
       {"7", "Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"}) {
    EXPECT_EQ(parse_retry_after(text, now), std::chrono::seconds(7)) << text;
  }
  for (const char* text : {"99999999999999999999999", "Fri, 31 Dec 9999 23:59:59 GMT"}) {
    EXPECT_EQ(parse_retry_after(text, now), kPushDelayMax) << text;
  }
  for (const char* text : {"", "-1", "soon"}) { EXPECT_FALSE(parse_retry_after(text, now)) << text; }
}

TEST(Push, ReadsSecretsAsPeopleSaveThem) {
  const auto signature = [](const std::string& bytes) {
    const test::InputFile file(bytes);
    const auto signer = WebhookSigner::from_file(file.name());
    return signer ? signer->sign("msg_1", "1", "{}") : "error: " + signer.error().text;
  };
  const std::string key(43, 'A');
  const std::string expected = signature("whsec_" + key + "=");
  EXPECT_TRUE(expected.starts_with("v1,")) << expected;
  EXPECT_EQ(signature("\xEF\xBB\xBFwhsec_" + key + "=\r\n"), expected);
  EXPECT_TRUE(signature("\"whsec_" + key + "\"\n").contains("it has quotes around it"));
  EXPECT_EQ(signature(key + "=\nwhsec_" + key + "\n"), expected + ' ' + expected);
  for (const std::string& bytes : {std::string("\n"), std::string("whsec_AAAA"), "whsec_" + key + "!"}) {
    EXPECT_TRUE(signature(bytes).starts_with("error: ")) << bytes;
    EXPECT_FALSE(signature(bytes).contains("AAAA"));
  }
}

}  // namespace
}  // namespace weir::cli
