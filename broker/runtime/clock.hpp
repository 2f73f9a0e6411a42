// The clocks of the machine. Thread-safe. A playground can set the wall clock of a node ahead or back
// (docs/playground.md#clocks).
#pragma once

#include "broker/core/ports/ports.hpp"

namespace weir::broker {

/// The start of 2026. A clock that shows an earlier time was never set. tests/tidy.py keeps this a little before the
/// date of the sources: the date of the build would make builds differ.
inline constexpr std::uint64_t kEarliestWallMs = 1'767'225'600'000;

/// What the wall clock shows, right or wrong. Only for what this machine's clock decides anyway, such as the validity
/// of certificates. All else goes by wall_clock_ms().
[[nodiscard]] std::uint64_t machine_clock_ms();

class SystemClock final : public Clock {
 public:
  [[nodiscard]] std::uint64_t wall_ms() const override;
  [[nodiscard]] std::uint64_t steady_us() const override;
  [[nodiscard]] std::uint64_t uptime_us() const override;
};

}  // namespace weir::broker
