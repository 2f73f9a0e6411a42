#include "broker/service/metrics/metrics.hpp"

#include <algorithm>
#include <string_view>

#include "broker/service/metrics/process_metrics.hpp"
#include "broker/service/metrics/topic_counts.hpp"
#include "values/version.hpp"

namespace weir::broker {

namespace {

void add_node(MetricsText& out, const NodeStatus& status) {
  const auto gauge = [&](std::string_view name, std::string_view help, std::uint64_t value) {
    out.gauge(name, help, value);
  };
  gauge("weir_raft_term", "Current term.", status.term.value);
  gauge("weir_raft_is_leader", "1 on the leader.", status.role == raft::Role::leader ? 1 : 0);
  gauge("weir_raft_has_leader", "1 while a leader is known.", status.leader ? 1 : 0);
  gauge("weir_raft_first_index", "First log index this node still has.", status.first_index.value);
  gauge("weir_raft_last_index", "Last log index.", status.last_index.value);
  gauge("weir_raft_durable_index", "Last log index on this disk.", status.durable_index.value);
  gauge("weir_raft_commit_index", "Commit index.", status.commit_index.value);
  gauge("weir_raft_applied_index", "Last applied index.", status.applied_index.value);
  gauge("weir_position", "Position of the last event applied. The same on every node.", status.position.value);
  gauge("weir_members", "Members of the cluster. The same on every node.", status.members.size());
  gauge("weir_ready", "1 while this node serves reads and writes.", status.is_ready() ? 1 : 0);
  gauge("weir_draining", "1 while this node is drained or stops.", status.phase == Phase::draining ? 1 : 0);
  gauge("weir_stale", "1 while this node is stale or lagging: its subscribers may be missing events.",
        status.contact.staleness == Staleness::none ? 0 : 1);
  gauge("weir_lag_seconds", "All events that were committed this long ago have reached this node.",
        status.contact.lag_ms / 1000);
  gauge("weir_failed", "1 once this node has stopped because of a disk error or damaged data.",
        status.phase == Phase::failed ? 1 : 0);
  gauge("weir_cluster_level", "Feature level of the cluster. The same on every node.",
        static_cast<std::uint64_t>(status.level.in_force));
  gauge("weir_cluster_level_known", "Highest feature level that this node supports.",
        static_cast<std::uint64_t>(status.level.known));
  out.begin("weir_cluster_level_held_back", "gauge", "1 for each member that keeps the cluster at its level.");
  for (const auto& each : status.level.held_back) { out.sample(label("node", each.node), 1); }
  gauge("weir_digest_compared_index", "Log index at which the members' data was last compared.",
        status.compared_index.value);
  gauge("weir_digest_dispute", "1 while the members' data differ without a majority: writes are refused.",
        status.writes_refused.empty() || status.warnings.is_second_cluster || status.warnings.clock.is_unset ? 0 : 1);
  gauge("weir_second_cluster", "1 while this lone voter refuses writes because of another cluster.",
        status.warnings.is_second_cluster ? 1 : 0);
  gauge("weir_setting_warnings", "Settings that differ between members, or do not fit the cluster.",
        status.warnings.settings.size());
  gauge("weir_disk_failing", "1 while there is a problem with this node's disk: it is full, hangs, or takes no packs.",
        status.disk.empty() ? 0 : 1);
  gauge("weir_clock_jump_seconds", "By how much this node's clock has jumped ahead, while log time ignores that.",
        status.warnings.clock.jump_ms / 1000);
  gauge("weir_log_time_ahead_seconds", "By how much log time is ahead of this node's clock; 0 up to 5 seconds.",
        status.warnings.clock.log_ahead_ms / 1000);
}

void add_counters(MetricsText& out, const Counters& counters) {
  const auto counter = [&](std::string_view name, std::string_view help, std::uint64_t value) {
    out.counter(name, help, value);
  };
  const auto gauge = [&](std::string_view name, std::string_view help, std::uint64_t value) {
    out.gauge(name, help, value);
  };
  counter("weir_raft_elections_started_total", "Elections this node started.", counters.consensus.elections_started);
  counter("weir_raft_leader_changes_total", "Changes of leader seen.", counters.consensus.leader_changes);
  out.begin("weir_raft_slow_hand_overs_total", "counter", "Hand-overs that this leader began as it held back commits.");
  out.sample(label("cause", "disk"), counters.consensus.slow_disk_hand_overs);
  out.sample(label("cause", "link"), counters.consensus.slow_link_hand_overs);
  counter("weir_raft_truncations_total", "Log suffixes removed on conflict.", counters.consensus.truncations);
  counter("weir_peer_messages_refused_total", "Peer messages refused.", counters.messages_refused);
  counter("weir_events_stored_total", "Events applied. Every node counts the same ones.", counters.events_stored);
  counter("weir_events_duplicate_total", "Events recognised as stored before. Every node counts the same ones.",
          counters.events_duplicate);
  counter("weir_log_framed_bytes_total", "Payload that was compressed before the log. Every node counts the same.",
          counters.disk.framed_bytes);
  counter("weir_requests_refused_total", "Publish requests refused.", counters.requests_refused);
  counter("weir_entries_applied_total", "Log entries applied. Every node counts the same ones.",
          counters.entries_applied);
  counter("weir_checkpoints_saved_total", "Times the applied state was saved.", counters.checkpoints_saved);
  counter("weir_snapshots_installed_total", "Snapshots from a leader that replaced this node's log.",
          counters.snapshots_installed);
  counter("weir_digest_comparisons_total", "Comparisons of members' data applied.", counters.digests_compared);
  counter("weir_digest_differences_total", "Comparisons in which the members' data differed.",
          counters.digests_differing);
  counter("weir_requests_forwarded_total", "Requests forwarded to the leader.", counters.forwarded);
  counter("weir_old_reads_waited_total", "Disk reads that waited because publishers were busy.",
          counters.old_reads_waited);
  counter("weir_disk_writes_total", "Durable writes.", counters.disk.writes);
  out.counter_seconds("weir_disk_write_seconds_total", "Time in durable writes.", counters.disk.write_us);
  out.gauge_seconds("weir_disk_write_p99_seconds", "99th percentile of the last durable writes.",
                    counters.disk.write_us_p99);
  counter("weir_scrub_bytes_total", "Stored bytes read again to find damage.", counters.disk.scrub_bytes);
  counter("weir_scrub_passes_total", "Complete scrubs of all stored files.", counters.disk.scrub_passes);
  gauge("weir_disk_log_bytes", "Size of the log's files.", counters.disk.log_bytes);
  gauge("weir_topics", "Topics. The same on every node.", counters.tables.topics);
  gauge("weir_topics_removed", "Deleted and expired topics that still have a row.", counters.tables.removed_topics);
  counter("weir_topics_forgotten_total", "Expired topics that have lost their row.", counters.tables.forgotten_topics);
  gauge("weir_removed_events", "Removed events that await their erasure.", counters.tables.removed_events);
  gauge("weir_ttl_keys", "Keys whose latest event has a time to live.", counters.tables.timed_keys);
  gauge("weir_held_keys", "Keys that the WebSockets of this node hold.", counters.held_keys);
  gauge("weir_groups", "Consumer groups. The same on every node. The first 100 by name have lines of their own.",
        counters.tables.groups);
  gauge("weir_ids", "Event ids remembered in memory.", counters.ids.in_memory);
  gauge("weir_ids_bytes", "Memory of the id table.", counters.ids.memory_bytes);
  gauge("weir_id_runs", "Files with older ids.", counters.ids.runs);
  gauge("weir_id_runs_ids", "Keys in these files: ids, and the topics of each pack.", counters.ids.in_runs);
  gauge("weir_id_runs_bytes", "Size of the files with older ids.", counters.ids.run_bytes);
  gauge("weir_id_runs_memory_bytes", "Memory of these files' filters.", counters.ids.filter_bytes);
  gauge("weir_forever_ids", "Ids that outlive their events, and claims of such topics.", counters.ids.forever);
  gauge("weir_forever_ids_bytes", "Memory counted for ids that outlive their events.", counters.ids.forever_bytes);
  gauge("weir_forever_ids_bytes_max", "Limit of that memory; beyond it, new ids are refused.",
        counters.ids.forever_bytes_max);
  gauge("weir_scheduled_events", "Delayed events that wait. The same on every node.", counters.schedule.events);
  gauge("weir_scheduled_memory_bytes", "Memory counted for them.", counters.schedule.memory_bytes);
  gauge("weir_scheduled_payload_bytes", "Size of their payloads, which are on disk.", counters.schedule.payload_bytes);
  gauge("weir_scheduled_overdue_seconds", "How long the first of them is past its time.",
        counters.schedule.overdue_ms / 1000);
  gauge("weir_pending_requests", "Requests accepted and not answered yet.", counters.pending_requests);
  gauge("weir_pending_bytes", "Size of the requests that are not answered yet.", counters.pending_bytes);
  gauge("weir_waiting_readers", "Readers waiting for events.", counters.waiters);
  out.gauge_seconds("weir_core_longest_turn_seconds",
                    "Longest time in the last 60 seconds for which one task held up all others of this node.",
                    counters.longest_turn_us);
}

void add_core_load(MetricsText& out, const TurnTimes& times) {
  out.counter_seconds("weir_core_cpu_seconds_total", "Processor time of the core's thread.", times.busy_us());
  out.gauge_seconds("weir_core_busy_ratio", "Part of the last 60 seconds in which the core's thread ran, from 0 to 1.",
                    static_cast<std::uint64_t>(times.busy_share() * 1e6));
}

void add_transactions(MetricsText& out, const TransactionCounters& all) {
  out.gauge("weir_transactional_ids", "Transactional ids of Kafka's producers. The same on every node.", all.ids);
  out.gauge("weir_transactions_open", "Open transactions. The same on every node.", all.open);
  out.gauge("weir_transactions_publishing", "Committed transactions whose records are still being published.",
            all.publishing);
  out.gauge("weir_transactions_staged_bytes", "Size of the records that transactions have staged.", all.staged_bytes);
  out.gauge_seconds("weir_transactions_oldest_age_seconds",
                    "Age of the oldest transaction that is open or being published.", all.oldest_age_ms * 1000);
  out.counter("weir_transactions_committed_total", "Transactions committed. Every node counts the same ones.",
              all.ends.committed);
  out.counter("weir_transactions_aborted_total", "Transactions aborted. Every node counts the same ones.",
              all.ends.aborted);
  out.counter("weir_transactions_dropped_records_total",
              "Records whose topic was removed or closed while they were staged.", all.ends.dropped_records);
}

void add_packs(MetricsText& out, const PackCounters& packs) {
  out.gauge("weir_packs", "Pack files on this disk.", packs.files);
  out.gauge("weir_disk_pack_bytes", "Size of the pack files.", packs.bytes);
  out.gauge("weir_packed_events", "Events in packs, including removed ones that are not erased yet.", packs.events);
  out.gauge("weir_packs_pending", "Packs that the log has ordered and this node has yet to build.", packs.to_build);
  out.counter("weir_packs_built_total", "Packs built, from the log or by merging.", packs.built);
  out.counter("weir_pack_written_bytes_total", "Size of the packs built.", packs.bytes_written);
  out.gauge("weir_packs_damaged", "Damaged packs on this disk that wait for a good copy.", packs.damaged);
  out.counter("weir_packs_repaired_total", "Damaged packs replaced by another member's copy.", packs.repaired);
  out.counter("weir_packs_compared_total", "Packs whose content was compared with another member's.", packs.compared);
  out.counter("weir_packs_differing_total", "Comparisons in which the contents differed.", packs.differing);
  out.gauge("weir_log_unpacked_bytes", "Size of the log that this node needs and has not packed.",
            packs.unpacked_bytes);
  out.gauge("weir_log_unpacked_bytes_max", "Beyond this size, publishes are refused.", packs.unpacked_bytes_max);
  out.gauge("weir_throttle_bytes_per_second", "What publishers may send while packing is behind. 0: no limit.",
            packs.backpressure.bytes_per_s);
  out.gauge_seconds("weir_erasure_waiting_seconds",
                    "How long a removal has waited for its erasure to begin, or this node has been erasing.",
                    packs.unerased_ms * 1000);
  out.gauge_seconds("weir_erasure_waiting_seconds_max", "How long an erasure may take: pack.erase_within.",
                    packs.erase_within_ms * 1000);
}

void add_bucket(MetricsText& out, const BucketStatus& bucket) {
  out.gauge("weir_bucket_configured", "1 if this node has a bucket.", bucket.is_configured ? 1 : 0);
  if (!bucket.is_configured && !bucket.is_down) { return; }
  out.gauge("weir_bucket_read_only", "1 if this node only reads from the bucket.", bucket.is_read_only ? 1 : 0);
  out.gauge("weir_bucket_down", "1 while the bucket is down: evicted events cannot be read.", bucket.is_down ? 1 : 0);
  out.gauge("weir_bucket_failing", "1 while the bucket is down, or uploads or deletions fail.",
            bucket.trouble.empty() ? 0 : 1);
  out.gauge("weir_bucket_bad_packs", "Packs whose object is missing or wrong; counts up to 16.",
            bucket.bad_packs.size());
  out.gauge("weir_bucket_stored_packs", "Packs with a verified copy in the bucket.", bucket.stored_packs);
  out.gauge("weir_bucket_waiting_packs", "Packs that are only on the members' disks.", bucket.waiting_packs);
  out.gauge("weir_bucket_waiting_bytes", "Size of the packs that are only on the members' disks.",
            bucket.waiting_bytes);
  out.gauge("weir_bucket_evicted_packs", "Packs whose events this node only has in the bucket.", bucket.evicted_packs);
  out.gauge("weir_bucket_evicted_bytes", "Size of the events that this node only has in the bucket.",
            bucket.evicted_bytes);
  out.gauge("weir_bucket_cache_bytes", "Size of the fetched blocks in the cache.", bucket.cache_bytes);
  out.counter("weir_bucket_uploaded_bytes_total", "Bytes uploaded.", bucket.uploaded_bytes);
  out.counter("weir_bucket_fetched_bytes_total", "Bytes of evicted events downloaded.", bucket.fetched_bytes);
  out.counter("weir_bucket_failures_total", "Transfers that failed after their retries.", bucket.failures);
  out.counter("weir_bucket_repaired_objects_total", "Bad objects replaced by a new upload.", bucket.repaired_objects);
  out.counter("weir_bucket_deleted_objects_total", "Objects deleted by sweeps.", bucket.deleted_objects);
  out.counter("weir_bucket_sweeps_total", "Sweeps for obsolete objects.", bucket.sweeps);
  if (!bucket.is_archiving) { return; }
  out.gauge("weir_bucket_safe_index", "Log index that a restore from the bucket would reach. Only the leader shows it.",
            bucket.safe_index.value);
  out.gauge_seconds("weir_bucket_safe_age_seconds",
                    "Age of the newest entry that is safe in the bucket; 0 if all are. Only the leader shows it.",
                    bucket.safe_age_ms * 1000);
}

/// Only the leader knows how far the others are.
void add_members(MetricsText& out, const NodeStatus& status) {
  out.begin("weir_member_up", "gauge", "1 for each member that the leader hears. Only the leader shows it.");
  for (const MemberStatus& member : status.members) {
    if (status.role == raft::Role::leader && member.healthy) {
      out.sample(label("member", member.name), *member.healthy ? 1 : 0);
    }
  }
  out.begin("weir_member_lag_entries", "gauge",
            "Log entries that each member still lacks on its disk. Only the leader shows it.");
  for (const MemberStatus& member : status.members) {
    if (!member.match_index) { continue; }
    const std::uint64_t last = status.last_index.value;
    out.sample(label("member", member.name), last - std::min(last, member.match_index->value));
  }
}

void add_topics(MetricsText& out, const TopicShares& topics) {
  const std::string others = label("topic", "(others)");  // no topic can have this name
  out.begin(
      "weir_topic_bytes", "gauge",
      "Retained bytes of event bodies in the largest and busiest topics, and in all others. The same on every node.");
  for (const TopicInfo& topic : topics.named) { out.sample(label("topic", topic.name), topic.bytes); }
  out.sample(others, topics.other_bytes);
  out.begin("weir_topic_events_total", "counter",
            "Events ever stored in these topics, and in all others since the first scrape. Every node counts the "
            "same ones.");
  for (const TopicInfo& topic : topics.named) { out.sample(label("topic", topic.name), published_events(topic)); }
  out.sample(others, topics.other_events);
}

}  // namespace

std::string ServiceMetrics::text(const Scrape& scrape) const {
  MetricsText out;
  out.begin("weir_build_info", "gauge", "The version that this node runs.");
  out.sample(label("version", values::version()), 1);
  add_process(out, start_time_ms_);
  if (scrape.shell.core_times != nullptr) { add_core_load(out, *scrape.shell.core_times); }
  out.counter("weir_logger_lines_lost_total", "Lines of this node's log that stderr did not take.",
              scrape.shell.lost_lines);
  add_node(out, scrape.status);
  add_members(out, scrape.status);
  Counters counters = scrape.counters;
  counters.requests_refused += throttle_refusals;
  add_counters(out, counters);
  add_transactions(out, counters.tables.transactions);
  add_packs(out, scrape.counters.packs);
  add_bucket(out, scrape.status.bucket);
  if (!scrape.shell.data.empty()) { add_disk_room(out, scrape.shell.data); }
  if (scrape.shell.flush_times != nullptr) {
    out.begin("weir_disk_flush_seconds", "histogram", "Time of each durable write, from its first byte to its flush.");
    out.sample("", scrape.shell.flush_times->read());
  }
  // Until then, events that were counted before the start would be counted again.
  if (scrape.status.caught_up) { add_topics(out, scrape.topics); }
  out.begin("weir_publish_seconds", "histogram", "Time from a request's last byte to the node's decision.");
  out.sample("", publish_times_.read());
  add_clients(out, scrape.shell.queued_bytes);
  return out.take();
}

void ServiceMetrics::add_clients(MetricsText& out, std::size_t queued_bytes) const {
  out.gauge("weir_memory_bytes", "Memory of this process, without mapped files and without sockets' buffers.",
            memory_in_use);
  out.gauge("weir_memory_bytes_max", "Memory that this process may use: limits.memory.", memory_allowed);
  out.gauge("weir_http_queued_bytes", "Memory of requests, answers and events queued for or from clients.",
            queued_bytes);
  out.gauge("weir_live_subscriptions", "Streams and subscriptions to which events are pushed.", live_subscriptions);
  out.gauge("weir_http_connections", "Open connections.", connections_open);
  out.counter("weir_http_connections_refused_total", "Connections closed at the limit.", connections_refused);
  out.counter("weir_throttle_pauses_total", "Times that a publisher's connection had to wait for packing.",
              throttle_pauses);
  out.counter("weir_throttle_refused_total", "Publish requests that the throttle has refused.", throttle_refusals);
  if (const std::uint64_t end_s = certificate_end_s; end_s > 0) {
    out.gauge("weir_tls_certificate_expires_seconds", "Unix time at which the certificate for clients ends.", end_s);
    out.counter("weir_tls_handshakes_failed_total", "Connections of clients that failed to become encrypted.",
                handshakes_failed);
  }
  if (const std::uint64_t end_s = member_certificate_end_s; end_s > 0) {
    out.gauge("weir_tls_member_certificate_expires_seconds", "Unix time at which the certificate for members expires.",
              end_s);
  }
  if (key_fetches > 0) {
    out.counter("weir_jwt_key_fetches_total", "Requests to jwt.keys_url.", key_fetches);
    out.counter("weir_jwt_key_fetches_failed_total", "Requests to jwt.keys_url that gave no key set.",
                key_fetches_failed);
    out.gauge("weir_jwt_keys_fetched_seconds", "Unix time of the last successful fetch; 0 if there was none.",
              keys_fetched_s);
    out.gauge("weir_jwt_key_server_trouble", "1 if the last fetch failed, or left no usable key.",
              key_server_trouble.load());
  }
  out.counter("weir_events_delivered_total", "Events sent to readers.", events_delivered);
  out.counter("weir_http_received_bytes_total", "Bytes received.", bytes_received);
  out.counter("weir_http_sent_bytes_total", "Bytes sent.", bytes_sent);
}

std::string limit_metrics(const LimitLog& limits) {
  MetricsText out;
  out.begin("weir_limits_reached_total", "counter", "Connections closed and requests refused, by limit.");
  for (const LimitRow& row : limit_rows()) { out.sample(label("limit", row.name), limits.count(row.limit)); }
  return out.take();
}

std::string group_metrics(const std::vector<GroupInfo>& groups, std::uint64_t now_ms) {
  MetricsText out;
  const auto add_gauge = [&](std::string_view name, std::string_view help, const auto& value) {
    out.begin(name, "gauge", help);
    for (const GroupInfo& group : groups) { out.sample(label("group", group.name), value(group)); }
  };
  add_gauge("weir_group_lag", "Events after the group's cursor. The same on every node.",
            [](const GroupInfo& group) { return group.lag; });
  add_gauge("weir_group_unfinished_events", "Those of them that the group has not finished.",
            [](const GroupInfo& group) { return group.unfinished; });
  add_gauge("weir_group_waiting_events", "Events that wait for a redelivery.",
            [](const GroupInfo& group) { return group.waiting; });
  add_gauge("weir_group_blocked_events", "Events that are queued behind a failing one of their lane.",
            [](const GroupInfo& group) { return group.blocked; });
  add_gauge("weir_group_oldest_unfinished_seconds", "Age of the oldest event that the group has not finished.",
            [now_ms](const GroupInfo& group) {
              return (now_ms - std::min(now_ms, group.oldest_ms.value_or(now_ms))) / 1000;
            });
  add_gauge("weir_group_dead_events", "Events that wait to be stored in the group's dead-letter topic.",
            [](const GroupInfo& group) { return group.dead; });
  return out.take();
}

}  // namespace weir::broker
