#include "broker/core/writing/time_proposals.hpp"

#include <algorithm>
#include <cstdint>

namespace weir::broker {
namespace {

/// A start doubts all time since the last entry, and a long doubt holds delayed events back. While some wait, the log
/// therefore gets an entry at least so often. Likewise while log time is ahead, as a start resumes it at the last
/// entry.
constexpr std::uint64_t kSilenceMsMax = 600'000;
/// A second. After a suspension, the other members' clocks seem to be behind until their next messages.
constexpr int kLagTicks = 6;

}  // namespace

/// What a later tick finds again is proposed again, so refusals need no handling.
void TimeProposals::tick() {
  if (!replica_.leads() || state_.applied_index() < proposed_) { return; }
  if (!replica_.is_in_own_term(state_.applied_index())) { return; }
  // A doubt can wait for the next entry. A leap cannot: after a restart, it would age the events like a downtime.
  const bool has_leapt = state_.last_position() != Position{} && log_time_.unapplied(clock_).leap_ms != 0;
  if (has_leapt && !replica_.propose_leap()) { return; }
  wire::RetainEntry entry;
  entry.time_note = due_note();
  if (!entry.time_note) { return; }
  entry.time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
  proposed_ = replica_.propose(raft::Command::retain, wire::encode(entry)).value_or(raft::Index{});
}

std::optional<wire::TimeNote> TimeProposals::due_note() {
  if (const auto settlement = log_time_.settlement()) { return settlement; }
  const bool is_silent = log_time_.now(state_.time_ms(), clock_) > state_.time_ms() + kSilenceMsMax;
  const std::uint64_t lag_ms = state_.last_position() == Position{} ? 0 : log_time_.lag_ms(clock_);
  const std::uint64_t noted_ms = state_.tables().leaps.lag_ms();
  const bool is_ahead = log_time_.is_ahead();
  const bool was_ahead = state_.tables().leaps.ahead_since_ms().has_value();
  // Too large a note only delays deletions. Twice the lag is noted, so that one that grows takes few entries.
  const bool differs = lag_ms > noted_ms || lag_ms < noted_ms / 4 || is_ahead != was_ahead;
  differing_ticks_ = differs ? std::min(differing_ticks_ + 1, kLagTicks) : 0;
  const bool has_changed = differing_ticks_ == kLagTicks;
  const bool needs_entries = log_time_.is_ahead() || !state_.schedule().rows().empty();
  if (!has_changed && (!is_silent || !needs_entries)) { return std::nullopt; }
  return wire::TimeNote{.lead_ms = has_changed ? std::min(2 * lag_ms, kNumberLimit - 1) : noted_ms,
                        .is_ahead = has_changed ? is_ahead : was_ahead};
}

}  // namespace weir::broker
