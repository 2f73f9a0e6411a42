// The settings of the bucket. The rest of the table is in config_settings.cpp.
#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"
#include "broker/s3/bucket_address.hpp"
#include "tls/outgoing/server.hpp"
#include "values/secret.hpp"

namespace weir::broker {
namespace {

/// Each upload of the tail is a request that the provider charges for.
constexpr std::uint64_t kTailEveryMsMin = 100;

row::Parsed set_bucket_url(Config& config, std::string_view text) {
  const std::string_view url = values::trim(text);
  if (auto checked = s3::check_bucket_url(url); !checked) { return checked; }
  config.bucket.url = url;
  return {};
}

row::Parsed set_bucket_region(Config& config, std::string_view text) {
  const std::string_view region = values::trim(text);
  if (!s3::is_region(region)) { return std::unexpected("must be the name of a region, such as eu-west-1"); }
  config.bucket.region = region;
  return {};
}

row::Parsed set_bucket_file(std::string& field, std::string_view path) {
  if (path.empty()) { return std::unexpected("must name a file"); }
  field = path;
  return {};
}

constexpr std::array<std::pair<std::string_view, BucketAddressing>, 3> kAddressingNames{
    {{"auto", BucketAddressing::automatic},
     {"path", BucketAddressing::path},
     {"virtual", BucketAddressing::virtual_hosted}}};

row::Parsed set_bucket_addressing(Config& config, std::string_view text) {
  for (const auto& [name, addressing] : kAddressingNames) {
    if (values::word(text) != name) { continue; }
    config.bucket.addressing = addressing;
    return {};
  }
  return std::unexpected("must be auto, path or virtual");
}

std::string show_bucket_addressing(const Config& config) {
  for (const auto& [name, addressing] : kAddressingNames) {
    if (addressing == config.bucket.addressing) { return std::string(name); }
  }
  return {};
}

row::Parsed set_bucket_proxy(Config& config, std::string_view text) {
  if (text.empty()) { return std::unexpected("must not be empty"); }
  if (const auto proxy = outgoing::read_proxy(text); !proxy) { return std::unexpected(proxy.error()); }
  config.bucket.proxy = values::trim(text);
  return {};
}

row::Parsed set_bucket_encryption(Config& config, std::string_view text) {
  for (const std::string_view name : {"AES256", "aws:kms", "aws:kms:dsse"}) {
    if (values::lower(values::trim(text)) != values::lower(name)) { continue; }
    config.bucket.encryption = name;
    return {};
  }
  return std::unexpected("must be AES256, aws:kms or aws:kms:dsse");
}

row::Parsed set_bucket_kms_key(Config& config, std::string_view text) {
  const std::string_view key = values::trim(text);
  if (key.empty() || !std::ranges::all_of(key, [](char c) { return c > ' ' && c <= '~'; })) {
    return std::unexpected("must be the id, the ARN or the alias of a key, without blanks");
  }
  config.bucket.kms_key = key;
  return {};
}

row::Parsed set_age_or_zero(std::uint64_t& field, std::string_view text) {
  if (values::trim(text) != "0" && values::parse_span_ms(text) != 0) {
    return row::assign(field, values::parse_age(text));
  }
  field = 0;
  return {};
}

std::string show_age_or_zero(std::uint64_t ms) {
  return ms == 0 ? "0s" : values::show_age(ms);
}

constexpr std::array kBucketRows = row::section(
    "Bucket",
    std::array{
        row::other("bucket.url", "bucket-url",
                   {.help = "S3-compatible bucket, and a prefix in it, for packs and the tail of the log",
                    .values = "`https://HOST/BUCKET/PREFIX`, `https://BUCKET.s3.example.com/PREFIX` or "
                              "`s3://BUCKET/PREFIX`; the prefix is optional",
                    .preset = "none",
                    .advice = "Give all members the same bucket settings. `s3://` means AWS, or the server in "
                              "`AWS_ENDPOINT_URL_S3` or `AWS_ENDPOINT_URL`."},
                   set_bucket_url, [](const Config& c) { return c.bucket.url; }),
        row::other(
            "bucket.addressing", "bucket-addressing",
            {.help = "Whether requests name the bucket in their path or in their host",
             .values = "`auto`, `path` or `virtual`",
             .advice = "`auto` takes what precedes `.s3.` in the host of `bucket.url` for the bucket, and else the "
                       "first part of the path. `virtual` falls back to the first label of the host instead, and "
                       "with `s3://` puts the bucket in front of the server's name."},
            set_bucket_addressing, show_bucket_addressing),
        row::other("bucket.region", "bucket-region",
                   {.help = "The region for which requests to the bucket are signed",
                    .values = "A name such as `eu-west-1`",
                    .preset = "the region in an AWS host name, else `AWS_REGION`, `AWS_DEFAULT_REGION`, the `region` "
                              "in `AWS_CONFIG_FILE` or `us-east-1`"},
                   set_bucket_region, [](const Config& c) { return c.bucket.region; }),
        row::other(
            "bucket.ca", "bucket-ca",
            {.help = "File with the certificate authority of the bucket's server",
             .values = "A PEM file",
             .preset = "the authorities that this machine trusts"},
            [](Config& c, std::string_view t) { return set_bucket_file(c.bucket.ca_file, t); },
            [](const Config& c) { return values::shown_file_name(c.bucket.ca_file); }),
        row::other(
            "bucket.credentials_file", "bucket-credentials-file",
            {.help = "File with the access key for the bucket, or with a credential_process that prints one",
             .values = "A file in the format of AWS's shared credentials file",
             .preset = "`AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`, else the file in "
                       "`AWS_SHARED_CREDENTIALS_FILE`, else the web identity in `AWS_WEB_IDENTITY_TOKEN_FILE`, else "
                       "the file in `AWS_CONFIG_FILE`, else a container's agent",
             .advice = "weir uses the profile in `AWS_PROFILE`, else `default`, else the only one of this file. A "
                       "changed key takes "
                       "effect with the next request, and a changed command after a restart. weir never asks an "
                       "instance metadata service. See [temporary keys](guides/bucket.md#temporary-keys)."},
            [](Config& c, std::string_view t) { return set_bucket_file(c.bucket.credentials_file, t); },
            [](const Config& c) { return values::shown_file_name(c.bucket.credentials_file); }),
        row::other("bucket.proxy", "bucket-proxy",
                   {.help = "HTTP proxy for requests to the bucket and to its token service",
                    .values = "A URL such as `http://proxy.example:3128`, or file:PATH",
                    .preset = "none",
                    .advice = "See [proxies](guides/security.md#outgoing-requests)."},
                   set_bucket_proxy, [](const Config& c) { return c.bucket.proxy; }),
        row::other("bucket.encryption", "bucket-encryption",
                   {.help = "The server-side encryption that uploads and copies ask for",
                    .values = "`AES256`, `aws:kms` or `aws:kms:dsse`",
                    .preset = "the bucket's default",
                    .advice = "Set it if the bucket's policy demands the header `x-amz-server-side-encryption`."},
                   set_bucket_encryption, [](const Config& c) { return c.bucket.encryption; }),
        row::other(
            "bucket.kms_key", "bucket-kms-key",
            {.help = "The KMS key for server-side encryption",
             .values = "A key's id, its ARN, or an alias such as `alias/events`",
             .preset = "the provider's key",
             .advice =
                 "It needs a `bucket.encryption` with KMS, and the rights `kms:GenerateDataKey` and `kms:Decrypt`."},
            set_bucket_kms_key, [](const Config& c) { return c.bucket.kms_key; }),
        row::toggle<[](auto& c) -> auto& { return c.bucket.allow_http; }>(
            "bucket.allow_http", "bucket-allow-http", SettingShape::toggle,
            {.help = "Allows plain HTTP to a bucket on another machine, or through a proxy",
             .advice = "Events then cross the network unencrypted."}),
        row::other(
            "bucket.keep_local", "bucket-keep-local",
            {.help = "Events that are stored in the bucket leave the local disk at this age, or earlier if it fills up",
             .values = "`0s`, or an age such as `60s`, `1h30m` or `7d`, up to 100 years",
             .advice = "Cover what consumers usually read: older events are slower to read, and unavailable while the "
                       "bucket is."},
            [](Config& c, std::string_view t) { return set_age_or_zero(c.node.packs.bucket.keep_local_ms, t); },
            [](const Config& c) { return show_age_or_zero(c.node.packs.bucket.keep_local_ms); }),
        row::bytes<[](auto& c) -> auto& { return c.node.packs.bucket.cache_bytes; }>(
            "bucket.cache_bytes", "bucket-cache-bytes",
            {.help = "Memory for blocks that were fetched from the bucket",
             .preset = "an eighth of `limits.memory`, at most 256 MiB",
             .advice = "Raise it if many consumers read different evicted events at the same time."}),
        row::other(
            "bucket.tail_every", "bucket-tail-every",
            {.help = "How often new log entries are uploaded",
             .values = "A time from `100ms` to `1d`",
             .advice = "It bounds what a restore from the bucket loses. A shorter time costs more requests."},
            [](Config& c, std::string_view t) {
              return row::assign(c.node.packs.bucket.tail_every_ms, values::parse_ms(t, kTailEveryMsMin, row::kMsMax));
            },
            [](const Config& c) { return values::show_age(c.node.packs.bucket.tail_every_ms); }),
        row::other(
            "bucket.delete_after", "bucket-delete-after",
            {.help = "How long an object stays in the bucket once the cluster no longer needs it",
             .values = "`0s`, or an age such as `60s`, `1h30m` or `7d`, up to 100 years",
             .advice = "It bounds how far back a restore can go, and how long erased events stay in the bucket."},
            [](Config& c, std::string_view t) { return set_age_or_zero(c.node.packs.bucket.delete_after_ms, t); },
            [](const Config& c) { return show_age_or_zero(c.node.packs.bucket.delete_after_ms); }),
        row::toggle<[](auto& c) -> auto& { return c.node.packs.bucket.is_read_only; }>(
            "bucket.read_only", "bucket-read-only", SettingShape::toggle,
            {.help = "Only reads from the bucket: nothing is uploaded, evicted or deleted",
             .advice = "For a restore drill that refers to the objects of another cluster."}),
    });

}  // namespace

std::vector<Setting> bucket_settings() {
  return {kBucketRows.begin(), kBucketRows.end()};
}

}  // namespace weir::broker
