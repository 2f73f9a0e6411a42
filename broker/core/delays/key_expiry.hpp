// On the leader, publishes a tombstone for each key whose time to live is over (docs/design/state.md#times-to-live).
// Apply takes it only if the key has had no event since, so any write here may be lost or doubled.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/members/member_settings.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class KeyExpiry : public Task {
 public:
  KeyExpiry(const MemberSettings& settings, const StateView& state, const Replica& replica, const LogTime& log_time,
            const Clock& clock, OwnWrite write)
      : settings_(settings),
        state_(state),
        replica_(replica),
        log_time_(log_time),
        clock_(clock),
        write_(std::move(write)) {}

  void tick() override;
  [[nodiscard]] bool is_behind() const override { return next_ != KeyTimers::Queue::key_type{}; }
  void reset() override;

 private:
  /// `open_ms`: for how long this leader has taken writes.
  [[nodiscard]] wire::PublishBuilder tombstones(std::uint64_t open_ms);

  const MemberSettings& settings_;
  const StateView& state_;
  const Replica& replica_;
  const LogTime& log_time_;
  const Clock& clock_;
  OwnWrite write_;
  std::optional<std::uint64_t> open_since_us_;
  KeyTimers::Queue::key_type next_;  ///< so that keys which must wait hold up no others
  bool is_writing_ = false;
};

}  // namespace weir::broker
