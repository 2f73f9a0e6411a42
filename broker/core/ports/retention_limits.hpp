// How long events are kept. Values only: no thread rule.
#pragma once

#include <cstdint>

#include "wire/topic.hpp"

namespace weir::broker {

/// The limits for topics without settings of their own; 0 = no limit. The strictest one decides. Limits are enforced
/// within about a second, and entry by entry: a topic loses all events that one log entry has of it, or none.
struct RetentionLimits {
  std::uint64_t age_ms = 0;  ///< by log time
  std::uint64_t bytes = 0;   ///< of bodies
  std::uint64_t count = 0;   ///< events
  /// How long an expired topic keeps its row.
  std::uint64_t remember_ms = std::uint64_t{60} * 60 * 1000;
  bool is_paused = false;  ///< nothing is removed automatically, whatever a topic's settings
  [[nodiscard]] bool none() const { return age_ms == 0 && bytes == 0 && count == 0; }
  friend bool operator==(const RetentionLimits&, const RetentionLimits&) = default;
};

/// The limits for a topic with these settings. `limits` are those of the broker.
[[nodiscard]] inline RetentionLimits limits_of(const RetentionLimits& limits, const wire::TopicSettings& settings) {
  const auto in_force = [](const wire::Setting& setting, std::uint64_t otherwise) {
    return setting.kind == wire::Setting::Kind::unset ? otherwise : setting.value;
  };
  return {.age_ms = in_force(settings.age_ms, limits.age_ms),
          .bytes = in_force(settings.bytes, limits.bytes),
          .count = in_force(settings.count, limits.count)};
}

}  // namespace weir::broker
