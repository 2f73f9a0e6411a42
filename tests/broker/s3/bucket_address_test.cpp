#include "broker/s3/bucket_address.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/broker/s3/environment.hpp"

namespace weir::broker::s3 {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

/// `SERVER HOST-HEADER BUCKET ROOT|PREFIX REGION`, or the error.
std::string located(const BucketSettings& settings, const Variables& variables = {}) {
  const auto at = locate_bucket(settings, environment_of(variables));
  if (!at) { return at.error().text; }
  return at->server.text() + ' ' + at->authority + ' ' + at->bucket + ' ' + at->root + '|' + at->prefix + ' ' +
         at->region;
}

TEST(BucketAddress, ThePathNamesBucketAndPrefix) {
  EXPECT_EQ(located({"https://store.example/b/x/y"}), "https://store.example:443 store.example b /b|x/y/ us-east-1");
  EXPECT_EQ(located({"HTTPS://S3.Example.org:9000/b//X%20y/"}),
            "https://s3.example.org:9000 s3.example.org:9000 b /b|X y/ us-east-1");
  EXPECT_EQ(located({"http://[::1]:9000/b"}), "[::1]:9000 [::1]:9000 b /b| us-east-1");
  EXPECT_EQ(located({"https://s3.eu-west-1.amazonaws.com/b/x"}),
            "https://s3.eu-west-1.amazonaws.com:443 s3.eu-west-1.amazonaws.com b /b|x/ eu-west-1");
}

TEST(BucketAddress, WhatPrecedesS3InAHostIsTheBucket) {
  EXPECT_EQ(located({"https://b.s3.eu-west-1.amazonaws.com/x"}),
            "https://b.s3.eu-west-1.amazonaws.com:443 b.s3.eu-west-1.amazonaws.com b |x/ eu-west-1");
  EXPECT_THAT(located({"https://s3-logs.a.s3-us-west-2.amazonaws.com"}), HasSubstr(" s3-logs.a | us-west-2"));
  EXPECT_THAT(located({"https://b.s3.dualstack.ap-south-1.amazonaws.com"}), HasSubstr(" b | ap-south-1"));
  EXPECT_THAT(located({"https://b.s3.amazonaws.com/"}), HasSubstr(" b | us-east-1"));
  EXPECT_THAT(located({"https://b.s3.store.example/x"}), HasSubstr(" b |x/ "));
}

TEST(BucketAddress, TheSchemeS3MeansAwsOrItsEndpointVariable) {
  EXPECT_EQ(located({"s3://b/100%"}, {{"AWS_REGION", "eu-north-1"}}),
            "https://b.s3.eu-north-1.amazonaws.com:443 b.s3.eu-north-1.amazonaws.com b |100%/ eu-north-1");
  EXPECT_THAT(located({"s3://a.b"}), HasSubstr(" s3.us-east-1.amazonaws.com a.b /a.b| "));
  EXPECT_THAT(located({"s3://b", "cn-north-1"}), HasSubstr(" b.s3.cn-north-1.amazonaws.com.cn "));
  EXPECT_EQ(located({"s3://b/x"}, {{"AWS_ENDPOINT_URL", "https://eu.s3.store.example/"}}),
            "https://eu.s3.store.example:443 eu.s3.store.example b /b|x/ us-east-1");
  EXPECT_THAT(located({"s3://b"}, {{"AWS_ENDPOINT_URL_S3", "store"}}), StartsWith("AWS_ENDPOINT_URL_S3 must"));
}

TEST(BucketAddress, TheSettingDecidesWhetherHostOrPathNamesTheBucket) {
  const auto path = [](const char* url) { return BucketSettings{.url = url, .addressing = BucketAddressing::path}; };
  const auto host = [](const char* url) {
    return BucketSettings{.url = url, .addressing = BucketAddressing::virtual_hosted};
  };
  EXPECT_THAT(located(path("https://minio.s3.svc.example/b/x")), HasSubstr(" minio.s3.svc.example b /b|x/ "));
  EXPECT_THAT(located(path("s3://b/x")), HasSubstr(" s3.us-east-1.amazonaws.com b /b|x/ "));
  EXPECT_THAT(located(host("https://b.cos.store.example/x")), HasSubstr(" b.cos.store.example b |x/ "));
  EXPECT_THAT(located(host("https://a.b.s3.store.example")), HasSubstr(" a.b | "));
  EXPECT_THAT(located(host("s3://a.b/x"), {{"AWS_ENDPOINT_URL", "https://store.example:9000"}}),
              HasSubstr(" a.b.store.example:9000 a.b |x/ "));
  EXPECT_THAT(located(host("https://127.0.0.1/b")), HasSubstr("bucket.addressing"));
  EXPECT_THAT(located(host("s3://b"), {{"AWS_ENDPOINT_URL", "https://127.0.0.1"}}), HasSubstr("bucket.addressing"));
  EXPECT_TRUE(check_bucket_url("https://b.cos.store.example"));
  EXPECT_THAT(located({"https://b.cos.store.example"}), StartsWith("bucket.url must name a bucket"));
}

TEST(BucketAddress, TheRegionComesFromTheSettingThenTheHostThenTheEnvironment) {
  const Variables both{{"AWS_REGION", "first"}, {"AWS_DEFAULT_REGION", "second"}};
  EXPECT_THAT(located({"https://s3.eu-west-1.amazonaws.com/b", "given"}, both), HasSubstr("| given"));
  EXPECT_THAT(located({"https://s3.eu-west-1.amazonaws.com/b"}, both), HasSubstr("| eu-west-1"));
  EXPECT_THAT(located({"https://store.example/b"}, both), HasSubstr("| first"));
  EXPECT_THAT(located({"s3://b"}, {{"AWS_REGION", ""}, {"AWS_DEFAULT_REGION", "second"}}), HasSubstr("| second"));
  EXPECT_THAT(located({"s3://b"}, {{"AWS_REGION", "EU (Ireland)"}}), StartsWith("AWS_REGION must"));
}

TEST(BucketAddress, PlainHttpNeedsLoopbackOrPermission) {
  EXPECT_THAT(located({"http://127.0.0.1:9000/b"}), StartsWith("127.0.0.1:9000 "));
  EXPECT_THAT(located({"http://localhost/b"}), StartsWith("localhost:80 localhost "));
  EXPECT_THAT(located({"http://s3:8333/b"}), HasSubstr("--bucket-allow-http"));
  EXPECT_THAT(located({"s3://b"}, {{"AWS_ENDPOINT_URL", "http://s3:8333"}}), HasSubstr("--bucket-allow-http"));
  EXPECT_THAT(located({.url = "http://s3:8333/b", .allow_http = true}), StartsWith("s3:8333 "));
  EXPECT_THAT(located({.url = "http://localhost/b", .ca_file = "ca.pem"}), StartsWith("bucket.ca needs"));
}

TEST(BucketAddress, AMalformedUrlIsRefusedAndNotRepeated) {
  for (const char* url : {"",
                          "hush",
                          "hush/b",
                          "ftp://hush/b",
                          "https://hush",
                          "https://hush/",
                          "https:///hush",
                          "s3://",
                          "s3:///hush",
                          "https://id:hush@host/b",
                          "https://id:hush/more@host/b",
                          "s3://id:hush@b",
                          "https://host/b?X-Amz-Signature=hush",
                          "https://host:hush/b",
                          "https://hush:0/b",
                          "https://hu sh/b",
                          "https://host/hu sh",
                          "https://host/b/../hush",
                          "https://host/b/hush%",
                          "https://host/b/hush%0d%0a",
                          "s3://b/hush\n."}) {
    EXPECT_THAT(located({url}), AllOf(StartsWith("bucket.url must"), Not(HasSubstr("hush")))) << url;
  }
}

}  // namespace
}  // namespace weir::broker::s3
