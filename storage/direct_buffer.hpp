// Memory that is aligned for reads and writes past the page cache. One thread at a time.
#pragma once

#include <cstddef>
#include <new>
#include <vector>

#include "storage/file.hpp"

namespace weir::storage {

template <class T>
struct DirectAllocator {
  using value_type = T;
  static constexpr std::align_val_t kAlignment{kDirectAlignment};

  [[nodiscard]] T* allocate(std::size_t count) {
    return static_cast<T*>(::operator new(count * sizeof(T), kAlignment));
  }
  void deallocate(T* memory, std::size_t /*count*/) { ::operator delete(memory, kAlignment); }
  bool operator==(const DirectAllocator&) const = default;
};

using DirectBuffer = std::vector<char, DirectAllocator<char>>;

}  // namespace weir::storage
