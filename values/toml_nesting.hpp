// Bounds the nesting of a TOML text, which toml++ follows by recursion. Include this before toml++. Pure: no thread
// rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

/// Of arrays and inline tables. The deepest that a file of weir can need is 8.
#define TOML_MAX_NESTED_VALUES 16

namespace weir::values {

inline constexpr std::string_view kTooManyDots = "a line has at most 512 dots, as each one in a key nests a table";

/// The number of the first line with too many dots. toml++ has no limit for those of a key, which never spans lines.
[[nodiscard]] inline std::optional<std::uint32_t> overly_nested_line(std::string_view toml) {
  constexpr std::size_t kDotsMax = 512;
  std::uint32_t line = 1;
  std::size_t dots = 0;
  for (const char c : toml) {
    if (c == '.' && ++dots > kDotsMax) { return line; }
    if (c == '\n') {
      ++line;
      dots = 0;
    }
  }
  return std::nullopt;
}

}  // namespace weir::values
