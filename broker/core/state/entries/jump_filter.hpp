// A node's wall clock without its sudden jumps ahead (docs/design/state.md#clock-jumps). Such a jump is held back until
// it has lasted for a while, as log time could never take it back. A jump back passes: log time does not follow that.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <optional>

namespace weir::broker {

/// A larger step of a clock is a jump. Time daemons correct less than this, and clocks in order differ by less.
inline constexpr std::uint64_t kClockStepMsMax = 5'000;

class JumpFilter {
 public:
  /// The three times of a Clock, at one moment.
  struct Sample {
    std::uint64_t wall_ms = 0;
    std::uint64_t steady_us = 0;
    std::uint64_t uptime_us = 0;
  };

  explicit JumpFilter(std::uint64_t hold_ms) : hold_us_(hold_ms * 1000) {}

  /// The first sample is believed. `log_ms` is the time of the latest log entry.
  void add(const Sample& sample, std::uint64_t log_ms);
  /// The time to go by, when the clock shows this. 0 while the clock is not set.
  [[nodiscard]] std::uint64_t filtered(std::uint64_t wall_ms, std::uint64_t steady_us) const;

  /// By how much filtered() is behind the clock, and for how much longer.
  [[nodiscard]] std::uint64_t held_ms() const { return jump_ms_ > 0 ? static_cast<std::uint64_t>(jump_ms_) : 0; }
  [[nodiscard]] std::uint64_t follows_in_ms() const;

 private:
  std::uint64_t hold_us_;
  std::optional<Sample> last_;
  /// The sum of the recent jumps. Those back count too, so that a clock which returns from one is followed at once.
  std::int64_t jump_ms_ = 0;
  std::uint64_t follow_at_us_ = 0;  ///< an uptime
};

}  // namespace weir::broker
