// The last run of offsets that were removed from each partition. Unlike RemovedEvents, it outlasts their erasure, and
// so tells that a reader who stands before it has nothing left to read. Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/saving/saved_table.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"

namespace weir::broker {

struct LastHole {
  Offset first;
  Offset end;

  /// Call this for the removed offsets in ascending order, and then in descending order.
  void add(Offset removed);

  void compared(ImageWriter& image, TopicId partition) const;
  void save(ImageWriter& image, TopicId partition) const;
  TopicId restore(ImageReader& image);
};

/// By partition. A row goes with its topic.
using LastHoles = SavedTable<TopicId, LastHole>;

}  // namespace weir::broker
