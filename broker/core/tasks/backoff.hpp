// Exponential backoff: a pause between attempts that doubles with each failure. Times are those of Clock::steady_us.
#pragma once

#include <algorithm>
#include <cstdint>

namespace weir::broker {

class Backoff {
 public:
  /// The defaults suit requests to the bucket.
  struct Limits {
    std::uint64_t first_us = 100'000;
    std::uint64_t longest_us = 8'000'000;
  };

  Backoff() = default;
  explicit Backoff(Limits limits) : limits_(limits) {}

  /// The next attempt may begin.
  [[nodiscard]] bool is_over(std::uint64_t now_us) const { return now_us >= until_us_; }
  /// When the pause ends; 0 without a failure.
  [[nodiscard]] std::uint64_t until_us() const { return until_us_; }
  /// Since the last reset().
  [[nodiscard]] unsigned failures() const { return failures_; }

  void fail(std::uint64_t now_us) {
    ++failures_;
    pause_us_ = std::clamp(2 * pause_us_, limits_.first_us, limits_.longest_us);
    until_us_ = now_us + pause_us_;
  }
  /// Begins the same pause again.
  void postpone(std::uint64_t now_us) { until_us_ = now_us + pause_us_; }
  /// Ends the pause. The next one is the shortest again.
  void reset() { *this = Backoff(limits_); }

 private:
  Limits limits_;
  unsigned failures_ = 0;
  std::uint64_t pause_us_ = 0;
  std::uint64_t until_us_ = 0;
};

}  // namespace weir::broker
