#include "broker/core/members/readiness.hpp"

namespace weir::broker {
namespace {

constexpr std::uint64_t kReportLastsMs = 2'000;

}  // namespace

void Readiness::tick() {
  const Staleness before = watch_.staleness();
  // A node that starts is unready anyway, and a lone one has all that there is.
  const bool is_alone = node_.members.all().size() == 1 && node_.members.include_self();
  if (!has_caught_up_ || is_alone) {
    watch_.note_current();
  } else if (watch_.take_probe()) {
    probe();
  }
  watch_.pass(node_.self.config().tick_ms, node_.state.applied_index());
  if (watch_.staleness() == before) { return; }
  node_.life.notice(watch_.staleness() == Staleness::none ? "this node is current again"
                                                          : "this node is " + staleness_text(staleness(), lag_ms()));
}

void Readiness::probe() {
  const raft::Raft& raft = node_.replica.raft();
  if (!node_.replica.leads()) {
    node_.replica.read_index({.node = node_.self.id(), .boot_nonce = probe_nonce(), .sequence = watch_.now_ms()});
  } else if (node_.replica.is_in_own_term(raft.commit_index())) {
    // It would have stepped down without a majority.
    watch_.confirmed(watch_.now_ms(), raft.commit_index());
  }
}

/// Differs from that of the barriers.
std::uint64_t Readiness::probe_nonce() const {
  return node_.self.config().random.boot_nonce ^ 1U;
}

bool Readiness::take(const raft::ReadConfirmed& read) {
  if (read.context.boot_nonce != probe_nonce()) { return false; }
  watch_.confirmed(read.context.sequence, read.index);
  return true;
}

bool Readiness::is_joining() const {
  const wire::Member* self = node_.members.find(node_.self.id());
  return self != nullptr && self->kind == wire::MemberKind::joining;
}

void Readiness::leader_is_sending() {
  // Subscribers get nothing from a snapshot until all of it is here.
  if (!node_.replica.raft().snapshot_progress() && !node_.replica.disk_is_stalled()) { watch_.moved(); }
}

// --- between members

wire::Readiness Readiness::own() const {
  if (staleness() != Staleness::none) {
    return staleness() == Staleness::stale ? wire::Readiness::stale : wire::Readiness::lagging;
  }
  const bool serves = node_.life.phase() == Phase::running && has_caught_up_ && !is_joining() &&
                      !node_.refuses_writes() && node_.replica.raft().leader() != raft::kNobody;
  return serves ? wire::Readiness::ready : wire::Readiness::unready;
}

void Readiness::report() {
  std::erase_if(reports_, [this](const auto& each) { return watch_.now_ms() - each.second.heard_ms > kReportLastsMs; });
  const wire::MemberCheck check{wire::ReadyReport{own()}};
  for (const auto& [peer, row] : node_.roster.table()) {
    if (node_.roster.is_current(peer)) { static_cast<void>(node_.network.send(peer, check)); }
  }
}

void Readiness::hear(raft::NodeId peer, const wire::ReadyReport& report) {
  if (node_.roster.is_current(peer)) { reports_[peer] = {.readiness = report.readiness, .heard_ms = watch_.now_ms()}; }
}

wire::Readiness Readiness::of(raft::NodeId member) const {
  if (member == node_.self.id()) { return own(); }
  if (!node_.roster.is_current(member)) { return wire::Readiness::unready; }
  const auto report = reports_.find(member);
  return report == reports_.end() ? wire::Readiness::unready : report->second.readiness;
}

}  // namespace weir::broker
