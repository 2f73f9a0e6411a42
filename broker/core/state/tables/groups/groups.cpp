#include "broker/core/state/tables/groups/groups.hpp"
#include "broker/core/state/tables/groups/stuck_range.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::broker {
namespace {

/// It is in the saved state and in the digest, so it must never change.
constexpr std::string_view kErasedReason = "erased";

[[nodiscard]] wire::Refused group_conflict(const wire::GroupChange& asked, const std::string& what) {
  return wire::refusal(wire::RefusalKind::conflict, "group '" + asked.group + "' " + what);
}

[[nodiscard]] std::optional<wire::Refused> check_put(const wire::GroupChange& asked, const Group& group) {
  const auto& patterns = asked.patterns.empty() ? group.patterns : asked.patterns;
  const std::string topic = asked.dead_letters.value_or(group.dead_letters).topic;
  if (!topic.empty() && std::ranges::find(patterns, topic) != patterns.end()) {
    return group_conflict(asked, "reads '" + topic + "', so its dead letters cannot go there; choose another topic");
  }
  const bool seeks = asked.start != wire::GroupStart::keep && !asked.start_if_new;
  // Ranges belong to lanes, and would mean other events.
  if (order_after(asked, group.order) != group.order && !group.ranges.empty() && !seeks) {
    return group_conflict(
        asked,
        "has events that are leased or waiting, so its order and lanes cannot change; let its workers finish them");
  }
  return std::nullopt;
}

/// For create, if the group exists.
[[nodiscard]] std::optional<wire::Refused> check_same(const wire::GroupChange& asked, const Group& group,
                                                      wire::Level level) {
  const wire::DeadLetters dead_letters = asked.dead_letters.value_or(group.dead_letters);
  const wire::GroupOrder order = order_after(asked, group.order);
  const bool has_same_patterns = level >= wire::Level::declarations
                                     ? std::ranges::is_permutation(group.patterns, asked.patterns)
                                     : group.patterns == asked.patterns;
  std::string names;
  const auto compare = [&names](const char* name, bool is_same) {
    if (!is_same) { names.append(names.empty() ? "" : ", ").append(name); }
  };
  compare("patterns", has_same_patterns);
  compare("max_deliveries", dead_letters.max_deliveries == group.dead_letters.max_deliveries);
  compare("dead_letter", dead_letters.topic == group.dead_letters.topic);
  compare("order", order.by == group.order.by);
  compare("lanes", order.lanes == group.order.lanes);
  if (names.empty()) { return std::nullopt; }
  wire::Refused refused = group_conflict(
      asked, "exists with other settings: " + names + "; change them with `weir apply`, or with a PUT of only those");
  const bool has_other_settings = dead_letters != group.dead_letters || order != group.order;
  if (!has_other_settings && uncovered_patterns(asked.patterns, group.patterns).empty() &&
      !uncovered_patterns(group.patterns, asked.patterns).empty()) {
    refused.reason = values::Reason::more_topics;
  }
  return refused;
}

}  // namespace

wire::GroupOrder order_after(const wire::GroupChange& asked, wire::GroupOrder before) {
  wire::GroupOrder order = asked.order.value_or(before);
  if (order.by != wire::OrderBy::none && order.lanes == 0) {
    order.lanes = before.by != wire::OrderBy::none ? before.lanes : wire::kLanesDefault;
  }
  return order;
}

wire::Refused no_such_group(std::string_view name) {
  return wire::refusal(wire::RefusalKind::no_group, "group '" + std::string(name) + "' not found");
}

wire::GroupChanged group_changed(wire::GroupWhat what, const Group& group, std::uint64_t lease) {
  return {.what = what, .committed = group.committed(), .generation = group.generation, .lease = lease};
}

const Group* Groups::find(std::string_view name) const {
  const auto place = groups_.find(name);
  return place == groups_.end() ? nullptr : &place->second;
}

std::vector<std::string> Groups::with_dead_letters_in(std::string_view topic) const {
  std::vector<std::string> names;
  auto row = by_dead_letters_.lower_bound(std::pair(std::string(topic), std::string()));
  for (; row != by_dead_letters_.end() && row->first == topic; ++row) { names.push_back(row->second); }
  return names;
}

std::optional<std::string> Groups::dead_letter_topic_after(std::string_view topic) const {
  const auto row = by_dead_letters_.lower_bound(std::pair(std::string(topic) + '\0', std::string()));
  return row == by_dead_letters_.end() ? std::nullopt : std::optional(row->first);
}

void Groups::index_dead_letters(const std::string& name, const Group& group) {
  if (!group.dead_letters.topic.empty()) { by_dead_letters_.emplace(group.dead_letters.topic, name); }
}

std::optional<wire::Refused> Groups::check_count(const std::string& name, wire::Level level) const {
  const auto refuse = [](std::size_t count, const std::string& which) {
    return wire::refusal(wire::RefusalKind::quota,
                         "there are " + std::to_string(count) + " groups" + which +
                             ", and none is deleted automatically; remove those that nobody uses");
  };
  const std::size_t count_max = level < wire::Level::many_groups ? kTenantGroupsMax : kGroupsMax;
  if (groups_.size() >= count_max) { return refuse(count_max, ""); }
  if (!name.contains('.')) { return std::nullopt; }
  const std::string tenant = name.substr(0, name.find('.'));
  // The slash follows the dot in ASCII.
  const auto of_tenant = std::distance(groups_.lower_bound(tenant + '.'), groups_.lower_bound(tenant + '/'));
  if (std::cmp_less(of_tenant, kTenantGroupsMax)) { return std::nullopt; }
  return refuse(kTenantGroupsMax, " whose names begin with '" + tenant + ".'");
}

std::optional<wire::Refused> Groups::refusal_of_put(const wire::GroupChange& asked, wire::Level level) const {
  if (const Group* const known = find(asked.group)) {
    return asked.action == wire::GroupAction::create ? check_same(asked, *known, level) : check_put(asked, *known);
  }
  if (asked.patterns.empty()) { return no_such_group(asked.group); }
  auto refused = check_count(asked.group, level);
  return refused ? refused : check_put(asked, Group{});
}

wire::Outcome Groups::put(const wire::GroupChange& asked, std::optional<Start> start, wire::Level level) {
  if (auto refused = refusal_of_put(asked, level)) { return *std::move(refused); }
  auto place = groups_.find(asked.group);
  if (place == groups_.end()) {
    saving_.before_adding(asked.group);
    place = groups_.emplace(asked.group, Group{}).first;
    add(place->first, place->second);
    wire::GroupChanged created = amend(place, asked, start);
    created.what = wire::GroupWhat::created;
    return created;
  }
  if (asked.action == wire::GroupAction::create) { return group_changed(wire::GroupWhat::unchanged, place->second); }
  return amend(place, asked, start);
}

wire::GroupChanged Groups::amend(Place place, const wire::GroupChange& asked, std::optional<Start> start) {
  const Group& before = place->second;
  const wire::GroupOrder order = order_after(asked, before.order);
  const bool same = !start && (asked.patterns.empty() || asked.patterns == before.patterns) &&
                    asked.dead_letters.value_or(before.dead_letters) == before.dead_letters && order == before.order;
  by_dead_letters_.erase(std::pair(before.dead_letters.topic, asked.group));
  alter(place, [&](Group& group) {
    if (!asked.patterns.empty()) { group.patterns = asked.patterns; }
    if (asked.dead_letters) { group.dead_letters = *asked.dead_letters; }
    group.order = order;
    if (start) {
      group.seek(start->committed);
      group.known_losses = start->known_losses;
    }
    group.follow_settings();
  });
  index_dead_letters(place->first, place->second);
  return group_changed(same ? wire::GroupWhat::unchanged : wire::GroupWhat::changed, place->second);
}

wire::Outcome Groups::remove(std::string_view name) {
  const auto place = groups_.find(name);
  if (place == groups_.end()) { return no_such_group(name); }
  take_out(place->first, place->second);
  wire::GroupChanged removed = group_changed(wire::GroupWhat::removed, place->second);
  saving_.removed(place->first);
  at_limit_.erase(place->first);
  by_dead_letters_.erase(std::pair(place->second.dead_letters.topic, place->first));
  groups_.erase(place);
  return removed;
}

namespace {

[[nodiscard]] bool takes_from_worker(const Group& group, const GroupRange& range, const wire::GroupChange& asked,
                                     Groups::Now now) {
  return now.level >= wire::Level::stuck_events && asked.action == wire::GroupAction::skip &&
         is_stuck_with_worker(group, range, now.time_ms);
}

}  // namespace

/// The node that was asked has read the event. Its part still fits only if nobody has got or finished it since.
wire::Outcome Groups::resolve(const wire::GroupChange& asked, Now now) {
  if (now.level < asked.level()) {
    return wire::refusal(wire::RefusalKind::level_too_low, "the change needs level " + to_string(asked.level()));
  }
  const auto place = groups_.find(asked.group);
  if (place == groups_.end()) { return no_such_group(asked.group); }
  const Group& before = place->second;
  const wire::GroupPart& part = asked.parts.front();
  const GroupRange* const range = before.ranges.next(part.lane, before.is_ordered() ? Position{} : part.from);
  if (asked.order != before.order || range == nullptr || range->from != part.from || range->to < part.to ||
      !(before.is_waiting(*range, now.time_ms) || takes_from_worker(before, *range, asked, now))) {
    return group_conflict(asked, "has leased or finished that event meanwhile; nothing was changed");
  }
  if (asked.action == wire::GroupAction::dead_letter) {
    if (before.dead_letters.topic.empty()) {
      return group_conflict(asked, "has no dead-letter topic; set max_deliveries and dead_letter, or skip the event");
    }
    if (asked.to == range->to && before.ranges.is_last_delivery(*range)) {
      return group_changed(wire::GroupWhat::unchanged, before);
    }
    if (part.to < range->to && !has_room(before, Growth::split, now.level)) {
      return wire::refusal(
          wire::RefusalKind::quota,
          "group '" + asked.group + "' has too many waiting ranges to split one; retry or skip the event");
    }
  }
  alter(place, [&](Group& group) {
    if (asked.action == wire::GroupAction::retry) {
      group.retry(*range, now.time_ms);
    } else if (asked.action == wire::GroupAction::dead_letter) {
      group.give_up(*range, asked.to, part.to, now.time_ms);
    } else {
      group.skip(*range, part.to);
      group.last_commit_ms = now.time_ms;
    }
  });
  return group_changed(wire::GroupWhat::changed, place->second);
}

bool Groups::erase_reasons(std::string_view name, Position lost_to, std::size_t& next, std::size_t& looks) {
  const auto place = groups_.find(name);
  if (place == groups_.end()) { return true; }
  alter(place, [&](Group& group) {
    for (; next < group.ranges.size() && looks > 0; ++next, --looks) {
      const GroupRange& range = *group.ranges.rows()[next];
      // A first delivery shares its reason with the other lanes of its lease, which may be finished by now.
      const bool may_quote = range.from < lost_to || (group.is_ordered() && range.deliveries == 0);
      if (!may_quote || range.reason.empty() || range.reason == kErasedReason) { continue; }
      GroupRange erased = range;
      erased.reason = kErasedReason;
      group.ranges.put(std::move(erased));
    }
  });
  return next == place->second.ranges.size();
}

void Groups::raise(wire::Level level) {
  const Form form = level >= wire::Level::dispatch ? Form::rows : Form::whole;
  if (std::exchange(form_, form) == form) { return; }
  totals_ = {};
  for (const auto& [name, group] : groups_) { add(name, group); }
}

}  // namespace weir::broker
