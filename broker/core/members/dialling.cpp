#include "broker/core/members/dialling.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

using DialPlan = std::map<raft::NodeId, DialTarget>;

/// An empty node under a member's name is followed only once CONFIG has admitted it.
[[nodiscard]] bool is_dialled_back(const PeerRow& row, const LocalView& local) {
  if (!row.hello || !local.members.are_known()) { return false; }
  const wire::Member* member = local.members.find(wire::node_id(row.hello->node));
  return member == nullptr || member->incarnation == row.hello->incarnation || shares_cluster(row, local);
}

/// Without a leader, CONFIG here may be outdated. And a lone voter must notice a second cluster among its `peers`.
[[nodiscard]] bool dials_all_listed(const LocalView& local) {
  return local.leader == raft::kNobody || !local.members.include_self() ||
         std::ranges::count(local.members.all(), wire::MemberKind::voter, &wire::Member::kind) == 1;
}

/// A call there would only displace the connection to the peer that has the address now.
[[nodiscard]] bool is_taken(const PeerTable& peers, const LocalView& local, const std::string& address,
                            raft::NodeId former_owner) {
  return address == local.self.config().raft_address || std::ranges::any_of(peers, [&](const auto& each) {
           const auto& [node, row] = each;
           return node != former_owner && row.reached_at == address;
         });
}

/// Each source may be outdated, so all are tried: first what the peer states, then `peers`, then CONFIG.
[[nodiscard]] DialPlan plan_dialling(const PeerTable& peers, const LocalView& local) {
  DialPlan plan;
  const auto add = [&](const std::string& name, const std::string& address) {
    const raft::NodeId node = wire::node_id(name);
    if (node == local.self.id() || address.empty() || is_taken(peers, local, address, node)) { return; }
    DialTarget& target = plan[node];
    target.name = name;
    if (std::ranges::count(target.addresses, address) == 0) { target.addresses.push_back(address); }
  };
  for (const auto& [node, row] : peers) {
    if (is_dialled_back(row, local)) { add(row.hello->node, row.hello->raft_address); }
  }
  for (const auto& [name, address] : local.self.config().cluster.peer_addresses) {
    const raft::NodeId node = wire::node_id(name);
    if (dials_all_listed(local) || local.members.find(node) != nullptr || plan.contains(node)) { add(name, address); }
  }
  if (local.members.are_known()) {
    for (const wire::Member& member : local.members.all()) { add(member.name, member.raft_address); }
  }
  for (const auto& [node, row] : peers) {
    // Only a handshake can give this node its vote back.
    if (row.forbids_vote() && local.members.find(node) == nullptr) { plan.try_emplace(node, row.dialled); }
  }
  return plan;
}

}  // namespace

PeerEffects redial(PeerTable& peers, const LocalView& local) {
  DialPlan plan = plan_dialling(peers, local);
  for (const auto& [node, target] : plan) { peers.try_emplace(node); }
  PeerEffects effects;
  for (auto& [node, row] : peers) {
    DialTarget target = plan.contains(node) ? std::move(plan.at(node)) : DialTarget{.name = row.dialled.name};
    if (target.addresses == row.dialled.addresses) { continue; }
    const bool drops_address = std::ranges::any_of(row.dialled.addresses, [&target](const std::string& address) {
      return std::ranges::count(target.addresses, address) == 0;
    });
    row.dialled = target;
    effects.emplace_back(std::move(target));
    // The peer's own connection may have outlived this node's. It states its address only when it calls again.
    if (drops_address && !row.hello) { effects.emplace_back(DisconnectPeer{node}); }
  }
  return effects;
}

/// If a member states a wrong address, CONFIG keeps the old one.
std::optional<wire::ConfigEntry> with_moved_member(const PeerTable& peers, const LocalView& local) {
  for (const wire::Member& member : local.members.all()) {
    const PeerRow& row = row_of(peers, member.node);
    const bool responds_elsewhere = !row.reached_at.empty() && row.reached_at != member.raft_address;
    if (responds_elsewhere && is_current(peers, local, member.node) && row.hello->raft_address == row.reached_at) {
      wire::ConfigEntry next = local.members.config();
      const auto moved = std::ranges::find(next.members, member.node, &wire::Member::node);
      moved->raft_address = row.hello->raft_address;
      moved->http_address = row.hello->http_address;
      return next;
    }
  }
  return std::nullopt;
}

}  // namespace weir::broker
