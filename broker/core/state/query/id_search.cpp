#include "broker/core/state/query/id_search.hpp"

#include <algorithm>
#include <charconv>
#include <span>

#include "broker/core/state/query/sibling_ids.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "storage/packs/id_digest.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Later than every entry, so that nothing is looked for.
constexpr raft::Index kNoEntry{kNumberLimit};

[[nodiscard]] EventId id_of(const wire::IdClaim& claim) {
  return {.source = claim.source, .id = claim.id};
}

/// Requires a claim, or the id of a replaced event.
[[nodiscard]] IdMatch match_without_event(const PackedId& packed) {
  if (packed.kind != storage::packs::IdKind::replaced) { return {.packed = &packed}; }
  ReplacedEvent event{.content = packed.row.content};
  std::from_chars(packed.detail.data(), packed.detail.data() + packed.detail.size(), event.due_ms);
  return {.replaced = event};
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

bool IdMatch::is_event() const {
  if (lease != nullptr || scheduled != nullptr || replaced) { return false; }
  if (packed != nullptr) { return packed->kind == storage::packs::IdKind::event; }
  return row ? row->position != Position{} : logged->kind == storage::packs::IdKind::event;
}

// --- where an id may be

bool IdSearch::may_be_packed(storage::IdHash hash) const {
  const storage::IdKey key = key_of(hash);
  return std::ranges::any_of(state_.built().id_runs(), [key](const auto& run) { return run->may_contain(key); });
}

bool IdSearch::may_know(std::string_view topic, const EventId& id) const {
  const storage::IdHash hash = hash_of(topic, id);
  return match_in_memory(hash, topic, id) || may_be_packed(hash) ||
         state_.ids().index().runs_may_contain(key_of(hash)) || !places_in_log(hash, topic, {}).empty();
}

std::vector<storage::IdPlace> IdSearch::places_in_memory(storage::IdHash hash) const {
  std::vector<storage::IdPlace> found = state_.ids().index().find(hash);
  if (state_.is_applying()) {
    std::erase_if(found, [this](storage::IdPlace place) { return place.log_index > state_.applied_index(); });
  }
  return found;
}

std::vector<storage::IdPlace> IdSearch::places_in_log(storage::IdHash hash, std::string_view topic,
                                                      const RunPlaces& places) const {
  std::vector<storage::IdPlace> found = places_in_memory(hash);
  if (const auto in_runs = places.find(key_of(hash)); in_runs != places.end()) {
    found.insert(found.end(), in_runs->second.begin(), in_runs->second.end());
    // An id on its way from memory into a run is in both.
    std::ranges::sort(found);
    found.erase(std::ranges::unique(found).begin(), found.end());
  }
  const raft::Index first = found.empty() ? kNoEntry : first_remembered(topic);
  std::erase_if(found, [first](storage::IdPlace place) { return place.log_index < first; });
  return found;
}

std::vector<storage::IdPlace> IdSearch::places_in_entry(storage::IdHash hash, const Past& past) const {
  const DecodedEntry* const entry = past.entry.get();
  if (entry == nullptr || (entry->publish() != nullptr && entry->publish()->request_count() == 1)) { return {}; }
  std::vector<storage::IdPlace> found = places_in_memory(hash);
  std::erase_if(found, [entry](storage::IdPlace place) { return place.log_index != entry->index; });
  return found;
}

std::vector<IdCandidate> IdSearch::candidates_in_entry(storage::IdHash hash, std::string_view topic, const EventId& id,
                                                       const Past& past) const {
  std::vector<IdCandidate> candidates;
  for (const storage::IdPlace place : places_in_entry(hash, past)) {
    if (auto candidate = IdCandidate::at(*past.entry, place.ordinal, topic, id)) {
      candidates.push_back(*std::move(candidate));
    }
  }
  return candidates;
}

std::optional<ForeverRow> IdSearch::forever_row(storage::IdHash hash, std::string_view topic, const EventId& id) const {
  const ForeverIds& forever = state_.ids().forever();
  const auto known = forever.size() == 0 ? std::nullopt : state_.topics().find_forever(topic);
  const auto row = known ? forever.find(*known, hash, id) : std::nullopt;
  return row && row->log_index <= state_.applied_index() ? row : std::nullopt;
}

// --- the answer

std::optional<wire::Claimed> IdSearch::find(const wire::IdClaim& id, const Past& past) const {
  const auto found = match(hash_of(id.topic, id_of(id)), id.topic, id_of(id), past);
  return found ? std::optional(describe(*found)) : std::nullopt;
}

std::optional<raft::Index> IdSearch::last_entry_of(const wire::IdClaim& id) const {
  const auto hash = hash_of(id.topic, id_of(id));
  if (const IdLease* lease = state_.lease_on(hash, id.topic, id_of(id))) { return lease->log_index; }
  if (const auto row = forever_row(hash, id.topic, id_of(id))) { return row->log_index; }
  const auto places = places_in_memory(hash);
  return places.empty() ? std::nullopt : std::optional(std::ranges::max(places).log_index);
}

std::optional<IdMatch> IdSearch::match_in_memory(storage::IdHash hash, std::string_view topic,
                                                 const EventId& id) const {
  if (const auto row = forever_row(hash, topic, id)) { return IdMatch{.row = row}; }
  if (const IdLease* lease = state_.lease_on(hash, topic, id)) { return IdMatch{.lease = lease}; }
  const ReplacedIds& replaced = state_.tables().replaced_ids;
  const auto known =
      state_.schedule().has_ids() || !replaced.rows().empty() ? state_.topics().find(topic) : std::nullopt;
  if (!known) { return std::nullopt; }
  if (const Schedule::Row* row = state_.schedule().find(*known, id)) { return IdMatch{.scheduled = row}; }
  const ReplacedRow* const row = replaced.find(replaced_key(*known, hash));
  if (row == nullptr || row->name != storage::packs::id_digest(topic, id.source, id.id)) { return std::nullopt; }
  return IdMatch{.replaced = row->event};
}

bool IdSearch::has_ids_in_memory() const {
  return state_.ids().forever().size() > 0 || !state_.leased_ids().empty() || state_.schedule().has_ids() ||
         !state_.tables().replaced_ids.rows().empty();
}

std::optional<IdMatch> IdSearch::match(storage::IdHash hash, std::string_view topic, const EventId& id,
                                       const Past& past) const {
  if (auto found = match_in_memory(hash, topic, id)) { return found; }
  const IdHistory* const history = past.find(hash, topic, id);
  const std::vector<IdCandidate> in_entry = candidates_in_entry(hash, topic, id, past);
  if (history == nullptr && in_entry.empty()) { return std::nullopt; }
  const raft::Index first = first_remembered(topic);
  // Whoever came later got the id because an earlier claim had ended. A longer window must not bring that one back.
  const bool last_counts = state_.level() >= wire::Level::owned_ids;
  std::optional<IdMatch> claim;
  for (const PackedId& packed : packed_of(history)) {
    if (first == kNoEntry || !is_kept(packed)) { continue; }
    if (packed.kind == storage::packs::IdKind::event) { return IdMatch{.row = packed.row, .packed = &packed}; }
    claim = packed.kind == storage::packs::IdKind::release ? std::nullopt : std::optional(match_without_event(packed));
  }
  for (const std::span<const IdCandidate> candidates : {logged_of(history), std::span(in_entry)}) {
    for (const IdCandidate& found : candidates) {
      if (found.place.log_index < first) { continue; }
      if (found.kind == storage::packs::IdKind::release) {
        // A pack has no release that is not kept.
        if (state_.level() < wire::Level::packs || is_kept(found, topic)) { claim.reset(); }
      } else if ((!claim || last_counts) && is_kept(found, topic)) {
        if (found.kind == storage::packs::IdKind::event) { return IdMatch{.logged = found}; }
        // Something later may still take its place, or release it.
        claim = found.replaced ? IdMatch{.replaced = found.replaced} : IdMatch{.logged = found};
      }
    }
  }
  return claim;
}

wire::Claimed IdSearch::describe(const IdMatch& match) {
  if (match.is_event()) { return {.state = wire::ClaimState::published_before, .original = original(match)}; }
  if (match.scheduled != nullptr) {
    return {.state = wire::ClaimState::scheduled,
            .original = match.scheduled->second.result(wire::Storing::scheduled_before)};
  }
  if (match.replaced) { return {.state = wire::ClaimState::replaced, .original = match.replaced->result()}; }
  return describe_claim(match);
}

wire::EventResult IdSearch::original(const IdMatch& match) {
  if (match.row) {
    return {.offset = match.row->offset,
            .position = match.row->position,
            .time_ms = match.row->time_ms,
            .storing = wire::Storing::duplicate,
            .partition = match.row->partition};
  }
  return match.logged->original;
}

// --- how long an id counts

std::uint64_t IdSearch::now_ms() const {
  return std::max(state_.time_ms(), as_of_ms_);
}

std::vector<TimeLeap> IdSearch::leaps() const {
  return state_.tables().leaps.as_of(now_ms());
}

raft::Index IdSearch::first_remembered(std::string_view topic) const {
  const wire::Setting dedup = state_.topics().dedup(topic);
  if (dedup.kind == wire::Setting::Kind::off) { return kNoEntry; }
  if (dedup.kind != wire::Setting::Kind::value) { return state_.first_needed(); }
  const std::uint64_t window_ms = age_in_log_time(dedup.value, leaps());
  if (now_ms() <= window_ms) { return state_.first_needed(); }
  // Log time never falls along the log: up to the last event before the window everything is older than the window.
  const EventIndex& events = state_.events();
  const auto before = events.index_of(events.first_at(now_ms() - window_ms).prev());
  return before ? std::max(state_.first_needed(), before->next()) : state_.first_needed();
}

bool IdSearch::is_kept(const IdCandidate& candidate, std::string_view topic) const {
  const raft::Index index = candidate.place.log_index;
  const wire::EventResult& stored = candidate.original;
  if (candidate.kind != storage::packs::IdKind::event) { return is_kept(candidate.kind, topic, index, stored.time_ms); }
  const Topics& topics = state_.topics();
  const auto partition = stored.partition == 0
                             ? topics.find_as_of(index, topic)
                             : topics.find_as_of(index, values::partition_name(topic, stored.partition));
  if (!partition) { return false; }
  // The entry that is being applied has no row yet, and no floor can be above its events.
  if (index == state_.applied_index()) { return true; }
  return topics[*partition].rule().knows_id(stored.offset, stored.time_ms, now_ms(), leaps());
}

bool IdSearch::is_kept(const PackedId& packed) const {
  const ForeverRow& row = packed.row;
  if (row.log_index < state_.first_index()) { return false; }
  if (packed.kind != storage::packs::IdKind::event) {
    return is_kept(packed.kind, packed.name.topic, row.log_index, row.time_ms);
  }
  const auto topic = state_.topics().find_as_of(row.log_index, packed.name.topic);
  return topic && state_.topics()[*topic].rule().knows_id(row.offset, row.time_ms, now_ms(), leaps());
}

/// A window includes its last moment: an id of time t is known until t + window.
bool IdSearch::is_kept(storage::packs::IdKind kind, std::string_view topic, raft::Index index,
                       std::uint64_t time_ms) const {
  const Topics& topics = state_.topics();
  if (index < state_.ids().claims_before() || (index >= topics.rows_from() && !topics.find_as_of(index, topic))) {
    return false;
  }
  const auto known = topics.find(topic);
  const TopicRule rule = known ? topics[*known].rule() : TopicRule{};
  if (kind == storage::packs::IdKind::replaced) { return rule.knows_replaced(index, time_ms, now_ms(), leaps()); }
  const std::uint64_t from_ms =
      std::max(state_.ids().claims_before_ms(), rule.claims_from(now_ms(), leaps(), topics.aged_before_ms()));
  return index >= rule.claims_before && (index == state_.applied_index() || time_ms >= from_ms);
}

}  // namespace weir::broker
