// Well-formed UTF-8 (RFC 3629: no overlong forms, no surrogates, nothing above U+10FFFF). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace weir::values {

[[nodiscard]] bool is_utf8(std::string_view text);
/// How many bytes of `text` are well-formed, from its front.
[[nodiscard]] std::size_t utf8_prefix(std::string_view text);
/// Length in bytes of the well-formed character at the front of `text`; 0 if there is none.
[[nodiscard]] std::size_t character_size(std::string_view text);
/// Requires at most 0x10FFFF. A surrogate gives three bytes that are not well-formed.
void append_utf8(std::string& out, char32_t code_point);

}  // namespace weir::values
