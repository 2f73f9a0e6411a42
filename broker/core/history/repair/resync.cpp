#include "broker/core/history/repair/resync.hpp"

#include <algorithm>
#include <expected>
#include <string>

#include "broker/core/tasks/lane.hpp"
#include "raft/check.hpp"
#include "raft/quorum.hpp"

namespace weir::broker {
namespace {

/// Longer than the store lets a write wait for work that frees space (SegmentFiles::Options::reserve_wait).
constexpr std::uint64_t kStuckUs = 35'000'000;

}  // namespace

// --- the member

void Resync::tick() {
  if (!life_.may_resync() || !replica_.lacks_room_to_follow()) {
    stuck_.reset();
  } else if (!stuck_ || stuck_->at != replica_.raft().durable_index()) {
    stuck_ = Stuck{.at = replica_.raft().durable_index(), .since_us = clock_.steady_us()};
  } else if (is_stuck_for_long()) {
    using Room = std::expected<std::uint64_t, storage::Error>;
    in_lane(
        disk_, Lane::reads,
        [data = data_bytes()](const storage::LogStore& store) { return Room(store.snapshot_room_without(data)); },
        scope().guard([this](const Room& room) { ask(room.value_or(0)); }));
  }
}

bool Resync::is_stuck_for_long() const {
  return stuck_ && replica_.lacks_room_to_follow() && stuck_->at == replica_.raft().durable_index() &&
         clock_.steady_us() - stuck_->since_us >= kStuckUs;
}

void Resync::ask(std::uint64_t room_bytes) {
  const raft::NodeId leader = replica_.raft().leader();
  if (!is_stuck_for_long() || leader == raft::kNobody || replica_.leads()) { return; }
  const wire::Resync request{.last_index = replica_.raft().durable_index(), .room_bytes = room_bytes};
  static_cast<void>(network_.send(leader, request));
}

/// Once this node has written anything more, a grant says nothing about it.
void Resync::receive(raft::NodeId peer, const wire::Resync& message) {
  const raft::Raft& raft = replica_.raft();
  if (!message.is_granted) {
    if (!may_grant(peer, message)) { return; }
    wire::Resync grant = message;
    grant.is_granted = true;
    static_cast<void>(network_.send(peer, grant));
  } else if (peer == raft.leader() && is_stuck_for_long() && message.last_index == raft.durable_index()) {
    WEIR_CHECK(raft.role() != raft::Role::leader && raft.configuration().voters.size() > 1);
    life_.resync("its disk has no room to follow the leader beyond entry " + std::to_string(message.last_index.value) +
                 ", and a majority has all that it has");
  }
}

// --- the leader

/// The member is not needed for anything that is committed, nor for the changes that readmit it.
bool Resync::may_grant(raft::NodeId member, const wire::Resync& request) const {
  const raft::Raft& raft = replica_.raft();
  if (!replica_.leads() || raft.commit_index() <= request.last_index || raft.durable_index() <= request.last_index) {
    return false;
  }
  const auto stands_in = [&](const raft::ProgressView& view) {
    return view.node != member && !view.is_learner && view.recently_active && view.match_index > request.last_index;
  };
  const auto followers = static_cast<std::size_t>(std::ranges::count_if(raft.progress(), stands_in));
  const std::size_t own = raft.configuration().is_voter(raft.leader()) ? 1 : 0;
  return followers + own >= raft::majority(raft.configuration().voters.size()) && are_packs_safe() &&
         data_bytes() <= request.room_bytes;
}

bool Resync::are_packs_safe() const {
  return healing_.damaged() == 0 && !bucket_.health().is_down() && bucket_.bad_objects().suspected().empty();
}

std::uint64_t Resync::data_bytes() const {
  const auto packs = disk_.packs();
  return disk_.log_bytes() + (packs == nullptr ? 0 : packs->bytes());
}

}  // namespace weir::broker
