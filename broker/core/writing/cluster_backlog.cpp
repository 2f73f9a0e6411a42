#include "broker/core/writing/cluster_backlog.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "raft/quorum.hpp"

namespace weir::broker {
namespace {

/// Many times the pause between two reports. The last one, which says that the pressure has ended, may be lost.
constexpr std::uint64_t kBacklogReportLifeUs = 3'000'000;

}  // namespace

void ClusterBacklog::tick() {
  const std::uint64_t now_us = clock_.steady_us();
  std::erase_if(reports_, [now_us](const auto& each) { return each.second.until_us <= now_us; });
  const auto has_pressure = [](const auto& each) { return each.second.pressure > 0; };
  framing_.observe({.is_behind = own_.is_behind() || std::ranges::any_of(reports_, has_pressure),
                    .stored_bytes = state_.events().body_bytes_added()},
                   now_us);
  if (own_.pressure() == 0 && reported_ == 0) { return; }
  reported_ = own_.pressure();
  for (const auto& [peer, row] : roster_.table()) {
    if (roster_.is_current(peer)) {
      static_cast<void>(network_.send(peer, wire::BacklogReport{.pressure = reported_}));
    }
  }
}

void ClusterBacklog::hear(raft::NodeId member, const wire::BacklogReport& report) {
  if (!replica_.has_begun() || !roster_.is_current(member)) { return; }
  reports_[member] = {.pressure = report.pressure, .until_us = clock_.steady_us() + kBacklogReportLifeUs};
}

Backpressure ClusterBacklog::backpressure() const {
  Backpressure result = limit();
  result.wants_frames = wants_frames();
  return result;
}

Backpressure ClusterBacklog::limit() const {
  if (!replica_.has_begun() || (own_.pressure() == 0 && reports_.empty())) { return {}; }
  const std::array deciding{self_.id(), replica_.raft().leader(), slowest_needed()};
  const raft::NodeId slowest = std::ranges::max(deciding, {}, [this](raft::NodeId one) { return pressure_of(one); });
  if (pressure_of(slowest) == 0) { return {}; }
  const wire::Hello* peer = roster_.hello_of(slowest);
  return {.bytes_per_s = publish_limit(pressure_of(slowest)),
          .member = peer == nullptr ? self_.name() : peer->node,
          .why_full = refuses_events() ? own_.why_full() : std::string()};
}

std::uint32_t ClusterBacklog::pressure_of(raft::NodeId member) const {
  if (member == self_.id()) { return own_.pressure(); }
  const auto report = reports_.find(member);
  return report == reports_.end() || !roster_.is_current(member) ? 0 : report->second.pressure;
}

raft::NodeId ClusterBacklog::slowest_needed() const {
  const auto& voters = replica_.raft().configuration().voters;
  std::vector<std::pair<std::uint32_t, raft::NodeId>> present;
  for (const raft::NodeId voter : voters) {
    // Only the leader knows whether a member that is connected also responds.
    const bool is_present =
        voter == self_.id() || (replica_.leads() ? roster_.is_heard(voter) : roster_.is_current(voter));
    if (is_present) { present.emplace_back(pressure_of(voter), voter); }
  }
  if (present.empty()) { return raft::kNobody; }
  std::ranges::sort(present);
  return present[std::min(raft::majority(voters.size()), present.size()) - 1].second;
}

}  // namespace weir::broker
