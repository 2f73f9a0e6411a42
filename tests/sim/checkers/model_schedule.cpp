// What envelopes, takes and cancellations mean to the model.
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

/// An id can both wait and have an event if its topic ignored ids for a while. A permanent one is found first.
const ModelDelayed* Model::find_delayed(std::string_view topic, std::string_view id) const {
  const ModelDelayed* const waiting = schedule_.find(topic, id);
  if (waiting == nullptr || !ids_.remembers_ids(waiting->topic)) { return nullptr; }
  return ids_.is_permanent({waiting->topic, "", waiting->id}) ? nullptr : waiting;
}

void Model::schedule_event(const wire::EventView& envelope) {
  const broker::DelayedEvent delayed = broker::open_envelope(envelope, time_ms_).value();
  const std::string topic(delayed.event.topic);
  const std::uint64_t position = store(envelope);
  open_topic(topic);
  const bool replaces = has_header_named(envelope, values::kReplaceMark);
  if (const ModelDelayed* const earlier = replaces ? schedule_.last_with_key(topic, envelope.key) : nullptr) {
    end_delayed(*earlier);
    ++coverage_.replaced_events;
  }
  schedule_.add({.topic = topic,
                 .id = std::string(envelope.id),
                 .body = std::string(envelope.body),
                 .key = std::string(envelope.key),
                 .ttl_ms = ttl_of(envelope),
                 .has_known_id = !envelope.id.empty() && ids_.remembers_ids(topic),
                 .stored_ms = time_ms_,
                 .due_ms = delayed.due_ms,
                 .is_timed = delayed.is_timed && level_ >= wire::Level::dated_lead,
                 .number = position,
                 .envelope = position});
}

void Model::end_delayed(const ModelDelayed& event) {
  schedule_.cancel(event.envelope, applied_index_);
  if (event.has_known_id) { ids_.add_replaced({event.topic, "", event.id}, event.body, event.due_ms); }
}

void Model::apply_takes(const wire::PublishView& entry, const wire::RequestView& request) {
  // No client here delays a tombstone.
  if (entry.event(request.first_event).content_type == wire::kTombstoneType) { return expire_keys(entry, request); }
  if (!schedule_.may_take(entry, request, time_ms_)) { return; }
  for (const wire::Take& take : request.takes) {
    const wire::EventView event = entry.event(take.ordinal);
    const std::uint64_t position = store(event);
    if (event.topic == broker::kScheduleTopic) {
      schedule_.move(take.position.value, position);
    } else {
      coverage_.packed_envelopes += events_[take.position.value - 1].log_index <= packed_to_ ? 1 : 0;
      schedule_.deliver(take.position.value);
      events_.back().envelope = take.position.value;
    }
  }
}

}  // namespace weir::sim
