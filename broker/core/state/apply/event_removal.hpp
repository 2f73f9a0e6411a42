// Removes single events (docs/design/state.md#removing-events). Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Requires TopicAction::remove_events. Events that have gone since they were found are passed over.
[[nodiscard]] wire::Outcome remove_events(const EntryScope& scope, const wire::TopicChange& asked);

}  // namespace weir::broker
