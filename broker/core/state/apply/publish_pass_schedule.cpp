// What an entry does to delayed events and times to live: an envelope schedules an event, and a take delivers it, moves
// its envelope, or ends a key.
#include <algorithm>
#include <set>
#include <utility>

#include "broker/core/state/apply/publish_pass.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/event_marks.hpp"

namespace weir::broker {

/// All or nothing: the leader tries again without those that were cancelled meanwhile.
std::optional<wire::Refused> PublishPass::check_takes() const {
  const std::vector<wire::Take>& takes = current_.request.takes;
  std::set<Position> seen;
  const auto may_take = [&](const wire::Take& take) {
    const Schedule::Row* const row = tables_.schedule.find(take.position);
    if (row == nullptr) { return ends_timer(take) && seen.insert(take.position).second; }
    return seen.insert(take.position).second && (is_envelope(take.ordinal) || row->second.due_ms <= state_.time_ms());
  };
  if (takes.size() == current_.request.event_count && std::ranges::all_of(takes, may_take)) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::moved_on, "an event is not due, or no longer scheduled");
}

std::optional<wire::Refused> PublishPass::count_envelope(std::uint32_t ordinal) {
  if (!open_envelope(events_.event(ordinal), state_.time_ms())) {
    return wire::refusal(wire::RefusalKind::malformed, "a delayed event lacks its topic or its time");
  }
  current_.scheduled.memory += Schedule::memory_of(id_of(ordinal));
  if (state_.level() >= wire::Level::marks && !events_.key(ordinal).empty()) {
    current_.scheduled.memory += Schedule::kKeyBytes;
  }
  current_.scheduled.payload += events_.body_size(ordinal);
  return std::nullopt;
}

void PublishPass::schedule_event(std::uint32_t ordinal) {
  const wire::EventResult stored = results_[ordinal];
  if (!current_.request.takes.empty()) { return; }
  const DelayedEvent delayed = *open_envelope(events_.event(ordinal), stored.time_ms);
  const bool has_id = !delayed.event.id.empty() && topics_.remembers_ids(delayed.event.topic);
  ScheduledEvent event{
      .due_ms = delayed.due_ms,
      .number = stored.position,
      .offset = stored.offset,
      .stored_ms = stored.time_ms,
      .content = has_id ? remembered_content(delayed.event, state_.level()) : wire::Hash128{},
      .topic = static_cast<std::uint32_t>(topics_.find_or_create(delayed.event.topic, entry_->index).value),
      .payload_bytes = static_cast<std::uint32_t>(delayed.event.body.size()),
      .name = has_id ? Schedule::name_of(id_of(ordinal)) : std::string()};
  if (state_.level() >= wire::Level::marks) { event.key = Schedule::key_of(delayed.event); }
  const bool replaces = has_marks_ && events_.mark(ordinal, values::kReplaceMark);
  if (const Schedule::Row* const earlier = replaces ? tables_.schedule.find(event.key) : nullptr) {
    tables_.schedule.take(earlier->first);
    tables_.packs.note_removal(entry_->index, stored.time_ms);
  }
  results_[ordinal] = event.result(wire::Storing::scheduled);
  tables_.schedule.add(stored.position, std::move(event));
}

void PublishPass::carry_out_takes() {
  for (const wire::Take& take : std::exchange(accepted_.takes, {})) {
    if (tables_.schedule.find(take.position) == nullptr) { continue; }  // it has ended a timer
    if (!is_envelope(take.ordinal)) {
      tables_.schedule.take(take.position);
      continue;
    }
    ScheduledEvent event = tables_.schedule.take_to_move(take.position);
    const wire::EventResult& moved = results_[take.ordinal];
    event.offset = moved.offset;
    event.stored_ms = moved.time_ms;
    tables_.schedule.add(moved.position, std::move(event));
  }
}

// --- marks: they give a key a time to live, or close a topic and so end all that waits (docs/design/expiry.md)

std::optional<wire::Refused> PublishPass::check_marks(std::uint32_t ordinal) {
  auto refused = current_.marks.check(tables_, events_, ordinal);
  if (refused) { refused->event = ordinal - current_.request.first_event; }
  return refused;
}

TopicId PublishPass::whole_topic_of(std::uint32_t ordinal) const {
  const Part& part = parts_[events_.topic_number(ordinal)];
  return part.partition == 0 ? part.topic : topics_.find(destination(events_, ordinal)).value();
}

/// A delayed event gets its timer even if the table has filled up since.
void PublishPass::follow_marks(std::uint32_t ordinal) {
  const TopicId topic = whole_topic_of(ordinal);
  // One that was scheduled below Level::marks was not checked.
  if (current_.request.takes.empty() && events_.mark(ordinal, values::kLastMark)) {
    accepted_.closed.push_back(topic);
    tables_.key_timers.cancel(topic);
  }
  const std::string_view key = events_.key(ordinal);
  if (key.empty() || key.size() > kTimedKeyBytesMax) { return; }
  const wire::EventResult& stored = results_[ordinal];
  if (const auto ttl_ms = events_.mark(ordinal, values::kTtlMark).and_then(values::ttl_ms_of)) {
    tables_.key_timers.put({topic, std::string(key)},
                           {.position = stored.position, .stored_ms = stored.time_ms, .ttl_ms = *ttl_ms});
  } else {
    tables_.key_timers.erase({topic, std::string(key)});
  }
}

bool PublishPass::ends_timer(const wire::Take& take) const {
  const auto topic = is_envelope(take.ordinal) ? std::nullopt : topics_.find(destination(events_, take.ordinal));
  if (!topic || topics_[*topic].closed) { return false; }
  const KeyTimers::Timer* const timer = tables_.key_timers.find(*topic, events_.key(take.ordinal));
  return timer != nullptr && timer->position == take.position && timer->due_ms() <= state_.time_ms();
}

/// Not before the last step, so that no reader finds a topic closed without its last event.
void PublishPass::close_topics() {
  for (const TopicId topic : std::exchange(accepted_.closed, {})) {
    topics_.close(topic);
    if (tables_.schedule.count_of(topic) == 0) { continue; }
    tables_.schedule.cancel(topic, state_.last_position() + stored_);
    tables_.packs.note_removal(entry_->index, state_.time_ms());
  }
}

}  // namespace weir::broker
