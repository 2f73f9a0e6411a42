// Kafka's `orders.new` is weir's `orders/new`, so that rights and patterns hold for both. Pure: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace weir::broker {

/// Empty if Kafka cannot spell the topic: it is too long, or has a dot or a character that Kafka does not allow.
[[nodiscard]] std::optional<std::string> kafka_name(std::string_view topic);
/// Empty if the name is none that Kafka allows, or has an empty level or more than 16.
[[nodiscard]] std::optional<std::string> topic_of_kafka_name(std::string_view name);

}  // namespace weir::broker
