// Kafka Streams restores its stores from topics that it names so. Pure: no thread rule.
#pragma once

#include <string_view>

#include "values/partition_name.hpp"

namespace weir::broker {

/// `partition`: a topic, or a values::partition_name.
[[nodiscard]] inline bool is_changelog(std::string_view partition) {
  return values::whole_topic(partition).ends_with("-changelog");
}

}  // namespace weir::broker
