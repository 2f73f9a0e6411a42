// The S3 client: a storage::ObjectStore in a bucket of any S3-compatible server. Its calls block, so never make one on
// a net thread or the core. It follows no redirect, and connects only to hosts that are configured.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "broker/runtime/log.hpp"
#include "broker/s3/bucket_settings.hpp"
#include "storage/bucket/object_store.hpp"
#include "values/input_error.hpp"
#include "values/source.hpp"

namespace weir::broker {

/// Makes no request, and reads the environment only now. The error names the bad setting or file.
[[nodiscard]] std::expected<std::shared_ptr<storage::ObjectStore>, values::InputError> open_bucket(
    const BucketSettings& settings, const values::Environment& environment = values::process_environment,
    const RenewalReport& report = {});
/// `log` outlives the bucket.
[[nodiscard]] RenewalReport log_renewals(const Log& log);

}  // namespace weir::broker
