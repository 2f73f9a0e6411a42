#include "values/checksum.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <new>

#include "values/checksum_avx2.hpp"

namespace weir {
namespace {

#ifdef WEIR_WITH_AVX2
/// Short inputs gain nothing.
bool is_for_avx2(std::string_view bytes) {
  constexpr std::size_t kBytesMin = 1024;
  return bytes.size() >= kBytesMin && __builtin_cpu_supports("avx2");
}
#endif

}  // namespace

std::uint64_t xxh3(std::string_view bytes, std::uint64_t seed) {
#ifdef WEIR_WITH_AVX2
  if (is_for_avx2(bytes)) { return avx2::xxh3(bytes.data(), bytes.size(), seed); }
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

std::uint64_t xxh3(std::span<const std::string_view> parts) {
  Xxh3 hash;
  for (const std::string_view part : parts) { hash.add(part); }
  return hash.value();
}

// NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): xxHash sets what it needs
Xxh3::Xxh3(std::uint64_t seed) {
  static_assert(sizeof(XXH3_state_t) <= sizeof state_ && alignof(XXH3_state_t) <= alignof(Xxh3));
  auto* const state = new (state_.data()) XXH3_state_t;
  XXH3_INITSTATE(state);
  XXH3_64bits_reset_withSeed(state, seed);
}

void Xxh3::add(std::string_view bytes) {
  auto* const state = std::launder(reinterpret_cast<XXH3_state_t*>(state_.data()));
#ifdef WEIR_WITH_AVX2
  if (is_for_avx2(bytes)) { return avx2::xxh3_add(state, bytes.data(), bytes.size()); }
#endif
  XXH3_64bits_update(state, bytes.data(), bytes.size());
}

std::uint64_t Xxh3::value() const {
  return XXH3_64bits_digest(std::launder(reinterpret_cast<const XXH3_state_t*>(state_.data())));
}

}  // namespace weir
