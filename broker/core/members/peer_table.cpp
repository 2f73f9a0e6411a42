#include "broker/core/members/peer_table.hpp"

#include <algorithm>

#include "broker/core/consensus/configuration.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// Whether messages from this data directory count as those of the member `node`.
[[nodiscard]] bool counts(const PeerTable& peers, const LocalView& local, raft::NodeId node,
                          std::uint64_t incarnation) {
  const wire::Member* member = local.members.find(node);
  return member != nullptr && member->incarnation == incarnation && member->kind != wire::MemberKind::awaited &&
         why_older_copy(peers, *member) == nullptr;
}

/// One member's word is enough, because a withheld vote loses nothing.
[[nodiscard]] bool may_vote(const PeerTable& peers) {
  return std::ranges::none_of(peers, [](const auto& each) { return each.second.forbids_vote(); });
}

}  // namespace

void check_invariants(const PeerTable& peers) {
  std::size_t strangers = 0;
  for (const auto& [node, row] : peers) {
    WEIR_CHECK(!row.hello || (wire::node_id(row.hello->node) == node && !row.lost_us), node);
    WEIR_CHECK(!row.stranger || (wire::node_id(row.stranger->node) == node && !row.stranger->cluster_id.empty()), node);
    // Only a connected process is probed, and no member is blamed without evidence.
    WEIR_CHECK(!row.probe || row.hello, node);
    WEIR_CHECK(!row.older_copy || !row.history.empty(), node);
    WEIR_CHECK(row.reached_at.empty() || row.hello, node);
    WEIR_CHECK(row.dialled.addresses.empty() || wire::node_id(row.dialled.name) == node, node);
    WEIR_CHECK(row.processes.size() <= kProcessesMax, node);
    strangers += row.stranger ? 1U : 0U;
  }
  WEIR_CHECK(strangers <= kStrangersMax, strangers);
}

const PeerRow& row_of(const PeerTable& peers, raft::NodeId node) {
  static const PeerRow kUnknown{};
  const auto found = peers.find(node);
  return found == peers.end() ? kUnknown : found->second;
}

bool shares_cluster(const PeerRow& row, const LocalView& local) {
  return row.hello && !row.hello->cluster_id.empty() && row.hello->cluster_id == local.self.cluster_id();
}

bool is_foreign(const PeerRow& row, const LocalView& local) {
  return row.hello && !row.hello->cluster_id.empty() && row.hello->cluster_id != local.self.cluster_id();
}

bool is_refused_as_other_incarnation(const PeerTable& peers, const LocalView& local) {
  return local.leader == raft::kNobody && std::ranges::any_of(peers, [](const auto& each) {
           return each.second.refusal && each.second.refusal->reason == values::Reason::other_incarnation;
         });
}

const std::string* why_older_copy(const PeerTable& peers, const wire::Member& member) {
  const auto& copy = row_of(peers, member.node).older_copy;
  return copy && copy->incarnation == member.incarnation ? &copy->why : nullptr;
}

bool is_current(const PeerTable& peers, const LocalView& local, raft::NodeId peer) {
  const PeerRow& row = row_of(peers, peer);
  return row.hello && counts(peers, local, peer, row.hello->incarnation) && !is_foreign(row, local);
}

std::set<raft::NodeId> members_without_data(const PeerTable& peers, const LocalView& local) {
  std::set<raft::NodeId> lost;
  for (const wire::Member& member : local.members.all()) {
    const auto& hello = row_of(peers, member.node).hello;
    const bool is_empty = hello && hello->cluster_id.empty() && hello->incarnation != member.incarnation;
    if (is_empty || why_older_copy(peers, member) != nullptr) { lost.insert(member.node); }
  }
  return lost;
}

bool may_receive(const PeerTable& peers, const LocalView& local, raft::NodeId from, const PeerLife& life,
                 const raft::Message& message) {
  const bool asks_for_vote =
      std::holds_alternative<raft::RequestVote>(message.body) || std::holds_alternative<raft::TimeoutNow>(message.body);
  if (!local.has_log || (asks_for_vote && !may_vote(peers))) { return false; }
  const PeerRow& row = row_of(peers, from);
  if (is_foreign(row, local) || message.from != from || message.to != local.self.id()) { return false; }
  // Thesis §4.1: a request is answered even if CONFIG here does not name its sender yet.
  return counts(peers, local, from, life.incarnation) ||
         (!is_reply(message) && shares_cluster(row, local) && row.hello->incarnation == life.incarnation);
}

bool may_send(const PeerTable& peers, const LocalView& local, const raft::Message& message) {
  if (std::holds_alternative<raft::RequestVote>(message.body) && !may_vote(peers)) { return false; }
  return is_current(peers, local, message.to) ||
         (is_reply(message) && shares_cluster(row_of(peers, message.to), local));
}

}  // namespace weir::broker
