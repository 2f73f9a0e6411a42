// What the removal of single events means to the model. Members believe the list that one of them has found, so the
// model checks each event of it.
#include <algorithm>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

bool Model::was_compacted(std::string_view topic) const {
  const auto is_compact = [](const wire::TopicSettings& settings) { return settings.compact == true; };
  return topics_.contains(topic_in(topic)) && std::ranges::any_of(settings_of(topic), is_compact);
}

void Model::withdraw(const wire::TopicChange& change) {
  const bool keeps_latest = was_compacted(change.topic);
  if (keeps_latest && !change.removal.checks_keys) {
    ++coverage_.overtaken_withdrawals;
    return;
  }
  for (const wire::EventRemoval::Event& named : change.removal.events) {
    ModelEvent& event = events_.at(named.position.value - 1);
    const std::string what = "a removal from " + change.topic + " takes position " + std::to_string(event.position);
    if (event.topic != partition_name(change.topic, named.partition) || event.offset != named.offset.value) {
      return verdict_.fail(what + ", which has another offset");
    }
    event.is_named_late = event.omitted_by && (event.is_named_late || !event.trimmed_by);
    if (event.removed_by) { continue; }
    if (keeps_latest && is_latest_of_key(event)) { return verdict_.fail(what + ", the latest event of its key"); }
    event.removed_by = applied_index_;
    event.is_withdrawn = true;
    event.is_undone = !keeps_latest;
    event.is_needed = false;
    awaiting_erasure_[event.position] = time_ms_;
    std::erase_if(topics_.at(event.topic).timers,
                  [&event](const auto& timed) { return timed.second.position == event.position; });
    ++(keeps_latest ? coverage_.withdrawn_replaced : coverage_.withdrawn_events);
    coverage_.packed_withdrawals += event.log_index <= packed_to_ ? 1 : 0;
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
