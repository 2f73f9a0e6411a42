// The setting `kafka_configs` of a topic: those of Kafka's configs that have an effect and are no other setting. Pure:
// no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/http/api/problem.hpp"

namespace weir::broker::http {

inline constexpr std::string_view kKafkaConfigsSetting = "kafka_configs";

/// `body` has a topic's settings. Empty if it does not name this one; null stands for the defaults.
[[nodiscard]] std::expected<std::optional<KafkaConfigs>, Failure> parse_kafka_configs(std::string_view body);

/// An element of a dry run's `not_counted`.
struct ConfigLoss {
  std::string_view effect;
  std::string_view detail;
};
/// What a compacted topic may lose by this change. `tombstones_ms`: the broker's own.
[[nodiscard]] std::vector<ConfigLoss> config_losses(const KafkaConfigs& before, const KafkaConfigs& after,
                                                    std::uint64_t tombstones_ms);

/// Adds the setting to a JSON object, unless all configs are the defaults.
[[nodiscard]] std::string with_kafka_configs(std::string settings, const KafkaConfigs& configs);

/// The texts that mean `configs`, and those of `stored` that this setting does not cover.
[[nodiscard]] std::vector<wire::NamedBytes> replace_kafka_configs(std::vector<wire::NamedBytes> stored,
                                                                  const KafkaConfigs& configs);

}  // namespace weir::broker::http
