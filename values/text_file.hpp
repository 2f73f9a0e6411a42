// Turns the bytes of a file or a body into text, which is always UTF-8. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

namespace weir::values {

/// Length of the byte order mark at the front of UTF-8 text; 0 if there is none.
[[nodiscard]] std::size_t mark_size(std::string_view bytes);

/// Returns the text without its byte order mark. A zero byte is not text. The error names the byte and the way out.
[[nodiscard]] std::expected<std::string_view, std::string> as_utf8(std::string_view bytes);

/// The content of a file with one secret: as_utf8(), then trim_checked().
[[nodiscard]] std::expected<std::string_view, std::string> as_secret(std::string_view bytes);

/// For input whose lines may be any bytes. Refuses UTF-16, whose lines do not end at the byte LF: it begins with its
/// byte order mark, or with a character that has a zero byte.
[[nodiscard]] std::expected<void, std::string> check_lines(std::string_view bytes);

/// Whether this is a media type for files with one JSON value per line. Expects lower case and no parameters. No name
/// was ever registered, so many are in use.
[[nodiscard]] bool is_json_lines(std::string_view media_type);

}  // namespace weir::values
