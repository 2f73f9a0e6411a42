// Memory for tables that are read in random order. With pages of 4 KiB, most reads also miss the processor's cache of
// page addresses (TLB), which on a virtual machine doubles their cost. Any thread.
//
// Not for buffers that come and go: each allocation takes the lock of the address space
// (docs/design/limits.md#scheduling).
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <memory>
#include <new>

namespace weir::storage {

/// An allocator for std::vector. Allocations smaller than a huge page are made as usual. So are all others if the
/// system has no huge pages to give.
template <class T>
struct HugePageAllocator {
  using value_type = T;
  static constexpr std::size_t kPageBytes = std::size_t{2} << 20U;

  HugePageAllocator() = default;
  template <class Other>
  explicit HugePageAllocator(const HugePageAllocator<Other>& /*other*/) {}

  [[nodiscard]] T* allocate(std::size_t count) {
    if (!is_large(count)) { return std::allocator<T>().allocate(count); }
    void* memory = ::operator new(count * sizeof(T), std::align_val_t(kPageBytes));
    static_cast<void>(madvise(memory, count * sizeof(T) / kPageBytes * kPageBytes, MADV_HUGEPAGE));
    return static_cast<T*>(memory);
  }
  void deallocate(T* memory, std::size_t count) {
    if (!is_large(count)) { return std::allocator<T>().deallocate(memory, count); }
    ::operator delete(memory, std::align_val_t(kPageBytes));
  }
  bool operator==(const HugePageAllocator&) const = default;

 private:
  static bool is_large(std::size_t count) { return count >= kPageBytes / sizeof(T); }
};

}  // namespace weir::storage
