#include "broker/core/state/query/loss_search.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// Below Level::dated_losses, the cursor that continues behind a gap has no date. Unless it is believed, its reader
/// gets the same gap for ever.
[[nodiscard]] wire::KnownLosses believed_losses(const StateView& state, wire::KnownLosses known) {
  if (!state.dates_losses() && known.as_of == raft::Index{}) { known.as_of = wire::kAllLosses.as_of; }
  return known;
}

}  // namespace

LossSearch::LossSearch(const StateView& state, const Selector& selector, const ReadState& reader)
    : state_(state),
      selector_(selector),
      after_(reader.needs_after()),
      baseline_(reader.baseline.position),
      known_(believed_losses(state, reader.known_losses)),
      bottom_(known_.as_of < state.topics().undated_to() ? after_ : std::max(after_, known_.to)) {}

std::optional<Position> LossSearch::go_on(std::size_t& looks) {
  const auto along_losses = [this](std::size_t& some) { return walk_losses(some); };
  const auto along_topics = [this](std::size_t& some) {
    return walk_.go_on(state_, selector_, some, [this](TopicId topic) { look_at(topic); });
  };
  is_done_ = is_done_ || ways_.go_on(looks, along_losses, along_topics);
  if (!is_done_) { return std::nullopt; }
  // These come last, as a topic may be forgotten between two steps.
  for (const Pattern& pattern : selector_.patterns) { look_at_forgotten(pattern); }
  return std::max(highest_.first, forgotten_to_);
}

// --- the rule

bool LossSearch::is_untold(Position to, raft::Index at) const {
  if (to <= after_) { return false; }
  if (to > known_.to) { return true; }
  // Nobody knows when an undated loss happened, but the one at which the known ones end is among them.
  if (to == known_.to && at <= state_.topics().undated_to()) { return false; }
  return at > known_.as_of;
}

/// A baseline says that no values of deleted keys were left up to it. That is true only of the topics that were
/// compacted by then.
bool LossSearch::is_within_baseline(TopicId topic) const {
  const Topics& topics = state_.topics();
  return topics[topic].tombstones_to <= baseline_ &&
         (!state_.dates_losses() || baseline_ > topics.compacted_after(topic));
}

Position LossSearch::untold(TopicId topic) const {
  const Topics& topics = state_.topics();
  const Topic& lost = topics[topic];
  const bool lacks_events = is_untold(lost.removed_to, topics.removed_at(topic));
  const bool lacks_tombstone = is_untold(lost.tombstones_to, topics.tombstones_at(topic)) && !is_within_baseline(topic);
  return std::max(lacks_events ? lost.removed_to : Position{}, lacks_tombstone ? lost.tombstones_to : Position{});
}

void LossSearch::look_at(TopicId topic) {
  if (const Position to = untold(topic); to > highest_.first) { highest_ = {to, topic}; }
}

/// A reader that knows the losses as of an entry was told of the topics that had expired by then, while they had rows.
/// If its topic has a row, only earlier ones of that name can be forgotten.
void LossSearch::look_at_forgotten(const Pattern& pattern) {
  const Topics& topics = state_.topics();
  if (topics.forgotten().to() <= after_) { return; }
  const auto named = pattern.is_topic() ? topics.find(pattern.text()) : std::nullopt;
  ForgottenLoss most{.to = Position{kNumberLimit}, .at = raft::Index{kNumberLimit}};
  if (state_.level() >= wire::Level::gaps_by_parent) { most = state_.tables().forgotten_parents.loss_of(pattern); }
  for (const auto& [text, row] : topics.forgotten().rows()) {
    const Position to = named ? std::min(row.to, topics[*named].created_after) : row.to;
    const raft::Index at = named ? std::min(row.at, topics[*named].created_at) : row.at;
    if (std::min(to, most.to) > std::max(after_, forgotten_to_) && std::min(at, most.at) > known_.as_of &&
        row.pattern.overlaps(pattern)) {
      forgotten_to_ = std::min(to, most.to);
      pattern_ = text;
    }
  }
}

// --- the way along the losses

bool LossSearch::walk_losses(std::size_t& looks) {
  if (!is_at_bottom_ && !walk_down(looks)) { return false; }
  is_at_bottom_ = true;
  return highest_.first > bottom_ || bottom_ == after_ || walk_recent(looks);
}

bool LossSearch::walk_down(std::size_t& looks) {
  const auto& removals = state_.topics().removals();
  for (auto place = lowest_seen_ ? removals.lower_bound(*lowest_seen_) : removals.end(); place != removals.begin();) {
    const auto [to, topic] = *--place;
    if (to <= std::max(bottom_, highest_.first)) { break; }
    if (looks == 0) { return false; }
    --looks;
    lowest_seen_ = *place;
    if (selector_.matches(state_.topics()[topic].name)) { look_at(topic); }
  }
  return true;
}

bool LossSearch::walk_recent(std::size_t& looks) {
  const auto& losses = state_.topics().latest_losses();
  for (auto place = oldest_seen_ ? losses.lower_bound(*oldest_seen_) : losses.end(); place != losses.begin();) {
    const auto [at, topic] = *--place;
    if (at <= known_.as_of) { break; }
    if (looks == 0) { return false; }
    --looks;
    oldest_seen_ = *place;
    if (selector_.matches(state_.topics()[topic].name)) { look_at(topic); }
  }
  return true;
}

}  // namespace weir::broker
