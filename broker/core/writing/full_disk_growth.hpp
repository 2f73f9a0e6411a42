// Bounds what writes without events may add to a full disk (docs/design/limits.md#full-disks). The node frees their
// entries as they come, but nothing else would keep them from using up the room that it needs for that.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/writing/commands.hpp"

namespace weir::broker {

class FullDiskGrowth {
 public:
  FullDiskGrowth(const PackLimits& limits, const StateView& state, const Disk& disk)
      : step_bytes_(limits.idle_log_bytes()), state_(state), disk_(disk) {}

  /// Call this every few ticks with what the disks that a commit needs have for events, and when events are taken.
  void observe(storage::DiskSpace space);
  [[nodiscard]] bool is_disk_full() const { return lowest_.has_value(); }
  /// `pending_bytes` are not in the log yet. Always true while there is room.
  [[nodiscard]] bool admits(DiskUse use, std::uint64_t pending_bytes) const;

 private:
  struct Sizes {
    std::uint64_t log = 0;
    std::uint64_t state = 0;  ///< of the tables that such writes can enlarge at will
  };
  [[nodiscard]] Sizes sizes() const;

  std::uint64_t step_bytes_;
  const StateView& state_;
  const Disk& disk_;
  std::optional<Sizes> lowest_;  ///< since the disk is full
};

}  // namespace weir::broker
