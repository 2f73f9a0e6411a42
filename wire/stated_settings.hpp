// The settings that a node states in its Hello. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace weir::wire {

/// The settings that must be equal on all members: by key, the value or a digest of it. Both are visible ASCII.
using SharedSettings = std::map<std::string, std::string>;
/// Several times what there is, and a fraction of what a handshake may take.
inline constexpr std::size_t kSharedSettingsMax = 128;
inline constexpr std::size_t kSharedSettingBytesMax = 128;  ///< of "key=value"

/// A node's `retention.*` (0 = no limit) and `expire.remember`.
struct StatedRetention {
  std::uint64_t age_ms = 0;
  std::uint64_t bytes = 0;
  std::uint64_t count = 0;
  std::uint64_t remember_ms = 0;
  friend bool operator==(const StatedRetention&, const StatedRetention&) = default;
};

}  // namespace weir::wire
