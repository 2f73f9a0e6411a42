// Counts work without a clock. One thread.
#pragma once

#include <cstdint>
#include <functional>

#include "tests/sanitized.hpp"

namespace weir::broker::test {

#ifdef __x86_64__
inline constexpr bool kCountsInstructions = !kSanitized;
#else
inline constexpr bool kCountsInstructions = false;
#endif

/// How many instructions `work` executes. Each one traps, so it takes microseconds. Requires kCountsInstructions.
[[nodiscard]] std::uint64_t instructions_of(const std::function<void()>& work);

}  // namespace weir::broker::test
