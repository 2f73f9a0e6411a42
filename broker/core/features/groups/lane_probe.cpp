#include "broker/core/features/groups/lane_probe.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// Merges leave out removed events, and delete their rows.
[[nodiscard]] bool may_have_holes(const StateView& state, const GroupRange& range) {
  const RemovedEvents::Rows& removed = state.tables().removed_events.rows();
  const auto row = removed.upper_bound(range.from);
  return (row != removed.end() && row->first <= range.to) || range.from < state.packs().replaced_to();
}

}  // namespace

void LaneProbe::begin(const StateView& state, const Group& group, std::uint64_t now_ms) {
  suspects_.clear();
  empty_.clear();
  if (!group.is_ordered() || !state.topics().has_holes()) { return; }
  const std::uint64_t removals = state.tables().removed_events.digest();
  if (std::exchange(removals_, removals) != removals || order_ != group.order) { live_.clear(); }
  order_ = group.order;
  for (const auto& [key, head] : group.ranges.due()) {
    if (!head->was_given_back() || key.first <= now_ms || !may_have_holes(state, *head)) { continue; }
    const auto live = live_.find(head->lane);
    if (live != live_.end() && live->second > head->from && live->second <= head->to) { continue; }
    suspects_.push_back({.range = head->part(), .read_to = head->from});
  }
}

std::optional<ReadState> LaneProbe::next_read() const {
  if (suspects_.empty()) { return std::nullopt; }
  return ReadState{.after = suspects_.back().read_to, .known_losses = wire::kAllLosses};
}

void LaneProbe::take(const ReadBatch& batch) {
  Suspect& suspect = suspects_.back();
  const auto event = std::ranges::find_if(batch.events, [&](const ReadEvent& each) {
    return each.position <= suspect.range.to && lane_of(order_, each) == suspect.range.lane;
  });
  suspect.read_to = batch.next.after;
  if (event != batch.events.end()) {
    live_[suspect.range.lane] = event->position;
  } else if (batch.up_to_date || suspect.read_to >= suspect.range.to) {
    empty_.push_back(suspect.range);
  } else {
    return;
  }
  suspects_.pop_back();
}

std::vector<wire::GroupChange> LaneProbe::retries(const std::string& group) const {
  std::vector<wire::GroupChange> changes;
  for (const wire::GroupPart& range : empty_) {
    changes.push_back({.group = group, .action = wire::GroupAction::retry, .to = range.to, .order = order_});
    changes.back().parts = {{.lane = range.lane, .count = 1, .from = range.from, .to = range.to}};
  }
  return changes;
}

}  // namespace weir::broker
