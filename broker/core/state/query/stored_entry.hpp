// Which places in their topics and in the log the events of an earlier entry got.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/tables/topics/topics.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// An entry has the events, the event index has where they begin and which were skipped: only both together give the
/// place of a single event.
class StoredEntry {
 public:
  /// Requires an entry with events.
  StoredEntry(DecodedEntryPtr entry, const Topics& topics);

  /// Offset, position and time of the event with this ordinal, as for a duplicate; empty if the entry did not store it.
  [[nodiscard]] std::optional<wire::EventResult> find(std::uint32_t ordinal) const;
  /// The same, where it is known that the entry stored the event.
  [[nodiscard]] wire::EventResult at(std::uint32_t ordinal) const;

 private:
  DecodedEntryPtr entry_;

  std::optional<EntryRow> row_;  ///< empty if the entry stored nothing, or its row was dropped
                                 /// By ordinal. Empty if the entry stored events of one topic only.
  std::vector<Offset> offsets_;
};

}  // namespace weir::broker
