// `weir bench group`: workers that finish the events of a topic through a consumer group, each on a thread and a
// connection of its own. Called from the main thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "bench/histogram.hpp"
#include "bench/options.hpp"
#include "clients/cpp/client.hpp"

namespace weir::bench {

struct WorkerOptions {
  std::size_t workers = 8;
  std::uint64_t claim_events = 10;  ///< at most, in each claim
};

struct WorkerTally {
  double seconds = 0;
  std::uint64_t finished = 0;     ///< events whose commit was acknowledged
  std::uint64_t redelivered = 0;  ///< of those
  Histogram committing;           ///< ns for a commit, with the next claim
  std::optional<client::Error> failure;
};

/// Creates a group at the beginning of the topic, and removes it again. Ends when no event is left, `options.seconds`
/// are over, or `stop` is set. Fails if events of `options.events` are missing without the latter two.
[[nodiscard]] WorkerTally run_workers(const BenchOptions& options, const WorkerOptions& workers,
                                      const client::ClientOptions& settings, const std::atomic<bool>& stop);

[[nodiscard]] std::string workers_text(const BenchOptions& options, const WorkerOptions& workers,
                                       const Targets& targets, const WorkerTally& tally);
/// One JSON object and a line end.
[[nodiscard]] std::string workers_json(const BenchOptions& options, const WorkerOptions& workers,
                                       const Targets& targets, const WorkerTally& tally);

}  // namespace weir::bench
