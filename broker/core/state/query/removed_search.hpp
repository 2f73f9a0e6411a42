// Which removed events concern a reader. The answers take a bounded time, however many such events other topics have.
// Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

/// Whether the latest event of each key of this whole topic cannot be removed.
[[nodiscard]] bool keeps_latest_events(const StateView& state, TopicId topic);
/// What a write of copies must expect for kLastRemovalName, if they are read now.
[[nodiscard]] Offset last_removal(const StateView& state);

/// False: no matching event after this position is in RemovedEvents.
[[nodiscard]] bool may_have_removed(const StateView& state, const Selector& selector, Position after = {});
/// How many such events there are. It may be too few if hundreds of topics match, and hundreds have removed events.
/// It counts `looks` down by its cost, of at most a few hundred.
[[nodiscard]] std::uint64_t count_removed(const StateView& state, const Selector& selector, Position after,
                                          std::size_t& looks);

}  // namespace weir::broker
