// How members detect copies of each other's data directories together: by probes, and by the leader's reports.
#include <algorithm>
#include <variant>

#include "broker/core/members/roster.hpp"

namespace weir::broker {

// --- a second process beside the member's

/// The refusal of a caller whose incarnation is connected with another process, unless that one is silent. It leaves no
/// mark on the member. A process that is itself an older copy keeps nobody out.
std::optional<wire::Welcome> Roster::refuse_duplicate(const wire::Hello& caller) {
  const raft::NodeId node = wire::node_id(caller.node);
  const auto connected = peers_.find(node);
  if (connected == peers_.end() || !self_.is_founded() || caller.cluster_id != self_.cluster_id()) {
    return std::nullopt;
  }
  const wire::Hello& member = connected->second;
  if (member.incarnation != caller.incarnation || member.boot_nonce == caller.boot_nonce || !takes_checks(member) ||
      history_.contradiction(member)) {
    return std::nullopt;
  }
  wire::Welcome answer{.hello = self_.hello(), .refusal = {}};
  switch (duplicates_.check(member, caller)) {
    case Duplicates::Finding::silent:
      return std::nullopt;
    case Duplicates::Finding::probing:
      answer.refusal = "another process of '" + caller.node + "' is still connected, from " + member.raft_address +
                       "; this one is accepted if that one does not respond";
      answer.older_copy = history_.contradiction(caller).has_value();
      break;
    case Duplicates::Finding::duplicate:
      answer.refusal = "'" + caller.node + "' runs twice, on copies of one data directory: the process at " +
                       member.raft_address + " responds, so the one at " + caller.raft_address +
                       " is refused; stop the one that was started from a copy";
      answer.older_copy = true;  // whatever it has, the member must not vote twice
      break;
  }
  return answer;
}

/// A caller may have counted against the member while this process was silent.
void Roster::responded(raft::NodeId peer) {
  const auto connected = peers_.find(peer);
  if (connected == peers_.end()) { return; }
  duplicates_.runs(connected->second);
  if (!history_.contradiction(connected->second)) { older_copies_.erase(peer); }
}

// --- what members have acknowledged

void Roster::report_acks() {
  const raft::Raft& raft = replica_.raft();
  wire::AckReport report;
  for (const auto& member : members_.all()) {
    if (auto ack = history_.most(member.node, member.incarnation)) { report.members.push_back(*ack); }
  }
  // The only voter leads before its term is on its disk.
  if (replica_.is_in_own_term(raft.durable_index())) {
    report.members.push_back({.node = self_.id(),
                              .incarnation = self_.incarnation(),
                              .boot_nonce = self_.config().random.boot_nonce,
                              .term = raft.current_term(),
                              .index = raft.durable_index()});
  }
  for (const auto& [node, peer] : peers_) {
    if (is_current(node) && takes_checks(peer)) { static_cast<void>(network_.send(node, wire::MemberCheck{report})); }
  }
}

/// What a disk once had stays true, so it does not matter whether the sender still leads.
void Roster::learn(raft::NodeId from, const PeerLife& life, const wire::AckReport& report) {
  const auto is_member = [this](raft::NodeId node, std::uint64_t incarnation) {
    const auto* known = members_.find(node);
    return known != nullptr && known->incarnation == incarnation && node != self_.id();
  };
  if (!is_member(from, life.incarnation) || is_foreign(from)) { return; }
  for (const wire::MemberAck& ack : report.members) {
    if (is_member(ack.node, ack.incarnation)) { history_.add(ack); }
  }
  disconnect_suspects();
}

/// A process that was accepted before the evidence came is not blamed here: it may have ended, and the evidence be its
/// successor's. If it runs, it calls again, and the handshake decides.
void Roster::disconnect_suspects() {
  for (const auto& [node, peer] : peers_) {
    const bool is_replaced = replica_.leads() && replaced_at(peer) != raft::Index{};
    // A copy that was taken back from quarantine learns only from a refusal that it is too late.
    const auto* known = members_.find(node);
    const bool is_too_late = replica_.leads() && peer.lost_data && shares_cluster(node) && known != nullptr &&
                             known->incarnation != peer.incarnation;
    if (is_replaced || is_too_late || history_.contradiction(peer)) { network_.disconnect(node); }
  }
}

// --- both

bool Roster::takes_checks(const wire::Hello& peer) const {
  return std::min(peer.level, self_.config().level_known) >= wire::Level::member_checks;
}

void Roster::receive(raft::NodeId from, const PeerLife& life, const wire::MemberCheck& check) {
  if (const auto* probe = std::get_if<wire::Probe>(&check.body)) {
    const auto connected = peers_.find(from);
    if (connected != peers_.end() && takes_checks(connected->second)) {
      static_cast<void>(network_.send(from, wire::MemberCheck{wire::ProbeReply{.number = probe->number}}));
    }
  } else if (const auto* reply = std::get_if<wire::ProbeReply>(&check.body)) {
    if (duplicates_.responded(from, life, *reply)) { responded(from); }
  } else if (const auto* report = std::get_if<wire::AckReport>(&check.body)) {
    learn(from, life, *report);
  }
}

void Roster::check_members() {
  duplicates_.tick();
  disconnect_suspects();
  if (replica_.leads() && state_.level() >= wire::Level::member_checks) { report_acks(); }
}

}  // namespace weir::broker
