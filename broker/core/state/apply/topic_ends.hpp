// How a RETAIN entry expires and forgets topics (docs/design/expiry.md). Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

/// Whether delayed events or leases of ids keep the topic from expiring.
[[nodiscard]] bool is_kept_alive(const Tables& tables, TopicId topic, std::uint64_t now_ms);

/// The leader has chosen them a moment ago, so each is checked again. Returns those that have expired.
[[nodiscard]] std::vector<TopicId> end_topics(Tables& tables, const wire::RetainEntry& entry, raft::Index index,
                                              std::uint64_t time_ms);

}  // namespace weir::broker
