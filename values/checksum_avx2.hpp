// xxHash, compiled for AVX2. Only checksum.cpp calls it, and only if the processor has AVX2. No thread rule.
#pragma once

#include <cstddef>
#include <cstdint>

namespace weir::avx2 {

[[nodiscard]] std::uint64_t xxh3(const char* bytes, std::size_t size, std::uint64_t seed);
/// `state` is an XXH3_state_t.
void xxh3_add(void* state, const char* bytes, std::size_t size);

}  // namespace weir::avx2
