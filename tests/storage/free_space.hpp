// A disk with as much free space as the test says: this binary's own statvfs is the one that std::filesystem::space
// calls. One at a time, set and removed by the test; any thread may ask meanwhile.
#pragma once

#include <cstdint>

namespace weir::storage {

/// While it lives, every file system has this much free space.
class FreeSpace {
 public:
  /// In place of a number of bytes: the file system has 0 blocks, as ramfs says.
  static constexpr std::uint64_t kNoSize = ~std::uint64_t{0} - 1;

  explicit FreeSpace(std::uint64_t bytes);
  FreeSpace(const FreeSpace&) = delete;
  FreeSpace& operator=(const FreeSpace&) = delete;
  ~FreeSpace();

  void set(std::uint64_t bytes);
};

}  // namespace weir::storage
