// What IdSearch knows of the keys of batches (docs/design/publishing.md#keys-of-batches).
#include <utility>
#include <vector>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/query/stored_entry.hpp"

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

std::optional<BatchMatch> IdSearch::match_batch(std::uint32_t request, const Past& past) const {
  const wire::PublishView& events = *past.entry->publish();
  const std::string_view key = events.request(request).request_id;
  const auto prefetched = past.batches.find(request);
  const std::vector<storage::IdPlace> siblings = places_in_entry(hash_of_batch(key), past);
  if (siblings.empty()) { return prefetched == past.batches.end() ? std::nullopt : prefetched->second.match(); }
  BatchChoice choice = prefetched == past.batches.end() ? BatchChoice(events, request) : prefetched->second;
  const StoredEntry stored(past.entry, state_.topics());
  for (const storage::IdPlace place : siblings) {
    if (const auto batch = kept_batch(*past.entry, stored, place.ordinal, key)) {
      choice.examine(*batch, state_.level());
    }
  }
  return choice.match();
}

std::optional<StoredBatch> IdSearch::kept_batch(const PackedId& packed) const {
  auto results = packed.row.log_index < state_.first_index() ? std::nullopt : decode_batch_results(packed.detail);
  if (!results || !is_kept(*results, packed.row.log_index, packed.row.time_ms)) { return std::nullopt; }
  return StoredBatch{
      .results = *std::move(results), .time_ms = packed.row.time_ms, .packed_digest = packed.row.content};
}

std::optional<StoredBatch> IdSearch::kept_batch(const DecodedEntry& entry, const StoredEntry& stored,
                                                std::uint32_t number, std::string_view key) const {
  const wire::PublishView& events = *entry.publish();
  if (number >= events.request_count()) { return std::nullopt; }
  const wire::RequestView request = events.request(number);
  if (request.request_id != key) { return std::nullopt; }
  const raft::Index rule_since = state_.level_since(wire::Level::dedup_rule).value_or(raft::Index{kNumberLimit});
  // The entry that is being applied has no row yet, so it counts as one that stored nothing.
  const std::uint64_t time_ms = state_.events().time_of(entry.index).value_or(entry.time_ms());
  BatchResults results = BatchResults::of(events, request, stored_places(stored, request), time_ms,
                                          entry.index > rule_since ? wire::Level::dedup_rule : wire::Level::first);
  if (!is_kept(results, entry.index, time_ms)) { return std::nullopt; }
  return StoredBatch{.results = std::move(results), .time_ms = time_ms, .events = &events, .request = number};
}

/// A BATCH entry ends no key: it raises no floor, delivers no delayed event, and changes no window of a live topic. So
/// this holds before the entry as it does at each of its requests.
bool IdSearch::is_kept(const BatchResults& batch, raft::Index index, std::uint64_t time_ms) const {
  const auto rule_of = [&topics = state_.topics()](std::string_view name) {
    const auto topic = topics.find(name);
    return topic ? topics[*topic].rule() : TopicRule{.created_at = raft::Index{kNumberLimit}};
  };
  const std::vector<TimeLeap> all_leaps = leaps();
  return batch.is_kept(
      index, time_ms,
      {.rule_of = rule_of, .now_ms = now_ms(), .leaps = all_leaps, .lasting_from = state_.topics().lasting_from()});
}

}  // namespace weir::broker
