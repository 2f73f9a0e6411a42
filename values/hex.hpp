// Hexadecimal digits. They are written in lower case, and read in either. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace weir::values {

/// Fills `digits` with the lowest digits of the number. Inline, as it runs for each record that Kafka's clients fetch.
inline void write_hex(std::span<char> digits, std::uint64_t number) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (std::size_t i = digits.size(); i-- > 0; number >>= 4U) { digits[i] = kDigits[number & 15U]; }
}

/// The lowest `count` digits of the number, with leading zeros.
[[nodiscard]] inline std::string hex(std::uint64_t number, std::size_t count = 16) {
  std::string digits(count, '0');
  write_hex(digits, number);
  return digits;
}

/// Two digits for each byte.
[[nodiscard]] std::string encode_hex(std::string_view bytes);
/// nullopt: the text is not an even number of digits.
[[nodiscard]] std::optional<std::string> decode_hex(std::string_view digits);

}  // namespace weir::values
