// Where requests for a bucket go: what the forms of bucket.url mean. Any thread.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/runtime/web_address.hpp"
#include "broker/s3/bucket_settings.hpp"
#include "tls/outgoing/server.hpp"
#include "values/input_error.hpp"
#include "values/source.hpp"
#include "values/url.hpp"

namespace weir::broker::s3 {

struct BucketAddress {
  WebAddress server;
  std::string authority;  ///< for the header Host
  std::string bucket;
  std::string root;    ///< the path of the bucket: `/BUCKET`, or empty if the host names it
  std::string prefix;  ///< of all keys, not encoded; empty, or ends with `/`
  std::string region;
};

/// Checks only the form, for any addressing. The error begins with "must", and never repeats the URL, which may hold a
/// password.
[[nodiscard]] std::expected<void, std::string> check_bucket_url(std::string_view url);
[[nodiscard]] bool is_region(std::string_view name);

/// The error names the setting.
[[nodiscard]] std::expected<BucketAddress, values::InputError> locate_bucket(const BucketSettings& settings,
                                                                             const values::Environment& environment);

/// Whether the settings allow plain HTTP to this host.
[[nodiscard]] bool may_be_plain(const Endpoint& host, const BucketSettings& settings);
/// The way to the bucket's server or to its token service. Reads the files of bucket.ca and bucket.proxy.
[[nodiscard]] std::expected<outgoing::Server, values::InputError> server_for(const values::Url& url,
                                                                             const BucketSettings& settings);

[[nodiscard]] bool is_at_aws(const std::string& host);
/// With a dot in front.
[[nodiscard]] std::string aws_domain(const std::string& region);
/// One of AWS's variables, trimmed; empty if it is not set.
[[nodiscard]] std::string aws_variable(const values::Environment& environment, const std::string& name);
/// Refuses quotes and invisible characters around those variables that may be any text.
[[nodiscard]] std::expected<void, std::string> check_aws_variables(const values::Environment& environment);

}  // namespace weir::broker::s3
