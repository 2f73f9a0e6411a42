#include "broker/core/reading/live_router.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <string>
#include <utility>

#include "raft/check.hpp"
#include "values/partition_name.hpp"
#include "values/prefetch.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// After so many members, other channels have their turn: the subscriber of a quiet topic does not wait for a crowd.
constexpr std::size_t kServedInARow = 32;
/// About the size of a member, with what its class adds.
constexpr std::size_t kMemberBytes = 128;
/// An entry is routed in one turn, so filters that reject its events need a bound too: so many steps for each event
/// that channels may hold. Beyond that, their subscribers read by cursor, in turns.
constexpr std::size_t kFilterStepsPerHeldEvent = 8;

[[nodiscard]] std::span<const ReadEvent> events_after(std::span<const ReadEvent> events, Position after) {
  return {std::ranges::upper_bound(events, after, {}, &ReadEvent::position), events.end()};
}

}  // namespace

// --- members

bool LiveRouter::join(Member& member, std::shared_ptr<const Selector> selector, Position after, raft::Index read_at,
                      Filter filter, Removals removals) {
  WEIR_CHECK(!member.is_live());
  if (read_at < index_passed_) { return false; }
  Route& route = route_of(std::move(selector), filter, removals);
  Channel& channel = channel_of(route, std::move(filter));
  member.channel_ = &channel;
  member.after_ = after;
  member.stale_before_ = stale_before_;
  channel.members.push_back(member);
  if (channel.round) { channel.round->lowest = std::min(channel.round->lowest, after); }
  return true;
}

/// A route's number is the hash of its selector, or one of the next. If a search misses a route because one before it
/// has gone, the selector has another for a while, which does no harm.
LiveRouter::Route& LiveRouter::route_of(std::shared_ptr<const Selector> selector, const Filter& filter,
                                        Removals removals) {
  const std::string text = selector->text();
  for (std::uint64_t number = std::hash<std::string>{}(text);; ++number) {
    const auto [place, is_new] = routes_.try_emplace(number);
    Route& route = place->second;
    if (is_new) {
      route.number = number;
      route.removals = removals;
      route.selector = std::move(selector);
      index_.add(*route.selector, number);
      return route;
    }
    if (route.removals != removals) { continue; }
    if (!route.ends_at && route.has_filters() == (filter != nullptr) && route.selector->text() == text) {
      return route;
    }
  }
}

LiveRouter::Channel& LiveRouter::channel_of(Route& route, Filter filter) {
  const auto [place, is_new] = route.channels.try_emplace(std::move(filter));
  Channel& channel = place->second;
  if (is_new) {
    channel.route = &route;
    channel.filter = &place->first;
    if (place->first) { filters_.add(route.number, *place->first, channel); }
  }
  return channel;
}

void LiveRouter::leave(Member& member) {
  Channel& channel = *std::exchange(member.channel_, nullptr);
  // These lists keep no size, so either of the two can drop a member of the other.
  channel.members.erase(Members::s_iterator_to(member));
  if (serving_ == &member) { serving_ = nullptr; }
  if (!channel.round && channel.members.empty()) { erase(channel); }
}

Position LiveRouter::reached(const Member& member) const {
  const Channel& channel = *member.channel_;
  const auto events = channel.round ? events_after(channel.round->events, member.after_) : std::span<const ReadEvent>{};
  return std::max(member.after_, events.empty() ? end_of(channel) : events.front().position.prev());
}

void LiveRouter::erase(Channel& channel) {
  Route& route = *channel.route;
  const Filter& filter = *channel.filter;
  if (filter) { filters_.remove(channel); }
  route.channels.erase(route.channels.find(filter));
  if (!route.channels.empty()) { return; }
  const std::uint64_t number = route.number;
  if (!route.ends_at) { index_.remove(*route.selector, number); }
  routes_.erase(number);
}

// --- entries

void LiveRouter::add(const std::shared_ptr<const AppliedRun>& run) {
  if (run->is_incomplete) { skip_to(run->last_index); }
  index_passed_ = std::max(index_passed_, run->last_index);
  for (const AppliedEntry& entry : run->entries) {
    if (entry.events) { add_events(run, entry); }
    for (const std::string& topic : entry.removed) { end_routes_of(topic); }
    for (const std::string& partition : entry.retracted) { end_followers_of(partition); }
  }
  if (run->stale_before > stale_before_) {
    stale_before_ = run->stale_before;
    for (auto& [number, route] : routes_) { make_due(route); }
  }
}

void LiveRouter::skip_to(raft::Index index) {
  index_passed_ = std::max(index_passed_, index);
  for (auto& [number, route] : routes_) { end(route, position_); }
}

void LiveRouter::match(const AppliedEntry& entry) {
  matches_.clear();
  wanted_.assign(entry.topics.size(), {});
  for (std::size_t topic = 0; topic < entry.topics.size(); ++topic) {
    if (!entry.topics[topic].has_events) { continue; }
    const std::string_view name = entry.events->topics()[topic];
    const std::size_t first = matches_.size();
    index_.find(values::whole_topic(name), found_);
    for (const std::uint64_t number : found_) {
      Route& route = routes_.at(number);
      if (!route.selector->matches(name)) { continue; }
      // A match counts as an event, so this also bounds `matches_`.
      if (held_events_ + matches_.size() < held_events_max_) {
        matches_.push_back(&route);
      } else {
        end(route, position_);
      }
    }
    wanted_[topic] = {.first = first, .end = matches_.size(), .next_offset = entry.topics[topic].first_offset};
  }
}

void LiveRouter::add_events(const std::shared_ptr<const AppliedRun>& run, const AppliedEntry& entry) {
  match(entry);
  filter_steps_ = 0;
  const wire::PublishColumns& columns = entry.events->columns();
  // Shares ownership with the run.
  ReadEvent event{.entry = {run, &*entry.events}, .offset = {}, .position = position_, .time_ms = entry.time_ms};
  Position next = entry.first_position;
  auto skipped = entry.skipped.begin();
  const std::uint32_t count = matches_.empty() ? 0 : entry.events->event_count();
  for (event.ordinal = 0; event.ordinal < count; ++event.ordinal) {
    if (skipped != entry.skipped.end() && *skipped == event.ordinal) {
      ++skipped;
      continue;
    }
    const std::uint32_t topic = columns.topic.number(event.ordinal);
    Wanted& wanted = wanted_[topic];
    event.position = std::exchange(next, next.next());
    event.offset = std::exchange(wanted.next_offset, wanted.next_offset.next());
    event.has_partitions = entry.topics[topic].has_partitions;
    event.body_bytes = columns.body.size(event.ordinal);
    for (std::size_t i = wanted.first; i < wanted.end; ++i) { distribute(*matches_[i], event, entry.topics[topic]); }
  }
  position_ = entry.first_position.prev() + entry.stored_count;
}

void LiveRouter::distribute(Route& route, const ReadEvent& event, const AppliedTopic& topic) {
  const bool is_too_slow = route.has_filters() && filter_steps_ >= kFilterStepsPerHeldEvent * held_events_max_;
  if (held_events_ >= held_events_max_ || is_too_slow) { end(route, event.position.prev()); }
  if (route.ends_at) { return; }
  route.last_match = event.position;
  if (route.has_filters()) { return distribute_by_filter(route, event, topic); }
  append(route.channels.begin()->second, event, topic);
}

void LiveRouter::distribute_by_filter(Route& route, const ReadEvent& event, const AppliedTopic& topic) {
  const FilterIndex::Counts before = filters_.counts();
  filters_.find(route.number, event, found_channels_);
  filter_steps_ += (filters_.counts().lookups - before.lookups) + (filters_.counts().visits - before.visits);
  for (FilterIndex::Owner* const found : found_channels_) { append(static_cast<Channel&>(*found), event, topic); }
  // Those whose filters reject the closing event learn by a read that their topic is closed.
  if (event.position == topic.lifecycle.closed_at && route.selector->single_topic()) { end(route, event.position); }
}

void LiveRouter::append(Channel& channel, const ReadEvent& event, const AppliedTopic& topic) {
  make_due(channel);
  channel.round->events.push_back(event);
  channel.round->topic = topic;
  ++held_events_;
}

/// The next read finds out what has become of the topic. Readers of patterns are told only if they follow removals.
void LiveRouter::end_routes_of(std::string_view removed_topic) {
  index_.find(values::whole_topic(removed_topic), found_);
  for (const std::uint64_t number : found_) {
    Route& route = routes_.at(number);
    if (route.selector->single_topic()) { end(route, position_); }
  }
  end_followers_of(removed_topic);
}

void LiveRouter::end_followers_of(std::string_view partition) {
  index_.find(values::whole_topic(partition), found_);
  for (const std::uint64_t number : found_) {
    Route& route = routes_.at(number);
    if (route.removals == Removals::followed && route.selector->matches(partition)) { end(route, position_); }
  }
}

void LiveRouter::end(Route& route, Position at) {
  if (route.ends_at) { return; }
  route.ends_at = at;
  index_.remove(*route.selector, route.number);
  make_due(route);
}

// --- rounds

void LiveRouter::make_due(Route& route) {
  for (auto& [filter, channel] : route.channels) { make_due(channel); }
}

void LiveRouter::make_due(Channel& channel) {
  if (channel.round) {
    channel.round->is_repeated = channel.round->is_repeated || !channel.members.empty();
    return;
  }
  channel.round = std::make_unique<Round>();
  begin_round(channel);
  due_.push_back(&channel);
}

void LiveRouter::begin_round(Channel& channel) {
  Round& round = *channel.round;
  round.waiting.swap(channel.members);
  round.lowest = Position{std::numeric_limits<std::uint64_t>::max()};
  round.is_repeated = false;
}

void LiveRouter::serve_next() {
  Channel& channel = *due_.front();
  Members& waiting = channel.round->waiting;
  if (!waiting.empty()) {
    Member& member = waiting.front();
    waiting.pop_front();
    channel.members.push_back(member);
    auto next = waiting.begin();
    for (int distance = 1; distance <= 2 && next != waiting.end(); ++distance) { next++->prefetch(distance); }
    if (next != waiting.end()) { values::prefetch(&*next, kMemberBytes); }
    serve(channel, member);
  }
  if (!waiting.empty() && ++served_count_ < kServedInARow) { return; }
  served_count_ = 0;
  due_.pop_front();
  if (!waiting.empty() || end_round(channel)) { due_.push_back(&channel); }
}

void LiveRouter::serve(Channel& channel, Member& member) {
  Round& round = *channel.round;
  const auto events = events_after(round.events, member.after_);
  const bool is_stale = std::exchange(member.stale_before_, stale_before_) < stale_before_;
  const bool is_last = channel.route->ends_at.has_value();
  if (!events.empty() || is_stale || is_last) {
    serving_ = &member;
    const Position reached = member.push({.events = events,
                                          .to = std::max(member.after_, end_of(channel)),
                                          .topic = events.empty() ? nullptr : &round.topic,
                                          .stale_before = stale_before_,
                                          .is_last = is_last});
    // A member that has left may be gone.
    if (std::exchange(serving_, nullptr) == nullptr) { return; }
    WEIR_CHECK(events.empty() ? !is_last : reached >= events.front().position, reached.value);
    member.after_ = reached;
  }
  round.lowest = std::min(round.lowest, member.after_);
}

bool LiveRouter::end_round(Channel& channel) {
  Round& round = *channel.round;
  const std::size_t taken = round.events.size() - events_after(round.events, round.lowest).size();
  if (!channel.members.empty() && (taken < round.events.size() || round.is_repeated || channel.route->ends_at)) {
    round.events.erase(round.events.begin(), round.events.begin() + static_cast<std::ptrdiff_t>(taken));
    held_events_ -= taken;
    begin_round(channel);
    return true;
  }
  held_events_ -= round.events.size();
  channel.round.reset();
  if (channel.members.empty()) { erase(channel); }
  return false;
}

}  // namespace weir::broker
