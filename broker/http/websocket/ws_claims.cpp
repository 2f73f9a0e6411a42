#include "broker/http/websocket/ws_claims.hpp"

#include <utility>

#include "broker/http/api/group_answers.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/hop.hpp"

namespace weir::broker::http {
namespace {

/// As many as one round of the dispatcher serves.
constexpr std::size_t kClaimsInProgressMax = 256;

}  // namespace

WsClaims::WsClaims(std::shared_ptr<ClientSession> session, Hooks hooks)
    : session_(std::move(session)), hooks_(std::move(hooks)) {}

void WsClaims::begin(WsClaim operation, std::string ack, std::string epoch, Reply reply) {
  Asked asked{
      .operation = std::move(operation), .ack = std::move(ack), .epoch = std::move(epoch), .reply = std::move(reply)};
  if (claims_.size() >= kClaimsInProgressMax) {
    session_->report(Limit::claims);
    return asked.answer(std::unexpected(overloaded("a connection has at most " + std::to_string(kClaimsInProgressMax) +
                                                   " claims in progress; nothing is leased")));
  }
  const auto interrupted = std::make_shared<Signal>(session_->thread()->executor());
  claims_.insert(interrupted);
  spawn(session_->thread()->executor(), serve(std::move(asked), interrupted));
}

boost::asio::awaitable<void> WsClaims::serve(Asked asked, std::shared_ptr<Signal> interrupted) {
  // The responses to all claims in progress may come at once.
  Claimant claimant{.session = session_,
                    .room = [this] { return hooks_.room() / claims_.size(); },
                    .interrupted = interrupted,
                    .is_gone = hooks_.is_gone};
  ClaimRequest request = asked.operation.claim;
  const Claimed leased = co_await claim_events(std::move(claimant), std::move(request));
  claims_.erase(interrupted);
  asked.answer(leased);
}

void WsClaims::Asked::answer(const Claimed& leased) {
  if (ack.empty() && !leased) { return reply(error_frame(operation.rid, std::nullopt, leased.error())); }
  const std::string_view name = ack.empty() ? "claim" : "next";
  if (ack.empty()) { ack = ack_frame(operation.rid); }
  add_last_member(ack, name, claimed_json(operation.claim, leased, epoch));
  reply(ack);
}

void WsClaims::interrupt() {
  for (const auto& interrupted : claims_) { interrupted->notify(); }
}

}  // namespace weir::broker::http
