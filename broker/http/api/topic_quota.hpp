// Reads and writes a pattern's quota and its usage as JSON (docs/api/topics.md#quotas). Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/core/ports/quota_usage.hpp"
#include "broker/service/failure.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// `value`: checked JSON. Null and "off" give a quota without limits.
[[nodiscard]] std::expected<wire::Quota, Failure> parse_quota(std::string_view value);
[[nodiscard]] std::string quota_json(const wire::Quota& quota);
[[nodiscard]] std::string usage_json(std::string_view pattern, const UsagePage& page);

}  // namespace weir::broker::http
