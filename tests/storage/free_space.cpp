#include "tests/storage/free_space.hpp"

#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <atomic>

namespace weir::storage {
namespace {

constexpr std::uint64_t kNotSet = ~std::uint64_t{0};

std::atomic<std::uint64_t>& free_space_set() {
  static std::atomic<std::uint64_t> bytes = kNotSet;
  return bytes;
}

}  // namespace

FreeSpace::FreeSpace(std::uint64_t bytes) {
  set(bytes);
}
FreeSpace::~FreeSpace() {
  set(kNotSet);
}
void FreeSpace::set(std::uint64_t bytes) {
  free_space_set() = bytes;
}

}  // namespace weir::storage

extern "C" int statvfs(const char* path, struct statvfs* found) noexcept {
  struct statfs disk{};
  if (syscall(SYS_statfs, path, &disk) != 0) { return -1; }
  const std::uint64_t set = weir::storage::free_space_set();
  *found = {};
  const auto block = static_cast<unsigned long>(disk.f_frsize != 0 ? disk.f_frsize : disk.f_bsize);
  found->f_bsize = static_cast<unsigned long>(disk.f_bsize);
  found->f_frsize = block;
  if (set == weir::storage::FreeSpace::kNoSize) { return 0; }
  found->f_blocks = disk.f_blocks;
  found->f_bfree = disk.f_bfree;
  found->f_bavail = set == weir::storage::kNotSet ? disk.f_bavail : set / block;
  return 0;
}
