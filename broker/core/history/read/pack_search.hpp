// Questions about single places in packs: where an offset or a time is, and where retention should begin a topic.
// Any thread but the core strand.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/core/history/read/skim.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/state/query/retention.hpp"

namespace weir::broker {

/// Packs may still hold a forgotten topic of the same name, with the same offsets.
struct PackedTopic {
  std::string_view name;
  Position created_after;
};

struct PackedPlace {
  Position position;
  Offset entry_offset;  ///< storage::packs::Event::entry_offset
};

/// The topic's first packed event at or above this offset; empty if there is none.
[[nodiscard]] PackResult<std::optional<PackedPlace>> find_offset(const Shelf& shelf, PackedTopic topic, Offset offset);

/// The position of the first packed event at or after this log time, or the one behind the shelf.
[[nodiscard]] PackResult<Position> find_time(const Shelf& shelf, std::uint64_t time_ms);

/// Passes the topic's slices from an offset on while all their timestamps are below `time_ms`, for a fair amount of
/// work. It needs nothing from the bucket.
[[nodiscard]] PackResult<Skim> skim_packs(const Shelf& shelf, PackedTopic topic, Offset from, std::int64_t time_ms);

/// Goes as far as the shelf, or a fair amount of work, reaches.
[[nodiscard]] PackResult<PackedFloor> find_floor(const Shelf& shelf, const PackedLimits& limits);

}  // namespace weir::broker
