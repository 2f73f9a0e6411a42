#include "broker/core/state/apply/reason_erasure.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {

Position any_lost_to(const StateView& state) {
  const RemovedEvents::Rows& removed = state.tables().removed_events.rows();
  return std::max({state.topics().some_removed_to(), state.packs().replaced_to(),
                   removed.empty() ? Position{} : removed.rbegin()->first});
}

void ReasonErasure::add_all(const StateView& state) {
  if (any_lost_to(state) == Position{}) { return; }
  for (const auto& [name, group] : state.groups().all()) {
    if (group.ranges.empty()) { continue; }
    jobs_.push_back({.group = name, .topics = group_selector(name, group.patterns, {})});
  }
}

void ReasonErasure::add_whole(std::string group) {
  jobs_.push_back({.group = std::move(group), .lost_to = Position{kNumberLimit}});
}

bool ReasonErasure::go_on(const StateView& state, Groups& groups, std::size_t looks) {
  for (; !jobs_.empty(); jobs_.pop_front()) {
    Job& job = jobs_.front();
    const auto note_losses = [&state, &job](TopicId id) {
      const Topic& topic = state.topics()[id];
      // Only the packs know which single events merges have left out.
      const Position compacted_to = topic.has_holes ? state.packs().replaced_to() : Position{};
      job.lost_to = std::max({job.lost_to, topic.removed_to, compacted_to});
    };
    if (job.topics && !job.walk.go_on(state, *job.topics, looks, note_losses)) { return false; }
    if (job.topics) { job.lost_to = std::max(job.lost_to, state.topics().forgotten().to(*job.topics)); }
    job.topics.reset();
    if (job.lost_to != Position{} && !groups.erase_reasons(job.group, job.lost_to, job.next_range, looks)) {
      return false;
    }
  }
  return true;
}

}  // namespace weir::broker
