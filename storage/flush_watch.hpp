// Lets a thread see its own fsyncs end, however deep inside the store they happen. Any thread, for itself alone.
#pragma once

#include <functional>

namespace weir::storage {

/// What runs after each successful fsync of the calling thread; empty = nothing.
[[nodiscard]] inline std::function<void()>& after_own_flush() {
  thread_local std::function<void()> watch;
  return watch;
}

}  // namespace weir::storage
