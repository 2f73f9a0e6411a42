#include "broker/core/members/duplicates.hpp"

#include <algorithm>

#include "wire/config_entry.hpp"

namespace weir::broker {
namespace {

/// Five seconds. A connection to a machine that is gone breaks by then anyway, so no restart waits longer for this. And
/// a process that is refused calls again several times.
constexpr std::uint32_t kSilentTicks = 25;
/// More copies of one member than anybody boots at once.
constexpr std::size_t kCallersMax = 8;

}  // namespace

void Duplicates::runs(const wire::Hello& process) {
  const raft::NodeId peer = wire::node_id(process.node);
  if (Caller* known = find(peer, process.boot_nonce)) {
    known->ticks = 0;
    return;
  }
  std::vector<Caller>& callers = callers_[peer];
  if (callers.size() == kCallersMax) { callers.erase(std::ranges::max_element(callers, {}, &Caller::ticks)); }
  callers.push_back({.life = {.incarnation = process.incarnation, .boot_nonce = process.boot_nonce}});
}

bool Duplicates::has_rival(const wire::Hello& caller) const {
  const auto callers = callers_.find(wire::node_id(caller.node));
  return callers != callers_.end() && std::ranges::any_of(callers->second, [&caller](const Caller& other) {
           return other.life.incarnation == caller.incarnation && other.life.boot_nonce != caller.boot_nonce;
         });
}

Duplicates::Finding Duplicates::check(const wire::Hello& connected, const wire::Hello& caller) {
  const raft::NodeId peer = wire::node_id(caller.node);
  const auto [place, is_new] = probes_.try_emplace(peer);
  PendingProbe& probe = place->second;
  if (is_new) {
    probe = {.number = ++last_number_, .probed_nonce = connected.boot_nonce, .caller_nonce = caller.boot_nonce};
    send(peer, probe);
  }
  if (probe.ticks >= kSilentTicks) { return Finding::silent; }
  const Caller* known = find(peer, caller.boot_nonce);
  return known != nullptr && known->is_duplicate ? Finding::duplicate : Finding::probing;
}

bool Duplicates::responded(raft::NodeId peer, const PeerLife& life, const wire::ProbeReply& reply) {
  const auto probe = probes_.find(peer);
  if (probe == probes_.end() || probe->second.number != reply.number || probe->second.probed_nonce != life.boot_nonce) {
    return false;
  }
  if (Caller* caller = find(peer, probe->second.caller_nonce)) { caller->is_duplicate = true; }
  probes_.erase(probe);
  return true;
}

void Duplicates::tick() {
  for (auto& [peer, probe] : probes_) {
    probe.ticks = std::min(probe.ticks + 1, kSilentTicks);
    send(peer, probe);
  }
  for (auto& [peer, callers] : callers_) {
    for (Caller& caller : callers) { ++caller.ticks; }
    std::erase_if(callers, [](const Caller& caller) { return caller.ticks >= kSilentTicks; });
  }
  std::erase_if(callers_, [](const auto& each) { return each.second.empty(); });
}

Duplicates::Caller* Duplicates::find(raft::NodeId peer, std::uint64_t boot_nonce) {
  const auto callers = callers_.find(peer);
  if (callers == callers_.end()) { return nullptr; }
  const auto caller =
      std::ranges::find(callers->second, boot_nonce, [](const Caller& each) { return each.life.boot_nonce; });
  return caller == callers->second.end() ? nullptr : &*caller;
}

void Duplicates::send(raft::NodeId peer, const PendingProbe& probe) {
  static_cast<void>(network_.send(peer, wire::MemberCheck{wire::Probe{.number = probe.number}}));
}

}  // namespace weir::broker
