// XXH3-64, the checksum of everything that a broker stores or sends. It uses AVX2 where the processor has it, which is
// 2.4 times as fast. No thread rule.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace weir {

[[nodiscard]] std::uint64_t xxh3(std::string_view bytes, std::uint64_t seed = 0);
/// The same as for the parts written one after another.
[[nodiscard]] std::uint64_t xxh3(std::span<const std::string_view> parts);

/// For bytes that arrive in pieces.
class Xxh3 {
 public:
  explicit Xxh3(std::uint64_t seed = 0);
  void add(std::string_view bytes);
  [[nodiscard]] std::uint64_t value() const;

 private:
  /// Room for xxHash's state, so that its long header stays out of this one.
  alignas(64) std::array<std::byte, 576> state_;
};

}  // namespace weir
