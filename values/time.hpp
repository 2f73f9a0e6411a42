// Points in time as people and programs write them. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::values {

/// Reads RFC 3339, also without seconds, as milliseconds since 1970: `2026-11-20T22:50:01.123Z`,
/// `2026-11-20 22:50+0100`, `2026-11-20` (midnight UTC). A time of day needs a zone, as it is ambiguous without one.
/// In a query, '+' may stand for the blank after the date. Years 1970-9999.
[[nodiscard]] std::optional<std::uint64_t> parse_time(std::string_view text);

/// Quotes a text that is no point in time for a message, which also says if only the time zone is missing. Many
/// programs print times without one.
[[nodiscard]] std::string quoted_time(std::string_view text);

}  // namespace weir::values
