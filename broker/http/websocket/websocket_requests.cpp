// What a WebSocket client asks for besides subscriptions, with which token, and the responses.
#include <utility>

#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/http/websocket/websocket_session.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/audit.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/session/barrier.hpp"
#include "broker/service/session/offload.hpp"

namespace weir::broker::http {

namespace {

bool stores_events(const WsOperation& operation) {
  return std::holds_alternative<WsPublish>(operation) || std::holds_alternative<WsBatch>(operation);
}

}  // namespace

void WebSocket::handle_message(std::string_view message, FrameKind kind) {
  if (kind == FrameKind::text && !cloud_ && message.size() < kLongTextBytes) {
    WsOperation operation = parse_operation(message, thread_->limits(), wall_clock_ms(), node_.lineage);
    if (starting_count_ == 0 || !stores_events(operation)) { return perform(std::move(operation)); }
  }
  if (starting_count_ > 0) {
    deferred_ = std::make_unique<DeferredMessage>(std::string(message), kind);
  } else if (kind == FrameKind::binary && negotiated_.subprotocol == Subprotocol::bin) {
    handle_binary(raft::Bytes::copy_of(message));
  } else if (kind == FrameKind::binary) {
    close(CloseCode::unknown_data, "binary messages need the subprotocol weir.bin.v1");
  } else if (cloud_) {
    perform(cloud_->parse(message, thread_->limits()));
  } else {
    is_parsing_ = true;
    spawn(handle_later(std::string(message)));
  }
}

void WebSocket::handle_deferred() {
  const auto message = std::move(deferred_);
  if (!message) { return; }
  // A client that is sent away repeats elsewhere what has had no response.
  if (stage_ == Stage::open) { receive(WsMessage{.kind = message->kind, .payload = message->payload}); }
  may_read_.notify();
}

asio::awaitable<void> WebSocket::handle_later(std::string text) {
  auto parse = [message = std::string_view(text), limits = limits_for_later(*thread_), node = node_] {
    return parse_operation(message, *limits, wall_clock_ms(), node.lineage);
  };
  WsOperation operation = co_await offload<WsOperation>(*thread_, std::move(parse));
  if (!is_closing()) { perform(std::move(operation)); }
  message_share_.release();
  is_parsing_ = false;
  may_read_.notify();
  leave_if_answered();
}

void WebSocket::perform(WsOperation&& operation) {
  std::visit([this](auto&& one) { handle(std::forward<decltype(one)>(one)); }, std::move(operation));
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
    if (!publish.error().rid) { close(CloseCode::bad_payload, "binary message is invalid"); }
  }
  session_->release();
}

void WebSocket::handle(const WsRefused& operation) {
  audit_if_denied(*session_, "WebSocket read", operation.failure);
  session_->report(operation.failure);
  std::string frame = error_frame(operation.rid, operation.sid, operation.failure);
  if (operation.sid) { add_last_member(frame, "active", feeds_.find(*operation.sid) != nullptr ? "true" : "false"); }
  answer(frame);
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
      audit_if_denied(*self->session_, "WebSocket write", written.error());
      self->session_->report(written.error());
      self->answer(error_frame(operation.rid, std::nullopt, written.error()));
    }
    self->leave_if_answered();
    if (self->may_read_.is_awaited() && !self->reading_pauses()) { self->may_read_.notify(); }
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
  claims_.begin(std::move(operation), std::move(ack), node_.lineage.epoch,
                [self = shared_from_this()](std::string_view frame) {
                  self->answer(frame);
                  self->leave_if_answered();
                });
}

Decision WebSocket::admit_hold(const WsPublish& operation) {
  if (!holds_) {
    holds_ = std::make_shared<WsHolds>(session_, [this](std::string_view frame) {
      http_->metrics().holds_lost.fetch_add(1, std::memory_order_relaxed);
      answer(frame);
    });
  }
  return holds_->admit(operation);
}

void WebSocket::handle(const WsPublish& operation) {
  if (const Decision admitted = operation.hold_ttl_ms ? admit_hold(operation) : Decision{}; !admitted) {
    return handle(WsRefused{.rid = operation.receipt.rid, .sid = {}, .failure = admitted.error()});
  }
  ClientSession::Done done = responder(operation.receipt);
  if (holds_) { done = holds_->follow(operation, std::move(done)); }
  const WriteOptions options{.timeout_ms = thread_->limits().publish_timeout_ms};
  if (!operation.expected || !operation.expected_partition) {
    session_->publish(operation.event.view(), operation.expected, options, std::move(done));
    return;
  }
  wire::PublishBuilder builder;
  builder.add(operation.event.view());
  expect_next(builder, operation.event.topic, operation.expected_partition, *operation.expected);
  session_->write(builder.finish().value_or(raft::Bytes{}), options, std::move(done));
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

// --- the token (docs/api/access.md#rights). The service authorizes each operation.

void WebSocket::count_for_caller() {
  session_->fair().serves(visitor().caller());
  queued().belongs_to(session_->fair().place());
  message_share_.belongs_to(session_->fair().place());
}

std::size_t WebSocket::sign_in_bytes_max() const {
  const JwtRules& jwt = thread_->credentials().jwt();
  return kSignInBytesMax + (jwt.has_keys() ? jwt.token_bytes_max : 0);
}

void WebSocket::handle_stranger(std::string_view message, FrameKind kind) {
  if (kind == FrameKind::text) {
    WsOperation operation = parse_operation(message, thread_->limits(), wall_clock_ms());
    if (auto* auth = std::get_if<WsAuth>(&operation)) {
      handle(std::move(*auth));
      return;
    }
  }
  turn_out();
}

void WebSocket::handle(WsAuth operation) {
  sign_in_.is_checked = true;
  spawn(sign_in(std::move(operation)));
}

asio::awaitable<void> WebSocket::sign_in(WsAuth operation) {
  auto owner = co_await find_owner(thread_, operation.token);
  sign_in_.is_checked = false;
  if (owner) {
    visitor().admit(*std::move(owner));
    count_for_caller();
    if (session_->fair().seat() == Seat::health_checks) { co_return refuse_connection(operation.rid); }
    sign_in_.until = Clock::time_point::min();
    answer(ack_frame(operation.rid));
    check_rights();
    follow_url();
  } else {
    audit_if_denied(*session_, "WebSocket auth", owner.error());
    answer(error_frame(operation.rid, std::nullopt, owner.error()));
    close(owner.error().is_transient() ? CloseCode::try_again_later : CloseCode::policy_error, {});
  }
  may_read_.notify();
}

void WebSocket::follow_url() {
  if (const auto operation = std::move(sign_in_.then); operation && !is_closing()) { perform(std::move(*operation)); }
}

void WebSocket::check_visitor(Clock::time_point now) {
  if (is_closing()) { return; }
  // Anybody can name a key that takes long to fetch, so a signed token ends on time even while the next is checked.
  if (sign_in_.is_checked && !(visitor().caller() && visitor().caller()->is_signed)) { return; }
  if (visitor().has_to_leave(now)) { return turn_out(); }
  if (visitor().take_lost_rights()) { check_rights(); }
  if (visitor().is_admitted() || now < sign_in_.until) { return; }
  if (!visitor().was_admitted()) { session_->report(Limit::sign_in, "no token came in time"); }
  turn_out();
}

void WebSocket::check_rights() {
  check_feeds();
  if (holds_) { holds_->check_rights(); }
}

void WebSocket::refuse_connection(std::optional<std::uint64_t> rid) {
  answer(error_frame(rid, std::nullopt, session_->refuse_connection()));
  close(CloseCode::try_again_later, {});
}

void WebSocket::turn_out() {
  if (is_closing()) { return; }
  const Failure refusal = visitor().refusal();
  audit_if_denied(*session_, "WebSocket", refusal);
  answer(error_frame(std::nullopt, std::nullopt, refusal));
  close(CloseCode::policy_error, {});
}

}  // namespace weir::broker::http
