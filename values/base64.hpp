// Base64 with padding (RFC 4648 §4), and base64url without (§5). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::values {

void append_base64(std::string& out, std::string_view bytes);

/// The last digit before padding has two or four bits that belong to no byte. An encoder writes zeros there.
enum class SpareBits : std::uint8_t { zero = 1, ignored = 2 };

/// Returns nullopt if `text` has the wrong length, alphabet or padding, a space or a line break. With SpareBits::zero,
/// there is exactly one accepted text for any bytes.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text, SpareBits spare_bits = SpareBits::zero);

[[nodiscard]] std::string encode_base64url(std::string_view bytes);
/// There is exactly one accepted text for any bytes.
[[nodiscard]] std::optional<std::string> decode_base64url(std::string_view text);
/// Accepts both alphabets, with or without padding, for keys that other programs have written.
[[nodiscard]] std::optional<std::string> decode_any_base64(std::string_view text,
                                                           SpareBits spare_bits = SpareBits::ignored);

}  // namespace weir::values
