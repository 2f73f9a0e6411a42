// The time bounds of one call to the bucket, over all its attempts. It belongs to the calling thread, and must not
// outlive `is_closed`.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

namespace weir::broker::s3 {

class CallTimer {
 public:
  using Clock = std::chrono::steady_clock;

  /// Whoever waits asks is_over() this often, which bounds how long closing takes.
  static constexpr std::chrono::milliseconds kSlice{100};

  /// `bytes`: what the call is to transfer.
  CallTimer(const std::atomic<bool>& is_closed, std::uint64_t bytes)
      : is_closed_(&is_closed),
        end_(Clock::now() + kCallMax + std::chrono::seconds(std::min(bytes / kBytesPerSMin, kTransferSMax))) {}

  /// Bytes were sent or received.
  void note_progress() {
    const Clock::time_point now = Clock::now();
    longest_silence_ = std::max(longest_silence_, now - progress_at_);
    progress_at_ = now;
  }

  /// The longest silence of an attempt that failed counts against those after it.
  void begin_attempt() {
    note_progress();
    silence_left_ -= longest_silence_;
    longest_silence_ = {};
  }

  [[nodiscard]] bool is_over() const { return *is_closed_ || is_silent() || Clock::now() >= end_; }

  /// Requires is_over().
  [[nodiscard]] std::string why_over() const {
    if (*is_closed_) { return "the client is closed"; }
    return is_silent() ? "no response for " + std::to_string(kSilenceMax.count()) + " s" : "the transfer is too slow";
  }

 private:
  /// Far above the latency of a healthy server, and short enough for a reader to get its 503.
  static constexpr std::chrono::seconds kSilenceMax{10};
  /// These three end a transfer that trickles. The base is for a large copy, during which the server sends blanks.
  static constexpr std::chrono::seconds kCallMax{120};
  static constexpr std::uint64_t kBytesPerSMin = std::uint64_t{64} << 10U;
  static constexpr std::uint64_t kTransferSMax = 3600;

  [[nodiscard]] bool is_silent() const { return Clock::now() - progress_at_ >= silence_left_; }

  const std::atomic<bool>* is_closed_;
  Clock::time_point end_;
  Clock::time_point progress_at_ = Clock::now();
  Clock::duration silence_left_ = kSilenceMax;
  Clock::duration longest_silence_ = {};
};

}  // namespace weir::broker::s3
