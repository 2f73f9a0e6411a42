// On the leader, proposes to remove idle topics, and later to forget them (docs/design/state.md#expiry).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/members/member_settings.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class ExpiryProposals : public Task {
 public:
  ExpiryProposals(const MemberSettings& settings, const StateView& state, Replica& replica, LogTime& log_time,
                  const Clock& clock)
      : settings_(settings), state_(state), replica_(replica), log_time_(log_time), clock_(clock) {}

  void tick() override;
  [[nodiscard]] bool is_behind() const override { return is_behind_; }
  void reset() override;

 private:
  /// Both continue at their cursor, and note if more is left than one entry takes.
  [[nodiscard]] std::vector<std::uint32_t> to_expire(std::uint64_t now_ms);
  [[nodiscard]] std::vector<std::uint32_t> to_forget(std::uint64_t now_ms, Topics::Timed& next);

  const MemberSettings& settings_;
  const StateView& state_;
  Replica& replica_;
  LogTime& log_time_;
  const Clock& clock_;
  std::optional<std::uint64_t> leads_since_us_;
  Topics::Timed next_;    ///< in Topics::expiring, so that topics which must stay hold up no others
  raft::Index proposed_;  ///< the next entries are proposed once this one is applied
  bool is_behind_ = false;
};

}  // namespace weir::broker
