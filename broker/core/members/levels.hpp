// The cluster's feature level. The leader raises it when all members allow that, and it is in force from its log entry
// on (wire/level.hpp, docs/design/consensus.md#feature-levels).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <algorithm>
#include <optional>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class Levels : public Task {
 public:
  Levels(const Self& self, const Members& members, const Roster& roster, Replica& replica, const StateView& state,
         LogTime& log_time, const Clock& clock, Life& life)
      : self_(self),
        members_(members),
        roster_(roster),
        replica_(replica),
        state_(state),
        log_time_(log_time),
        clock_(clock),
        life_(life) {
    life_.level_is(state_.level());
  }

  /// The level in force at the place in the log that this node's next entry will get. Commands and fields that need a
  /// level may be proposed from there on.
  [[nodiscard]] wire::Level next() const { return std::max(state_.level(), proposed_); }
  /// Nothing if `needed` is in force there. Otherwise the refusal for a request that needs it, which names the members
  /// that hold the cluster back. The level at which nodes serve counts as in force unless a member holds less, because
  /// no write is proposed before it.
  [[nodiscard]] std::optional<wire::Refused> refuse_below(wire::Level needed) const;

  /// The members, or the levels that they know, may have changed.
  void look_again() { is_due_ = true; }
  void tick() override { look_again(); }
  void role_changed() override;
  /// Leader: proposes the highest level that all members allow, if that may have changed. True: it has proposed one.
  bool raise();

  /// The level of the state has changed. Stops the node if it does not know that level.
  void check();
  [[nodiscard]] LevelStatus status() const;

 private:
  const Self& self_;
  const Members& members_;
  const Roster& roster_;
  Replica& replica_;
  const StateView& state_;
  LogTime& log_time_;
  const Clock& clock_;
  Life& life_;
  /// By this node in this term; that entry precedes everything it proposes later.
  wire::Level proposed_ = wire::Level::first;
  bool is_due_ = true;  ///< raise() must check again
};

}  // namespace weir::broker
