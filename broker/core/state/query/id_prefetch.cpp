#include "broker/core/state/query/id_prefetch.hpp"

#include <algorithm>
#include <string>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "values/partition_name.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker {
namespace {

/// Runs are asked for so many ids at a time, as each may have been stored again and again.
constexpr std::size_t kIdsPerRunSearch = 4096;
/// A round ends with so many places, which take 3 MiB. The largest request then needs one, unless its ids have several
/// places each, and so reads no entry twice.
constexpr std::size_t kPlacesPerRound = 2 * wire::kBatchEventsMax;
/// Comparing so much of a body takes about as long as looking an id up.
constexpr std::size_t kComparedBytesPerVisit = 2048;

}  // namespace

IdPrefetch::IdPrefetch(const StateView& state, DecodedEntryPtr entry, const IdHashes& hashes)
    : state_(state), search_(state, entry->time_ms()), past_{.entry = std::move(entry)}, hashes_(&hashes) {
  if (const auto* events = past_.entry->publish()) {
    request_count_ = past_.entry->command == raft::Command::batch ? events->request_count() : 0;
    ordinals_ = hashes.candidates(state.ids().index());  // all others are new
    if (events->has_producers()) { open_staged_batches(*events); }
  } else if (const auto* dedup = past_.entry->dedup()) {
    claims_ = dedup->claims;
  }
}

IdPrefetch::IdPrefetch(const StateView& state, const wire::IdClaim& id)
    : state_(state), search_(state), claims_(&id, 1) {}

void IdPrefetch::open_staged_batches(const wire::PublishView& events) {
  if (state_.level() < wire::Level::whole_transactions ||
      std::ranges::find(events.topics(), kStagingTopic) == events.topics().end()) {
    return;
  }
  for (std::uint32_t number = 0; number < events.request_count(); ++number) {
    const wire::RequestView request = events.request(number);
    const bool stages = events.topics()[events.topic_number(request.first_event)] == kStagingTopic;
    auto staged = stages && request.takes.empty() ? open_staged(events.event(request.first_event)) : std::nullopt;
    if (staged) { staged_batches_.push_back(std::move(staged->records)); }
  }
  for (const wire::PublishView& records : staged_batches_) {
    for (std::uint32_t i = 0; i < records.event_count(); ++i) {
      if (!records.id(i).empty()) { staged_.push_back({.events = &records, .ordinal = i}); }
    }
  }
}

IdPrefetch::Need IdPrefetch::resume(std::size_t budget, const EntrySource& source) {
  if (!list_ids(budget)) { return Turn{}; }
  if (!names_.empty()) { return Packs{.names = std::exchange(names_, {})}; }
  while (located_ < queries_.size() || !places_.empty()) {
    if (located_ == queries_.size() || places_.size() >= kPlacesPerRound) {
      if (Need need = examine_places(budget, source); !std::holds_alternative<Nothing>(need)) { return need; }
    } else if (located_ == asked_) {
      if (auto keys = next_keys(); !keys.empty()) { return Runs{.keys = std::move(keys)}; }
    } else if (budget == 0) {
      return Turn{};
    } else {
      --budget;
      locate_next();
    }
  }
  run_places_.clear();
  return Nothing{};
}

// --- which ids may be known

bool IdPrefetch::list_ids(std::size_t& budget) {
  const std::size_t count = request_count_ + ordinals_.size() + staged_.size() + claims_.size();
  if (listed_ == 0 && count > 0) { past_.numbers.begin(count); }
  for (; listed_ < count && budget > 0; ++listed_, --budget) { list_item(listed_); }
  return listed_ == count;
}

void IdPrefetch::list_item(std::size_t number) {
  ++visits_;
  if (number < request_count_) {
    const wire::PublishView& events = *past_.entry->publish();
    const auto request = static_cast<std::uint32_t>(number);
    const std::string_view key = events.request(request).request_id;
    if (const auto listed = key.empty() ? std::nullopt : list(hash_of_batch(key), {}, {.source = {}, .id = key}, {})) {
      requests_[*listed].push_back(request);
      past_.batches.try_emplace(request, events, request);
    }
    return;
  }
  number -= request_count_;
  if (number < ordinals_.size()) {
    const wire::PublishView& events = *past_.entry->publish();
    const std::uint32_t ordinal = ordinals_[number];
    const EventId id{.source = events.source(ordinal), .id = events.id(ordinal)};
    if (!id.id.empty()) { list((*hashes_)[ordinal], destination(events, ordinal), id, {&events, ordinal}); }
    return;
  }
  number -= ordinals_.size();
  if (number < staged_.size()) {
    const EventRef record = staged_[number];
    const std::string_view topic = values::whole_topic(record.events->topics().front());
    const EventId id{.source = record.events->source(record.ordinal), .id = record.events->id(record.ordinal)};
    list(hash_of(topic, id), topic, id, record);
    return;
  }
  const wire::IdClaim& claim = claims_[number - staged_.size()];
  const EventId id{.source = claim.source, .id = claim.id};
  list(hash_of(claim.topic, id), claim.topic, id, {});
}

std::optional<std::uint32_t> IdPrefetch::list(storage::IdHash hash, std::string_view topic, const EventId& id,
                                              EventRef event) {
  const DedupIndex& index = state_.ids().index();
  const bool may_be_in_runs = index.runs_may_contain(key_of(hash));
  const bool may_be_packed = search_.may_be_packed(hash);
  if (!may_be_in_runs && !may_be_packed && !index.may_contain(hash)) { return std::nullopt; }
  if (!topic.empty() && search_.forever_row(hash, topic, id)) { return std::nullopt; }
  const auto number = static_cast<std::uint32_t>(queries_.size());
  const auto is_same = [&](std::uint32_t other) { return past_.ids[other].is(hash, topic, id); };
  if (const auto earlier = past_.numbers.find_or_add(hash.low, number, is_same)) { return earlier; }
  past_.ids.push_back({.hash = hash, .topic = topic, .id = id});
  queries_.push_back({.event = event, .may_be_in_runs = may_be_in_runs});
  if (may_be_packed) {
    names_.push_back(
        {.hash = hash, .topic = std::string(topic), .source = std::string(id.source), .id = std::string(id.id)});
  }
  return number;
}

/// Another cluster may store an id any number of times. A reader keeps them all, as the first may go while it waits.
bool IdPrefetch::counts(std::uint32_t id, storage::packs::IdKind kind) {
  return kind != storage::packs::IdKind::event || !std::exchange(queries_[id].has_original, past_.entry != nullptr);
}

void IdPrefetch::offer(std::uint32_t key, const StoredBatch& batch) {
  for (const std::uint32_t request : requests_.at(key)) { past_.batches.at(request).examine(batch, state_.level()); }
}

// --- in packs

void IdPrefetch::add_rows(PackedIds rows) {
  for (auto& [hash, of_hash] : rows) {
    for (PackedId& row : of_hash) {
      const IdHistory* const history =
          past_.find(hash, values::whole_topic(row.name.topic), {.source = row.name.source, .id = row.name.id});
      if (history == nullptr) { continue; }
      const auto number = static_cast<std::uint32_t>(history - past_.ids.data());
      if (requests_.contains(number)) {
        if (const auto batch = search_.kept_batch(row)) { offer(number, *batch); }
      } else if (search_.is_kept(row) && counts(number, row.kind)) {
        past_.ids[number].packed.push_back(std::move(row));
      }
    }
  }
}

// --- in the log

std::vector<storage::IdKey> IdPrefetch::next_keys() {
  run_places_.clear();
  std::vector<storage::IdKey> keys;
  for (; asked_ < queries_.size() && keys.size() < kIdsPerRunSearch; ++asked_) {
    if (queries_[asked_].may_be_in_runs) { keys.push_back(key_of(past_.ids[asked_].hash)); }
  }
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  return keys;
}

void IdPrefetch::add_places(const std::vector<storage::KeyedPlace>& places) {
  for (const storage::KeyedPlace& each : places) { run_places_[each.key].push_back(each.place); }
}

void IdPrefetch::locate_next() {
  ++visits_;
  const auto number = static_cast<std::uint32_t>(located_++);
  const IdHistory& history = past_.ids[number];
  for (const storage::IdPlace place : search_.places_in_log(history.hash, history.topic, run_places_)) {
    places_.emplace_back(place, number);
  }
}

IdPrefetch::Need IdPrefetch::examine_places(std::size_t& budget, const EntrySource& source) {
  if (!examined_) {
    std::ranges::sort(places_);
    examined_ = 0;
  }
  for (; *examined_ < places_.size(); ++*examined_) {
    if (budget == 0) { return Turn{}; }
    const Place& place = places_[*examined_];
    const raft::Index index = place.first.log_index;
    if (index < state_.first_needed()) { continue; }  // it has gone while a reader waited
    if (examining_ == nullptr || examining_->index != index) {
      stored_.reset();
      examining_ = source(index);
      if (examining_ == nullptr) { return entries_from_next(); }
    }
    ++visits_;
    const bool is_key = requests_.contains(place.second);
    budget -= std::min(budget, is_key ? examine_key(examining_, place) : examine_id(examining_, place));
  }
  places_.clear();
  examined_.reset();
  examining_.reset();
  stored_.reset();
  return Nothing{};
}

IdPrefetch::Entries IdPrefetch::entries_from_next() const {
  const raft::Index first = places_[*examined_].first.log_index;
  Entries entries{.first = first, .last = first};
  // A few hundred entries are worth a read, and a longer search would be repeated for each one.
  constexpr std::size_t kPlacesAheadMax = 256;
  const std::size_t end = std::min(places_.size(), *examined_ + kPlacesAheadMax);
  for (std::size_t i = *examined_; i < end && places_[i].first.log_index <= entries.last.next(); ++i) {
    entries.last = places_[i].first.log_index;
  }
  return entries;
}

const StoredEntry& IdPrefetch::stored(const DecodedEntryPtr& entry) {
  if (!stored_) { stored_.emplace(entry, state_.topics()); }
  return *stored_;
}

/// What is no longer kept never comes back. Below Level::packs, a release counts even then.
std::size_t IdPrefetch::examine_id(const DecodedEntryPtr& entry, const Place& place) {
  IdHistory& history = past_.ids[place.second];
  auto candidate = IdCandidate::at(*entry, place.first.ordinal, history.topic, history.id);
  if (!candidate) { return 1; }
  std::size_t cost = 1;
  if (candidate->kind == storage::packs::IdKind::event) {
    const auto original = stored(entry).find(place.first.ordinal);
    if (!original) { return cost; }
    candidate->original = *original;
    cost += entry->publish()->body_size(place.first.ordinal) / kComparedBytesPerVisit;
  }
  const bool always_counts = candidate->kind == storage::packs::IdKind::release && state_.level() < wire::Level::packs;
  if (always_counts || (search_.is_kept(*candidate, history.topic) && counts(place.second, candidate->kind))) {
    candidate->detach(queries_[place.second].event, state_.level());
    history.logged.push_back(*std::move(candidate));
  }
  return cost;
}

std::size_t IdPrefetch::examine_key(const DecodedEntryPtr& entry, const Place& place) {
  if (entry->command != raft::Command::batch) { return 1; }
  const auto batch = search_.kept_batch(*entry, stored(entry), place.first.ordinal, past_.ids[place.second].id.id);
  if (batch) { offer(place.second, *batch); }
  const wire::PublishView& events = *entry->publish();
  const bool has_request = place.first.ordinal < events.request_count();
  return requests_.at(place.second).size() + (has_request ? events.request(place.first.ordinal).event_count : 0);
}

}  // namespace weir::broker
