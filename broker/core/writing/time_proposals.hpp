// On the leader, keeps the log's leaps of time current while nobody writes, and settles its doubts
// (docs/design/deletions.md#by-age). Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <optional>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class TimeProposals : public Task {
 public:
  TimeProposals(const StateView& state, Replica& replica, LogTime& log_time, const Clock& clock)
      : state_(state), replica_(replica), log_time_(log_time), clock_(clock) {}

  void tick() override;
  void reset() override { proposed_ = {}; }

 private:
  [[nodiscard]] std::optional<wire::TimeNote> due_note();

  const StateView& state_;
  Replica& replica_;
  LogTime& log_time_;
  const Clock& clock_;
  raft::Index proposed_;     ///< the next entry is proposed once this one is applied
  int differing_ticks_ = 0;  ///< for so long, the lag or the lead has not fitted what the log says
};

}  // namespace weir::broker
