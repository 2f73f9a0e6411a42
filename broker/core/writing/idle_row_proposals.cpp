#include "broker/core/writing/idle_row_proposals.hpp"

#include <algorithm>
#include <cstdint>

#include "broker/core/state/apply/idle_rows.hpp"

namespace weir::broker {

void IdleRowProposals::tick() {
  if (!replica_.leads() || state_.applied_index() < proposed_) { return; }
  proposed_ = {};
  if (!replica_.is_in_own_term(state_.applied_index())) { return; }
  const std::uint64_t now_ms = log_time_.now(state_.time_ms(), clock_);
  const std::uint64_t doubted_ms = age_in_log_time(kIdleRowKeptMsMax, log_time_.leaps()) - kIdleRowKeptMsMax;
  wire::RetainEntry entry;
  entry.idle_as_of_ms = now_ms - std::min(now_ms, doubted_ms);
  // Revocations end by the clocks, which log time may lead for longer than any guard lasts.
  entry.ended_as_of_ms =
      std::min(entry.idle_as_of_ms, log_time_.cluster_ms(clock_).value_or(log_time_.own_clock_ms(clock_)));
  if (!has_idle_rows(state_.tables(), entry.idle_as_of_ms) &&
      !has_ended_revocation(state_.tables().revocations, entry.ended_as_of_ms)) {
    return;
  }
  log_time_.at_least(now_ms, clock_.steady_us());
  entry.time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
  // If it is refused, a later tick finds these rows again.
  proposed_ = replica_.propose(raft::Command::retain, wire::encode(entry)).value_or(raft::Index{});
}

}  // namespace weir::broker
