#include "broker/core/writing/own_repeats.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/stored_entry.hpp"

namespace weir::broker {

namespace {

/// A request is tried again if it was in flight when its leader was lost, so it is among the latest. This holds 50,000
/// single events, or 250,000 in batches.
constexpr std::size_t kSchedulingBytesMax = std::size_t{8} << 20U;

[[nodiscard]] std::size_t bytes_of_results(const std::vector<wire::EventResult>& results) {
  constexpr std::size_t kRowBytes = 128;
  return kRowBytes + (results.size() * sizeof(wire::EventResult));
}

/// The names under which a pack would know the request, if the outcome says that it was seen before.
[[nodiscard]] std::vector<PackedName> repeated_names(const WriteRequest& request, const wire::Outcome& outcome) {
  std::vector<PackedName> names;
  const auto add = [&names](std::string_view topic, const EventId& id) {
    names.push_back({.hash = hash_of(topic, id),
                     .topic = std::string(topic),
                     .source = std::string(id.source),
                     .id = std::string(id.id)});
  };
  const auto* const claimed = std::get_if<wire::Claimed>(&outcome);
  const auto* const claim = std::get_if<wire::IdClaim>(&request);
  if (claim != nullptr && claimed != nullptr && claimed->state == wire::ClaimState::claimed_before) {
    add(claim->topic, {.source = claim->source, .id = claim->id});
  }
  const auto* const published = std::get_if<wire::Published>(&outcome);
  const auto* const events = std::get_if<wire::PublishView>(&request);
  if (published == nullptr || events == nullptr) { return names; }
  const std::string_view key = events->request(0).request_id;
  for (std::uint32_t i = 0; i < std::min<std::size_t>(events->event_count(), published->results.size()); ++i) {
    if (published->results[i].storing != wire::Storing::duplicate) { continue; }
    if (!key.empty()) {
      add({}, {.source = {}, .id = key});
      break;
    }
    add(events->topics()[events->topic_number(i)], {.source = events->source(i), .id = events->id(i)});
  }
  return names;
}

/// `found` has the rows that an earlier try has made.
void put_right_by(const PackedIds& found, wire::Outcome& outcome) {
  std::set<Position> stored;
  for (const auto& [hash, rows] : found) {
    for (const PackedId& row : rows) {
      auto* const claimed = std::get_if<wire::Claimed>(&outcome);
      if (claimed != nullptr && row.kind == storage::packs::IdKind::claim) {
        claimed->state = wire::ClaimState::claimed_now;
      }
      if (row.kind == storage::packs::IdKind::event) { stored.insert(row.row.position); }
      if (row.kind != storage::packs::IdKind::batch_key) { continue; }
      const BatchResults results = decode_batch_results(row.detail).value_or(BatchResults{});
      for (const BatchResults::Stored& event : results.events) { stored.insert(event.position); }
    }
  }
  auto* const published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr) { return; }
  // Of two events with the same id, the first was stored.
  for (wire::EventResult& result : published->results) {
    if (result.position != Position{} && stored.erase(result.position) > 0) { result.storing = wire::Storing::stored; }
  }
}

}  // namespace

void OwnRepeats::applied(const DecodedEntry& entry, std::span<const wire::Outcome> outcomes) {
  const wire::PublishView* const events = entry.publish();
  if (events == nullptr || std::ranges::find(events->topics(), kScheduleTopic) == events->topics().end()) { return; }
  const auto is_newly_scheduled = [](const wire::EventResult& result) {
    return result.storing == wire::Storing::scheduled;
  };
  for (std::uint32_t request = 0; request < outcomes.size(); ++request) {
    const std::uint64_t number = events->number_of(request);
    const auto* const published = std::get_if<wire::Published>(&outcomes[request]);
    if (number == 0 || published == nullptr || std::ranges::none_of(published->results, is_newly_scheduled)) {
      continue;
    }
    if (scheduling_.try_emplace(number, published->results).second) {
      scheduling_order_.push_back(number);
      scheduling_bytes_ += bytes_of_results(published->results);
    }
  }
  for (; scheduling_bytes_ > kSchedulingBytesMax; scheduling_order_.pop_front()) {
    scheduling_bytes_ -= bytes_of_results(scheduling_.extract(scheduling_order_.front()).mapped());
  }
}

/// An event that was cancelled since is scheduled again by the second try, and keeps that result.
bool OwnRepeats::put_right_scheduled(std::uint64_t number, wire::Outcome& outcome) const {
  const auto first = scheduling_.find(number);
  auto* const published = std::get_if<wire::Published>(&outcome);
  if (first == scheduling_.end() || published == nullptr || published->results.size() != first->second.size()) {
    return false;
  }
  for (std::size_t i = 0; i < published->results.size(); ++i) {
    if (published->results[i].is_duplicate()) { published->results[i] = first->second[i]; }
  }
  return true;
}

void OwnRepeats::answer(WriteJob& job, wire::Outcome& outcome) {
  if (!job.is_tried_again() || put_right_scheduled(job.log_number, outcome)) {
    job.answer(std::move(outcome));
    return;
  }
  const auto index = earlier_entry(job, outcome);
  if (!index || *index <= state_.shelf()->last_index) {
    answer_by_packs(std::move(job), std::move(outcome));
    return;
  }
  reader_.entry(*index, [this, index = *index, job = std::move(job), outcome = std::move(outcome)](
                            const std::expected<DecodedEntryPtr, ReadError>& earlier) mutable {
    if (earlier && index <= state_.shelf()->last_index) {
      answer_by_packs(std::move(job), std::move(outcome));
      return;
    }
    if (earlier && *earlier != nullptr) { put_right(*earlier, job.log_number, outcome); }
    job.answer(std::move(outcome));
  });
}

void OwnRepeats::answer_by_packs(WriteJob job, wire::Outcome outcome) {
  const bool may_be_packed = !state_.shelf()->packs.empty() && job.log_number != 0;
  auto names = may_be_packed ? repeated_names(job.request, outcome) : std::vector<PackedName>();
  if (names.empty()) {
    job.answer(std::move(outcome));
    return;
  }
  const std::uint64_t number = job.log_number;
  packs_.ids_of_request(
      std::move(names), number,
      [job = std::move(job), outcome = std::move(outcome)](const std::expected<PackedIds, ReadError>& found) mutable {
        if (found) { put_right_by(*found, outcome); }
        job.answer(std::move(outcome));
      });
}

std::optional<raft::Index> OwnRepeats::earlier_entry(const WriteJob& job, const wire::Outcome& outcome) const {
  if (const auto* claimed = std::get_if<wire::Claimed>(&outcome)) {
    const auto* claim = std::get_if<wire::IdClaim>(&job.request);
    return claimed->state == wire::ClaimState::claimed_before && claim != nullptr
               ? IdSearch(state_).last_entry_of(*claim)
               : std::nullopt;
  }
  const auto* published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr) { return std::nullopt; }
  // An earlier try was stored as a whole. Events that were duplicates even then lie before it, so the last duplicate
  // shows where it is.
  Position last;
  for (const auto& result : published->results) {
    last = std::max(last, result.storing == wire::Storing::duplicate ? result.position : Position{});
  }
  const auto row = last == Position{} ? std::nullopt : state_.events().find(last);
  return row ? std::optional(row->log_index) : std::nullopt;
}

/// A row names its entry but not its claim. The first claim of an id in an entry gets it, unless the id was taken when
/// the entry came. A later one can then have it only after a release, or as the owner of a lease, which the row shows.
bool OwnRepeats::has_row(const wire::DedupEntry& entry, storage::IdPlace place) const {
  const wire::IdClaim& own = entry.claims[place.ordinal];
  const EventId id{.source = own.source, .id = own.id};
  const auto topic = state_.topics().find_forever(own.topic);
  const auto row = topic ? state_.ids().forever().find(*topic, hash_of(own.topic, id), id) : std::nullopt;
  const bool has_owner = row && row->content != wire::Hash128{};
  if (!row || row->log_index != place.log_index || has_owner) { return false; }
  const auto has_this_id = [&own](const wire::IdClaim& claim) {
    return claim.id == own.id && claim.source == own.source && claim.topic == own.topic;
  };
  return &*std::ranges::find_if(entry.claims, has_this_id) == &own &&
         std::ranges::none_of(entry.claims, [&has_this_id](const wire::IdClaim& claim) {
           return claim.action == wire::ClaimAction::release && has_this_id(claim);
         });
}

void OwnRepeats::put_right(const DecodedEntryPtr& earlier, std::uint64_t number, wire::Outcome& outcome) const {
  if (const auto* dedup = earlier->dedup()) {
    auto* claimed = std::get_if<wire::Claimed>(&outcome);
    const auto tried = std::ranges::find(dedup->numbers, number);
    if (claimed == nullptr || tried == dedup->numbers.end()) { return; }
    // Several claims of this id may stand in the entry, and releases. The id has the place of the one that got it.
    const auto ordinal = static_cast<std::uint32_t>(tried - dedup->numbers.begin());
    const wire::IdClaim& own = dedup->claims[ordinal];
    const auto places = state_.ids().index().find(hash_of(own.topic, {.source = own.source, .id = own.id}));
    const storage::IdPlace place{.log_index = earlier->index, .ordinal = ordinal};
    if (std::ranges::find(places, place) != places.end() || has_row(*dedup, place)) {
      claimed->state = wire::ClaimState::claimed_now;
    }
    return;
  }
  const auto* events = earlier->publish();
  auto* published = std::get_if<wire::Published>(&outcome);
  if (events == nullptr || published == nullptr) { return; }
  std::uint32_t request = 0;
  while (request < events->request_count() && events->number_of(request) != number) { ++request; }
  if (request == events->request_count()) { return; }
  const auto tried = events->request(request);
  const StoredEntry stored(earlier, state_.topics());
  for (std::uint32_t i = 0; i < std::min<std::size_t>(tried.event_count, published->results.size()); ++i) {
    const auto given = stored.find(tried.first_event + i);
    auto& result = published->results[i];
    if (given && given->position == result.position) { result.storing = wire::Storing::stored; }
  }
}

}  // namespace weir::broker
