#include "broker/core/members/roster.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/consensus/configuration.hpp"
#include "broker/core/members/quarantine.hpp"

namespace weir::broker {
namespace {

/// How many peers may be connected, members or not, before strangers are no longer allowed to wait here.
constexpr std::size_t kStrangersMax = 64;

[[nodiscard]] bool is_life_of(const wire::Member& member, std::uint64_t incarnation) {
  return member.incarnation == incarnation;
}

}  // namespace

std::expected<void, std::string> Roster::judge(const wire::Hello& hello) {
  if (hello.version_min > wire::kProtocolVersion || hello.version_max < wire::kProtocolVersion) {
    return std::unexpected("protocol versions " + std::to_string(hello.version_min) + "-" +
                           std::to_string(hello.version_max) + " and " + std::to_string(wire::kProtocolVersion) +
                           " have nothing in common; upgrade one of the nodes");
  }
  if (hello.node == self_.name()) {
    return std::unexpected("node name '" + self_.name() + "' is in use twice; give each node its own --node");
  }
  if (!hello.cluster_id.empty() && self_.is_founded() && hello.cluster_id != self_.cluster_id()) {
    return std::unexpected("cluster " + hello.cluster_id + " is not " + self_.cluster_id() +
                           "; one of the nodes has another cluster's data folder");
  }
  if (auto why = why_too_old(hello, state_.level())) { return std::unexpected(*std::move(why)); }
  if (!members_.are_known()) {
    // A member of a cluster may admit this node, even if it is none of those that this node was started with: they may
    // be gone.
    const bool is_listed = std::ranges::find(self_.config().members, hello.node) != self_.config().members.end();
    if (!is_listed && hello.cluster_id.empty()) { return std::unexpected("'" + hello.node + "' is no member here"); }
    return {};
  }
  const auto* known = members_.find(wire::node_id(hello.node));
  // An empty stranger may wait here to be added. One that belongs to this cluster may be a member by entries that are
  // not here yet, and this node may need it to get them. Only a node that has a leader refuses it, and not if it is
  // that leader.
  const bool waits = hello.cluster_id.empty() && peers_.size() < kStrangersMax;
  const raft::NodeId leader = replica_.has_begun() ? replica_.raft().leader() : raft::kNobody;
  const bool has_leader = leader != raft::kNobody && leader != wire::node_id(hello.node);
  if (known == nullptr && !waits && (has_leader || hello.cluster_id.empty())) {
    remember_stranger(hello);
    return std::unexpected("'" + hello.node + "' is no member here");
  }
  if (known != nullptr && !hello.cluster_id.empty() && known->incarnation != hello.incarnation && has_leader) {
    remember_stranger(hello);
    return std::unexpected("'" + hello.node + "' " + std::string(kOtherFolderRefusal) +
                           "; it must be removed and admitted anew");
  }
  return judge_copy(hello);
}

/// The node was removed, or its admission was lost. It can be added again with the data that it has.
void Roster::remember_stranger(const wire::Hello& hello) {
  const raft::NodeId node = wire::node_id(hello.node);
  if (!hello.cluster_id.empty() && (strangers_.contains(node) || strangers_.size() < kStrangersMax)) {
    strangers_[node] = hello;
  }
}

void Roster::up(const wire::Hello& peer) {
  const raft::NodeId node = wire::node_id(peer.node);
  const auto before = peers_.find(node);
  const bool is_same = before != peers_.end() && before->second.incarnation == peer.incarnation;
  const std::string cluster_id = is_same ? before->second.cluster_id : std::string();
  if (before != peers_.end() && before->second.boot_nonce != peer.boot_nonce) { duplicates_.disconnected(node); }
  peers_[node] = peer;
  lost_us_.erase(node);
  if (network_.reaches(node)) { refusals_.erase(node); }
  follow_move(peer);
  if (peer.cluster_id.empty()) {
    // It sent this hello before it was founded: a folder never becomes empty again.
    peers_[node].cluster_id = cluster_id;
  }
  strangers_.erase(node);
  if (members_.are_known() && members_.find(node) == nullptr) {
    reach(peer.node, peer.raft_address);  // it waits to be added, or is a member by entries that are yet to come
  }
}

void Roster::down(raft::NodeId peer) {
  duplicates_.disconnected(peer);
  if (peers_.erase(peer) != 0 && members_.find(peer) != nullptr) { lost_us_[peer] = clock_.steady_us(); }
}

void Roster::founded(raft::NodeId peer, const std::string& cluster_id) {
  if (const auto connected = peers_.find(peer); connected != peers_.end()) {
    connected->second.cluster_id = cluster_id;
  }
}

void Roster::reach_all() {
  for (const auto& member : members_.all()) {
    if (member.node != self_.id()) { reach(member.name, member.raft_address); }
  }
  for (const auto& [node, peer] : peers_) {
    if (members_.find(node) == nullptr) {
      reach(peer.node, peer.raft_address);  // it waits to be added, or is a member by entries that are yet to come
    } else {
      follow_move(peer);  // it may have connected before this node had read who its members are
    }
  }
}

/// An address that was given at start is used until CONFIG says that the member has moved.
void Roster::reach(const std::string& name, const std::string& address) {
  const auto known = addresses_.find(name);
  if (known == addresses_.end()) {
    network_.connect(name, address);
  } else if (known->second != address) {
    network_.moved(name, address);
  }
  addresses_[name] = address;
}

bool Roster::may_receive(raft::NodeId from, const PeerLife& life, const raft::Message& message) const {
  const bool asks_for_vote =
      std::holds_alternative<raft::RequestVote>(message.body) || std::holds_alternative<raft::TimeoutNow>(message.body);
  if (!replica_.has_begun() || (asks_for_vote && is_doubted())) { return false; }
  const auto* known = members_.find(from);
  const bool counts = known != nullptr && is_life_of(*known, life.incarnation) &&
                      known->kind != wire::MemberKind::awaited && why_older_copy(*known) == nullptr;
  // Thesis §4.1: a request is answered even if CONFIG here does not name its sender yet.
  const bool asks = !is_reply(message) && shares_cluster(from) && peers_.at(from).incarnation == life.incarnation;
  return (counts || asks) && !is_foreign(from) && message.from == from && message.to == self_.id();
}

void Roster::remember(raft::NodeId from, const PeerLife& life, const raft::Message& message) {
  // The message may be a late one, from a data folder that the peer has lost since.
  const auto connected = peers_.find(from);
  if (connected != peers_.end() && connected->second.incarnation == life.incarnation) {
    connected->second.cluster_id = self_.cluster_id();
  }
  history_.heard(from, life, message);
}

bool Roster::may_send(const raft::Message& message) const {
  if (std::holds_alternative<raft::RequestVote>(message.body) && is_doubted()) { return false; }
  return is_current(message.to) || (is_reply(message) && shares_cluster(message.to));
}

bool Roster::is_current(raft::NodeId peer) const {
  const auto* known = members_.find(peer);
  const auto connected = peers_.find(peer);
  return known != nullptr && known->kind != wire::MemberKind::awaited && connected != peers_.end() &&
         is_life_of(*known, connected->second.incarnation) && !is_foreign(peer) && why_older_copy(*known) == nullptr;
}

bool Roster::is_heard(raft::NodeId peer) const {
  const auto views = replica_.raft().progress();
  const auto view = std::ranges::find(views, peer, &raft::ProgressView::node);
  return view != views.end() && view->recently_active && is_current(peer);
}

bool Roster::shares_cluster(raft::NodeId peer) const {
  const auto connected = peers_.find(peer);
  return connected != peers_.end() && !connected->second.cluster_id.empty() &&
         connected->second.cluster_id == self_.cluster_id();
}

bool Roster::is_foreign(raft::NodeId peer) const {
  const auto connected = peers_.find(peer);
  return connected != peers_.end() && !connected->second.cluster_id.empty() &&
         connected->second.cluster_id != self_.cluster_id();
}

const wire::Hello* Roster::latest_hello(raft::NodeId node) const {
  // The connected peer may be gone already, and its next process, on another data folder, may have been refused since.
  if (const auto stranger = strangers_.find(node); stranger != strangers_.end()) { return &stranger->second; }
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? nullptr : &peer->second;
}

std::string Roster::unreached_text() const {
  std::string text;
  for (const auto& member : members_.are_known() ? members_.all() : std::vector<wire::Member>{}) {
    if (member.node == self_.id() || peers_.contains(member.node)) { continue; }
    text += text.empty() ? "; " + self_.name() + " has not reached " : ", ";
    text += member.name;
    if (const auto lost = lost_us_.find(member.node); lost != lost_us_.end()) {
      const std::uint64_t tenths = (clock_.steady_us() - lost->second) / 100'000;
      text += " for " + std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
    } else {
      text += " since it started";
    }
  }
  return text;
}

}  // namespace weir::broker
