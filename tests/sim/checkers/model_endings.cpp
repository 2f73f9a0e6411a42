// What closing, expiry, forgetting and times to live mean to the model.
#include <algorithm>
#include <utility>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

Model::Topic& Model::open_topic(const std::string& name) {
  const auto [known, is_new] = topics_.try_emplace(name);
  Topic& topic = known->second;
  if (is_new) {
    topic.created_at = applied_index_;
    topic.created_after = events_.size();
    if (const auto earlier = forgotten_.find(name); earlier != forgotten_.end() && earlier->second != 0) {
      const ModelEvent& last = events_[earlier->second - 1];
      const auto holds_it = [&last](const Pack& pack) {
        return pack.first <= last.log_index && last.log_index <= pack.last && !last.is_gone(raft::Index{pack.number});
      };
      coverage_.reused_packed_names += std::ranges::any_of(packs_, holds_it) ? 1 : 0;
    }
  }
  if (std::exchange(topic.is_removed, false) || is_new) { topic.since_ms = time_ms_; }
  return topic;
}

// --- marks

void Model::follow_marks(const wire::EventView& event, Topic& topic) {
  const std::string key(event.key);
  topic.timers.erase(key);
  if (const std::uint64_t ttl_ms = ttl_of(event)) {
    topic.timers[key] = {.position = events_.size(), .due_ms = time_ms_ + ttl_ms};
  }
  if (!has_header_named(event, values::kLastMark)) { return; }
  ++coverage_.closed_topics;
  topic.is_closed = true;
  transactions_.close_topic(std::string(event.topic));
  topic.timers.clear();
  schedule_.cancel_topic(std::string(event.topic), applied_index_);
}

bool Model::is_closed(std::string_view topic) const {
  const auto known = topics_.find(topic);
  return known != topics_.end() && known->second.is_closed;
}

/// All or nothing: each key must have had no event since the one that the leader names, and that one's time is over.
void Model::expire_keys(const wire::PublishView& entry, const wire::RequestView& request) {
  const auto is_due = [&](const wire::Take& take) {
    const wire::EventView tombstone = entry.event(take.ordinal);
    const auto topic = topics_.find(tombstone.topic);
    if (topic == topics_.end()) { return false; }
    const auto timer = topic->second.timers.find(std::string(tombstone.key));
    return timer != topic->second.timers.end() && timer->second.position == take.position.value &&
           timer->second.due_ms <= time_ms_;
  };
  if (!std::ranges::all_of(request.takes, is_due)) {
    ++coverage_.overtaken_tombstones;
    return;
  }
  for (const wire::Take& take : request.takes) { store(entry.event(take.ordinal)); }
  coverage_.expired_keys += request.takes.size();
}

// --- expiry

std::uint64_t Model::expire_ms(const std::string& name, const Topic& topic) const {
  return topic.is_removed || !name.starts_with(kEndingPrefix) ? 0 : topic.expire_ms.value_or(default_expire_ms_);
}

void Model::end_topics(const wire::RetainEntry& entry) {
  for (const std::uint32_t number : entry.forgotten) { forget(number); }
  for (const std::uint32_t number : entry.expired) {
    const auto known = topics_.find(names_[number]);
    if (known == topics_.end()) { continue; }
    auto& [name, topic] = *known;
    const std::uint64_t idle_ms = expire_ms(name, topic);
    const bool is_leased =
        std::ranges::any_of(ids_.leases(), [&](const auto& each) { return each.first.topic == known->first; });
    const bool has_timers = !topic.timers.empty();
    if (idle_ms == 0 || is_leased || has_timers || transactions_.has_batches_in(name) ||
        topic.since_ms + idle_ms > time_ms_ || schedule_.count_of(name) > 0) {
      ++coverage_.overtaken_expiries;
    } else {
      ++coverage_.expired_topics;
      remove_topic(name, topic, broker::LossCause::expired);
    }
  }
}

void Model::forget(std::uint32_t number) {
  const auto known = topics_.find(names_[number]);
  if (known == topics_.end() || !known->second.may_be_forgotten()) { return; }
  const auto& [name, topic] = *known;
  if (topic.since_ms + default_limits_.remember_ms > time_ms_) {
    return verdict_.fail("topic " + name + " is forgotten early");
  }
  ++coverage_.forgotten_topics;
  std::uint64_t& last = forgotten_[name];
  if (!topic.positions.empty()) { last = topic.positions.back(); }
  forgotten_to_ = std::max(forgotten_to_, last);
  consumers_.forget_topic(name);
  producers_.forget_topic(name);
  transactions_.forget_topic(name);
  names_.erase(number);
  topics_.erase(known);
}

std::string Model::ending_left() const {
  for (const auto& [name, topic] : topics_) {
    if (!topic.timers.empty()) { return "a key of " + name + " gets no tombstone for its ttl"; }
    // An event whose time a leap has skipped waits for the clocks, and keeps its topic alive.
    if (schedule_.has_skipped(name, ids_.leaps())) { continue; }
    if (expire_ms(name, topic) != 0) { return "topic " + name + " does not expire"; }
    if (topic.may_be_forgotten()) { return "topic " + name + " is not forgotten"; }
  }
  return {};
}

// --- members

void Model::learn_numbers(const broker::Topics& topics) {
  while (const auto id = topics.first_from(next_number_)) {
    names_[id->value] = topics[*id].name;
    next_number_ = id->next();
  }
}

std::string Model::difference_of(const std::string& name, const Topic& topic, const broker::LocalState& state) const {
  const auto id = state.topics().find(name);
  if (!id) { return "no row"; }
  const broker::Topic row = state.topics()[*id];
  if (row.removed != topic.is_removed) { return row.removed ? "an early removal" : "no removal"; }
  if (row.closed != topic.is_closed) { return row.closed ? "a last event" : "no last event"; }
  if (row.first_offset.value != topic.first_offset || state.events().next_offset(*id).value != topic.positions.size()) {
    return "other offsets";
  }
  if (state.schedule().count_of(*id) != schedule_.count_of(name)) { return "other delayed events"; }
  std::map<std::string, Timer> timers;
  for (const auto& [turn, timed] : state.tables().key_timers.queue()) {
    if (timed->first.first == *id) { timers[timed->first.second] = {turn.second.value, turn.first}; }
  }
  return timers == topic.timers ? "" : "other keys with a ttl";
}

void Model::check_erased_keys(const std::string& node, const broker::LocalState& state) {
  const std::string saved = state.save();
  for (const ModelEvent& event : events_) {
    if (!event.key.starts_with(kPersonPrefix) || !event.is_gone(erasure_to_)) { continue; }
    ++coverage_.erased_keys;
    if (saved.contains(event.key)) { return verdict_.fail(node + " saves the erased key '" + event.key + "'"); }
  }
}

void Model::check_endings(const std::string& node, const broker::LocalState& state) {
  const auto fail = [&](const std::string& what, const std::string& topic) {
    verdict_.fail("after entry " + std::to_string(applied_index_.value) + ", " + node + " has " + what + " for topic " +
                  topic + ", unlike the model");
  };
  for (const auto& [name, topic] : topics_) {
    if (!name.starts_with(kEndingPrefix) && name != kLastingTopic) { continue; }
    if (const std::string what = difference_of(name, topic, state); !what.empty()) { return fail(what, name); }
  }
  for (const auto& [name, last] : forgotten_) {
    if (!topics_.contains(name) && state.topics().find(name)) { return fail("a row", name); }
  }
}

}  // namespace weir::sim
