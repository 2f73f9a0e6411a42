// Kafka's configs of a topic, as they are changed and reported (docs/design/kafka.md#configs). `cleanup.policy`,
// `retention.ms` and `retention.bytes` are weir's settings; all others are stored as texts. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/kafka/protocol/admin_messages.hpp"
#include "broker/kafka/protocol/refusal.hpp"
#include "broker/service/limits.hpp"

namespace weir::broker::kafka {

using Configs = std::vector<DescribeConfigsResponse::Config>;

/// In order of name. The three settings are reported as they are in force, however they were set. `voters` are those of
/// the cluster.
[[nodiscard]] Configs topic_configs(const TopicInfo& topic, const HttpLimits& limits, std::size_t voters);
/// What clients and tools ask a broker for.
[[nodiscard]] Configs broker_configs(const HttpLimits& limits, std::size_t voters);
/// No `max.message.bytes` is reported that is more than a value may have.
[[nodiscard]] ConfigValue as_reported(ConfigValue config, const HttpLimits& limits);

enum class Others : std::uint8_t { stay = 1, go = 2 };

struct ConfigChange {
  /// For a TopicChange with the action `change`. Empty if none of the three is concerned.
  std::optional<wire::TopicChange> settings;
  wire::KafkaChange notes;

  /// Both in one entry, so that no topic is ever compacted without its lag.
  [[nodiscard]] wire::TopicChange joined() const;
};

/// `others`: what becomes of the configs that `edits` do not name. A config that the topic has with the same value is
/// never refused: earlier releases have stored any text, and tools send back what they have read.
[[nodiscard]] std::expected<ConfigChange, Refusal> change_configs(const TopicInfo& topic,
                                                                  const std::vector<ConfigEdit>& edits, Others others,
                                                                  const HttpLimits& limits, std::size_t voters);

}  // namespace weir::broker::kafka
