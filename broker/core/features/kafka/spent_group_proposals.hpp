// On the leader, proposes to remove Kafka groups without members and offsets when their table is nearly full, oldest
// first (docs/design/kafka.md#groups). Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "broker/core/features/kafka/coordinator.hpp"
#include "broker/core/state/entries/log_time.hpp"

namespace weir::broker {

class SpentGroupProposals : public Task {
 public:
  SpentGroupProposals(const StateView& state, const Coordinator& coordinator, Replica& replica, LogTime& log_time,
                      const Clock& clock)
      : state_(state), coordinator_(coordinator), replica_(replica), log_time_(log_time), clock_(clock) {}

  void tick() override;
  void reset() override { proposed_ = {}; }

 private:
  /// What the entries name that are in the log and not applied yet. Empty: they are not all in memory.
  [[nodiscard]] std::optional<std::set<std::string>> names_in_flight() const;

  const StateView& state_;
  const Coordinator& coordinator_;
  Replica& replica_;
  LogTime& log_time_;
  const Clock& clock_;
  raft::Index proposed_;  ///< the next entry is proposed once this one is applied
};

}  // namespace weir::broker
