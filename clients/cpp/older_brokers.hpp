// How the library recognises brokers of earlier releases, and what it makes up for them. Only this file reads the prose
// of an error; all others decide by status, type and reason. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "clients/cpp/error.hpp"

namespace weir::client::older {

/// Below this feature level, a member would store `last` and `ttl` without acting on them.
inline constexpr std::uint64_t kLevelOfMarks = 6;

/// Sets `reason` and `unknown_name`, which older brokers say only in the detail.
void take_reason_from_wording(Problem& problem);
/// Whether the broker has refused what a later release has added.
[[nodiscard]] bool lacks_feature(const Problem& problem);

/// For the error of a subscription with `"until":"last"`. Topics of such a broker never close.
[[nodiscard]] bool lacks_until_last(const Problem& problem);
/// For the error of a nack with `"count":false`.
[[nodiscard]] bool lacks_uncounted_nack(const Error& error);
/// For the error of a replay.
[[nodiscard]] bool lacks_replay(const Error& error);

/// The text for a gap that names no cause. `missing`: what the broker has said instead.
[[nodiscard]] std::string gap_detail(std::string_view missing);

}  // namespace weir::client::older
