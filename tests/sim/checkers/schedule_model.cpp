#include "tests/sim/checkers/schedule_model.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/checkers/model_event.hpp"

namespace weir::sim {

void ScheduleModel::add(ModelDelayed event) {
  ModelDelayed& added = all_.emplace_back(std::move(event));
  waiting_[added.envelope] = &added;
}

bool ScheduleModel::may_take(const wire::PublishView& entry, const wire::RequestView& request,
                             std::uint64_t time_ms) const {
  std::pair<std::uint64_t, std::uint64_t> previous;
  for (const wire::Take& take : request.takes) {
    const auto known = waiting_.find(take.position.value);
    if (known == waiting_.end()) { return false; }
    const ModelDelayed& waiting = *known->second;
    const auto moved = broker::open_envelope(entry.event(take.ordinal), 0);
    const wire::EventView copy = moved ? moved->event : entry.event(take.ordinal);
    if (topic_in(copy.topic) != waiting.topic || copy.id != waiting.id || copy.body != waiting.body ||
        ttl_of(copy) != waiting.ttl_ms) {
      verdict_.fail("'" + std::string(copy.body) + "' takes the place of the delayed event '" + waiting.body + "'");
    }
    if (moved) { continue; }
    if (waiting.due_ms > time_ms) { return false; }
    const std::pair turn(waiting.due_ms, waiting.number);
    if (std::exchange(previous, turn) >= turn) {
      verdict_.fail("the delayed event '" + waiting.body + "' is delivered out of order");
    }
  }
  return true;
}

void ScheduleModel::deliver(std::uint64_t envelope) {
  waiting_.erase(envelope);
  ++coverage_.delayed_events;
}

void ScheduleModel::move(std::uint64_t envelope, std::uint64_t to) {
  ModelDelayed* const event = waiting_.extract(envelope).mapped();
  event->envelope = to;
  waiting_[to] = event;
  ++coverage_.moved_envelopes;
}

void ScheduleModel::cancel(std::uint64_t envelope, raft::Index index) {
  waiting_.extract(envelope).mapped()->cancelled_by = index;
  ++coverage_.cancellations;
}

void ScheduleModel::cancel_topic(const std::string& topic, raft::Index index) {
  for (auto place = waiting_.begin(); place != waiting_.end();) {
    const ModelDelayed& event = *(place++)->second;
    if (event.topic == topic) { cancel(event.envelope, index); }
  }
}

const ModelDelayed* ScheduleModel::last_with_key(const std::string& topic, std::string_view key) const {
  const ModelDelayed* last = nullptr;
  for (const auto& [envelope, event] : waiting_) {
    if (event->topic == topic && event->key == key && (last == nullptr || event->number > last->number)) {
      last = event;
    }
  }
  return last;
}

std::size_t ScheduleModel::count_of(const std::string& topic) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(waiting_, [&topic](const auto& row) { return row.second->topic == topic; }));
}

const ModelDelayed* ScheduleModel::find(std::string_view topic, std::string_view id) const {
  if (!id.starts_with(kDelayedIdPrefix)) { return nullptr; }
  const auto found = std::ranges::find_if(waiting_, [&](const auto& row) {
    return row.second->has_known_id && row.second->id == id && row.second->topic == topic;
  });
  return found == waiting_.end() ? nullptr : found->second;
}

const ModelDelayed* ScheduleModel::overdue(std::uint64_t time_ms, std::uint64_t clocks_ms,
                                           const LeapModel& leaps) const {
  const auto found = std::ranges::find_if(waiting_, [&](const auto& row) {
    const ModelDelayed& event = *row.second;
    return event.due_ms <= (event.is_timed ? std::min(time_ms, clocks_ms) : time_ms) && !leaps.skips(event.due_ms);
  });
  return found == waiting_.end() ? nullptr : found->second;
}

bool ScheduleModel::has_skipped(const std::string& topic, const LeapModel& leaps) const {
  return std::ranges::any_of(
      waiting_, [&](const auto& row) { return row.second->topic == topic && leaps.skips(row.second->due_ms); });
}

void ScheduleModel::check(const std::string& name, const broker::LocalState& state) const {
  const std::uint64_t index = state.applied_index().value;
  if (state.is_applying() || index >= counts_.size() || state.schedule().size() == counts_[index]) { return; }
  verdict_.fail("after entry " + std::to_string(index) + ", " + name + " has " +
                std::to_string(state.schedule().size()) + " delayed events, not " + std::to_string(counts_[index]) +
                (state.schedule().size() < counts_[index] ? ": one is delivered early, or lost"
                                                          : ": one that was delivered or cancelled still waits"));
}

}  // namespace weir::sim
