#include "broker/core/writing/follower_room.hpp"

#include <algorithm>
#include <functional>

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
  const std::uint64_t now_us = clock_.steady_us();
  std::erase_if(full_until_us_, [now_us](const auto& each) { return each.second <= now_us; });
  is_lacking_ = false;
  if (!replica_.leads()) {
    successor_at_us_ = now_us + kRoomReportLifeUs;
  } else if (!full_until_us_.empty()) {
    const Followers others = followers();
    const std::size_t own = replica_.raft().configuration().is_voter(replica_.raft().leader()) ? 1 : 0;
    is_lacking_ = others.some_lack_room && others.with_room.size() + own < majority();
  }
}

std::optional<raft::NodeId> FollowerRoom::take_successor() {
  if (!replica_.leads() || clock_.steady_us() < successor_at_us_) { return std::nullopt; }
  const Followers others = followers();
  if (others.with_room.size() < majority()) { return std::nullopt; }
  successor_at_us_ = clock_.steady_us() + kRoomReportLifeUs;
  return others.with_room.front();
}

FollowerRoom::Followers FollowerRoom::followers() const {
  auto views = replica_.raft().progress();
  std::ranges::stable_sort(views, std::greater{}, &raft::ProgressView::match_index);
  Followers found;
  for (const raft::ProgressView& view : views) {
    if (view.is_learner || !view.recently_active) { continue; }
    if (full_until_us_.contains(view.node)) {
      found.some_lack_room = true;
    } else {
      found.with_room.push_back(view.node);
    }
  }
  return found;
}

std::size_t FollowerRoom::majority() const {
  return raft::majority(replica_.raft().configuration().voters.size());
}

}  // namespace weir::broker
