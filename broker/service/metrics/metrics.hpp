// Counts what clients do, and writes the metrics (Prometheus text). All net threads update the counters.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/core/ports/status.hpp"
#include "broker/core/state/query/group_info.hpp"
#include "broker/runtime/histogram.hpp"
#include "broker/runtime/limit_log.hpp"
#include "broker/runtime/turn_times.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/metrics/busy_topics.hpp"
#include "broker/service/metrics/metrics_text.hpp"

namespace weir::broker {

/// What a scrape shows of the shell around the node.
struct Surroundings {
  std::string data;                            ///< the directory of the node's data; empty: none is shown
  const FineHistogram* flush_times = nullptr;  ///< of durable writes
  std::size_t queued_bytes = 0;                ///< for clients
  std::uint64_t lost_lines = 0;                ///< that stderr did not take
  const TurnTimes* core_times = nullptr;
};

/// What is measured elsewhere, for one scrape.
struct Scrape {
  const NodeStatus& status;
  const Counters& counters;
  const Surroundings& shell;
  TopicShares topics;
};

class ServiceMetrics {
 public:
  using Count = std::atomic<std::uint64_t>;

  void publish_took(std::chrono::steady_clock::duration time) { publish_times_.add(time); }

  Count connections_open = 0;
  Count connections_refused = 0;
  Count events_delivered = 0;
  Count live_subscriptions = 0;  ///< to which events are pushed
  Count bytes_received = 0;
  Count bytes_sent = 0;
  Count handshakes_failed = 0;
  Count throttle_pauses = 0;
  Count throttle_refusals = 0;
  Count certificate_end_s = 0;         ///< in Unix time; 0: the port speaks plain HTTP
  Count member_certificate_end_s = 0;  ///< in Unix time; 0: members use no certificates
  Count key_fetches = 0;               ///< from jwt.keys_url, counted when they begin
  Count key_fetches_failed = 0;
  Count key_server_trouble = 0;  ///< 1 while /readyz warns of it
  Count keys_fetched_s = 0;      ///< in Unix time; 0: never
  Count memory_in_use = 0;       ///< of the process
  Count memory_allowed = 0;      ///< limits.memory
  BusyTopics busy_topics;

  /// All metrics, including those of the node. Labels have few values, whatever clients do (FAULTS 119): members, and
  /// the topics that BusyTopics names.
  [[nodiscard]] std::string text(const Scrape& scrape) const;

 private:
  void add_clients(MetricsText& out, std::size_t queued_bytes) const;

  const std::uint64_t start_time_ms_ = wall_clock_ms();
  FineHistogram publish_times_;
};

/// A line for each limit, from 0 on: rate() does not see the first value of a counter that appears later.
[[nodiscard]] std::string limit_metrics(const LimitLog& limits);
/// The lines of these groups, as of `now_ms`.
[[nodiscard]] std::string group_metrics(const std::vector<GroupInfo>& groups, std::uint64_t now_ms);

}  // namespace weir::broker
