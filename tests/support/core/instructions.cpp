#include "tests/support/core/instructions.hpp"

#include <atomic>
#include <csignal>

namespace weir::broker::test {
namespace {

std::atomic<std::uint64_t>& trap_count() {
  static std::atomic<std::uint64_t> count;
  return count;
}

[[gnu::noinline]] void toggle_single_steps() {
#ifdef __x86_64__
  asm volatile("pushfq; xorq $0x100, (%%rsp); popfq" ::: "cc", "memory");
#endif
}

}  // namespace

std::uint64_t instructions_of(const std::function<void()>& work) {
  const auto before = std::signal(SIGTRAP, [](int /*signal*/) { trap_count().fetch_add(1); });
  trap_count() = 0;
  toggle_single_steps();
  work();
  toggle_single_steps();
  static_cast<void>(std::signal(SIGTRAP, before));
  return trap_count();
}

}  // namespace weir::broker::test
