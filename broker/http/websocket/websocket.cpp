// A WebSocket's frames, and the life of its connection.
#include "broker/http/websocket/websocket.hpp"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <utility>

#include "broker/http/api/publish_request.hpp"
#include "broker/http/websocket/handshake.hpp"
#include "broker/http/websocket/permessage_deflate.hpp"
#include "broker/http/websocket/url_subscription.hpp"
#include "broker/http/websocket/websocket_session.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

/// Limit for answers that the client has not taken yet. Reading pauses above it.
constexpr std::size_t kAnswerBytesMax = std::size_t{1} << 20U;
/// What a connection may hold of its input outside the memory budget. Nearly all messages are smaller.
constexpr std::size_t kSmallMessage = std::size_t{16} << 10U;
/// For the members that a message has besides those of an HTTP request's body.
constexpr std::size_t kEnvelopeBytes = std::size_t{64} << 10U;
/// So many publishes take a net thread about half a millisecond.
constexpr std::size_t kMessagesPerTurn = 64;
/// Batches that arrive together should reach the core together, where they share an entry and its fsync.
constexpr std::size_t kBytesPerTurn = std::size_t{256} << 10U;
/// How much a client may still send during the closing handshake: more than two of the longest messages.
constexpr std::size_t kClosingBytesMax = std::size_t{32} << 20U;

/// A connection beyond its address's limit has only the time of a health check.
std::chrono::milliseconds sign_in_time(const FairClient& fair) {
  return fair.seat() == Seat::normal ? std::chrono::milliseconds(kSignInTime)
                                     : std::chrono::milliseconds(fair.header_timeout_ms());
}

}  // namespace

WebSocket::WebSocket(Connection& connection, std::shared_ptr<Encoders> encoders, Subprotocol subprotocol)
    : thread_(connection.thread_ptr()),
      session_(connection.session()),
      http_(connection.http_ptr()),
      encoders_(std::move(encoders)),
      wire_(std::make_shared<WsWire>(connection.release(), std::string(connection.input()), thread_)),
      negotiated_{.subprotocol = subprotocol},
      message_share_(thread_->server().budget),
      liveness_(Clock::now()),
      sign_in_{.until =
                   visitor().is_admitted() ? Clock::time_point::min() : Clock::now() + sign_in_time(session_->fair())},
      feeds_(*thread_, *this, step_limits(subprotocol)),
      renewed_at_(Clock::now()),
      claims_(session_, {.room = [this] { return wire_->queued().room_for_answer().bytes; },
                         .is_gone = [this] { return stage_ != Stage::open; }}),
      may_read_(thread_->executor()) {
  http_->metrics().websockets_open.fetch_add(1, std::memory_order_relaxed);
  thread_->add(this);
  // Each operation is authorized by itself.
  visitor().require([](const Caller& /*caller*/) { return Decision{}; });
  session_->on_resume([this] { may_read_.notify(); });
  wire_->on_change([this] { wire_changed(); });
}

WebSocket::~WebSocket() {
  stop_feeds();
  wire_->on_change(nullptr);
  session_->on_resume(nullptr);
  http_->metrics().websockets_open.fetch_sub(1, std::memory_order_relaxed);
  thread_->remove(this);
}

void WebSocket::spawn(asio::awaitable<void> coroutine) {
  asio::co_spawn(thread_->executor(), std::move(coroutine),
                 [self = shared_from_this()](const std::exception_ptr& failure) {
                   // As in sessions, only failed allocations throw.
                   if (failure) { std::rethrow_exception(failure); }
                 });
}

void WebSocket::start(const Request& request, const std::optional<std::string>& name) {
  const Subprotocol subprotocol = negotiated_.subprotocol;
  // Binary messages may have a megabyte: compressing one would hold up the other clients of this thread.
  const bool may_compress = thread_->limits().websocket_deflate && subprotocol != Subprotocol::bin;
  const auto deflate = negotiate_deflate(may_compress ? request.list("sec-websocket-extensions").value_or("") : "");
  if (deflate) {
    negotiated_.packing = deflate->packing;
    reader_.accept_compressed();
  }
  if (subprotocol == Subprotocol::cloud_events) { cloud_ = std::make_unique<CloudMessages>(request, name); }
  if (auto operation = subscription_in_url(request, name, subprotocol, thread_->limits(), wall_clock_ms())) {
    sign_in_.then = std::make_unique<WsOperation>(*std::move(operation));
  }
  count_for_caller();
  const std::string_view named = subprotocol == Subprotocol::unnamed ? std::string_view() : to_string(subprotocol);
  wire_->send(accept_websocket(thread_->executor(), request, named, deflate ? deflate->response : std::string()),
              WsWire::Content::responses, WsWire::When::now);
  if (thread_->draining()) { send_away(); }
  spawn(run());
}

asio::awaitable<void> WebSocket::run() {
  co_await refresh_status();
  if (visitor().is_admitted()) { follow_url(); }
  while (!is_closing()) {
    if (reading_pauses()) {
      co_await may_read_.wait();
      continue;
    }
    const bool is_open = co_await wire_->readable();
    if (is_open && node_.lineage.epoch.empty()) { co_await refresh_status(); }
    if (!is_open || !read_frames()) { end(); }
  }
  co_await finish_closing();
  end();
}

/// A client responds to pings until it has read the close frame. On a closed socket, a pong would cause a reset, which
/// destroys the frames that the client has yet to read.
asio::awaitable<void> WebSocket::finish_closing() {
  for (std::size_t bytes = 0; stage_ == Stage::closing && bytes < kClosingBytesMax;) {
    const auto input = wire_->read(encoders_->input);
    if (!input) { break; }
    bytes += input->size();
    for (std::size_t pongs = reader_.skip(*input); pongs > 0; --pongs) { receive(WsPongFrame{}); }
    end_sending_if_due();
    co_await wire_->readable();
  }
  while (stage_ == Stage::closing && !wire_->is_finished()) { co_await may_read_.wait(); }
}

/// RFC 6455 §7.1.1: the server ends TCP first, but only after both close frames. Libraries that read ahead would see
/// the end early, and fail at their next pong.
void WebSocket::end_sending_if_due() {
  if (wire_->is_finished() && !reader_.expects_close()) { wire_->end_sending(); }
}

asio::awaitable<void> WebSocket::refresh_status() {
  const auto status = co_await thread_->status();
  node_ = {.name = status->name, .lineage = lineage_of(*status)};
}

bool WebSocket::reading_pauses() const {
  // A client that is sent away and never stops asking would stay.
  return stage_ != Stage::open || sign_in_.is_checked || is_parsing_ || deferred_ || refused_ ||
         session_->is_saturated() || wire_->response_bytes() >= kAnswerBytesMax;
}

std::size_t WebSocket::message_bytes_max() {
  if (!visitor().is_admitted()) { return sign_in_bytes_max(); }
  const std::size_t text_max = batch_body_bytes_max(thread_->limits()) + kEnvelopeBytes;
  return negotiated_.subprotocol == Subprotocol::bin ? std::max(text_max, wire::kPublishMessageBytesMax) : text_max;
}

bool WebSocket::read_frames() {
  FrameReader::Limits limits{
      .reserve = [this](std::size_t bytes) { return bytes <= kSmallMessage || message_share_.hold(bytes); }};
  std::size_t count = 0;
  for (std::size_t bytes = 0; bytes < kBytesPerTurn && count < kMessagesPerTurn && !reading_pauses();) {
    // What is read beyond the current frame may have to wait outside the budget.
    const std::size_t size = std::min<std::uint64_t>(reader_.bytes_left() + kSmallMessage, encoders_->input.size());
    auto input = wire_->read(std::span(encoders_->input).first(size));
    if (!input) { return false; }
    if (!input->empty()) { liveness_.heard(Clock::now()); }
    bytes += input->size();
    for (; count < kMessagesPerTurn && !input->empty() && !reading_pauses(); ++count) {
      limits.message_bytes_max = message_bytes_max();
      std::visit([this](auto frame) { receive(frame); }, reader_.read(*input, limits));
    }
    wire_->unread(*input);
    reader_.release();
    if (!wire_->may_have_more()) { break; }
  }
  return true;
}

void WebSocket::receive(WsMessage message) {
  std::optional<std::string> inflated;
  if (message.packing == Packing::deflate) {
    inflated = decompress(message);
    if (!inflated) { return; }
    message.payload = *inflated;
  }
  if (visitor().is_admitted()) {
    handle_message(message.payload, message.kind);
  } else {
    handle_stranger(message.payload, message.kind);
  }
  if (!is_parsing_ && !deferred_) { message_share_.release(); }
}

std::optional<std::string> WebSocket::decompress(const WsMessage& message) {
  auto text = inflate_message(message.payload, message_bytes_max(), [this, &message](std::size_t bytes) {
    return bytes <= kSmallMessage || message_share_.hold(message.payload.size() + bytes);
  });
  if (text && (message.kind != FrameKind::text || values::is_utf8(*text))) { return *std::move(text); }
  if (text == std::unexpected(values::DecompressError::too_long)) {
    receive(WsViolation{CloseCode::too_big, "message is too long"});
  } else if (text == std::unexpected(values::DecompressError::no_memory)) {
    receive(WsViolation{CloseCode::try_again_later, "no memory for this message"});
  } else {
    receive(WsViolation{CloseCode::bad_payload, "compressed message is invalid"});
  }
  return std::nullopt;
}

void WebSocket::receive(WsPingFrame ping) {
  std::string pong;
  append_frame(pong, FrameKind::pong, Packing::none, ping.payload);
  wire_->send(pong, WsWire::Content::responses, WsWire::When::with_others);
}

void WebSocket::receive(WsPongFrame /*pong*/) {
  liveness_.ponged(Clock::now(), thread_->limits());
}

void WebSocket::receive(WsCloseFrame frame) {
  wire_->drop_queued();
  close(frame.code.value_or(CloseCode::normal), {});
}

void WebSocket::receive(WsViolation violation) {
  if (!visitor().is_admitted() && violation.code != CloseCode::protocol_error) {
    if (violation.code == CloseCode::too_big) { session_->report(Limit::sign_in, violation.reason); }
    turn_out();
  } else if (violation.code == CloseCode::too_big) {
    const std::string reason = "a message has at most " + std::to_string(message_bytes_max()) + " bytes";
    session_->report(Limit::request_size, reason);
    close(violation.code, reason);
  } else {
    if (violation.code == CloseCode::try_again_later) { session_->report(Limit::buffer_memory, violation.reason); }
    close(violation.code, violation.reason);
  }
}

void WebSocket::wire_changed() {
  if (wire_->is_closed()) {
    end();
    return;
  }
  feeds_.resume();
  end_sending_if_due();
  if (may_read_.is_awaited() && (!reading_pauses() || is_closing())) { may_read_.notify(); }
}

void WebSocket::append_message(std::string& out, std::string_view message, FrameKind kind) {
  std::string cloud_event;
  if (cloud_) {
    cloud_->append(cloud_event, message);
    if (cloud_event.empty()) { return; }
    message = cloud_event;
  }
  if (negotiated_.packing == Packing::deflate) { message = encoders_->deflated.of(message); }
  append_frame(out, kind, negotiated_.packing, message);
}

void WebSocket::answer(std::string_view message, FrameKind kind) {
  std::string& frame = encoders_->response;
  frame.clear();
  append_message(frame, message, kind);
  wire_->send(frame, WsWire::Content::responses, WsWire::When::with_others);
  if (frame.capacity() > kSmallMessage) { std::string().swap(frame); }
}

void WebSocket::tick(Clock::time_point now) {
  if (stage_ == Stage::ended) { return; }
  const HttpLimits& limits = thread_->limits();
  if (session_->fair().seat() == Seat::health_checks && now >= sign_in_.until) {
    if (!is_closing()) { refuse_connection(std::nullopt); }
    return end();
  }
  if (wire_->is_finished()) {
    if (!liveness_.is_close_overdue(now, limits, wire_->last_sent())) { return; }
    session_->report(Limit::close_timeout);
    return end();
  }
  check_visitor(now);
  if (std::exchange(refused_, false)) { may_read_.notify(); }
  if (now - renewed_at_ >= std::chrono::milliseconds(limits.heartbeat_ms)) {
    renewed_at_ = now;
    feeds_.renew_cursors();
  }
  if (feeds_.watch_staleness(now) || (holds_ && holds_->must_move(now)) || session_->must_yield()) { send_away(); }
  if (wire_->is_finished()) { return; }
  const auto full_since = wire_->is_blocked() ? std::optional(wire_->last_sent()) : std::nullopt;
  const auto action = liveness_.check(
      now, limits, {.full_since = full_since, .is_read = !reading_pauses(), .holds_keys = holds_ && !holds_->empty()});
  if (action == Liveness::Action::ping) {
    wire_->send(frame_header(FrameKind::ping, Packing::none, 0), WsWire::Content::responses, WsWire::When::now);
  } else if (action != Liveness::Action::none) {
    drop(action);
  }
}

void WebSocket::drop(Liveness::Action why) {
  const bool is_silent = why == Liveness::Action::drop_silent;
  const std::string reason = is_silent ? "no response to a ping" : "the client has stopped reading";
  HttpMetrics& metrics = http_->metrics();
  (is_silent ? metrics.websockets_silent : metrics.websockets_stalled).fetch_add(1, std::memory_order_relaxed);
  session_->report(is_silent ? Limit::ping_timeout : Limit::stalled_write);
  if (const Log* const log = thread_->log(); log != nullptr && thread_->server().drop_lines.admit()) {
    const Caller& caller = visitor().caller();
    log->info("dropped a WebSocket", {{"why", reason}, {"of", caller ? caller->name : "anybody"}});
  }
  close(CloseCode::dropped, reason);
  end();
}

void WebSocket::send_away() {
  stage_ = std::max(stage_, Stage::leaving);
  claims_.interrupt();
  leave_if_answered();
}

void WebSocket::leave_if_answered() {
  if (stage_ != Stage::leaving || session_->in_flight() > 0 || !claims_.empty() || is_parsing_) { return; }
  answer(goaway_frame());
  close(CloseCode::going_away, {});
}

void WebSocket::close(CloseCode code, std::string_view reason) {
  if (is_closing()) { return; }
  stage_ = Stage::closing;
  stop_serving();
  wire_->finish(close_frame(code, reason));
  may_read_.notify();
}

void WebSocket::stop_serving() {
  stop_feeds();
  claims_.interrupt();
  if (holds_) { holds_->end_all(); }
}

void WebSocket::end() {
  if (std::exchange(stage_, Stage::ended) == Stage::ended) { return; }
  if (wire_->has_timed_out()) { session_->report(Limit::stalled_write); }
  stop_serving();
  wire_->close();
  may_read_.notify();
}

ConnectionInfo WebSocket::describe() const {
  ConnectionInfo info = session_->describe("websocket", wire_->queued().bytes());
  info.traffic.bytes_in += wire_->bytes_in();
  info.traffic.bytes_out += wire_->bytes_out();
  info.subscriptions = feeds_.describe();
  return info;
}

void start_websocket(Connection& connection, std::shared_ptr<Encoders> encoders, const Request& request,
                     Subprotocol subprotocol, const std::optional<std::string>& name) {
  std::make_shared<WebSocket>(connection, std::move(encoders), subprotocol)->start(request, name);
}

}  // namespace weir::broker::http
