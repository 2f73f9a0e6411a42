#include "broker/process/crash_report.hpp"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <thread>

#include "broker/process/process.hpp"
#include "storage/thread_start.hpp"

namespace weir::broker {
namespace {

/// The compiler cannot know that the byte is always zero.
[[gnu::noinline]] char overflow_stack(const volatile char* before) {
  if (*before != 0) { return 0; }
  std::array<volatile char, 1024> frame{};
  frame[1] = overflow_stack(frame.data());
  return frame[1];
}

void begin_like_a_broker() {
  rlimit stack{};
  ::getrlimit(RLIMIT_STACK, &stack);
  stack.rlim_cur = std::min(stack.rlim_cur, rlim_t{8} << 20U);  // it may be unlimited
  ::setrlimit(RLIMIT_STACK, &stack);
  forbid_core_dumps();
  report_crashes();
}

void overflow_main_thread() {
  begin_like_a_broker();
  overflow_stack("");
}

void overflow_another_thread() {
  begin_like_a_broker();
  std::thread([] {
    storage::begin_thread("weir-test");
    overflow_stack("");
  }).join();
}

TEST(CrashReport, IsWrittenAfterAStackOverflowInAnyThread) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // A sanitizer keeps its own handler.
  constexpr const char* kReport = "crashed with SIGSEGV; version .* trace:\n.+|Sanitizer";
  EXPECT_DEATH(overflow_main_thread(), kReport);
  EXPECT_DEATH(overflow_another_thread(), kReport);
}

}  // namespace
}  // namespace weir::broker
