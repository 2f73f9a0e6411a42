#include "broker/core/state/query/removed_search.hpp"

#include <algorithm>
#include <vector>

#include "broker/core/state/query/topic_search.hpp"

namespace weir::broker {
namespace {

/// So many names are compared in about ten microseconds.
constexpr std::size_t kRemovedTopicsSeenMax = 256;
/// Adding up the sizes of so many blocks takes about as long as comparing a name.
constexpr std::size_t kBlocksPerLook = 64;

struct MatchingRemovals {
  std::vector<const BlockSet<Position>*> topics;
  std::size_t looks = 0;  ///< that the search has taken
  bool is_complete = true;
};

/// Goes along the topics that have removed events if they are few, and otherwise along those that match.
[[nodiscard]] MatchingRemovals matching_removals(const StateView& state, const Selector& selector) {
  const RemovedEvents::ByTopic& by_topic = state.tables().removed_events.by_topic();
  MatchingRemovals found;
  if (by_topic.size() <= (selector.names_topics() ? 1 : kRemovedTopicsSeenMax)) {
    for (const auto& [topic, positions] : by_topic) {
      if (selector.matches(state.topics()[topic].name)) { found.topics.push_back(&positions); }
    }
    found.looks = by_topic.size();
    return found;
  }
  std::size_t looks = kRemovedTopicsSeenMax;
  found.is_complete = TopicWalk().go_on(state, selector, looks, [&](TopicId topic) {
    if (const auto own = by_topic.find(topic); own != by_topic.end()) { found.topics.push_back(&own->second); }
  });
  found.looks = kRemovedTopicsSeenMax - looks;
  return found;
}

}  // namespace

bool keeps_latest_events(const StateView& state, TopicId topic) {
  const Topic row = state.topics()[topic];
  return state.level() >= wire::Level::selected_removals ? row.settings.compact == true : row.was_compacted();
}

Offset last_removal(const StateView& state) {
  return Offset{state.tables().removed_events.last_entry().value};
}

bool may_have_removed(const StateView& state, const Selector& selector, Position after) {
  const RemovedEvents::Rows& rows = state.tables().removed_events.rows();
  if (rows.empty() || rows.rbegin()->first <= after) { return false; }
  const MatchingRemovals found = matching_removals(state, selector);
  return !found.is_complete ||
         std::ranges::any_of(found.topics, [after](const auto* positions) { return positions->back() > after; });
}

std::uint64_t count_removed(const StateView& state, const Selector& selector, Position after, std::size_t& looks) {
  const MatchingRemovals found = matching_removals(state, selector);
  looks -= std::min(looks, found.looks);
  std::uint64_t count = 0;
  for (const auto* const positions : found.topics) {
    count += positions->count_from(positions->upper_bound(after));
    looks -= std::min(looks, 1 + (positions->block_count() / kBlocksPerLook));
  }
  return count;
}

}  // namespace weir::broker
