// Removes blanks at both ends of a text. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string_view>

namespace weir::values {

/// The digests of events depend on what counts as a blank, so these must never change.
enum class Blanks : std::uint8_t {
  in_line = 1,         ///< spaces and tabs, as around the value of a header
  with_line_ends = 2,  ///< also CR and LF, as in JSON
};

[[nodiscard]] constexpr std::string_view trim(std::string_view text, Blanks blanks = Blanks::with_line_ends) {
  const auto is_blank = [blanks](char c) {
    return c == ' ' || c == '\t' || (blanks == Blanks::with_line_ends && (c == '\r' || c == '\n'));
  };
  while (!text.empty() && is_blank(text.front())) { text.remove_prefix(1); }
  while (!text.empty() && is_blank(text.back())) { text.remove_suffix(1); }
  return text;
}

}  // namespace weir::values
