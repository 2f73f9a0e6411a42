#include "broker/process/process_memory.hpp"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <optional>
#include <string>

#include "broker/process/control_groups.hpp"

/// A function of jemalloc. It is null in builds with another allocator.
extern "C" int mallctl(const char* name, void* old_value, std::size_t* old_size, void* new_value, std::size_t new_size)
    __attribute__((weak));
/// jemalloc's options. Freed neighbours coalesce, and by default it takes new pages rather than split a free extent
/// that is 64 times the size of a request.
extern "C" const char* const malloc_conf = "lg_extent_max_active_fit:64";

namespace weir::broker {
namespace {

constexpr std::uint64_t kNoLimit = std::numeric_limits<std::uint64_t>::max();

/// A missing file and the value "max" mean that there is no limit.
[[nodiscard]] std::uint64_t read_limit(const std::filesystem::path& file) {
  std::ifstream in(file);
  std::uint64_t bytes = 0;
  return in >> bytes ? bytes : kNoLimit;
}

[[nodiscard]] std::uint64_t machine_memory(const std::filesystem::path& root) {
  std::ifstream in(root / "proc/meminfo");
  std::string name;
  std::uint64_t kib = 0;
  return in >> name >> kib && name == "MemTotal:" ? kib << 10U : kNoLimit;
}

void tell_all_arenas(const char* command) {
  const std::string name = std::string("arena.4096.") + command;  // MALLCTL_ARENAS_ALL
  if (mallctl != nullptr) { static_cast<void>(mallctl(name.c_str(), nullptr, nullptr, nullptr, 0)); }
}

/// Free extents of this size are purged at once. Versions before 5.3 have neither that rule nor the setting.
void set_oversize_threshold(unsigned arena, std::size_t bytes) {
  const std::string setting = "arena." + std::to_string(arena) + ".oversize_threshold";
  static_cast<void>(mallctl(setting.c_str(), nullptr, nullptr, &bytes, sizeof bytes));
}

/// False if the allocator has no such option.
template <class Value>
[[nodiscard]] bool read_allocator_option(const char* name, Value& value) {
  std::size_t size = sizeof value;
  return mallctl != nullptr && mallctl(name, &value, &size, nullptr, 0) == 0;
}

}  // namespace

std::uint64_t memory_allowed(const std::filesystem::path& root) {
  std::uint64_t allowed = machine_memory(root);
  for (const auto& group : control_groups("memory", root)) {
    // Above memory.high nothing is killed, but the kernel slows the process down until it misses its heartbeats.
    for (const char* const limit : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
      allowed = std::min(allowed, read_limit(group / limit));
    }
  }
  return allowed;
}

std::uint64_t memory_in_use() {
  // Numbers of pages: all, resident, and resident ones that belong to files.
  std::ifstream in("/proc/self/statm");
  std::uint64_t size = 0;
  std::uint64_t resident = 0;
  std::uint64_t shared = 0;
  if (!(in >> size >> resident >> shared)) { return 0; }
  return (resident - std::min(resident, shared)) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

void give_back_unused_memory() {
  tell_all_arenas("purge");
}

void keep_freed_memory_of_thread() {
  unsigned arena = 0;
  std::size_t size = sizeof arena;
  if (mallctl == nullptr || mallctl("arenas.create", &arena, &size, nullptr, 0) != 0) { return; }
  set_oversize_threshold(arena, std::numeric_limits<std::size_t>::max());
  static_cast<void>(mallctl("thread.arena", nullptr, nullptr, &arena, sizeof arena));
}

void treat_freed_memory(FreedMemory treatment) {
  unsigned shared_arenas = 0;
  std::size_t usual = 0;
  if (!read_allocator_option("opt.narenas", shared_arenas) || !read_allocator_option("opt.oversize_threshold", usual)) {
    return;
  }
  for (unsigned arena = 0; arena < shared_arenas; ++arena) {
    set_oversize_threshold(arena, treatment == FreedMemory::kept ? std::numeric_limits<std::size_t>::max() : usual);
  }
}

void give_back_idle_memory() {
  tell_all_arenas("decay");
}

}  // namespace weir::broker
