#include "tests/sim/checkers/group_model.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "values/checksum.hpp"

namespace weir::sim {
namespace {

[[nodiscard]] bool is_for_workers(const ModelEvent& event) {
  return !event.removed_by && event.topic != kDeadTopic && event.topic != kResultsTopic &&
         !event.topic.starts_with("bulk/") && !event.topic.starts_with("x/") && !broker::is_internal(event.topic);
}

}  // namespace

void GroupModel::apply(const wire::GroupChange& change, Log log) {
  if (change.group != kWorkersGroup) { return; }
  follow(log);
  if (change.action == wire::GroupAction::create || change.action == wire::GroupAction::put) {
    put(change, log);
  } else if (change.action == wire::GroupAction::queue) {
    table_.queue(change, now(log));
  } else if (change.action == wire::GroupAction::claim) {
    claim(change, log);
  } else if (change.action == wire::GroupAction::commit) {
    const bool passes_over = commit(change.lease, change.to.value, log) && is_for_dead(change.lease);
    if (passes_over && !events_of(change.lease).empty() && !log.events[events_of(change.lease)[0] - 1].removed_by) {
      verdict_.fail("the dead event at position " + std::to_string(change.to.value) + " got no letter");
    }
    table_.commit({.group = change.group, .lease = change.lease, .position = change.to}, now(log));
  } else if (change.action == wire::GroupAction::renew) {
    renew(change, log);
  } else if (change.action == wire::GroupAction::nack) {
    give_back(change, log);
  } else if (change.action == wire::GroupAction::retry) {
    retry(change, log);
  }
  check_cursor(log);
}

bool GroupModel::commit_in_batch(const wire::GroupPosition& asked, Log log) {
  if (!commit(asked.lease, asked.position.value, log)) { return false; }
  table_.commit(asked, now(log));
  check_cursor(log);
  return true;
}

void GroupModel::raise(wire::Level level) {
  if (level <= level_) { return; }
  level_ = level;
  table_.raise(level);
}

broker::Groups::Now GroupModel::now(Log log) const {
  return {.time_ms = log.time_ms, .last_position = Position{log.events.size()}, .level = level_};
}

// --- lanes

std::uint32_t GroupModel::lane_of(const ModelEvent& event) const {
  if (order_.by == wire::OrderBy::none) { return 0; }
  const std::string_view key = order_.by == wire::OrderBy::key ? std::string_view(event.key) : std::string_view();
  return static_cast<std::uint32_t>(xxh3(key, xxh3(topic_in(event.topic))) % order_.lanes);
}

void GroupModel::follow(Log log) {
  if (lanes_.empty()) { return; }
  for (const ModelEvent& event : log.events.subspan(std::exchange(followed_to_, log.events.size()))) {
    if (!is_for_workers(event)) { continue; }
    Lane& lane = lanes_[lane_of(event)];
    lane.emplace_hint(lane.end(), event.position, Place{});
  }
}

/// Workers create the group at the log's beginning, and seek only to positions.
void GroupModel::put(const wire::GroupChange& asked, Log log) {
  const bool seeks = asked.start == wire::GroupStart::position;
  const auto start = seeks ? std::optional(broker::Groups::Start{.committed = asked.to}) : std::nullopt;
  const wire::Outcome outcome = table_.put(asked, start, level_);
  const auto* const changed = std::get_if<wire::GroupChanged>(&outcome);
  if (changed == nullptr) { return; }
  if (seeks) {
    beginning_ = {.at = asked.known_losses.as_of, .is_dated = true};
  } else if (changed->what == wire::GroupWhat::created) {
    beginning_ = {.at = log.index, .is_dated = level_ >= wire::Level::dated_losses};
  }
  if (asked.dead_letters) { max_deliveries_ = asked.dead_letters->max_deliveries; }
  if (!seeks && !lanes_.empty() && asked.order.value_or(order_) == order_) { return; }
  if (seeks) {
    ++coverage_.group_seeks;
    revoked_to_ = leases_.size();
  } else {
    check_cursor(log);
  }
  order_ = asked.order.value_or(order_);
  lanes_.assign(std::max(order_.lanes, 1U), {});
  followed_to_ = changed->committed.value;
}

void GroupModel::check_cursor(Log log) {
  if (lanes_.empty()) { return; }
  const std::uint64_t cursor = table_.find(kWorkersGroup)->committed().value;
  cursor_max_ = std::max(cursor_max_, cursor);
  for (Lane& lane : lanes_) {
    for (; !lane.empty() && lane.begin()->first <= cursor; lane.erase(lane.begin())) {
      if (!log.events[lane.begin()->first - 1].removed_by) {
        return verdict_.fail("the group passes over position " + std::to_string(lane.begin()->first));
      }
    }
  }
}

std::optional<std::uint64_t> GroupModel::unfinished(Log log) {
  follow(log);
  for (const Lane& lane : lanes_) {
    for (const auto& [position, place] : lane) {
      if (!log.events[position - 1].removed_by) { return position; }
    }
  }
  return std::nullopt;
}

// --- claims

bool GroupModel::is_held(std::uint64_t number, std::uint64_t time_ms) const {
  const auto known = leases_.find(number);
  if (known == leases_.end() || number <= revoked_to_) { return false; }
  const Lease& lease = known->second;
  return !lease.is_given_back && lease.finished_to < lease.to && time_ms <= lease.expires_ms;
}

bool GroupModel::is_for_dead(std::uint64_t lease) const {
  const auto known = leases_.find(lease);
  return known != leases_.end() && known->second.is_for_dead;
}

void GroupModel::claim(const wire::GroupChange& asked, Log log) {
  const wire::Outcome outcome = table_.claim(asked, now(log));
  const auto* const granted = std::get_if<wire::GroupChanged>(&outcome);
  if (granted == nullptr) { return; }
  const std::string name = "lease L" + std::to_string(granted->lease);
  if (asked.claim_id != 0 && is_held(std::exchange(claims_[asked.claim_id], granted->lease), log.time_ms)) {
    return verdict_.fail("a repeated claim gets " + name + " while its first lease is held");
  }
  Lease& lease = leases_[granted->lease];
  lease = {.parts = asked.parts,
           .expires_ms = log.time_ms + asked.lease_ms,
           .claim_id = asked.claim_id,
           .deliveries = granted->deliveries,
           .is_for_dead = asked.kind == wire::ClaimKind::dead};
  if (lease.parts.empty()) { lease.parts.push_back({.lane = 0, .count = 0, .from = asked.from, .to = asked.to}); }
  lease.finished_to = std::ranges::min(lease.parts, {}, &wire::GroupPart::from).from.value;
  lease.to = std::ranges::max(lease.parts, {}, &wire::GroupPart::to).to.value;
  for (const wire::GroupPart& part : lease.parts) { hand_out(granted->lease, part, log); }
  std::ranges::sort(lease.events);
  if (lease.deliveries > 0 && lease.events.size() > 1) { verdict_.fail(name + " redelivers several events at once"); }
  coverage_.ordered_leases += order_.by != wire::OrderBy::none ? 1 : 0;
  coverage_.leases_of_lanes += lease.parts.size() > 1 ? 1 : 0;
}

void GroupModel::hand_out(std::uint64_t number, const wire::GroupPart& part, Log log) {
  Lane& lane = lanes_.at(part.lane);
  Lease& lease = leases_.at(number);
  const auto fail = [&](std::uint64_t position, const std::string& what) {
    verdict_.fail("lease L" + std::to_string(number) + " gets position " + std::to_string(position) + ", " + what);
  };
  while (!lane.empty() && log.events[lane.begin()->first - 1].removed_by) { lane.erase(lane.begin()); }
  if (order_.by != wire::OrderBy::none && !lane.empty() && lane.begin()->first <= part.from.value) {
    return fail(part.to.value, "out of order: " + std::to_string(lane.begin()->first) + " of its lane is unfinished");
  }
  for (const ModelEvent& event : log.events.subspan(part.from.value, part.to - part.from)) {
    if (!is_for_workers(event) || lane_of(event) != part.lane) { continue; }
    const auto place = lane.find(event.position);
    if (place == lane.end()) { return fail(event.position, "which is finished"); }
    if (const std::string wrong = deliver(place->second, lease, log.time_ms); !wrong.empty()) {
      return fail(event.position, wrong);
    }
    place->second.lease = number;
    lease.events.push_back(event.position);
  }
}

std::string GroupModel::deliver(Place& place, const Lease& lease, std::uint64_t time_ms) const {
  if (is_held(place.lease, time_ms)) { return "which is held by L" + std::to_string(place.lease); }
  const bool is_dead = max_deliveries_ != 0 && place.deliveries >= max_deliveries_;
  if (is_dead != lease.is_for_dead) { return is_dead ? "which is dead" : "which is not dead"; }
  if (is_dead) { return {}; }
  const Lease* const before = place.lease == 0 ? nullptr : &leases_.at(place.lease);
  if (before != nullptr && time_ms < before->not_before_ms) { return "which was given back for later"; }
  place.deliveries += before != nullptr && !before->is_released ? 1 : 0;
  if (place.deliveries == lease.deliveries) { return {}; }
  return "and counts " + std::to_string(lease.deliveries) + " deliveries, not " + std::to_string(place.deliveries);
}

// --- what becomes of a lease

bool GroupModel::commit(std::uint64_t number, std::uint64_t to, Log log) {
  if (!is_held(number, log.time_ms)) { return false; }
  Lease& lease = leases_.at(number);
  if (to > lease.to || to <= lease.finished_to) { return false; }
  for (const std::uint64_t position : lease.events) {
    if (position <= lease.finished_to || position > to) { continue; }
    const ModelEvent& event = log.events[position - 1];
    if (lanes_[lane_of(event)].erase(position) == 0 && !event.removed_by) {
      verdict_.fail("position " + std::to_string(position) + " is committed twice");
    }
  }
  lease.finished_to = to;
  if (to == lease.to) { lease.forgotten_at = ++done_count_ + broker::commits_remembered(level_); }
  return true;
}

void GroupModel::renew(const wire::GroupChange& asked, Log log) {
  table_.renew(asked, now(log));
  if (!is_held(asked.lease, log.time_ms)) { return; }
  Lease& lease = leases_.at(asked.lease);
  lease.expires_ms = std::max(lease.expires_ms, log.time_ms + asked.lease_ms);
}

void GroupModel::give_back(const wire::GroupChange& asked, Log log) {
  table_.give_back(asked, now(log));
  if (!is_held(asked.lease, log.time_ms)) { return; }
  Lease& lease = leases_.at(asked.lease);
  lease.is_given_back = true;
  lease.not_before_ms = log.time_ms + asked.delay_ms;
  if (asked.delivered == wire::Delivered::counted) { return; }
  lease.is_released = lease.deliveries == 0;
  if (lease.is_released || lease.events.empty()) { return; }
  Lane& lane = lanes_[lease.parts.front().lane];
  if (const auto place = lane.find(lease.events.front()); place != lane.end()) { --place->second.deliveries; }
}

/// No operator asks for one here. A leader does, so that a withdrawn event blocks no lane.
void GroupModel::retry(const wire::GroupChange& asked, Log log) {
  const wire::GroupPart& part = asked.parts.front();
  if (std::holds_alternative<wire::Refused>(table_.resolve(asked, now(log)))) { return; }
  Lane& lane = lanes_.at(part.lane);
  for (auto each = lane.upper_bound(part.from.value); each != lane.upper_bound(part.to.value); ++each) {
    if (!log.events[each->first - 1].removed_by) {
      return verdict_.fail("the delay of position " + std::to_string(each->first) + " ends early");
    }
  }
}

}  // namespace weir::sim
