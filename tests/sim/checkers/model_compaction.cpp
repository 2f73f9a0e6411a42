// What compaction means to the model. Members believe the leader's list of events, so the model checks each of them.
#include <algorithm>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

void Model::compact(const wire::PackEntry& entry) {
  const wire::Compaction& compaction = entry.compaction;
  if (compaction.events.empty()) { return; }
  for (std::uint64_t before = position_before(entry.first); before < position_before(entry.last.next()); ++before) {
    ModelEvent& event = events_[before];
    if (event.removed_by || !compaction.events.contains(Position{event.position})) { continue; }
    const auto is_compact = [](const wire::TopicSettings& settings) { return settings.compact == true; };
    const bool is_listed = std::ranges::any_of(compaction.tombstones, [&event](const wire::LostTombstone& lost) {
      return lost.topic == event.topic && lost.position.value >= event.position;
    });
    const std::vector<std::uint64_t>& of_key = keys_[{event.topic, event.key}];
    const auto is_older_and_there = [&](std::uint64_t other) {
      return other < event.position && !events_[other - 1].removed_by;
    };
    const bool may_go = std::ranges::any_of(settings_of(event.topic), is_compact) &&
                        (of_key.back() > event.position ||
                         (event.is_tombstone && is_listed && std::ranges::none_of(of_key, is_older_and_there)));
    if (!may_go) { return verdict_.fail("compaction removes position " + std::to_string(event.position)); }
    event.removed_by = applied_index_;
    event.is_compacted = true;
    event.is_needed = of_key.back() == event.position;
    ++(event.is_needed ? coverage_.lost_tombstones : coverage_.compacted);
  }
}

}  // namespace weir::sim
