#include "broker/core/state/tables/groups/group.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::uint64_t digest_of_commit(const RecentCommits::Commit& commit) {
  std::string bytes;
  little_endian::append(bytes, commit.to.value);
  return xxh3(bytes, commit.lease);
}

/// Whether more events of its lane can be joined with it: nothing has happened to it yet.
[[nodiscard]] bool is_backlog(const GroupRange* range) {
  return range != nullptr && range->state == GroupRange::State::queued && range->lease == 0;
}

[[nodiscard]] std::uint32_t sum_of_counts(std::uint32_t one, std::uint32_t other) {
  return one + std::min(other, UINT32_MAX - one);
}

/// A waiting range without its delay. It loses an expired lease, or the leader's, whose dead letter is then refused.
[[nodiscard]] GroupRange due_at_once(GroupRange range, std::uint64_t now_ms) {
  if (range.not_before_ms == 0) { range.reason = range.why_waiting(); }
  range.not_before_ms = now_ms;
  if (range.state == GroupRange::State::held) {
    range.state = GroupRange::State::failed;
    range.lease = 0;
    range.expires_ms = 0;
    range.claim_id = 0;
  }
  return range;
}

}  // namespace

bool RecentCommits::covers(std::uint64_t lease, Position to) const {
  const auto found = std::ranges::find(commits_, lease, &Commit::lease);
  return found != commits_.end() && to <= found->to;
}

void RecentCommits::add(Commit commit, std::size_t count_max) {
  commits_.push_back(commit);
  digest_ ^= digest_of_commit(commit);
  if (commits_.size() <= count_max) { return; }
  digest_ ^= digest_of_commit(commits_.front());
  commits_.pop_front();
}

void Group::seek(Position position) {
  frontier = position;
  ranges = {};
  commits = {};
  follow_settings();
  ++generation;
}

void Group::enqueue(const wire::GroupPart& part) {
  GroupRange queued{
      .lane = part.lane, .count = part.count, .from = part.from, .to = part.to, .state = GroupRange::State::queued};
  if (const GroupRange* const last = ranges.last(part.lane); is_backlog(last)) {
    queued.from = last->from;
    queued.count = sum_of_counts(queued.count, last->count);
    ranges.erase(last->lane, last->to);
  }
  ranges.put(std::move(queued));
}

void Group::hand_out(GroupRange held) {
  frontier = std::max(frontier, held.to);
  if (const GroupRange* const whole = ranges.next(held.lane, held.from); whole != nullptr && whole->to > held.to) {
    const bool is_queued = whole->state == GroupRange::State::queued;
    GroupRange rest{.lane = whole->lane,
                    .count = whole->count == 0 ? 0 : whole->count - std::min(held.count, whole->count - 1),
                    .from = held.to,
                    .to = whole->to,
                    .state = is_queued ? GroupRange::State::queued : GroupRange::State::failed,
                    .deliveries = whole->deliveries};
    // This keeps a lane at three ranges.
    if (const GroupRange* const behind = ranges.next(rest.lane, rest.to);
        is_ordered() && is_queued && is_backlog(behind)) {
      rest.count = sum_of_counts(rest.count, behind->count);
      ranges.erase(rest.lane, std::exchange(rest.to, behind->to));
    }
    ranges.put(std::move(rest));
  }
  ranges.put(std::move(held));
}

bool Group::finish(GroupRange range, Position to) {
  if (to >= range.to) {
    ranges.erase(range.lane, range.to);
    return true;
  }
  if (to > range.from) {
    range.from = to;
    ranges.put(std::move(range));
  }
  return false;
}

void Group::finish_all(Position to) {
  while (!ranges.empty() && committed() < to) { finish(*ranges.heads().begin()->second, to); }
  frontier = std::max(frontier, to);
}

void Group::take_back(GroupRange range, const wire::GroupChange& nack, std::uint64_t now_ms) {
  const bool is_counted = nack.delivered == wire::Delivered::counted;
  range.state = is_counted || range.deliveries > 0 ? GroupRange::State::failed : GroupRange::State::queued;
  range.deliveries -= is_counted || range.deliveries == 0 ? 0 : 1;
  range.expires_ms = 0;
  range.claim_id = 0;
  range.not_before_ms = now_ms + nack.delay_ms;
  range.reason = nack.reason;
  ranges.put(std::move(range));
}

void Group::retry(GroupRange range, std::uint64_t now_ms) {
  GroupRange due = due_at_once(std::move(range), now_ms);
  due.is_given_up = false;
  if (ranges.is_last_delivery(due)) { due.deliveries = dead_letters.max_deliveries - 1; }
  ranges.put(std::move(due));
}

void Group::skip(GroupRange range, Position to) {
  if (range.count > 1) { --range.count; }
  finish(std::move(range), to);
}

void Group::give_up(GroupRange range, Position event, Position to, std::uint64_t now_ms) {
  GroupRange dead = due_at_once(range, now_ms);
  dead.to = event;
  dead.count = 1;
  dead.state = GroupRange::State::failed;
  dead.deliveries = event == range.to ? range.deliveries : 0;
  dead.is_given_up = true;
  skip(std::move(range), to);
  ranges.put(std::move(dead));
}

Selector group_selector(std::string_view group, const std::vector<std::string>& patterns,
                        const std::string& dead_letter_topic) {
  Selector selector = selector_of(patterns);
  selector.patterns.push_back(Pattern::internal(replay_topic(group)));
  selector.except = dead_letter_topic;
  return selector;
}

std::string uncovered_patterns(const std::vector<std::string>& patterns, const std::vector<std::string>& by) {
  std::string list;
  if (patterns == by) { return list; }
  const Selector all = selector_of(patterns);
  const Selector covering = selector_of(by);
  for (const Pattern& pattern : all.patterns) {
    const auto covers = [&pattern](const Pattern& other) { return other.covers(pattern); };
    if (std::ranges::any_of(covering.patterns, covers)) { continue; }
    list.append(list.empty() ? "'" : ", '").append(pattern.text()).append("'");
  }
  return list;
}

std::uint64_t patterns_digest(const std::vector<std::string>& patterns) {
  std::uint64_t sum = 0;
  for (const std::string& pattern : patterns) { sum += xxh3(pattern); }
  return sum | 1U;
}

bool Group::fits_plan(const wire::GroupChange& change) const {
  return change.planned_for == 0 || change.planned_for == patterns_digest(patterns);
}

std::uint32_t lane_of(const wire::GroupOrder& order, const ReadEvent& event) {
  if (order.by == wire::OrderBy::none) { return 0; }
  // Only a replayed event is read whole: the others may have to be decompressed for that.
  const std::string_view topic = event.entry->topic(event.ordinal);
  const wire::EventView view = replayed_group(topic)
                                   ? as_published(event.view(), event.offset).event
                                   : wire::EventView{.topic = topic, .key = event.entry->key(event.ordinal)};
  const std::string_view key = order.by == wire::OrderBy::key ? view.key : std::string_view{};
  return static_cast<std::uint32_t>(xxh3(key, xxh3(values::whole_topic(view.topic))) % order.lanes);
}

}  // namespace weir::broker
