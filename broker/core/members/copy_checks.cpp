#include "broker/core/members/copy_checks.hpp"

#include <algorithm>
#include <variant>

#include "broker/core/members/peer_advice.hpp"

namespace weir::broker {
namespace {

/// Five seconds. A connection to a machine that is gone breaks by then anyway, so no restart waits longer for this. And
/// a process that is refused calls again several times.
constexpr std::uint32_t kSilentPolls = 25;

[[nodiscard]] PeerRow::Process* find_process(PeerRow& row, std::uint64_t boot_nonce) {
  const auto found =
      std::ranges::find(row.processes, boot_nonce, [](const PeerRow::Process& each) { return each.life.boot_nonce; });
  return found == row.processes.end() ? nullptr : &*found;
}

[[nodiscard]] SendCheck send_probe(raft::NodeId peer, const PeerRow::Probe& probe) {
  return {.to = peer, .check = {wire::Probe{.number = probe.number}}};
}

void on_probe_reply(PeerRow& row, const PeerLife& life, const wire::ProbeReply& reply) {
  if (!row.probe || row.probe->number != reply.number || row.hello->boot_nonce != life.boot_nonce) { return; }
  if (PeerRow::Process* caller = find_process(row, row.probe->caller_nonce)) { caller->is_duplicate = true; }
  row.probe.reset();
  note_running(row, *row.hello);
  // A caller may have counted against the member while this process was silent.
  if (!row.history.contradiction(*row.hello)) { row.older_copy.reset(); }
}

/// A process that was accepted before the evidence came is not blamed here: it may have ended, and the evidence be its
/// successor's. If it runs, it calls again, and the handshake decides.
[[nodiscard]] bool is_suspect(const PeerRow& row, const LocalView& local) {
  const wire::Hello& hello = *row.hello;
  const wire::Member* member = local.members.find(wire::node_id(hello.node));
  const bool is_replaced = local.leads && replaced_at(local, hello) != raft::Index{};
  // A copy that was taken back from quarantine learns only from a refusal that it is too late.
  const bool is_too_late = local.leads && hello.lost_data && shares_cluster(row, local) && member != nullptr &&
                           member->incarnation != hello.incarnation;
  // The machine that a member has replaced may still run, and would keep this node from dialling the member.
  const bool is_predecessor = local.is_settled && shares_cluster(row, local) && member != nullptr &&
                              member->node != local.leader && member->incarnation != hello.incarnation &&
                              member->raft_address != hello.raft_address;
  return is_replaced || is_too_late || is_predecessor || row.history.contradiction(hello);
}

void disconnect_suspects(const PeerTable& peers, const LocalView& local, PeerEffects& effects) {
  for (const auto& [node, row] : peers) {
    if (row.hello && is_suspect(row, local)) { effects.emplace_back(DisconnectPeer{node}); }
  }
}

/// What a disk once had stays true, so it does not matter whether the sender still leads.
[[nodiscard]] PeerEffects on_report(PeerTable& peers, const LocalView& local, raft::NodeId from, const PeerLife& life,
                                    const wire::AckReport& report) {
  const auto is_member = [&local](raft::NodeId node, std::uint64_t incarnation) {
    const wire::Member* member = local.members.find(node);
    return member != nullptr && member->incarnation == incarnation && node != local.self.id();
  };
  PeerEffects effects;
  if (!is_member(from, life.incarnation) || is_foreign(row_of(peers, from), local)) { return effects; }
  for (const wire::MemberAck& ack : report.members) {
    if (is_member(ack.node, ack.incarnation)) { peers[ack.node].history.add(ack); }
  }
  disconnect_suspects(peers, local, effects);
  return effects;
}

void report_acks(const PeerTable& peers, const LocalView& local, const std::optional<wire::MemberAck>& own,
                 PeerEffects& effects) {
  wire::AckReport report;
  for (const wire::Member& member : local.members.all()) {
    if (auto ack = row_of(peers, member.node).history.most(member)) { report.members.push_back(*ack); }
  }
  if (own) { report.members.push_back(*own); }
  for (const auto& [node, row] : peers) {
    if (is_current(peers, local, node)) { effects.emplace_back(SendCheck{.to = node, .check = {report}}); }
  }
}

}  // namespace

void note_running(PeerRow& row, const wire::Hello& process) {
  if (PeerRow::Process* known = find_process(row, process.boot_nonce)) {
    known->silent_polls = 0;
    return;
  }
  if (row.processes.size() == kProcessesMax) {
    row.processes.erase(std::ranges::max_element(row.processes, {}, &PeerRow::Process::silent_polls));
  }
  row.processes.push_back({.life = {.incarnation = process.incarnation, .boot_nonce = process.boot_nonce}});
}

bool has_rival(const PeerRow& row, const wire::Hello& caller) {
  return std::ranges::any_of(row.processes, [&caller](const PeerRow::Process& other) {
    return other.life.incarnation == caller.incarnation && other.life.boot_nonce != caller.boot_nonce;
  });
}

/// The refusal leaves no mark on the member. A process that is itself an older copy keeps nobody out.
std::optional<HelloDecision> refuse_duplicate(PeerTable& peers, const LocalView& local, const wire::Hello& caller) {
  const raft::NodeId node = wire::node_id(caller.node);
  if (!row_of(peers, node).hello || !local.self.is_founded() || caller.cluster_id != local.self.cluster_id()) {
    return std::nullopt;
  }
  PeerRow& row = peers.at(node);
  const wire::Hello& member = *row.hello;
  if (member.incarnation != caller.incarnation || member.boot_nonce == caller.boot_nonce ||
      row.history.contradiction(member)) {
    return std::nullopt;
  }
  HelloDecision decision;
  if (!row.probe) {
    // Replies to earlier processes of this node match no number.
    const std::uint64_t number = local.self.config().random.boot_nonce + ++row.probe_count;
    row.probe = PeerRow::Probe{.number = number, .caller_nonce = caller.boot_nonce};
    decision.effects.emplace_back(send_probe(node, *row.probe));
  }
  if (row.probe->silent_polls >= kSilentPolls) { return std::nullopt; }
  const PeerRow::Process* known = find_process(row, caller.boot_nonce);
  const bool runs_twice = known != nullptr && known->is_duplicate;
  decision.refusal = runs_twice ? runs_twice_text(member, caller) : still_connected_text(member);
  // Whatever a duplicate has, the member must not vote twice.
  decision.older_copy = runs_twice || row.history.contradiction(caller);
  return decision;
}

raft::Index replaced_at(const LocalView& local, const wire::Hello& hello) {
  const wire::Member* member = local.members.find(wire::node_id(hello.node));
  const bool is_awaited = member != nullptr && member->kind == wire::MemberKind::awaited && member->incarnation == 0;
  const bool is_decided = is_awaited && local.config_index <= local.commit_index;
  return is_decided && hello.cluster_id == local.self.cluster_id() ? local.config_index : raft::Index{};
}

PeerEffects on_check(PeerTable& peers, const LocalView& local, raft::NodeId from, const PeerLife& life,
                     const wire::MemberCheck& check) {
  if (const auto* report = std::get_if<wire::AckReport>(&check.body)) {
    return on_report(peers, local, from, life, *report);
  }
  if (!row_of(peers, from).hello) { return {}; }
  PeerRow& row = peers.at(from);
  if (const auto* reply = std::get_if<wire::ProbeReply>(&check.body)) { on_probe_reply(row, life, *reply); }
  const auto* probe = std::get_if<wire::Probe>(&check.body);
  if (probe == nullptr) { return {}; }
  return {SendCheck{.to = from, .check = {wire::ProbeReply{.number = probe->number}}}};
}

PeerEffects on_poll(PeerTable& peers, const LocalView& local, const std::optional<wire::MemberAck>& own) {
  PeerEffects effects;
  for (auto& [node, row] : peers) {
    if (row.probe) {
      row.probe->silent_polls = std::min(row.probe->silent_polls + 1, kSilentPolls);
      effects.emplace_back(send_probe(node, *row.probe));
    }
    for (PeerRow::Process& process : row.processes) { ++process.silent_polls; }
    std::erase_if(row.processes, [](const PeerRow::Process& each) { return each.silent_polls >= kSilentPolls; });
  }
  disconnect_suspects(peers, local, effects);
  if (local.leads) { report_acks(peers, local, own, effects); }
  return effects;
}

}  // namespace weir::broker
