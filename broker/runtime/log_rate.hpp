// Bounds the lines that clients can cause by being refused. Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

namespace weir::broker {

class LogRate {
 public:
  static constexpr unsigned kLinesPerWindow = 20;
  static constexpr std::chrono::seconds kWindow{10};

  LogRate() = default;
  LogRate(unsigned lines_max, std::chrono::seconds window) : lines_max_(lines_max), window_(window) {}

  /// Empty: leave this line out. Otherwise, how many were left out since the last one.
  [[nodiscard]] std::optional<std::uint64_t> admit(
      std::chrono::steady_clock::time_point now = std::chrono::steady_clock::now()) {
    const std::scoped_lock lock(mutex_);
    if (now >= window_end_) {
      window_end_ = now + window_;
      lines_ = 0;
    }
    if (lines_ == lines_max_) {
      ++left_out_;
      return std::nullopt;
    }
    ++lines_;
    return std::exchange(left_out_, 0);
  }

 private:
  unsigned lines_max_ = kLinesPerWindow;
  std::chrono::seconds window_ = kWindow;
  std::mutex mutex_;
  std::chrono::steady_clock::time_point window_end_;
  unsigned lines_ = 0;
  std::uint64_t left_out_ = 0;
};

}  // namespace weir::broker
