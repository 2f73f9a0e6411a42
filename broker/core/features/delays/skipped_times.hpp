// The times of day that a leap of log time has skipped, and that have not come yet. Events that are due at one wait for
// the clocks (docs/design/deletions.md#by-age). Runs on the core strand.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/state/tables/leap_table.hpp"

namespace weir::broker {

/// After a shorter leap, the clocks are believed at once: the usual restart must not make events late by the grace.
inline constexpr std::uint64_t kBelievedGapMsMax = 1'800'000;

class SkippedTimes {
 public:
  /// `leaps` outlives this, unchanged. `now_ms` is log time, and `clocks_ms` the cluster's time, which is not
  /// believed for `grace_ms` after a large leap.
  SkippedTimes(const LeapTable& leaps, std::uint64_t now_ms, std::uint64_t clocks_ms, std::uint64_t grace_ms);

  /// The end of the leap, if this is such a time.
  [[nodiscard]] std::optional<std::uint64_t> end_of(std::uint64_t time_ms) const;

 private:
  const LeapTable& leaps_;
  std::uint64_t reached_ms_;  ///< this time has come for certain
};

}  // namespace weir::broker
