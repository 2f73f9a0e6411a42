// Subscriptions of one WebSocket: how they begin and end, and how their steps become frames.
#include <utility>

#include "broker/http/api/stream_text.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/http/websocket/websocket_session.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/prefetch.hpp"

namespace weir::broker::http {

namespace {

/// How much a subscription reads at a time. Binary events are sent as they are stored, so larger reads cost little. Two
/// of them usually fit into the client's queue (limits.outbound_bytes), so that one can be read while the other is
/// sent.
constexpr ReadTurns::Size kTextRead{.events = 1000, .bytes = std::size_t{256} << 10U};
constexpr ReadTurns::Size kBinaryRead{.events = 4096, .bytes = std::size_t{256} << 10U};

/// Appends a frame of weir.json.v1 for each event.
void append_events(std::string& out, std::uint64_t sid, std::span<const ReadEvent> events, const EventShape& shape) {
  constexpr std::size_t kMembers = 256;
  for (const ReadEvent& event : events) {
    append_frame(out, FrameKind::text, kMembers + event.body_bytes,
                 [&](std::string& payload) { append_event_frame(payload, sid, event, shape); });
  }
}

WsRefused unknown_sid(std::optional<std::uint64_t> rid, std::uint64_t sid) {
  return {.rid = rid, .sid = sid, .failure = not_found("no subscription has this sid")};
}

}  // namespace

Feeds::StepLimits WebSocket::step_limits(Subprotocol subprotocol) {
  if (subprotocol == Subprotocol::bin) { return {.size = kBinaryRead, .end = BatchEnd::between_entries}; }
  return {.size = kTextRead};
}

void WebSocket::handle(WsSubscribe operation) {
  const std::size_t count_max = thread_->limits().subscriptions_max;
  if (feeds_.find(operation.sid) != nullptr) {
    handle(WsRefused{operation.rid, operation.sid, bad_request("this sid is in use; unsub it first")});
  } else if (feeds_.all().size() >= count_max) {
    const std::string detail = "one connection holds at most " + std::to_string(count_max) + " subscriptions";
    handle(WsRefused{
        operation.rid, operation.sid, {.kind = FailureKind::quota, .detail = detail, .limit = Limit::subscriptions}});
  } else {
    if (cloud_) { operation.plan.data = DataForm::cloud_event; }
    auto feed = feeds_.add(operation.sid, operation.credit);
    const bool starts_now = std::holds_alternative<FromLatest>(operation.plan.from);
    starting_count_ += starts_now ? 1 : 0;
    spawn(starts_now ? open_latest_feed(std::move(feed), std::move(operation))
                     : open_feed(std::move(feed), std::move(operation)));
  }
}

void WebSocket::handle(const WsCredit& operation) {
  Feed* const feed = feeds_.find(operation.sid);
  if (feed == nullptr) { return handle(unknown_sid(operation.rid, operation.sid)); }
  feeds_.add_credit(*feed, operation.count);
}

void WebSocket::handle(const WsUnsubscribe& operation) {
  Feed* const feed = feeds_.find(operation.sid);
  if (feed == nullptr) { return handle(unknown_sid(operation.rid, operation.sid)); }
  feeds_.remove(*feed);
  count_feeds(feeds_.open_count());
}

asio::awaitable<void> WebSocket::open_latest_feed(std::shared_ptr<Feed> feed, WsSubscribe operation) {
  co_await open_feed(std::move(feed), std::move(operation));
  if (--starting_count_ == 0) { handle_deferred(); }
}

asio::awaitable<void> WebSocket::open_feed(std::shared_ptr<Feed> feed, WsSubscribe operation) {
  const HasLeft has_left = [&feed] { return feed->is_removed(); };
  auto opened = co_await HttpSubscription::open(session_, std::move(operation.plan), has_left);
  if (feed->is_removed()) { co_return; }
  // The feed stays, so that goaway names it.
  if (!opened && asks_for_goaway(opened.error())) { co_return send_away(); }
  // The token may have changed meanwhile.
  const Decision allowed = opened ? authorize(visitor().caller(), (*opened)->delivery().plan()) : Decision{};
  if (!opened || !allowed) {
    feeds_.remove(*feed);
    handle(WsRefused{operation.rid, operation.sid, opened ? allowed.error() : opened.error()});
    // A client that has nothing but a URL never retries with `sub`. It does reconnect.
    if (operation.is_in_url && !opened && opened.error().is_transient()) { send_away(); }
    co_return;
  }
  const HttpSubscription& subscription = **opened;
  std::string subscribed = subscribed_frame(operation.sid, subscription.cursor(), node_.name);
  if (const auto partition = subscription.partition()) {
    add_last_member(subscribed, "partition", std::to_string(*partition));
  }
  if (operation.rid) { add_last_member(subscribed, "rid", std::to_string(*operation.rid)); }
  answer(subscribed);
  if (const Gap* const gap = subscription.delivery().gap_at_start()) {
    answer(control_frame("gap", operation.sid, gap_members(*gap, subscription.epoch())));
  }
  feeds_.open(*feed, *std::move(opened));
  count_feeds(feeds_.open_count());
}

void WebSocket::check_feeds() {
  const auto all = feeds_.all();  // a copy, as some may be removed
  for (const auto& [sid, feed] : all) {
    if (feed->subscription() == nullptr) { continue; }
    if (const auto allowed = authorize(visitor().caller(), feed->subscription()->delivery().plan()); !allowed) {
      feeds_.remove(*feed);
      fail(*feed, allowed.error());
    }
  }
}

void WebSocket::count_feeds(std::size_t open_count) {
  http_->metrics().subscriptions_open.fetch_add(open_count - std::exchange(counted_feeds_, open_count),
                                                std::memory_order_relaxed);
}

void WebSocket::stop_feeds() {
  feeds_.clear();
  count_feeds(0);
}

Room WebSocket::room_for(std::span<const ReadEvent> events) {
  const Room room = queued().room();
  // Delivery measures events as text. As they are stored, they may need less than half of that.
  const bool fits = negotiated_.subprotocol == Subprotocol::bin && event_frames_bytes(events) <= room.bytes;
  return fits ? Room{} : room;
}

void WebSocket::send(const Feed& feed, const Step& step) {
  if (!visitor().is_admitted()) {
    turn_out();
    return;
  }
  if (visitor().take_lost_rights()) {
    const auto kept = feed.shared_from_this();
    check_rights();
    if (kept->is_removed()) { return; }
  }
  const HttpSubscription& subscription = *feed.subscription();
  for (const RetractionNotice& notice : step.notices) {
    answer(control_frame(notice_name(notice), feed.sid(), notice_members(notice, subscription.epoch())));
  }
  if (step.removal) {
    const std::string_view topic = *subscription.delivery().plan().single_topic();
    answer(control_frame("removed", feed.sid(), removed_members(topic, *step.removal)));
  }
  if (step.gap) { answer(control_frame("gap", feed.sid(), gap_members(*step.gap, subscription.epoch()))); }
  const bool sends_cursor = step.renews_cursor || step.finished;
  if (!step.events.empty()) {
    session_->traffic().events_out += step.events.size();
    std::string own;
    std::string pinged;
    // The other subscriptions may have events in this turn too.
    const bool is_alone = feeds_.all().size() == 1 && !sends_cursor;
    wire_->send(liveness_.with_pings(encode(feed, step.events, own), pinged), WsWire::Content::events,
                is_alone ? WsWire::When::now : WsWire::When::with_others);
  }
  if (sends_cursor) {
    const std::string cursor = subscription.cursor();
    answer(step.finished ? control_frame("finished", feed.sid(), caught_up_members(cursor))
                         : control_frame("caught-up", feed.sid(), feeds_.caught_up(cursor)));
  }
  if (step.finished) { count_feeds(feeds_.open_count() - 1); }
}

void WebSocket::prefetch() const {
  values::prefetch(this, sizeof(WebSocket));
  values::prefetch(wire_.get(), sizeof(WsWire));
  values::prefetch(session_.get(), sizeof(ClientSession));
}

void WebSocket::fail(const Feed& feed, const Failure& failure) {
  count_feeds(feeds_.open_count());
  handle(WsRefused{std::nullopt, feed.sid(), failure});
}

std::string_view WebSocket::encode(const Feed& feed, std::span<const ReadEvent> events, std::string& buffer) {
  const HttpSubscription& subscription = *feed.subscription();
  EventShape shape{subscription.epoch(), subscription.rendering().data, ShowCursor::yes};
  if (const CursorContext own = subscription.delivery().context(); own.matters_at(events.front().position)) {
    shape.context = own;
  }
  // A cursor with a context is this reader's own.
  const bool is_shared = feed.is_live() && shape.context == CursorContext{};
  if (negotiated_.subprotocol == Subprotocol::bin) {
    append_event_frames(buffer, feed.sid(), events);
  } else if (cloud_ || negotiated_.packing != Packing::none) {
    std::string message;
    for (const ReadEvent& event : events) {
      message.clear();
      is_shared ? append_event_frame(message, feed.sid(), encoders_->texts.of(event, shape))
                : append_event_frame(message, feed.sid(), event, shape);
      append_message(buffer, message);
    }
  } else if (is_shared) {
    return encoders_->frames.of(feed.sid(), events, shape);
  } else {
    append_events(buffer, feed.sid(), events, shape);
  }
  return buffer;
}

std::string WebSocket::goaway_frame() {
  feeds_.keep_up();
  std::string cursors;
  JsonObject places(cursors);
  for (const auto& [sid, feed] : feeds_.all()) {
    const HttpSubscription* const subscription = feed->subscription();
    places.text_or_null(std::to_string(sid), subscription != nullptr ? subscription->cursor() : std::string{});
  }
  places.end();
  std::string frame;
  JsonObject object(frame);
  object.text("op", "goaway").text_or_null("to", thread_->departures().take_destination());
  if (!feeds_.all().empty()) { object.raw("cursors", cursors); }
  object.end();
  return frame;
}

}  // namespace weir::broker::http
