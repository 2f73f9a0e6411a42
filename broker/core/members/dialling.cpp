#include "broker/core/members/dialling.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// An address that was given at start is used until CONFIG says that the member has moved.
void reach(PeerRow& row, const std::string& name, const std::string& address, PeerNetwork& network) {
  const std::optional<std::string> before = std::exchange(row.address, address);
  if (!before) {
    network.connect(name, address);
  } else if (*before != address) {
    network.moved(name, address);
  }
}

}  // namespace

void dial_peer(PeerTable& peers, const LocalView& local, const wire::Hello& peer, PeerNetwork& network) {
  const raft::NodeId node = wire::node_id(peer.node);
  PeerRow& row = peers.at(node);
  const wire::Member* member = local.members.find(node);
  if (member == nullptr) {
    // It waits to be added, or is a member by entries that are yet to come.
    if (local.members.are_known()) { reach(row, peer.node, peer.raft_address, network); }
    return;
  }
  if (peer.cluster_id == local.self.cluster_id() && member->incarnation == peer.incarnation &&
      !peer.raft_address.empty() && !network.reaches(node) && row.moved_to != peer.raft_address) {
    row.moved_to = peer.raft_address;
    network.moved(peer.node, peer.raft_address);
  }
}

void dial_all(PeerTable& peers, const LocalView& local, PeerNetwork& network) {
  for (const wire::Member& member : local.members.all()) {
    if (member.node != local.self.id()) { reach(peers[member.node], member.name, member.raft_address, network); }
  }
  for (const auto& [node, row] : peers) {
    if (row.hello) { dial_peer(peers, local, *row.hello, network); }
  }
}

/// CONFIG changes only once the member has answered at the new address.
std::optional<wire::ConfigEntry> with_moved_member(const PeerTable& peers, const LocalView& local,
                                                   const PeerNetwork& network) {
  for (const auto& [node, row] : peers) {
    if (row.moved_to.empty() || !is_current(peers, local, node) || !network.reaches(node) ||
        row.hello->raft_address != row.moved_to || local.members.find(node)->raft_address == row.moved_to) {
      continue;
    }
    wire::ConfigEntry next = local.members.config();
    const auto member = std::ranges::find(next.members, node, &wire::Member::node);
    member->raft_address = row.moved_to;
    member->http_address = row.hello->http_address;
    return next;
  }
  return std::nullopt;
}

}  // namespace weir::broker
