#include "broker/http/admission.hpp"

#include <utility>

#include "broker/http/message/bearer.hpp"
#include "broker/http/message/origin.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/authentication.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// Events that somebody reads here are no newer than the tokens that this node knows, so only writes need to wait.
Purpose purpose_of(const Request& request) {
  return request.method == Method::get || request.method == Method::head ? Purpose::reading : Purpose::writing;
}

Decision authorize_route(const Caller& caller, const Match& match) {
  const std::optional<wire::Verb> verb = verb_of(match.route->needs);
  if (!verb) { return {}; }
  if (verb == wire::Verb::publish) { return authorize_publisher(caller, match.name); }
  return authorize(caller, *verb, wire::takes_pattern(*verb) ? std::string_view(match.name) : std::string_view());
}

/// URLs end up in logs and histories, so a token that lives long must be meant for them.
Decision authorize_place(const Request& request) {
  const Caller& caller = request.caller;
  if (!request.has_url_token || !caller || caller->is_signed || caller->in_url) { return {}; }
  Failure refusal = invalid_token();
  refusal.detail = R"(this token is not accepted in a URL; send it in Authorization, or create one with "in_url":true)";
  return std::unexpected(std::move(refusal));
}

/// Where a token is needed, a page gains nothing by pointing its name at the broker.
Decision authorize_host(Connection& connection, const Request& request, const Route& route) {
  if (connection.thread().credentials().are_needed() || route.is(kHealthCheck)) { return {}; }
  auto allowed = check_open_host(request, connection.http().access());
  if (!allowed) { return std::unexpected(forbidden(std::move(allowed.error()))); }
  return {};
}

/// An invalid token in a header is refused at once. A browser sends the cookie of an old session by itself.
Decision refusal_of(Connection& connection, const Request& request, Transport transport) {
  if (transport == Transport::websocket && !request.field("authorization")) { return {}; }
  return std::unexpected(connection.thread().credentials().refusal_of(token_in(request), wall_clock_ms()));
}

}  // namespace

std::optional<Decision> authorize_request(Connection& connection, Request& request, const Match& match,
                                          Transport transport) {
  Decision host = authorize_host(connection, request, *match.route);
  if (!host) {
    // A node that has just started may not know yet that the cluster has tokens.
    return connection.thread().credentials().are_complete() ? std::optional(std::move(host)) : std::nullopt;
  }
  if (match.route->needs == Needs::nothing && transport == Transport::http) { return Decision{}; }
  Visitor& visitor = connection.visitor();
  switch (authenticate(visitor, connection.thread().credentials(), token_in(request), purpose_of(request))) {
    case Authentication::admitted:
      request.caller = visitor.caller();
      if (request.has_url_token) { visitor.note_url_token(); }
      if (Decision allowed = authorize_place(request); !allowed) { return allowed; }
      return authorize_route(request.caller, match);
    case Authentication::refused:
      if (match.route->is(kOpenStatus) && token_in(request).empty()) { return Decision{}; }
      return refusal_of(connection, request, transport);
    case Authentication::unsure:
      break;
  }
  return std::nullopt;
}

asio::awaitable<Decision> authorize_after_barrier(std::shared_ptr<Connection> connection,
                                                  std::shared_ptr<Request> request, Match match, Transport transport) {
  const std::uint32_t timeout_ms = early_timeout_ms(*request, connection->thread());
  // A connection beyond the limits must not wait for a leader: there are too few of them.
  if (connection->fair().seat() != Seat::normal && !match.route->is(kHealthCheck)) {
    co_return refusal_of(*connection, *request, transport);
  }
  Decision learnt = co_await learn_tokens(connection->thread_ptr(), timeout_ms, purpose_of(*request));
  if (!learnt) { co_return learnt; }
  auto decision = authorize_request(*connection, *request, match, transport);
  co_return decision ? *std::move(decision) : refusal_of(*connection, *request, transport);
}

bool has_capacity_for(Connection& connection, const Request& request, const Route& route, Transport transport) {
  const FairClient& fair = connection.fair();
  if (fair.seat() == Seat::normal || route.is(kHealthCheck)) { return true; }
  if (!request.caller) {
    // What a browser asks before it sends its token: a preflight, the console's files, a session or a WebSocket.
    const bool precedes_token = transport == Transport::websocket || route.needs == Needs::nothing;
    return precedes_token && fair.may_sign_in() && connection.thread().credentials().are_needed();
  }
  if (route.is(kUpgrades | kStoresEvents | kReturnsEvents | kEndless)) { return false; }
  return route.needs == Needs::metrics || route.needs == Needs::revoke || allows(request.caller, wire::Verb::admin, {});
}

}  // namespace weir::broker::http
