#include "broker/core/features/kafka/assignment.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/core/state/tables/kafka/kafka_groups.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Takes a big-endian number of `size` bytes off the front, or what is left of it.
[[nodiscard]] std::uint32_t take_big_endian(std::string_view& bytes, std::size_t size) {
  std::uint32_t number = 0;
  for (const char byte : bytes.substr(0, size)) { number = (number << 8U) | static_cast<unsigned char>(byte); }
  bytes.remove_prefix(std::min(size, bytes.size()));
  return number;
}

/// Every version begins alike: version int16, then an array of {topic: string, partitions: array of int32}.
void read_assignment(std::string_view bytes, std::vector<std::string>& partitions) {
  static_cast<void>(take_big_endian(bytes, 2));
  for (std::uint32_t topics = take_big_endian(bytes, 4); topics > 0 && !bytes.empty(); --topics) {
    const std::uint32_t size = take_big_endian(bytes, 2);
    if (size > std::min(bytes.size(), wire::kKafkaNameBytesMax)) { return; }
    std::string topic(bytes.substr(0, size));
    bytes.remove_prefix(size);
    std::ranges::replace(topic, '.', '/');
    for (std::uint32_t count = take_big_endian(bytes, 4); count > 0 && bytes.size() >= 4; --count) {
      const std::uint32_t number = take_big_endian(bytes, 4);
      if (number >= values::kPartitionsMax || partitions.size() >= kGroupOffsetsMax) { return; }
      partitions.push_back(values::partition_name(topic, number));
    }
  }
}

}  // namespace

std::vector<std::string> assigned_partitions(const wire::KafkaGeneration& generation) {
  std::vector<std::string> partitions;
  if (generation.protocol_type != "consumer") { return partitions; }
  for (const wire::KafkaMember& member : generation.members) { read_assignment(member.assignment, partitions); }
  std::ranges::sort(partitions);
  partitions.erase(std::ranges::unique(partitions).begin(), partitions.end());
  return partitions;
}

}  // namespace weir::broker
