// Finds out where in the log a consumer group begins (docs/design/groups.md).
// Runs on the core strand. Deterministic.
#pragma once

#include <expected>
#include <optional>

#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/tables/groups/groups.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Resolves the `start` of a change as of this state. Empty = the group stays where it is. Refuses a position beyond
/// the end of the log.
[[nodiscard]] std::expected<std::optional<Groups::Start>, wire::Refused> start_of(const wire::GroupChange& asked,
                                                                                  const StateView& state);

/// For a put that was planned (GroupChange::planned_for): refuses it if the group has changed its topics since, or has
/// passed a later event of the topics that the put adds.
[[nodiscard]] std::optional<wire::Refused> check_added_topics(const wire::GroupChange& asked, const StateView& state);

/// To be called before a change is proposed. For a start at a time, this puts the
/// position into the change. If the shelf reaches that time, the caller must have done so.
void settle_start(wire::GroupChange& asked, const StateView& state);

}  // namespace weir::broker
