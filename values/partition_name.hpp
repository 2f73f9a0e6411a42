// How the partitions of a topic are named in the log: partition 0 of T is T itself, and partition k is T$k. No name
// that a client may use has a `$`, and `$` sorts before all that it may have, so a topic's partitions follow it
// directly (docs/design/kafka.md#partitions). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace weir::values {

/// Apply changes the settings of all partitions of a topic in one step.
inline constexpr std::uint32_t kPartitionsMax = 1000;
/// "$999"
inline constexpr std::size_t kPartitionSuffixBytesMax = 4;

struct PartitionName {
  std::string_view topic;
  std::uint16_t number = 0;
};

[[nodiscard]] constexpr PartitionName split_partition(std::string_view name) {
  unsigned number = 0;
  unsigned weight = 1;
  for (std::size_t size = 1; size <= kPartitionSuffixBytesMax && size < name.size(); ++size, weight *= 10) {
    const char c = name[name.size() - size];
    if (c == '$' && number != 0) { return {name.substr(0, name.size() - size), static_cast<std::uint16_t>(number)}; }
    if (c < '0' || c > '9') { break; }
    number += weight * static_cast<unsigned>(c - '0');
  }
  return {name, 0};
}

/// The topic that `name` is, or is a partition of.
[[nodiscard]] constexpr std::string_view whole_topic(std::string_view name) {
  return split_partition(name).topic;
}

/// True for the name of any partition but the first.
[[nodiscard]] constexpr bool is_later_partition(std::string_view name) {
  return split_partition(name).number != 0;
}

[[nodiscard]] inline std::string partition_name(std::string_view topic, std::uint32_t number) {
  return number == 0 ? std::string(topic) : std::string(topic).append(1, '$').append(std::to_string(number));
}

}  // namespace weir::values
