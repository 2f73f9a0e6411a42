// Tells how much memory this process may use, and how much it uses. Any thread; each call reads files of the kernel.
#pragma once

#include <cstdint>
#include <filesystem>

namespace weir::broker {

/// The machine's memory, or less where a control group (a container) allows less. `root`: where /proc and /sys lie.
[[nodiscard]] std::uint64_t memory_allowed(const std::filesystem::path& root = "/");

/// The memory that only this process uses: pages that the kernel cannot drop. Excludes mapped files and the kernel's
/// socket buffers.
[[nodiscard]] std::uint64_t memory_in_use();

/// Makes the allocator return unused memory to the system, if it supports that.
void give_back_unused_memory();

/// For a thread that frees tens of MiB and needs as much again, job after job. The allocator would return that memory
/// to the system at once, and each page would cost a fault. From now on it keeps the pages for about ten seconds.
void keep_freed_memory_of_thread();
enum class FreedMemory : std::uint8_t { returned = 1, kept = 2 };
/// The same for all other threads, or no longer. Under a heavy load, requests, peers and the log need their large
/// buffers again and again.
void treat_freed_memory(FreedMemory treatment);
/// Returns those that have been unused for so long. The allocator itself looks only while a thread is busy.
void give_back_idle_memory();

}  // namespace weir::broker
