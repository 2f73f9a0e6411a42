// Reads what the leader of a Kafka group has assigned to a member. Pure: no thread rule.
#pragma once

#include <string>
#include <vector>

#include "wire/kafka.hpp"

namespace weir::broker {

/// The partitions of all members, by values::partition_name, sorted and each once. Only the assignments of consumers
/// are known, not those of Kafka Connect's workers, for example. One that is malformed counts as far as it can be read.
[[nodiscard]] std::vector<std::string> assigned_partitions(const wire::KafkaGeneration& generation);

}  // namespace weir::broker
