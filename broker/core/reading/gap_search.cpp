#include "broker/core/reading/gap_search.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// While retention continues, a search may be outdated again and again. After this many, it is finished in one turn.
constexpr int kGapSearchesMax = 3;

/// Whether all that the selector's topics have lost behind `after` are the oldest events of this one.
[[nodiscard]] bool is_only_floor(const Topics& topics, const Selector& selector, TopicId topic, Position after) {
  const auto has_no_other = [&](const Pattern& pattern) {
    // A topic that was deleted has one partition again, but the others have lost their events.
    if (!pattern.is_partition() && !topics.later_partitions(pattern.text()).empty()) { return false; }
    const auto named = topics.find(pattern.text());
    return !named || (topics[*named].tombstones_to <= after && (*named == topic || topics[*named].removed_to <= after));
  };
  return topics.names_partitions(selector) && std::ranges::all_of(selector.patterns, has_no_other);
}

}  // namespace

bool GapSearch::go_on(const ReadState& reader, std::size_t looks) {
  const Topics& topics = state_.topics();
  const bool is_same = last_loss_ == topics.last_loss();
  if (reader.after >= topics.some_removed_to() || (is_same && is_nothing_removed_)) { return true; }
  if (!search_ || !is_same || forgotten_ != topics.forgotten().count()) {
    forgotten_ = topics.forgotten().count();
    search_.emplace(state_, selector_, reader);
    last_loss_ = topics.last_loss();
    ++searches_;
    is_nothing_removed_ = false;
  }
  std::size_t left = searches_ > kGapSearchesMax ? kAllLooks : looks;
  const auto highest = search_->go_on(left);
  if (!highest) { return false; }
  is_nothing_removed_ = *highest == Position{};
  if (!is_nothing_removed_) { gap_ = range_of(reader, *search_, *highest); }
  search_.reset();
  return true;
}

RemovedRange GapSearch::range_of(const ReadState& reader, const LossSearch& search, Position to) const {
  const Topics& topics = state_.topics();
  Position after = reader.needs_after();
  if (search.is_forgotten()) {
    return {.from = after.next(),
            .to = to,
            .last = {.topic = search.pattern(), .cause = LossCause::expired, .to = to, .is_forgotten = true}};
  }
  const TopicId topic = search.topic();
  // One topic continues where it has left off. With several, a new loss may lie among the known ones.
  if (reader.known_losses.to < to && search.pattern().empty() && is_only_floor(topics, selector_, topic, after)) {
    after = std::max(after, reader.known_losses.to);
  }
  RemovedRange range{.from = after.next(), .to = to, .last = topics.loss(topic, after)};
  if (range.last.to != to) { range.last.cause = LossCause::compaction; }
  return range;
}

}  // namespace weir::broker
