// What a topic or a later partition counts against quotas (docs/design/state.md#quotas). Runs on the core strand.
#pragma once

#include <cstdint>

#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

/// Of the events that it keeps.
[[nodiscard]] std::uint64_t kept_usage(const StateView& state, TopicId topic);
/// Of those that are delayed or staged.
[[nodiscard]] std::uint64_t waiting_usage(const StateView& state, TopicId topic);

/// The part of a topic that a survey of the packs can recount.
struct PackedUsage {
  Offset end;
  std::uint64_t bytes = 0;      ///< what the offsets before `end` count, without the correction
  std::int64_t correction = 0;  ///< Topic::usage_correction
};
/// `packed_to`: the end of an entry. The index has the events behind it.
[[nodiscard]] PackedUsage packed_usage(const StateView& state, TopicId topic, Position packed_to);

}  // namespace weir::broker
