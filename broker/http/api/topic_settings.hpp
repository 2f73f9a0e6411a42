// Reads and writes a topic's settings as JSON. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/retention_limits.hpp"
#include "broker/http/api/problem.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

struct ParsedSettings {
  wire::TopicSettings settings;
  wire::SenderChange senders;  ///< what the body names
  bool unsets_compact = false;
  std::uint16_t partitions = 0;  ///< 0 = as many as it has
  bool unsets_copied_ids = false;
  bool unsets_expire = false;
  std::optional<wire::Quota> quota = {};  ///< if the body names it
  friend bool operator==(const ParsedSettings&, const ParsedSettings&) = default;
};

/// Parses {"retention":{"age":"7d","bytes":"1GiB","count":1000},"dedup":"12h","lines":"data","id_from":"json:/id",
/// "keep":"x-github-event"}. Each of the first four is a value, "off", or null for the default. Those that the body
/// omits, or all if it is empty, become `unnamed`. The others are lists of texts, or null for none. Empty and
/// impossible values are errors.
[[nodiscard]] std::expected<ParsedSettings, Failure> parse_settings(std::string_view body, wire::Setting unnamed);
[[nodiscard]] wire::TopicChange change_of(const ParsedSettings& parsed, std::string topic, wire::TopicAction action);

/// The settings as they were set, null for the others; those for senders only if there are any. parse_settings() can
/// read the result.
[[nodiscard]] std::string settings_json(const wire::TopicSettings& settings, const wire::SenderSettings& senders);
/// The settings in force, with those of the broker filled in.
[[nodiscard]] std::string in_force_json(const wire::TopicSettings& settings, const RetentionLimits& limits,
                                        const wire::SenderSettings& senders);

/// The offsets and size of each partition, as an array.
[[nodiscard]] std::string partitions_json(const std::vector<PartitionInfo>& partitions);

}  // namespace weir::broker::http
