#include "broker/core/members/member_changes.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/core/consensus/configuration.hpp"
#include "broker/core/members/dialling.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] ChangeRefusal to_refusal(raft::ChangeError error) {
  const std::string why(raft::to_string(error));
  switch (error) {
    case raft::ChangeError::not_leader:
      return {.kind = ChangeRefusalKind::not_leader, .detail = why};
    case raft::ChangeError::not_one_member:
    case raft::ChangeError::no_configuration:
    case raft::ChangeError::number_limit:
      return {.kind = ChangeRefusalKind::conflict, .detail = why};
    case raft::ChangeError::in_progress:
    case raft::ChangeError::term_is_new:
    case raft::ChangeError::not_caught_up:
    case raft::ChangeError::overloaded:
      break;
  }
  return {.kind = ChangeRefusalKind::busy, .detail = why + "; try again"};
}

}  // namespace

void MemberChanges::take_part() {
  if (members_.include_self()) {
    life_.enter(Phase::running, "member of cluster " + self_.cluster_id());
    return;
  }
  life_.enter(Phase::waiting, "cluster " + self_.cluster_id() + " does not have this data folder of '" + self_.name() +
                                  "' (yet, or any more): it does not vote");
}

// --- requested by an operator

bool MemberChanges::change(const MemberChange& change, std::uint32_t timeout_ms, ChangeDone done) {
  if (!replica_.leads()) {
    done(std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::not_leader, .detail = "not the leader"}));
    return false;
  }
  if (pending_) {
    done(std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::busy, .detail = "another change is under way"}));
    return false;
  }
  // Entries of earlier leaders that are not applied yet may raise the level. Until they are, the new member must know
  // everything that this node knows.
  const bool knows_level = replica_.is_in_own_term(state_.applied_index());
  // The connected process may be gone already, and the next one, on another data folder, may have been refused since.
  const PeerRow& row = row_of(roster_.table(), wire::node_id(change.node));
  const std::optional<wire::Hello>& hello = row.stranger ? row.stranger : row.hello;
  auto next = changed(members_.config(), change, hello ? &*hello : nullptr,
                      members_without_data(roster_.table(), roster_.local()),
                      knows_level ? levels_.next() : self_.config().level_known);
  const bool changes_voters = change.action == MemberAction::remove || change.action == MemberAction::promote;
  if (auto defect = next && changes_voters && !change.is_forced ? defect_of_quorum(*next, reachable()) : std::nullopt) {
    next = std::unexpected(*std::move(defect));
  }
  if (!next) {
    done(std::unexpected(std::move(next.error())));
    return false;
  }
  const auto index = replica_.change_membership(to_proposal(*next, self_.identity()));
  if (!index) {
    done(std::unexpected(to_refusal(index.error())));
    return false;
  }
  pending_ = Pending{.index = *index,
                     .term = replica_.raft().current_term(),
                     .deadline_us = clock_.deadline_us(timeout_ms),
                     .done = std::move(done)};
  return true;
}

std::set<raft::NodeId> MemberChanges::reachable() const {
  std::set<raft::NodeId> nodes{self_.id()};
  for (const wire::Member& member : members_.all()) {
    if (roster_.is_heard(member.node)) { nodes.insert(member.node); }
  }
  return nodes;
}

void MemberChanges::answer() {
  if (!pending_) { return; }
  const raft::Raft& raft = replica_.raft();
  const bool known = pending_->index >= raft.first_index();
  const bool lost = known && raft.term_at(pending_->index) != pending_->term;
  const bool applied = known && state_.applied_index() >= pending_->index;
  if (!lost && !applied && clock_.steady_us() < pending_->deadline_us) { return; }
  Pending change = *std::exchange(pending_, std::nullopt);
  if (lost) {
    change.done(std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::busy, .detail = "another leader undid it"}));
  } else if (applied) {
    change.done(change.index);
  } else {
    change.done(std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::outcome_unknown,
                                              .detail = "not committed in time; it may still happen"}));
  }
}

void MemberChanges::skipped(raft::Index index) {
  if (pending_ && pending_->index <= index) { abandon("this node got a snapshot in place of the entry"); }
}

void MemberChanges::abandon(const std::string& why) {
  if (pending_) {
    Pending change = *std::exchange(pending_, std::nullopt);
    change.done(std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::outcome_unknown, .detail = why}));
  }
}

std::expected<void, ChangeRefusal> MemberChanges::transfer_leadership(const std::string& to) {
  if (!replica_.leads()) {
    return std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::not_leader, .detail = "not the leader"});
  }
  const auto* successor = to.empty() ? nullptr : members_.find(wire::node_id(to));
  if (!to.empty() && (successor == nullptr || successor->kind != wire::MemberKind::voter)) {
    return std::unexpected(
        ChangeRefusal{.kind = ChangeRefusalKind::no_member, .detail = "there is no voter '" + to + "'"});
  }
  replica_.transfer_leadership(successor == nullptr ? raft::kNobody : successor->node);
  return {};
}

std::expected<void, ChangeRefusal> MemberChanges::set_duty(Duty duty) {
  const auto refuse = [this](const std::string& why) {
    return std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::conflict, .detail = self_.name() + ' ' + why});
  };
  if (duty == Duty::normal) {
    if (is_drained_) {
      is_drained_ = false;
      take_part();
    }
    return {};
  }
  if (is_drained_) { return {}; }
  if (life_.phase() != Phase::running) {
    return refuse("is " + std::string(to_string(life_.phase())) + ": " + life_.why());
  }
  const auto& voters = replica_.raft().configuration().voters;
  if (voters.size() == 1 && voters.front() == self_.id()) {
    return refuse("is the only voter, so nobody else could accept writes; to stop it, send it SIGTERM");
  }
  is_drained_ = true;
  life_.enter(Phase::draining, "drained by an operator, until it is put back into service or starts again");
  return {};
}

// --- automatic

/// Only a leader records addresses, so it records its own: when it has moved and another member responds, and after a
/// restore or a recovery, which cannot know where the node will be reached.
std::optional<wire::ConfigEntry> MemberChanges::with_own_address() const {
  wire::ConfigEntry next = members_.config();
  const auto self = std::ranges::find(next.members, self_.id(), &wire::Member::node);
  const std::string& address = self_.config().raft_address;
  if (self == next.members.end() || address.empty() || self->raft_address == address) { return std::nullopt; }
  if (!self->raft_address.empty() && reachable().size() == 1) { return std::nullopt; }
  self->raft_address = address;
  self->http_address = self_.config().http_address;
  return next;
}

/// The next step for members that returned without their data, or that have caught up.
std::optional<wire::ConfigEntry> MemberChanges::next_change() const {
  std::set<raft::NodeId> caught_up;
  // A learner whose connection is gone may have lost its disk with it. As a voter it could cost the majority.
  for (const raft::ProgressView& view : replica_.raft().progress()) {
    if (view.is_learner && view.is_caught_up && roster_.is_current(view.node)) { caught_up.insert(view.node); }
  }
  if (self_.config().readmission == Readmission::by_hand) {
    return next_step(members_.config(), self_.id(), {}, caught_up, {});
  }
  std::set<raft::NodeId> older_copies;
  for (const auto& member : members_.all()) {
    if (why_older_copy(roster_.table(), member) != nullptr) { older_copies.insert(member.node); }
  }
  return next_step(members_.config(), self_.id(), roster_.connected(), caught_up, older_copies);
}

void MemberChanges::tick() {
  if (!replica_.leads() || pending_) { return; }
  auto next = with_own_address();
  if (!next) { next = with_moved_member(roster_.table(), roster_.local()); }
  if (!next) { next = next_change(); }
  if (next) {
    // Refused while another change is under way. The next tick() tries again.
    [[maybe_unused]] const auto proposed = replica_.change_membership(to_proposal(*next, self_.identity()));
  }
}

bool MemberChanges::hand_over() {
  if (!is_drained_ || !replica_.leads()) { return false; }
  replica_.transfer_leadership();
  return true;
}

}  // namespace weir::broker
