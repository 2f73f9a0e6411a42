// Measures the turns of the core strand. While a turn runs, nobody else is served. Written by the strand's thread, read
// by any thread.
#pragma once

#include <array>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>

namespace weir::broker {

class TurnTimes {
 public:
  using Clock = std::chrono::steady_clock;
  /// The time that longest_us() and busy_share() cover, or up to a sixth more.
  static constexpr std::chrono::seconds kWindow{60};

  /// Runs everything that is posted to `strand` until it is stopped, and measures each turn. `at_end` is called at the
  /// end of each, and belongs to it. No other thread may run `strand`.
  void run(boost::asio::io_context& strand, const std::function<void()>& at_end = [] {});

  void took(Clock::duration turn, Clock::time_point end);
  [[nodiscard]] std::uint64_t longest_us(Clock::time_point now = Clock::now()) const;

  /// The strand's thread has run for so long since the last call.
  void ran(Clock::duration time, Clock::time_point end);
  [[nodiscard]] std::uint64_t busy_us() const { return busy_us_.load(std::memory_order_relaxed); }
  /// The part of the time in which the thread ran, from 0 to 1.
  [[nodiscard]] double busy_share(Clock::time_point now = Clock::now()) const;

 private:
  static constexpr std::size_t kParts = 7;  ///< six complete parts and the current one
  static constexpr Clock::duration kPart = std::chrono::duration_cast<Clock::duration>(kWindow) / (kParts - 1);

  struct Part {
    std::atomic<std::int64_t> number = -1;  ///< since the clock began
    std::atomic<std::uint64_t> longest_us = 0;
    std::atomic<std::uint64_t> busy_us = 0;
  };
  /// Empties it first, if it is still that of an earlier time.
  Part& part_at(Clock::time_point now);
  [[nodiscard]] static std::int64_t first_part(Clock::time_point now);

  std::array<Part, kParts> parts_;
  std::atomic<std::uint64_t> busy_us_ = 0;
};

}  // namespace weir::broker
