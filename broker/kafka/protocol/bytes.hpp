// Numbers as Kafka's protocol has them: big-endian, or as varints. Values only: no thread rule.
#pragma once

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include "values/little_endian.hpp"
#include "values/varint.hpp"

namespace weir::broker::kafka {

/// Takes things off the front of some bytes. Beyond their end it returns 0 or nothing, and is no longer intact().
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] std::string_view take(std::uint64_t size) {
    if (size > rest_.size()) {
      fail();
      return {};
    }
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  template <std::integral T>
  [[nodiscard]] T number() {
    std::string_view bytes = take(sizeof(T));
    return bytes.empty() ? T{} : static_cast<T>(std::byteswap(little_endian::take<std::make_unsigned_t<T>>(bytes)));
  }
  [[nodiscard]] std::uint64_t unsigned_varint() {
    if (const auto value = values::take_varint(rest_)) { return *value; }
    fail();
    return 0;
  }
  /// In zigzag form.
  [[nodiscard]] std::int64_t varint() {
    const std::uint64_t value = unsigned_varint();
    return static_cast<std::int64_t>((value >> 1U) ^ (0 - (value & 1U)));
  }

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool intact() const { return is_intact_; }
  void fail() {
    is_intact_ = false;
    rest_ = {};
  }

 private:
  std::string_view rest_;
  bool is_intact_ = true;
};

template <std::integral T>
void append_number(std::string& out, T value) {
  little_endian::append(out, std::byteswap(static_cast<std::make_unsigned_t<T>>(value)));
}

/// Overwrites the number that stands at `at`.
template <std::integral T>
void store_number(std::string& out, std::size_t at, T value) {
  little_endian::store(&out[at], std::byteswap(static_cast<std::make_unsigned_t<T>>(value)));
}

[[nodiscard]] constexpr std::uint64_t zigzag(std::int64_t value) {
  return (static_cast<std::uint64_t>(value) << 1U) ^ (value < 0 ? UINT64_MAX : 0);
}

[[nodiscard]] inline char* put_varint(char* at, std::int64_t value) {
  return values::write_varint(at, zigzag(value));
}

[[nodiscard]] constexpr std::size_t varint_size(std::int64_t value) {
  const std::uint64_t coded = zigzag(value);
  return coded < 0x80 ? 1 : (static_cast<std::size_t>(std::bit_width(coded)) + 6) / 7;
}

}  // namespace weir::broker::kafka
