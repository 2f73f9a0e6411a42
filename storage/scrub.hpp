// Reads files that no longer change again and again, slowly, to notice damage before a reader or a start does (FAULTS
// 44). It first reads a log file soon after the file has rolled, and writes the file's seal.
//
// A problem with one file does not keep it from the others.
//
// Runs on a thread of its own, which also calls the hooks. The store outlives it.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "storage/lmdb_log_store.hpp"

namespace weir::storage {

class Scrub {
 public:
  /// 8 MiB/s: reads 100 GiB in less than four hours and takes a few percent of what a slow disk can read.
  static constexpr std::uint64_t kBytesPerS = std::uint64_t{8} << 20U;

  struct Options {
    std::uint64_t bytes_per_s = kBytesPerS;  ///< of a pass; 0 = no passes: files only get their seals
    /// The pause between two passes.
    std::chrono::milliseconds pause = std::chrono::hours(1);
    /// For the first reading of a file: faster than the log can grow for long. 0 = no limit.
    std::uint64_t seal_bytes_per_s = std::uint64_t{128} << 20U;
    /// How often to check whether a file has rolled.
    std::chrono::milliseconds poll{500};
  };

  struct Hooks {
    /// Called once for each damaged file that is not a pack.
    std::function<void(const Error&)> damaged;
    /// A file could not be read. The next pass tries again.
    std::function<void(const Error&)> skipped = [](const Error&) {};
    /// Called whenever a pack is found damaged: in each pass, and soon after it has kept a snapshot from being sent.
    std::function<void(std::uint64_t number, const Error&)> pack_damaged = [](std::uint64_t, const Error&) {};
    /// A pass is complete, and its buffers are freed.
    std::function<void()> passed = [] {};
  };
  Scrub(const LmdbLogStore& store, Options options, Hooks hooks);
  Scrub(const Scrub&) = delete;
  Scrub& operator=(const Scrub&) = delete;
  /// Stops at once.
  ~Scrub() = default;

  // --- since the start; from any thread
  [[nodiscard]] std::uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t passes() const { return passes_.load(std::memory_order_relaxed); }

 private:
  using Done = std::expected<void, Error>;
  class Pace;

  void run(const std::stop_token& stop);
  /// Writes the seals of files that have none yet.
  void seal_new_files(const std::stop_token& stop);
  /// What cannot wait for the end of a pass, which takes hours over much data.
  void do_urgent_work(const std::stop_token& stop);
  void pass(const std::stop_token& stop);
  [[nodiscard]] Done look_at(const RolledFile& file, Pace& pace);
  [[nodiscard]] Done look_at_checkpoint(raft::Index index, Pace& pace);
  void look_at_packs(const std::stop_token& stop, Pace& pace);
  void look_at_suspects(const std::stop_token& stop);
  void look_at_pack(std::uint64_t number, const std::stop_token& stop, Pace& pace);
  void look_at_derived(const std::stop_token& stop, Pace& pace);
  /// Reports a problem with `name`; damage only once.
  void tell(const std::string& name, const Done& looked);
  /// False if the thread was told to stop.
  [[nodiscard]] bool wait(const std::stop_token& stop, std::chrono::steady_clock::time_point until);
  [[nodiscard]] bool is_still_there(const RolledFile& file) const;

  const LmdbLogStore& store_;
  const Options options_;
  const Hooks hooks_;
  std::atomic<std::uint64_t> bytes_{0};
  std::atomic<std::uint64_t> passes_{0};

  std::vector<RolledFile> known_;  ///< have their seals, or are damaged
  std::set<std::string> damaged_;  ///< those that were reported
  std::mutex mutex_;               // only for waits, which a stop request ends
  std::condition_variable_any stopped_;
  std::jthread thread_;
};

}  // namespace weir::storage
