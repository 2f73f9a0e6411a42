// What the brokers used while they were measured, from their /metrics. Blocks; any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/options.hpp"

namespace weir::bench {

/// Counters since the node's start.
struct NodeSample {
  double cpu_s = 0;
  double core_cpu_s = 0;  ///< of the core's thread
  std::uint64_t disk_writes = 0;
  std::uint64_t events_stored = 0;
  std::uint64_t entries_applied = 0;
  std::uint64_t unpacked_bytes = 0;        ///< at this moment; 0 in releases without packs
  std::uint64_t throttle_bytes_per_s = 0;  ///< at this moment; 0: no limit
  std::chrono::steady_clock::time_point at;
};

/// Parses the text of /metrics; returns nothing if a counter is missing.
[[nodiscard]] std::optional<NodeSample> parse_metrics(std::string_view text);

/// Returns one sample per target, in order; nothing for a target that did not answer within two seconds, or that
/// is one of several behind a proxy.
[[nodiscard]] std::vector<std::optional<NodeSample>> sample_nodes(const Targets& targets);

/// What one node used between two samples.
struct NodeUse {
  std::string node;
  bool leads = false;
  bool known = false;  ///< both samples were taken, and the node did not restart between them
  double seconds = 0;
  double cpu_s = 0;
  double core_cpu_s = 0;  ///< of the core's thread
  std::uint64_t disk_writes = 0;
  std::uint64_t events_stored = 0;
  std::uint64_t entries = 0;
  std::uint64_t unpacked_growth_bytes = 0;  ///< 0 if the unpacked log has shrunk
  std::uint64_t throttle_bytes_per_s = 0;   ///< at the end
};
[[nodiscard]] std::vector<NodeUse> use_between(const Targets& targets,
                                               const std::vector<std::optional<NodeSample>>& before,
                                               const std::vector<std::optional<NodeSample>>& after);

/// Processor seconds of this process so far.
[[nodiscard]] double own_cpu_s();

}  // namespace weir::bench
