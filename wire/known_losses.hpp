// The removed events for which a reader or a group needs no gap (docs/design/reading.md#gaps). Values only: no thread
// rule.
#pragma once

#include "raft/types.hpp"

namespace weir::wire {

/// They were gone when the reader began, or a gap has reported them.
struct KnownLosses {
  /// None of them lies behind this position, so a reader that has reached it can forget them.
  Position to = {};
  /// The entries up to this one removed them. 0 = undated, as in cursors and groups from below Level::dated_losses.
  raft::Index as_of = {};

  friend bool operator==(const KnownLosses&, const KnownLosses&) = default;
};

/// For reads that take what is left and want no gap.
inline constexpr KnownLosses kAllLosses{.to = Position{kNumberLimit}, .as_of = raft::Index{kNumberLimit}};

}  // namespace weir::wire
