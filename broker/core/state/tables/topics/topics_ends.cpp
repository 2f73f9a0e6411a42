// Topics: how they begin, close, expire and are forgotten (docs/design/state.md#expiry), and what they lose:
// ids and events.
#include <algorithm>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/topics/topics.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// The index and the deltas have 32 bits for a number. The numbers go round, so one is used again only after four
/// billion other topics. No log holds the rows of so many, and no read lasts so long.
constexpr std::uint64_t kTopicNumbers = ~std::uint32_t{0};

}  // namespace

std::uint64_t Topic::expire_ms() const {
  if (!settings.expire_ms || removed) { return 0; }
  const bool has_partitions = partitions > 1 || values::is_later_partition(name);
  return has_partitions || settings.dedup_ms.kind == wire::Setting::Kind::forever ? 0 : *settings.expire_ms;
}

/// Compaction ends the inheritance of retention. An age that it may still inherit makes claims last longer, not
/// shorter.
std::uint64_t Topic::claim_age_ms() const {
  const bool is_compacted = settings.compact == true;
  const wire::Setting age = is_compacted ? own_settings().age_ms : settings.age_ms;
  const bool is_off = age.kind == wire::Setting::Kind::off || (is_compacted && age == wire::Setting{});
  return is_off ? kNumberLimit : age.value;
}

std::optional<TopicId> Topics::find_as_of(raft::Index index, std::string_view name) const {
  const auto topic = find(name);
  return topic && rows_[*topic].created_at <= index ? topic : std::nullopt;
}

std::optional<TopicId> Topics::find_expired(std::string_view name) const {
  const auto topic = find(name);
  return topic && rows_[*topic].removed && rows_[*topic].expired ? topic : std::nullopt;
}

bool Topics::retains(std::string_view name, Offset offset, Position position) const {
  const auto topic = find(name);
  return topic && position > rows_[*topic].created_after && offset >= rows_[*topic].first_offset;
}

Position Topics::created_after(std::string_view name) const {
  const auto topic = find(name);
  return topic ? rows_[*topic].created_after : events_.last_position();
}

bool Topics::is_closed(std::string_view name) const {
  const auto topic = has_closed() ? find(name) : std::nullopt;
  return topic && rows_[*topic].closed;
}

bool Topics::is_created_by_claim(std::string_view name) const {
  const wire::TopicSettings settings = defaults_.in_force(name, wire::TopicSettings{});
  return settings.dedup_ms != wire::Setting{} || settings.expire_ms > 0U ||
         (level_ >= wire::Level::lasting_ids && settings.age_ms != wire::Setting{});
}

/// A topic that had partitions or kept its ids before a pattern got `expire` does not expire, and can still be changed.
std::optional<wire::Refused> Topics::check_ends(const wire::TopicChange& asked, const Defaults& defaults) const {
  using wire::RefusalKind;
  if (asked.is_of_pattern() || asked.action == wire::TopicAction::remove) { return std::nullopt; }
  if (asked.quota) { return wire::refusal(RefusalKind::malformed, "a quota is set for a pattern, not for a topic"); }
  const auto known = find_live(asked.topic);
  const Topic before = known ? rows_[*known] : Topic{};
  const Topic after{.settings = defaults.in_force(asked.topic, asked.applied_to(before.own_settings())),
                    .partitions = std::max(before.partitions, asked.partitions)};
  if (before.closed && after.partitions > 1) {
    return wire::refusal(RefusalKind::conflict, "topic '" + asked.topic + "' is closed, and cannot get partitions");
  }
  const auto is_at_odds = [](const Topic& topic) { return topic.settings.expire_ms.value_or(0) != topic.expire_ms(); };
  if (!is_at_odds(after) || (is_at_odds(before) && !asked.settings.expire_ms)) { return std::nullopt; }
  return wire::refusal(
      RefusalKind::conflict,
      "topic '" + asked.topic + "' cannot both expire and have partitions or dedup forever; set its expire to off");
}

TopicId Topics::create(std::string_view name, raft::Index index) {
  while (rows_.contains(TopicId{numbers_used_ % kTopicNumbers})) { ++numbers_used_; }
  const TopicId id{numbers_used_++ % kTopicNumbers};
  Topic topic{.name = name};
  if (index >= rows_from_) {
    topic.created_at = index;
    topic.created_after = events_.last_position();
    topic.since_ms = now_.time_ms;
  }
  before_change(id);
  rows_.add(id, topic);
  count_settings(topic, 1);
  return id;
}

void Topics::close(TopicId topic) {
  set_flag(topic, &Topic::closed);
}

void Topics::set_flag(TopicId id, bool Topic::* flag) {
  before_new_rule(id);
  Topic& topic = rows_.change(id);
  unlist_end(id, topic);
  count_settings(topic, ~std::uint64_t{0});
  topic.*flag = true;
  count_settings(topic, 1);
  list_end(id, topic);
  if (topic.removed) { rows_.shrink(id); }
}

void Topics::note_claim(std::string_view name, raft::Index index) {
  const auto known = find(name);
  if (is_created_by_claim(name)) {
    find_or_create(name, index);
  } else if (!known && index >= rows_from_) {
    set_flag(create(name, index), &Topic::removed);
  } else if (known && rows_[*known].may_be_forgotten()) {
    set_flag(*known, &Topic::pinned);
  }
  const auto live = level_ >= wire::Level::lifecycle ? find_live(name) : std::nullopt;
  if (live && rows_[*live].expire_ms() != 0) { note_use(*live); }
}

void Topics::note_use(TopicId id) {
  before_change(id);
  Topic& topic = rows_.change(id);
  unlist_end(id, topic);
  count_settings(topic, ~std::uint64_t{0});
  topic.used_ms = now_.time_ms;
  count_settings(topic, 1);
  list_end(id, topic);
  if (topic.removed) { rows_.shrink(id); }
}

ForgottenLoss Topics::forget(TopicId id) {
  before_new_rule(id);
  const Topic topic = rows_[id];
  history_.forget(id, topic.name);
  const ForgottenLoss loss{.to = topic.removed_to, .at = std::max(topic.dates.removed_at, topic.dates.tombstones_at)};
  forgotten_.add(forgotten_.pattern_for(topic.name, defaults_, level_), loss.to, loss.at);
  unlist_end(id, topic);
  unlist_losses(id);
  count_settings(topic, ~std::uint64_t{0});
  events_.forget(id);
  rows_.erase(id);
  return loss;
}

void Topics::unlist_end(TopicId id, const Topic& topic) {
  if (const std::uint64_t ms = topic.expire_ms()) { expiring_.erase({topic.idle_since_ms() + ms, id}); }
  if (topic.may_be_forgotten()) { expired_.erase({topic.remembered_from_ms(), id}); }
}

void Topics::list_end(TopicId id, const Topic& topic) {
  if (const std::uint64_t ms = topic.expire_ms()) { expiring_.put({topic.idle_since_ms() + ms, id}); }
  if (topic.may_be_forgotten()) { expired_.put({topic.remembered_from_ms(), id}); }
}

// --- when their ids, claims and keys of batches end (docs/design/publishing.md#ids)

wire::Setting Topics::dedup(std::string_view name) const {
  const auto known = has_dedup_settings() ? find(name) : std::nullopt;
  return known ? rows_[*known].settings.dedup_ms : wire::Setting{};
}

wire::Setting Topics::dedup_of_new(std::string_view name) const {
  return defaults_.empty() || find_live(name) ? dedup(name) : defaults_.in_force(name, wire::TopicSettings{}).dedup_ms;
}

std::optional<TopicId> Topics::find_forever(std::string_view name) const {
  const auto known = has_dedup_settings() ? find(name) : std::nullopt;
  return known && rows_[*known].settings.dedup_ms.kind == wire::Setting::Kind::forever ? known : std::nullopt;
}

/// Below Level::lasting_ids, that needs a window that somebody has set. The one that compaction sets does not count.
bool Topics::ids_outlive_events(const Topic& topic) const {
  const wire::Setting::Kind kind = topic.settings.dedup_ms.kind;
  if (level_ >= wire::Level::lasting_ids && !is_internal(topic.name)) { return kind != wire::Setting::Kind::off; }
  if (kind == wire::Setting::Kind::forever) { return level_ >= wire::Level::dedup_rule; }
  if (level_ < wire::Level::outliving_ids || kind != wire::Setting::Kind::value) { return false; }
  wire::TopicSettings own = topic.own_settings();
  own.compact = false;
  return topic.settings.compact != true || defaults_.in_force(topic.name, own).dedup_ms.kind == kind;
}

/// What the old setting has let go stays forgotten. Everything else is now up to the new one.
void Topics::change_window(Topic& topic, const TopicRule& before, When when) const {
  const TopicRule after = topic.rule();
  const wire::Setting dedup = after.dedup;
  const bool do_ids_last = level_ >= wire::Level::lasting_ids;
  if (dedup != before.dedup) { topic.dedup.ids_from_ms = before.ids_from(when.time_ms, now_.leaps); }
  const auto covers_keys = [do_ids_last](const TopicRule& rule) {
    return rule.has_window() || (do_ids_last && rule.follows_events());
  };
  if (!covers_keys(after)) {
    topic.dedup.window_from = {};
  } else if (!covers_keys(before) && level_ >= wire::Level::dedup_rule) {
    topic.dedup.window_from = when.index;
  }
  if (do_ids_last && before.follows_events() && after.has_window()) {
    topic.dedup.window_from = std::max(before.window_from, std::min(lasting_from_, when.index));
    topic.dedup.trimmed_to = topic.first_offset;
    topic.dedup.trimmed_from_ms = before.loose_from(now_.time_ms, now_.leaps);
  }
  if (do_ids_last && before.follows_events() && (after.has_window() || after.claim_age_ms != before.claim_age_ms)) {
    topic.dedup.claims_from_ms = before.claims_from(now_.time_ms, now_.leaps, now_.aged_before_ms);
  }
  if (dedup.kind != wire::Setting::Kind::forever) {
    topic.dedup.forever_from = {};
  } else if (topic.dedup.forever_from == raft::Index{}) {
    topic.dedup.forever_from = when.index;
  }
}

void Topics::follow_delays_from(TopicId id, std::uint64_t due_ms) {
  if (due_ms <= rows_[id].dedup.delays_from_ms) { return; }
  before_new_rule(id);
  Topic& topic = rows_.change(id);
  count_settings(topic, ~std::uint64_t{0});
  topic.dedup.delays_from_ms = due_ms;
  count_settings(topic, 1);
}

// --- what each has lost, and by which entry (docs/design/reading.md#gaps)

TopicLoss Topics::loss(TopicId topic, Position known) const {
  const Topic lost = rows_[topic];
  const bool was_ever_deleted = lost.claims_before != raft::Index{};
  LossCause cause = LossCause::unknown;
  if (lost.removed || lost.dates.deleted_to == lost.removed_to) {
    cause = lost.expired ? LossCause::expired : LossCause::deleted;
  } else if (!was_ever_deleted || (lost.dates.deleted_to && *lost.dates.deleted_to <= known)) {
    cause = LossCause::retention;
  }
  return {.topic = std::string(lost.name), .cause = cause, .first_offset = lost.first_offset, .to = lost.removed_to};
}

void Topics::lose_tombstone(TopicId topic, Position position, raft::Index index) {
  before_change(topic);
  unlist_losses(topic);
  Topic& lost = rows_.change(topic);
  // A tombstone may go after a later one. A reader that knows of that one must still be told.
  lost.tombstones_to = std::max(lost.tombstones_to, position);
  lost.dates.tombstones_at = index;
  list_losses(topic);
}

void Topics::date_earlier_losses(raft::Index index, Position packed_to) {
  losses_.undated_to = index;
  losses_.undated_position = packed_to;
  losses_.last = std::max(losses_.last, index);
}

void Topics::unlist_losses(TopicId topic) {
  const Topic lost = rows_[topic];
  removals_.erase({lost.removed_to, topic});
  removals_.erase({lost.tombstones_to, topic});
  latest_losses_.erase({std::max(lost.dates.removed_at, lost.dates.tombstones_at), topic});
}

void Topics::list_losses(TopicId topic) {
  const Topic lost = rows_[topic];
  for (const Position position : {lost.removed_to, lost.tombstones_to}) {
    if (position != Position{}) { removals_.put({position, topic}); }
  }
  const raft::Index latest = std::max(lost.dates.removed_at, lost.dates.tombstones_at);
  if (latest != raft::Index{}) { latest_losses_.put({latest, topic}); }
  losses_.last = std::max(losses_.last, latest);
  losses_.tombstones_to = std::max(losses_.tombstones_to, lost.tombstones_to);
}

}  // namespace weir::broker
