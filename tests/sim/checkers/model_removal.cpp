// What the removal of single events means to the model. Members believe the list that one of them has found, so the
// model checks each event of it.
#include <algorithm>
#include <ranges>
#include <string>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

bool Model::was_compacted(std::string_view topic) const {
  const auto is_compact = [](const wire::TopicSettings& settings) { return settings.compact == true; };
  return topics_.contains(topic_in(topic)) && std::ranges::any_of(settings_of(topic), is_compact);
}

bool Model::keeps_latest(std::string_view topic) const {
  if (level_ < wire::Level::selected_removals) { return was_compacted(topic); }
  return partition_count(topic_in(topic)) != 0 && settings_of(topic).back().compact == true;
}

bool Model::is_overtaken(const wire::TopicChange& change) const {
  const wire::EventRemoval& removal = change.removal;
  if (!removal.has_details) { return keeps_latest(change.topic) && !removal.checks_keys; }
  const auto is_unchecked = [this](const wire::EventRemoval::Event& named) {
    const ModelEvent& event = events_.at(named.position.value - 1);
    const auto holds_it = [&event](const Pack& pack) {
      return pack.first <= event.log_index && event.log_index <= pack.last;
    };
    const bool has_row = (event.is_withdrawn && !event.omitted_by) || event.is_named_late;
    const bool is_there =
        !event.trimmed_by && !has_row && (event.log_index > packed_to_ || std::ranges::any_of(packs_, holds_it));
    return named.kind != wire::EventRemoval::Kind::delayed && !named.is_replaced && is_there &&
           keeps_latest(event.topic);
  };
  return removal.last_removal.value_or(last_removal_) != last_removal_ ||
         std::ranges::any_of(removal.events, is_unchecked);
}

void Model::withdraw(const wire::TopicChange& change) {
  if (is_overtaken(change)) {
    ++coverage_.overtaken_withdrawals;
    return;
  }
  const bool has_details = change.removal.has_details;
  if (!has_details && partition_count(change.topic) == 0) { return; }
  if (level_ >= wire::Level::selected_removals) { last_removal_ = applied_index_; }
  std::vector<const ModelEvent*> withdrawn;
  for (const wire::EventRemoval::Event& named : change.removal.events) {
    ModelEvent& event = events_.at(named.position.value - 1);
    if (partition_in(event.topic) != named.partition || event.offset != named.offset.value) {
      return verdict_.fail("a removal takes position " + std::to_string(event.position) + ", which has another offset");
    }
    if (named.kind == wire::EventRemoval::Kind::delayed) {
      const auto waiting = schedule_.waiting().find(event.position);
      if (waiting == schedule_.waiting().end()) { continue; }
      end_delayed(*waiting->second);
      ++coverage_.withdrawn_delayed;
      continue;
    }
    event.is_named_late = event.omitted_by && (event.is_named_late || !event.trimmed_by);
    if (event.removed_by) { continue; }
    withdraw(event, named);
    if (has_details) { withdrawn.push_back(&event); }
  }
  for (const ModelEvent* const event : withdrawn) { check_key_ends(*event); }
}

void Model::withdraw(ModelEvent& event, const wire::EventRemoval::Event& named) {
  const bool is_compacted = keeps_latest(event.topic);
  if (is_compacted && is_latest_of_key(event)) {
    return verdict_.fail("a removal takes position " + std::to_string(event.position) + ", its key's latest event");
  }
  event.removed_by = applied_index_;
  event.is_withdrawn = true;
  event.is_undone = !is_compacted;
  event.is_needed = false;
  awaiting_erasure_[event.position] = time_ms_;
  std::map<std::string, Timer>& timers = topics_.at(event.topic).timers;
  if (const auto timer = timers.find(event.key); timer != timers.end() && timer->second.position == event.position) {
    timer->second.position = named.heir.value;
    if (named.heir == Position{}) { timers.erase(timer); }
  }
  ++(is_compacted ? coverage_.withdrawn_replaced : coverage_.withdrawn_events);
  coverage_.withdrawn_letters += named.kind == wire::EventRemoval::Kind::letter ? 1 : 0;
  coverage_.packed_withdrawals += event.log_index <= packed_to_ ? 1 : 0;
}

void Model::check_key_ends(const ModelEvent& event) {
  const Topic& topic = topics_.at(event.topic);
  const bool may_have_ttl = event.topic.starts_with(kEndingPrefix) || event.topic == kLastingTopic;
  if (!may_have_ttl || topic.is_closed || event.key.empty()) { return; }
  for (const std::uint64_t position : topic.positions | std::views::reverse) {
    const ModelEvent& latest = events_[position - 1];
    if (latest.key != event.key || latest.removed_by) { continue; }
    if (position > event.position || !latest.has_ttl || latest.log_index < selects_from_) { return; }
    if (!topic.timers.contains(event.key)) {
      verdict_.fail("a removal makes position " + std::to_string(position) + " permanent, which has a ttl");
    }
    ++coverage_.inherited_timers;
    return;
  }
}

bool Model::may_copy(const wire::PublishView& entry, const wire::RequestView& request, raft::Index read_after) const {
  if (read_after == last_removal_) { return true; }
  if (read_after <= removal_before_loss_) { return false; }
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const std::uint64_t source = request.commits.empty() ? std::stoull(std::string(entry.id(request.first_event + i)))
                                                         : request.commits.front().position.value;
    if (events_.at(source - 1).is_withdrawn) { return false; }
  }
  return true;
}

void Model::note_copy(std::uint64_t source) {
  const ModelEvent& copied = events_.at(source - 1);
  events_.back().original = copied.original != 0 ? copied.original : source;
  if (copied.is_withdrawn && *copied.removed_by > selects_from_) {
    verdict_.fail("position " + std::to_string(source) + " is copied after its removal");
  }
}

bool Model::is_latest_of_key(const ModelEvent& event) const {
  if (topics_.at(event.topic).erased_keys.contains(wire::key_hash(event.key))) { return false; }
  const std::vector<std::uint64_t>& positions = keys_.at({std::string(topic_in(event.topic)), event.key});
  return std::ranges::none_of(
      positions, [&](std::uint64_t position) { return position > event.position && !events_[position - 1].is_undone; });
}

void Model::omit(ModelEvent& event) {
  if (event.omitted_by) { return; }
  event.omitted_by = applied_index_;
  awaiting_erasure_.erase(event.position);
  if (!event.trimmed_by) { topics_.at(event.topic).has_omitted = true; }
}

}  // namespace weir::sim
