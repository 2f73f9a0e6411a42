// What a stored event changes in other tables than that of its topic.
#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/state/apply/publishing/entry_store.hpp"
#include "broker/core/state/apply/replaced_ids.hpp"
#include "broker/core/state/query/lost_deletes.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/query/topic_usage.hpp"
#include "broker/core/state/tables/ids/concealed_id.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "raft/check.hpp"
#include "values/event_marks.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

TopicId EntryStore::whole_topic_of(std::uint32_t ordinal) const {
  const Part& part = parts_[events_.topic_number(ordinal)];
  return part.partition == 0 ? part.topic : topics_.find(destination(events_, ordinal)).value();
}

// --- quotas

/// A change of the table costs more than storing an event. So from Level::whole_usage on, events share one.
void EntryStore::count_metadata(Part& part, std::uint32_t ordinal) {
  const auto bytes = static_cast<std::uint32_t>(counted_metadata(events_, ordinal, state_.level()));
  if (part.metadata == 0 || part.metadata + bytes > kSmallRangeBytes) { record_metadata(part, part.count - 1); }
  part.metadata += bytes;
  if (state_.level() < wire::Level::whole_usage) { record_metadata(part, part.count); }
}

void EntryStore::record_metadata(Part& part, std::uint32_t count) {
  const Offset first = part.first_offset + std::exchange(part.recorded, count);
  if (part.metadata == 0) { return; }
  tables_.header_sizes.add(part.topic, first,
                           {.last = part.first_offset + (count - 1), .bytes = std::exchange(part.metadata, 0)});
}

// --- delayed events

std::uint32_t EntryStore::delayed_bytes(std::uint32_t ordinal) const {
  return static_cast<std::uint32_t>(events_.body_size(ordinal) + counted_metadata(events_, ordinal, state_.level()));
}

void EntryStore::schedule_event(const PublishPlan& plan, std::uint32_t ordinal) {
  const wire::EventResult stored = results_[ordinal];
  const DelayedEvent delayed = *open_envelope(events_.event(ordinal), stored.time_ms);
  const bool has_id = !delayed.event.id.empty() && topics_.remembers_ids(delayed.event.topic);
  ScheduledEvent event{
      .due_ms = delayed.due_ms,
      .number = stored.position,
      .offset = stored.offset,
      .stored_ms = stored.time_ms,
      .content = has_id ? remembered_content({&events_, ordinal}, state_.level()) : wire::Hash128{},
      .topic = static_cast<std::uint32_t>(topics_.find_or_create(delayed.event.topic, entry_.index).value),
      .payload_bytes = delayed_bytes(ordinal),
      .name = has_id ? Schedule::name_of(id_of(ordinal)) : std::string()};
  if (state_.level() >= wire::Level::marks) { event.key = Schedule::key_of(delayed.event); }
  event.is_timed = delayed.is_timed && state_.level() >= wire::Level::dated_lead;
  const bool replaces = has_marks_ && events_.mark(ordinal, values::kReplaceMark);
  if (const Schedule::Row* const earlier = replaces ? tables_.schedule.find(event.key) : nullptr) {
    end_delayed(tables_, earlier->first);
    tables_.packs.note_removal(entry_.index, stored.time_ms);
  }
  const bool has_key = !plan.request.request_id.empty() && state_.level() >= wire::Level::dedup_rule;
  if (const TopicId topic{event.topic}; has_key && topics_[topic].dedup.delays_from_ms == 0) {
    topics_.follow_delays_from(topic, stored.time_ms);
  }
  results_[ordinal] = event.result(wire::Storing::scheduled);
  tables_.schedule.add(stored.position, std::move(event));
}

void EntryStore::take_delayed(const wire::Take& take) {
  if (tables_.schedule.find(take.position) == nullptr) { return; }  // it has ended a timer
  if (!is_envelope(take.ordinal)) {
    note_delivery(take, tables_.schedule.take(take.position));
    return;
  }
  ScheduledEvent event = tables_.schedule.take_to_move(take.position);
  const wire::EventResult& moved = results_[take.ordinal];
  event.offset = moved.offset;
  event.stored_ms = moved.time_ms;
  tables_.schedule.add(moved.position, std::move(event));
}

/// A time that had passed counts as that of the first envelope, which a move has overwritten.
void EntryStore::note_delivery(const wire::Take& take, const ScheduledEvent& event) {
  const TopicId topic{event.topic};
  if (topics_[topic].dedup.delays_from_ms == 0) { return; }
  const wire::EventResult& stored = results_[take.ordinal];
  const std::uint64_t scheduled_ms = event.number == take.position ? event.stored_ms : 0;
  tables_.retained_delays.add({topic, stored.partition}, stored.offset, std::max(event.due_ms, scheduled_ms));
}

// --- keys, and the closing of a topic (docs/design/state.md#marks)

/// A delayed event gets its timer even if the table has filled up since.
void EntryStore::follow_marks(const PublishPlan& plan, std::uint32_t ordinal) {
  const TopicId topic = whole_topic_of(ordinal);
  const wire::EventResult& stored = results_[ordinal];
  // One that was scheduled below Level::marks was not checked.
  if (plan.request.takes.empty() && events_.mark(ordinal, values::kLastMark)) {
    deferred_.closed.push_back(topic);
    follow_closing(scope_, topic, stored.position);
  }
  const std::string_view key = events_.key(ordinal);
  if (key.empty() || key.size() > kTimedKeyBytesMax) { return; }
  const auto ttl_ms = events_.mark(ordinal, values::kTtlMark).and_then(values::ttl_ms_of);
  if (!ttl_ms) { return tables_.key_timers.erase({topic, std::string(key)}); }
  if (state_.level() >= wire::Level::selected_removals) { topics_.note_ttl(topic); }
  KeyTimers::Timer timer{.position = stored.position, .stored_ms = stored.time_ms, .ttl_ms = *ttl_ms};
  if (state_.level() >= wire::Level::lifecycle) { timer.partition = stored.partition; }
  tables_.key_timers.put({topic, std::string(key)}, timer);
}

void EntryStore::note_delete(std::uint32_t ordinal) {
  if (state_.level() < wire::Level::key_deletes) { return; }
  const wire::EventResult& stored = results_[ordinal];
  auto deletes = deletes_after(tables_, events_.event(ordinal), stored.position);
  if (!deletes) { return; }
  const std::string name(values::whole_topic(topic_of(ordinal)));
  const DeletedKey::Key key = deleted_key(whole_topic_of(ordinal), events_.key(ordinal));
  const bool has_room =
      tables_.deleted_keys.rows().size() < kDeletedKeysMax || tables_.deleted_keys.find(key) != nullptr;
  if (state_.level() < wire::Level::deleted_keys || topics_[key.first].settings.compact == true || !has_room) {
    return tables_.key_deletes.put(name, *std::move(deletes));
  }
  tables_.deleted_keys.put(key, {.position = stored.position, .partition = stored.partition});
  // Readers look no further unless the topic has a row there.
  if (tables_.key_deletes.find(name) == nullptr) { tables_.key_deletes.put(name, {}); }
}

// --- what recognises a retry

void EntryStore::remember_forever(const PublishPlan& plan, std::uint32_t ordinal) {
  const TopicId topic = whole_topic_of(ordinal);
  const ForeverIds& forever = tables_.ids.forever();
  const EventId id = id_of(ordinal);
  if (!forever.has_room(ForeverIds::bytes_of(id)) || forever.find(topic, hashes_[ordinal], id)) {
    // A delayed, staged or copied event is stored even if its id has no room, or is known.
    WEIR_CHECK(!plan.request.takes.empty() || plan.origin == kFromStandby, entry_.index, ordinal);
    return;
  }
  const wire::EventResult& stored = results_[ordinal];
  std::optional<ConcealedId> concealed;
  tables_.ids.add_forever(topic, hashes_[ordinal],
                          ConcealedId::kept_at(state_.level(), hashes_[ordinal].low, id, concealed),
                          {.log_index = entry_.index,
                           .offset = stored.offset,
                           .position = stored.position,
                           .time_ms = stored.time_ms,
                           .content = remembered_content({&events_, ordinal}, state_.level()),
                           .partition = stored.partition},
                          delta_);
}

void EntryStore::remember_batch(const PublishPlan& plan, wire::Published& published) {
  const wire::RequestView& request = plan.request;
  const std::optional<Staging>& staging = plan.staging;
  const std::string_view name = staging ? staging->partition() : topic_of(request.first_event);
  const std::uint16_t number = values::split_partition(name).number;
  const TopicId partition = topics_.find_or_create(name, entry_.index);
  if (staging) {
    const std::uint64_t records_before = scope_.transactions.stage(*staging, partition, published.results.front());
    published.results = {{next_offset(name) + records_before, {}, 0, wire::Storing::stored, number}};
  }
  tables_.kafka.producers.stored(*request.producer, producers_partition(topics_, partition),
                                 {.sequence = request.producer->sequence,
                                  .count = staging ? staging->content.records.event_count() : request.event_count,
                                  .offset = base_offset(published.results, number)},
                                 state_.time_ms());
}

}  // namespace weir::broker
