#include "broker/runtime/limit_log.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

constexpr auto kLimitRows = std::to_array<LimitRow>({
    // --- all ports for clients
    {Limit::connections, "connections", "limits.connections", "the node has all the connections that it allows",
     "raise it, or find who has them with GET /v1/connections"},
    {Limit::connection_share, "connection_share", "limits.connections",
     "one client holds more than its share of scarce connections", "raise it, or make this client open fewer"},
    {Limit::open_files, "open_files", "ulimit -n", "the process has no file descriptor left", "raise it"},
    {Limit::header_timeout, "header_timeout", "limits.header_timeout_ms", "a request's head arrives too slowly",
     "check the client and its network"},
    {Limit::body_timeout, "body_timeout", "limits.body_timeout_ms", "a request's body arrives too slowly",
     "send smaller requests, or raise it"},
    {Limit::idle_timeout, "idle_timeout", "limits.idle_timeout_ms", "a connection sends no request", "none is needed",
     LogLevel::debug},
    {Limit::stalled_write, "stalled_write", "limits.stalled_write_ms", "a client has stopped reading",
     "find out why the client has stopped reading"},
    {Limit::buffer_memory, "buffer_memory", "limits.bodies_bytes", "requests in transit fill their memory",
     "raise it, or send fewer large requests at once"},
    // --- HTTP and WebSocket
    {Limit::request_head, "request_head", "limits.header_bytes, limits.headers, limits.request_line_bytes",
     "a request's line or headers are too long", "raise it, or send shorter headers"},
    {Limit::request_size, "request_size", "limits.event_bytes, limits.batch_bytes, limits.batch_events",
     "an event or batch is too large", "send smaller events or batches"},
    {Limit::request_field, "request_field", "that of the field", "a field is too long, too deep or too frequent",
     "correct the client"},
    {Limit::pipelined_bytes, "pipelined_bytes", "64 KiB", "a client keeps sending while its read waits",
     "send nothing on a connection that waits for events"},
    {Limit::sign_in, "sign_in", "5 s, 4 KiB", "a WebSocket sends no token", "send the token first", LogLevel::info},
    {Limit::ping_timeout, "ping_timeout", "limits.ping_timeout_ms", "a WebSocket responds to no ping",
     "check the client and its network", LogLevel::info},
    {Limit::close_timeout, "close_timeout", "limits.handshake_timeout_ms", "a WebSocket does not confirm its close",
     "none is needed", LogLevel::debug},
    {Limit::subscriptions, "subscriptions", "limits.subscriptions", "a connection has too many subscriptions",
     "raise it, or subscribe to patterns"},
    {Limit::subscription_memory, "subscription_memory", "limits.memory", "subscriptions fill their memory",
     "raise it, or add nodes"},
    {Limit::key_memory, "key_memory", "compact.key_bytes", "a read's keys do not fit into memory",
     "raise it, or read fewer topics"},
    {Limit::claims, "claims", "256", "a WebSocket has too many claims in flight", "claim more events at a time"},
    {Limit::holds, "holds", "64", "a WebSocket holds too many keys", "delete keys, or use more connections"},
    {Limit::backups, "backups", "2", "too many backups run at once", "take one backup after the other"},
    {Limit::watchers, "watchers", "32", "too many clients watch the consensus", "close some consoles"},

    // --- Kafka's connections
    {Limit::kafka_login_bytes, "kafka_login_bytes", "32 KiB", "a client sends too much before it authenticates",
     "make the client authenticate first"},
    {Limit::kafka_request_bytes, "kafka_request_bytes", "100 MiB for Produce, else 16 MiB", "a request is too large",
     "send smaller requests, or check the client's protocol and its use of TLS"},
    {Limit::kafka_request_elements, "kafka_request_elements", "250,000", "a request has too many elements",
     "name fewer partitions in a request"},
    {Limit::kafka_produce_time, "kafka_produce_time", "half its timeout", "a Produce takes too long to store",
     "send smaller requests, or allow more time"},
    {Limit::kafka_unconfirmed, "kafka_unconfirmed", "1,024 partitions", "too many partitions have unconfirmed batches",
     "none is needed", LogLevel::info},
    {Limit::kafka_idle, "kafka_idle", "10 min", "a connection sends no request", "none is needed", LogLevel::debug},
    {Limit::kafka_transactions, "kafka_transactions", "those of transactions", "transactions are too large or too many",
     "commit more often"},

    // --- Kafka's groups and transactions
    {Limit::kafka_groups, "kafka_groups", "10,000 groups, 64 MiB; 50,000 offsets each", "the table of groups is full",
     "remove unused groups: weir group rm"},
    {Limit::kafka_group_members, "kafka_group_members", "1,000 members, 4 MiB", "a group has too many consumers",
     "split the group"},

    // --- tables
    {Limit::quota, "quota", "that of the pattern", "a pattern's quota is used up",
     "raise it, or remove events or topics"},
    {Limit::ids, "ids", "256 MiB forever, 8 MiB leased", "permanent or leased ids fill their table",
     "keep fewer ids forever, or release leased ones"},
    {Limit::schedule, "schedule", "384 MiB delayed, 128 MiB with ttl",
     "delayed events or expiring keys fill their table", "cancel delayed events, or delete keys"},
    {Limit::topic_settings, "topic_settings", "that of the table", "a table of topic settings is full",
     "remove unused settings or closed topics"},
    {Limit::removed_events, "removed_events", "100,000", "too many removed events await their erasure",
     "erase them: weir purge"},
    {Limit::groups, "groups", "that of the table", "a table of groups or leases is full",
     "remove unused groups, or commit what is finished"},
    {Limit::tokens, "tokens", "10,000 tokens, 250,000 revocations", "there are too many tokens or revocations",
     "remove unused tokens, or lift revocations"},

    // --- the peer port
    {Limit::peer_handshakes, "peer_handshakes", "64 at once", "too many callers are in a handshake",
     "let only members reach the peer port"},
    {Limit::peer_handshake_timeout, "peer_handshake_timeout", "10 s", "a caller does not finish its handshake",
     "let only members reach the peer port"},
    {Limit::peer_authentication, "peer_authentication", "8 failures a second, 32 from all addresses",
     "callers keep failing to authenticate", "check the caller's secret or certificate"},
    {Limit::peer_copies, "peer_copies", "4 under one name", "several processes call under one name",
     "stop the processes that use this member's name"},
    {Limit::peer_frame, "peer_frame", "16 MiB, 64 KiB in a handshake", "a peer sends a frame that is too large",
     "check what runs at that address"},
    {Limit::peer_silence, "peer_silence", "5 s", "a peer sends nothing", "check that member and the network"},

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
