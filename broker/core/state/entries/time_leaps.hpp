// By how much log time may overstate an age (docs/design/deletions.md#by-age). Every deletion by age waits that much
// longer, so that a wrong clock deletes nothing early. Runs on the core strand.
#pragma once

#include <cstddef>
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

/// Of more leaps, the smallest is forgotten. Members must agree on it.
inline constexpr std::size_t kLeapsMax = 64;

/// The guarded age: how old something must be by log time to be `age_ms` old. Whatever was stored before a leap of that
/// long ago has this age anyway. 0, which means no limit, stays 0. The result may be UINT64_MAX.
[[nodiscard]] std::uint64_t age_in_log_time(std::uint64_t age_ms, std::span<const TimeLeap> leaps);

/// What this node has seen itself, and the log does not say.
class TimeLeaps {
 public:
  struct Sample {
    std::uint64_t uptime_ms = 0;
    std::uint64_t now_ms = 0;     ///< log time
    std::uint64_t clocks_ms = 0;  ///< the median of the clocks, which is never ahead of that
  };

  /// For `grace_ms` after the first sample, the clock that the node has started with may still be corrected. Until
  /// then, the start counts as a leap of any size.
  explicit TimeLeaps(std::uint64_t grace_ms) : grace_ms_(grace_ms) {}

  void add(const Sample& sample);
  /// The log has all leaps that count from now on, and is applied up to this log time.
  void logged_to(std::uint64_t time_ms);

  // --- as of the last sample
  /// Without the lead.
  [[nodiscard]] std::vector<TimeLeap> all() const;
  /// For how long this node has found log time ahead of the clocks; empty if it is not.
  [[nodiscard]] std::optional<std::uint64_t> ahead_for_ms() const;
  /// The sum of the leaps that have carried log time beyond this one.
  [[nodiscard]] std::uint64_t seen_after(std::uint64_t time_ms) const;
  /// By how much log time is ahead of the clocks.
  [[nodiscard]] std::uint64_t lead_ms() const;
  [[nodiscard]] std::uint64_t grace_left_ms() const;

 private:
  struct Seen {
    std::uint64_t ms = 0;
    std::uint64_t uptime_ms = 0;
    std::uint64_t to_ms = 0;  ///< log time
    bool is_for_log = false;
  };

  void remember(const Seen& leap);

  std::uint64_t grace_ms_;
  std::uint64_t started_ms_ = 0;  ///< an uptime, like the next
  std::optional<std::uint64_t> ahead_since_ms_;
  std::optional<Sample> last_;
  std::vector<Seen> seen_;
  bool is_logging_ = false;
};

}  // namespace weir::broker
