#include "bench/missed_rate.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace weir::bench {

namespace {

/// What is in flight at the end is not counted, so every run is a little behind.
constexpr double kBehindShareMax = 0.05;
constexpr double kBehindSecondsMax = 0.1;
/// A thread that runs for so much of the time is the limit.
constexpr double kSaturatedShare = 0.8;

MissedRate full_window(const BenchOptions& options) {
  const std::string_view remedy = options.protocol == Protocol::http     ? "--clients"
                                  : options.protocol == Protocol::ndjson ? "--clients or --batch"
                                                                         : "--in-flight or --clients";
  return {"in-flight", fmt::format("all {} events that may be in flight were waiting for responses; raise {}. If the "
                                   "rate stays, the cluster is the limit",
                                   options.in_flight, remedy)};
}

}  // namespace

std::optional<MissedRate> missed_rate(const BenchOptions& options, const Tally& tally) {
  if (options.rate <= 0) { return std::nullopt; }
  const double behind_s = tally.seconds - (static_cast<double>(tally.acknowledged + options.batch) / options.rate);
  if (behind_s <= std::max(kBehindShareMax * tally.seconds, kBehindSecondsMax)) { return std::nullopt; }
  const bool was_cut_off = tally.leader_changes > 0 || tally.reconnects > 0;
  if (was_cut_off && static_cast<double>(tally.pause_ns) / 1e9 >= behind_s / 2) {
    return MissedRate{"pause", "the pause held it"};
  }
  const auto failed = static_cast<double>(tally.totals.refused + tally.totals.unanswered);
  if (failed >= kBehindShareMax * static_cast<double>(tally.totals.sent) && failed > 0) {
    return MissedRate{"refusals", "events were refused or got no response; `in all` says why"};
  }
  const auto leader = std::ranges::find(tally.nodes, true, &NodeUse::leads);
  if (leader != tally.nodes.end() && leader->throttle_bytes_per_s > 0) {
    return MissedRate{"packing", "packing set the pace; the nodes need more processors"};
  }
  if (leader != tally.nodes.end() && leader->core_cpu_s > kSaturatedShare * leader->seconds) {
    return MissedRate{"core", "the leader's core thread was busy all the time; send larger batches"};
  }
  if (tally.own_cpu_s > kSaturatedShare * tally.seconds) {
    return MissedRate{"generator", "this program used a whole processor; run several"};
  }
  if (tally.was_window_full) { return full_window(options); }
  return MissedRate{"responses", "events were sent in time, but the cluster or the network fell behind"};
}

}  // namespace weir::bench
