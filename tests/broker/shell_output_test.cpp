// What a broker says on its standard output and error.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <string>

#include "broker/app/arrival.hpp"
#include "broker/runtime/log.hpp"

namespace weir::broker {
namespace {

/// `weir serve` ends with 1 if its output could not be written, like every command (clients/cli).
TEST(Output, ALineThatFindsAFullDiskIsNoErrorOfTheBroker) {  // FAULTS 84
  ASSERT_EQ(std::fflush(stdout), 0);
  const int own = ::dup(STDOUT_FILENO);
  const int full = ::open("/dev/full", O_WRONLY);
  ASSERT_GE(own, 0);
  ASSERT_GE(full, 0);
  ASSERT_GE(::dup2(full, STDOUT_FILENO), 0);
  say("leader of term 1");
  const bool is_flushed = std::fflush(stdout) == 0;
  const bool has_failed = std::ferror(stdout) != 0;
  ::dup2(own, STDOUT_FILENO);
  ::close(own);
  ::close(full);
  EXPECT_TRUE(is_flushed);
  EXPECT_FALSE(has_failed);
}

TEST(Output, AStuckReaderOfTheLogHoldsNobodyUpAndLostLinesAreCounted) {
  std::array<int, 2> pipe{};
  ASSERT_EQ(::pipe(pipe.data()), 0);
  const int own = ::dup(STDERR_FILENO);
  ASSERT_GE(::dup2(pipe[1], STDERR_FILENO), 0);
  std::uint64_t lost = 0;
  {
    const Log log(LogLevel::info, LogFormat::text, "n1");
    for (int line = 0; line < 5'000; ++line) { log.info(std::string(400, 'x')); }
    lost = log.lost_lines();
  }
  ::dup2(own, STDERR_FILENO);
  for (const int descriptor : {own, pipe[0], pipe[1]}) { ::close(descriptor); }
  EXPECT_GT(lost, 1'000U);
}

}  // namespace
}  // namespace weir::broker
