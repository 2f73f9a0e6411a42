// Where requests for a bucket go: what the forms of bucket.url mean. Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/runtime/web_address.hpp"
#include "broker/s3/bucket_settings.hpp"
#include "values/source.hpp"

namespace weir::broker::s3 {

struct BucketAddress {
  WebAddress server;
  std::string authority;  ///< for the header Host
  std::string bucket;
  std::string root;    ///< the path of the bucket: `/BUCKET`, or empty if the host names it
  std::string prefix;  ///< of all keys, not encoded; empty, or ends with `/`
  std::string region;
};

/// Checks only the form. The error begins with "must", and never repeats the URL, which may hold a password.
[[nodiscard]] std::expected<void, std::string> check_bucket_url(std::string_view url);
[[nodiscard]] bool is_region(std::string_view name);

/// The error names the setting.
[[nodiscard]] std::expected<BucketAddress, std::string> locate_bucket(const BucketSettings& settings,
                                                                      const values::Environment& environment);

/// One of AWS's variables, without blanks and quotes; empty if it is not set.
[[nodiscard]] std::string aws_variable(const values::Environment& environment, const std::string& name);

}  // namespace weir::broker::s3
