#include "broker/http/connection/feeds.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/http/api/stream_text.hpp"
#include "broker/runtime/decimal.hpp"
#include "raft/check.hpp"
#include "values/prefetch.hpp"

namespace weir::broker::http {

Position Feed::push(const Pushed& pushed) {
  const auto self = shared_from_this();
  feeds_.push(*this, pushed);
  return subscription_->delivery().state().after;
}

void Feed::prefetch(int distance) const {
  if (distance == 1) { return feeds_.transport_.prefetch(); }
  values::prefetch(subscription_.get(), sizeof(HttpSubscription));
  values::prefetch(&feeds_, sizeof(Feeds));
}

// --- the feeds of a connection

std::shared_ptr<Feed> Feeds::add(std::uint64_t sid, std::optional<std::uint64_t> credit) {
  return feeds_.emplace(sid, std::make_shared<Feed>(*this, sid, credit)).first->second;
}

void Feeds::open(Feed& feed, std::shared_ptr<HttpSubscription> subscription) {
  feed.subscription_ = std::move(subscription);
  if (open_count_++ == 0) {
    thread_.live().add_subscriber();
    opened_at_ = SteadyClock::now();
    is_stale_ = thread_.departures().is_stale();
  }
  if (feed.credit_ == 0U) {
    feed.subscription_->locate();
    enter(feed, Feed::AwaitingCredit{});
  } else {
    request_read(feed);
  }
  feed.subscription_->forget_start();
}

void Feeds::add_credit(Feed& feed, std::uint64_t count) {
  feed.credit_ = std::min(feed.credit_.value_or(0) + count, kNumberEnd);
  if (feed.credit_ > 0U && (feed.is<Feed::AwaitingCredit>() || feed.is<Feed::Queued>())) { request_read(feed); }
}

void Feeds::remove(Feed& feed) {
  if (feed.is_removed()) { return; }
  const bool was_reading = feed.is<Feed::Reading>();
  enter(feed, Feed::Removed{});
  if (feed.subscription_ && --open_count_ == 0) { thread_.live().remove_subscriber(); }
  feeds_.erase(feed.sid());
  if (was_reading) { resume(); }
}

void Feeds::clear() {
  while (!queue_.empty()) { remove(*queue_.front()); }
  while (!feeds_.empty()) { remove(*feeds_.begin()->second); }
}

void Feeds::enter(Feed& feed, Feed::State state) {
  WEIR_CHECK(!feed.is_removed());
  if (const auto* const queued = std::get_if<Feed::Queued>(&feed.state_)) { queue_.erase(queued->place); }
  if (feed.is<Feed::Reading>()) { --read_count_; }
  if (feed.is<Feed::Live>()) { feed.subscription_->leave(feed); }
  feed.state_ = std::move(state);
  if (feed.is<Feed::Reading>()) { ++read_count_; }
}

Feed* Feeds::find(std::uint64_t sid) const {
  const auto found = feeds_.find(sid);
  return found == feeds_.end() ? nullptr : found->second.get();
}

std::vector<SubscriptionInfo> Feeds::describe() const {
  std::vector<SubscriptionInfo> open;
  open.reserve(open_count_);
  for (const auto& [sid, feed] : feeds_) {
    if (feed->subscription_) { open.push_back(feed->subscription_->describe(feed->awaits_events())); }
  }
  return open;
}

void Feeds::keep_up() {
  for (const auto& [sid, feed] : feeds_) {
    if (feed->is_live()) { feed->subscription_->keep_up(*feed); }
  }
}

void Feeds::renew_cursors() {
  std::vector<std::shared_ptr<Feed>> filtered;  // sending may remove feeds
  for (const auto& [sid, feed] : feeds_) {
    if (!feed->was_caught_up_) { continue; }
    const ReadScope& plan = feed->subscription_->delivery().plan();
    if (plan.filter || plan.removals == Removals::followed) { filtered.push_back(feed); }
  }
  for (const auto& feed : filtered) {
    if (!feed->awaits_events() || !transport_.queued().wants_more()) { continue; }
    if (feed->is_live()) { feed->subscription_->keep_up(*feed); }
    if (!feed->subscription_->take_renewal()) { continue; }
    send(*feed, {.gap = {}, .events = {}, .owner = nullptr, .caught_up = true, .renews_cursor = true});
  }
}

bool Feeds::watch_staleness(SteadyClock::time_point now) {
  const Departures& departures = thread_.departures();
  if (!is_stale_ && !departures.is_stale()) { return false; }
  const auto has_caught_up = [](const auto& each) { return each.second->was_caught_up_; };
  if (is_stale_ != departures.is_stale() && transport_.queued().wants_more()) {
    is_stale_ = departures.is_stale();
    keep_up();
    const auto all = feeds_;  // sending may remove feeds
    for (const auto& [sid, feed] : all) {
      if (feed->is_removed() || !feed->was_caught_up_) { continue; }
      send(*feed, {.gap = {}, .events = {}, .owner = nullptr, .caught_up = true, .renews_cursor = true});
    }
  }
  return departures.is_due(opened_at_, now) && std::ranges::any_of(feeds_, has_caught_up);
}

std::string Feeds::caught_up(std::string_view cursor) const {
  return caught_up_members(cursor) + (is_stale_ ? R"(,"stale":true)" : "");
}

// --- reading by cursor

void Feeds::resume() {
  const QueueShare& queued = transport_.queued();
  while (read_count_ == 0 && !queue_.empty() && (queued.wants_more() || queued.bytes() == 0)) {
    request_read(*queue_.front());
  }
}

void Feeds::request_read(Feed& feed) {
  const bool has_room = transport_.queued().wants_more();
  if (!has_room && transport_.queued().bytes() > 0) { return enqueue(feed); }
  enter(feed, Feed::Reading{});
  // If nothing is queued here, other clients take up all the room.
  const ReadTurn turn = has_room ? feed.subscription_->turn() : ReadTurn::room;
  thread_.turns()->ask(turn, [weak = feed.weak_from_this()](ReadTurns::Place place) {
    if (const auto waiting = weak.lock(); waiting && !waiting->is_removed()) {
      waiting->feeds_.read(*waiting, std::move(place));
    }
  });
}

void Feeds::enqueue(Feed& feed) {
  if (!feed.is<Feed::Queued>()) { enter(feed, Feed::Queued{queue_.insert(queue_.end(), &feed)}); }
}

void Feeds::read(Feed& feed, ReadTurns::Place place) {
  const auto self = feed.shared_from_this();
  feed.subscription_->read_with_credit(
      limits_.size, limits_.end, feed.credit_.value_or(kNoLimit),
      [self](const ReadBatch& batch) {
        return self->is_removed() ? Room{.bytes = 0, .first = 0} : self->feeds_.transport_.room_for(batch.events);
      },
      [self, place = std::move(place)](std::expected<Step, Failure> step) {
        if (!self->is_removed()) { self->feeds_.finish_read(*self, std::move(step)); }
      });
}

void Feeds::finish_read(Feed& feed, std::expected<Step, Failure> step) {
  enter(feed, Feed::Idle{});
  if (step) {
    const bool is_caught_up = step->caught_up;
    if (feed.credit_) { *feed.credit_ -= std::min<std::uint64_t>(*feed.credit_, step->events.size()); }
    if (step->needs_credit && feed.credit_ == 0U) {
      enter(feed, Feed::AwaitingCredit{});
    } else if (!is_caught_up && !step->finished) {
      read_ahead(feed, *step);
    }
    send(feed, *std::move(step));
    if (is_caught_up && !feed.is_removed()) { wait_for_events(feed); }
  } else if (step.error().kind == FailureKind::bucket_unavailable && transport_.waits_for_bucket()) {
    wait_for_bucket(feed);
  } else {
    remove(feed);
    transport_.fail(feed, step.error());
  }
  resume();
}

void Feeds::read_ahead(Feed& feed, const Step& step) {
  constexpr std::size_t kAroundBodyBytes = 64;
  std::size_t bytes = 0;
  for (const ReadEvent& event : step.events) { bytes += kAroundBodyBytes + event.body_bytes; }
  const QueuedText soon(transport_.queued(), bytes);
  enqueue(feed);
  resume();
}

void Feeds::wait_for_bucket(Feed& feed) {
  feed.was_caught_up_ = false;
  auto retry = std::make_unique<boost::asio::steady_timer>(thread_.executor(), kBucketPause);
  retry->async_wait([weak = feed.weak_from_this()](boost::system::error_code /*cancelled*/) {
    if (const auto paused = weak.lock(); paused && !paused->is_removed()) { paused->feeds_.request_read(*paused); }
  });
  enter(feed, Feed::AwaitingBucket{std::move(retry)});
}

void Feeds::wait_for_events(Feed& feed) {
  if (!feed.subscription_->delivery().may_be_pushed()) {
    // The watch ends with this state, and its callback with the watch.
    auto watch = feed.subscription_->watch([this, &feed] { request_read(feed); });
    enter(feed, Feed::Watching{std::make_unique<Gateway::Watch>(std::move(watch))});
  } else if (feed.subscription_->join(feed)) {
    enter(feed, Feed::Live{});
  } else {
    enqueue(feed);
  }
}

// --- pushed events

void Feeds::push(Feed& feed, const Pushed& pushed) {
  const bool is_blocked = !transport_.queued().wants_more() || (feed.credit_ == 0U && !pushed.events.empty());
  if (is_blocked || (pushed.events.empty() && pushed.is_last)) { return fall_behind(feed, pushed); }
  const Pushed part = first_part(feed, pushed);
  Step step = feed.subscription_->take(part, transport_.room_for(part.events));
  if (feed.credit_) { *feed.credit_ -= step.events.size(); }
  send(feed, std::move(step));
  if (feed.is_removed()) { return; }
  const bool has_taken_all = feed.subscription_->delivery().state().after == part.to;
  if (!has_taken_all || (part.is_last && !part.has_more)) { fall_behind(feed, pushed); }
}

Pushed Feeds::first_part(const Feed& feed, const Pushed& pushed) const {
  const std::uint64_t count_max = std::min(limits_.size.events, feed.credit_.value_or(limits_.size.events));
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < pushed.events.size() && count < count_max && bytes < limits_.size.bytes;) {
    bytes += pushed.events[count++].body_bytes;
  }
  Pushed part = pushed;
  part.events = pushed.events.first(count);
  part.has_more = count < pushed.events.size();
  if (part.has_more) { part.to = part.events.back().position; }
  return part;
}

void Feeds::fall_behind(Feed& feed, const Pushed& pushed) {
  feed.subscription_->keep_up(feed);
  const Position reached = feed.subscription_->delivery().state().after;
  const bool has_events_left = !pushed.events.empty() && pushed.events.back().position > reached;
  if (has_events_left && feed.credit_ == 0U) { return enter(feed, Feed::AwaitingCredit{}); }
  enqueue(feed);
  resume();
}

void Feeds::send(Feed& feed, Step step) {
  step.renews_cursor = step.renews_cursor || (step.caught_up && !feed.was_caught_up_);
  feed.was_caught_up_ = step.caught_up;
  transport_.send(feed, step);
  if (step.finished) { remove(feed); }
}

}  // namespace weir::broker::http
