// What kind of file system a path is in. Blocks briefly; any thread.
#pragma once

#include <linux/magic.h>
#include <sys/vfs.h>

#include <cstdint>
#include <string>

namespace weir::values {

/// Whether the path is in a tmpfs or a ramfs, where fsync succeeds and keeps nothing. False if it does not exist.
[[nodiscard]] inline bool is_in_memory(const std::string& path) {
  struct statfs system{};
  if (::statfs(path.c_str(), &system) != 0) { return false; }
  const auto type = static_cast<std::uint32_t>(system.f_type);
  return type == TMPFS_MAGIC || type == RAMFS_MAGIC;
}

}  // namespace weir::values
