// Reads and writes a topic's settings as JSON. Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/retention_limits.hpp"
#include "broker/http/api/problem.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// Parses {"retention":{"age":"7d"},"dedup":"12h"} and the other rows of values/topic_settings.hpp into a change
/// without topic and action. A wire::Setting that the body omits becomes `unnamed`. Empty and impossible values are
/// errors.
[[nodiscard]] std::expected<wire::TopicChange, Failure> parse_settings(std::string_view body, wire::Setting unnamed);
/// The member `assuming` of such a body: the PUTs of patterns that a dry run takes as done.
[[nodiscard]] std::expected<std::vector<wire::TopicChange>, Failure> parse_assumed(std::string_view body);
/// wire::OmittedSettings::slots of a PUT with this body, which must be valid.
[[nodiscard]] std::uint8_t omitted_slots(std::string_view body);
/// Completes what parse_settings() has returned.
[[nodiscard]] wire::TopicChange change_of(wire::TopicChange change, std::string topic, wire::TopicAction action);

/// The settings as they were set, null for the others; those for senders only if there are any. parse_settings() can
/// read the result.
[[nodiscard]] std::string settings_json(const wire::TopicSettings& settings, const wire::SenderSettings& senders);
/// The settings in force, with those of the broker filled in.
[[nodiscard]] std::string in_force_json(const wire::TopicSettings& settings, const RetentionLimits& limits,
                                        const wire::SenderSettings& senders);

/// The offsets and size of each partition, as an array.
[[nodiscard]] std::string partitions_json(const std::vector<PartitionInfo>& partitions);

}  // namespace weir::broker::http
