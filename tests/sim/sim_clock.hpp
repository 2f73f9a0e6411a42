// A node's clocks: a wall clock that drifts and jumps, and a steady clock that runs at a rate of its own. One thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/core/ports/ports.hpp"
#include "tests/sim/timeline.hpp"

namespace weir::sim {

/// 2026-01-01 00:00:00 UTC.
inline constexpr std::uint64_t kWallStartMs = 1'767'225'600'000;
/// A glitch is a jump ahead that is taken back soon. Nodes wait longer than that before they follow a jump, even if
/// their steady clocks run at twice the speed.
inline constexpr std::uint64_t kGlitchMsMin = 7'200'000;
inline constexpr std::uint32_t kGlitchLastsMsMax = 2'000;
inline constexpr std::uint64_t kSimJumpHoldMs = 10'000;

class SimClock final : public broker::Clock {
 public:
  explicit SimClock(const Timeline& timeline) : timeline_(timeline) {}

  [[nodiscard]] std::uint64_t wall_ms() const override {
    if (is_unset_) { return 0; }
    return static_cast<std::uint64_t>(static_cast<std::int64_t>(kWallStartMs + timeline_.now_us() / 1000) +
                                      wall_offset_ms_ + glitch_ms_);
  }
  [[nodiscard]] std::uint64_t steady_us() const override {
    return kSecond + timeline_.now_us() * rate_per_mille_ / 1000;
  }
  [[nodiscard]] std::uint64_t uptime_us() const override { return steady_us() + suspended_us_; }
  [[nodiscard]] std::uint64_t jump_hold_ms() const override { return kSimJumpHoldMs; }

  void set_wall(std::int64_t offset_ms) {
    wall_offset_ms_ = offset_ms;
    offset_max_ms_ = std::max(offset_max_ms_, offset_ms + glitch_ms_);
    lasting_error_max_ms_ = std::max({lasting_error_max_ms_, offset_ms, -offset_ms});
  }
  /// Sets the wall clock ahead as a suspended machine finds it, so that a node follows at once.
  void suspend_until(std::int64_t offset_ms) {
    suspended_us_ += static_cast<std::uint64_t>(std::max<std::int64_t>(offset_ms - wall_offset_ms_, 0)) * 1000;
    set_wall(offset_ms);
  }
  /// 0 ends it.
  void set_glitch(std::int64_t ms) {
    glitch_ms_ = ms;
    is_unset_ = false;
    set_wall(wall_offset_ms_);
  }
  /// As on a machine without a battery. The next set_glitch() sets it.
  void unset() { is_unset_ = true; }
  [[nodiscard]] bool has_glitch() const { return glitch_ms_ != 0; }
  /// Call only while the process is not running: within one process, the steady clock must not step.
  void set_rate(std::uint32_t per_mille) {
    rate_per_mille_ = per_mille;
    rate_max_per_mille_ = std::max(rate_max_per_mille_, per_mille);
  }
  /// The most that these have ever been set to.
  [[nodiscard]] std::int64_t offset_max_ms() const { return offset_max_ms_; }
  [[nodiscard]] std::int64_t lasting_error_max_ms() const { return lasting_error_max_ms_; }
  [[nodiscard]] std::uint32_t rate_max_per_mille() const { return rate_max_per_mille_; }
  /// Returns how long `steady_us` of this clock take in virtual time.
  [[nodiscard]] std::uint64_t duration_us(std::uint64_t steady_us) const { return steady_us * 1000 / rate_per_mille_; }

 private:
  const Timeline& timeline_;
  std::int64_t wall_offset_ms_ = 0;
  std::int64_t glitch_ms_ = 0;
  bool is_unset_ = false;
  std::uint64_t suspended_us_ = 0;
  std::uint32_t rate_per_mille_ = 1000;
  std::int64_t offset_max_ms_ = 0;
  std::int64_t lasting_error_max_ms_ = 0;  ///< either way, without glitches
  std::uint32_t rate_max_per_mille_ = 1000;
};

}  // namespace weir::sim
