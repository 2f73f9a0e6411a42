// Removes the reasons of nacks that may quote a removed event (docs/design/groups.md#reasons). It is part of applying
// one entry, in steps that make no difference to the result. Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>

#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/query/topic_search.hpp"
#include "broker/core/state/tables/groups/groups.hpp"

namespace weir::broker {

/// No event behind this position was removed, from any topic.
[[nodiscard]] Position any_lost_to(const StateView& state);

class ReasonErasure {
 public:
  /// For an erasure: the reasons of all groups, as far as their topics have lost events.
  void add_all(const StateView& state);
  /// The group has got other patterns, so nobody knows any more which topics its reasons belong to.
  void add_whole(std::string group);

  /// True: nothing is left to do.
  [[nodiscard]] bool go_on(const StateView& state, Groups& groups, std::size_t looks);

 private:
  struct Job {
    std::string group;
    std::optional<Selector> topics = {};  ///< that are still being searched for `lost_to`
    TopicWalk walk = {};
    Position lost_to = {};
    std::size_t next_range = 0;
  };

  std::deque<Job> jobs_;
};

}  // namespace weir::broker
