#include "broker/runtime/limit_log.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

constexpr auto kLimitRows = std::to_array<LimitRow>({
    // --- all ports for clients
    {Limit::connections, "connections", "limits.connections", "raise it, or add nodes"},
    {Limit::header_timeout, "header_timeout", "limits.header_timeout_ms", "check the client and its network"},
    {Limit::body_timeout, "body_timeout", "limits.body_timeout_ms", "send smaller requests, or raise it"},
    {Limit::idle_timeout, "idle_timeout", "limits.idle_timeout_ms", "none is needed", LogLevel::debug},
    {Limit::stalled_write, "stalled_write", "limits.stalled_write_ms", "find out why the client has stopped reading"},
    {Limit::buffer_memory, "buffer_memory", "limits.bodies_bytes", "raise it, or send fewer large requests at once"},
    // --- HTTP and WebSocket

    // --- Kafka's connections
    {Limit::kafka_login_bytes, "kafka_login_bytes", "32 KiB", "make the client authenticate first"},
    {Limit::kafka_request_bytes, "kafka_request_bytes", "100 MiB for Produce, else 16 MiB",
     "send smaller requests, or check the client's protocol and its use of TLS"},
    {Limit::kafka_request_elements, "kafka_request_elements", "250,000", "name fewer partitions in a request"},
    {Limit::kafka_produce_time, "kafka_produce_time", "half its timeout", "send smaller requests, or allow more time"},
    {Limit::kafka_unconfirmed, "kafka_unconfirmed", "1,024 partitions", "none is needed", LogLevel::info},
    {Limit::kafka_idle, "kafka_idle", "10 min", "none is needed", LogLevel::debug},
    {Limit::kafka_transactions, "kafka_transactions", "those of transactions", "commit more often"},

    // --- Kafka's groups and transactions
    {Limit::kafka_groups, "kafka_groups", "10,000 groups, 64 MiB; 50,000 offsets each",
     "remove unused groups: weir group rm"},
    {Limit::kafka_group_members, "kafka_group_members", "1,000 members, 4 MiB", "split the group"},

    // --- tables

    // --- the peer port

});

static_assert(kLimitRows.size() == static_cast<std::size_t>(Limit::count));
static_assert(std::ranges::all_of(kLimitRows, [](const LimitRow& row) {
  return &row == &kLimitRows.at(static_cast<std::size_t>(row.limit));
}));

}  // namespace

std::span<const LimitRow> limit_rows() {
  return kLimitRows;
}

void LimitLog::report(Limit limit, const LimitHit& hit) {
  const auto at = static_cast<std::size_t>(limit);
  Tally& tally = tallies_.at(at);
  tally.count.fetch_add(1, std::memory_order_relaxed);
  const auto left_out = log_ == nullptr ? std::nullopt : tally.lines.admit();
  if (!left_out) { return; }
  const LimitRow& row = kLimitRows.at(at);
  log_->write(row.level, "a limit was reached",
              {{"limit", row.name},
               {"bound", row.bound},
               {"from", hit.from},
               {"by", hit.by},
               {"detail", hit.detail},
               {"advice", row.advice},
               {"lines_left_out", *left_out}});
}

}  // namespace weir::broker
