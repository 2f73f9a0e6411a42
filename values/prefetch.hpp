// A hint to the processor. Any thread.
#pragma once

#include <cstddef>

namespace weir::values {

/// These bytes will be needed soon.
inline void prefetch(const void* begin, std::size_t size) {
  constexpr std::size_t kLineBytes = 64;
  for (std::size_t offset = 0; offset < size; offset += kLineBytes) {
    __builtin_prefetch(static_cast<const char*>(begin) + offset);
  }
  __builtin_prefetch(static_cast<const char*>(begin) + size - 1);
}

}  // namespace weir::values
