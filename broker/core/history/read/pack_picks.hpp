// Copies single events out of a pack. Unlike a read, this spends nothing on the events between them but to decompress
// their blocks, and it leaves the readers' cache alone. Never runs on the core strand.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/history/read/event_copy.hpp"
#include "broker/core/history/shelf/pack_work.hpp"

namespace weir::broker {

struct PickedEvents {
  std::vector<std::pair<Position, EventCopy>> events = {};
  Position passed;                ///< the pack has no others up to here; at least the first position
  std::size_t fetched_bytes = 0;  ///< that were decompressed
};

/// The events of a topic at these positions, as far as the first pack and a fair amount of work go. Requires ascending
/// positions, and at least one.
[[nodiscard]] PackResult<PickedEvents> pick_events(const Shelf& shelf, std::string_view topic,
                                                   std::span<const Position> positions);

}  // namespace weir::broker
