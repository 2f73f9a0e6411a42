// On the leader, proposes to remove the idle rows of Kafka's clients, and revocations that have ended. Only a node can
// tell whether log time is to be trusted, so apply does not do that by itself (docs/design/deletions.md#by-age).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include "broker/core/consensus/replica.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class IdleRowProposals : public Task {
 public:
  IdleRowProposals(const StateView& state, Replica& replica, LogTime& log_time, const Clock& clock)
      : state_(state), replica_(replica), log_time_(log_time), clock_(clock) {}

  void tick() override;
  /// The last entry may have left rows.
  [[nodiscard]] bool is_behind() const override { return proposed_ != raft::Index{}; }
  void reset() override { proposed_ = {}; }

 private:
  const StateView& state_;
  Replica& replica_;
  LogTime& log_time_;
  const Clock& clock_;
  raft::Index proposed_;  ///< the next entry is proposed once this one is applied
};

}  // namespace weir::broker
