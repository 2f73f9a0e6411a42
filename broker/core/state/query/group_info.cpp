#include "broker/core/state/query/group_info.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/tables/groups/group.hpp"
#include "broker/core/state/tables/groups/stuck_range.hpp"

namespace weir::broker {
namespace {

/// Enough to see what the events that fail have in common.
constexpr std::size_t kOldestWaitingMax = 10;

[[nodiscard]] std::uint64_t queued_behind(const Group& group, const GroupRange& head) {
  return group.ranges.other_events(head.lane) - (head.was_given_back() ? 0 : head.events());
}

void add_leases(GroupInfo& info, const Group& group, std::uint64_t now_ms) {
  for (const auto& [key, range] : group.ranges.held()) {
    if (!group.is_with_worker(*range, now_ms)) {
      info.waiting += range->events();
      continue;
    }
    info.dead -= group.ranges.is_last_delivery(*range) ? 1 : 0;
    if (info.leases.empty() || info.leases.back().lease != range->lease) {
      info.leases.push_back({.lease = range->lease,
                             .from = range->from,
                             .to = range->to,
                             .expires_ms = range->expires_ms,
                             .deliveries = range->deliveries});
    }
    GroupLease& lease = info.leases.back();
    lease.from = std::min(lease.from, range->from);
    lease.to = std::max(lease.to, range->to);
    lease.events += range->events();
  }
  std::ranges::sort(info.leases, {}, &GroupLease::to);
}

void add_waiting(GroupInfo& info, const Group& group, const GroupRange& range, std::uint64_t now_ms) {
  const bool is_stuck = is_stuck_with_worker(group, range, now_ms);
  if (!is_stuck && !group.is_waiting(range, now_ms)) { return; }
  const std::uint64_t blocked = group.is_ordered() ? queued_behind(group, range) : 0;
  info.blocked += blocked;
  if (info.oldest_waiting.size() == kOldestWaitingMax) { return; }
  const std::uint64_t due_ms = range.due_ms() == 0 ? now_ms : range.due_ms();
  info.oldest_waiting.push_back(
      {.part = range.part(),
       .events = range.events(),
       .deliveries = range.deliveries,
       .reason = is_stuck ? "a worker holds it again" : range.why_waiting(),
       .due_ms = group.ranges.is_last_delivery(range) && !is_stuck ? std::nullopt : std::optional(due_ms),
       .blocked = blocked});
}

}  // namespace

GroupInfo describe(std::string name, const Group& group, GroupDetail detail, std::uint64_t now_ms) {
  GroupInfo info{.name = std::move(name),
                 .patterns = group.patterns,
                 .committed = group.committed(),
                 .frontier = group.frontier,
                 .known_losses = group.known_losses,
                 .generation = group.generation,
                 .leases = {},
                 .dead_letters = group.dead_letters,
                 .order = group.order,
                 .last_commit_ms = group.last_commit_ms};
  if (detail == GroupDetail::settings) { return info; }
  info.dead = group.ranges.dying().size();
  info.waiting = group.ranges.given_back_events();
  info.unfinished = group.ranges.events();
  add_leases(info, group, now_ms);
  info.waiting -= std::min(info.waiting, info.dead);
  if (group.is_ordered()) {
    for (const auto& [key, head] : group.ranges.heads()) { add_waiting(info, group, *head, now_ms); }
    return info;
  }
  for (const auto& range : group.ranges.rows()) {
    if (info.oldest_waiting.size() == kOldestWaitingMax) { break; }
    add_waiting(info, group, *range, now_ms);
  }
  return info;
}

Selector selector_of(const GroupInfo& group) {
  return group_selector(group.name, group.patterns, group.dead_letters.topic);
}

}  // namespace weir::broker
