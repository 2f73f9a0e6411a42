#include "broker/http/websocket/websocket.hpp"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/message/request_id.hpp"
#include "broker/http/websocket/websocket_session.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/offload.hpp"
#include "values/partition_name.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

/// Limit for answers that the client has not taken yet. Reading pauses above it.
constexpr std::size_t kAnswerBytesMax = std::size_t{1} << 20U;
/// How much of a message is read at a time.
constexpr std::size_t kReadStep = std::size_t{256} << 10U;
/// The buffer that a connection may have, and keep, outside the memory budget. Nearly all messages are smaller.
constexpr std::size_t kSmallMessage = std::size_t{16} << 10U;
/// So many publishes take a net thread about half a millisecond.
constexpr std::size_t kMessagesPerTurn = 64;
/// Close codes from here on are undefined (RFC 6455 §7.4.2), but Beast 1.81 accepts them.
constexpr std::uint16_t kCloseCodeEnd = 5000;
/// How long a client may take to end a connection that this side has closed.
constexpr auto kFarewellTime = std::chrono::seconds(2);
/// A close frame with code 1002, protocol error.
constexpr std::string_view kProtocolErrorFrame("\x88\x02\x03\xea", 4);

/// Beast's handshake requires a request of Beast's own type.
beast::http::request<beast::http::empty_body> beast_request(const Request& request) {
  beast::http::request<beast::http::empty_body> copy;
  copy.method(beast::http::verb::get);
  copy.target(request.path);
  copy.version(11);
  for (const Field& field : request.fields) { copy.insert(field.name, field.value); }
  return copy;
}

}  // namespace

void WebSocket::spawn(asio::awaitable<void> coroutine) {
  asio::co_spawn(thread_->executor(), std::move(coroutine),
                 [self = shared_from_this()](const std::exception_ptr& failure) {
                   // As in sessions, only failed allocations throw.
                   if (failure) { std::rethrow_exception(failure); }
                 });
}

void WebSocket::configure(const Request& request) {
  const HttpLimits& limits = thread_->limits();
  // tick() pings idle clients, as it can tell a silent client from one that is only slow to read.
  stream_.set_option(
      ws::stream_base::timeout{.handshake_timeout = std::chrono::milliseconds(limits.handshake_timeout_ms),
                               .idle_timeout = ws::stream_base::none(),
                               .keep_alive_pings = false});
  // Binary messages may have a megabyte: compressing one would hold up the other clients of this thread.
  const bool may_compress = limits.websocket_deflate && subprotocol_ != Subprotocol::bin;
  const auto deflate = negotiate_deflate(may_compress ? request.list("sec-websocket-extensions").value_or("") : "");
  if (deflate) {
    negotiated_.packing = deflate->packing;
    stream_.next_layer().accept_compressed();
  }
  stream_.set_option(ws::stream_base::decorator(
      [this, deflate, id = std::string(request_id(request).value_or(""))](ws::response_type& response) {
        if (!id.empty()) { response.set(kRequestIdHeader, id); }
        if (deflate) { response.set(beast::http::field::sec_websocket_extensions, deflate->response); }
        if (subprotocol_ == Subprotocol::unnamed) { return; }
        response.set(beast::http::field::sec_websocket_protocol, std::string(to_string(subprotocol_)));
      }));
  // Base64 makes a payload a third larger, and the message also has an id, a key and headers.
  const std::size_t text_max = limits.event_bytes_max * 4 / 3 + (std::size_t{64} << 10U);
  stream_.read_message_max(subprotocol_ == Subprotocol::bin ? wire::kPublishMessageBytesMax : text_max);
  stream_.control_callback([this](ws::frame_type kind, beast::string_view /*payload*/) {
    if (kind != ws::frame_type::close) { return; }
    stop_feeds();
    claims_.interrupt();
    outbox_.shut();  // RFC 6455 §5.5.1: nothing follows the close with which Beast answers
    stream_.next_layer().client_is_done();
    if (stream_.reason().code >= kCloseCodeEnd) { stream_.next_layer().finish_with(kProtocolErrorFrame); }
  });
}

asio::awaitable<void> WebSocket::run(std::shared_ptr<const Request> request, std::optional<std::string> name) {
  const Self self = shared_from_this();
  const auto status = co_await thread_->status();
  lineage_ = lineage_of(*status);
  node_.level = status->level.in_force;
  node_.name = status->name;
  negotiated_.cursor_form = cursor_form_of(*request);
  count_for_caller();
  if (subprotocol_ == Subprotocol::cloud_events) { cloud_.emplace(*request, name); }
  configure(*request);
  stream_.next_layer().on_sent([weak = weak_from_this()] {
    if (const auto session = weak.lock()) { session->go_on_with_waiting(); }
  });
  const auto handshake = beast_request(*request);
  const auto [ec] = co_await stream_.async_accept(handshake, asio::as_tuple(asio::use_awaitable));
  if (ec) { co_return; }
  if (thread_->draining()) { send_away(); }
  spawn(write_frames(self));
  if (name) {
    sign_in_.then = [this, request, topic = *std::move(name)] { subscribe_from_url(*request, topic); };
    if (visitor().is_admitted()) { std::exchange(sign_in_.then, nullptr)(); }
  }
  co_await read_frames(self);
  end();
}

asio::awaitable<void> WebSocket::read_frames(Self self) {
  beast::flat_buffer buffer;
  while (!ended_) {
    while (reading_pauses() && !ended_) {
      co_await may_read_.wait();
      ping_.sent = Clock::time_point::min();  // its pong may have arrived, but was not read
    }
    if (lineage_.epoch.empty() || node_.is_level_stale) { co_await refresh_status(); }
    if (!handle_waiting_messages()) { continue; }
    const bool read = co_await read_message(self, buffer);
    if (read && node_.is_level_stale) { co_await refresh_status(); }
    if (!read || ended_) { co_return; }
    const FrameKind kind = decompress(buffer);
    const auto data = buffer.cdata();
    const std::string_view message(static_cast<const char*>(data.data()), data.size());
    if (discarding_) { continue; }
    if (!visitor().is_admitted()) {
      handle_stranger(message, kind);
    } else if (kind == FrameKind::text && !cloud_ && message.size() >= kLongTextBytes) {
      auto parse = [message, limits = limits_for_later(*thread_), lineage = lineage_, level = node_.level] {
        return parse_operation(message, *limits, wall_clock_ms(), lineage, level);
      };
      WsOperation operation = co_await offload<WsOperation>(*thread_, std::move(parse));
      if (!ended_) { perform(std::move(operation)); }
    } else {
      handle_message(message, kind);
    }
    buffer.clear();
    if (buffer.capacity() > kSmallMessage) { buffer.shrink_to_fit(); }
    message_share_.release();
  }
}

/// Handles the simple messages that have arrived, without leaving this turn. False: reading has to pause.
bool WebSocket::handle_waiting_messages() {
  for (std::size_t count = 0; count < kMessagesPerTurn; ++count) {
    // Beast reads by itself while it closes.
    if (discarding_ || close_code_ || !visitor().is_admitted()) { break; }
    const auto message = stream_.next_layer().take_message();
    if (!message) { break; }
    if (message->kind == FrameKind::text && !values::is_utf8(message->payload)) {
      discarding_ = true;
      close(ws::close_code::bad_payload);
      break;
    }
    handle_message(message->payload, message->kind);
    if (reading_pauses() || ended_) { return false; }
  }
  return true;
}

/// Reads one message, which may grow only as far as the memory budget allows. Returns false if the connection ends.
asio::awaitable<bool> WebSocket::read_message(Self /*self*/, beast::flat_buffer& buffer) {
  do {
    const std::size_t step = visitor().is_admitted() ? kReadStep : sign_in_bytes_max() + 1;
    const auto [ec, size] = co_await stream_.async_read_some(buffer, step, asio::as_tuple(asio::use_awaitable));
    if (ec) { co_return false; }
    if (!visitor().is_admitted() && buffer.size() > sign_in_bytes_max()) {
      turn_out();
      discarding_ = true;
    }
    if (buffer.size() > kSmallMessage && !message_share_.hold(buffer.size())) {
      close(ws::close_code::try_again_later);
      discarding_ = true;
    }
    if (discarding_) { buffer.clear(); }
  } while (!stream_.is_message_done());
  co_return true;
}

FrameKind WebSocket::decompress(beast::flat_buffer& buffer) {
  const auto compressed = stream_.next_layer().take_compressed();
  if (!compressed) { return stream_.got_text() ? FrameKind::text : FrameKind::binary; }
  if (discarding_) { return *compressed; }
  const std::string_view payload(static_cast<const char*>(buffer.cdata().data()), buffer.size());
  const std::size_t bytes_max = visitor().is_admitted() ? stream_.read_message_max() : sign_in_bytes_max();
  const auto message = inflate_message(payload, bytes_max, [this, payload](std::size_t bytes) {
    return bytes <= kSmallMessage || message_share_.hold(payload.size() + bytes);
  });
  buffer.clear();
  discarding_ = !message || (*compressed == FrameKind::text && !values::is_utf8(*message));
  if (!discarding_) {
    buffer.commit(asio::buffer_copy(buffer.prepare(message->size()), asio::buffer(*message)));
  } else if (!visitor().is_admitted()) {
    turn_out();
  } else if (message == std::unexpected(values::DecompressError::too_long)) {
    close(ws::close_code::too_big);
  } else if (message == std::unexpected(values::DecompressError::no_memory)) {
    close(ws::close_code::try_again_later);
  } else {
    close(ws::close_code::bad_payload);
  }
  return *compressed;
}

asio::awaitable<void> WebSocket::write_frames(Self self) {
  while (!ended_) {
    const bool written = co_await write_queue(self);
    if (!written) { break; }
    if (std::exchange(ping_.is_due, false)) {
      const auto [ec] = co_await stream_.async_ping({}, asio::as_tuple(asio::use_awaitable));
      if (ec) { break; }
    }
    if (!outbox_.empty()) { continue; }
    if (close_code_) {
      stream_.next_layer().client_is_done();  // async_close returns when the client's own close has arrived
      co_await stream_.async_close(*close_code_, asio::as_tuple(asio::use_awaitable));
      break;
    }
    co_await outbox_.wait();
  }
  end();
}

/// Writes everything that is queued, in few writes. Returns false if the connection is gone. Frames bypass Beast, which
/// needs an operation for each. Beast writes pings, pongs and the close, between whole frames.
asio::awaitable<bool> WebSocket::write_queue(Self /*self*/) {
  stream_.next_layer().cork();
  while (!outbox_.empty() && !ended_) {
    const Frames frames = outbox_.take();
    const auto [ec, size] =
        co_await stream_.next_layer().async_write_some(asio::buffer(frames.bytes), asio::as_tuple(asio::use_awaitable));
    if (ec) { co_return false; }
    written(frames);
  }
  stream_.next_layer().uncork();
  co_return !ended_;
}

void WebSocket::append_message(std::string& out, std::string_view message, FrameKind kind) {
  std::string cloud_event;
  if (cloud_) {
    cloud_->append(cloud_event, message);
    if (cloud_event.empty()) { return; }
    message = cloud_event;
  }
  std::string packed;
  if (negotiated_.packing == Packing::deflate) {
    encoders_->deflater.append(packed, message);
    message = packed;
  }
  append_frame(out, kind, negotiated_.packing, message);
}

void WebSocket::push(const std::shared_ptr<Feed>& feed, std::string frames) {
  if (frames.empty() || ended_) { return; }
  if (!outbox_.empty() || !outbox_.may_send_now()) {
    frames.shrink_to_fit();  // it may be queued for a long time
    enqueue({.feed = feed, .bytes = std::move(frames)});
  } else if (feeds_.size() == 1) {
    stream_.next_layer().send_own(std::move(frames));
  } else {
    // The other subscriptions may have events in this turn too: they share a write.
    stream_.next_layer().append(frames);
    stream_.next_layer().uncork();
  }
}

void WebSocket::push_shared(const std::shared_ptr<Feed>& feed, std::string_view frames) {
  if (outbox_.empty() && outbox_.may_send_now() && feeds_.size() == 1) {
    stream_.next_layer().send(frames);
  } else {
    push(feed, std::string(frames));
  }
}

void WebSocket::enqueue(Frames frames) {
  outbox_.add(std::move(frames));
  if (PublishLane& lane = thread_->lane(); lane.hands_out()) {
    lane.after_answers([self = shared_from_this()] { self->write_answers(); });
  } else {
    outbox_.wake_writer();
  }
}

/// The writer would need two turns of this thread to do this. It is left to it if there is more than answers, as it
/// also knows which subscriptions wait for room.
void WebSocket::write_answers() {
  if (outbox_.empty()) { return; }  // the writer was woken for something else, and has taken them along
  if (!outbox_.has_only_answers() || !waiting_feeds_.empty() || !outbox_.may_send_now()) {
    outbox_.wake_writer();
    return;
  }
  const Frames answers = outbox_.take();
  stream_.next_layer().send(answers.bytes);
  written(answers);
}

void WebSocket::written(const Frames& frames) {
  outbox_.written(frames);
  if (!frames.feed && !reading_pauses()) { may_read_.notify(); }
}

void WebSocket::answer(std::string_view message, FrameKind kind) {
  if (ended_) { return; }
  if (std::string* others = outbox_.last_answers()) {
    const std::size_t before = others->size();
    append_message(*others, message, kind);
    outbox_.grew(others->size() - before);
    return;
  }
  Frames alone;
  append_message(alone.bytes, message, kind);
  if (!alone.bytes.empty()) { enqueue(std::move(alone)); }
}

asio::awaitable<void> WebSocket::refresh_status() {
  const auto status = co_await thread_->status();
  lineage_ = lineage_of(*status);
  node_.level = status->level.in_force;
  node_.is_level_stale = false;
}

bool WebSocket::reading_pauses() const {
  const bool leaves = sent_away_ && !close_code_;  // else a client that never stops asking would stay
  return leaves || sign_in_.is_checked || session_->is_saturated() || outbox_.answer_bytes() >= kAnswerBytesMax ||
         refused_;
}

void WebSocket::handle_message(std::string_view message, FrameKind kind) {
  if (kind == FrameKind::text) {
    perform(cloud_ ? cloud_->parse(message, thread_->limits())
                   : parse_operation(message, thread_->limits(), wall_clock_ms(), lineage_, node_.level));
  } else if (subprotocol_ == Subprotocol::bin) {
    handle_binary(raft::Bytes::copy_of(message));
  } else {
    discarding_ = true;
    close(ws::close_code::unknown_data);
  }
}

void WebSocket::handle_binary(raft::Bytes message) {
  auto publish = parse_publish_message(std::move(message), thread_->limits(),
                                       [this](std::size_t bytes) { return session_->announce(bytes); });
  if (publish) {
    perform(*std::move(publish));
  } else {
    handle(publish.error());
    refused_ = refused_ || publish.error().failure.kind == FailureKind::rate_limited;
    // Without a rid, the client cannot tell which message was refused: the two sides disagree about the format.
    if (!publish.error().rid) { close(ws::close_code::bad_payload); }
  }
  session_->release();
}

void WebSocket::handle(const WsRefused& operation) {
  answer(error_frame(operation.rid, operation.sid, operation.failure));
}

template <class Operation>
ClientSession::Done WebSocket::responder(Operation operation) {
  return [self = shared_from_this(), operation = std::move(operation)](const Written& written) {
    self->refused_ = !written && written.error().retry_after_ms;
    if (written) {
      self->acknowledge(operation, *written);
    } else if (written.error().kind == FailureKind::unauthenticated) {
      self->turn_out();
    } else {
      self->answer(error_frame(operation.rid, std::nullopt, written.error()));
    }
    self->leave_if_answered();
    if (!self->reading_pauses()) { self->may_read_.notify(); }
  };
}

void WebSocket::acknowledge(const wire::PublishMessage& message, const wire::Outcome& outcome) {
  const BinAnswer reply = answer_of(message, outcome);
  if (reply.error.empty()) {
    answer(reply.ack, FrameKind::binary);
  } else {
    answer(reply.error);
  }
}

void WebSocket::acknowledge_with_next(std::string ack, const wire::Outcome& outcome,
                                      const std::optional<ClaimQuery>& next) {
  if (!next || std::holds_alternative<wire::Refused>(outcome)) { return answer(ack); }
  begin_claim({.rid = {}, .claim = *next}, std::move(ack));
}

void WebSocket::begin_claim(WsClaim operation, std::string ack) {
  claims_.begin(std::move(operation), std::move(ack), lineage_.epoch,
                [self = shared_from_this()](std::string_view frame) {
                  self->answer(frame);
                  self->leave_if_answered();
                });
}

void WebSocket::handle(const WsPublish& operation) {
  const WriteOptions options{.timeout_ms = thread_->limits().publish_timeout_ms};
  if (!operation.expected || operation.expected_partition == 0) {
    session_->publish(operation.event.view(), operation.expected, options, responder(operation.receipt));
    return;
  }
  wire::PublishBuilder builder;
  builder.add(operation.event.view());
  builder.expect(values::partition_name(operation.event.topic, operation.expected_partition), *operation.expected);
  session_->write(builder.finish().value_or(raft::Bytes{}), options, responder(operation.receipt));
}

void WebSocket::handle(const WsCommit& operation) {
  session_->write(operation.change, {.timeout_ms = operation.timeout_ms}, responder(operation));
}

void WebSocket::handle(WsBatch operation) {
  WriteContent content = operation.batch.take_content();
  const WriteOptions options{.timeout_ms = operation.batch.timeout_ms};
  session_->write(std::move(content), options, responder(std::move(operation)));
}

void WebSocket::handle(const wire::PublishMessage& message) {
  session_->write(message.request, {.timeout_ms = message.timeout_ms}, responder(message));
}

void WebSocket::tick(Clock::time_point now) {
  check_visitor(now);
  node_.is_level_stale = node_.level < wire::Level::marks;
  if (std::exchange(refused_, false)) { may_read_.notify(); }
  const HttpLimits& limits = thread_->limits();
  const WsWire& wire = stream_.next_layer();
  if (wire.finishing()) {
    if (now - wire.last_sent() > kFarewellTime) { end(); }
    return;
  }
  if (wire.sending()) {
    // A client that accepts no data cannot answer a ping either, so only stalled_write_ms applies.
    if (now - wire.last_sent() > std::chrono::milliseconds(limits.stalled_write_ms)) { end(); }
    return;
  }
  const auto heartbeat = std::chrono::milliseconds(limits.heartbeat_ms);
  if (now - wire.last_received() < heartbeat) { return; }
  // While reading pauses, pongs are not read either, so the client is not judged by them. It still gets pings, as it
  // may give up a broker that is silent.
  const bool pauses = may_read_.is_awaited();
  if (ping_.sent < wire.last_received() || (pauses && now >= ping_.sent + heartbeat)) {
    ping_.sent = now;
    ping_.is_due = true;
    outbox_.wake_writer();
  } else if (!pauses && now - ping_.sent > std::chrono::milliseconds(limits.ping_timeout_ms)) {
    end();
  }
}

void WebSocket::send_away() {
  sent_away_ = true;
  claims_.interrupt();
  leave_if_answered();
}

void WebSocket::leave_if_answered() {
  if (!sent_away_ || session_->in_flight() > 0 || !claims_.empty() || close_code_) { return; }
  answer(goaway_frame());
  close(ws::close_code::going_away);
}

void WebSocket::close(ws::close_code code) {
  if (!close_code_) { close_code_ = code; }
  stop_feeds();
  claims_.interrupt();
  outbox_.wake_writer();
}

void WebSocket::end() {
  if (std::exchange(ended_, true)) { return; }
  stop_feeds();
  claims_.interrupt();
  outbox_.shut();
  stream_.next_layer().close();
  outbox_.wake_writer();
  may_read_.notify();
}

void start_websocket(Connection& connection, std::shared_ptr<Encoders> encoders, std::shared_ptr<const Request> request,
                     Subprotocol subprotocol, std::optional<std::string> name) {
  const auto socket = std::make_shared<WebSocket>(connection, std::move(encoders), subprotocol);
  socket->spawn(socket->run(std::move(request), std::move(name)));
}

}  // namespace weir::broker::http
