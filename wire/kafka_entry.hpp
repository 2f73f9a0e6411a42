// KAFKA entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/kafka.hpp"

namespace weir::wire {

/// KAFKA: what Kafka clients change besides events and settings.
struct KafkaEntry {
  std::uint64_t time_ms = 0;
  std::vector<KafkaChange> changes;  ///< each a request of its own
  friend bool operator==(const KafkaEntry&, const KafkaEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const KafkaEntry& entry);
[[nodiscard]] std::expected<KafkaEntry, Error> decode_kafka(const raft::Bytes& data);

}  // namespace weir::wire
