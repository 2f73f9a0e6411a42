// Log time (docs/design/state.md#log-time): the time in log entries, which does not depend on a single node's clock.
// Runs on the core strand.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/state/entries/jump_filter.hpp"
#include "broker/core/state/entries/time_leaps.hpp"
#include "raft/types.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

class LeapTable;

/// Log time is the median of the members' wall clocks, each without its jumps. A peer's clock is known from its last
/// message, and advanced from there by this node's steady clock. Log time never goes back: while it is ahead of that
/// median, it runs at half speed. With a lead too long to be made up soon, it runs almost at full speed, so that limits
/// of age count real time.
class LogTime {
 public:
  explicit LogTime(std::uint64_t jump_hold_ms = kClockJumpHoldMs) : own_clock_(jump_hold_ms), leaps_(jump_hold_ms) {}

  /// Looks for jumps. Call this at the start, and with every tick.
  void watch(const Clock& clock);
  /// A message from `peer` arrived at `steady_us` by our clock. It was sent at `wall_ms` by the peer's.
  void observe(raft::NodeId peer, std::uint64_t wall_ms, std::uint64_t steady_us);
  /// Its messages state the cluster's time instead of its own.
  void leader_is(raft::NodeId leader) { leader_ = leader; }
  /// The log has an entry with this time, so no later entry may have an earlier one.
  void at_least(std::uint64_t time_ms, std::uint64_t steady_us);
  /// The log is applied up to this time. `leaps` is its table, which outlives this; null below Level::guarded_rows.
  void applied(std::uint64_t time_ms, const LeapTable* leaps, const Clock& clock);

  /// The time for the next entry, in ms since 1970; never goes back.
  [[nodiscard]] std::uint64_t next(std::uint64_t own_wall_ms, std::uint64_t steady_us);
  /// What the time of an entry would be now, as far as this node knows.
  [[nodiscard]] std::uint64_t now(std::uint64_t own_wall_ms, std::uint64_t steady_us) const;
  /// The same by a Clock, and no earlier than the time of what was applied.
  [[nodiscard]] std::uint64_t now(std::uint64_t applied_ms, const Clock& clock) const;
  /// What this node tells its peers of its clock, unless it leads.
  [[nodiscard]] std::uint64_t own_clock_ms(const Clock& clock) const;
  /// The cluster's time: what most clocks show, which a follower learns from its leader. Unlike log time, it may go
  /// back. Empty if this node knows no clock but its own.
  [[nodiscard]] std::optional<std::uint64_t> cluster_ms(const Clock& clock) const;

  // --- what the leader of a term writes into the log
  /// The entry that must precede the next one, if log time has advanced by more than this node has seen pass.
  [[nodiscard]] std::optional<wire::RetainEntry> leap_entry(raft::Term term, const Clock& clock);
  /// The log has all leaps up to the latest time that was given to an entry.
  void proposed(raft::Term term, const Clock& clock);
  /// How far log time has leapt since the last entry that is applied.
  [[nodiscard]] wire::TimeNote unapplied(const Clock& clock) const { return leap_since(applied_, clock); }
  /// By how much log time is behind this node's clock, jumps included. If the clock is right, events get times that are
  /// too early, and a restart would make the step to the right time look like a downtime.
  [[nodiscard]] std::uint64_t lag_ms(const Clock& clock) const;
  /// Empty unless the log has doubts, and both their grace and that of this node are over.
  [[nodiscard]] std::optional<wire::TimeNote> settlement() const;

  // These are as of the last watch().
  /// Whether log time is ahead of the clocks.
  [[nodiscard]] bool is_ahead() const { return leaps_.ahead_for_ms().has_value(); }
  /// Those in the log, and those that only this node knows.
  [[nodiscard]] std::vector<TimeLeap> leaps() const;
  [[nodiscard]] const ClockStatus& status() const { return status_; }

 private:
  /// A time of day, and when it was that by the steady clock.
  struct Stamp {
    std::uint64_t wall_ms = 0;
    std::uint64_t steady_us = 0;
  };

  /// A time in the log, and this node's uptime when it learned of that.
  struct Anchor {
    std::uint64_t time_ms = 0;
    std::uint64_t uptime_ms = 0;
  };

  void sample(const Clock& clock);
  void set_pace(std::uint64_t steady_us);
  /// The part of the lead that no leap in the log explains; empty if there is none.
  [[nodiscard]] std::optional<TimeLeap> unexplained_lead() const;
  /// The log time since then that this node has not seen pass; 0 if that is little, or no leader can note it.
  [[nodiscard]] std::uint64_t gap_since(const Anchor& anchor, const Clock& clock) const;
  [[nodiscard]] wire::TimeNote leap_since(const Anchor& anchor, const Clock& clock) const;
  /// What a peer's clock shows now; empty if it was not heard of lately.
  [[nodiscard]] static std::optional<std::uint64_t> advanced(const Stamp& stamp, std::uint64_t steady_us);
  /// Those that are known and set, ascending.
  [[nodiscard]] std::vector<std::uint64_t> clocks(std::uint64_t own_wall_ms, std::uint64_t steady_us) const;
  /// 0 if there is no such clock.
  [[nodiscard]] std::uint64_t median(std::uint64_t own_wall_ms, std::uint64_t steady_us) const;
  /// The least that log time has come to, whatever the clocks say.
  [[nodiscard]] std::uint64_t slowest(std::uint64_t steady_us) const;

  JumpFilter own_clock_;
  std::map<raft::NodeId, Stamp> peers_;
  raft::NodeId leader_;             ///< the last one that was known
  bool has_known_time_ = false;     ///< some clock has been set, since the start
  std::uint64_t latest_ms_ = 0;     ///< of all entries that this node has stamped or applied
  std::optional<Stamp> slow_from_;  ///< the last of these times that came from the clocks or from another leader
  bool has_long_lead_ = false;      ///< decides the pace since then
  TimeLeaps leaps_;
  TimeLeaps::Sample sampled_;
  const LeapTable* logged_ = nullptr;
  Anchor applied_;
  Anchor proposed_;
  raft::Term proposed_in_;  ///< what was proposed in an earlier term may be lost
  ClockStatus status_;
};

}  // namespace weir::broker
