#include "clients/cpp/client.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "clients/cpp/event_json.hpp"
#include "clients/cpp/limits.hpp"
#include "clients/cpp/response_check.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/views.hpp"
#include "values/typed.hpp"

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// The pause between two rounds over all members. Short at first: an election takes a few hundred milliseconds.
constexpr milliseconds kPauseMin{50};
constexpr milliseconds kPauseMax{1'000};

/// Each redirection means that a member believes another one leads: many in a row show that an election is under way.
constexpr std::size_t kRedirectionsMax = 16;

constexpr std::size_t kIdBytesMax = 256;  // docs/api/limits.md

/// The time reserved for the answer of a broker that waited for a leader as long as it was told to.
constexpr milliseconds kWayBack{250};

/// Whether a broker holds this request while there is no leader, for `timeout=`.
bool waits_for_leader(const HttpRequest& request) {
  const auto is_below = [&request](std::string_view route) { return request.target.starts_with(route); };
  return request.method != "GET" && request.target.find("timeout=") == std::string::npos &&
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

bool is_header_safe(std::string_view text) {
  return std::ranges::none_of(text, [](char c) { return c == '\r' || c == '\n' || c == '\0'; });
}

bool is_header_name(std::string_view name) {
  constexpr std::string_view kOthers = "!#$%&'*+-.^_`|~";
  return !name.empty() && std::ranges::all_of(name, [&](char c) {
    const bool alphanumeric = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return alphanumeric || kOthers.find(c) != std::string_view::npos;
  });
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

Result<HttpRequest> json_publish_request(std::string_view topic, const OutgoingEvent& event) {
  if (!is_utf8(topic)) { return failure(errc::bad_argument, "the topic is not UTF-8"); }
  const auto line = encode_line(event);
  if (!line) { return std::unexpected(line.error()); }
  return HttpRequest{.method = "POST",
                     .target = "/v1/batch",
                     .headers = {{"Content-Type", "application/json"}},
                     .body = R"({"publish":[{"topic":)" + json_quoted(topic) + ',' + line->substr(1) + "]}"};
}

Result<HttpRequest> publish_request(std::string_view topic, const OutgoingEvent& event) {
  if (needs_json(event)) { return json_publish_request(topic, event); }
  if (event.id.size() > kIdBytesMax) { return failure(errc::bad_argument, "the id is longer than 256 bytes"); }
  if (!is_utf8(event.id)) { return failure(errc::bad_argument, "the id is not UTF-8"); }
  HttpRequest request{.method = "POST", .target = events_target(topic), .headers = {}, .body = event.data};
  const auto schedule = schedule_query(event);
  if (!schedule) { return std::unexpected(schedule.error()); }
  if (!schedule->empty()) { request.target += '?' + *schedule; }
  // In the URL, because a header could not carry every id.
  add_parameter(request.target, "id", event.id);
  add_parameter(request.target, "source", event.source);
  add_parameter(request.target, "key", event.key);
  const auto type = stated_type(event);
  if (!type) { return std::unexpected(type.error()); }
  if (!is_header_safe(*type)) { return failure(errc::bad_argument, "the content type has a line break"); }
  if (!type->empty()) { request.headers.emplace_back("Content-Type", *type); }
  for (const auto& [name, value] : event.headers) {
    if (!is_header_name(name)) { return failure(errc::bad_argument, "'" + name + "' is not a header name"); }
    if (!is_header_safe(value)) { return failure(errc::bad_argument, "header '" + name + "' has a line break"); }
    request.headers.emplace_back(wire_header(name), value);
  }
  return request;
}

/// The broker accepted the event, so an answer that cannot be read makes the outcome unknown.
template <class T>
Result<T> taken(Result<T> answer) {
  if (!answer && answer.error().code == errc::bad_answer) { answer.error().code = errc::outcome_unknown; }
  return answer;
}

}  // namespace

std::string events_target(std::string_view topic) {
  return "/v1/events/" + percent_encode(topic, Slash::keep);
}

/// The state of one operation, kept from attempt to attempt.
struct Client::Call {
  Call(Repeat how, std::string_view name, const ClientOptions& options)
      : repeat(how),
        what(name),
        deadline(Clock::now() + options.deadline),
        to_connect(options.connect_timeout),
        to_answer(options.answer_timeout) {}

  Repeat repeat;
  std::string what;  // names the operation in errors
  Deadline deadline;
  Patience to_connect;  // grows with each round, so that dead members do not slow the search for a living one
  Patience to_answer;
  std::string_view route;  // the request's target without its query
  std::size_t attempts = 0;
  milliseconds pause{kPauseMin};
  std::optional<milliseconds> asked_pause;  // as the last 503 asked for
  bool redirected = false;                  // the current member is asked at once: it is new, or the token is
  std::string token;                        // of the last attempt
  bool is_paced = false;                    // `asked_pause` is that of a rate limit, and is spent with the same member
  std::size_t debts = 0;                    // rate limits that outlast the deadline
  bool waits_for_level = true;
  std::size_t redirections = 0;
  bool maybe_done = false;                  // an earlier attempt was handed over and its answer lost
  Members::Why why = Members::Why::failed;  // of the last attempt
  Error last;                               // the best reason known
  std::vector<std::string> unreached;       // errors of members that did not answer, each once
  milliseconds answer_took{0};              // how long the last answer took, as when a broker waits for a leader

  /// Records a member that did not answer. A problem that a broker reported explains more, so it stays the reason.
  void fail(std::string text) {
    if (std::ranges::find(unreached, text) == unreached.end() && unreached.size() < Members::kMembersMax) {
      unreached.push_back(text);
    }
    if (!last.problem) { last = Error{errc::unreachable, std::move(text), std::nullopt}; }
  }

  /// The time that another round needs at least: as much as the last answer took. While it is certain that nothing was
  /// done, it is no less than `way_back`, because an answer that comes too late would make the outcome unknown.
  [[nodiscard]] milliseconds time_for_answer(milliseconds way_back) const {
    return last.problem && !maybe_done ? std::max(answer_took, way_back) : answer_took;
  }

  /// Returns the reason for the failure, and the members that did not answer.
  [[nodiscard]] Error reason() {
    if (last.problem) {
      for (const auto& text : unreached) { last.text += "; " + text; }
    }
    return std::move(last);
  }
};

Client::Client(ClientOptions options)
    : options_(std::move(options)),
      members_(options_.servers),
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
  auto batch = taken(decode_batch(response->body, topic, 1));
  if (!batch) { return std::unexpected(std::move(batch.error())); }
  return std::move(batch->results.front());
}

Result<BatchPublished> Client::publish_body(std::string_view topic, const OutgoingEvent& event) {
  const auto response = post(topic, event);
  if (!response) { return std::unexpected(response.error()); }
  if (auto batch = decode_batch(response->body, topic)) { return batch; }
  auto one = taken(decode_published(response->body));
  if (!one) { return std::unexpected(std::move(one.error())); }
  BatchPublished batch;
  batch.add(*std::move(one));
  return batch;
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
  return taken(decode_batch(response->body, topic, count));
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

Result<HttpResponse> Client::ask_if_supported(const HttpRequest& request) {
  Call call(Repeat::always_safe, "", options_);
  call.waits_for_level = false;
  return send(request, call);
}

void Client::learn_members() {
  const auto token = tokens_.current();
  if (!token) { return; }
  connection().set_token(*token);
  learn_over(connection(), Clock::now() + std::max(options_.deadline, options_.connect_timeout),
             options_.connect_timeout);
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
  return *connection_;
}

Result<HttpResponse> Client::send(const HttpRequest& request, Repeat repeat, std::string_view what) {
  Call call(repeat, what, options_);
  return own_writes_.matter_to(request) ? send(own_writes_.awaited_by(request), call) : send(request, call);
}

Result<HttpResponse> Client::send(const HttpRequest& request, Call& call) {
  if (auto fits = check_body_size(request.body.size()); !fits) { return std::unexpected(std::move(fits.error())); }
  call.route = std::string_view(request.target).substr(0, request.target.find('?'));
  tokens_.forgive();
  errc failed = errc::unreachable;
  while (true) {
    if (auto answer = attempt(request, call)) {
      // A 401 for this try says nothing about the one whose response was lost.
      if (!*answer && answer->error().needs_token() && call.maybe_done && request.method != "GET") {
        answer->error().code = errc::outcome_unknown;
      }
      if (*answer) { own_writes_.note(request, **answer); }
      return std::move(*answer);
    }
    if (std::exchange(call.redirected, false)) {
      if (++call.redirections <= kRedirectionsMax) { continue; }
      call.fail("redirected from member to member: no leader is stable");
      break;
    }
    // A broker holds a retry that comes too early, which would make the outcome unknown.
    if (tokens_.is_waiting() || call.debts >= members_.all().size()) { break; }
    tokens_.forgive();
    if (std::exchange(call.is_paced, false)) {
      std::this_thread::sleep_for(*call.asked_pause);
      continue;
    }
    members_.move_on(call.why);
    learned_ = false;
    if (members_.all_refused()) {
      failed = errc::bad_argument;
      break;
    }
    ++call.attempts;
    const bool round_done = call.attempts % members_.all().size() == 0;
    const auto pause = call.asked_pause ? *call.asked_pause : round_done ? call.pause : milliseconds(0);
    if (round_done) {
      call.pause = std::min(call.pause * 2, kPauseMax);
      call.to_connect.lengthen();
    }
    // Once all were asked, ask again only if the answer would still come in time.
    const auto needed = round_done ? call.time_for_answer(std::min(kWayBack, options_.deadline / 4)) : milliseconds(0);
    if (Clock::now() + pause + needed >= call.deadline) { break; }
    if (pause.count() > 0) { std::this_thread::sleep_for(pause); }
  }
  call.last.code =
      call.maybe_done && call.repeat == Repeat::always_safe && request.method != "GET" ? errc::outcome_unknown : failed;
  Error error = call.reason();
  const std::string left_out = members_.left_out();
  if (!call.unreached.empty() && !left_out.empty()) { error.text += "; " + left_out; }
  return std::unexpected(std::move(error));
}

/// Makes one try with the current member. Returns nothing if another should be tried; `call.last` says why.
std::optional<Result<HttpResponse>> Client::attempt(const HttpRequest& request, Call& call) {
  call.asked_pause.reset();
  call.why = Members::Why::failed;
  auto token = tokens_.current(call.deadline);
  if (!token && !tokens_.is_waiting()) { return std::unexpected(std::move(token.error())); }
  if (!token) {
    call.last = std::move(token.error());
    return std::nullopt;
  }
  call.token = *std::move(token);
  HttpConnection& member = connection();
  member.set_token(call.token);
  if (const auto began = Clock::now(); !reach(member, call)) {
    call.to_connect.note_failure(began);
    return std::nullopt;
  }
  const auto asked = Clock::now();
  const auto left = std::chrono::floor<milliseconds>(call.deadline - asked);
  const bool is_late = left < options_.answer_timeout && waits_for_leader(request);
  // No longer try follows one that cannot be retried.
  const bool takes_all_time = call.repeat != Repeat::always_safe && request.body.size() > kSmallRequestBytesMax;
  auto response = member.exchange(is_late ? given_up_after(request, left) : request, call.deadline,
                                  takes_all_time ? kAnySilence : call.to_answer.span());
  call.answer_took = std::chrono::floor<milliseconds>(Clock::now() - asked);
  if (response && names_another(request, *response)) {
    connection_.reset();
    return lost_answer(members_.current().text() + ": the response belongs to another request", std::nullopt, call);
  }
  if (response) { return judge(std::move(*response), call); }
  call.to_answer.note_failure(asked);
  call.to_answer.lengthen();
  if (response.error().handover == Handover::maybe) {
    return lost_answer(std::move(response.error().text), std::nullopt, call);
  }
  call.fail(std::move(response.error().text));
  return std::nullopt;
}

/// Connects, and learns the members if that is due. Returns false if the member does not respond.
bool Client::reach(HttpConnection& member, Call& call) {
  if (auto opened = member.open(call.deadline, call.to_connect.span()); !opened) {
    if (opened.error().certificate_refused) { call.why = Members::Why::certificate_refused; }
    call.fail(std::move(opened.error().text));
    return false;
  }
  if (learned_ || options_.learning == Learning::off || learn_over(member, call.deadline, call.to_connect.span())) {
    return true;
  }
  call.fail(members_.current().text() + ": no answer");
  return false;
}

std::optional<Result<HttpResponse>> Client::judge(HttpResponse response, Call& call) {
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
  // A proxy says 502 also if the broker has taken the request and died.
  if (response.status == 502 || response.status == 504) {
    return lost_answer(std::move(error.text), std::move(problem), call);
  }
  const bool may_pass = call.waits_for_level || problem.name() != "older-members";
  if ((response.status == 503 && may_pass) || (response.status == 429 && problem.retry_after)) {
    // docs/api/errors.md: with either, nothing was appended. A 429 that names no time is a limit that does not pass.
    call.asked_pause = problem.retry_after.transform([](milliseconds ms) { return std::min(ms, kPauseMax); });
    call.is_paced = error.is_rate_limited() && problem.retry_after &&
                    *problem.retry_after + kWayBack < std::chrono::floor<milliseconds>(call.deadline - Clock::now());
    if (call.is_paced) {
      call.asked_pause = problem.retry_after;
    } else if (error.is_rate_limited()) {
      call.asked_pause = milliseconds(0);  // members count separately
      ++call.debts;
    }
    call.last = std::move(error);
    return std::nullopt;
  }
  error.is_after_lost_answer = call.maybe_done;
  return std::unexpected(std::move(error));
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

std::optional<Result<HttpResponse>> Client::lost_answer(std::string text, std::optional<Problem> problem, Call& call) {
  call.maybe_done = true;
  call.last = Error{errc::outcome_unknown, std::move(text), std::move(problem)};
  if (call.repeat == Repeat::always_safe) { return std::nullopt; }
  // The next call must not wait for the same silent member.
  if (!call.last.problem) {
    members_.move_on();
    learned_ = false;
  }
  return std::unexpected(call.last);
}

/// Learns the members. Returns false if the member did not answer at all; after any answer the request itself is tried.
bool Client::learn_over(HttpConnection& connection, Deadline deadline, milliseconds silence_max) {
  const auto response = connection.exchange(HttpRequest{.target = "/v1/cluster"}, deadline, silence_max);
  if (!response) { return false; }
  learned_ = true;
  if (const auto cluster = decode_cluster(response->body); response->status == 200 && cluster) {
    members_.learn(cluster->endpoints());
  }
  return true;
}

}  // namespace weir::client
