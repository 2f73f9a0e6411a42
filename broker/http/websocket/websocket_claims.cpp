// A WebSocket's claims: on their own, and behind a commit or a batch (docs/api.md#websocket).
#include <algorithm>
#include <utility>

#include "broker/http/api/group_answers.hpp"
#include "broker/http/websocket/websocket_session.hpp"

namespace weir::broker::http {
namespace {

/// As many as one round of the dispatcher serves.
constexpr std::size_t kClaimsInProgressMax = 256;

}  // namespace

void WebSocket::handle(WsClaim operation) {
  if (claims_.size() >= kClaimsInProgressMax) {
    answer(error_frame(operation.rid, std::nullopt,
                       overloaded("a connection has at most " + std::to_string(kClaimsInProgressMax) +
                                  " claims in progress; nothing is leased")));
    return;
  }
  begin_claim(std::move(operation), {});
}

void WebSocket::acknowledge(const WsCommit& operation, const wire::Outcome& outcome) {
  acknowledge_with_next(ack_frame(operation, outcome, epoch_), outcome, operation.next);
}

void WebSocket::acknowledge(const WsBatch& operation, const wire::Outcome& outcome) {
  acknowledge_with_next(ack_frame(operation, outcome, epoch_), outcome, operation.batch.next);
}

void WebSocket::acknowledge_with_next(std::string ack, const wire::Outcome& outcome,
                                      const std::optional<ClaimQuery>& next) {
  if (next && !std::holds_alternative<wire::Refused>(outcome)) {
    if (claims_.size() < kClaimsInProgressMax) { return begin_claim({.rid = {}, .claim = *next}, std::move(ack)); }
    add_last_member(ack, "next", "null");
  }
  answer(ack);
}

void WebSocket::begin_claim(WsClaim operation, std::string ack) {
  const auto interrupted = std::make_shared<Signal>(thread_->executor());
  claims_.insert(interrupted);
  spawn(claim(shared_from_this(), std::move(operation), std::move(ack), interrupted));
}

asio::awaitable<void> WebSocket::claim(Self /*self*/, WsClaim operation, std::string ack,
                                       std::shared_ptr<Signal> interrupted) {
  // The responses to all claims in progress may come at once.
  Claimant claimant{
      .session = session_,
      .room = [this] { return queued().room_for_answer().bytes / claims_.size(); },
      .interrupted = interrupted,
      .is_gone = [this] { return ended_ || sent_away_ || close_code_ || stream_.next_layer().finishing(); }};
  ClaimRequest asked = operation.claim;
  const Claimed leased = co_await claim_events(std::move(claimant), std::move(asked));
  claims_.erase(interrupted);
  if (ack.empty() && !leased) {
    answer(error_frame(operation.rid, std::nullopt, leased.error()));
  } else {
    const std::string_view name = ack.empty() ? "claim" : "next";
    if (ack.empty()) { ack = ack_frame(operation.rid); }
    add_last_member(ack, name, claimed_json(operation.claim, leased, epoch_));
    answer(ack);
  }
  leave_if_answered();
}

void WebSocket::interrupt_claims() {
  for (const auto& interrupted : claims_) { interrupted->notify(); }
}

}  // namespace weir::broker::http
