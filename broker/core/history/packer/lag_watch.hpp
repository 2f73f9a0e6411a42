// Compaction sees only packs. This finds out when a topic's `max.compaction.lag.ms` needs a cut before one is due.
// Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

class LagWatch {
 public:
  /// Whether a compacted topic has unpacked events, and allows less than `unpacked_ms`, the age of the oldest unpacked
  /// event of any topic. Each call looks at a few topics, in turn.
  [[nodiscard]] bool needs_cut(const StateView& state, std::uint64_t unpacked_ms);

 private:
  std::size_t next_ = 0;  ///< among the buckets of the configs
};

}  // namespace weir::broker
