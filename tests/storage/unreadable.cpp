// It defines pread, which fortified headers would define too.
#undef _FORTIFY_SOURCE

#include "tests/storage/unreadable.hpp"

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace weir::storage {
namespace {

struct Range {
  dev_t device;
  ino_t file;
  std::uint64_t begin;
  std::uint64_t end;
};

std::atomic<const Range*>& unreadable() {
  static std::atomic<const Range*> range = nullptr;
  return range;
}

std::atomic<std::int64_t>& failures_left() {
  static std::atomic<std::int64_t> count = 0;
  return count;
}

bool is_unreadable(int file, std::uint64_t offset, std::uint64_t size) {
  const Range* const range = unreadable();
  struct stat status{};
  return range != nullptr && offset < range->end && offset + size > range->begin && fstat(file, &status) == 0 &&
         status.st_dev == range->device && status.st_ino == range->file && failures_left()-- > 0;
}

}  // namespace

UnreadableBytes::UnreadableBytes(const std::string& path, std::uint64_t begin, std::uint64_t end, std::int64_t times) {
  failures_left() = times;
  struct stat status{};
  stat(path.c_str(), &status);
  // Kept: a thread may still look at it when the test has gone on.
  static Range ranges[16];
  static std::size_t next = 0;
  Range& range = ranges[next++ % std::size(ranges)];
  range = {status.st_dev, status.st_ino, begin, end};
  unreadable() = &range;
}

UnreadableBytes::~UnreadableBytes() {
  unreadable() = nullptr;
}

}  // namespace weir::storage

extern "C" ssize_t pread(int file, void* bytes, size_t size, off_t offset) {
  if (weir::storage::is_unreadable(file, static_cast<std::uint64_t>(offset), size)) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, file, bytes, size, offset);
}
