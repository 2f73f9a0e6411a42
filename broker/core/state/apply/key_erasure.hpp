// Deletes a key of a closed topic (docs/design/state.md#closed-topics). Runs on the core strand. Deterministic.
#pragma once

#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Requires TopicAction::erase_key.
[[nodiscard]] wire::Outcome erase_key(const EntryScope& scope, const wire::TopicChange& asked);

}  // namespace weir::broker
