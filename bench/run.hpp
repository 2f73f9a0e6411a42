// Runs one bench: connects, warms up, measures, and waits for what is under way. Runs on the calling thread. Another
// thread reads the nodes' counters at both ends, so that this does not hold up what is measured.
#pragma once

#include <atomic>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/node_use.hpp"
#include "bench/options.hpp"
#include "bench/protocol.hpp"
#include "bench/tally.hpp"

namespace weir::bench {

/// Called twice a second with what the run is doing, for how long it has done so, the rate since the last call and the
/// tally so far.
using Live = std::function<void(std::string_view doing, double seconds, double events_per_s, const Tally& so_far)>;

/// Publishers and readers connect to `targets.server()`, follow the leader and reconnect. Requests whose connection
/// ends are not retried: they count as unanswered. Any thread may set `stop`, which ends the run early.
[[nodiscard]] Tally run_bench(const BenchOptions& options, const Targets& targets, const Live& live,
                              const std::atomic<bool>& stop);

/// How to publish to another broker, and how to sample its use; `sample` runs on a thread of its own.
struct Peer {
  std::function<std::unique_ptr<PublishProtocol>()> make_publish;
  std::function<std::vector<std::optional<NodeSample>>()> sample;
};
/// Runs `pub` against another broker. Sample n belongs to target n; requests go to the leader. A connection
/// that ends is an error.
[[nodiscard]] std::expected<Tally, std::string> run_peer_bench(const BenchOptions& options, const Targets& targets,
                                                               const Peer& peer);

}  // namespace weir::bench
