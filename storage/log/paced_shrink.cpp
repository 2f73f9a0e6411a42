#include "storage/log/paced_shrink.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

#include "storage/folder.hpp"

namespace weir::storage {
namespace {

/// Linux grants a write lease only to the one holder of a file. Its signal is changed to one that is ignored.
bool is_only_holder(int descriptor) {
  return fcntl(descriptor, F_SETSIG, SIGURG) == 0 && fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 &&
         fcntl(descriptor, F_SETLEASE, F_UNLCK) == 0;
}

}  // namespace

// The fsync of the folder comes first: otherwise a power cut could bring the name back with a part of the file.
void shrink_unlinked(const File& file, const std::string& folder, const ShrinkPause& pause) {
  struct stat status{};
  if (fstat(file.descriptor(), &status) != 0 || status.st_nlink > 0) { return; }
  if (!sync_folder(folder) || !is_only_holder(file.descriptor())) { return; }
  for (auto size = static_cast<std::uint64_t>(status.st_size); size > 0;) {
    size -= std::min(size, kShrinkStepBytes);
    const auto began = std::chrono::steady_clock::now();
    if (ftruncate(file.descriptor(), static_cast<off_t>(size)) != 0) { return; }
    if (!pause(std::chrono::steady_clock::now() - began)) { return; }
  }
}

}  // namespace weir::storage
