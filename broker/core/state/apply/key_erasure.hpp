// Deletes a key of a closed topic (docs/design/state.md#closed-topics). Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Requires TopicAction::erase_key.
[[nodiscard]] wire::Outcome erase_key(const EntryScope& scope, const wire::TopicChange& asked);
/// For the entry that raises the level to Level::exact_floors. Until then, only compaction took an erased key's events.
void erase_earlier_keys(const EntryScope& scope);

}  // namespace weir::broker
