#include "broker/runtime/clock.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <string>
#include <system_error>

#include "values/source.hpp"

namespace weir::broker {
namespace {

/// How many milliseconds this node's clock is ahead. The playground writes it into a file while the node runs.
using Skew = std::atomic<std::int64_t>;

/// Null unless `weir dev --playground` has started this node. The variable alone has no effect: only `weir dev` starts
/// brokers as its children, and without a playground it gives them none.
const Skew* find_skew() {
  const std::string path = values::process_environment("WEIR_PLAYGROUND_CLOCK").value_or("");
  const std::string parent = "/proc/" + std::to_string(::getppid()) + "/exe";
  std::error_code unknown;
  if (path.empty() || !std::filesystem::equivalent(parent, "/proc/self/exe", unknown)) { return nullptr; }
  if (std::filesystem::file_size(path, unknown) != sizeof(Skew)) { return nullptr; }
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) { return nullptr; }
  void* const memory = ::mmap(nullptr, sizeof(Skew), PROT_READ, MAP_SHARED, file, 0);
  ::close(file);
  return memory == MAP_FAILED ? nullptr : static_cast<const Skew*>(memory);
}

}  // namespace

std::uint64_t machine_clock_ms() {
  static const Skew* const skew = find_skew();
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count() +
                  (skew == nullptr ? 0 : skew->load(std::memory_order_relaxed));
  return ms > 0 ? static_cast<std::uint64_t>(ms) : 0;
}

std::uint64_t SystemClock::wall_ms() const {
  const std::uint64_t ms = machine_clock_ms();
  return ms < kEarliestWallMs ? 0 : ms;
}

std::uint64_t SystemClock::steady_us() const {
  const auto since_boot = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(since_boot).count());
}

std::uint64_t SystemClock::uptime_us() const {
  timespec up{};
  if (::clock_gettime(CLOCK_BOOTTIME, &up) != 0) { return steady_us(); }
  return (static_cast<std::uint64_t>(up.tv_sec) * 1'000'000) + (static_cast<std::uint64_t>(up.tv_nsec) / 1'000);
}

}  // namespace weir::broker
