// The ids of delayed events that were replaced or removed, until a DEDUP entry records them like claims
// (docs/design/publishing.md#ids-of-replaced-events). Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/core/state/saving/saved_table.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "storage/ids/id_run.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// What recognises the retry of such an event.
struct ReplacedEvent {
  wire::Hash128 content;
  std::uint64_t due_ms = 0;
  friend bool operator==(const ReplacedEvent&, const ReplacedEvent&) = default;

  [[nodiscard]] wire::EventResult result() const {
    return {.offset = {}, .position = {}, .time_ms = due_ms, .storing = wire::Storing::scheduled_before};
  }
};

/// It has neither id nor source, which must not outlive the erasure of a removed event.
struct ReplacedRow {
  /// A whole topic, and the hash of the id.
  using Key = std::pair<TopicId, wire::Hash128>;

  wire::ReplacedId::Name name = {};
  ReplacedEvent event = {};

  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);
};
/// A row counts against the memory of delayed events like one of those, so the two tables share that bound.
using ReplacedIds = SavedTable<ReplacedRow::Key, ReplacedRow>;

[[nodiscard]] inline ReplacedRow::Key replaced_key(TopicId topic, storage::IdHash hash) {
  return {topic, {.high = hash.high, .low = hash.low}};
}

}  // namespace weir::broker
