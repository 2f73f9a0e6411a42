// Finds the removed events that a reader has yet to be told of (docs/design/reading.md#gaps). It works in steps, like
// the searches of topic_search.hpp, and alternates between the losses and the matching topics. Runs on the core strand.
// The selector and the state outlive it. What is lost between two steps may be found or not.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/topic_search.hpp"

namespace weir::broker {

class LossSearch {
 public:
  /// Of `reader`, it uses the position, the known losses and the baseline.
  LossSearch(const StateView& state, const Selector& selector, const ReadState& reader);

  /// The highest position of such an event; 0 = there is none. nullopt = not known yet.
  [[nodiscard]] std::optional<Position> go_on(std::size_t& looks);
  /// The topic of that event. Requires that there is one, and that it is not forgotten.
  [[nodiscard]] TopicId topic() const { return highest_.second; }
  /// That position only says how far forgotten topics may have had matching events.
  [[nodiscard]] bool is_forgotten() const { return forgotten_to_ > highest_.first; }
  /// Their pattern; empty if the reader can have missed none.
  [[nodiscard]] const std::string& pattern() const { return pattern_; }

 private:
  /// The highest loss of this topic that the reader must be told of; 0 = there is none.
  [[nodiscard]] Position untold(TopicId topic) const;
  [[nodiscard]] bool is_untold(Position to, raft::Index at) const;
  [[nodiscard]] bool is_within_baseline(TopicId topic) const;
  void look_at(TopicId topic);
  void look_at_forgotten(const Pattern& pattern);

  bool walk_losses(std::size_t& looks);
  bool walk_down(std::size_t& looks);
  bool walk_recent(std::size_t& looks);

  const StateView& state_;
  const Selector& selector_;
  Position after_;
  Position baseline_;
  wire::KnownLosses known_;
  /// The way down from the highest loss ends here. Lower ones count only if they are recent.
  Position bottom_;
  std::optional<Topics::Removal> lowest_seen_;
  std::optional<Topics::DatedLoss> oldest_seen_;
  bool is_at_bottom_ = false;
  TopicWalk walk_;
  TwoWays ways_;
  Topics::Removal highest_;
  Position forgotten_to_;
  std::string pattern_;
  bool is_done_ = false;
};

}  // namespace weir::broker
