// Counts and logs each limit that closes a connection or refuses a request, on whatever port. A limit has a value here,
// a row in limit_log.cpp, and a row in docs/api/limits.md, which a test compares. Thread-safe; outlived by its log.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "broker/runtime/log.hpp"
#include "broker/runtime/log_rate.hpp"

namespace weir::broker {

enum class Limit : std::uint8_t {
  // --- all ports for clients
  connections,
  connection_share,
  open_files,
  header_timeout,
  body_timeout,
  idle_timeout,
  stalled_write,
  buffer_memory,
  // --- HTTP and WebSocket
  request_head,
  request_size,
  request_field,
  pipelined_bytes,
  sign_in,
  ping_timeout,
  close_timeout,
  subscriptions,
  subscription_memory,
  key_memory,
  claims,
  holds,
  backups,
  watchers,

  // --- Kafka's connections
  kafka_login_bytes,
  kafka_request_bytes,
  kafka_request_elements,
  kafka_produce_time,
  kafka_unconfirmed,
  kafka_idle,
  kafka_transactions,

  // --- Kafka's groups and transactions
  kafka_groups,
  kafka_group_members,

  // --- tables
  quota,
  ids,
  schedule,
  topic_settings,
  removed_events,
  groups,
  tokens,

  // --- the peer port
  peer_handshakes,
  peer_handshake_timeout,
  peer_authentication,
  peer_copies,
  peer_frame,
  peer_silence,

  count,
};

struct LimitRow {
  Limit limit;
  std::string_view name;    ///< in the log, in the metric's label, and in the manual
  std::string_view bound;   ///< its setting, or else its value, as the manual writes it
  std::string_view cause;   ///< how a client reaches it
  std::string_view advice;  ///< what the operator can do
  LogLevel level = LogLevel::warn;
};

/// In the order of Limit.
[[nodiscard]] std::span<const LimitRow> limit_rows();

/// Who has reached a limit.
struct LimitHit {
  std::string_view from = {};    ///< an address
  std::string_view by = {};      ///< a principal or a member
  std::string_view detail = {};  ///< such as the size that was asked for; must hold no secret
};

class LimitLog {
 public:
  /// For each limit, so that a flood at one hides no other.
  static constexpr unsigned kLinesPerWindow = 5;
  static constexpr std::chrono::seconds kWindow{60};

  /// Without a log, it only counts.
  explicit LimitLog(const Log* log) : log_(log) {}

  void report(Limit limit, const LimitHit& hit);
  /// Since the start.
  [[nodiscard]] std::uint64_t count(Limit limit) const {
    return tallies_.at(static_cast<std::size_t>(limit)).count.load(std::memory_order_relaxed);
  }

 private:
  struct Tally {
    std::atomic<std::uint64_t> count = 0;
    LogRate lines{kLinesPerWindow, kWindow};
  };

  const Log* log_;
  std::array<Tally, static_cast<std::size_t>(Limit::count)> tallies_;
};

}  // namespace weir::broker
