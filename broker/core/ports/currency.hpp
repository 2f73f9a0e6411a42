// Whether a member may serve a read as current (docs/design/reading.md#current-reads). Values only: no thread rule.
#pragma once

#include <cstdint>

namespace weir::broker {

enum class Currency : std::uint8_t {
  current = 1,
  behind = 2,  ///< it has acknowledged a write that it has not applied yet
  stale = 3,   ///< it has some Staleness
};

}  // namespace weir::broker
