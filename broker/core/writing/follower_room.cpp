#include "broker/core/writing/follower_room.hpp"

#include <cstddef>

#include "raft/quorum.hpp"

namespace weir::broker {
namespace {

/// A member repeats its report every second. The one that says that it has room again may be lost.
constexpr std::uint64_t kRoomReportLifeUs = 3'000'000;

}  // namespace

void FollowerRoom::hear(raft::NodeId member, bool lacks_room) {
  full_until_us_[member] = lacks_room ? clock_.steady_us() + kRoomReportLifeUs : 0;
  tend();
}

void FollowerRoom::tend() {
  std::erase_if(full_until_us_, [now_us = clock_.steady_us()](const auto& each) { return each.second <= now_us; });
  is_lacking_ = !full_until_us_.empty() && replica_.leads() && needs_full_follower();
}

bool FollowerRoom::needs_full_follower() const {
  const raft::Raft& raft = replica_.raft();
  std::size_t full = 0;
  std::size_t with_room = raft.configuration().is_voter(raft.leader()) ? 1 : 0;
  for (const raft::ProgressView& follower : raft.progress()) {
    if (follower.is_learner || !follower.recently_active) { continue; }
    ++(full_until_us_.contains(follower.node) ? full : with_room);
  }
  return full > 0 && with_room < raft::majority(raft.configuration().voters.size());
}

}  // namespace weir::broker
