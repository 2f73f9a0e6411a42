#include "broker/service/metrics/process_metrics.hpp"

#include <poll.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <vector>

#include "broker/runtime/clock.hpp"

namespace weir::broker {

namespace {

/// The size of the kernel's table of descriptors, which is beyond the highest of them.
[[nodiscard]] std::size_t descriptor_table_size() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (word != "FDSize:") { continue; }
    std::size_t size = 0;
    status >> size;
    return size;
  }
  return 0;
}

[[nodiscard]] std::uint64_t resident_bytes() {
  std::ifstream in("/proc/self/statm");
  std::uint64_t size = 0;
  std::uint64_t resident = 0;
  in >> size >> resident;
  return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

std::uint64_t open_descriptors() {
  struct stat folder{};
  // Since Linux 6.2, the size of this folder is the number of its entries.
  if (::stat("/proc/self/fd", &folder) == 0 && folder.st_size > 0) {
    return static_cast<std::uint64_t>(folder.st_size);
  }
  // Reading the folder takes 20 ms and more if there are 10,000 entries. poll() tells in 3 ms which of them are open.
  std::vector<pollfd> all(descriptor_table_size());
  for (std::size_t i = 0; i < all.size(); ++i) { all[i].fd = static_cast<int>(i); }
  if (::poll(all.data(), all.size(), 0) < 0) { return 0; }
  return static_cast<std::uint64_t>(
      std::ranges::count_if(all, [](const pollfd& one) { return (one.revents & POLLNVAL) == 0; }));
}

void add_process(MetricsText& out, std::uint64_t start_time_ms) {
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0) {
    const auto us = [](const timeval& time) {
      return (static_cast<std::uint64_t>(time.tv_sec) * 1'000'000) + static_cast<std::uint64_t>(time.tv_usec);
    };
    out.counter_seconds("process_cpu_seconds_total", "Processor time of this process, user and system.",
                        us(usage.ru_utime) + us(usage.ru_stime));
  }
  out.gauge_seconds("process_start_time_seconds", "Unix time at which this node started.", start_time_ms * 1000);
  out.gauge("process_resident_memory_bytes", "Memory of this process, with mapped files.", resident_bytes());
  out.gauge("process_open_fds", "Open file descriptors.", open_descriptors());
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    out.gauge("process_max_fds", "Limit of open file descriptors.", limit.rlim_cur);
  }
  out.gauge_seconds("weir_clock_seconds", "Clock of this machine, in Unix time.", machine_clock_ms() * 1000);
}

void add_disk_room(MetricsText& out, const std::string& folder) {
  std::error_code unknown;
  const std::filesystem::space_info disk = std::filesystem::space(folder, unknown);
  if (unknown || disk.capacity == 0) { return; }
  out.gauge("weir_disk_size_bytes", "Size of the disk with the data folder.", disk.capacity);
  out.gauge("weir_disk_free_bytes", "Free space on that disk.", disk.available);
}

}  // namespace weir::broker
