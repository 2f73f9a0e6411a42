#include "broker/core/members/peer_advice.hpp"

namespace weir::broker {

std::string older_copy_text(const std::string& name, const std::string& why) {
  return "'" + name + "' comes with an older copy of its data folder (" + why +
         "): it does not count, and starts over once the others have decided to continue without that "
         "folder. Without a leader, keep the folder and bring the other members back. Only if they have a leader and "
         "it does not start over, stop it, remove the folder and start it empty";
}

std::string other_incarnation_text(const std::string& name) {
  return "'" + name +
         "' comes with another data folder than the member of that name; it must be removed and admitted anew";
}

std::string late_hello_text(const std::string& name) {
  return "the hello of '" + name + "' may have waited during a pause; the next handshake decides";
}

std::string still_connected_text(const wire::Hello& member) {
  return "another process of '" + member.node + "' is still connected, from " + member.raft_address +
         "; this one is accepted if that one does not respond";
}

std::string runs_twice_text(const wire::Hello& member, const wire::Hello& caller) {
  return "'" + caller.node + "' runs twice, on copies of one data directory: the process at " + member.raft_address +
         " responds, so the one at " + caller.raft_address + " is refused; stop the one that was started from a copy";
}

std::string replaced_text(const std::string& name) {
  return "this data folder is an older copy of what '" + name +
         "' had: the other members have all that was acknowledged, and continue without it";
}

std::string lost_majority_text(const PeerTable& peers, const LocalView& local) {
  if (!local.has_log || local.leader != raft::kNobody || !local.members.include_self()) { return {}; }
  const std::set<raft::NodeId> lost = members_without_data(peers, local);
  std::string names;
  std::size_t voters = 0;
  std::size_t gone = 0;
  for (const wire::Member& member : local.members.all()) {
    if (member.kind != wire::MemberKind::voter) { continue; }
    ++voters;
    if (lost.contains(member.node)) { names += (gone++ == 0 ? "" : ", ") + member.name; }
  }
  if (gone == 0 || (voters - gone) * 2 > voters) { return {}; }
  return names +
         " returned without all of their data, and the remaining members are no majority. Start them with the data "
         "folders that they had last, and stop any copies. Only if those folders are lost, stop all nodes, compare "
         "their last entries with `weir recover --data`, recover the one that has most, and add the others again";
}

std::string learner_ahead_text(const PeerTable& peers, const LocalView& local) {
  if (local.leader != raft::kNobody) { return {}; }
  std::string names;
  for (const auto& [node, row] : peers) {
    const wire::Member* member = local.members.find(node);
    if (!row.forbids_vote() || member == nullptr) { continue; }
    if (member->kind == wire::MemberKind::voter) { return {}; }
    names += (names.empty() ? "" : ", ") + member->name;
  }
  if (names.empty()) { return {}; }
  return "this node does not vote, because a learner (" + names +
         ") has seen it with newer data. If all voters went back to snapshots, only that learner has the later events. "
         "To keep them, run `weir recover` there. To give them up, start the learner empty";
}

std::string no_leader_text(const PeerTable& peers, const LocalView& local) {
  if (local.leader != raft::kNobody) { return {}; }
  std::string text = lost_majority_text(peers, local);
  if (text.empty()) { text = learner_ahead_text(peers, local); }
  for (const auto& [node, row] : peers) {
    if (!row.refusal) { continue; }
    const std::string name = local.members.name_of(node);
    text += (text.empty() ? "" : "; ") + (name.empty() ? "a peer" : name) + " refuses this node: " + row.refusal->why;
  }
  return text;
}

std::string unreached_text(const PeerTable& peers, const LocalView& local, std::uint64_t now_us) {
  std::string text;
  if (!local.members.are_known()) { return text; }
  for (const wire::Member& member : local.members.all()) {
    const PeerRow& row = row_of(peers, member.node);
    if (member.node == local.self.id() || row.hello) { continue; }
    text += (text.empty() ? "; " + local.self.name() + " has not reached " : ", ") + member.name;
    if (row.lost_us) {
      const std::uint64_t tenths = (now_us - *row.lost_us) / 100'000;
      text += " for " + std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
    } else {
      text += " since it started";
    }
  }
  return text;
}

std::string dial_errors_text(const std::vector<Unreached>& unreached, const Members& members) {
  std::string text;
  for (const Unreached& peer : unreached) {
    const bool is_gone = members.are_known() && members.find(peer.node) == nullptr;
    if (!is_gone) { text += (text.empty() ? "" : "; ") + ("cannot reach " + peer.name + ": ") + peer.why; }
  }
  return text;
}

}  // namespace weir::broker
