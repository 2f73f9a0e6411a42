// The counts of one bench. Values only: one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "bench/histogram.hpp"
#include "bench/node_use.hpp"
#include "bench/options.hpp"
#include "clients/cpp/error.hpp"

namespace weir::bench {

/// Counts of the whole run, including warm-up and the wait at the end, for comparison with what is stored.
struct Totals {
  std::uint64_t sent = 0;  ///< events
  std::uint64_t stored = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t refused = 0;
  std::uint64_t unanswered = 0;   ///< outcome unknown: the response was lost, came too late, or says so
  std::uint64_t delivered = 0;    ///< sum over all readers
  std::uint64_t undelivered = 0;  ///< stored, but not seen by a reader when the bench gave up waiting
};

struct Tally {
  Totals totals;
  std::map<std::string, std::uint64_t> problems;  ///< events that were not acknowledged, by the name of their problem
  std::uint64_t leader_changes = 0;
  std::string last_leader;
  std::uint64_t reconnects = 0;
  /// The longest wait for the next acknowledgement while one was due; for `sub`, for the next event.
  std::uint64_t pause_ns = 0;
  bool interrupted = false;
  std::optional<client::Error> failure;  ///< why the run has ended early

  // Counted during the measurement:
  bool is_of_warm_up = false;  ///< the run has ended within the warm-up, so that is what was measured
  double seconds = 0;
  std::uint64_t acknowledged = 0;  ///< events, including duplicates
  std::uint64_t duplicates = 0;
  std::uint64_t delivered = 0;
  std::uint64_t delivered_bytes = 0;
  Histogram acknowledging;       ///< ns; each request counts once
  Histogram delivering;          ///< ns; each event counts once per reader
  bool was_window_full = false;  ///< a request of an open loop was due, and had to wait for a response
  double own_cpu_s = 0;
  std::vector<NodeUse> nodes;

  /// Forgets the events that were counted for the measurement.
  void restart() {
    acknowledged = duplicates = delivered = delivered_bytes = 0;
    acknowledging = delivering = Histogram();
    was_window_full = false;
  }
};

/// For people: lines without colours.
[[nodiscard]] std::string report_text(const BenchOptions& options, const Targets& targets, const Tally& tally);
/// For programs: one JSON object and a line end.
[[nodiscard]] std::string report_json(const BenchOptions& options, const Targets& targets, const Tally& tally);

}  // namespace weir::bench
