// What an event says besides its content: that it closes its topic, has a time to live, and so on. Marks are stored as
// headers, so that every format carries them (docs/design/state.md#marks). Pure: no thread rule.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace weir::values {

/// stored_header_name() puts "$:" only before a `$`, so no header of a producer is stored under such a name.
inline constexpr std::string_view kMarkPrefix = "$:weir-";

/// The event closes its topic. It has no value.
inline constexpr std::string_view kLastMark = "$:weir-last";
/// The time to live of the event's key: ms, in decimal digits.
inline constexpr std::string_view kTtlMark = "$:weir-ttl";
/// The delayed event replaces the one that waits with its topic, source and key. It has no value.
inline constexpr std::string_view kReplaceMark = "$:weir-replace";
/// The event is part of an atomic batch: "ID INDEX SIZE". Only readers look at it.
inline constexpr std::string_view kBatchMark = "$:weir-batch";

/// A year, as for delays.
inline constexpr std::uint64_t kTtlMsMax = std::uint64_t{366} * 24 * 60 * 60 * 1000;

[[nodiscard]] constexpr bool is_mark(std::string_view stored_name) {
  return stored_name.starts_with(kMarkPrefix);
}

/// The value of a kTtlMark; nothing unless it is 1 to kTtlMsMax.
[[nodiscard]] inline std::optional<std::uint64_t> ttl_ms_of(std::string_view value) {
  std::uint64_t ms = 0;
  const auto [end, error] = std::from_chars(value.begin(), value.end(), ms);
  return error == std::errc{} && end == value.end() && ms > 0 && ms <= kTtlMsMax ? std::optional(ms) : std::nullopt;
}

}  // namespace weir::values
