#include "broker/core/state/apply/topic_lifecycle.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/apply/retraction_records.hpp"

namespace weir::broker {
namespace {

struct EndingTopic {
  const EntryScope& scope;
  Tables& tables;
  TopicId id;
  std::string name;
  Position last;            ///< it has no event behind this, and no delayed one
  ForgottenLoss loss = {};  ///< of one that is forgotten, and so has no row any more

  [[nodiscard]] bool has_level(wire::Level level) const { return scope.state.level() >= level; }
};

/// A table's row of the matrix. It has no defaults, so each table decides about each cell.
struct Lifecycle {
  bool (&keeps_alive)(const Tables&, TopicId, std::uint64_t now_ms);
  void (&at_closing)(const EndingTopic&);
  void (&at_expiry)(const EndingTopic&);
  void (&at_removal)(const EndingTopic&);
  void (&at_forgetting)(const EndingTopic&);
  void (&at_erasure)(const EntryScope&);
};

bool keeps_no_topic(const Tables& /*tables*/, TopicId /*topic*/, std::uint64_t /*now_ms*/) {
  return false;
}
void rows_stay(const EndingTopic& /*topic*/) {}
void has_nothing_to_erase(const EntryScope& /*scope*/) {}

/// For a table that names no topic, or whose rows go with those of another.
constexpr Lifecycle kUnaffected{.keeps_alive = keeps_no_topic,
                                .at_closing = rows_stay,
                                .at_expiry = rows_stay,
                                .at_removal = rows_stay,
                                .at_forgetting = rows_stay,
                                .at_erasure = has_nothing_to_erase};

/// For a table whose rows mean nothing without their topic.
[[nodiscard]] constexpr Lifecycle goes_with_topic(void (&drop)(const EndingTopic&)) {
  return {.keeps_alive = keeps_no_topic,
          .at_closing = rows_stay,
          .at_expiry = drop,
          .at_removal = drop,
          .at_forgetting = rows_stay,
          .at_erasure = has_nothing_to_erase};
}

[[nodiscard]] std::vector<TopicId> partitions_of(const EndingTopic& topic) {
  std::vector<TopicId> partitions = topic.tables.topics.later_partitions(topic.name);
  partitions.insert(partitions.begin(), topic.id);
  return partitions;
}

// --- topics, and what belongs to their settings

void report_removal(const EndingTopic& topic) {
  std::ranges::copy(partitions_of(topic), std::back_inserter(topic.scope.removed));
}
constexpr Lifecycle kTopicsLifecycle = goes_with_topic(report_removal);

void drop_forever_ids(const EndingTopic& topic) {
  topic.tables.ids.forget_forever(topic.id);
}
constexpr Lifecycle kIdsLifecycle = goes_with_topic(drop_forever_ids);

void drop_sender_settings(const EndingTopic& topic) {
  topic.tables.senders.set(topic.name, {});
}
constexpr Lifecycle kSendersLifecycle = goes_with_topic(drop_sender_settings);

void drop_key_deletes(const EndingTopic& topic) {
  topic.tables.key_deletes.erase(topic.name);
}
constexpr Lifecycle kKeyDeletesLifecycle = goes_with_topic(drop_key_deletes);

template <auto kTable>
void drop_keys(const EndingTopic& topic) {
  const auto& rows = (topic.tables.*kTable).rows();
  for (auto row = rows.lower_bound(DeletedKey::Key(topic.id, {})); row != rows.end() && row->first.first == topic.id;) {
    (topic.tables.*kTable).erase(DeletedKey::Key((row++)->first));
  }
}
constexpr Lifecycle kDeletedKeysLifecycle = goes_with_topic(drop_keys<&Tables::deleted_keys>);
constexpr Lifecycle kErasedKeysLifecycle = goes_with_topic(drop_keys<&Tables::erased_keys>);
constexpr Lifecycle kReplacedIdsLifecycle = goes_with_topic(drop_keys<&Tables::replaced_ids>);

void drop_header_sizes(const EndingTopic& topic) {
  for (const TopicId each : partitions_of(topic)) { topic.tables.header_sizes.drop_before(each, Offset{kNumberLimit}); }
}
constexpr Lifecycle kHeaderSizesLifecycle = goes_with_topic(drop_header_sizes);

void drop_removed_events(const EndingTopic& topic) {
  if (topic.tables.removed_events.empty()) { return; }
  for (const TopicId each : partitions_of(topic)) { topic.tables.removed_events.drop_all(each); }
}
constexpr Lifecycle kRemovedEventsLifecycle = goes_with_topic(drop_removed_events);

void drop_last_holes(const EndingTopic& topic) {
  if (topic.tables.last_holes.rows().empty()) { return; }
  for (const TopicId each : partitions_of(topic)) { topic.tables.last_holes.erase(each); }
}
constexpr Lifecycle kLastHolesLifecycle = goes_with_topic(drop_last_holes);

void record_end_of_topic(const EndingTopic& topic) {
  const bool has_expired = topic.tables.topics[topic.id].expired;
  record_retraction(
      topic.scope,
      {.kind = has_expired ? Retraction::Kind::expired_topic : Retraction::Kind::deleted_topic, .topic = topic.name});
}
constexpr Lifecycle kRetractionsLifecycle = goes_with_topic(record_end_of_topic);

void record_parents(const EndingTopic& topic) {
  if (topic.has_level(wire::Level::gaps_by_parent)) { topic.tables.forgotten_parents.add(topic.name, topic.loss); }
}
constexpr Lifecycle kForgottenParentsLifecycle{.keeps_alive = keeps_no_topic,
                                               .at_closing = rows_stay,
                                               .at_expiry = rows_stay,
                                               .at_removal = rows_stay,
                                               .at_forgetting = record_parents,
                                               .at_erasure = has_nothing_to_erase};

// --- groups

void drop_replays_of_old_levels(const EndingTopic& topic) {
  if (topic.has_level(wire::Level::lifecycle)) { return; }
  for (const std::string& group : topic.tables.groups.with_dead_letters_in(topic.name)) {
    remove_replays(topic.scope, group);
  }
}
void erase_reasons(const EntryScope& scope) {
  if (scope.state.level() >= wire::Level::erased_reasons) { scope.reasons.add_all(scope.state); }
}
constexpr Lifecycle kGroupsLifecycle{.keeps_alive = keeps_no_topic,
                                     .at_closing = rows_stay,
                                     .at_expiry = drop_replays_of_old_levels,
                                     .at_removal = drop_replays_of_old_levels,
                                     .at_forgetting = rows_stay,
                                     .at_erasure = erase_reasons};

void drop_letter_topic(const EndingTopic& topic) {
  topic.tables.letter_topics.erase(topic.name);
}
constexpr Lifecycle kLetterTopicsLifecycle = goes_with_topic(drop_letter_topic);

// --- leases of ids

bool has_running_lease(const Tables& tables, TopicId topic, std::uint64_t now_ms) {
  return tables.leased_ids.has_running(tables.topics[topic].name, now_ms);
}
void drop_leases(const EndingTopic& topic) {
  topic.tables.leased_ids.forget(topic.name);
}
constexpr Lifecycle kLeasesLifecycle{.keeps_alive = has_running_lease,
                                     .at_closing = rows_stay,
                                     .at_expiry = drop_leases,
                                     .at_removal = drop_leases,
                                     .at_forgetting = rows_stay,
                                     .at_erasure = has_nothing_to_erase};

// --- delayed events

bool has_delayed_events(const Tables& tables, TopicId topic, std::uint64_t /*now_ms*/) {
  return tables.schedule.count_of(topic) > 0;
}
void cancel_delayed_events(const EndingTopic& topic) {
  if (topic.tables.schedule.count_of(topic.id) > 0) {
    topic.tables.packs.note_removal(topic.scope.state.applied_index(), topic.scope.state.time_ms());
    topic.tables.schedule.cancel(topic.id, topic.last);
  }
}
constexpr Lifecycle kScheduleLifecycle{.keeps_alive = has_delayed_events,
                                       .at_closing = cancel_delayed_events,
                                       .at_expiry = rows_stay,
                                       .at_removal = cancel_delayed_events,
                                       .at_forgetting = rows_stay,
                                       .at_erasure = has_nothing_to_erase};

void drop_retained_delays(const EndingTopic& topic) {
  topic.tables.retained_delays.forget(topic.id);
}
constexpr Lifecycle kRetainedDelaysLifecycle = goes_with_topic(drop_retained_delays);

// --- times to live

bool has_timers(const Tables& tables, TopicId topic, std::uint64_t /*now_ms*/) {
  return tables.levels.level() >= wire::Level::lifecycle && tables.key_timers.has_any_of(topic);
}
void cancel_timers(const EndingTopic& topic) {
  topic.tables.key_timers.cancel(topic.id);
}
void erase_timers(const EntryScope& scope) {
  if (scope.state.level() >= wire::Level::lifecycle) { scope.tables.key_timers.begin_erasure(); }
}
constexpr Lifecycle kTimersLifecycle{.keeps_alive = has_timers,
                                     .at_closing = cancel_timers,
                                     .at_expiry = cancel_timers,
                                     .at_removal = cancel_timers,
                                     .at_forgetting = rows_stay,
                                     .at_erasure = erase_timers};

// --- Kafka's configs, committed offsets and producers

void drop_configs_and_offsets(const EndingTopic& topic) {
  topic.tables.kafka.notes.forget(topic.name);
  if (topic.has_level(wire::Level::kafka_commits)) { topic.tables.kafka.groups.forget_topic(topic.name); }
}
void keep_offsets(const EndingTopic& topic) {
  if (!topic.has_level(wire::Level::lifecycle)) { return drop_configs_and_offsets(topic); }
  topic.tables.kafka.notes.forget(topic.name);
  if (topic.tables.kafka.groups.has_offsets_of(topic.name)) { topic.tables.topics.note_use(topic.id); }
}
void drop_producers_and_offsets(const EndingTopic& topic) {
  topic.tables.kafka.producers.forget(topic.id);
  if (topic.has_level(wire::Level::lifecycle)) { topic.tables.kafka.groups.forget_topic(topic.name); }
}
constexpr Lifecycle kKafkaLifecycle{.keeps_alive = keeps_no_topic,
                                    .at_closing = rows_stay,
                                    .at_expiry = keep_offsets,
                                    .at_removal = drop_configs_and_offsets,
                                    .at_forgetting = drop_producers_and_offsets,
                                    .at_erasure = has_nothing_to_erase};

// --- transactions. A closing waits for a committed one, and fails the commit of an open one.

bool has_staged_batches(const Tables& tables, TopicId topic, std::uint64_t /*now_ms*/) {
  return tables.staged_batches.index().size_of(topic).batches > 0;
}
void drop_staged_batches(const EndingTopic& topic) {
  for (const TopicId each : partitions_of(topic)) { topic.scope.transactions.follow_removal(each); }
}
constexpr Lifecycle kStagedLifecycle{.keeps_alive = has_staged_batches,
                                     .at_closing = rows_stay,
                                     .at_expiry = rows_stay,
                                     .at_removal = drop_staged_batches,
                                     .at_forgetting = rows_stay,
                                     .at_erasure = has_nothing_to_erase};

// --- the matrix

constexpr std::array kLifecycles{
#define WEIR_TABLE(Class, member, section, lifecycle) &(lifecycle),
#define WEIR_SECTION(section)
#include "broker/core/state/tables/tables.inc"
#undef WEIR_SECTION
#undef WEIR_TABLE
};

[[nodiscard]] EndingTopic ending(const EntryScope& scope, TopicId topic, Position last) {
  return {.scope = scope,
          .tables = scope.tables,
          .id = topic,
          .name = std::string(scope.tables.topics[topic].name),
          .last = last};
}

[[nodiscard]] Topics::When when_of(const EntryScope& scope) {
  return {.index = scope.state.applied_index(),
          .time_ms = scope.state.time_ms(),
          .packed_to = scope.tables.packs.last_position()};
}

}  // namespace

bool is_kept_alive(const Tables& tables, TopicId topic, std::uint64_t now_ms) {
  return std::ranges::any_of(kLifecycles,
                             [&](const Lifecycle* table) { return table->keeps_alive(tables, topic, now_ms); });
}

void follow_closing(const EntryScope& scope, TopicId topic, Position last) {
  const EndingTopic closed = ending(scope, topic, last);
  for (const Lifecycle* const table : kLifecycles) { table->at_closing(closed); }
}

void follow_removal(const EntryScope& scope, TopicId topic) {
  const EndingTopic removed = ending(scope, topic, scope.state.last_position());
  for (const Lifecycle* const table : kLifecycles) { table->at_removal(removed); }
}

void end_topics(const EntryScope& scope, const wire::RetainEntry& entry) {
  Topics& topics = scope.tables.topics;
  const std::uint64_t time_ms = scope.state.time_ms();
  for (const std::uint32_t number : entry.forgotten) {
    const TopicId id{number};
    if (const Topic topic = topics[id]; !topic.may_be_forgotten() || topic.remembered_from_ms() > time_ms) { continue; }
    EndingTopic forgotten = ending(scope, id, {});
    forgotten.loss = topics.forget(id);
    for (const Lifecycle* const table : kLifecycles) { table->at_forgetting(forgotten); }
  }
  for (const std::uint32_t number : entry.expired) {
    const TopicId id{number};
    const Topic topic = topics[id];
    const bool is_idle = topic.expire_ms() != 0 && topic.idle_since_ms() + topic.expire_ms() <= time_ms;
    if (!is_idle || is_kept_alive(scope.tables, id, time_ms)) { continue; }
    topics.expire(id, when_of(scope));
    const EndingTopic expired = ending(scope, id, scope.state.last_position());
    for (const Lifecycle* const table : kLifecycles) { table->at_expiry(expired); }
  }
}

void drop_lost_envelopes(const EntryScope& scope) {
  Schedule& schedule = scope.tables.schedule;
  const auto floor_of = [&scope](std::string_view topic) { return scope.tables.topics.partition(topic).first_offset; };
  const Offset first_delayed = floor_of(kScheduleTopic);
  for (auto row = schedule.rows().begin(); row != schedule.rows().end() && row->second.offset < first_delayed;) {
    if (const Schedule::Row& lost = *row++; !schedule.is_cancelled(lost)) { schedule.take(lost.first); }
  }
  scope.transactions.lose_batches_before(floor_of(kStagingTopic));
}

void apply_erasure(const EntryScope& scope, const wire::PackEntry& entry) {
  const bool is_dated = scope.state.level() >= wire::Level::dated_erasures && entry.later_removals_ms != 0;
  const std::uint64_t since_ms = std::min(is_dated ? entry.later_removals_ms : kNumberLimit, scope.state.time_ms());
  scope.tables.packs.erase(entry.last, scope.state.applied_index(), since_ms);
  for (const Lifecycle* const table : kLifecycles) { table->at_erasure(scope); }
}

bool remove_replays(const EntryScope& scope, std::string_view group) {
  const wire::TopicChange removal{.topic = replay_topic(group), .action = wire::TopicAction::remove, .settings = {}};
  if (!scope.tables.topics.find_live(removal.topic)) { return false; }
  static_cast<void>(scope.tables.topics.change(removal, when_of(scope)));
  return true;
}

}  // namespace weir::broker
