// Judges a run that has ended. Pure: no thread rule.
#pragma once

#include "bench/options.hpp"
#include "bench/tally.hpp"
#include "clients/cpp/error.hpp"

namespace weir::bench {

/// Returns why the figures of this run cannot be taken as they are, if there is a reason.
[[nodiscard]] client::Result<void> verdict_on(const BenchOptions& options, const Tally& tally);

}  // namespace weir::bench
