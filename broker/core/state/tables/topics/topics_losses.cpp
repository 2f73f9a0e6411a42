// Topics: what each has lost, and by which entry (docs/design/gaps.md).
#include <algorithm>

#include "broker/core/state/tables/topics/topics.hpp"

namespace weir::broker {

TopicLoss Topics::loss(TopicId topic, Position known) const {
  const Topic& lost = topics_[topic.value];
  const bool was_ever_deleted = lost.claims_before != raft::Index{};
  LossCause cause = LossCause::unknown;
  if (lost.removed || lost.deleted_to == lost.removed_to) {
    cause = LossCause::deleted;
  } else if (!was_ever_deleted || (lost.deleted_to && *lost.deleted_to <= known)) {
    cause = LossCause::retention;
  }
  return {.topic = lost.name, .cause = cause, .first_offset = lost.first_offset, .to = lost.removed_to};
}

void Topics::lose_tombstone(TopicId topic, Position position, raft::Index index) {
  before_change(topic);
  unlist_losses(topic);
  Topic& lost = topics_[topic.value];
  // A tombstone may go after a later one. A reader that knows of that one must still be told.
  lost.tombstones_to = std::max(lost.tombstones_to, position);
  lost.tombstones_at = index;
  list_losses(topic);
}

void Topics::date_earlier_losses(raft::Index index, Position packed_to) {
  undated_to_ = index;
  undated_position_ = packed_to;
  last_loss_ = std::max(last_loss_, index);
}

void Topics::unlist_losses(TopicId topic) {
  const Topic& lost = topics_[topic.value];
  removals_.erase({lost.removed_to, topic});
  removals_.erase({lost.tombstones_to, topic});
  latest_losses_.erase({std::max(lost.removed_at, lost.tombstones_at), topic});
}

void Topics::list_losses(TopicId topic) {
  const Topic& lost = topics_[topic.value];
  for (const Position position : {lost.removed_to, lost.tombstones_to}) {
    if (position != Position{}) { removals_.emplace(position, topic); }
  }
  const raft::Index latest = std::max(lost.removed_at, lost.tombstones_at);
  if (latest != raft::Index{}) { latest_losses_.emplace(latest, topic); }
  last_loss_ = std::max(last_loss_, latest);
}

}  // namespace weir::broker
