// Subscriptions of one WebSocket: what each may send next, and how it is written.
#include <algorithm>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/stream_text.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/http/websocket/websocket_session.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/runtime/wall_clock.hpp"

namespace weir::broker::http {

namespace {

/// How much a subscription reads at a time. Binary events are sent as they are stored, so larger reads cost little. Two
/// of them usually fit into the client's queue (limits.outbound_bytes), so that one can be read while the other is
/// sent.
constexpr ReadTurns::Size kTextRead{.events = 1000, .bytes = std::size_t{256} << 10U};
constexpr ReadTurns::Size kBinaryRead{.events = 4096, .bytes = std::size_t{256} << 10U};
/// The memory that a subscription needs with nothing queued.
constexpr std::size_t kFeedBytes = 2048;

/// Whether others get the same text. A cursor with a context is this reader's own.
bool is_shared(const Subscription& subscription, const EventShape& shape) {
  return subscription.follows() && shape.context == CursorContext{};
}

/// The cursor for a control message, in the form that the client has asked for.
std::string message_cursor(const HttpSubscription& subscription) {
  return subscription.cursor(subscription.event_context());
}

/// Appends a frame of weir.json.v1 for each event.
void append_events(std::string& out, std::uint64_t sid, std::span<const ReadEvent> events, const EventShape& shape) {
  constexpr std::size_t kMembers = 256;
  for (const ReadEvent& event : events) {
    append_frame(out, FrameKind::text, kMembers + event.body_bytes,
                 [&](std::string& payload) { append_event_frame(payload, sid, event, shape); });
  }
}

}  // namespace

void WebSocket::handle(WsSubscribe operation) {
  if (feeds_.contains(operation.sid)) {
    answer(error_frame(std::nullopt, operation.sid, bad_request("this sid is in use; unsub it first")));
    return;
  }
  if (feeds_.size() >= thread_->limits().subscriptions_max) {
    answer(error_frame(std::nullopt, operation.sid,
                       {.kind = FailureKind::quota,
                        .detail = "one connection holds at most " +
                                  std::to_string(thread_->limits().subscriptions_max) + " subscriptions"}));
    return;
  }
  if (!feeds_share_.hold((feeds_.size() + 1) * kFeedBytes)) {
    answer(error_frame(std::nullopt, operation.sid, overloaded("this node has no memory left for subscriptions")));
    return;
  }
  auto feed = std::make_shared<Feed>(operation.sid);
  feed->credit = operation.credit;
  feeds_.emplace(operation.sid, feed);
  if (negotiated_.cursor_form == CursorForm::full) { operation.plan.cursor_form = CursorForm::full; }
  spawn(open_feed(shared_from_this(), std::move(feed), std::move(operation.plan)));
}

void WebSocket::handle(const WsCredit& operation) {
  const auto found = feeds_.find(operation.sid);
  if (found == feeds_.end()) {
    answer(error_frame(std::nullopt, operation.sid, not_found("no subscription has this sid")));
    return;
  }
  const auto feed = found->second;
  feed->credit = std::min(feed->credit.value_or(0) + operation.count, kNumberEnd);
  go_on(feed);
}

void WebSocket::handle(const WsUnsubscribe& operation) {
  const auto found = feeds_.find(operation.sid);
  if (found == feeds_.end()) {
    answer(error_frame(std::nullopt, operation.sid, not_found("no subscription has this sid")));
    return;
  }
  found->second->stop();
  feeds_.erase(found);
}

asio::awaitable<void> WebSocket::open_feed(Self /*self*/, std::shared_ptr<Feed> feed, ReadQuery plan) {
  const HasLeft has_left = [this, &feed] { return feed->stopped || ended_; };
  auto opened = co_await HttpSubscription::open(session_, std::move(plan), has_left);
  if (feed->stopped || ended_) { co_return; }
  if (!opened) {
    answer(error_frame(std::nullopt, feed->sid, opened.error()));
    remove(feed);
    co_return;
  }
  feed->subscription = std::move(*opened);
  if (!check_feed(feed)) { co_return; }
  feed->counted.emplace(http_->metrics().subscriptions_open);
  std::string subscribed = subscribed_frame(feed->sid, message_cursor(*feed->subscription), node_.name);
  if (const auto partition = feed->subscription->partition()) {
    add_last_member(subscribed, "partition", std::to_string(*partition));
  }
  answer(subscribed);
  if (const auto& gap = feed->subscription->delivery().gap_at_start()) {
    answer(control_frame("gap", feed->sid, gap_members(*gap, feed->subscription->epoch())));
  }
  go_on(feed);
}

void WebSocket::remove(const std::shared_ptr<Feed>& feed) {
  feed->stop();
  if (const auto found = feeds_.find(feed->sid); found != feeds_.end() && found->second == feed) {
    feeds_.erase(found);
  }
}

void WebSocket::stop_feeds() {
  for (const auto& [sid, feed] : feeds_) { feed->stop(); }
}

void WebSocket::go_on(const std::shared_ptr<Feed>& feed) {
  if (feed->stopped || ended_ || feed->reading || feed->pause || !feed->subscription) { return; }
  // Without credit, nothing is read: the log is the buffer.
  if (feed->credit == 0U) { return; }
  feed->waiting.reset();
  const bool has_room = queued().wants_more();
  if (!has_room && queued().bytes() > 0) {
    line_up(feed);
    return;
  }
  feed->reading = true;
  ++reads_;
  // If nothing is queued here, other clients take up all the room.
  const ReadTurn turn = has_room ? feed->subscription->turn() : ReadTurn::room;
  thread_->turns()->ask(turn, [weak = weak_from_this(), weak_feed = std::weak_ptr(feed)](ReadTurns::Place place) {
    if (const auto self = weak.lock()) { self->read_on(weak_feed.lock(), std::move(place)); }
  });
}

void WebSocket::line_up(const std::shared_ptr<Feed>& feed) {
  if (!std::exchange(feed->lines_up, true)) { waiting_feeds_.push_back(feed); }
}

void WebSocket::read_on(const std::shared_ptr<Feed>& feed, ReadTurns::Place place) {
  if (!feed || feed->stopped || ended_) {
    --reads_;
    go_on_with_waiting();
    return;
  }
  const bool is_binary = subprotocol_ == Subprotocol::bin;
  ReadTurns::Size size = is_binary ? kBinaryRead : kTextRead;
  const std::uint64_t credit = feed->credit.value_or(size.events);
  size.events = feed->subscription->follows() ? shared_count(size.events, credit) : std::min(size.events, credit);
  feed->subscription->read(
      size, is_binary ? BatchEnd::between_entries : BatchEnd::anywhere,
      [this](const ReadBatch& batch) { return room_for(batch); },
      [self = shared_from_this(), feed, place = std::move(place)](const std::expected<Step, Failure>& step) {
        feed->reading = false;
        --self->reads_;
        self->deliver(feed, step);
        self->go_on_with_waiting();
      });
}

Room WebSocket::room_for(const ReadBatch& batch) {
  const Room room = queued().room();
  // Delivery measures events as text. As they are stored, they may need less than half of that.
  const bool fits = subprotocol_ == Subprotocol::bin && event_frames_bytes(batch.events) <= room.bytes;
  return fits ? Room{} : room;
}

void WebSocket::go_on_with_waiting() {
  while (reads_ == 0 && !waiting_feeds_.empty() && (queued().wants_more() || queued().bytes() == 0)) {
    const auto feed = waiting_feeds_.front().lock();
    waiting_feeds_.pop_front();
    if (!feed) { continue; }
    feed->lines_up = false;
    go_on(feed);
  }
}

void WebSocket::deliver(const std::shared_ptr<Feed>& feed, const std::expected<Step, Failure>& step) {
  if (feed->stopped || ended_) { return; }
  if (!visitor().is_admitted()) {
    turn_out();
    return;
  }
  if (!step && step.error().kind == FailureKind::bucket_unavailable) {
    wait_for_bucket(feed);
    return;
  }
  if (!step) {
    answer(error_frame(std::nullopt, feed->sid, step.error()));
    remove(feed);
    return;
  }
  HttpSubscription& subscription = *feed->subscription;
  if (step->removal) {
    const std::string_view topic = *subscription.delivery().plan().single_topic();
    push_control(feed, control_frame("removed", feed->sid, removed_members(topic, *step->removal)));
  }
  if (step->gap) { push_control(feed, control_frame("gap", feed->sid, gap_members(*step->gap, subscription.epoch()))); }
  if (feed->credit) { *feed->credit -= std::min<std::uint64_t>(*feed->credit, step->events.size()); }
  push_events(feed, *step);
  const bool tell = (step->caught_up && !feed->was_caught_up) || step->renews_cursor || step->finished;
  feed->was_caught_up = step->caught_up;
  if (tell) {
    push_control(feed, control_frame(step->finished ? "finished" : "caught-up", feed->sid,
                                     caught_up_members(message_cursor(subscription))));
  }
  if (step->finished) {
    remove(feed);
  } else if (step->caught_up) {
    feed->waiting.emplace(subscription.watch([weak = weak_from_this(), weak_feed = std::weak_ptr(feed)] {
      const auto self = weak.lock();
      const auto waiter = weak_feed.lock();
      if (self && waiter) { self->go_on(waiter); }
    }));
  } else if (!feed->reading) {
    line_up(feed);
  }
}

void WebSocket::wait_for_bucket(const std::shared_ptr<Feed>& feed) {
  feed->was_caught_up = false;
  feed->pause.emplace(thread_->executor(), kBucketPause);
  feed->pause->async_wait([weak = weak_from_this(), weak_feed = std::weak_ptr(feed)](boost::system::error_code) {
    const auto self = weak.lock();
    const auto paused = weak_feed.lock();
    if (!self || !paused) { return; }
    paused->pause.reset();
    self->go_on(paused);
  });
}

void WebSocket::subscribe_from_url(const Request& request, const std::string& name) {
  auto plan = parse_read(request, name, thread_->limits(), wall_clock_ms(), Transport::websocket);
  if (!plan) {
    answer(error_frame(std::nullopt, 0, plan.error()));
    return;
  }
  perform(WsSubscribe{0, std::move(*plan), std::nullopt});
}

void WebSocket::push_control(const std::shared_ptr<Feed>& feed, std::string_view message) {
  std::string frames;
  append_message(frames, message);
  push(feed, std::move(frames));
}

std::string WebSocket::goaway_frame() const {
  std::string cursors;
  JsonObject places(cursors);
  for (const auto& [sid, feed] : feeds_) {
    places.text_or_null(std::to_string(sid), feed->subscription ? message_cursor(*feed->subscription) : std::string{});
  }
  places.end();
  std::string frame;
  JsonObject object(frame);
  object.text("op", "goaway").text_or_null("to", thread_->goaway_to());
  if (!feeds_.empty()) { object.raw("cursors", cursors); }
  object.end();
  return frame;
}

void WebSocket::push_events(const std::shared_ptr<Feed>& feed, const Step& step) {
  if (step.events.empty()) { return; }
  const HttpSubscription& subscription = *feed->subscription;
  const ReadPlan& plan = subscription.delivery().plan();
  EventShape shape{subscription.epoch(), subscription.rendering().data, ShowCursor::yes};
  if (const CursorContext own = subscription.event_context(); own.matters_at(step.events.front().position)) {
    shape.context = own;
  }
  std::string frames;
  if (subprotocol_ == Subprotocol::bin) {
    append_event_frames(frames, feed->sid, step.events, plan);
  } else if (has_own_form()) {
    append_own_events(frames, *feed, step.events, shape);
  } else if (is_shared(subscription, shape)) {
    push_shared(feed, encoders_->frames.of(feed->sid, step.events, shape));
    return;
  } else {
    append_events(frames, feed->sid, step.events, shape);
  }
  if (!step.caught_up && !step.finished) { read_ahead(feed, frames.size()); }
  push(feed, std::move(frames));
}

void WebSocket::append_own_events(std::string& out, const Feed& feed, std::span<const ReadEvent> events,
                                  const EventShape& shape) {
  std::string message;
  for (const ReadEvent& event : events) {
    message.clear();
    if (is_shared(*feed.subscription, shape)) {
      append_event_frame(message, feed.sid, encoders_->texts.of(event, shape));
    } else {
      append_event_frame(message, feed.sid, event, shape);
    }
    append_message(out, message);
  }
}

void WebSocket::read_ahead(const std::shared_ptr<Feed>& feed, std::size_t bytes) {
  const QueuedText soon(queued(), bytes);
  line_up(feed);
  go_on_with_waiting();
}

}  // namespace weir::broker::http
