// How far packing is behind on this node, and whether publishers must wait for it (docs/guides/disks.md#packs).
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/core/ports/node_config.hpp"

namespace weir::broker {

class PackBacklog {
 public:
  explicit PackBacklog(const PackLimits& limits) : log_bytes_(limits.log_bytes), segment_bytes_(limits.segment_bytes) {}

  /// What this node can do about its unpacked log.
  enum class Packing : std::uint8_t {
    unavailable = 1,  ///< the node only replays, or a snapshot is replacing the log
    /// The disk has no room for the next pack, or a follower has built all that was cut. Refusing events would end
    /// neither.
    blocked = 2,
    active = 3,
  };
  /// Call this every few ticks.
  void observe(std::uint64_t unpacked_bytes, Packing packing);

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  /// 0 while packing is unavailable.
  [[nodiscard]] std::uint64_t bytes_max() const;
  /// More is unpacked than a node that keeps up ever has.
  [[nodiscard]] bool is_behind() const { return bytes_ > log_bytes_ + segment_bytes_; }
  [[nodiscard]] bool is_full() const { return is_full_; }
  /// Rises from 0 to wire::kPressureMax over the last part of the way to bytes_max(). 0 if waiting would not help.
  [[nodiscard]] std::uint32_t pressure() const { return pressure_; }
  /// Requires is_full().
  [[nodiscard]] std::string why_full() const;

 private:
  std::uint64_t log_bytes_;
  std::uint64_t segment_bytes_;
  std::uint64_t bytes_ = 0;
  std::optional<std::uint64_t> lowest_;  ///< since packing became available
  std::uint32_t pressure_ = 0;
  bool is_full_ = false;
};

/// The bytes per second that publishers may send at this pressure; 0 = no limit.
[[nodiscard]] std::uint64_t publish_limit(std::uint32_t pressure);

}  // namespace weir::broker
