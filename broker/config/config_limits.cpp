// The settings that limit memory, requests and times. The rest of the table is in config_settings.cpp.
#include <algorithm>
#include <array>

#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"

namespace weir::broker {
namespace {

/// Enough for an idle broker and a few of the largest batches.
constexpr std::uint64_t kMemoryMin = std::uint64_t{128} << 20U;

row::Parsed set_memory(Config& config, std::string_view text) {
  const auto bytes = values::parse_size(text, values::kSizeMax);
  if (bytes && *bytes < kMemoryMin) {
    return std::unexpected("must be at least " + values::show_size(kMemoryMin) + ", not " + values::quoted(text));
  }
  return row::assign(config.memory_max, bytes);
}

constexpr std::array kMemory = row::section(
    "Memory and load",
    std::array{
        row::other("limits.memory", "limit-memory",
                   {.help = "Memory that the whole process may use. Other limits follow from it unless they are set",
                    .values = "`128MiB` to `1024GiB`",
                    .preset = "three quarters of the memory of the machine, or of the cgroup's `memory.max` or "
                              "`memory.high`",
                    .advice = "Lower it if other programs share the machine. [Operating weir](operating.md#memory) "
                              "says what happens when it is used up."},
                   set_memory, [](const Config& c) { return values::show_size(c.memory_max); }),
        row::bytes<[](auto& c) -> auto& { return c.limits.bodies_bytes_max; }>(
            "limits.bodies_bytes", "limit-bodies-bytes",
            {.help = "Requests, responses and events queued for all clients together. Beyond it requests get 503 "
                     "`overloaded`, and readers wait",
             .preset = "a quarter of `limits.memory`, at most 1 GiB"}),
        row::bytes<[](auto& c) -> auto& { return c.limits.outbound_bytes_max; }>(
            "limits.outbound_bytes", "limit-outbound-bytes",
            {.help = "Events queued for one connection, all its subscriptions together. Beyond it the broker stops "
                     "reading the log for that connection until the client has caught up (backpressure)",
             .advice = "Raise it for a few fast readers on a slow network."}),
        row::count<[](auto& c) -> auto& { return c.limits.connections_max; }>(
            "limits.connections", "limit-connections",
            {.help = "HTTP, WebSocket and Kafka connections. Further ones get a 503 and are closed",
             .preset = "a quarter of `limits.memory` at 32 KiB each, within the limit of open files",
             .advice = "Also raise the limit of open files (`ulimit -n`)."}),
        row::count<[](auto& c) -> auto& { return c.limits.subscriptions_max; }>(
            "limits.subscriptions", "limit-subscriptions",
            {.help = "Subscriptions on one WebSocket. Further ones get an `error` frame"}),
        row::count<[](auto& c) -> auto& { return c.node.pending.requests_max; }>(
            "limits.pending_requests", "limit-pending-requests",
            {.help = "Writes that wait for the log. Further ones get 503 `overloaded`",
             .preset = "`65536`, or fewer if a sixteenth of `limits.memory` holds fewer at 1 KiB each"}),
        row::bytes<[](auto& c) -> auto& { return c.node.pending.bytes_max; }>(
            "limits.pending_bytes", "limit-pending-bytes",
            {.help = "Bytes of the writes that wait for the log. Beyond it writes get 503 `overloaded`",
             .preset = "a sixteenth of `limits.memory`, from 16 to 64 MiB"}),
        row::bytes<[](auto& c) -> auto& { return c.node.entry_cache_bytes; }>(
            "limits.entry_cache_bytes", "limit-entry-cache-bytes",
            {.help = "Newest log entries kept in memory for readers",
             .preset = "a sixteenth of `limits.memory`, at most 32 MiB",
             .advice = "Raise it if readers are often a little behind: they then read from memory instead of the "
                       "disk."}),
        row::bytes<[](auto& c) -> auto& { return c.node.checkpoints.ids_bytes; }>(
            "dedup.memory_bytes", "dedup-memory-bytes",
            {.help =
                 "Memory for event ids, about 20 bytes each. Beyond it older ids move to disk and keep 3 bytes each "
                 "in memory",
             .preset = "an eighth of `limits.memory`, at most 256 MiB",
             .advice = "Raise it if clients often send duplicates of ids that are millions of events old: a duplicate "
                       "of an id on disk costs a disk read."}),
        row::bytes<[](auto& c) -> auto& { return c.node.packs.old_reads_bytes_per_s; }>(
            "limits.old_reads_bytes_per_s", "limit-old-reads-bytes-per-s",
            {.help = "How much all readers of old events together get from disk per second while publishers are busy",
             .preset = "8 MiB for each processor, at least 16 MiB and at most 128 MiB",
             .advice = "Raise it if consumers catch up too slowly. Publishers slow down when processors run short."}),
    });

constexpr std::array kRequests = row::section(
    "Requests",
    std::array{
        row::bytes<[](auto& c) -> auto& { return c.limits.event_bytes_max; }, wire::kEventBytesMax>(
            "limits.event_bytes", "limit-event-bytes", {.help = "Largest event. Larger ones get 413"}),
        row::bytes<[](auto& c) -> auto& { return c.limits.batch_bytes_max; }, wire::kBatchBytesMax>(
            "limits.batch_bytes", "limit-batch-bytes",
            {.help = "Most bytes of payload in a batch; its body may be half as long again. Larger batches get 413"}),
        row::count<[](auto& c) -> auto& { return c.limits.batch_events_max; }, wire::kBatchEventsMax>(
            "limits.batch_events", "limit-batch-events", {.help = "Most events in a batch. Larger batches get 413"}),
        row::count<[](auto& c) -> auto& { return c.limits.id_bytes_max; }, 256>(
            "limits.id_bytes", "limit-id-bytes", {.help = "Longest event id. Longer ones get 400"}),
        row::count<[](auto& c) -> auto& { return c.limits.json_depth_max; }, 1024>(
            "limits.json_depth", "limit-json-depth", {.help = "Deepest nesting of JSON. Deeper JSON gets 400"}),
        row::bytes<[](auto& c) -> auto& { return c.limits.header_bytes_max; }, (1ULL << 20U)>(
            "limits.header_bytes", "limit-header-bytes", {.help = "Size of a request's headers. Larger ones get 431"}),
        row::count<[](auto& c) -> auto& { return c.limits.headers_max; }>("limits.headers", "limit-headers",
                                                                          {.help = "Number of headers. More get 431"}),
        row::bytes<[](auto& c) -> auto& { return c.limits.request_line_bytes_max; }, (1ULL << 20U)>(
            "limits.request_line_bytes", "limit-request-line-bytes",
            {.help = "Length of the request line, without the value of access_token. Longer ones get 414"}),
    });

constexpr std::array kTimeouts =
    row::section("Client timeouts",
                 std::array{
                     row::ms<[](auto& c) -> auto& { return c.limits.publish_timeout_ms; }>(
                         "limits.publish_timeout_ms", "limit-publish-timeout-ms",
                         {.help = "How long a write waits for its outcome if the request names no `timeout`. After it "
                                  "the response is 503 or 504"}),
                     row::ms<[](auto& c) -> auto& { return c.limits.header_timeout_ms; }>(
                         "limits.header_timeout_ms", "limit-header-timeout-ms",
                         {.help = "How long a request's headers may take. After it the response is 408"}),
                     row::ms<[](auto& c) -> auto& { return c.limits.body_timeout_ms; }>(
                         "limits.body_timeout_ms", "limit-body-timeout-ms",
                         {.help = "How long a request's body may take. After it the response is 408"}),
                     row::ms<[](auto& c) -> auto& { return c.limits.idle_timeout_ms; }>(
                         "limits.idle_timeout_ms", "limit-idle-timeout-ms",
                         {.help = "An idle HTTP connection is closed after this time",
                          .advice = "Keep it above the idle timeout of a proxy in front of the broker."}),
                     row::ms<[](auto& c) -> auto& { return c.limits.heartbeat_ms; }>(
                         "limits.heartbeat_ms", "limit-heartbeat-ms",
                         {.help = "A stream without events sends a heartbeat this often",
                          .advice = "Keep it below the idle timeout of a proxy in front of the broker."}),
                     row::ms<[](auto& c) -> auto& { return c.limits.stalled_write_ms; }>(
                         "limits.stalled_write_ms", "limit-stalled-write-ms",
                         {.help = "A client that accepts no byte for this long is disconnected"}),
                     row::ms<[](auto& c) -> auto& { return c.limits.handshake_timeout_ms; }>(
                         "limits.handshake_timeout_ms", "limit-handshake-timeout-ms",
                         {.help = "How long a WebSocket's closing handshake may take"}),
                     row::ms<[](auto& c) -> auto& { return c.limits.ping_timeout_ms; }>(
                         "limits.ping_timeout_ms", "limit-ping-timeout-ms",
                         {.help = "A WebSocket whose client does not respond to a ping within this time is closed"}),
                     row::ms<[](auto& c) -> auto& { return c.limits.transaction_timeout_max_ms; }>(
                         "kafka.transaction_timeout_max_ms", "kafka-transaction-timeout-max-ms",
                         {.help = "Longest `transaction.timeout.ms` of a Kafka producer. A longer one gets "
                                  "`INVALID_TRANSACTION_TIMEOUT`",
                          .advice = "This is Kafka's `transaction.max.timeout.ms`."}),
                 });

constexpr std::array kElections = row::section(
    "Elections",
    std::array{
        row::ms<[](auto& c) -> auto& { return c.node.election_timeout_min_ms; }>(
            "raft.election_timeout_min_ms", "election-timeout-min-ms",
            {.help = "Shortest time without a leader's heartbeat after which a member calls an election",
             .advice = "Raise both election timeouts and the heartbeat if members are often paused. Writes then wait "
                       "longer after a leader has failed. Elections adapt to slow disks and links by themselves."}),
        row::ms<[](auto& c) -> auto& { return c.node.election_timeout_max_ms; }>(
            "raft.election_timeout_max_ms", "election-timeout-max-ms",
            {.help = "Longest time without a heartbeat after which a member calls an election. Each member "
                     "picks a random time between the two. This one must be at least one tick above "
                     "the shortest"}),
        row::ms<[](auto& c) -> auto& { return c.node.heartbeat_ms; }>(
            "raft.heartbeat_ms", "heartbeat-ms",
            {.help = "A leader sends heartbeats this often. At most half of `raft.election_timeout_min_ms`"}),
        row::ms<[](auto& c) -> auto& { return c.node.tick_ms; }>(
            "raft.tick_ms", "tick-ms", {.help = "Resolution of these times. At most `raft.heartbeat_ms`"}),
        row::other(
            "raft.stale_after_ms", "stale-after-ms",
            {.help = "A member that is behind or has no contact with a leader, and makes no progress for this long, is "
                     "stale: it is not ready, and sends its subscribers to others. So is one that lags three times as "
                     "far",
             .values = "`off`, or `500ms` to `1h`",
             .advice = "Keep it above the time that an election takes. With `off`, the subscribers of a member that is "
                       "cut off wait without an error."},
            [](Config& c, std::string_view t) {
              return row::set_limit(c.node.cluster.stale_after_ms, t,
                                    [](std::string_view text) { return values::parse_ms(text, 500, 3'600'000); });
            },
            [](const Config& c) {
              return c.node.cluster.stale_after_ms == 0 ? std::string("off")
                                                        : std::to_string(c.node.cluster.stale_after_ms);
            }),
    });

}  // namespace

std::vector<Setting> limit_settings() {
  std::vector<Setting> all(kMemory.begin(), kMemory.end());
  all.insert(all.end(), kRequests.begin(), kRequests.end());
  all.insert(all.end(), kTimeouts.begin(), kTimeouts.end());
  all.insert(all.end(), kElections.begin(), kElections.end());
  return all;
}

}  // namespace weir::broker
