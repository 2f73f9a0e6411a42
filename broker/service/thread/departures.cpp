#include "broker/service/thread/departures.hpp"

#include <cstdint>

namespace weir::broker {
namespace {

using std::chrono::milliseconds;

/// A stream leaves at its own moment within this time.
struct LeavingTime {
  milliseconds earliest;
  milliseconds spread;
};
constexpr LeavingTime kAfterStale{.earliest = milliseconds(500), .spread = milliseconds(2'000)};
/// The load that made this member lag must not hit another one all at once.
constexpr LeavingTime kAfterLagging{.earliest = milliseconds(500), .spread = milliseconds(60'000)};
/// Released clients follow a goaway without a pause, also if all members are stale.
constexpr LeavingTime kAfterOpening{.earliest = milliseconds(5'000), .spread = milliseconds(4'500)};

/// The moment at which a stream began serves as its lot.
[[nodiscard]] milliseconds wait_of(LeavingTime time, Departures::Clock::time_point opened_at) {
  constexpr std::uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;
  const std::uint64_t lot = (static_cast<std::uint64_t>(opened_at.time_since_epoch().count()) * kGoldenRatio) >> 32U;
  return time.earliest + milliseconds(static_cast<milliseconds::rep>(lot) % time.spread.count());
}

}  // namespace

Destinations ready_members(const NodeStatus& status) {
  Destinations members;
  for (const MemberStatus& member : status.members) {
    const bool is_ready = member.readiness == wire::Readiness::ready;
    if (member.node != status.node && member.kind == wire::MemberKind::voter && is_ready &&
        !member.http_address.empty()) {
      members.push_back(member.http_address);
    }
  }
  return members;
}

Destinations members_for_drain(const NodeStatus& status) {
  Destinations members = ready_members(status);
  if (!members.empty()) { return members; }
  for (const MemberStatus& member : status.members) {
    if (member.node != status.node && (members.empty() || member.role == raft::Role::leader)) {
      members = {member.http_address};
    }
  }
  return members;
}

std::string Departures::take_destination() {
  return destinations_.empty() ? std::string() : destinations_[taken_++ % destinations_.size()];
}

void Departures::set_staleness(Staleness staleness, Clock::time_point now) {
  if (std::exchange(staleness_, staleness) != staleness) { since_ = now; }
}

bool Departures::is_due(Clock::time_point opened_at, Clock::time_point now) const {
  const bool lags = staleness_ == Staleness::lagging;
  // If all members lag, moving helps nobody.
  if (!is_stale() || (lags && destinations_.empty())) { return false; }
  return now >= since_ + wait_of(lags ? kAfterLagging : kAfterStale, opened_at) &&
         now >= opened_at + wait_of(kAfterOpening, opened_at);
}

}  // namespace weir::broker
