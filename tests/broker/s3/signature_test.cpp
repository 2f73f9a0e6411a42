// The examples are those of "Signature Calculations for the Authorization Header: Transferring Payload in a Single
// Chunk", in the API reference of Amazon S3.
#include "broker/s3/signature.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace weir::broker::s3 {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr std::time_t kMay24th2013 = 1'369'353'600;

Fields signed_headers(Request request, const std::string& session_token = "") {
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  request.headers["x-amz-content-sha256"] = payload_hash(request.body);
  const Credentials example{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", session_token};
  sign(request, example, "us-east-1", kMay24th2013);
  return request.headers;
}

TEST(Signature, IsThatOfAwsForARangedGet) {
  const Fields headers = signed_headers({.method = "GET", .path = "/test.txt", .headers = {{"range", "bytes=0-9"}}});
  EXPECT_EQ(headers.at("x-amz-date"), "20130524T000000Z");
  EXPECT_EQ(headers.at("authorization"),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
}

TEST(Signature, IsThatOfAwsForAPut) {
  const Fields headers = signed_headers(
      {.method = "PUT",
       .path = "/test$file.text",
       .headers = {{"date", "Fri, 24 May 2013 00:00:00 GMT"}, {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
       .body = "Welcome to Amazon S3."});
  EXPECT_EQ(headers.at("x-amz-content-sha256"), "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072");
  EXPECT_THAT(headers.at("authorization"),
              EndsWith("=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
}

TEST(Signature, IsThatOfAwsForAParameterWithoutAValue) {
  EXPECT_THAT(signed_headers({.method = "GET", .path = "/", .query = {{"lifecycle", ""}}}).at("authorization"),
              EndsWith("=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
}

TEST(Signature, IsThatOfAwsForAList) {
  const Fields headers = signed_headers({.method = "GET", .path = "/", .query = {{"prefix", "J"}, {"max-keys", "2"}}});
  EXPECT_THAT(headers.at("authorization"),
              EndsWith("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(Signature, CoversTheSessionToken) {
  const Fields headers = signed_headers({.method = "GET", .path = "/a"}, "token");
  EXPECT_EQ(headers.at("x-amz-security-token"), "token");
  EXPECT_THAT(headers.at("authorization"), HasSubstr(";x-amz-security-token,"));
}

TEST(Signature, SlashesAreEncodedOnlyInTheQuery) {
  EXPECT_EQ(target_of({.method = "GET", .path = "/a b/ü+~", .query = {{"prefix", "a b/+="}}}),
            "/a%20b/%C3%BC%2B~?prefix=a%20b%2F%2B%3D");
}

}  // namespace
}  // namespace weir::broker::s3
