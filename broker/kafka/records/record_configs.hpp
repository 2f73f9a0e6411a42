// What a topic's configs ask of the batches that producers send (docs/design/kafka.md#configs). Values only: no thread
// rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/kafka/protocol/refusal.hpp"
#include "wire/outcome.hpp"

namespace weir::broker::kafka {

struct RecordConfigs {
  KafkaConfigs topic = {};
  std::uint64_t now_ms = 0;  ///< this node's clock, when the batch came

  /// `bytes`: of the batch as it was sent, compressed or not.
  [[nodiscard]] std::expected<void, Refusal> check_batch(std::size_t bytes) const;
  /// Checks a record's timestamp, or takes it away so that consumers get the log time.
  [[nodiscard]] std::expected<void, Refusal> settle_time(std::int64_t& time_ms) const;
};

/// For the response to a batch that was stored with these results; -1 = the producer's timestamps hold.
[[nodiscard]] std::int64_t append_time(const KafkaConfigs& topic, std::span<const wire::EventResult> results);

}  // namespace weir::broker::kafka
