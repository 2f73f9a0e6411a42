// What an index says of the timestamps of a topic's events from an offset on, without reading any.
// Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "raft/types.hpp"

namespace weir::broker {

/// As upper bounds of timestamps: no seek finds these events; nothing is known of them.
inline constexpr std::int64_t kNoTimestamp = -1;
inline constexpr std::int64_t kAnyTimestamp = std::numeric_limits<std::int64_t>::max();

/// It passes events for as long as their timestamps are known to lie below the time that is sought.
struct Skim {
  Offset passed;                        ///< the first offset that it has not passed
  std::int64_t largest = kNoTimestamp;  ///< no event that it has passed has a larger timestamp
  Position read_after = {};             ///< if it has passed none: where a read of them may begin

  void pass(Offset end, std::int64_t bound) {
    passed = end;
    largest = std::max(largest, bound);
  }
};

}  // namespace weir::broker
