// Refuses a PUT of settings that would keep events or ids for less long by what it leaves out (docs/api/topics.md).
// Apply decides by it, and a dry run foresees that. Pure: no thread rule. Deterministic.
#pragma once

#include <optional>

#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/retention_limits.hpp"
#include "wire/outcome.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

class Defaults;
class StateView;

/// `topic` needs only its own settings and Kafka's configs. It is empty if there is no such topic. For a
/// pattern, it is one of its topics; without one, those are checked that inherit everything, as apply cannot visit
/// them.
[[nodiscard]] std::optional<wire::Refused> check_omissions(const wire::TopicChange& asked, const Defaults& defaults,
                                                           const std::optional<TopicInfo>& topic);
[[nodiscard]] std::optional<wire::Refused> check_omissions(const wire::TopicChange& asked, const StateView& state);

/// Whether ids may be forgotten earlier with the effective settings `after`. `broker`: its own retention.
[[nodiscard]] bool keeps_ids_for_less(const wire::TopicSettings& before, const wire::TopicSettings& after,
                                      const RetentionLimits& broker);

}  // namespace weir::broker
