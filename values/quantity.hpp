// Ages, sizes and counts as people write them. Pure: no thread rule.
//
// A decimal prefix is a power of 1000, and one with an `i` is a power of 1024, as in the SI and in Kubernetes: `1GB`
// and `1G` are 1,000,000,000 bytes, `1GiB` and `1Gi` are 1,073,741,824. Case does not matter, except in the time `1M`,
// which is refused because it may mean a month.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace weir::values {

/// Limits for every setting in bytes.
inline constexpr std::uint64_t kSizeMin = 64;
inline constexpr std::uint64_t kSizeMax = 1ULL << 40U;

/// Reads `65536`, `64KiB` or `1.5 GB`, from kSizeMin to `max`. The error, here and below, continues "must be": it names
/// what is accepted and what was given.
[[nodiscard]] std::expected<std::uint64_t, std::string> parse_size(std::string_view text, std::uint64_t max);

/// Reads `250ms`, `30s`, `90 min`, `1h30m`, `7 days` or `1w` as milliseconds. 0 with a unit is accepted. Returns
/// nothing if the text is not a duration or has no unit.
[[nodiscard]] std::optional<std::uint64_t> parse_span_ms(std::string_view text);

/// The same for how long something is kept: more than 0, up to 100 years.
[[nodiscard]] std::expected<std::uint64_t, std::string> parse_age(std::string_view text);

/// Reads a whole number.
[[nodiscard]] std::expected<std::uint64_t, std::string> parse_count(std::string_view text, std::uint64_t min,
                                                                    std::uint64_t max);

/// Reads a number of milliseconds, or a duration with its unit.
[[nodiscard]] std::expected<std::uint64_t, std::string> parse_ms(std::string_view text, std::uint64_t min,
                                                                 std::uint64_t max);

/// Shows a value in the largest unit of which it is a whole multiple.
[[nodiscard]] std::string show_size(std::uint64_t bytes);
[[nodiscard]] std::string show_age(std::uint64_t ms);
/// Rounds to whole seconds, minutes, hours or days first: the largest of which the value has two. At least `1s`.
[[nodiscard]] std::string show_rough_age(std::uint64_t ms);

}  // namespace weir::values
