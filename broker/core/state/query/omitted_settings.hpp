// Refuses a PUT of settings that would keep events or ids for less long by what it leaves out (docs/api/topics.md).
// Apply decides by it, and a dry run foresees that. Pure: no thread rule. Deterministic.
#pragma once

#include <optional>

#include "broker/core/ports/reading.hpp"
#include "wire/outcome.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

class Defaults;
class StateView;

/// `topic` needs only its own settings and Kafka's configs. It is empty for a pattern, and if there is no such topic.
[[nodiscard]] std::optional<wire::Refused> check_omissions(const wire::TopicChange& asked, const Defaults& defaults,
                                                           const std::optional<TopicInfo>& topic);
[[nodiscard]] std::optional<wire::Refused> check_omissions(const wire::TopicChange& asked, const StateView& state);

}  // namespace weir::broker
