#include "broker/core/members/handshakes.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/members/copy_checks.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/members/peer_advice.hpp"

namespace weir::broker {
namespace {

/// Why the two nodes cannot be in one cluster, whoever its members are.
[[nodiscard]] std::optional<std::string> why_incompatible(const LocalView& local, const wire::Hello& hello) {
  if (hello.version_min > wire::kProtocolVersion || hello.version_max < wire::kProtocolVersion) {
    return "protocol versions " + std::to_string(hello.version_min) + "-" + std::to_string(hello.version_max) +
           " and " + std::to_string(wire::kProtocolVersion) + " have nothing in common; upgrade one of the nodes";
  }
  if (hello.node == local.self.name()) {
    return "node name '" + hello.node + "' is in use twice; give each node its own --node";
  }
  if (!hello.cluster_id.empty() && local.self.is_founded() && hello.cluster_id != local.self.cluster_id()) {
    return "cluster " + hello.cluster_id + " is not " + local.self.cluster_id() +
           "; one of the nodes has another cluster's data folder";
  }
  return why_too_old(hello, local.level);
}

[[nodiscard]] std::size_t count_rows(const PeerTable& peers, std::optional<wire::Hello> PeerRow::* hello) {
  return static_cast<std::size_t>(
      std::ranges::count_if(peers, [hello](const auto& each) { return (each.second.*hello).has_value(); }));
}

[[nodiscard]] std::optional<HelloDecision> refuse_non_member(const PeerTable& peers, const LocalView& local,
                                                             const wire::Hello& hello) {
  const raft::NodeId node = wire::node_id(hello.node);
  const wire::Member* member = local.members.find(node);
  HelloDecision no_member{.refusal = "'" + hello.node + "' is no member here"};
  if (hello.cluster_id.empty()) {
    // An empty node may wait here to be added, or to found the cluster.
    const bool may_wait = local.members.are_known() ? count_rows(peers, &PeerRow::hello) < kStrangersMax
                                                    : std::ranges::count(local.self.config().members, hello.node) > 0;
    return member != nullptr || may_wait ? std::nullopt : std::optional(no_member);
  }
  // It may be a member by entries that are not here yet, and this node may need it to get them.
  if (local.leader == raft::kNobody || local.leader == node) { return std::nullopt; }
  if (member == nullptr) { return no_member; }
  if (member->incarnation == hello.incarnation) { return std::nullopt; }
  return HelloDecision{.refusal = other_incarnation_text(hello.node), .reason = values::Reason::other_incarnation};
}

/// The node was removed, or its admission was lost. It can be added again with the data that it has.
void remember_stranger(PeerTable& peers, const wire::Hello& hello) {
  const raft::NodeId node = wire::node_id(hello.node);
  const bool fits = row_of(peers, node).stranger || count_rows(peers, &PeerRow::stranger) < kStrangersMax;
  if (fits && !hello.cluster_id.empty()) { peers[node].stranger = hello; }
}

/// FAULTS 25: a majority may depend on entries that this member has acknowledged and no longer has. It therefore does
/// not count until it returns empty.
[[nodiscard]] HelloDecision check_data(PeerRow& row, const LocalView& local, const wire::Hello& hello) {
  const auto why = row.history.contradiction(hello);
  if (!why) {
    row.older_copy.reset();
    return {};
  }
  // A process that has ended is contradicted by its successor. One that runs calls again.
  if (local.was_paused) { return {.refusal = late_hello_text(hello.node)}; }
  HelloDecision decision{.refusal = older_copy_text(hello.node, *why)};
  if (!row.older_copy) { decision.effects.emplace_back(LogNotice{decision.refusal}); }
  row.older_copy = PeerRow::OlderCopy{.incarnation = hello.incarnation, .why = *why};
  return decision;
}

}  // namespace

HelloDecision on_callee(PeerTable& peers, const LocalView& local, const wire::Hello& callee) {
  if (auto why = why_incompatible(local, callee)) { return {.refusal = *std::move(why)}; }
  if (auto refusal = refuse_non_member(peers, local, callee)) {
    remember_stranger(peers, callee);
    return *std::move(refusal);
  }
  const auto known = peers.find(wire::node_id(callee.node));
  return known == peers.end() ? HelloDecision{} : check_data(known->second, local, callee);
}

HelloDecision on_caller(PeerTable& peers, const LocalView& local, const wire::Hello& caller) {
  const raft::NodeId node = wire::node_id(caller.node);
  if (local.members.find(node) != nullptr) { note_running(peers[node], caller); }
  if (auto refusal = refuse_duplicate(peers, local, caller)) { return *std::move(refusal); }
  HelloDecision decision = on_callee(peers, local, caller);
  if (decision.refusal.empty()) { return decision; }
  const PeerRow& row = row_of(peers, node);
  decision.older_copy = row.history.contradiction(caller).has_value();
  // Of two processes, either may have the directory that the operator wants to keep.
  if (!has_rival(row, caller)) { decision.replaced_at = replaced_at(local, caller); }
  return decision;
}

/// One member's word stops this node's vote. Only a decision of the majority makes it give up its data.
PeerEffects on_refusal(PeerTable& peers, const LocalView& local, raft::NodeId by, const wire::Welcome& welcome) {
  const bool is_member = wire::node_id(welcome.hello.node) == by && local.members.find(by) != nullptr &&
                         welcome.hello.cluster_id == local.self.cluster_id();
  // Whoever else responds at one of a member's addresses cannot take back what the member has said.
  if (!is_member && row_of(peers, by).forbids_vote()) { return {}; }
  peers[by].refusal = PeerRow::Refusal{
      .why = welcome.refusal, .forbids_vote = is_member && welcome.older_copy, .reason = welcome.reason};
  // A member that lags may report an earlier decision about this directory. CONFIG here is later in that case.
  const bool is_replaced = is_member && local.has_log && !local.leads && welcome.replaced_at > local.config_index;
  return is_replaced ? PeerEffects{GiveUpData{}} : PeerEffects{};
}

void on_connected(PeerRow& row, const wire::Hello& hello, std::string reached_at) {
  const std::optional<wire::Hello> before = std::exchange(row.hello, hello);
  // It has sent this hello before it was founded: a directory never becomes empty again.
  if (before && before->incarnation == hello.incarnation && hello.cluster_id.empty()) {
    row.hello->cluster_id = before->cluster_id;
  }
  if (before && before->boot_nonce != hello.boot_nonce) { row.probe.reset(); }
  if (!reached_at.empty()) { row.refusal.reset(); }
  row.reached_at = std::move(reached_at);
  row.lost_us.reset();
  row.stranger.reset();
}

void on_disconnected(PeerTable& peers, const LocalView& local, raft::NodeId peer, std::uint64_t now_us) {
  if (!row_of(peers, peer).hello) { return; }
  PeerRow& row = peers.at(peer);
  row.hello.reset();
  row.reached_at.clear();
  row.probe.reset();
  if (local.members.find(peer) != nullptr) { row.lost_us = now_us; }
}

void forget_former_peers(PeerTable& peers, const LocalView& local) {
  for (auto& [node, row] : peers) {
    if (local.members.find(node) != nullptr) { continue; }
    // A settled node has all that was committed while that peer was a member.
    if (row.forbids_vote() ? local.is_settled : row.dialled.addresses.empty()) { row.refusal.reset(); }
  }
  // The history stays: a removed member can be added again with its data.
  std::erase_if(peers, [&local](const auto& each) {
    const auto& [node, row] = each;
    return local.members.find(node) == nullptr && !row.hello && !row.stranger && !row.refusal &&
           row.dialled.addresses.empty() && row.history.empty();
  });
}

}  // namespace weir::broker
