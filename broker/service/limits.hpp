// Limits and timeouts of the HTTP port. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/core/ports/retention_limits.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker {

/// Keys and sources are stored with every event and compared; a kilobyte is more than any URI needs.
inline constexpr std::size_t kKeyBytesMax = 1024;
inline constexpr std::size_t kSourceBytesMax = 1024;
/// Limits for the headers stored with one event: their total size and their number.
inline constexpr std::size_t kKeptHeaderBytesMax = std::size_t{16} << 10U;
inline constexpr std::size_t kKeptHeadersMax = 64;

/// The defaults. Each comment names the answer, or what else happens, when the limit is reached.
struct HttpLimits {
  std::size_t header_bytes_max = std::size_t{16} << 10U;       ///< 431
  std::size_t headers_max = 64;                                ///< 431
  std::size_t request_line_bytes_max = std::size_t{4} << 10U;  ///< 414
  std::size_t event_bytes_max = wire::kEventBytesMax;          ///< 413
  std::size_t batch_bytes_max = wire::kBatchBytesMax;          ///< 413
  std::size_t batch_events_max = wire::kBatchEventsMax;        ///< 413
  std::size_t id_bytes_max = 256;                              ///< 400
  std::size_t json_depth_max = 64;                             ///< 400
  std::size_t connections_max = 10'000;                        ///< accepted and closed with 503
  std::size_t subscriptions_max = 64;                          ///< per WebSocket: error frame
  std::size_t outbound_bytes_max = std::size_t{1} << 20U;      ///< per client: reading the log pauses
  /// For request bodies and queued answers of all connections together: 503 overloaded.
  std::size_t bodies_bytes_max = std::size_t{256} << 20U;
  std::uint32_t header_timeout_ms = 10'000;     ///< 408, close
  std::uint32_t body_timeout_ms = 30'000;       ///< 408, close
  std::uint32_t idle_timeout_ms = 75'000;       ///< close, between requests
  std::uint32_t heartbeat_ms = 15'000;          ///< on streams
  std::uint32_t ping_timeout_ms = 30'000;       ///< WebSocket: close
  std::uint32_t handshake_timeout_ms = 10'000;  ///< WebSocket: close
  std::uint32_t stalled_write_ms = 60'000;      ///< client accepts no byte: connection dropped
  std::uint32_t publish_timeout_ms = 5'000;     ///< `timeout` default; 503 or 504
  bool websocket_deflate = false;               ///< whether a WebSocket's text messages may be compressed
  RetentionLimits retention = {};               ///< shown where a topic has no limits of its own
  std::uint64_t tombstones_ms = 0;              ///< likewise: PackLimits::tombstones_ms
  std::size_t kafka_partitions = 1;             ///< of a topic whose Kafka client names no number
  /// Kafka's INVALID_TRANSACTION_TIMEOUT. Flink asks for an hour.
  std::uint32_t transaction_timeout_max_ms = 7'200'000;
};

}  // namespace weir::broker
