// Why an open loop has not reached its rate. Pure: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "bench/options.hpp"
#include "bench/tally.hpp"

namespace weir::bench {

struct MissedRate {
  std::string_view cause;  ///< one word, for programs
  std::string text;        ///< for people, with what to try
};

/// Returns nothing if the run has no rate, or has kept it.
[[nodiscard]] std::optional<MissedRate> missed_rate(const BenchOptions& options, const Tally& tally);

}  // namespace weir::bench
