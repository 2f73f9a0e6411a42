// What apply does so that no dead letter or replayed one escapes a removal, from Level::selected_removals on
// (docs/design/state.md#removing-events). Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"

namespace weir::broker {

/// Call it before an entry without events is applied.
void track_copies(const EntryScope& scope, const DecodedEntry& entry);
/// Call it for each batch that is stored.
void track_copies(const EntryScope& scope, const wire::PublishView& events, const wire::RequestView& request);

/// Whether the copies of this request may be stored. They were read while `read_after` was the last removal.
[[nodiscard]] bool may_store_copies(const RemovedEvents& removed, const wire::PublishView& events,
                                    const wire::RequestView& request, raft::Index read_after);

}  // namespace weir::broker
