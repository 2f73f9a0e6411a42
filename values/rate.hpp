// Rates as people write them: `20/s` and `1MiB/s`, or `off`, which is 0. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace weir::values {

/// The error continues "must be".
[[nodiscard]] std::expected<std::uint64_t, std::string> parse_event_rate(std::string_view text);
[[nodiscard]] std::expected<std::uint64_t, std::string> parse_byte_rate(std::string_view text);

[[nodiscard]] std::string show_event_rate(std::uint64_t events_per_s);
[[nodiscard]] std::string show_byte_rate(std::uint64_t bytes_per_s);

}  // namespace weir::values
