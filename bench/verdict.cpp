#include "bench/verdict.hpp"

#include <fmt/format.h>

namespace weir::bench {

client::Result<void> verdict_on(const BenchOptions& options, const Tally& tally) {
  using client::errc;
  using client::failure;
  if (tally.failure) { return std::unexpected(*tally.failure); }
  const bool has_measured = (options.readers > 0 ? tally.delivered : tally.acknowledged) > 0;
  if (tally.interrupted) {
    if (has_measured) { return {}; }
    return failure(errc::refused, "interrupted before anything was measured");
  }
  if (options.stored && (tally.totals.undelivered > 0 || !has_measured)) {
    return failure(errc::refused, fmt::format("only {} events could be read from {}; check --topic and --events",
                                              tally.totals.delivered / options.readers, options.topic));
  }
  if (tally.totals.undelivered > 0) {
    return failure(errc::bad_answer,
                   fmt::format("stored events were not delivered: {} are missing", tally.totals.undelivered));
  }
  // That everything is refused is a result too.
  if (has_measured || tally.totals.refused > 0) { return {}; }
  return failure(errc::refused, fmt::format("no event was {} within the {:.1f} s that were measured; raise --seconds{}",
                                            options.readers > 0 ? "delivered" : "acknowledged", tally.seconds,
                                            options.rate > 0 ? " or --rate" : ""));
}

}  // namespace weir::bench
