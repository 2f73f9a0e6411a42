// Records removals for the readers that follow them, from Level::retractions on, and drops old records
// (docs/design/reading.md#following-removals). Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/apply/topic_lifecycle.hpp"

namespace weir::broker {

/// Does nothing for one of the broker's own topics.
void record_retraction(const EntryScope& scope, Retraction retraction);
/// Call it after each entry.
void drop_old_retractions(const StateView& state, Tables& tables);

}  // namespace weir::broker
