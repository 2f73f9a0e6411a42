#include "broker/core/state/query/retention.hpp"

#include <algorithm>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/topic_usage.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// For how many topics one look asks the packs. Other topics wait for the answers.
constexpr std::size_t kPackedTopicsMax = 256;
/// Claims end in so many steps during the time that they are kept, and at most once a second.
constexpr std::uint64_t kClaimSteps = 1000;
constexpr std::uint64_t kClaimStepMsMin = 1000;
/// One look has the entries of so many events read, for the floors within them. That takes about a millisecond.
constexpr std::uint64_t kInnerEventsMax = std::uint64_t{1} << 18U;
/// What each such floor counts besides, so that they fit into one RETAIN entry.
constexpr std::uint64_t kEventsPerInnerFloor = kInnerEventsMax / wire::kFloorsMax;
/// A topic that has only holes left in the packs, and nothing to lose in the log, is looked at this often.
constexpr std::uint64_t kHolePauseMs = std::uint64_t{10} * 60 * 1000;
/// A leap of log time stops counting by itself. So a topic that it holds up is looked at so often in its time of
/// retention, and at least as often as one with a hole.
constexpr std::uint64_t kLeapLooksPerAge = 16;

/// The first offset of the topic in entries after `position`.
[[nodiscard]] Offset first_after(const StateView& state, TopicId topic, Position position) {
  const auto next = state.events().next_part(topic, position);
  return next ? next->part.first_offset : state.events().next_offset(topic);
}

/// The topic's first offset in the entry that holds this offset.
[[nodiscard]] Offset whole_entry(const StateView& state, TopicId topic, Offset offset) {
  const auto stored = state.events().part_at(topic, offset);
  return stored ? stored->part.first_offset : offset;
}

/// Only a compacted topic can have fewer limits than its stored settings say.
[[nodiscard]] RetentionLimits retention_of(const StateView& state, const Topic& topic, const RetentionLimits& broker) {
  const RetentionLimits stored = limits_of(broker, topic.settings);
  if (stored.none() || topic.settings.compact != true) { return stored; }
  const KafkaConfigs& configs = state.kafka().notes.in_effect()->of(topic.name);
  return limits_of(broker, state.topics().defaults().effective(topic.name, topic.own_settings(), configs));
}

/// Limits at which the topic counts about `limits.bytes` against a quota. Floors know only payloads and offsets, so
/// this scales the one that says more about the size.
[[nodiscard]] RetentionLimits with_metadata(const StateView& state, TopicId id, RetentionLimits limits) {
  const std::uint64_t usage = kept_usage(state, id);
  if (limits.bytes == 0 || usage <= limits.bytes) { return limits; }
  const double share = static_cast<double>(limits.bytes) / static_cast<double>(usage);
  const auto lower = [share](std::uint64_t& limit, std::uint64_t now) {
    const auto scaled = std::max<std::uint64_t>(static_cast<std::uint64_t>(share * static_cast<double>(now)), 1);
    limit = limit == 0 ? scaled : std::min(limit, scaled);
  };
  const Topic topic = state.topics()[id];
  if (topic.bytes >= state.tables().header_sizes.bytes_of(id)) {
    lower(limits.bytes, topic.bytes);
  } else {
    lower(limits.count, state.events().next_offset(id) - topic.first_offset);
  }
  return limits;
}

}  // namespace

void RetentionWatch::begin_anew() {
  next_of_all_ = state_.topics().first_from({});
  is_behind_ = next_of_all_.has_value();
}

void RetentionWatch::set_limits(const RetentionLimits& limits) {
  if (std::exchange(limits_, limits) != limits) { begin_anew(); }
}

void RetentionWatch::allow_for(std::vector<TimeLeap> leaps) {
  if (leaps.size() < leaps_.size()) { begin_anew(); }
  leaps_ = std::move(leaps);
}

void RetentionWatch::clear() {
  queue_.clear();
  known_ = {};
  by_age_.clear();
  owed_.clear();
}

void RetentionWatch::changed(TopicId topic) {
  if (!std::exchange(known(topic).queued, true)) { queue_.push_back(topic); }
}

void RetentionWatch::trim(TopicId topic) {
  known(topic).trimmed_from = state_.topics()[topic].first_offset;
  changed(topic);
}

void RetentionWatch::changed_under(std::string_view prefix) {
  constexpr std::size_t kQueuedAtOnce = 4096;
  const auto& names = state_.topics().by_name();
  std::size_t left = kQueuedAtOnce;
  for (auto each = names.lower_bound(prefix); each != names.end() && each->first.starts_with(prefix); ++each) {
    if (left-- == 0) { return begin_anew(); }
    changed(each->second);
    is_behind_ = true;
  }
}

void RetentionWatch::changed_whole(std::string_view topic) {
  if (const auto first = state_.topics().find(topic)) { changed(*first); }
  for (const TopicId each : state_.topics().later_partitions(topic)) { changed(each); }
}

void RetentionWatch::cleared(const std::string& topic, Position position) {
  Position& known = cleared_[topic];
  known = std::max(known, position);
  changed_whole(topic);
}

Position RetentionWatch::cleared_to(TopicId topic) const {
  const Topic& partition = state_.topics()[topic];
  const std::string_view whole = values::whole_topic(partition.name);
  if (partition.settings.compact != true || state_.topics().partition_count(whole) < 2) {
    return Position{kNumberLimit};
  }
  const auto known = cleared_.find(whole);
  return known == cleared_.end() ? Position{} : known->second;
}

void RetentionWatch::hold(TopicId topic, Position packed_to) {
  Position& needed = held_[std::string(values::whole_topic(state_.topics()[topic].name))];
  needed = std::max(needed, packed_to);
}

void RetentionWatch::keep_envelopes_from(std::string_view topic, Offset offset) {
  if (std::exchange(envelopes_from_[std::string(topic)], offset) == offset) { return; }
  if (const auto id = state_.topics().find(topic)) { changed(*id); }
}

/// The copy of a replayed dead letter is what keeps it from being replayed again, so it must outlive the letter.
/// A short retention of the letters must not take it from its group either.
RetentionLimits RetentionWatch::limits_for(TopicId topic) const {
  const Topics& topics = state_.topics();
  if (!is_internal(topics[topic].name)) {
    const RetentionLimits own = retention_of(state_, topics[topic], limits_);
    const bool is_trimmed = known_[topic] && known_[topic]->trimmed_from == topics[topic].first_offset;
    return is_trimmed ? with_metadata(state_, topic, own) : own;
  }
  const auto name = replayed_group(topics[topic].name);
  if (!name) { return {}; }
  const Group* const group = state_.groups().find(*name);
  const auto letters = group == nullptr ? std::nullopt : topics.find(group->dead_letters.topic);
  const std::uint64_t letters_ms = letters ? retention_of(state_, topics[*letters], limits_).age_ms : limits_.age_ms;
  return {.age_ms = letters_ms == 0 || limits_.age_ms == 0 ? 0 : std::max(letters_ms, limits_.age_ms)};
}

std::uint64_t RetentionWatch::aged_before_ms(std::uint64_t age_ms) const {
  return age_ms == 0 ? 0 : now_ms_ - std::min(now_ms_, age_in_log_time(age_ms, leaps_));
}

Position RetentionWatch::too_old(std::uint64_t age_ms) const {
  const std::uint64_t before_ms = aged_before_ms(age_ms);
  return before_ms == 0 ? Position{} : state_.events().first_at(before_ms).prev();
}

RetentionWatch::Known& RetentionWatch::known(TopicId topic) {
  if (!known_[topic]) { known_.set(topic, std::make_unique<Known>()); }
  return *known_[topic];
}

void RetentionWatch::queue_old(std::uint64_t now_ms, std::size_t topics_max) {
  for (; topics_max > 0 && !by_age_.empty() && by_age_.begin()->first <= now_ms; --topics_max) {
    const TopicId topic = by_age_.begin()->second;
    by_age_.erase(by_age_.begin());
    known(topic).old_at_ms = kNever;
    changed(topic);
  }
}

std::optional<TopicId> RetentionWatch::next() {
  if (next_of_all_) { return std::exchange(next_of_all_, state_.topics().first_from(next_of_all_->next())); }
  if (queue_.empty()) { return std::nullopt; }
  const TopicId topic = queue_.front();
  queue_.pop_front();
  known(topic).queued = false;
  return topic;
}

std::optional<wire::RetainEntry> RetentionWatch::due(std::uint64_t now_ms, std::size_t topics_max) {
  now_ms_ = now_ms;
  const Position old = too_old(limits_.age_ms);
  queue_old(now_ms, topics_max);
  wire::RetainEntry due{.time_ms = now_ms, .floors = {}, .claims_before = {}, .claims_before_ms = claims_due_ms()};
  std::vector<TopicId> again;
  std::uint64_t inner_events = 0;
  while (topics_max > 0 && due.floors.size() < wire::kFloorsMax && packed_.size() < kPackedTopicsMax &&
         inner_events < kInnerEventsMax) {
    if (next_of_all_) { owed_[*next_of_all_] = Offset{kNumberLimit}; }
    const auto topic = next();
    if (!topic) { break; }
    --topics_max;
    update_owed(*topic);
    if (const Offset floor = look(*topic, old); floor > state_.topics()[*topic].first_offset) {
      inner_events += add_floor(*topic, floor, due);
      again.push_back(*topic);
    }
  }
  is_behind_ = next_of_all_ || !queue_.empty() || (!by_age_.empty() && by_age_.begin()->first <= now_ms);
  // The next look shows whether the proposal was committed, and whether there is more to remove.
  for (const TopicId topic : again) { changed(topic); }
  const bool anything = !due.floors.empty() || due.claims_before_ms != 0;
  return anything ? std::optional(std::move(due)) : std::nullopt;
}

std::uint64_t RetentionWatch::add_floor(TopicId topic, Offset floor, wire::RetainEntry& due) {
  const auto kept = state_.events().part_at(topic, floor);
  if (!kept || kept->part.first_offset == floor) {
    due.floors.push_back(floor_between_entries(state_, topic, floor));
    return 0;
  }
  std::vector<InnerFloor>& of_entry = inner_[kept->log_index];
  of_entry.push_back({.topic = topic, .first_offset = floor});
  return kEventsPerInnerFloor +
         (of_entry.size() == 1 ? state_.events().find_head(kept->first_position)->stored_count : 0);
}

Offset RetentionWatch::first_kept(TopicId topic, const RetentionLimits& own) const {
  const Offset next = state_.events().next_offset(topic);
  return std::max(Offset{own.count > 0 && next.value > own.count ? next.value - own.count : 0},
                  state_.kafka().notes.deleted_before(state_.topics()[topic].name));
}

/// What is owed never grows, or a busy topic would never catch up.
void RetentionWatch::update_owed(TopicId topic) {
  const auto owed = owed_.find(topic);
  if (owed == owed_.end()) { return; }
  const Topic row = state_.topics()[topic];
  // A tombstone that is younger than the minimum lag holds the floor for as long as that says.
  const bool may_stay = row.removed || (cleared_to(topic) != Position{kNumberLimit} &&
                                        state_.kafka().notes.in_effect()->of(row.name).min_lag_ms != 0);
  owed->second = std::min(owed->second, may_stay ? Offset{} : first_kept(topic, limits_for(topic)));
  if (row.first_offset >= owed->second) { owed_.erase(owed); }
}

Offset RetentionWatch::look(TopicId topic, Position old) {
  ++looks_;
  if (state_.topics()[topic].removed) {
    if (const auto known = known_.erase(topic)) { by_age_.erase({known->old_at_ms, topic}); }
    return {};
  }
  if (has_envelopes(state_.topics()[topic].name)) { return look_at_envelopes(topic); }
  const RetentionLimits own = limits_for(topic);
  const Offset first = state_.topics()[topic].first_offset;
  const Offset deleted_before = state_.kafka().notes.deleted_before(state_.topics()[topic].name);
  if (own.none() && deleted_before <= first) { return {}; }
  if (first < state_.events().next_offset(topic) && !state_.events().part_at(topic, first)) {
    look_at_packed(topic, own);
    return {};
  }
  const Position aged = own.age_ms == limits_.age_ms ? old : too_old(own.age_ms);
  const Offset for_age = aged > state_.removed_to() ? std::max(first, first_after(state_, topic, aged)) : first;
  Offset floor = std::max(for_age, floor_for_size(topic, own));
  if (const Position cleared = cleared_to(topic); floor > for_age && cleared < state_.topics()[topic].last_position) {
    const Offset allowed = std::max(for_age, first_after(state_, topic, cleared));
    if (allowed < floor) { hold(topic, state_.topics().floor_at(topic, floor).removed_to); }
    floor = std::min(floor, allowed);
  }
  const auto oldest = own.age_ms > 0 && floor == first ? state_.events().part_at(topic, first) : std::nullopt;
  if (oldest) { watch_age(topic, oldest->time_ms, own.age_ms); }
  return floor;
}

/// Requires a topic that begins in the log. A limit of bytes removes whole entries.
Offset RetentionWatch::floor_for_size(TopicId topic, const RetentionLimits& own) const {
  Offset floor = std::max(state_.topics()[topic].first_offset, first_kept(topic, own));
  if (own.bytes > 0 && logged_bytes(state_, topic) > own.bytes) {
    floor = std::max(floor, state_.events().first_offset_within(topic, own.bytes));
  }
  return floor;
}

Offset RetentionWatch::look_at_envelopes(TopicId topic) {
  const Topic& envelopes = state_.topics()[topic];
  const Offset kept = envelopes_from_[std::string(envelopes.name)];
  if (kept <= envelopes.first_offset) { return {}; }
  if (state_.events().part_at(topic, envelopes.first_offset)) { return whole_entry(state_, topic, kept); }
  packed_.push_back({.topic = std::string(envelopes.name),
                     .from = envelopes.first_offset,
                     .removed_to = envelopes.removed_to,
                     .first_kept = kept});
  return {};
}

void RetentionWatch::watch_age(TopicId topic, std::uint64_t time_ms, std::uint64_t age_ms) {
  if (age_ms == 0 || age_ms >= kNever - time_ms) { return; }
  std::uint64_t old_at_ms = time_ms + age_ms + 1;
  if (old_at_ms <= now_ms_ && time_ms >= aged_before_ms(age_ms)) {
    old_at_ms = now_ms_ + 1 + std::min(age_ms / kLeapLooksPerAge, kHolePauseMs);
  }
  by_age_.erase({std::exchange(known(topic).old_at_ms, old_at_ms), topic});
  by_age_.emplace(old_at_ms, topic);
}

void RetentionWatch::look_at_packed(TopicId topic, const RetentionLimits& own) {
  const Topic& packed = state_.topics()[topic];
  const Offset next = state_.events().next_offset(topic);
  PackedLimits limits{.topic = std::string(packed.name),
                      .from = packed.first_offset,
                      .removed_to = packed.removed_to,
                      .first_kept = first_kept(topic, own),
                      .before_ms = aged_before_ms(own.age_ms),
                      .excess_bytes = own.bytes > 0 && packed.bytes > own.bytes ? packed.bytes - own.bytes : 0,
                      .hole_bytes = packed.bytes / (next - packed.first_offset),
                      .cleared_to = cleared_to(topic),
                      .created_after = packed.created_after,
                      .is_exact = true};
  if (packed.has_holes && packed.settings.compact != true) {
    limits.packed_to = state_.built().last_position();
    const std::uint64_t logged = state_.events().bytes_from(topic, first_after(state_, topic, limits.packed_to));
    limits.packed_bytes = packed.bytes - std::min(packed.bytes, logged);
  }
  const std::uint64_t oldest_ms = known(topic).oldest == packed.first_offset ? known(topic).oldest_ms : 0;
  const bool may_be_old = own.age_ms > 0 && (oldest_ms == 0 || oldest_ms < limits.before_ms);
  if (limits.first_kept > limits.from || limits.excess_bytes > 0 || may_be_old) {
    packed_.push_back(std::move(limits));
  } else {
    watch_age(topic, oldest_ms, own.age_ms);
  }
}

bool RetentionWatch::found(const PackedFloor& packed) {
  const auto live = state_.topics().find_live(packed.floor.topic);
  if (!live) { return false; }
  const TopicId topic = *live;
  known(topic).oldest = packed.floor.first_offset;
  known(topic).oldest_ms = packed.oldest_ms;
  const bool has_risen = packed.floor.first_offset > packed.floor.from;
  if (packed.is_held) { hold(topic, {}); }
  if (!has_risen && packed.is_last && state_.topics()[topic].has_holes) {
    look_behind_holes(topic);
  } else if (has_risen || packed.oldest_ms == 0) {
    changed(topic);
  } else {
    if (!packed.is_held) { owed_.erase(topic); }  // only holes are left of it
    watch_age(topic, packed.oldest_ms, limits_for(topic).age_ms);
  }
  return has_risen;
}

/// A floor passes holes only together with a later event, and one that begins in the packs stays there.
void RetentionWatch::look_behind_holes(TopicId topic) {
  const RetentionLimits own = limits_for(topic);
  const auto oldest = state_.events().next_part(topic, state_.built().last_position());
  if (oldest && (first_kept(topic, own) > oldest->part.first_offset || oldest->time_ms < aged_before_ms(own.age_ms) ||
                 (own.bytes > 0 && state_.events().kept_bytes(topic) > own.bytes))) {
    cut_to_ = std::max(cut_to_, oldest->log_index);
    return changed(topic);
  }
  owed_.erase(topic);
  if (oldest && own.age_ms > 0) { return watch_age(topic, oldest->time_ms, own.age_ms); }
  watch_age(topic, now_ms_, kHolePauseMs);
}

std::uint64_t RetentionWatch::claims_due_ms() const {
  const std::uint64_t before_ms = aged_before_ms(limits_.age_ms);
  const std::uint64_t ended_ms = state_.topics().aged_before_ms();
  const bool is_time = before_ms >= ended_ms + std::max(limits_.age_ms / kClaimSteps, kClaimStepMsMin);
  const bool is_in_log = state_.ids().may_have_claims(ended_ms, before_ms);
  return is_time && (is_in_log || state_.built().has_claims(ended_ms, before_ms)) ? before_ms : 0;
}

}  // namespace weir::broker
