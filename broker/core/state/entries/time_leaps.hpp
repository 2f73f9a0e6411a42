// By how much log time may overstate the age of an event (docs/design/state.md#clock-jumps). Retention waits that much
// longer, so that a wrong clock deletes nothing early. Runs on the core strand.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace weir::broker {

/// Log time has advanced by `ms` that may not have passed.
struct TimeLeap {
  std::uint64_t ms = 0;
  std::uint64_t ago_ms = 0;  ///< it happened at least so long ago
  friend bool operator==(const TimeLeap&, const TimeLeap&) = default;
};

/// What an event's age by log time must be for it to be `age_ms` old. Whatever was stored before a leap of that long
/// ago has this age anyway. 0, which means no limit, stays 0.
[[nodiscard]] std::uint64_t age_in_log_time(std::uint64_t age_ms, std::span<const TimeLeap> leaps);

class TimeLeaps {
 public:
  struct Sample {
    std::uint64_t uptime_ms = 0;
    std::uint64_t now_ms = 0;     ///< log time
    std::uint64_t clocks_ms = 0;  ///< the median of the clocks, which is never ahead of that
  };

  /// For `probation_ms` after the first sample, the clock that the node has started with may still be corrected.
  explicit TimeLeaps(std::uint64_t probation_ms) : probation_ms_(probation_ms) {}

  void add(const Sample& sample);
  /// The log's latest entry has this time.
  void add_entry(std::uint64_t time_ms);
  /// As of the last sample.
  [[nodiscard]] std::vector<TimeLeap> all() const;

 private:
  struct Seen {
    std::uint64_t ms = 0;
    std::uint64_t uptime_ms = 0;
  };

  void remember(const Seen& leap);

  std::uint64_t probation_ms_;
  std::uint64_t started_ms_ = 0;  ///< an uptime, like the next
  std::optional<std::uint64_t> ahead_since_ms_;
  std::optional<Sample> last_;
  std::vector<Seen> seen_;
  std::uint64_t entry_ms_ = 0;    ///< 0 = no entry is known
  std::uint64_t silence_ms_ = 0;  ///< the last long one between two entries
};

}  // namespace weir::broker
