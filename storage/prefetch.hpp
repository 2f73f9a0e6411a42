// Asks for memory ahead of its use. Any thread.
#pragma once

namespace weir::storage {

/// Has the cache line at `address` fetched. Does not wait for it; any address will do.
inline void prefetch_line(const void* address) {
  __builtin_prefetch(address);
  // To g++, a function that only prefetches has no effect, and it removes the calls.
  asm volatile("");
}

}  // namespace weir::storage
