// Nothing of the standard library may be used here: the linker could choose this copy of an inline function for the
// whole program.
#include "values/checksum_avx2.hpp"

#ifdef __AVX2__
#define XXH_INLINE_ALL
#include <xxhash.h>

namespace weir::avx2 {

std::uint64_t xxh3(const char* bytes, std::size_t size, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes, size, seed);
}

void xxh3_add(void* state, const char* bytes, std::size_t size) {
  XXH3_64bits_update(static_cast<XXH3_state_t*>(state), bytes, size);
}

}  // namespace weir::avx2
#endif
