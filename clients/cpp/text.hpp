#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace weir::client {

/// Base64 as in RFC 4648, with padding.
[[nodiscard]] std::string base64_encode(std::string_view bytes);
[[nodiscard]] std::optional<std::string> base64_decode(std::string_view text);

/// Returns `text` as a JSON string with its quotes. It must be UTF-8.
[[nodiscard]] std::string json_quoted(std::string_view text);

/// Escapes a path segment or a query value of a URL; `slash` tells whether '/' is kept.
enum class Slash { keep, escape };
[[nodiscard]] std::string percent_encode(std::string_view text, Slash slash);
/// Appends a query parameter to a URL, unless `value` is empty.
void add_parameter(std::string& target, std::string_view name, std::string_view value);

}  // namespace weir::client
