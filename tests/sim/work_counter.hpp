// Measures the core's work without a clock, in basic blocks. Only the woven copy of the core counts them
// (mutants/README.md); in other programs the count stays 0. One thread.
#pragma once

#include <cstdint>
#include <utility>

namespace weir::sim {

[[nodiscard]] inline std::uint64_t& blocks_run() {
  static std::uint64_t count = 0;
  return count;
}

/// Returns how many blocks `work` has run. They do not count for a call that surrounds this one.
template <class Work>
std::uint64_t count_blocks(Work&& work) {
  const std::uint64_t before = std::exchange(blocks_run(), 0);
  std::forward<Work>(work)();
  return std::exchange(blocks_run(), before);
}

}  // namespace weir::sim
