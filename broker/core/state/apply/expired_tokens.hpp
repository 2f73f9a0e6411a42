// Lets expired tokens give way to new ones (docs/design/state.md#tokens).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>

#include "broker/core/state/tables/tokens.hpp"
#include "wire/level.hpp"

namespace weir::broker {

/// Tokens::change. From level 5 on, a full table first loses the tokens that expired longest ago. Log time may be
/// ahead by `lead_ms`.
[[nodiscard]] wire::Outcome change_making_room(Tokens& tokens, const wire::TokenChange& asked, std::uint64_t time_ms,
                                               wire::Level level, std::uint64_t lead_ms = 0);

}  // namespace weir::broker
