// How many patterns can have defaults (docs/api/limits.md). Apply enforces these limits, and commands check them
// beforehand. Pure: no thread rule.
#pragma once

#include <cstddef>

#include "wire/topic.hpp"

namespace weir::wire {

/// Patterns that are not plans. Each new topic is compared with all of them. Below Level::tenant_plans, plans count
/// too.
inline constexpr std::size_t kDefaultsMax = 256;
/// Plans are looked up by name. They take about 12 MiB, and their list 3 MiB.
inline constexpr std::size_t kPlansMax = 20'000;

/// A plan is a pattern that sets a quota without `tenant`, and nothing else.
[[nodiscard]] inline bool is_plan(const TopicSettings& settings, const SenderSettings& senders, const Quota& quota) {
  return quota.is_set() && quota.tenant_level == 0 && settings == TopicSettings{} && senders == SenderSettings{};
}

}  // namespace weir::wire
