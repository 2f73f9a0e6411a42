// Reads what people type: lists, words and booleans. Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "values/trim.hpp"

namespace weir::values {

/// Trims a secret or another free text. It is refused if it is in quotes, or has an invisible character at either end:
/// `docker --env-file` and web pages leave those, and with them it would be another secret. The error never repeats it.
[[nodiscard]] std::expected<std::string_view, std::string> trim_checked(std::string_view text);

/// Whether the text has a no-break or zero-width space, a byte order mark, a form feed or a vertical tab.
[[nodiscard]] bool has_invisible(std::string_view text);

/// Quotes a text for a message, shortens it if it is long, and shows an invisible character as in `<U+00A0>`.
[[nodiscard]] std::string quoted(std::string_view text);

/// Splits a list at commas, semicolons, blanks and line ends. No item is empty.
[[nodiscard]] std::vector<std::string> split_list(std::string_view text);

/// Lower case for ASCII letters only.
[[nodiscard]] std::string lower(std::string_view text);

/// Turns a word into the form that fixed lists use: `One_Flush` becomes `one-flush`.
[[nodiscard]] std::string word(std::string_view text);

/// Reads true, yes, on, 1, and their opposites. The error continues "must be".
[[nodiscard]] std::expected<bool, std::string> parse_bool(std::string_view text);

/// Whether the text is `off`, or `false`, which YAML turns `off` into.
[[nodiscard]] bool is_off(std::string_view text);

}  // namespace weir::values
