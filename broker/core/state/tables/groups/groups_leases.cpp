// The life of a lease. The leader chooses its events (ClaimPlan), as apply reads none. Apply checks that nobody has got
// them since, and that the group may hand them out now. All ranges of a lease expire together.
#include <algorithm>
#include <utility>

#include "broker/core/state/tables/groups/groups.hpp"
#include "broker/core/state/tables/old_formats/whole_groups.hpp"

namespace weir::broker {
namespace {

using wire::refusal;
using wire::RefusalKind;

/// A range that has failed is split for its redeliveries. If a full table could not grow by this many, nobody could
/// ever finish it.
constexpr std::size_t kSplitsBeyondLimit = kGroupLeasesMax;
/// With this many remembered commits, 64 MiB, a group's list grows no longer than at the first level. Only the groups
/// of Level::many_groups can have more.
constexpr std::size_t kAllCommitsMax = kTenantGroupsMax * commits_remembered(wire::Level::dispatch);

/// Somebody else was first, or a lease that seemed to have expired has not, by log time.
[[nodiscard]] wire::Refused moved_on() {
  return refusal(RefusalKind::moved_on, "these events are held by another lease");
}

/// Below Level::dispatch, a claim must take the lowest range that is due.
[[nodiscard]] bool is_lowest(const Group& group, const wire::GroupPart& part, std::uint64_t now_ms) {
  return std::ranges::none_of(
      group.ranges.rows(), [&](const auto& range) { return range->from < part.from && group.is_due(*range, now_ms); });
}

[[nodiscard]] bool may_claim(const Group& group, const wire::GroupChange& asked, const wire::GroupPart& part,
                             Groups::Now now) {
  const GroupRange* const range = group.ranges.next(part.lane, group.is_ordered() ? Position{} : part.from);
  const bool begins_range = range != nullptr && range->from == part.from && part.to <= range->to;
  if (asked.kind == wire::ClaimKind::dead) {
    return begins_range && part.to == range->to && group.is_dead(*range, now.time_ms);
  }
  if (now.level < wire::Level::dispatch && !is_lowest(group, part, now.time_ms)) { return false; }
  if (range == nullptr) {
    return !group.is_ordered() && part.lane == 0 && part.from == group.frontier && part.to <= now.last_position;
  }
  const bool is_single = asked.kind == wire::ClaimKind::single && asked.parts.size() <= 1;
  return begins_range && group.is_due(*range, now.time_ms) && (is_single || !Group::comes_singly(*range, now.level));
}

/// What a lease holds of a part. A dead range keeps why its event was given back, in case the leader does not come to
/// the end.
[[nodiscard]] GroupRange held_range(const Group& group, const wire::GroupChange& asked, const wire::GroupPart& part,
                                    Groups::Now now) {
  const GroupRange* const range = group.ranges.next(part.lane, part.from);
  GroupRange held{.lane = part.lane, .count = part.count, .from = part.from, .to = part.to};
  if (asked.kind == wire::ClaimKind::dead) {
    held = *range;
  } else if (range != nullptr && Group::comes_singly(*range, now.level)) {
    held.deliveries = 1 + (part.to == range->to ? range->deliveries : 0);
  }
  held.state = GroupRange::State::held;
  held.expires_ms = now.time_ms + asked.lease_ms;
  held.claim_id = asked.claim_id;
  return held;
}

[[nodiscard]] bool has_all_leases(const Group& group, std::uint64_t now_ms) {
  const RangeTable::Index& held = group.ranges.held();
  const auto is_held = [now_ms](const auto& row) { return row.second->is_held(now_ms); };
  return held.size() >= kGroupLeasesMax &&
         std::cmp_greater_equal(std::ranges::count_if(held, is_held), kGroupLeasesMax);
}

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

void commit_lease(Group& group, const wire::GroupPosition& asked, std::size_t remembered) {
  std::vector<GroupRange> held = group.ranges.held_by(asked.lease);
  bool is_whole = !held.empty();
  for (GroupRange& range : held) { is_whole = group.finish(std::move(range), asked.position) && is_whole; }
  if (is_whole) { group.commits.add({.lease = asked.lease, .to = asked.position}, remembered); }
}

}  // namespace

// --- handing events out

bool Groups::has_room(const Group& group, Growth growth, wire::Level level) const {
  const std::size_t size = group.ranges.size();
  if (level < wire::Level::dispatch) {
    const bool may_split = growth == Growth::split && level >= wire::Level::deliveries && size <= kGroupLeasesMax;
    return may_split || whole_range_count(group) < kGroupLeasesMax;
  }
  const std::size_t more = growth == Growth::split ? kSplitsBeyondLimit : 0;
  return group.is_ordered() || size < kGroupLeasesMax + more ||
         (size < kGroupRangesMax + more && totals_.ranges < kAllRangesMax + more);
}

std::optional<wire::Refused> Groups::check_room(const Group& group, const wire::GroupChange& asked,
                                                const wire::GroupPart& part, Now now) const {
  if (asked.kind == wire::ClaimKind::dead || group.is_ordered()) { return std::nullopt; }
  const auto refuse = [&asked](const std::string& why) {
    return refusal(RefusalKind::quota, "group '" + asked.group + "' has " + why);
  };
  if (now.level >= wire::Level::dispatch && has_all_leases(group, now.time_ms)) {
    return refuse(std::to_string(kGroupLeasesMax) + " leases; commit what is finished, or claim more at a time");
  }
  const GroupRange* const range = group.ranges.next(part.lane, part.from);
  if ((range != nullptr && part.to == range->to) ||
      has_room(group, range == nullptr ? Growth::new_events : Growth::split, now.level)) {
    return std::nullopt;
  }
  const std::string cure =
      ": fix what makes events fail, or set max_deliveries and dead_letter so that they leave the group";
  if (now.level < wire::Level::dispatch) {
    return refuse(std::to_string(kGroupLeasesMax) + " ranges in use, leased or waiting for a retry" + cure);
  }
  return refuse(std::to_string(group.ranges.size()) + " events or ranges of them that wait for a retry, and all " +
                "groups have " + std::to_string(totals_.ranges) + "; the limits are " +
                std::to_string(kGroupRangesMax) + " and " + std::to_string(kAllRangesMax) +
                ". Only retries are handed out until there are fewer" + cure);
}

wire::Outcome Groups::queue(const wire::GroupChange& asked, Now now) {
  const auto place = groups_.find(asked.group);
  if (place == groups_.end()) { return no_such_group(asked.group); }
  const Group& before = place->second;
  const auto fits = [&](const wire::GroupPart& part) { return part.lane < before.order.lanes && part.to <= asked.to; };
  if (asked.order != before.order || !before.fits_plan(asked) || asked.from != before.frontier ||
      asked.to > now.last_position || !std::ranges::all_of(asked.parts, fits)) {
    return moved_on();
  }
  alter(place, [&](Group& group) {
    for (const wire::GroupPart& part : asked.parts) {
      const GroupRange* const head = group.ranges.next(part.lane);
      if (part.from >= asked.from) {
        group.enqueue(part);
      } else if (head != nullptr && head->from == part.from && part.to < head->to && group.is_due(*head, now.time_ms)) {
        // The lane has no event in this stretch, and nobody needs to look there again.
        group.finish(*head, part.to);
      }
    }
    group.frontier = asked.to;
  });
  return group_changed(wire::GroupWhat::queued, place->second);
}

wire::Outcome Groups::claim(const wire::GroupChange& asked, Now now) {
  const auto place = groups_.find(asked.group);
  if (place == groups_.end()) { return no_such_group(asked.group); }
  const Group& before = place->second;
  std::vector<wire::GroupPart> parts = asked.parts;
  if (parts.empty()) { parts.push_back({.lane = 0, .count = 0, .from = asked.from, .to = asked.to}); }
  const auto is_free = [&](const wire::GroupPart& part) { return may_claim(before, asked, part, now); };
  if (asked.order.value_or(wire::GroupOrder{}) != before.order || !before.fits_plan(asked) ||
      !std::ranges::all_of(parts, is_free) || before.ranges.claimed(asked.claim_id, now.time_ms) != nullptr) {
    return moved_on();
  }
  if (auto refused = check_room(before, asked, parts.front(), now)) { return *std::move(refused); }
  std::uint32_t deliveries = 0;
  alter(place, [&, lease = ++last_lease_](Group& group) {
    for (const wire::GroupPart& part : parts) {
      GroupRange held = held_range(group, asked, part, now);
      held.lease = lease;
      deliveries = held.deliveries;
      group.hand_out(std::move(held));
    }
    ++group.generation;
  });
  wire::GroupChanged claimed = group_changed(wire::GroupWhat::claimed, place->second, last_lease_);
  claimed.expires_ms = now.time_ms + asked.lease_ms;
  claimed.deliveries = deliveries;
  return claimed;
}

// --- what workers do with a lease

std::optional<wire::Refused> Groups::check(const wire::GroupPosition& asked, Now now, With with) const {
  const Group* group = find(asked.group);
  if (group == nullptr) { return no_such_group(asked.group); }
  return asked.lease == 0 ? check_free(*group, asked, now) : check_leased(*group, asked, now, with);
}

wire::Outcome Groups::commit(const wire::GroupPosition& asked, Now now) {
  if (auto refused = check(asked, now, With::nothing_new)) { return *std::move(refused); }
  const auto place = groups_.find(asked.group);
  const std::size_t remembered = commits_remembered(totals_.commits > kAllCommitsMax ? wire::Level::first : now.level);
  alter(place, [&](Group& group) {
    asked.lease == 0 ? group.finish_all(asked.position) : commit_lease(group, asked, remembered);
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
