// What workers do with a lease: commit, renew and give back. All ranges of a lease expire together.
#include <algorithm>
#include <utility>

#include "broker/core/state/groups/groups.hpp"

namespace weir::broker {
namespace {

using wire::refusal;
using wire::RefusalKind;

[[nodiscard]] std::string lease_text(std::uint64_t lease) {
  return "lease L" + std::to_string(lease);
}

[[nodiscard]] wire::Refused committed_before(std::uint64_t lease) {
  return refusal(RefusalKind::lease_lost,
                 lease_text(lease) +
                     " was committed up to there before, by another request or by an earlier try of this one; "
                     "this one stored nothing");
}

/// The answer to a renewal or a nack that comes too late.
[[nodiscard]] wire::Refused lease_is_over(std::uint64_t lease) {
  return refusal(RefusalKind::lease_lost,
                 lease_text(lease) + " has ended, so its events are with the group or with another lease; claim again");
}

[[nodiscard]] std::optional<wire::Refused> check_leased(const Group& group, const wire::GroupPosition& asked,
                                                        Groups::Now now, Groups::With with) {
  const std::vector<GroupRange> held = group.ranges.held_by(asked.lease);
  if (held.empty()) {
    if (!group.commits.covers(asked.lease, asked.position)) {
      return refusal(RefusalKind::lease_lost,
                     lease_text(asked.lease) +
                         " holds nothing: it expired and its events went to another lease, it gave them back, or the "
                         "group was moved elsewhere; nothing was stored, claim again");
    }
    return with == Groups::With::nothing_new ? std::nullopt : std::optional(committed_before(asked.lease));
  }
  if (with == Groups::With::new_events &&
      asked.position <= std::ranges::min_element(held, {}, &GroupRange::from)->from) {
    return committed_before(asked.lease);
  }
  if (!held.front().is_held(now.time_ms)) {
    return refusal(RefusalKind::lease_lost, lease_text(asked.lease) + " expired; nothing was stored, claim again");
  }
  if (const Position end = std::ranges::max_element(held, {}, &GroupRange::to)->to; asked.position > end) {
    return refusal(RefusalKind::malformed, "the cursor lies beyond what " + lease_text(asked.lease) +
                                               " holds, which ends at " + std::to_string(end.value));
  }
  return std::nullopt;
}

[[nodiscard]] std::optional<wire::Refused> check_free(const Group& group, const wire::GroupPosition& asked,
                                                      Groups::Now now) {
  if (asked.position <= group.committed()) { return std::nullopt; }
  if (asked.position > now.last_position) {
    return refusal(RefusalKind::malformed,
                   "the cursor lies beyond the end of the log, position " + std::to_string(now.last_position.value));
  }
  const auto is_held = [now](const auto& row) { return row.second->is_held(now.time_ms); };
  if (std::ranges::none_of(group.ranges.held(), is_held)) { return std::nullopt; }
  return refusal(RefusalKind::conflict,
                 "group '" + std::string(asked.group) +
                     "' has active leases: commit with the lease, or wait until they have ended");
}

void commit_lease(Group& group, const wire::GroupPosition& asked, wire::Level level) {
  std::vector<GroupRange> held = group.ranges.held_by(asked.lease);
  bool is_whole = !held.empty();
  for (GroupRange& range : held) { is_whole = group.finish(std::move(range), asked.position) && is_whole; }
  if (is_whole) { group.commits.add({.lease = asked.lease, .to = asked.position}, commits_remembered(level)); }
}

}  // namespace

std::optional<wire::Refused> Groups::check(const wire::GroupPosition& asked, Now now, With with) const {
  const Group* group = find(asked.group);
  if (group == nullptr) { return no_such_group(asked.group); }
  return asked.lease == 0 ? check_free(*group, asked, now) : check_leased(*group, asked, now, with);
}

wire::Outcome Groups::commit(const wire::GroupPosition& asked, Now now) {
  if (auto refused = check(asked, now, With::nothing_new)) { return *std::move(refused); }
  const auto place = groups_.find(asked.group);
  alter(place, [&](Group& group) {
    asked.lease == 0 ? group.finish_all(asked.position) : commit_lease(group, asked, now.level);
    if (now.level >= wire::Level::dispatch) { group.last_commit_ms = now.time_ms; }
  });
  return group_changed(wire::GroupWhat::committed, place->second, asked.lease);
}

wire::Outcome Groups::renew(const wire::GroupChange& asked, Now now) {
  const auto place = groups_.find(asked.group);
  if (place == groups_.end()) { return no_such_group(asked.group); }
  std::vector<GroupRange> held = place->second.ranges.held_by(asked.lease);
  if (held.empty() || !held.front().is_held(now.time_ms)) { return lease_is_over(asked.lease); }
  wire::GroupChanged renewed = group_changed(wire::GroupWhat::renewed, place->second, asked.lease);
  renewed.expires_ms = std::max(held.front().expires_ms, now.time_ms + asked.lease_ms);
  alter(place, [&](Group& group) {
    for (GroupRange& range : held) {
      range.expires_ms = renewed.expires_ms;
      group.ranges.put(std::move(range));
    }
  });
  return renewed;
}

/// The same nack again succeeds as long as nobody has got the events since.
wire::Outcome Groups::give_back(const wire::GroupChange& asked, Now now) {
  const auto place = groups_.find(asked.group);
  if (place == groups_.end()) { return no_such_group(asked.group); }
  if (!place->second.ranges.has_given_back(asked.lease)) {
    std::vector<GroupRange> held = place->second.ranges.held_by(asked.lease);
    if (held.empty() || !held.front().is_held(now.time_ms)) { return lease_is_over(asked.lease); }
    alter(place, [&](Group& group) {
      for (GroupRange& range : held) { group.take_back(std::move(range), asked, now.time_ms); }
    });
  }
  return group_changed(wire::GroupWhat::given_back, place->second, asked.lease);
}

}  // namespace weir::broker
