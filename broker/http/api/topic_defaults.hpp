// Defaults for patterns as clients name and see them (docs/api/topics.md#defaults-for-a-pattern). Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/core/state/tables/topics/defaults.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/service/access/rights.hpp"

namespace weir::broker::http {

/// Checks what follows /v1/topics/. The wildcards of a pattern become `*` and `**`, however they were spelt.
[[nodiscard]] std::expected<std::string, Failure> parse_topic_or_pattern(std::string_view name);

[[nodiscard]] std::string defaults_json(std::string_view pattern, const wire::TopicSettings& settings,
                                        const wire::SenderSettings& senders, const wire::Quota& quota);
/// Without limits if the pattern has none.
[[nodiscard]] wire::Quota quota_of(const Defaults& defaults, std::string_view pattern);
/// Those of the patterns that the caller has a right for.
[[nodiscard]] std::string all_defaults_json(const Defaults& defaults, const Caller& caller);
/// The `settings` of defaults_json().
[[nodiscard]] std::string pattern_settings_json(const wire::TopicSettings& settings,
                                                const wire::SenderSettings& senders, const wire::Quota& quota);

}  // namespace weir::broker::http
