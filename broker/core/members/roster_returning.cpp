// Members that return with less data than they had, or at another address.
#include <algorithm>
#include <utility>

#include "broker/core/members/roster.hpp"

namespace weir::broker {

/// FAULTS 25: a majority may depend on entries that this member has acknowledged and no longer has. It therefore does
/// not count until it returns empty.
std::expected<void, std::string> Roster::judge_copy(const wire::Hello& hello) {
  const raft::NodeId node = wire::node_id(hello.node);
  const auto why = history_.contradiction(hello);
  if (!why) {
    older_copies_.erase(node);
    return {};
  }
  const bool is_news =
      older_copies_.insert_or_assign(node, OlderCopy{.incarnation = hello.incarnation, .why = *why}).second;
  const std::string text =
      "'" + hello.node + "' comes with an older copy of its data folder (" + *why +
      "): it does not count, and starts over once the others have decided to continue without that "
      "folder. Without a leader, keep the folder and bring the other members back. Only if they have a leader and it "
      "does not start over, stop it, remove the folder and start it empty";
  if (is_news) { life_.notice(text); }
  return std::unexpected(text);
}

const std::string* Roster::why_older_copy(const wire::Member& member) const {
  const auto known = older_copies_.find(member.node);
  return known != older_copies_.end() && known->second.incarnation == member.incarnation ? &known->second.why : nullptr;
}

std::set<raft::NodeId> Roster::members_without_data() const {
  std::set<raft::NodeId> lost;
  for (const auto& member : members_.all()) {
    const auto peer = peers_.find(member.node);
    const bool is_empty = member.node != self_.id() && peer != peers_.end() && peer->second.cluster_id.empty() &&
                          peer->second.incarnation != member.incarnation;
    if (is_empty || why_older_copy(member) != nullptr) { lost.insert(member.node); }
  }
  return lost;
}

wire::Welcome Roster::welcome(const wire::Hello& caller) {
  if (members_.find(wire::node_id(caller.node)) != nullptr) { duplicates_.runs(caller); }
  if (auto refusal = refuse_duplicate(caller)) { return *std::move(refusal); }
  wire::Welcome answer{.hello = self_.hello(), .refusal = {}};
  if (auto judged = judge(caller); !judged) {
    answer.refusal = std::move(judged.error());
    answer.older_copy = history_.contradiction(caller).has_value();
    // Of two processes, either may have the directory that the operator wants to keep.
    if (!duplicates_.has_rival(caller)) { answer.replaced_at = replaced_at(caller); }
  }
  return answer;
}

/// The index of the committed CONFIG entry that replaced the caller's folder; 0 if there is none. A majority of the
/// others has everything that was acknowledged up to there, and after it the folder no longer counts.
raft::Index Roster::replaced_at(const wire::Hello& hello) const {
  const auto* known = members_.find(wire::node_id(hello.node));
  const bool is_awaited = known != nullptr && known->kind == wire::MemberKind::awaited && known->incarnation == 0;
  if (!replica_.has_begun() || !is_awaited || hello.cluster_id != self_.cluster_id()) { return {}; }
  const raft::Index decided = replica_.raft().configuration_index();
  return decided <= replica_.raft().commit_index() ? decided : raft::Index{};
}

/// One member's word is enough to hold back this node's vote, because that cannot lose anything. But only a decision of
/// the majority makes the node give up its data.
void Roster::refused(raft::NodeId by, const wire::Welcome& answer) {
  const bool is_member = wire::node_id(answer.hello.node) == by && members_.find(by) != nullptr &&
                         answer.hello.cluster_id == self_.cluster_id();
  refusals_[by] = {.why = answer.refusal, .older_copy = is_member && answer.older_copy};
  // A member that is behind may report an earlier decision about this folder. CONFIG here is later in that case.
  if (is_member && replica_.has_begun() && !life_.has_failed() && !replica_.leads() &&
      answer.replaced_at > replica_.raft().configuration_index()) {
    life_.fail({.code = storage::Errc::damaged,
                .text = "this data folder is an older copy of what '" + self_.name() +
                        "' had: the other members have all that was acknowledged, and continue without it"});
  }
}

bool Roster::is_doubted() const {
  return std::ranges::any_of(refusals_, [](const auto& each) { return each.second.older_copy; });
}

/// Handles a member that does not answer at its address in CONFIG, but connects from another one.
void Roster::follow_move(const wire::Hello& peer) {
  const raft::NodeId node = wire::node_id(peer.node);
  const auto* known = members_.find(node);
  if (known == nullptr || peer.cluster_id != self_.cluster_id() || known->incarnation != peer.incarnation ||
      peer.raft_address.empty() || network_.reaches(node)) {
    return;
  }
  // Do this even if CONFIG has the new address already: this node may have been started with the member's old one.
  if (std::string& address = moved_[node]; address != peer.raft_address) {
    address = peer.raft_address;
    network_.moved(peer.node, address);
  }
}

/// CONFIG changes only once the member has answered at the new address. If a member states a wrong address, the others
/// keep using the old one.
std::optional<wire::ConfigEntry> Roster::with_moved_member() const {
  for (const auto& [node, address] : moved_) {
    const auto* known = members_.find(node);
    const auto peer = peers_.find(node);
    if (known != nullptr && known->raft_address != address && is_current(node) && network_.reaches(node) &&
        peer->second.raft_address == address) {
      wire::ConfigEntry next = members_.config();
      const auto place = std::ranges::find(next.members, node, &wire::Member::node);
      place->raft_address = address;
      place->http_address = peer->second.http_address;
      return next;
    }
  }
  return std::nullopt;
}

std::string Roster::lost_majority_text() const {
  const std::set<raft::NodeId> lost = members_without_data();
  std::string names;
  std::size_t voters = 0;
  std::size_t gone = 0;
  for (const auto& member : members_.all()) {
    if (member.kind != wire::MemberKind::voter) { continue; }
    ++voters;
    if (lost.contains(member.node)) {
      ++gone;
      names += (names.empty() ? "" : ", ") + member.name;
    }
  }
  if (gone == 0 || (voters - gone) * 2 > voters) { return {}; }
  return names +
         " returned without all of their data, and the remaining members are no majority. Start them with the data "
         "folders that they had last, and stop any copies. Only if those folders are lost, stop all nodes, compare "
         "their "
         "last entries with `weir recover --data`, recover the one that has most, and add the others again";
}

void Roster::warn_of_lost_majority() {
  if (!replica_.has_begun()) { return; }
  const bool has_leader = replica_.raft().leader() != raft::kNobody;
  const std::string text = has_leader || !members_.include_self() ? std::string() : lost_majority_text();
  if (!text.empty() && !has_warned_of_majority_) { life_.notice("no leader can be elected: " + text); }
  has_warned_of_majority_ = !text.empty();
}

std::string Roster::dialled_in_vain_text() const {
  std::string text;
  for (const Unreached& peer : network_.unreached()) {
    const bool is_gone = members_.are_known() && members_.find(peer.node) == nullptr;
    if (!is_gone) { text += (text.empty() ? "" : "; ") + ("cannot reach " + peer.name + ": ") + peer.why; }
  }
  return text;
}

std::string Roster::no_leader_because() const {
  if (replica_.has_begun() && replica_.raft().leader() != raft::kNobody) { return {}; }
  std::string text = replica_.has_begun() && members_.include_self() ? lost_majority_text() : std::string();
  for (const auto& [node, refusal] : refusals_) {
    const std::string name = members_.name_of(node);
    text += (text.empty() ? "" : "; ") + (name.empty() ? "a peer" : name) + " refuses this node: " + refusal.why;
  }
  return text;
}

}  // namespace weir::broker
