#include "broker/s3/bucket_address.hpp"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>
#include <vector>

#include "broker/s3/credentials.hpp"
#include "values/percent.hpp"
#include "values/typed.hpp"

namespace weir::broker::s3 {
namespace {

constexpr std::string_view kUrlForms = "https://HOST/BUCKET/PREFIX or s3://BUCKET/PREFIX";
constexpr std::string_view kS3Scheme = "s3://";
/// Keys have at most 1024 bytes, and weir's own part needs some of them.
constexpr std::size_t kUrlBytesMax = 768;
constexpr std::size_t kRegionBytesMax = 64;

using Words = std::vector<std::string>;

/// A URL before the environment is applied.
struct BucketUrl {
  std::optional<WebAddress> server;  ///< none: s3://
  std::string bucket;
  bool is_virtual_hosted = false;
  std::string prefix;
};

/// Leaves out empty parts.
Words split_at(std::string_view text, char separator) {
  Words parts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(separator), text.size());
    if (end > 0) { parts.emplace_back(text.substr(0, end)); }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.';
}

bool is_control(char c) {
  return static_cast<unsigned char>(c) < ' ' || c == '\x7f';
}

/// The last label of a host that is `s3`, or begins with `s3-` as in AWS's older names; npos if there is none.
std::size_t service_label(const Words& labels) {
  // The last two labels are the domain.
  for (std::size_t i = labels.size() < 2 ? 0 : labels.size() - 2; i-- > 0;) {
    if (labels[i] == "s3" || labels[i].starts_with("s3-")) { return i; }
  }
  return std::string::npos;
}

/// What stands before `.s3.`; empty if nothing does.
std::string before_service_label(const std::string& host) {
  const Words labels = split_at(host, '.');
  const std::size_t service = service_label(labels);
  std::string bucket;
  for (std::size_t i = 0; service != std::string::npos && i < service; ++i) {
    bucket += (i == 0 ? "" : ".") + labels[i];
  }
  return bucket;
}

/// Empty if the path names the bucket.
std::string bucket_in_host(const std::string& host, BucketAddressing addressing) {
  if (addressing == BucketAddressing::path) { return {}; }
  std::string bucket = before_service_label(host);
  if (bucket.empty() && addressing == BucketAddressing::virtual_hosted) { bucket = host.substr(0, host.find('.')); }
  return bucket;
}

std::string region_in_host(const std::string& host) {
  if (!is_at_aws(host)) { return {}; }
  const Words labels = split_at(host, '.');
  for (std::size_t i = service_label(labels); i < labels.size(); ++i) {
    const std::string name = labels[i].starts_with("s3-") ? labels[i].substr(3) : labels[i];
    if (std::ranges::count(name, '-') >= 2 && name.back() >= '0' && name.back() <= '9') { return name; }
  }
  return {};
}

std::optional<WebAddress> server_at(const values::Url& url) {
  const Endpoint endpoint{.host = values::lower(url.server.host), .port = url.server.port};
  if (!is_address(endpoint) && !std::ranges::all_of(endpoint.host, is_name_character)) { return std::nullopt; }
  return WebAddress{.endpoint = endpoint, .scheme = url.is_tls ? Scheme::https : Scheme::http};
}

std::expected<BucketUrl, std::string> parse_bucket_url(std::string_view url, BucketAddressing addressing) {
  const auto malformed = std::unexpected("must be a URL such as " + std::string(kUrlForms));
  if (url.find_first_of("@?#") != std::string_view::npos) {
    return std::unexpected("must have no user, query or fragment; give the access key with --bucket-credentials-file");
  }
  if (url.size() > kUrlBytesMax) { return malformed; }
  BucketUrl parsed;
  std::optional<std::string> path;
  if (values::lower(url).starts_with(kS3Scheme)) {
    path = std::string(url.substr(kS3Scheme.size()));
    if (path->starts_with('/')) { return malformed; }
  } else {
    const auto web = values::parse_url(url);
    if (!web) { return std::unexpected(malformed.error() + "; it " + web.error()); }
    parsed.server = server_at(*web);
    if (!parsed.server) { return malformed; }
    const Endpoint& endpoint = parsed.server->endpoint;
    if (addressing == BucketAddressing::virtual_hosted && (is_address(endpoint) || !endpoint.host.contains('.'))) {
      return std::unexpected("must have a host such as BUCKET.store.example, because bucket.addressing is virtual");
    }
    parsed.bucket = bucket_in_host(endpoint.host, addressing);
    parsed.is_virtual_hosted = !parsed.bucket.empty();
    path = values::percent_decoded(web->target);
  }
  if (!path || std::ranges::any_of(*path, is_control)) { return malformed; }
  for (const std::string& segment : split_at(*path, '/')) {
    if (segment == "." || segment == "..") { return std::unexpected("must have no . or .. in its path"); }
    if (parsed.bucket.empty()) {
      parsed.bucket = segment;
    } else {
      parsed.prefix += segment + '/';
    }
  }
  if (parsed.bucket.empty() || !std::ranges::all_of(parsed.bucket, is_name_character)) {
    return std::unexpected("must name a bucket, as in " + std::string(kUrlForms));
  }
  return parsed;
}

/// The first of these variables that is set, else the line of the profile in AWS_CONFIG_FILE. It may be empty.
std::expected<values::Given, values::InputError> aws_setting(const values::Environment& environment,
                                                             std::initializer_list<const char*> variables,
                                                             std::string Profile::* line,
                                                             const std::string& line_name) {
  for (const char* const name : variables) {
    if (std::string value = aws_variable(environment, name); !value.empty()) {
      return values::Given{std::move(value), name};
    }
  }
  const auto profile = aws_profile(environment, kConfigFileVariable);
  if (!profile) { return std::unexpected(profile.error()); }
  return values::Given{(*profile).*line, line_name + " in " + kConfigFileVariable};
}

std::expected<std::string, values::InputError> choose_region(const BucketSettings& settings, const BucketUrl& url,
                                                             const values::Environment& environment) {
  if (!settings.region.empty()) { return settings.region; }
  if (std::string named = url.server ? region_in_host(url.server->endpoint.host) : ""; !named.empty()) { return named; }
  const auto region = aws_setting(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"}, &Profile::region, "region");
  if (!region) { return std::unexpected(region.error()); }
  if (region->value.empty()) { return "us-east-1"; }
  if (is_region(region->value)) { return region->value; }
  return std::unexpected(region->origin + " must be the name of a region, such as eu-west-1");
}

/// Finds the server for s3://.
std::expected<void, values::InputError> choose_server(BucketUrl& url, const std::string& region,
                                                      BucketAddressing addressing,
                                                      const values::Environment& environment) {
  url.is_virtual_hosted = addressing == BucketAddressing::virtual_hosted;
  const auto given =
      aws_setting(environment, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, &Profile::endpoint_url, "endpoint_url");
  if (!given) { return std::unexpected(given.error()); }
  if (!given->value.empty()) {
    const std::string& name = given->origin;
    const auto web = values::parse_url(given->value);
    url.server = web && web->target == "/" ? server_at(*web) : std::nullopt;
    if (!url.server) {
      return std::unexpected(name + " must be a URL without a path, such as https://s3.example:9000");
    }
    if (!url.is_virtual_hosted) { return {}; }
    if (is_address(url.server->endpoint)) {
      return std::unexpected(name + " must have a host name, because bucket.addressing is virtual");
    }
    url.server->endpoint.host.insert(0, url.bucket + '.');
    return {};
  }
  // AWS's certificate covers one label in front of `s3`.
  if (addressing == BucketAddressing::automatic) { url.is_virtual_hosted = !url.bucket.contains('.'); }
  const std::string host = (url.is_virtual_hosted ? url.bucket + '.' : "") + "s3." + region + aws_domain(region);
  url.server = WebAddress{.endpoint = {host, 443}, .scheme = Scheme::https};
  return {};
}

std::string authority_of(const WebAddress& server) {
  const std::string text = server.endpoint.text();
  const bool is_default_port = server.endpoint.port == (server.scheme == Scheme::https ? 443 : 80);
  return is_default_port ? text.substr(0, text.rfind(':')) : text;
}

}  // namespace

std::expected<void, std::string> check_bucket_url(std::string_view url) {
  const auto parsed = parse_bucket_url(url, BucketAddressing::automatic);
  if (parsed || parse_bucket_url(url, BucketAddressing::virtual_hosted)) { return {}; }
  return std::unexpected(parsed.error());
}

bool is_region(std::string_view name) {
  return !name.empty() && name.size() <= kRegionBytesMax && std::ranges::all_of(name, is_name_character);
}

std::expected<BucketAddress, values::InputError> locate_bucket(const BucketSettings& settings,
                                                               const values::Environment& environment) {
  if (const auto checked = check_aws_variables(environment); !checked) { return std::unexpected(checked.error()); }
  auto url = parse_bucket_url(settings.url, settings.addressing);
  if (!url) { return std::unexpected("bucket.url " + url.error()); }
  const auto region = choose_region(settings, *url, environment);
  if (!region) { return std::unexpected(region.error()); }
  if (!url->server) {
    if (const auto chosen = choose_server(*url, *region, settings.addressing, environment); !chosen) {
      return std::unexpected(chosen.error());
    }
  }
  const WebAddress& server = *url->server;
  if (server.scheme == Scheme::http && !may_be_plain(server.endpoint, settings)) {
    return std::unexpected("bucket.url would send events unencrypted to " +
                           (settings.proxy.empty() ? server.endpoint.host : "the proxy") +
                           "; use https://, or add --bucket-allow-http");
  }
  if (server.scheme == Scheme::http && !settings.ca_file.empty()) {
    return std::unexpected("bucket.ca needs a bucket.url with https://");
  }
  if (!settings.kms_key.empty() && !settings.encryption.starts_with("aws:kms")) {
    return std::unexpected("bucket.kms_key needs --bucket-encryption aws:kms");
  }
  return BucketAddress{.server = server,
                       .authority = authority_of(server),
                       .bucket = url->bucket,
                       .root = url->is_virtual_hosted ? "" : '/' + url->bucket,
                       .prefix = url->prefix,
                       .region = *region};
}

bool may_be_plain(const Endpoint& host, const BucketSettings& settings) {
  return settings.allow_http || (settings.proxy.empty() && (is_loopback(host) || host.host == "localhost"));
}

std::expected<outgoing::Server, values::InputError> server_for(const values::Url& url, const BucketSettings& settings) {
  auto proxy = outgoing::read_proxy(settings.proxy);
  if (!proxy) { return std::unexpected("bucket.proxy " + proxy.error()); }
  outgoing::Server server{.address = url.server, .authority = url.authority, .proxy = *std::move(proxy)};
  if (!url.is_tls) { return server; }
  const auto trust = tls::client_context(settings.ca_file);
  if (!trust) { return std::unexpected("bucket.ca: " + trust.error()); }
  server.trust = *trust;
  return server;
}

bool is_at_aws(const std::string& host) {
  return host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn");
}

std::string aws_domain(const std::string& region) {
  return region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com";
}

std::string aws_variable(const values::Environment& environment, const std::string& name) {
  const std::string value = environment ? environment(name).value_or("") : "";
  return std::string(values::trim(value));
}

std::expected<void, std::string> check_aws_variables(const values::Environment& environment) {
  for (const char* const name :
       {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_CONFIG_FILE",
        "AWS_SHARED_CREDENTIALS_FILE", "AWS_ROLE_ARN", "AWS_ROLE_SESSION_NAME"}) {
    const std::string value = aws_variable(environment, name);
    if (const auto plain = values::trim_checked(value); !plain) {
      return std::unexpected(name + (": " + plain.error()));
    }
  }
  return {};
}

}  // namespace weir::broker::s3
