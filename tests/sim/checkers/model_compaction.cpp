// What compaction means to the model. Members believe the leader's list of events, so the model checks each of them.
#include <algorithm>
#include <functional>
#include <span>

#include "tests/sim/checkers/model.hpp"

namespace weir::sim {
namespace {

/// All events that one key has ever had, in any partition.
class KeyHistory {
 public:
  KeyHistory(const std::vector<ModelEvent>& events, std::span<const std::uint64_t> positions)
      : events_(events), positions_(positions) {}

  [[nodiscard]] bool is_replaced(const ModelEvent& event) const {
    return any([&](const ModelEvent& other) {
      return other.position > event.position && is_beside(other, event) && !other.is_undone;
    });
  }

  /// `is_listed`: the entry tells readers that they have missed this tombstone.
  [[nodiscard]] bool may_lose(const ModelEvent& event, bool is_listed) const {
    const auto is_older_value = [&event](const ModelEvent& other) {
      return other.position < event.position && !other.is_tombstone && !other.removed_by;
    };
    if (!event.is_tombstone) {
      const auto would_return = [&](const ModelEvent& other) {
        return is_older_value(other) && is_beside(other, event);
      };
      return is_replaced(event) || (is_deleted_by_another(event, event) && !any(would_return));
    }
    if (!is_replaced(event)) { return is_listed && !any(is_older_value); }
    return event.is_record || !any([&](const ModelEvent& other) {
             return is_older_value(other) && !is_replaced(other) && !is_deleted_by_another(other, event);
           });
  }

 private:
  /// Whether a Kafka consumer takes them for the same key of the same partition.
  [[nodiscard]] static bool is_beside(const ModelEvent& one, const ModelEvent& other) {
    return one.topic == other.topic && one.has_empty_key == other.has_empty_key;
  }

  /// Whether one of weir's own tombstones is there behind the value, other than `except`. A survey may have seen one
  /// that was withdrawn since.
  [[nodiscard]] bool is_deleted_by_another(const ModelEvent& value, const ModelEvent& except) const {
    return any([&](const ModelEvent& other) {
      return other.position > value.position && other.position != except.position && other.is_tombstone &&
             !other.is_record && (!other.removed_by || (other.is_withdrawn && !other.is_undone));
    });
  }

  [[nodiscard]] bool any(const std::function<bool(const ModelEvent&)>& holds) const {
    return std::ranges::any_of(positions_, [&](std::uint64_t position) { return holds(events_[position - 1]); });
  }

  const std::vector<ModelEvent>& events_;
  std::span<const std::uint64_t> positions_;
};

}  // namespace

void Model::compact(const wire::PackEntry& entry) {
  const wire::Compaction& compaction = entry.compaction;
  if (compaction.events.empty()) { return; }
  for (std::uint64_t before = position_before(entry.first); before < position_before(entry.last.next()); ++before) {
    ModelEvent& event = events_[before];
    if (event.omitted_by || !compaction.events.contains(Position{event.position})) { continue; }
    omit(event);
    const bool is_listed = std::ranges::any_of(compaction.tombstones, [&event](const wire::LostTombstone& lost) {
      return lost.topic == event.topic && lost.position.value >= event.position;
    });
    if (event.is_withdrawn) {
      ++coverage_.withdrawn_from_packs;
      event.is_compacted = is_listed && event.is_tombstone;
      continue;
    }
    const KeyHistory key(events_, keys_[{std::string(topic_in(event.topic)), event.key}]);
    const bool is_erased = topics_.at(event.topic).erased_keys.contains(wire::key_hash(event.key));
    const bool may_go = was_compacted(event.topic) ? is_erased || key.may_lose(event, is_listed) : is_erased;
    if (!may_go) { return verdict_.fail("compaction removes position " + std::to_string(event.position)); }
    const bool is_replaced = key.is_replaced(event);
    event.removed_by = applied_index_;
    event.is_compacted = true;
    event.is_needed = event.is_tombstone && !is_replaced && (is_listed || !is_erased);
    coverage_.erased_events += is_erased ? 1 : 0;
    ++(event.is_needed ? coverage_.lost_tombstones : coverage_.compacted);
    coverage_.moved_values += !event.is_tombstone && !is_replaced && !is_erased ? 1 : 0;
  }
}

}  // namespace weir::sim
