// How a change of a topic affects its settings for senders. Runs on the core strand. Deterministic.
#pragma once

#include <optional>

#include "broker/core/state/tables/tables.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Comes before any other change, so that a refused one changes nothing.
[[nodiscard]] std::optional<wire::Refused> refuse_senders(const Tables& tables, const wire::TopicChange& asked);
/// The topic has changed as asked; its settings for senders follow.
void change_senders(Tables& tables, const wire::TopicChange& asked, wire::TopicChanged& changed);

}  // namespace weir::broker
