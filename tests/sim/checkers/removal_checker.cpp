#include "tests/sim/checkers/removal_checker.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace weir::sim {
namespace {

[[nodiscard]] bool is_by_key(const Removal& removal) {
  return std::holds_alternative<broker::RemovalQuery::ByKey>(removal.query.events);
}

}  // namespace

void RemovalChecker::fail(const Removal& removal, const std::string& what) {
  verdict_.fail("the removal of " + std::string(is_by_key(removal) ? "the key of " : "") + "position " +
                std::to_string(removal.target) + " from " + removal.query.topic + " " + what);
}

/// A forgotten name has its offsets again.
bool RemovalChecker::is_named(const Removal& removal, const ModelEvent& event) const {
  if (topic_in(event.topic) != removal.query.topic) { return false; }
  if (const auto* const at = std::get_if<broker::RemovalQuery::ByOffset>(&removal.query.events)) {
    return event.offset == at->offset.value && partition_in(event.topic) == at->partition;
  }
  return event.key == model_.events()[removal.target - 1].key;
}

void RemovalChecker::planned(Removal& removal, const broker::RemovalPlan& plan) {
  for (const wire::EventRemoval::Event& found : plan.change.removal.events) {
    const ModelEvent& event = model_.events().at(found.position.value - 1);
    const std::string what = "finds position " + std::to_string(event.position);
    if (!is_named(removal, event)) { return fail(removal, what + ", which it does not name"); }
    if (event.is_gone(removal.asked_at)) { return fail(removal, what + ", which was gone before"); }
    if (!removal.found.insert(event.position).second) { return fail(removal, what + " twice"); }
  }
  if (!plan.next) { check_complete(removal); }
}

/// Of a key in a compacted topic, the last tombstone stays.
void RemovalChecker::check_complete(const Removal& removal) {
  bool may_keep_tombstone = is_by_key(removal) && model_.was_compacted(removal.query.topic);
  for (const ModelEvent& event : model_.events_in(raft::Index{1}, removal.begun_at)) {
    if (event.removed_by || !is_named(removal, event) || removal.found.contains(event.position)) { continue; }
    if (!event.is_tombstone || !std::exchange(may_keep_tombstone, false)) {
      return fail(removal, "leaves position " + std::to_string(event.position));
    }
  }
  coverage_.withdrawn_keys += is_by_key(removal) && !removal.found.empty() ? 1 : 0;
}

void RemovalChecker::refused(const Removal& removal, const wire::Refused& refused) {
  const ModelEvent* const target = removal.target == 0 ? nullptr : &model_.events()[removal.target - 1];
  if (refused.kind == wire::RefusalKind::no_topic && target != nullptr && !target->trimmed_by) {
    fail(removal, "is refused, although the event exists: " + refused.detail);
  }
  if (refused.kind != wire::RefusalKind::conflict || target == nullptr || target->trimmed_by) { return; }
  ++coverage_.latest_of_key;
  if (!model_.was_compacted(removal.query.topic) || is_replaced(removal)) {
    fail(removal, "is refused, although that is no key's latest event");
  }
}

bool RemovalChecker::is_replaced(const Removal& removal) const {
  const ModelEvent& target = model_.events()[removal.target - 1];
  const auto& positions = model_.keys().at({removal.query.topic, target.key});
  const auto was_there = [&removal](const ModelEvent& event) {
    return event.log_index <= removal.begun_at && !event.removed_by;
  };
  if (is_by_key(removal)) {
    const ModelEvent& latest = model_.events()[positions.back() - 1];
    return latest.is_tombstone && was_there(latest);
  }
  return std::ranges::any_of(positions, [&](std::uint64_t position) {
    const ModelEvent& other = model_.events()[position - 1];
    return position > target.position && was_there(other) && (other.topic == target.topic || !other.is_record);
  });
}

void RemovalChecker::written(const wire::TopicChange& change, const wire::Outcome& outcome) {
  const auto* const changed = std::get_if<wire::TopicChanged>(&outcome);
  if (changed == nullptr) { return; }
  const auto is_gone = [this](const wire::EventRemoval::Event& event) {
    return model_.events()[event.position.value - 1].removed_by.has_value();
  };
  if (!std::ranges::all_of(change.removal.events, is_gone) || changed->removed_count > change.removal.events.size()) {
    verdict_.fail("a removal from " + change.topic + " is acknowledged, which the log does not say");
  }
}

raft::Index RemovalChecker::purged(raft::Index index) {
  raft::Index last = index;
  const auto require_gone = [&](const ModelEvent& event, const char* what) {
    if (!event.omitted_by) { verdict_.fail("a purge leaves position " + std::to_string(event.position) + what); }
    last = std::max(last, event.omitted_by.value_or(last));
  };
  const bool waits_for_floors = model_.has_exact_floors(index);
  for (const ModelEvent& event : model_.events_in(raft::Index{1}, index)) {
    if (waits_for_floors && event.deleted_by && *event.deleted_by <= index) {
      require_gone(event, ", which a client had deleted");
    }
    if (event.is_withdrawn && event.is_gone(index) && event.envelope != 0) {
      require_gone(model_.events()[event.envelope - 1], ", the envelope of a removed event");
    }
  }
  return last;
}

}  // namespace weir::sim
