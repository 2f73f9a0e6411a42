// On the leader, publishes a tombstone for each key whose time to live is over, unless a client holds it
// (docs/design/state.md#times-to-live). Apply takes it only if the key has had no event since, so any write here may be
// lost or doubled.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/features/held_keys/hold_reports.hpp"
#include "broker/core/members/member_settings.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class KeyExpiry : public Task {
 public:
  KeyExpiry(const MemberSettings& settings, const StateView& state, const Replica& replica, const LogTime& log_time,
            const Clock& clock, std::uint32_t tick_ms, OwnWrite write)
      : settings_(settings),
        state_(state),
        replica_(replica),
        log_time_(log_time),
        clock_(clock),
        tick_ms_(tick_ms),
        write_(std::move(write)) {}

  /// From any member, this one included, while this node leads.
  void hear(const wire::HoldReport& report);

  void tick() override;
  [[nodiscard]] bool is_behind() const override { return next_ != Place{}; }
  void reset() override;

  /// How many due timers it has visited, which is what it costs.
  [[nodiscard]] std::uint64_t visits() const { return visits_; }

 private:
  using Place = KeyTimers::Queue::key_type;

  void watch_for_pause(std::uint64_t now_us);
  /// Where the walk through the due timers begins or continues.
  [[nodiscard]] Place take_start(std::uint64_t now_us);
  /// Whether heartbeats or reports for this timer may be missing only because this leader could not take them.
  [[nodiscard]] bool is_in_grace(const KeyTimers::Timer& timer, std::uint64_t now_us) const;
  [[nodiscard]] wire::PublishBuilder tombstones(std::uint64_t now_us);

  const MemberSettings& settings_;
  const StateView& state_;
  const Replica& replica_;
  const LogTime& log_time_;
  const Clock& clock_;
  std::uint32_t tick_ms_;
  OwnWrite write_;
  std::optional<std::uint64_t> open_since_us_;  ///< this leader has taken writes since then
  Place next_;                                  ///< so that keys which must wait hold up no others
  bool is_writing_ = false;
  std::uint64_t visits_ = 0;

  // Held keys stay due, so they gather at the front of the queue.
  HoldReports reports_;
  Place after_held_;                     ///< follows the last held key that a walk has met
  std::uint64_t next_full_walk_us_ = 0;  ///< until then, walks begin at after_held_
  std::uint64_t ticked_us_ = 0;
  std::uint64_t reports_due_us_ = 0;  ///< after a pause of this process: by then, all members have reported again
};

}  // namespace weir::broker
