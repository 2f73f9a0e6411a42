#include "broker/core/state/apply/idle_rows.hpp"

#include <string>

namespace weir::broker {
namespace {

/// So that no entry takes long. Members must agree on it.
constexpr int kIdleRoundsPerEntry = 16;

[[nodiscard]] bool has_idle_transactional_id(const Tables& tables, std::uint64_t as_of_ms) {
  const auto& idle = tables.transactional_ids.index().idle;
  return !idle.empty() && idle.begin()->first + kTransactionalIdKeptMs < as_of_ms;
}

}  // namespace

bool has_idle_rows(const Tables& tables, std::uint64_t as_of_ms) {
  return has_idle_transactional_id(tables, as_of_ms) || tables.kafka.producers.has_expired(as_of_ms) ||
         tables.kafka.groups.has_expired(as_of_ms);
}

void remove_idle_rows(Tables& tables, std::uint64_t as_of_ms) {
  if (has_idle_transactional_id(tables, as_of_ms)) {
    tables.transactional_ids.erase(std::string(tables.transactional_ids.index().idle.begin()->second));
  }
  tables.kafka.producers.expire(as_of_ms);
  tables.kafka.groups.expire(as_of_ms);
}

void remove_rows(Tables& tables, const wire::RetainEntry& entry) {
  for (int round = 0; round < kIdleRoundsPerEntry; ++round) {
    remove_idle_rows(tables, entry.idle_as_of_ms);
    remove_ended_revocations(tables.revocations, entry.ended_as_of_ms);
  }
}

}  // namespace weir::broker
