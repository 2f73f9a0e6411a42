// Frees the blocks of a removed file a few at a time. Freed at once, those of a log file can keep the disk busy for
// hundreds of milliseconds, above all if the file system discards them, and the log's fsyncs wait that long.
// Thread rule: any thread that may wait for the disk.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "storage/file.hpp"

namespace weir::storage {

/// An fsync waits for at most one step.
inline constexpr std::uint64_t kShrinkStepBytes = std::uint64_t{4} << 20U;

/// Called after each step with the time that it took. False: the rest is needed at once.
using ShrinkPause = std::function<bool(std::chrono::steady_clock::duration took)>;

/// `file` is open for writing, and was unlinked from `folder`. It stays whole if anybody can still read it: through
/// another name, a descriptor or a mapping, or after a power cut. Closing it frees whatever is left, also after an
/// error.
void shrink_unlinked(const File& file, const std::string& folder, const ShrinkPause& pause);

}  // namespace weir::storage
