#include "broker/core/history/erase/purges.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// Further requests are refused until one is answered.
constexpr std::size_t kPurgeWaitersMax = 16;
/// A member that is connected, but has answered no poll for this long, counts as unreachable.
constexpr std::uint64_t kPollSilenceUs = 4'000'000;

}  // namespace

std::expected<void, ChangeRefusal> Purges::admit() const {
  const auto refuse = [](ChangeRefusalKind kind, std::string detail) {
    return std::unexpected(ChangeRefusal{.kind = kind, .detail = std::move(detail)});
  };
  if (!replica_.leads()) { return refuse(ChangeRefusalKind::not_leader, "not the leader"); }
  // Until then, the leader may not know of all removals that were acknowledged.
  if (!replica_.is_in_own_term(replica_.raft().commit_index())) {
    return refuse(ChangeRefusalKind::busy, "the leader is new; try again");
  }
  if (waiters_.size() == kPurgeWaitersMax) {
    return refuse(ChangeRefusalKind::busy, std::to_string(kPurgeWaitersMax) + " purges are waiting already; try again");
  }
  return {};
}

void Purges::purge(raft::Index index, std::uint32_t timeout_ms, PurgeDone done) {
  if (auto admitted = admit(); !admitted) {
    done(std::unexpected(std::move(admitted.error())));
    return;
  }
  const raft::Index committed = replica_.raft().commit_index();
  waiters_.push_back({.index = index == raft::Index{} ? committed : std::min(index, committed),
                      .since_us = clock_.steady_us(),
                      .deadline_us = clock_.deadline_us(timeout_ms),
                      .done = std::move(done)});
}

void Purges::hear(raft::NodeId member, const wire::PackReport& report) {
  if (!waiters_.empty()) { heard_[member] = {.erased_to = report.erased_to, .at_us = clock_.steady_us()}; }
}

void Purges::tick() {
  if (waiters_.empty()) { return; }
  if (!replica_.leads()) {
    abandon("leadership was lost meanwhile; try again");
    return;
  }
  for (const wire::Member& member : members_.all()) {
    if (roster_.is_current(member.node)) { static_cast<void>(network_.send(member.node, wire::PackPoll{})); }
  }
  // A caller who is answered may call again at once.
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    if (!waiter.erase_to) { waiter.erase_to = end_of_erasure(waiter.index); }
    if (waiter.erase_to) { proposals_.erase_to(*waiter.erase_to); }
    Purged purged = progress(waiter);
    if (purged.pending.empty() || clock_.steady_us() >= waiter.deadline_us) {
      waiter.done(std::move(purged));
    } else {
      waiters_.push_back(std::move(waiter));
    }
  }
  if (waiters_.empty()) { heard_.clear(); }
}

std::optional<raft::Index> Purges::end_of_erasure(raft::Index index) {
  std::optional<raft::Index> last = trimmed_to_(index);
  for (EnvelopeSweep& sweep : sweeps_) {
    const auto own = sweep.erase_to(index);
    last = last && own ? std::max(last, own) : std::nullopt;
  }
  return last;
}

Purged Purges::progress(const Waiter& waiter) const {
  Purged purged{.index = waiter.index};
  for (const wire::Member& member : members_.all()) {
    const bool is_self = member.node == self_.id();
    const auto found = heard_.find(member.node);
    const Heard heard = found == heard_.end() ? Heard{} : found->second;
    const bool is_silent = clock_.steady_us() >= std::max(heard.at_us, waiter.since_us) + kPollSilenceUs;
    if (waiter.erase_to && (is_self ? erasure_.erased_to() : heard.erased_to) >= *waiter.erase_to) {
      purged.erased.push_back(member.name);
    } else if (is_self || (roster_.is_current(member.node) && !is_silent)) {
      purged.pending.push_back(member.name);
    } else {
      purged.unreachable.push_back(member.name);
    }
  }
  return purged;
}

void Purges::abandon(const std::string& why) {
  heard_.clear();
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    waiter.done(std::unexpected(ChangeRefusal{.kind = ChangeRefusalKind::busy, .detail = why}));
  }
}

}  // namespace weir::broker
