// Puts the records of removals among a reader's events, in log order (docs/design/reading.md#following-removals).
// Runs on the core strand, within one call.
#pragma once

#include <cstddef>
#include <optional>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

/// The records that a new reader does not need. Nothing if its cursor names one that is not applied here.
[[nodiscard]] std::optional<RetractionMark> told_at_start(const Tables& tables, const From& from);

/// Adds the records that are due before the batch's events, and ends the batch where the next one is due. If the reader
/// may have missed one, the batch becomes a gap. Looks at no more than `looks` records. Requires `from.told`.
void add_retractions(const StateView& state, const Selector& selector, const ReadState& from, std::size_t looks,
                     ReadBatch& batch);

}  // namespace weir::broker
