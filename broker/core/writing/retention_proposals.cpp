#include "broker/core/writing/retention_proposals.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/core/names/internal_topics.hpp"

namespace weir::broker {

void RetentionProposals::applied(const DecodedEntry& entry, const Applied& applied) {
  if (!replica_.leads()) { return; }
  for (const TopicId topic : applied.topics) { watch_.changed(topic); }
  for (const TopicId topic : applied.removed) { watch_.changed(topic); }
  if (const auto* kafka = entry.kafka()) {
    for (const wire::KafkaChange& change : kafka->changes) {
      if (change.action != wire::KafkaAction::truncate) { continue; }
      if (const auto topic = state_.topics().find(change.offsets.front().partition)) { watch_.changed(*topic); }
    }
  }
  if (const auto* changed = entry.topic()) {
    for (const auto& change : changed->changes) {
      if (change.is_of_pattern() && change.action != wire::TopicAction::remove_events) {
        watch_.changed_under(change.topic.substr(0, change.topic.find('*')));
      }
      watch_.changed_whole(change.topic);
    }
    // Replayed dead letters follow the settings of the dead-letter topic.
    const auto& names = state_.topics().by_name();
    for (auto each = names.lower_bound(kReplayPrefix); each != names.end() && replayed_group(each->first); ++each) {
      if (!state_.topics()[each->second].removed) { watch_.changed(each->second); }
    }
  }
}

void RetentionProposals::tick() {
  if (!replica_.leads() || state_.applied_index() < proposed_ || open_searches_ > 0) { return; }
  if (!replica_.is_in_own_term(state_.applied_index())) { return; }  // it may not know of a leap yet
  const auto limits = settings_.retention();
  if (!limits) { return; }
  watch_.set_limits(*limits);
  if (has_catching_up_to_do()) { catch_up(); }
  for (EnvelopeSweep& sweep : sweeps_) { watch_.keep_envelopes_from(sweep.topic(), sweep.keep_from()); }
  watch_.allow_for(log_time_.leaps());
  for (const auto& [topic, position] : packing_.take_cleared()) { watch_.cleared(topic, position); }
  // Only an entry binds log time. A clock that is corrected before the first one leaves no trace.
  const std::uint64_t now_ms = log_time_.now(state_.time_ms(), clock_);
  if (auto due = watch_.due(now_ms, self_.config().looks_per_turn)) { propose(std::move(*due)); }
  if (auto packed = watch_.take_packed(); !packed.empty()) { ask_packs(std::move(packed), now_ms); }
  if (auto inner = watch_.take_inner(); !inner.empty()) {
    ++open_searches_;
    ask_entries(std::move(inner), {.time_ms = now_ms, .floors = {}, .claims_before = {}});
  }
  packing_.clear_deletes(watch_.take_held());
  packing_.cut_to(watch_.take_cut());
}

std::optional<raft::Index> RetentionProposals::erase_to(raft::Index index) {
  if (settings_.is_retention_paused()) { return index; }
  if (catching_up_.done >= index) { return std::max(index, catching_up_.last_loss); }
  if (state_.applied_index() >= index) { catching_up_.wanted = std::max(catching_up_.wanted, index); }
  return std::nullopt;
}

bool RetentionProposals::has_catching_up_to_do() const {
  return catching_up_.begun > catching_up_.done ? watch_.has_caught_up() : catching_up_.wanted > catching_up_.done;
}

/// Requires that all floors that were found are applied.
void RetentionProposals::catch_up() {
  if (catching_up_.begun > catching_up_.done) {
    catching_up_.done = catching_up_.begun;
    catching_up_.last_loss = state_.topics().last_loss();
  } else {
    catching_up_.begun = state_.applied_index();
    watch_.begin_anew();
  }
}

/// Refused while leadership is being handed over or too much is uncommitted. The next tick() tries again.
void RetentionProposals::propose(wire::RetainEntry entry) {
  log_time_.at_least(entry.time_ms, clock_.steady_us());
  entry.time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
  if (const auto index = replica_.propose(raft::Command::retain, wire::encode(entry))) { proposed_ = *index; }
}

void RetentionProposals::ask_packs(std::vector<PackedLimits> limits, std::uint64_t now_ms) {
  ++open_searches_;
  // If the packs cannot be read, these say that nothing is known, and the topics are looked at again.
  std::vector<PackedFloor> unknown;
  unknown.reserve(limits.size());
  for (const PackedLimits& each : limits) {
    unknown.push_back({.floor = {.topic = each.topic, .first_offset = each.from, .from = each.from}});
  }
  packs_.floors(std::move(limits), scope().guard([this, now_ms, unknown = std::move(unknown)](
                                                     const std::expected<std::vector<PackedFloor>, ReadError>& floors) {
    --open_searches_;
    if (!replica_.leads()) { return; }
    wire::RetainEntry due{.time_ms = now_ms, .floors = {}, .claims_before = {}};
    for (const PackedFloor& each : floors ? *floors : unknown) {
      if (watch_.found(each)) { due.floors.push_back(each.floor); }
    }
    if (!due.floors.empty()) { propose(std::move(due)); }
  }));
}

void RetentionProposals::ask_entries(InnerFloors floors, wire::RetainEntry due) {
  if (floors.empty()) {
    --open_searches_;
    if (replica_.leads() && !due.floors.empty()) { propose(std::move(due)); }
    return;
  }
  const raft::Index index = floors.begin()->first;
  log_.entry(index, scope().guard([this, floors = std::move(floors), due = std::move(due)](
                                      const std::expected<DecodedEntryPtr, ReadError>& entry) mutable {
    if (entry && *entry != nullptr) {
      std::ranges::move(floors_within(state_, **entry, floors.begin()->second), std::back_inserter(due.floors));
    }
    floors.erase(floors.begin());
    ask_entries(std::move(floors), std::move(due));
  }));
}

}  // namespace weir::broker
