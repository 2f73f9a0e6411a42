// How a topic inherits its settings (docs/api/topics.md#defaults-for-a-pattern). Pure: no thread rule. Deterministic.
#pragma once

#include <cstdint>
#include <vector>

#include "wire/topic.hpp"

namespace weir::broker {

struct KafkaConfigs;

/// How long a compacted topic remembers ids unless it says otherwise. Its offsets are retained for ever, and so would
/// be the ids of all events that were replaced.
inline constexpr std::uint64_t kCompactedDedupMs = std::uint64_t{60} * 60 * 1000;

/// A topic's own settings, then those of the patterns that match it, the most specific first.
using SettingLayers = std::vector<wire::TopicSettings>;

/// Each setting comes from the first layer that has it. The state stores this, and replicas compare it.
[[nodiscard]] wire::TopicSettings merged_settings(const SettingLayers& layers);

/// The same, but a compacted topic inherits no retention from beyond the layer that compacts it, and none from the
/// broker: those limits are `off`. Kafka's policy `compact,delete` still inherits. Retention goes by this.
[[nodiscard]] wire::TopicSettings effective_settings(SettingLayers layers, const KafkaConfigs& configs);

}  // namespace weir::broker
