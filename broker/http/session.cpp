#include "broker/http/session.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <optional>
#include <string>
#include <utility>

#include "broker/http/admission.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/call_once.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/http/connection/request_reader.hpp"
#include "broker/http/message/bearer.hpp"
#include "broker/http/message/content_coding.hpp"
#include "broker/http/message/origin.hpp"
#include "broker/http/message/request_id.hpp"
#include "broker/http/message/response.hpp"
#include "broker/http/request_audit.hpp"
#include "broker/http/router.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/leader_route.hpp"
#include "broker/http/routes/route.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/websocket/websocket.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/quota/fair_refusal.hpp"
#include "values/secret.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

using SharedConnection = std::shared_ptr<Connection>;
using SharedEncoders = std::shared_ptr<Encoders>;

/// Routes that take no body still read and drop one up to this size.
constexpr std::size_t kUnusedBodyBytesMax = std::size_t{64} << 10U;
/// Answers up to this size, such as health checks and errors, are always sent: the connection limit bounds them.
constexpr std::size_t kSmallAnswerBytes = std::size_t{16} << 10U;
/// The same for metrics, which an operator needs most when the memory is full.
constexpr std::size_t kMetricsBytes = std::size_t{256} << 10U;
constexpr std::string_view kClusterField = "weir-cluster";

enum class Next : std::uint8_t { request = 1, close = 2 };

bool can_queue(Connection& connection, const Response& response, std::size_t free_bytes = kSmallAnswerBytes) {
  return response.body.size() <= free_bytes || connection.queued().admits(response.body.size());
}

/// The answer as it is sent.
std::string answer_text(Connection& connection, const Request& request, Response response, After after) {
  if (!can_queue(connection, response, request.path == "/metrics" ? kMetricsBytes : kSmallAnswerBytes)) {
    response = to_response(overloaded("too many answers wait for clients that do not read them"));
  }
  if (response.cause) { connection.session()->report(response.cause->limit, response.cause->detail); }
  std::string text = head_text(response, BodyFraming::length, after, request);
  if (request.method != Method::head && response.status != 204) { text += response.body; }
  return text;
}

/// Refuses a request before its end was read, then closes: the next request could not be told from the rest of it.
asio::awaitable<void> refuse_and_close(SharedConnection connection, SharedRequest request, Problem problem) {
  connection->http().metrics().answered(HttpMetrics::kNoRoute, problem.status);
  std::string answer = answer_text(*connection, *request, to_response(problem), After::close);
  const bool sent = co_await connection->write(std::move(answer));
  if (sent) { co_await connection->linger(); }
}

/// Unlike refuse_and_close(), this does not linger, which would hold a connection that there is no capacity for.
asio::awaitable<Next> refuse_connection(SharedConnection connection, SharedRequest request) {
  const Failure failure = connection->session()->refuse_connection();
  std::string answer = answer_text(*connection, *request, to_response(failure), After::close);
  co_await connection->write(std::move(answer));
  co_return Next::close;
}

Problem problem_in(HeadError error) {
  Problem problem = protocol_error(error.status, std::move(error.text));
  if (error.limit) { problem.limit = error.limit; }
  return problem;
}

std::size_t body_bytes_max(const Request& request, const std::expected<Match, Problem>& match, NetThread& thread) {
  const auto limit = match ? match->route->operation->body_bytes_max : nullptr;
  return limit == nullptr ? kUnusedBodyBytesMax : limit(request, match->name, thread);
}

/// The console marks its requests, but cannot mark those for its own files.
std::string_view agent_of(const Request& request) {
  if (request.field(kForwardedBy)) { return "member"; }
  return request.field("weir-console") || request.path.starts_with("/ui/") ? "console" : "";
}

/// A client that names its cluster is not served by another, and learns that before its token is refused.
std::optional<Problem> check_cluster(const Request& request, const NodeStatus* status) {
  const auto wanted = request.field(kClusterField);
  if (!wanted || status->cluster_id.empty() || status->cluster_id == *wanted) { return std::nullopt; }
  return Problem{.status = 503,
                 .type = "unfit",
                 .title = "Another cluster",
                 .detail = "this node is not in the cluster that Weir-Cluster names",
                 .retry = Retry::safe,
                 .members = {{"reason", std::string("other-cluster")}}};
}

/// Checks Host, Origin, the cluster and Content-Encoding, then finds the route. `status` may be null unless the request
/// names a cluster.
std::expected<Match, Problem> admit(Request& request, Connection& connection, const NodeStatus* status) {
  const AccessRules& access = connection.http().access();
  connection.note_agent(agent_of(request));
  take_url_token(request);
  drop_foreign_cookies(request, access);
  if (auto allowed = check_access(request, access); !allowed) {
    connection.visitor().leave();  // the audit trail must not name whoever sent the last request
    return std::unexpected(problem_of(forbidden(std::move(allowed.error()))));
  }
  if (has_invalid_request_id(request)) { return std::unexpected(problem_of(bad_request(std::string(kRequestIdRule)))); }
  if (auto problem = check_cluster(request, status)) { return std::unexpected(*std::move(problem)); }
  if (const auto coding = content_coding(request); !coding) {
    return std::unexpected(unsupported_coding(coding.error()));
  }
  auto match = find_route(request);
  // The core refuses it too, but sees no dry run. What an earlier release has stored so can be read and removed.
  const bool may_store = request.method == Method::put || request.method == Method::post;
  if (match && may_store && values::is_credential(match->name)) {
    return std::unexpected(problem_of(bad_request(std::string(values::kCredentialAsName))));
  }
  return match;
}

/// What waited for events, or for this node to catch up, is not given to somebody whose token has ended meanwhile. A
/// write is done by then, and its answer says so.
bool must_still_be_admitted(const Request& request, const Route& route) {
  const bool reads = request.method == Method::get || request.method == Method::head;
  return route.needs != Needs::nothing && !route.is(kOpenStatus) && (reads || route.is(kReturnsEvents));
}

/// Audits the route's response, and replaces it if it must be withheld.
void check_answer(Connection& connection, const Request& request, const Route& route, Response& response) {
  audit_request(connection, request, &route, response);
  if (response.after == After::already_sent) { return; }
  const bool is_withheld = must_still_be_admitted(request, route) && !connection.visitor().is_admitted();
  if (is_withheld) { response = to_response(connection.visitor().refusal()); }
}

/// Results that cannot be queued must not become a 503, which says that nothing was stored.
void make_results_queueable(Connection& connection, Response& response) {
  if (response.status >= 300 || can_queue(connection, response)) { return; }
  response =
      to_response(Failure{FailureKind::outcome_unknown,
                          "the request was carried out, but there is no memory for its response; only events with "
                          "ids can be sent again safely"});
}

/// Settles and counts a response. `route` is null if the request was refused before it.
void finish_response(Connection& connection, const Route* route, std::size_t row, Clock::time_point began,
                     Response& response) {
  if (route != nullptr && route->is(kStoresEvents)) { make_results_queueable(connection, response); }
  connection.http().metrics().answered(row, response.status);
  if (route == nullptr || response.after == After::already_sent) { return; }
  connection.http().metrics().took(row, Clock::now() - began);
}

std::expected<void, Problem> become_websocket(Connection& connection, SharedEncoders encoders, const Request& request,
                                              const Match& match) {
  const auto protocol = check_upgrade(request);
  if (!protocol) { return std::unexpected(protocol.error()); }
  // /v1/ws names no topic; the other routes subscribe to what they would read.
  std::optional<std::string> name;
  if (match.route->needs != Needs::nothing) { name = match.name; }
  start_websocket(connection, std::move(encoders), request, *protocol, name);
  return {};
}

Transport transport_of(const Request& request, const std::expected<Match, Problem>& match) {
  return match && match->route->is(kUpgrades) && wants_websocket(request) ? Transport::websocket : Transport::http;
}

bool may_stay(Connection& connection, const Request& request) {
  return connection.fair().seat() == Seat::normal && !connection.draining() && request.keep_alive();
}

After after_answer(Connection& connection, const Request& request, const Response& response) {
  return may_stay(connection, request) ? response.after : After::close;
}

Next after_stream(Connection& connection, const Request& request) {
  return connection.take_stream_end() && may_stay(connection, request) ? Next::request : Next::close;
}

/// Frees the request's body, so that a client that reads its answer slowly does not hold this memory.
void forget_body(Connection& connection, Request& request) {
  request.body = {};
  connection.share().release();
  connection.session()->release();
}

/// Tells the throttle of a body with events. It must not count one that may go to the leader instead.
Decision announce_events(Connection& connection, const Request& request, std::size_t bytes) {
  return request.has_token("prefer", "redirect") ? Decision{} : connection.session()->announce(bytes);
}

/// Before the body is read, with the size that the head states. A body that is too large will be refused anyway.
Decision announce_head(Connection& connection, const Request& request, std::size_t bytes_max) {
  const bool is_known = request.framing == BodyCoding::length && request.content_length <= bytes_max;
  connection.clear_deadline();  // the time in which the body is not read does not count against the client
  return announce_events(connection, request, is_known ? request.content_length : 0);
}

/// After the body was read, and before it is parsed.
Decision admit_body(Connection& connection, const Request& request) {
  if (auto announced = announce_events(connection, request, request.body.size()); !announced) { return announced; }
  return connection.session()->reserve(request.body.size());
}

/// Why a body was not read to its end.
Problem unread_body(Connection& connection, HeadError error) {
  constexpr unsigned kNoRoom = 503;
  if (error.status == kNoRoom) {
    return problem_of(refusal(connection.share().ruling()).because_of(Limit::buffer_memory));
  }
  return problem_in(std::move(error));
}

asio::awaitable<void> give_up_body(SharedConnection connection, std::shared_ptr<Request> request, HeadError error) {
  if (error.status == kNobody) { co_return; }
  Problem problem = unread_body(*connection, std::move(error));
  forget_body(*connection, *request);
  co_await refuse_and_close(connection, request, std::move(problem));
}

/// Whether the connection is beyond the limits, and this request no exception.
bool is_excess(Connection& connection, const Request& request, const std::expected<Match, Problem>& match) {
  if (connection.fair().seat() == Seat::normal) { return false; }
  return !match || !has_capacity_for(connection, request, *match->route, transport_of(request, match));
}

/// A node that lags learns of the cluster's first token at a read's barrier. Only then can it check the read's token.
Answer read_with_unchecked_token(SharedConnection connection, std::shared_ptr<Request> request, Match match) {
  Response response = co_await call_once(*match.route, connection, request, match.name);
  if (response.after == After::already_sent || connection->visitor().is_admitted()) { co_return response; }
  const auto decision = authorize_request(*connection, *request, match, Transport::http);
  if (!decision) { co_return response; }
  if (!*decision) { co_return to_response(decision->error()); }
  connection->begin_request(request->caller);
  co_return co_await call_once(*match.route, connection, request, std::move(match.name));
}

Answer refuse_inputs(Failure failure) {
  co_return to_response(failure);
}

Answer call_route(SharedConnection connection, std::shared_ptr<Request> request, Match& match) {
  if (!match.route->is(kReadsBody)) { request->body.clear(); }
  if (const Operation& operation = *match.route->operation; operation.reading != Reading::by_handler) {
    auto given =
        request->read(operation.inputs, operation.reading == Reading::strict ? Unknown::refused : Unknown::ignored);
    if (!given) { return refuse_inputs(std::move(given.error())); }
    request->inputs = *std::move(given);
  }
  if (match.route->is(kReadsEvents | kReadsState) && !request->caller && !token_in(*request).empty()) {
    return read_with_unchecked_token(std::move(connection), std::move(request), match);
  }
  return call_once(*match.route, std::move(connection), std::move(request), std::move(match.name));
}

asio::awaitable<Next> serve_request(SharedConnection connection, SharedEncoders encoders,
                                    std::shared_ptr<RequestParser> parser) {
  const std::shared_ptr<Request> request(parser, &parser->request());
  auto status = connection->thread().known_status();
  if (!status && request->field(kClusterField)) { status = co_await connection->thread().status(); }
  auto match = admit(*request, *connection, status.get());
  const Transport transport = transport_of(*request, match);
  if (match) {
    auto decision = authorize_request(*connection, *request, *match, transport);
    if (!decision) { decision = co_await authorize_after_barrier(connection, request, *match, transport); }
    if (!*decision) { match = std::unexpected(problem_of(std::move(decision->error()))); }
    connection->begin_request(request->caller);
  }
  if (is_excess(*connection, *request, match)) { co_return co_await refuse_connection(connection, request); }
  if (match && transport == Transport::websocket) {
    const auto upgraded = become_websocket(*connection, std::move(encoders), *request, *match);
    if (upgraded) { co_return Next::close; }
    match = std::unexpected(upgraded.error());
  }
  if (!match) { audit_request(*connection, *request, nullptr, to_response(match.error())); }
  if (!match && request->framing != BodyCoding::none) {
    co_await refuse_and_close(connection, request, std::move(match.error()));
    co_return Next::close;
  }
  const std::size_t row = match ? match->row() : HttpMetrics::kNoRoute;
  const std::size_t bytes_max = body_bytes_max(*request, match, connection->thread());
  const bool stores_events = match && match->route->is(kStoresEvents);
  Decision admitted = stores_events ? announce_head(*connection, *request, bytes_max) : Decision{};
  if (stores_events && admitted && connection->session()->is_throttled()) {
    co_await ClientSession::wait_for_turn(connection->session());
  }
  auto read = begin_request_body(*connection, *parser, bytes_max);
  if (!read) { read = co_await read_rest_of_body(connection, parser, bytes_max); }
  if (!*read) {
    co_await give_up_body(connection, request, std::move(read->error()));
    co_return Next::close;
  }
  connection->clear_deadline();
  const auto began = Clock::now();
  if (stores_events && admitted) { admitted = admit_body(*connection, *request); }
  if (!admitted) {
    forget_body(*connection, *request);
    co_await connection->fair().hold_back(admitted.error().retry_after_ms.value_or(0));
    match = std::unexpected(problem_of(std::move(admitted.error())));
  }
  std::optional<Response> response;
  if (!match) {
    response = to_response(match.error());
  } else if (const auto refused = refuse_ignored(*match->route, *request)) {
    response = to_response(*refused);
  } else if (match->route->is(kByLeader) && request->has_token("prefer", "redirect")) {
    response = co_await redirect_to_leader(connection->thread_ptr(), request);
  } else if (match->route->is(kReadsEvents | kReadsState)) {
    response = co_await admit_read(connection, request);
  }
  if (!response) { response = co_await call_route(connection, request, *match); }
  if (match) { check_answer(*connection, *request, *match->route, *response); }
  forget_body(*connection, *request);
  if (const auto ms = connection->session()->take_rate_refusal_ms()) { co_await connection->fair().hold_back(ms); }
  finish_response(*connection, match ? match->route : nullptr, row, began, *response);
  if (response->after == After::already_sent) { co_return after_stream(*connection, *request); }
  const After after = after_answer(*connection, *request, *response);
  std::string answer = answer_text(*connection, *request, std::move(*response), after);
  const std::size_t sent_now = connection->write_now(answer);  // nearly always everything, without a coroutine
  bool sent = sent_now == answer.size();
  if (!sent) { sent = co_await connection->write(std::move(answer), sent_now); }
  if (sent && after != After::keep_alive) { co_await connection->linger(); }
  co_return sent&& after == After::keep_alive ? Next::request : Next::close;
}

std::shared_ptr<RequestParser> make_parser(const HttpLimits& limits) {
  return std::make_shared<RequestParser>(
      HeadLimits{limits.header_bytes_max, limits.headers_max, limits.request_line_bytes_max});
}

/// Begins a connection to a port that speaks HTTPS. False: it ends here.
asio::awaitable<bool> open_encrypted(SharedConnection connection) {
  tls::SharedContext context = connection->thread().encryption().clients;
  const Opening opening = co_await connection->encrypt(std::move(context));
  if (opening == Opening::plain) {
    const std::string& own = connection->http().config().advertised;
    Problem problem =
        protocol_error(400, "this port speaks HTTPS; use " + (own.starts_with("https://") ? own : "https://"));
    auto unread = std::make_shared<Request>();
    co_await refuse_and_close(connection, unread, std::move(problem));
  }
  co_return opening == Opening::encrypted;
}

asio::awaitable<void> serve(SharedConnection connection, SharedEncoders encoders) {
  if (connection->thread().encryption().clients) {
    const bool is_open = co_await open_encrypted(connection);
    if (!is_open) { co_return; }
  }
  if (connection->fair().seat() == Seat::none) {
    auto unread = std::make_shared<Request>();
    co_await refuse_connection(connection, unread);
    co_return;
  }
  Turn turn = Turn::first;
  while (!connection->gone() && !(connection->draining() && connection->input().empty())) {
    auto parser = make_parser(connection->thread().limits());
    const auto head = co_await read_request_head(connection, parser, turn);
    if (!head) {
      auto unread = std::make_shared<Request>();
      if (connection->fair().seat() == Seat::health_checks) {
        co_await refuse_connection(connection, unread);
        co_return;
      }
      if (head.error().status == kNobody) { break; }
      Problem problem = problem_in(head.error());
      co_await refuse_and_close(connection, unread, std::move(problem));
      co_return;
    }
    const Next next = co_await serve_request(connection, encoders, std::move(parser));
    if (next == Next::close) { co_return; }
    turn = Turn::later;
    // A read right after the response would find nothing. After the lane's other responses, it often finds a request.
    if (connection->thread().lane().has_more_answers() && connection->input().empty()) {
      co_await asio::post(connection->thread().executor(), asio::use_awaitable);
    }
  }
  connection->part();
}

}  // namespace

void start_session(std::shared_ptr<Connection> connection, std::shared_ptr<Encoders> encoders) {
  const auto executor = connection->thread().executor();
  spawn(executor, serve(std::move(connection), std::move(encoders)));
}

}  // namespace weir::broker::http
