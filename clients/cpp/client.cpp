#include "clients/cpp/client.hpp"

#include <algorithm>
#include <array>
#include <thread>
#include <tuple>
#include <utility>

#include "clients/cpp/arguments.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/limits.hpp"
#include "clients/cpp/response_check.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/tries.hpp"
#include "clients/cpp/views.hpp"
#include "values/typed.hpp"

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// Brokers refuse `consistency` on all other routes.
bool takes_consistency(const HttpRequest& request) {
  constexpr auto kRoutes =
      std::to_array<std::string_view>({"events", "keys", "ids", "topics", "defaults", "usage", "delayed", "groups",
                                       "transaction", "tokens", "revocations"});
  const auto is_read = [&request](std::string_view route) {
    return request.target.starts_with("/v1/" + std::string(route));
  };
  return request.method == "GET" && std::ranges::any_of(kRoutes, is_read);
}

/// Each redirection means that a member believes another one leads: many in a row show that an election is under way.
constexpr std::size_t kRedirectionsMax = 16;

/// Whether a broker holds this request while there is no leader, for `timeout=`.
bool waits_for_leader(const HttpRequest& request) {
  const auto is_below = [&request](std::string_view route) { return request.target.starts_with(route); };
  return request.method != "GET" && !request.target.contains("timeout=") &&
         (is_below("/v1/events/") || is_below("/v1/topics/") || is_below("/v1/groups/") || is_below("/v1/ids/") ||
          is_below("/v1/keys/") || is_below("/v1/batch"));
}

/// Adds a timeout, so that the broker gives up while the client still listens. The broker then says why, and that
/// nothing was stored.
HttpRequest given_up_after(HttpRequest request, milliseconds left) {
  const milliseconds patience = std::max(left - kWayBack, left / 2);
  request.target += request.target.contains('?') ? '&' : '?';
  request.target += "timeout=" + std::to_string(std::max<std::int64_t>(patience.count(), 1)) + "ms";
  return request;
}

/// A broker that gets the call again repeats its first response, and does not report what that has left.
HttpRequest with_call_id(HttpRequest request, std::string& id) {
  if (id.empty()) { id = random_id(); }
  request.headers.emplace_back("Weir-Call-Id", id);
  return request;
}

/// The name under which a stored header is sent (docs/api.md): its own for standard ones, else behind "Weir-H-".
std::string wire_header(const std::string& name) {
  const std::string lower = values::lower(name);
  return lower.starts_with("ce-") || lower == "traceparent" ? name : "Weir-H-" + name;
}

/// The server that a redirect of a request for `route` names. What stands before the route is a proxy's path.
Result<Endpoint> address_in(std::string_view url, std::string_view route) {
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == std::string_view::npos) { return failure(errc::bad_answer, "not a whole URL"); }
  url = url.substr(0, url.find('?'));
  return parse_endpoint(
      url.substr(0, url.ends_with(route) ? url.size() - route.size() : url.find('/', scheme_end + 3)));
}

/// Neither a URL nor HTTP's headers can carry these fields.
bool needs_json(const OutgoingEvent& event) {
  return !event.created.empty() || event.key_bytes || !event.raw_headers.empty();
}

struct NextOffset {
  std::uint64_t offset = 0;
  std::optional<std::uint32_t> partition;
};

Result<HttpRequest> json_publish_request(std::string_view topic, const OutgoingEvent& event,
                                         std::optional<NextOffset> expect) {
  if (auto valid = check_utf8(topic, "the topic"); !valid) { return std::unexpected(std::move(valid.error())); }
  const auto line = encode_line(event);
  if (!line) { return std::unexpected(line.error()); }
  std::string body = R"({"publish":[{"topic":)" + json_quoted(topic) + ',' + line->substr(1) + ']';
  if (expect) {
    body += R"(,"expect":{)" + json_quoted(topic) + R"(:{"next":)" + std::to_string(expect->offset);
    body += (expect->partition ? R"(,"partition":)" + std::to_string(*expect->partition) : "") + "}}";
  }
  return json_request("POST", "/v1/batch", body + '}');
}

Result<HttpRequest> publish_request(std::string_view topic, const OutgoingEvent& event,
                                    std::optional<NextOffset> expect = {}) {
  if (needs_json(event)) { return json_publish_request(topic, event, expect); }
  if (auto valid = check_event(event, Encoding::http); !valid) { return std::unexpected(std::move(valid.error())); }
  HttpRequest request{.method = "POST", .target = events_target(topic), .headers = {}, .body = event.data};
  if (const auto schedule = schedule_query(event).value(); !schedule.empty()) { request.target += '?' + schedule; }
  // In the URL, because a header could not carry every id.
  add_parameter(request.target, "id", event.id);
  add_parameter(request.target, "source", event.source);
  add_parameter(request.target, "key", event.key);
  if (expect) { add_parameter(request.target, "expect", std::to_string(expect->offset)); }
  if (expect && expect->partition) { add_parameter(request.target, "partition", std::to_string(*expect->partition)); }
  if (const auto type = stated_type(event); !type.empty()) { request.headers.emplace_back("Content-Type", type); }
  for (const auto& [name, value] : event.headers) { request.headers.emplace_back(wire_header(name), value); }
  return request;
}

/// The broker accepted the event, so an answer that cannot be read makes the outcome unknown.
template <class T>
Result<T> taken(Result<T> answer) {
  if (!answer && answer.error().code == errc::bad_answer) { answer.error().code = errc::outcome_unknown; }
  return answer;
}

/// Of the response to one event, or to a body with several.
Result<BatchPublished> results_of(const Result<HttpResponse>& response, std::string_view topic) {
  if (!response) { return std::unexpected(response.error()); }
  if (auto batch = decode_batch(response->body, topic)) { return batch; }
  auto one = taken(decode_published(response->body));
  if (!one) { return std::unexpected(std::move(one.error())); }
  BatchPublished batch;
  batch.add(*std::move(one));
  return batch;
}

}  // namespace

std::string events_target(std::string_view topic) {
  return "/v1/events/" + percent_encode(topic, Slash::keep);
}

std::vector<Endpoint> ClientOptions::endpoints() const {
  const bool has_token = !token.empty() || !token_file.empty() || token_callback;
  std::vector<Endpoint> reached = servers;
  for (Endpoint& server : reached) {
    if (has_token && !server.stays_plain && !server.is_loopback()) { server.is_tls = true; }
  }
  return reached;
}

/// The state of one operation, kept from attempt to attempt.
struct Client::Call {
  Call(Repeat how, std::string_view name, const ClientOptions& options)
      : repeat(how),
        what(name),
        deadline(Clock::now() + options.deadline),
        tries(options.connect_timeout, options.answer_timeout) {}

  Repeat repeat;
  std::string what;  // names the operation in errors
  Deadline deadline;
  Tries tries;
  std::string_view route;   // the request's target without its query
  std::string token;        // of the last attempt
  std::string id;           // of a DELETE, until a response comes: a broker would repeat a 504 too
  bool redirected = false;  // the current member is asked at once: it is new, or the token is
  std::size_t redirections = 0;
  bool maybe_done = false;      // an earlier attempt was handed over and its answer lost
  bool was_refused = false;     // a broker has said that an attempt did nothing
  milliseconds answer_took{0};  // how long the last answer took, as when a broker waits for a leader

  /// The time that another round needs at least: as much as the last answer took. While it is certain that nothing was
  /// done, it is no less than `way_back`, because an answer that comes too late would make the outcome unknown.
  [[nodiscard]] milliseconds time_for_answer(milliseconds way_back) const {
    return was_refused && !maybe_done ? std::max(answer_took, way_back) : answer_took;
  }
};

Client::Client(ClientOptions options)
    : options_(std::move(options)),
      members_(options_.endpoints()),
      trust_(options_.ca_file),
      tokens_(options_.token, options_.token_file, options_.token_callback, options_.token_retry_for) {}

Result<HttpResponse> Client::post(std::string_view topic, const OutgoingEvent& event) {
  const auto request = publish_request(topic, event);
  if (!request) { return std::unexpected(request.error()); }
  return send(*request, event.id.empty() ? Repeat::before_handover : Repeat::always_safe, topic);
}

Result<Published> Client::publish(std::string_view topic, const OutgoingEvent& event) {
  if (auto fits = BatchSize().add(event); !fits) { return std::unexpected(std::move(fits.error())); }
  const auto response = post(topic, event);
  if (!response) { return std::unexpected(response.error()); }
  if (!needs_json(event)) { return taken(decode_published(response->body)); }
  auto batch = decode_batch(response->body, topic, 1);
  if (!batch) { return std::unexpected(std::move(batch.error())); }
  return std::move(batch->results.front());
}

Result<BatchPublished> Client::publish_body(std::string_view topic, const OutgoingEvent& event) {
  return results_of(post(topic, event), topic);
}

Result<BatchPublished> Client::publish_expecting(std::string_view topic, const OutgoingEvent& event,
                                                 std::uint64_t next_offset, std::optional<std::uint32_t> partition) {
  const auto request = publish_request(topic, event, NextOffset{.offset = next_offset, .partition = partition});
  if (!request) { return std::unexpected(request.error()); }
  return results_of(event.id.empty() ? ask_leader(*request) : ask_twice(*request), topic);
}

Result<BatchPublished> Client::publish_batch(std::string_view topic, std::span<const OutgoingEvent> events) {
  if (auto fits = check_sizes(events); !fits) { return std::unexpected(std::move(fits.error())); }
  std::string lines;
  for (const auto& event : events) {
    auto line = encode_line(event);
    if (!line) { return std::unexpected(std::move(line.error())); }
    lines += *line;
  }
  const bool all = std::ranges::none_of(events, [](const auto& event) { return event.id.empty(); });
  return publish_lines(topic, std::move(lines), events.size(), all ? Ids::on_every_line : Ids::not_on_every_line);
}

Result<BatchPublished> Client::publish_lines(std::string_view topic, std::string lines, std::size_t count, Ids ids,
                                             std::string_view schedule) {
  if (lines.empty() && count == 0) { return BatchPublished{}; }
  const HttpRequest request{.method = "POST",
                            .target = events_target(topic) + (schedule.empty() ? "" : "?") + std::string(schedule),
                            .headers = {{"Content-Type", "application/x-ndjson"}},
                            .body = std::move(lines)};
  const auto response = send(request, ids == Ids::on_every_line ? Repeat::always_safe : Repeat::before_handover, topic);
  if (!response) { return std::unexpected(response.error()); }
  return decode_batch(response->body, topic, count);
}

Result<HttpResponse> Client::get(std::string_view target, std::string_view accept) {
  HttpRequest request{.method = "GET", .target = std::string(target), .headers = {}, .body = {}};
  if (!accept.empty()) { request.headers.emplace_back("Accept", accept); }
  return send(request, Repeat::always_safe, "");
}

Result<HttpResponse> Client::ask_leader(const HttpRequest& request) {
  return send(request, Repeat::before_handover, "");
}

Result<HttpResponse> Client::ask_twice(const HttpRequest& request) {
  return send(request, Repeat::always_safe, "");
}

void Client::learn_members() {
  const auto token = tokens_.current();
  if (!token || !check_client(options_)) { return; }
  connection().set_token(*token);
  const Deadline deadline = Clock::now() + std::max(options_.deadline, options_.connect_timeout);
  std::ignore = learn_over(connection(), deadline, options_.connect_timeout);
}

Result<void> Client::learn_from(const HttpResponse& response) {
  const std::string server = members_.current().text();
  if (response.status != 200) {
    Error error = refusal(server, decode_problem(response.status, "", response.body));
    return error.is_other_cluster() ? std::unexpected(std::move(error)) : Result<void>();
  }
  const auto cluster = decode_cluster(response.body);
  if (!cluster) { return {}; }
  if (!members_.recognize(cluster->cluster_id)) {
    Problem problem;
    problem.status = 503;
    problem.title = "it belongs to cluster " + cluster->cluster_id + ", not to " + members_.cluster_id();
    problem.reason = "other-cluster";
    return std::unexpected(refusal(server, std::move(problem)));
  }
  // A node without a cluster does not know the members of this one.
  if (cluster->cluster_id == members_.cluster_id()) { members_.learn(cluster->endpoints()); }
  return {};
}

bool Client::go_to(const Endpoint& endpoint) {
  if (!members_.accepts(endpoint) || (tokens_.is_set() && !members_.has(endpoint))) { return false; }
  members_.prefer(endpoint);
  return true;
}

/// Returns the connection to the current member.
HttpConnection& Client::connection() {
  if (!connection_ || connection_->endpoint() != members_.current()) {
    connection_.emplace(members_.current(), "", trust_);
  }
  connection_->set_cluster(members_.cluster_id());
  return *connection_;
}

Result<HttpResponse> Client::send(const HttpRequest& request, Repeat repeat, std::string_view what) {
  Call call(repeat, what, options_);
  if (!takes_consistency(request)) { return send(request, call); }
  HttpRequest read = request;
  // The default is named, because 0.5.0 has another.
  if (!read.target.contains("consistency=")) {
    add_parameter(read.target, "consistency", options_.on_stale ? "stale" : "linear");
  }
  if (std::string cursor = newest_.text(); !cursor.empty() && read.target.contains("consistency=stale")) {
    read.headers.emplace_back("Weir-Min-Cursor", std::move(cursor));
  }
  return send(read, call);
}

Result<HttpResponse> Client::send(const HttpRequest& request, Call& call) {
  if (auto valid = check_client(options_); !valid) { return std::unexpected(std::move(valid.error())); }
  if (auto fits = check_body_size(request.body.size()); !fits) { return std::unexpected(std::move(fits.error())); }
  call.route = std::string_view(request.target).substr(0, request.target.find('?'));
  tokens_.forgive();
  while (true) {
    if (auto answer =
            request.method == "DELETE" ? attempt(with_call_id(request, call.id), call) : attempt(request, call)) {
      // A 401 for this try says nothing about the one whose response was lost.
      if (!*answer && answer->error().needs_token() && call.maybe_done && request.method != "GET") {
        answer->error().code = errc::outcome_unknown;
      }
      if (*answer) {
        newest_.note(request, **answer);
        (*answer)->is_after_lost_answer = call.maybe_done;
      }
      return std::move(*answer);
    }
    if (std::exchange(call.redirected, false)) {
      if (++call.redirections <= kRedirectionsMax) { continue; }
      call.tries.not_sent("redirected from member to member: no leader is stable");
      break;
    }
    if (tokens_.is_waiting()) { break; }
    tokens_.forgive();
    const Tries::Next next = call.tries.next(members_);
    learned_ = learned_ && next.is_same_member;
    // Once all were asked, ask again only if the answer would still come in time.
    const auto needed =
        next.begins_round ? call.time_for_answer(std::min(kWayBack, options_.deadline / 4)) : milliseconds(0);
    if (call.tries.is_hopeless(members_) || next.at + needed >= call.deadline) { break; }
    std::this_thread::sleep_until(next.at);
  }
  Error error = call.tries.given_up(members_);
  if (call.maybe_done && request.method != "GET") { error.code = errc::outcome_unknown; }
  return std::unexpected(std::move(error));
}

/// Makes one try with the current member. Returns nothing if another should be tried.
std::optional<Result<HttpResponse>> Client::attempt(const HttpRequest& request, Call& call) {
  auto token = tokens_.current(call.deadline);
  if (!token && !tokens_.is_waiting()) { return std::unexpected(std::move(token.error())); }
  if (!token) {
    call.tries.not_sent(std::move(token.error().text));
    return std::nullopt;
  }
  call.token = *std::move(token);
  HttpConnection& member = connection();
  member.set_token(call.token);
  if (!reach(member, call)) { return std::nullopt; }
  const auto asked = Clock::now();
  const auto left = std::chrono::floor<milliseconds>(call.deadline - asked);
  const bool is_late = left < options_.answer_timeout && waits_for_leader(request);
  // No longer try follows one that cannot be retried.
  const bool takes_all_time = call.repeat != Repeat::always_safe && request.body.size() > kSmallRequestBytesMax;
  auto response = member.exchange(is_late ? given_up_after(request, left) : request, call.deadline,
                                  takes_all_time ? kAnySilence : call.tries.answer_patience());
  call.answer_took = std::chrono::floor<milliseconds>(Clock::now() - asked);
  if (response && names_another(request, *response)) {
    connection_.reset();
    response = std::unexpected(
        TransportError{Handover::maybe, members_.current().text() + ": the response belongs to another request"});
  }
  if (response) { return judge(std::move(*response), call); }
  call.tries.no_answer(response.error().text, asked);
  if (response.error().handover == Handover::no) { return std::nullopt; }
  return lost_answer(failure(errc::outcome_unknown, std::move(response.error().text)).error(), call);
}

/// Connects, and learns the members if that is due. Returns false if the member does not respond, or is none.
bool Client::reach(HttpConnection& member, Call& call) {
  const auto began = Clock::now();
  const milliseconds patience = call.tries.connect_patience();
  if (auto opened = member.open(call.deadline, patience); !opened) {
    call.tries.not_connected(std::move(opened.error()), began);
    return false;
  }
  if (learned_ || options_.learning == Learning::off) { return true; }
  auto learned = learn_over(member, call.deadline, patience);
  if (learned) { return true; }
  if (!learned.error().problem || !call.tries.refused(learned.error())) {
    call.tries.not_connected({.text = std::move(learned.error().text)}, began);
  }
  return false;
}

std::optional<Result<HttpResponse>> Client::judge(HttpResponse response, Call& call) {
  call.id.clear();
  if (options_.on_stale && response.header("Weir-Stale") == "true") { options_.on_stale(); }
  if (response.status >= 200 && response.status < 300) { return response; }
  const auto leader = address_in(response.header("Location"), call.route);
  if (response.status == 307 && leader && follow(*leader)) {
    call.redirected = true;
    return std::nullopt;
  }
  if (response.status == 401 && tokens_.replace_once(call.token)) {
    call.redirected = true;
    learned_ = false;
    return std::nullopt;
  }
  auto problem = decode_problem(response.status, response.header("Retry-After"), response.body);
  if (const auto location = response.header("Location"); response.status == 307 && !location.empty()) {
    problem.detail = "the leader would be at " + std::string(location) +
                     (leader && !members_.accepts(*leader) ? ", and a token for https servers is never sent without TLS"
                                                           : ", which is not a known member");
  }
  auto error = refusal(call.what, problem);
  learned_ = learned_ && !error.is_other_cluster();
  if (!call.tries.refused(error, call.deadline)) {
    error.is_after_lost_answer = call.maybe_done;
    return std::unexpected(std::move(error));
  }
  if (hides_outcome(problem)) { return lost_answer(std::move(error), call); }
  call.was_refused = true;
  return std::nullopt;
}

/// Makes the member that a redirect names the current one.
bool Client::follow(const Endpoint& leader) {
  if (!members_.accepts(leader)) { return false; }
  if (!go_to(leader)) {
    // The member may be newer than the list.
    if (options_.learning == Learning::members) { learn_members(); }
    if (!go_to(leader)) { return false; }
  }
  learned_ = true;
  return true;
}

std::optional<Result<HttpResponse>> Client::lost_answer(Error error, Call& call) {
  call.maybe_done = true;
  if (call.repeat == Repeat::always_safe) { return std::nullopt; }
  // The next call must not wait for the same member, which is silent or cut off.
  members_.move_on();
  learned_ = false;
  error.code = errc::outcome_unknown;
  return std::unexpected(std::move(error));
}

/// Fails if the server does not respond, or is of another cluster. After any other response, the request is tried.
Result<void> Client::learn_over(HttpConnection& connection, Deadline deadline, milliseconds silence_max) {
  const auto response = connection.exchange(HttpRequest{.target = "/v1/cluster"}, deadline, silence_max);
  if (!response) { return failure(errc::unreachable, members_.current().text() + ": no answer"); }
  auto learned = learn_from(*response);
  learned_ = learned.has_value();
  connection.set_cluster(members_.cluster_id());
  return learned;
}

}  // namespace weir::client
