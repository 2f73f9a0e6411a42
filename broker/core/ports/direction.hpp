// The direction of a read. A reader stands between two events, and its place is the position of the older one. So a
// place means the same in both directions. Values only: no thread rule.
#pragma once

#include <cstdint>

#include "values/number.hpp"

namespace weir::broker {

enum class Direction : std::uint8_t {
  forward = 1,   ///< the events after a place, oldest first
  backward = 2,  ///< the events up to a place, newest first
};

/// Whether a reader at this place has yet to pass the event.
[[nodiscard]] constexpr bool is_ahead(Direction direction, Position place, Position event) {
  return (event > place) == (direction == Direction::forward);
}

/// The place of a reader that has just passed the event.
[[nodiscard]] constexpr Position place_past(Direction direction, Position event) {
  return direction == Direction::forward ? event : event.prev();
}

}  // namespace weir::broker
