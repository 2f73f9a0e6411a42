#include "broker/core/state/apply/retraction_records.hpp"

#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/entries/time_leaps.hpp"

namespace weir::broker {
namespace {

/// So that no entry takes long. Members must agree on it.
constexpr int kOldRetractionsPerEntry = 16;

}  // namespace

void record_retraction(const EntryScope& scope, Retraction retraction) {
  if (scope.state.level() < wire::Level::retractions || is_internal(retraction.topic)) { return; }
  Tables& tables = scope.tables;
  const std::uint64_t number = last_retraction(tables.retractions, tables.dropped_retractions).number + 1;
  retraction.mark = {.number = number, .at = scope.state.last_position()};
  tables.retractions.put(number, {std::move(retraction), scope.state.applied_index(), scope.state.time_ms()});
}

/// The last entry's records stay, as live readers have yet to hear of them.
void drop_old_retractions(const StateView& state, Tables& tables) {
  for (int left = kOldRetractionsPerEntry; !tables.retractions.rows().empty(); --left) {
    const RetractionRow& oldest = tables.retractions.rows().begin()->second;
    const std::uint64_t age_ms = state.time_ms() - oldest.time_ms;
    const bool is_old =
        left > 0 && age_ms > kRetractionsKeptMs && age_ms > age_in_log_time(kRetractionsKeptMs, state.leaps());
    const bool is_over_bound =
        oldest.index < state.applied_index() && tables.retractions.saved_bytes() > kRetractionsBytesMax;
    if (!is_old && !is_over_bound) { return; }
    const RetractionMark mark = oldest.mark;
    tables.dropped_retractions.put(retraction_bucket(oldest.topic), {mark});
    tables.dropped_retractions.put(kBucketOfAllTopics, {mark});
    tables.retractions.erase(mark.number);
  }
}

}  // namespace weir::broker
