// An event that kills its workers never waits: its lease expires, and the next worker gets it at once.
// Pure: no thread rule.
#pragma once

#include <cstdint>

#include "broker/core/state/tables/groups/group.hpp"

namespace weir::broker {

/// Whether a worker holds an event that at least two before it have not finished.
[[nodiscard]] inline bool is_stuck_with_worker(const Group& group, const GroupRange& range, std::uint64_t now_ms) {
  constexpr std::uint32_t kRedeliveries = 2;
  return range.deliveries >= kRedeliveries && group.is_with_worker(range, now_ms);
}

}  // namespace weir::broker
