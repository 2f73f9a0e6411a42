// What IdSearch knows of the keys of batches (docs/design/publishing.md#keys-of-batches).
#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/query/stored_entry.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::vector<BatchResults::Stored> stored_places(const StoredEntry& entry,
                                                              const wire::RequestView& request) {
  std::vector<BatchResults::Stored> places(request.event_count);
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    if (const auto given = entry.find(request.first_event + i)) {
      places[i] = {.offset = given->offset, .position = given->position};
    }
  }
  return places;
}

}  // namespace

/// A known key is new only if the batch has another principal, and shares no topic or group with the stored one. A
/// retry with another token must find its own first attempt, so what is shared counts before the principal.
std::optional<BatchMatch> IdSearch::match_batch(std::string_view key, const BatchScope& scope, const Past& past) const {
  std::optional<BatchMatch> of_principal;
  for (BatchMatch& batch : batches_with(key, past)) {
    const std::optional<BatchScope>& stored = batch.results.scope;
    if (!stored || stored->shares_topic_or_group(scope)) { return std::move(batch); }
    if (!of_principal && stored->may_share_principal(scope)) { of_principal = std::move(batch); }
  }
  return of_principal;
}

std::vector<BatchMatch> IdSearch::batches_with(std::string_view key, const Past& past) const {
  const auto rule_of = [&topics = state_.topics()](std::string_view name) {
    const auto topic = topics.find(name);
    return topic ? topics[*topic].rule() : TopicRule{.created_at = raft::Index{kNumberLimit}};
  };
  const std::vector<TimeLeap> leaps = state_.leaps();
  const KeyHorizon horizon{.rule_of = rule_of, .now_ms = state_.time_ms(), .leaps = leaps};
  const storage::IdHash hash = hash_of_batch(key);
  std::vector<BatchMatch> batches;
  for (const PackedId& packed : past.packed_rows(hash)) {
    if (!packed.is({}, {.source = {}, .id = key}) || packed.row.log_index < state_.first_index()) { continue; }
    auto results = decode_batch_results(packed.detail);
    if (results && results->is_kept(packed.row.log_index, packed.row.time_ms, horizon)) {
      batches.push_back({.place = {.place = {}, .entry = nullptr, .packed = &packed}, .results = *std::move(results)});
    }
  }
  const raft::Index rule_since = state_.level_since(wire::Level::dedup_rule).value_or(raft::Index{kNumberLimit});
  for (const storage::IdPlace place : places_of(hash, past.places)) {
    if (place.log_index < state_.first_needed()) { continue; }
    const DecodedEntryPtr entry = past.entries(place.log_index);
    WEIR_CHECK(entry != nullptr);
    const wire::PublishView* const events = entry->publish();
    if (entry->command != raft::Command::batch || place.ordinal >= events->request_count()) { continue; }
    const wire::RequestView request = events->request(place.ordinal);
    if (request.request_id != key) { continue; }
    // The entry that is being applied has no row yet, so it counts as one that stored nothing.
    const std::uint64_t time_ms = state_.events().time_of(entry->index).value_or(entry->time_ms());
    BatchResults results =
        BatchResults::of(*events, request, stored_places(StoredEntry(entry, state_.topics()), request), time_ms,
                         entry->index > rule_since ? wire::Level::dedup_rule : wire::Level::first);
    if (results.is_kept(entry->index, time_ms, horizon)) {
      batches.push_back({.place = {.place = place, .entry = entry}, .results = std::move(results)});
    }
  }
  return batches;
}

}  // namespace weir::broker
