// The rows that Kafka's clients leave behind: groups without members, producers and transactional ids. Each goes once
// it has been idle for its time (docs/design/deletions.md#by-age). Runs on the core strand. Deterministic.
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/core/state/tables/tables.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

/// The longest of those times.
inline constexpr std::uint64_t kIdleRowKeptMsMax =
    std::max({kEmptyGroupKeptMs, kProducerKeptMs, kTransactionalIdKeptMs});

/// Whether the time of a row was over at this log time.
[[nodiscard]] bool has_idle_rows(const Tables& tables, std::uint64_t as_of_ms);
/// Removes one such group, one id and a few producers.
void remove_idle_rows(Tables& tables, std::uint64_t as_of_ms);
/// Applies a RETAIN entry that has `idle_as_of_ms`. It removes nothing else, so it calls for no erasure.
void remove_rows(Tables& tables, const wire::RetainEntry& entry);

}  // namespace weir::broker
