#include "broker/core/features/delays/skipped_times.hpp"

#include <algorithm>

namespace weir::broker {

SkippedTimes::SkippedTimes(const LeapTable& leaps, std::uint64_t now_ms, std::uint64_t clocks_ms,
                           std::uint64_t grace_ms)
    : leaps_(leaps), reached_ms_(clocks_ms) {
  const auto doubts_clocks = [now_ms, grace_ms](const auto& row) {
    const auto& [to_ms, leap] = row;
    return leap.ms > kBelievedGapMsMax && (leap.doubted_until_ms != 0 || now_ms < to_ms + grace_ms);
  };
  if (std::ranges::any_of(leaps.rows(), doubts_clocks)) {
    reached_ms_ = std::min(clocks_ms, now_ms - leaps.lead_ms(now_ms));
  }
}

std::optional<std::uint64_t> SkippedTimes::end_of(std::uint64_t time_ms) const {
  const auto leap = leaps_.rows().lower_bound(time_ms);
  if (time_ms <= reached_ms_ || leap == leaps_.rows().end() || time_ms + leap->second.ms <= leap->first) {
    return std::nullopt;
  }
  return leap->first;
}

}  // namespace weir::broker
