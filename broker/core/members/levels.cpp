#include "broker/core/members/levels.hpp"

#include <utility>
#include <vector>

#include "broker/core/members/level_gate.hpp"
#include "wire/level_entry.hpp"

namespace weir::broker {

/// This runs before the waiting writes are proposed. A new cluster, or a single node, thus has its highest level before
/// the first of them.
bool Levels::raise() {
  if (!is_due_ || next() >= self_.config().level_known || !replica_.leads()) { return false; }
  is_due_ = false;
  const wire::Level allowed = level_allowed(members_.config(), self_.hello(), roster_.connected()).level;
  if (allowed <= next()) { return false; }
  // Until the log is applied, this node cannot tell whether its clock would make log time leap.
  const bool knows_time = replica_.is_in_own_term(state_.applied_index());
  const wire::LevelEntry entry{
      .time_ms = knows_time ? log_time_.next(clock_.wall_ms(), clock_.steady_us()) : state_.time_ms(),
      .level = allowed};
  // Refused while leadership is being handed over or too much is uncommitted. After look_again() it is tried again.
  if (!replica_.propose(raft::Command::level, wire::encode(entry))) { return false; }
  proposed_ = allowed;
  return true;
}

void Levels::role_changed() {
  proposed_ = wire::Level::first;
  is_due_ = true;
}

void Levels::check() {
  life_.level_is(state_.level());
  if (state_.level() > self_.config().level_known) {
    life_.fail("the cluster is at feature level " + to_string(state_.level()) + ", and this node knows level " +
               to_string(self_.config().level_known) + "; upgrade it");
  }
}

LevelStatus Levels::status() const {
  LevelStatus status{.in_force = state_.level(), .known = self_.config().level_known, .held_back = {}};
  if (members_.are_known() && status.in_force < status.known) {
    status.held_back = level_allowed(members_.config(), self_.hello(), roster_.connected()).held_back;
  }
  return status;
}

std::optional<wire::Refused> Levels::refuse_below(wire::Level needed) const {
  if (next() >= needed) { return std::nullopt; }
  const std::vector<HeldBack> members = status().held_back;
  if (needed == wire::kLevelServed && below_served(members).empty()) { return std::nullopt; }
  const std::string held_back = to_text(members);
  return wire::Refused{.kind = wire::RefusalKind::level_too_low,
                       .event = 0,
                       .offset = {},
                       .detail = "this needs feature level " + to_string(needed) + ", and the cluster is at level " +
                                 to_string(state_.level()) + (held_back.empty() ? "" : ", held back by " + held_back) +
                                 "; nothing was stored"};
}

}  // namespace weir::broker
