// Unsigned LEB128: seven bits in each byte, the lowest first. Packs, batch keys and Kafka's protocol have their numbers
// in this form. Pure: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

namespace weir::values {

inline constexpr std::size_t kVarintBytesMax = 10;

/// Requires room for kVarintBytesMax. Returns the end of what it has written.
template <std::output_iterator<char> Out>
Out write_varint(Out out, std::uint64_t number) {
  for (; number >= 0x80; number >>= 7U) { *out++ = static_cast<char>(number | 0x80U); }
  *out++ = static_cast<char>(number);
  return out;
}

inline void append_varint(std::string& out, std::uint64_t number) {
  write_varint(std::back_inserter(out), number);
}

/// Reads up to `available` bytes, and returns how many the number has. 0: it is truncated, or exceeds 64 bits.
inline std::size_t read_varint(const char* in, std::size_t available, std::uint64_t& number) {
  number = 0;
  for (std::size_t at = 0; at < std::min(available, kVarintBytesMax); ++at) {
    const auto byte = static_cast<std::uint8_t>(in[at]);
    number |= std::uint64_t{byte & 0x7fU} << (7 * at);
    if (byte < 0x80) { return at + 1 == kVarintBytesMax && byte > 1 ? 0 : at + 1; }
  }
  return 0;
}

/// Takes a number off the front of `in`; nullopt if none stands there.
[[nodiscard]] inline std::optional<std::uint64_t> take_varint(std::string_view& in) {
  std::uint64_t number = 0;
  const std::size_t size = read_varint(in.data(), in.size(), number);
  in.remove_prefix(size);
  return size == 0 ? std::nullopt : std::optional(number);
}

}  // namespace weir::values
