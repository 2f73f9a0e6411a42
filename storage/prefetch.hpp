// Asks for memory ahead of its use. Any thread.
#pragma once

#include <algorithm>
#include <cstddef>

namespace weir::storage {

inline constexpr std::size_t kCacheLineBytes = 64;

/// Has the cache line at `address` fetched. Does not wait for it; any address will do.
inline void prefetch_line(const void* address) {
  __builtin_prefetch(address);
  // To g++, a function that only prefetches has no effect, and it removes the calls.
  asm volatile("");
}

/// The same for the first lines of a range. The processor finds the rest of a long one by itself.
inline void prefetch_start(const void* begin, std::size_t size, std::size_t lines_max) {
  for (std::size_t at = 0; at < std::min(size, lines_max * kCacheLineBytes); at += kCacheLineBytes) {
    prefetch_line(static_cast<const char*>(begin) + at);
  }
}

}  // namespace weir::storage
