// Nothing of the standard library may be used here: the linker could choose this copy of an inline function for the
// whole program.
#include "values/checksum_avx2.hpp"

#ifdef __AVX2__
#define XXH_INLINE_ALL
#include <immintrin.h>
#include <xxhash.h>

namespace weir::avx2 {

// Both clear the upper halves of the registers. g++ 12 does not do so for xxHash, and all SSE code that follows would
// be slower.
std::uint64_t xxh3(const char* bytes, std::size_t size, std::uint64_t seed) {
  const std::uint64_t hash = XXH3_64bits_withSeed(bytes, size, seed);
  _mm256_zeroupper();
  return hash;
}

void xxh3_add(void* state, const char* bytes, std::size_t size) {
  XXH3_64bits_update(static_cast<XXH3_state_t*>(state), bytes, size);
  _mm256_zeroupper();
}

}  // namespace weir::avx2
#endif
