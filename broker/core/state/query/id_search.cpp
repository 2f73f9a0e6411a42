#include "broker/core/state/query/id_search.hpp"

#include <algorithm>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/sibling_ids.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/query/stored_entry.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Later than every entry, so that nothing is looked for.
constexpr raft::Index kNoEntry{kNumberLimit};

[[nodiscard]] EventId id_of(const wire::IdClaim& claim) {
  return {.source = claim.source, .id = claim.id};
}

[[nodiscard]] std::string_view topic_of(const wire::PublishView& events, std::uint32_t ordinal) {
  return events.topics()[events.topic_number(ordinal)];
}

/// Whether the id at `ordinal` of an entry is this one, and not another with the same hash.
[[nodiscard]] bool is_same_id(const DecodedEntry& entry, std::uint32_t ordinal, std::string_view topic,
                              const EventId& id) {
  if (const auto* events = entry.publish()) {
    // The key of a batch has the number of its request, and may have the same hash as an id.
    return ordinal < events->event_count() && events->id(ordinal) == id.id && events->source(ordinal) == id.source &&
           values::whole_topic(topic_of(*events, ordinal)) == topic;
  }
  if (entry.command == raft::Command::hollow) {
    return false;  // whatever had this hash is no longer retained
  }
  const auto* dedup = entry.dedup();
  WEIR_CHECK(dedup != nullptr && ordinal < dedup->claims.size());
  const auto& claim = dedup->claims[ordinal];
  return claim.id == id.id && claim.source == id.source && claim.topic == topic;
}

template <class T>
void sort_and_deduplicate(std::vector<T>& values) {
  std::ranges::sort(values);
  values.erase(std::ranges::unique(values).begin(), values.end());
}

}  // namespace

IdHashes id_hashes(const DecodedEntry& entry) {
  const auto* events = entry.publish();
  std::vector<storage::IdHash> hashes(events == nullptr ? 0 : events->event_count());
  for (std::uint32_t i = 0; i < hashes.size(); ++i) {
    if (const auto id = events->id(i); !id.empty()) {
      hashes[i] = hash_of(destination(*events, i), {.source = events->source(i), .id = id});
    }
  }
  return IdHashes(std::move(hashes));
}

const std::vector<std::uint32_t>& IdHashes::candidates(const DedupIndex& index) const {
  if (additions_ != index.additions()) {
    candidates_ = index.candidates(hashes_);
    additions_ = index.additions();
  }
  return candidates_;
}

std::vector<bool> IdHashes::may_be_in_log(const DedupIndex& index) const {
  std::vector<bool> answers(hashes_.size());
  for (const std::uint32_t ordinal : candidates(index)) { answers[ordinal] = true; }
  SiblingIds earlier;
  earlier.begin(hashes_.size());
  for (std::uint32_t ordinal = 0; ordinal < hashes_.size(); ++ordinal) {
    const storage::IdHash hash = hashes_[ordinal];
    if (hash == storage::IdHash{}) { continue; }
    const auto is_same = [this, hash](std::uint32_t other) { return hashes_[other] == hash; };
    if (const auto first = earlier.find_or_add(hash.low, ordinal, is_same)) {
      answers[*first] = true;
      answers[ordinal] = true;
    }
  }
  return answers;
}

void add_places(const std::vector<storage::IdKey>& keys, const std::vector<storage::KeyedPlace>& found,
                RunPlaces& places) {
  for (const storage::IdKey key : keys) { places[key]; }
  for (const storage::KeyedPlace& each : found) { places[each.key].push_back(each.place); }
}

std::span<const PackedId> Past::packed_rows(storage::IdHash hash) const {
  const auto found = packed.find(hash);
  return found == packed.end() ? std::span<const PackedId>() : found->second;
}

bool IdMatch::is_event() const {
  if (lease != nullptr || scheduled != nullptr) { return false; }
  if (packed != nullptr) { return packed->kind == storage::packs::IdKind::event; }
  return row ? row->position != Position{} : entry->publish() != nullptr;
}

// --- what has to be fetched

Lookups IdSearch::lookups(const DecodedEntry& entry, const IdHashes& hashes, const RunPlaces& places) const {
  LookupsSoFar all;
  go_on(entry, hashes, places, SIZE_MAX, all);
  return std::move(all.found);
}

bool IdSearch::go_on(const DecodedEntry& entry, const IdHashes& hashes, const RunPlaces& places, std::size_t looks,
                     LookupsSoFar& so_far) const {
  Lookups& lookups = so_far.found;
  const std::uint64_t now_ms = std::max(state_.time_ms(), entry.time_ms());
  if (so_far.next == 0 && entry.command == raft::Command::batch) {
    for (std::uint32_t i = 0; i < entry.publish()->request_count(); ++i) {
      if (const auto key = entry.publish()->request(i).request_id; !key.empty()) {
        look_up(hash_of_batch(key), {}, {.source = {}, .id = key}, now_ms, places, lookups);
      }
    }
  }
  if (const auto* events = entry.publish()) {
    // All others are new.
    const auto& candidates = hashes.candidates(state_.ids().index());
    for (; so_far.next < candidates.size(); ++so_far.next) {
      if (looks-- == 0) { return false; }
      const std::uint32_t i = candidates[so_far.next];
      const EventId id{.source = events->source(i), .id = events->id(i)};
      if (!id.id.empty()) { look_up_id(hashes[i], destination(*events, i), id, now_ms, places, lookups); }
    }
    if (events->has_producers()) { look_up_staged(*events, now_ms, places, lookups); }
  } else if (const auto* dedup = entry.dedup()) {
    for (const auto& claim : dedup->claims) {
      look_up_id(hash_of(claim.topic, id_of(claim)), claim.topic, id_of(claim), now_ms, places, lookups);
    }
  }
  sort_and_deduplicate(lookups.entries);
  sort_and_deduplicate(lookups.keys);
  sort_and_deduplicate(lookups.packed);
  return true;
}

Lookups IdSearch::lookups_for(const wire::IdClaim& id, const RunPlaces& places) const {
  Lookups lookups;
  look_up_id(hash_of(id.topic, id_of(id)), id.topic, id_of(id), state_.time_ms(), places, lookups);
  return lookups;
}

void IdSearch::look_up_staged(const wire::PublishView& events, std::uint64_t now_ms, const RunPlaces& places,
                              Lookups& lookups) const {
  if (state_.level() < wire::Level::whole_transactions ||
      std::ranges::find(events.topics(), kStagingTopic) == events.topics().end()) {
    return;
  }
  for (std::uint32_t number = 0; number < events.request_count(); ++number) {
    const wire::RequestView request = events.request(number);
    if (!request.takes.empty() || topic_of(events, request.first_event) != kStagingTopic) { continue; }
    const auto staged = open_staged(events.event(request.first_event));
    for (std::uint32_t i = 0; staged && i < staged->records.event_count(); ++i) {
      const EventId id{.source = staged->records.source(i), .id = staged->records.id(i)};
      if (id.id.empty()) { continue; }
      const std::string_view topic = values::whole_topic(staged->records.topics().front());
      look_up_id(hash_of(topic, id), topic, id, now_ms, places, lookups);
    }
  }
}

void IdSearch::look_up_id(storage::IdHash hash, std::string_view topic, const EventId& id, std::uint64_t now_ms,
                          const RunPlaces& places, Lookups& lookups) const {
  if (!forever_row(hash, topic, id)) { look_up(hash, topic, id, now_ms, places, lookups); }
}

void IdSearch::look_up(storage::IdHash hash, std::string_view topic, const EventId& id, std::uint64_t now_ms,
                       const RunPlaces& places, Lookups& lookups) const {
  const DedupIndex& index = state_.ids().index();
  const storage::IdKey key = key_of(hash);
  if (std::ranges::any_of(state_.built().id_runs(), [key](const auto& run) { return run->may_contain(key); })) {
    lookups.packed.push_back(
        {.hash = hash, .topic = std::string(topic), .source = std::string(id.source), .id = std::string(id.id)});
  }
  const bool asked = !places.empty() && places.contains(key);
  if (!asked && index.runs_may_contain(key)) { lookups.keys.push_back(key); }
  // Most ids are new: asking first costs less than an empty list.
  if (!asked && !index.may_contain(hash)) { return; }
  const raft::Index first = first_remembered(topic, now_ms);
  for (const auto& place : places_of(hash, places)) {
    if (place.log_index >= first) { lookups.entries.push_back(place.log_index); }
  }
}

std::vector<storage::IdPlace> IdSearch::places_of(storage::IdHash hash, const RunPlaces& places) const {
  std::vector<storage::IdPlace> found = state_.ids().index().find(hash);
  if (state_.is_applying()) {
    std::erase_if(found, [this](storage::IdPlace place) { return place.log_index > state_.applied_index(); });
  }
  const auto in_runs = places.find(key_of(hash));
  if (in_runs == places.end() || in_runs->second.empty()) { return found; }
  found.insert(found.end(), in_runs->second.begin(), in_runs->second.end());
  // An id on its way from memory into a run is in both.
  sort_and_deduplicate(found);
  return found;
}

std::optional<ForeverRow> IdSearch::forever_row(storage::IdHash hash, std::string_view topic, const EventId& id) const {
  const ForeverIds& forever = state_.ids().forever();
  const auto known = forever.size() == 0 ? std::nullopt : state_.topics().find_forever(topic);
  const auto row = known ? forever.find(*known, hash, id) : std::nullopt;
  return row && row->log_index <= state_.applied_index() ? row : std::nullopt;
}

// --- the answer

std::optional<wire::Claimed> IdSearch::find(const wire::IdClaim& id, const EntrySource& earlier,
                                            const RunPlaces& places, const PackedIds& packed) const {
  const auto found = match(hash_of(id.topic, id_of(id)), id.topic, id_of(id),
                           {.entries = earlier, .places = places, .packed = packed});
  return found ? std::optional(describe(*found)) : std::nullopt;
}

std::optional<raft::Index> IdSearch::last_entry_of(const wire::IdClaim& id) const {
  const auto hash = hash_of(id.topic, id_of(id));
  if (const IdLease* lease = state_.lease_on(hash, id.topic, id_of(id))) { return lease->log_index; }
  if (const auto row = forever_row(hash, id.topic, id_of(id))) { return row->log_index; }
  const auto places = places_of(hash, {});
  return places.empty() ? std::nullopt : std::optional(std::ranges::max(places).log_index);
}

std::optional<IdMatch> IdSearch::match_in_memory(storage::IdHash hash, std::string_view topic,
                                                 const EventId& id) const {
  if (const auto row = forever_row(hash, topic, id)) { return IdMatch{.place = {}, .entry = nullptr, .row = row}; }
  if (const IdLease* lease = state_.lease_on(hash, topic, id)) {
    return IdMatch{.place = {}, .entry = nullptr, .lease = lease};
  }
  const auto known = state_.schedule().has_ids() ? state_.topics().find(topic) : std::nullopt;
  if (const Schedule::Row* row = known ? state_.schedule().find(*known, id) : nullptr) {
    return IdMatch{.place = {}, .entry = nullptr, .scheduled = row};
  }
  return std::nullopt;
}

bool IdSearch::has_ids_in_memory() const {
  return state_.ids().forever().size() > 0 || !state_.leased_ids().empty() || state_.schedule().has_ids();
}

std::optional<IdMatch> IdSearch::match(storage::IdHash hash, std::string_view topic, const EventId& id,
                                       const Past& past) const {
  if (auto found = match_in_memory(hash, topic, id)) { return found; }
  const bool in_runs = !past.places.empty() && past.places.contains(key_of(hash));
  const auto packed_rows = past.packed_rows(hash);
  if (!in_runs && packed_rows.empty() && !state_.ids().index().may_contain(hash)) { return std::nullopt; }
  const raft::Index first = first_remembered(topic, state_.time_ms());
  // Whoever came later got the id because an earlier claim had ended. A longer window must not bring that one back.
  const bool last_counts = state_.level() >= wire::Level::owned_ids;
  std::optional<IdMatch> claim;
  for (const PackedId& packed : packed_rows) {
    if (first == kNoEntry || !packed.is(topic, id) || !is_kept(packed)) { continue; }
    IdMatch found{.place = {}, .entry = nullptr, .packed = &packed};
    if (found.is_release()) {
      claim.reset();
    } else if (found.is_event()) {
      found.row = packed.row;
      return found;
    } else {
      claim = std::move(found);
    }
  }
  for (const auto& place : places_of(hash, past.places)) {
    if (place.log_index < first) { continue; }
    IdMatch found{.place = place, .entry = past.entries(place.log_index)};
    WEIR_CHECK(found.entry != nullptr);
    if (!is_same_id(*found.entry, place.ordinal, topic, id)) { continue; }
    if (found.is_release()) {
      // A pack has no release that is not kept.
      if (state_.level() < wire::Level::packs || is_kept(found)) { claim.reset(); }
    } else if ((!claim || last_counts) && is_kept(found)) {
      if (found.is_event()) { return found; }
      claim = std::move(found);  // unless something later replaces or releases it
    }
  }
  return claim;
}

wire::Claimed IdSearch::describe(const IdMatch& match) const {
  if (match.is_event()) { return {.state = wire::ClaimState::published_before, .original = original(match)}; }
  if (match.scheduled != nullptr) {
    return {.state = wire::ClaimState::scheduled,
            .original = match.scheduled->second.result(wire::Storing::scheduled_before)};
  }
  return describe_claim(match);
}

wire::EventResult IdSearch::original(const IdMatch& match) const {
  if (match.row) {
    return {.offset = match.row->offset,
            .position = match.row->position,
            .time_ms = match.row->time_ms,
            .storing = wire::Storing::duplicate,
            .partition = match.row->partition};
  }
  return StoredEntry(match.entry, state_.topics()).at(match.place.ordinal);
}

// --- how long an id counts

raft::Index IdSearch::first_remembered(std::string_view topic, std::uint64_t now_ms) const {
  const wire::Setting dedup = state_.topics().dedup(topic);
  if (dedup.kind == wire::Setting::Kind::off) { return kNoEntry; }
  if (dedup.kind != wire::Setting::Kind::value) { return state_.first_needed(); }
  const std::uint64_t window_ms = age_in_log_time(dedup.value, state_.tables().leaps.as_of(now_ms));
  if (now_ms <= window_ms) { return state_.first_needed(); }
  // Log time never falls along the log: up to the last event before the window everything is older than the window.
  const EventIndex& events = state_.events();
  const auto before = events.index_of(events.first_at(now_ms - window_ms).prev());
  return before ? std::max(state_.first_needed(), before->next()) : state_.first_needed();
}

bool IdSearch::is_kept(const IdMatch& match) const {
  const auto* events = match.entry->publish();
  if (events == nullptr) {
    return is_claim_kept(match.entry->dedup()->claims[match.place.ordinal].topic, match.place.log_index,
                         match.entry->time_ms());
  }
  const auto topic = state_.topics().find_as_of(match.place.log_index, topic_of(*events, match.place.ordinal));
  if (!topic) { return false; }
  // The entry that is being applied has no row yet, and no floor can be above its events.
  if (match.entry->index == state_.applied_index()) { return true; }
  const auto stored_ms = state_.events().time_of(match.place.log_index);
  WEIR_CHECK(stored_ms.has_value(), match.place.log_index);
  return is_above_floor(match, *topic) && is_in_window(*stored_ms, *topic);
}

bool IdSearch::is_kept(const PackedId& packed) const {
  const Topics& topics = state_.topics();
  const auto is_retained = [&](std::string_view name, Offset offset) {
    const auto topic = topics.find_as_of(packed.row.log_index, name);
    return topic && topics[*topic].rule().knows_event(offset, packed.row.time_ms, state_.time_ms(), state_.leaps());
  };
  if (packed.row.log_index < state_.first_index()) { return false; }
  if (packed.kind == storage::packs::IdKind::event) {
    return is_retained(packed.name.topic, packed.row.offset) &&
           is_in_window(packed.row.time_ms, *topics.find(packed.name.topic));
  }
  return is_claim_kept(packed.name.topic, packed.row.log_index, packed.row.time_ms);
}

bool IdSearch::is_claim_kept(std::string_view topic, raft::Index index, std::uint64_t time_ms) const {
  const bool is_being_applied = index == state_.applied_index();
  if (index < state_.ids().claims_before() || (!is_being_applied && time_ms < state_.ids().claims_before_ms())) {
    return false;
  }
  if (index >= state_.topics().rows_from() && !state_.topics().find_as_of(index, topic)) { return false; }
  const auto known = state_.topics().find(topic);
  return !known ||
         (index >= state_.topics()[*known].claims_before && (is_being_applied || is_in_window(time_ms, *known)));
}

/// Where the event stands in its entry matters only if the floor lies among the entry's events of this topic.
bool IdSearch::is_above_floor(const IdMatch& match, TopicId topic) const {
  const Offset first = state_.topics()[topic].rule().first_id_offset();
  if (first == Offset{}) { return true; }
  const auto stored = state_.events().part_in(match.place.log_index, topic);
  WEIR_CHECK(stored.has_value(), match.place.log_index, topic);
  if (first <= stored->part.first_offset || first >= stored->part.first_offset + stored->part.count) {
    return first <= stored->part.first_offset;
  }
  return original(match).offset >= first;
}

/// The window includes its last moment: an id of time t is known until t + window.
bool IdSearch::is_in_window(std::uint64_t time_ms, TopicId topic) const {
  return time_ms >= state_.topics()[topic].rule().ids_from(state_.time_ms(), state_.leaps());
}

}  // namespace weir::broker
