#include "tests/sim/checkers/removal_checker.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/core/names/internal_topics.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] bool is_by_filter(const Removal& removal) {
  return std::holds_alternative<broker::EventFilter>(removal.query.events);
}

[[nodiscard]] bool is_among_terms(const broker::EventFilter::Values& terms, const std::string& value) {
  return terms.empty() || terms.contains(value);
}

}  // namespace

void RemovalChecker::fail(const Removal& removal, const std::string& what) {
  verdict_.fail("the removal of " + std::string(is_by_filter(removal) ? "events like " : "") + "position " +
                std::to_string(removal.target) + " from " + removal.query.topic + " " + what);
}

/// A forgotten name has its offsets again.
bool RemovalChecker::is_named(const Removal& removal, const ModelEvent& event, std::string_view topic) {
  if (const auto* const at = std::get_if<broker::RemovalQuery::ByOffset>(&removal.query.events)) {
    return event.offset == at->offset.value && event.topic == partition_name(removal.query.topic, at->partition);
  }
  const auto& filter = std::get<broker::EventFilter>(removal.query.events);
  return is_among_terms(filter.keys, event.key) && is_among_terms(filter.sources, event.source) &&
         (filter.headers.empty() || filter.headers.begin()->second.contains(event.subject)) &&
         broker::Pattern::parse(removal.query.topic).value().matches(topic);
}

bool RemovalChecker::may_take(const Removal& removal, const wire::EventRemoval::Event& found) const {
  const ModelEvent& event = model_.events().at(found.position.value - 1);
  if (found.kind == wire::EventRemoval::Kind::original) { return is_named(removal, event, event.topic); }
  if (found.kind == wire::EventRemoval::Kind::letter) {
    if (event.original == 0) { return false; }
    const ModelEvent& original = model_.events()[event.original - 1];
    return is_named(removal, original, original.topic);
  }
  return std::ranges::any_of(model_.schedule().all(), [&](const ModelDelayed& delayed) {
    return delayed.body == event.body && is_named(removal, event, delayed.topic);
  });
}

void RemovalChecker::planned(Removal& removal, const broker::RemovalPlan& plan) {
  for (const wire::EventRemoval::Event& found : plan.change.removal.events) {
    const ModelEvent& event = model_.events().at(found.position.value - 1);
    const std::string what = "finds position " + std::to_string(event.position);
    if (!may_take(removal, found)) { return fail(removal, what + ", which it does not name"); }
    if (event.is_gone(removal.asked_at)) { return fail(removal, what + ", which was gone before"); }
    if (!removal.found.insert(event.position).second) { return fail(removal, what + " twice"); }
  }
  coverage_.latest_of_key += plan.current.size();
  if (plan.next) { return; }
  check_complete(removal);
  if (removal.reaches_copies) { check_copies(removal); }
}

bool RemovalChecker::may_stay(const Removal& removal, const ModelEvent& event) const {
  bool has_had_ttl = false;
  for (const ModelEvent& other : model_.events_in(raft::Index{1}, removal.begun_at)) {
    if (other.key != event.key || other.topic != event.topic) { continue; }
    if (other.position > event.position && !other.removed_by) { return false; }
    has_had_ttl = has_had_ttl || (other.has_ttl && other.position < event.position);
  }
  return has_had_ttl || model_.was_compacted(event.topic);
}

void RemovalChecker::check_complete(const Removal& removal) {
  for (const ModelEvent& event : model_.events_in(raft::Index{1}, removal.begun_at)) {
    if (event.removed_by || removal.found.contains(event.position) || !is_named(removal, event, event.topic)) {
      continue;
    }
    if (!may_stay(removal, event)) { return fail(removal, "leaves position " + std::to_string(event.position)); }
  }
  coverage_.withdrawn_keys += is_by_filter(removal) && !removal.found.empty() ? 1 : 0;
}

/// Also those that were made, moved or delivered while it ran. An event that stays may get new ones.
void RemovalChecker::check_copies(const Removal& removal) {
  const auto was_there = [&](std::uint64_t position) {
    return model_.events()[position - 1].log_index <= removal.begun_at;
  };
  const auto is_left = [&](const ModelEvent& event) {
    if (event.original != 0) {
      const ModelEvent& original = model_.events()[event.original - 1];
      const bool is_meant = is_by_filter(removal) || (original.position == removal.target && !original.trimmed_by);
      const bool must_go = was_there(event.position) || (!removal.query.is_dry_run && original.removed_by);
      return is_meant && must_go && was_there(original.position) && is_named(removal, original, original.topic);
    }
    const bool was_delayed = event.envelope != 0 && was_there(event.envelope) &&
                             model_.events()[event.envelope - 1].topic == broker::kScheduleTopic;
    return was_delayed && is_by_filter(removal) && !removal.query.is_dry_run && is_named(removal, event, event.topic) &&
           !may_stay(removal, event);
  };
  for (const ModelEvent& event : model_.events_in(raft::Index{1}, removal.asked_at)) {
    if (!event.removed_by && !removal.found.contains(event.position) && is_left(event)) {
      return fail(removal, "leaves the copy at position " + std::to_string(event.position));
    }
  }
  if (!is_by_filter(removal) || removal.query.is_dry_run) { return; }
  for (const auto& [envelope, delayed] : model_.schedule().waiting()) {
    if (was_there(delayed->number) && is_named(removal, model_.events()[envelope - 1], delayed->topic)) {
      return fail(removal, "leaves the delayed event '" + delayed->body + "'");
    }
  }
}

void RemovalChecker::refused(const Removal& removal, const wire::Refused& refused) {
  const ModelEvent* const target = removal.target == 0 ? nullptr : &model_.events()[removal.target - 1];
  if (refused.kind == wire::RefusalKind::no_topic && target != nullptr && !target->trimmed_by) {
    fail(removal, "is refused, although the event exists: " + refused.detail);
  }
}

void RemovalChecker::written(const wire::TopicChange& change, const wire::Outcome& outcome) {
  const auto* const changed = std::get_if<wire::TopicChanged>(&outcome);
  if (changed == nullptr) { return; }
  const auto is_gone = [this](const wire::EventRemoval::Event& event) {
    return event.kind == wire::EventRemoval::Kind::delayed
               ? !model_.schedule().waiting().contains(event.position.value)
               : model_.events()[event.position.value - 1].removed_by.has_value();
  };
  if (!std::ranges::all_of(change.removal.events, is_gone) ||
      changed->removed_count + changed->copy_count > change.removal.events.size()) {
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
