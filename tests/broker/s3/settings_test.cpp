#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/config/config.hpp"
#include "tests/broker/s3/environment.hpp"

namespace weir::broker::s3 {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using Flags = decltype(ConfigSources::flags);

ConfigSources given(const Flags& flags) {
  return {.flags = flags, .environment = environment_of({})};
}

std::string refusal_of(const Flags& flags) {
  const auto loaded = load_config(given(flags));
  return loaded ? "(no error)" : loaded.error().text;
}

TEST(BucketSettings, AgesMayBeZeroOrShort) {
  const Flags flags{{"bucket-keep-local", "0s"}, {"bucket-delete-after", "200ms"}, {"bucket-tail-every", "100ms"}};
  const BucketLimits limits = load_config(given(flags)).value().config.node.packs.bucket;
  EXPECT_EQ(limits.keep_local_ms, 0U);
  EXPECT_EQ(limits.delete_after_ms, 200U);
  EXPECT_EQ(limits.tail_every_ms, 100U);
  EXPECT_THAT(refusal_of({{"bucket-tail-every", "99ms"}}), HasSubstr("bucket.tail_every"));
  EXPECT_THAT(refusal_of({{"bucket-keep-local", "7"}}), HasSubstr("bucket.keep_local"));
}

TEST(BucketSettings, TheCacheIsAnEighthOfTheMemoryUpTo256MiB) {
  const auto cache_mib = [](const char* memory) {
    return load_config(given({{"limit-memory", memory}})).value().config.node.packs.bucket.cache_bytes >> 20U;
  };
  EXPECT_EQ(cache_mib("256MiB"), 32U);
  EXPECT_EQ(cache_mib("8GiB"), 256U);
}

TEST(BucketSettings, AnUnsafeUrlStopsTheStart) {
  EXPECT_THAT(refusal_of({{"bucket-url", "http://store.example/b"}}), HasSubstr("--bucket-allow-http"));
  EXPECT_EQ(refusal_of({{"bucket-url", "http://store.example/b"}, {"bucket-allow-http", "true"}}), "(no error)");
  EXPECT_THAT(refusal_of({{"bucket-url", "https://id:hush@store.example/b"}}),
              AllOf(HasSubstr("bucket.url (flag --bucket-url)"), Not(HasSubstr("hush"))));
  EXPECT_THAT(refusal_of({{"bucket-url", ""}}), HasSubstr("bucket.url"));
}

TEST(BucketSettings, AProxyIsAPlainUrlWithoutAPassword) {
  for (const char* proxy : {"", "hush:3128", "https://hush", "socks5://hush", "http://hush/a", "http://ann:hush@proxy",
                            "file:/dev/null", "file:/dev/zero"}) {
    EXPECT_THAT(refusal_of({{"bucket-proxy", proxy}}), AllOf(HasSubstr("bucket.proxy"), Not(HasSubstr("hush"))));
  }
  const std::string proxy = "http://127.0.0.1:3128";
  EXPECT_THAT(refusal_of({{"bucket-url", "http://127.0.0.1/b"}, {"bucket-proxy", proxy}}), HasSubstr("unencrypted"));
  EXPECT_THAT(refusal_of({{"jwt-keys-proxy", proxy}}), HasSubstr("https://"));
}

TEST(BucketSettings, AKmsKeyNeedsEncryptionWithKms) {
  Flags flags{
      {"bucket-url", "https://store.example/b"}, {"bucket-kms-key", "alias/a"}, {"bucket-encryption", "aes256"}};
  EXPECT_THAT(refusal_of(flags), HasSubstr("bucket.kms_key needs"));
  flags["bucket-encryption"] = "aws:kms";
  EXPECT_EQ(refusal_of(flags), "(no error)");
  flags["bucket-kms-key"] = "a\r\nb: c";
  EXPECT_THAT(refusal_of(flags), HasSubstr("without blanks"));
  EXPECT_THAT(refusal_of({{"bucket-encryption", "yes"}}), HasSubstr("AES256"));
}

TEST(BucketSettings, ThoseOfTheConnectionCanBeReadAlone) {
  const Flags flags{{"bucket-url", "http://store.example/b"}, {"bucket-region", "r"},        {"bucket-ca", "ca"},
                    {"bucket-credentials-file", "file"},      {"bucket-allow-http", "true"}, {"http", "wrong"}};
  const BucketSettings bucket = load_settings(given(flags), {"bucket.url", "bucket.region", "bucket.ca",
                                                             "bucket.credentials_file", "bucket.allow_http"})
                                    .value()
                                    .bucket;
  EXPECT_EQ(bucket.url + ' ' + bucket.region + ' ' + bucket.ca_file + ' ' + bucket.credentials_file,
            "http://store.example/b r ca file");
  EXPECT_TRUE(bucket.allow_http);
}

}  // namespace
}  // namespace weir::broker::s3
