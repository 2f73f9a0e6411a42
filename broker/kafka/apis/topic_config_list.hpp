// The topic configs of Kafka 0.11 to 4, and the values that one of those versions takes. Pure: no thread rule.
#pragma once

#include <expected>
#include <string_view>
#include <vector>

#include "broker/kafka/protocol/refusal.hpp"

namespace weir::broker::kafka {

inline constexpr const char* kRetentionMsConfig = "retention.ms";
inline constexpr const char* kRetentionBytesConfig = "retention.bytes";
inline constexpr const char* kMinReplicasConfig = "min.insync.replicas";

/// The error is INVALID_CONFIG, with a text that names the config and what it takes.
[[nodiscard]] std::expected<void, Refusal> check_config(std::string_view name, std::string_view value);

/// Whether words can be appended to it, and subtracted from it.
[[nodiscard]] bool is_list_config(std::string_view name);
/// The words of such a value, which point into it.
[[nodiscard]] std::vector<std::string_view> config_words(std::string_view value);

}  // namespace weir::broker::kafka
