// Percent-encoding (RFC 3986 §2.1). Boost.URL has it too, but programs that use the client library would have to link
// it. Pure: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace weir::values {

/// Appends `%XX`, in upper case.
void append_percent_encoded(std::string& out, char byte);

/// Encodes all bytes but letters, digits, `-._~` and those in `also_kept`.
[[nodiscard]] std::string percent_encoded(std::string_view text, std::string_view also_kept = {});

/// Decodes `%XX` once, and keeps `+`. nullopt: a `%` is not followed by two hexadecimal digits.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text);

}  // namespace weir::values
