// A token's rights as Kafka's "authorized operations", a bit for each. Net thread only.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/kafka/apis/call.hpp"

namespace weir::broker::kafka {

[[nodiscard]] std::int32_t cluster_operations();
[[nodiscard]] std::int32_t topic_operations(const Call& call, std::string_view kafka_topic);
[[nodiscard]] std::int32_t group_operations(const Call& call, std::string_view group);

}  // namespace weir::broker::kafka
