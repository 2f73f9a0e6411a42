// A stack for signal handlers. Without one, a thread whose own stack has overflowed dies before it can report that.
#pragma once

#include <csignal>
#include <cstddef>
#include <memory>

namespace weir::values {

class SignalStack {
 public:
  /// Gives the calling thread such a stack until it ends, unless it has one. New threads inherit none.
  static void give_to_this_thread() { thread_local const SignalStack stack; }

  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  /// The kernel saves up to 12 KiB of registers there, and a stack trace needs as much. Unused pages cost no memory.
  static constexpr std::size_t kBytes = std::size_t{64} << 10U;

  SignalStack() {
    stack_t stack{};
    if (::sigaltstack(nullptr, &stack) != 0 || stack.ss_flags != SS_DISABLE) { return; }
    bytes_ = std::make_unique_for_overwrite<char[]>(kBytes);
    stack = {.ss_sp = bytes_.get(), .ss_flags = 0, .ss_size = kBytes};
    ::sigaltstack(&stack, nullptr);
  }

  ~SignalStack() {
    const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
    if (bytes_) { ::sigaltstack(&none, nullptr); }
  }

  std::unique_ptr<char[]> bytes_;
};

}  // namespace weir::values
