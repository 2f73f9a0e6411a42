#include "broker/http/router.hpp"

#include <algorithm>
#include <optional>
#include <span>

#include "broker/http/message/query.hpp"
#include "broker/http/routes/playground.hpp"

namespace weir::broker::http {

namespace {

struct Rule {
  Method method;
  Route route;
  Needs needs = Needs::admin;
};

/// A path. If it takes a name, the name follows `path`, and `end`, if any, follows the name.
struct Place {
  std::string_view path;
  bool takes_name = false;
  std::span<const Rule> rules;
  std::string_view end = {};

  [[nodiscard]] bool matches(std::string_view asked) const {
    if (!takes_name) { return asked == path; }
    return asked.size() > path.size() + end.size() - (end.empty() ? 1 : 0) && asked.starts_with(path) &&
           asked.ends_with(end);
  }
  [[nodiscard]] std::size_t size() const { return path.size() + end.size(); }
};

constexpr std::array kEvents = {Rule{Method::post, Route::publish, Needs::publish},
                                Rule{Method::get, Route::read, Needs::token},
                                Rule{Method::head, Route::head, Needs::token}};
constexpr std::array kEventsQuery = {Rule{Method::get, Route::read, Needs::token},
                                     Rule{Method::head, Route::head, Needs::token}};
constexpr std::array kIds = {Rule{Method::get, Route::id_find, Needs::subscribe},
                             Rule{Method::put, Route::id_claim, Needs::publish},
                             Rule{Method::delete_, Route::id_release, Needs::publish}};
constexpr std::array kTopics = {Rule{Method::get, Route::topics, Needs::token},
                                Rule{Method::head, Route::topics, Needs::token}};
constexpr std::array kTopic = {
    Rule{Method::get, Route::topic, Needs::token}, Rule{Method::head, Route::topic, Needs::token},
    Rule{Method::put, Route::topic_put, Needs::topic}, Rule{Method::patch, Route::topic_change, Needs::topic},
    Rule{Method::delete_, Route::topic_remove, Needs::topic}};
constexpr std::array kGroups = {Rule{Method::get, Route::groups, Needs::token},
                                Rule{Method::head, Route::groups, Needs::token}};
constexpr std::array kGroup = {
    Rule{Method::get, Route::group, Needs::group}, Rule{Method::head, Route::group, Needs::group},
    Rule{Method::put, Route::group_put, Needs::group}, Rule{Method::delete_, Route::group_remove, Needs::group}};
constexpr std::array kGroupClaim = {Rule{Method::post, Route::group_claim, Needs::group}};
constexpr std::array kGroupCommit = {Rule{Method::post, Route::group_commit, Needs::group}};
constexpr std::array kGroupRenew = {Rule{Method::post, Route::group_renew, Needs::group}};
constexpr std::array kGroupNack = {Rule{Method::post, Route::group_nack, Needs::group}};
constexpr std::array kBatch = {Rule{Method::post, Route::batch, Needs::token}};
constexpr std::array kCluster = {Rule{Method::get, Route::cluster, Needs::token},
                                 Rule{Method::head, Route::cluster, Needs::token}};
constexpr std::array kMembers = {Rule{Method::post, Route::member_add}};
constexpr std::array kMember = {Rule{Method::delete_, Route::member_remove}};
constexpr std::array kTransfer = {Rule{Method::post, Route::transfer}};
constexpr std::array kVerify = {Rule{Method::post, Route::verify}};
constexpr std::array kDrain = {Rule{Method::post, Route::drain}, Rule{Method::delete_, Route::drain_end}};
constexpr std::array kRaftLog = {Rule{Method::get, Route::raft_log}, Rule{Method::head, Route::raft_log}};
constexpr std::array kRaftWatch = {Rule{Method::get, Route::raft_watch}};
constexpr std::array kBackup = {Rule{Method::get, Route::backup}};
constexpr std::array kTokens = {Rule{Method::get, Route::tokens}, Rule{Method::head, Route::tokens}};
constexpr std::array kToken = {Rule{Method::put, Route::token_put}, Rule{Method::delete_, Route::token_remove}};
constexpr std::array kSession = {Rule{Method::post, Route::session_begin, Needs::nothing},
                                 Rule{Method::delete_, Route::session_end, Needs::nothing}};
constexpr std::array kWebSocket = {Rule{Method::get, Route::websocket, Needs::nothing}};
constexpr std::array kHealthz = {Rule{Method::get, Route::healthz, Needs::nothing},
                                 Rule{Method::head, Route::healthz, Needs::nothing}};
constexpr std::array kReadyz = {Rule{Method::get, Route::readyz, Needs::metrics},
                                Rule{Method::head, Route::readyz, Needs::metrics}};
constexpr std::array kMetrics = {Rule{Method::get, Route::metrics, Needs::metrics},
                                 Rule{Method::head, Route::metrics, Needs::metrics}};
constexpr std::array kOpenApi = {Rule{Method::get, Route::openapi, Needs::nothing},
                                 Rule{Method::head, Route::openapi, Needs::nothing}};
constexpr std::array kAsyncApi = {Rule{Method::get, Route::asyncapi, Needs::nothing},
                                  Rule{Method::head, Route::asyncapi, Needs::nothing}};
constexpr std::array kSchema = {Rule{Method::get, Route::schema, Needs::nothing},
                                Rule{Method::head, Route::schema, Needs::nothing}};
constexpr std::array kRoot = {Rule{Method::get, Route::root, Needs::nothing},
                              Rule{Method::head, Route::root, Needs::nothing}};
constexpr std::array kConsole = {Rule{Method::get, Route::console, Needs::nothing},
                                 Rule{Method::head, Route::console, Needs::nothing}};

/// The first one that matches counts.
constexpr std::array kPlaces = {
    Place{"/v1/events", false, kEventsQuery},
    Place{"/v1/events/", true, kEvents},
    Place{"/v1/ids/", true, kIds},
    Place{"/v1/topics", false, kTopics},
    Place{"/v1/topics/", true, kTopic},
    Place{"/v1/groups", false, kGroups},
    Place{"/v1/groups/", true, kGroupClaim, "/claim"},
    Place{"/v1/groups/", true, kGroupCommit, "/commit"},
    Place{"/v1/groups/", true, kGroupRenew, "/renew"},
    Place{"/v1/groups/", true, kGroupNack, "/nack"},
    Place{"/v1/groups/", true, kGroup},
    Place{"/v1/batch", false, kBatch},
    Place{"/v1/cluster", false, kCluster},
    Place{"/v1/cluster/members", false, kMembers},
    Place{"/v1/cluster/members/", true, kMember},
    Place{"/v1/cluster/transfer", false, kTransfer},
    Place{"/v1/cluster/verify", false, kVerify},
    Place{"/v1/cluster/drain", false, kDrain},
    Place{"/v1/raft/log", false, kRaftLog},
    Place{"/v1/raft/watch", false, kRaftWatch},
    Place{"/v1/backup", false, kBackup},
    Place{"/v1/tokens", false, kTokens},
    Place{"/v1/tokens/", true, kToken},
    Place{"/v1/session", false, kSession},
    Place{"/v1/ws", false, kWebSocket},
    Place{"/v1/schema/", true, kSchema},
    Place{"/healthz", false, kHealthz},
    Place{"/readyz", false, kReadyz},
    Place{"/metrics", false, kMetrics},
    Place{"/openapi.json", false, kOpenApi},
    Place{"/asyncapi.json", false, kAsyncApi},
    Place{"/", false, kRoot},
    Place{"/ui/", true, kConsole},
};

const Place* find_place(std::string_view path) {
  const auto* const found = std::ranges::find_if(kPlaces, [path](const Place& place) { return place.matches(path); });
  return found == kPlaces.end() ? nullptr : found;
}

std::string allowed(const Place& place) {
  constexpr std::array<std::pair<Method, std::string_view>, 6> kNames = {{{Method::get, "GET"},
                                                                          {Method::head, "HEAD"},
                                                                          {Method::post, "POST"},
                                                                          {Method::put, "PUT"},
                                                                          {Method::patch, "PATCH"},
                                                                          {Method::delete_, "DELETE"}}};
  std::string text;
  for (const auto& [method, name] : kNames) {
    if (std::ranges::find(place.rules, method, &Rule::method) == place.rules.end()) { continue; }
    if (!text.empty()) { text += ", "; }
    text += name;
  }
  return text;
}

Problem no_such_route(const Request& request) {
  return not_found("there is no route " + request.path +
                   "; events are at /v1/events/{topic}, and /openapi.json lists all routes");
}

}  // namespace

std::string_view to_string(Route route) {
  constexpr std::array<std::string_view, kRouteCount> kNames = {
      "publish",      "read",          "head",         "id_find",      "id_claim",     "id_release",    "topics",
      "topic",        "topic_put",     "topic_change", "topic_remove", "groups",       "group",         "group_put",
      "group_remove", "group_claim",   "group_commit", "group_renew",  "group_nack",   "batch",         "cluster",
      "member_add",   "member_remove", "transfer",     "verify",       "drain",        "drain_end",     "raft_log",
      "raft_watch",   "backup",        "tokens",       "token_put",    "token_remove", "session_begin", "session_end",
      "websocket",    "healthz",       "readyz",       "metrics",      "openapi",      "asyncapi",      "schema",
      "root",         "console",       "preflight",    "none"};
  return kNames[static_cast<std::size_t>(route)];
}

std::vector<RouteRule> all_routes() {
  std::vector<RouteRule> all;
  for (const Place& place : kPlaces) {
    for (const Rule& rule : place.rules) {
      all.push_back({.method = rule.method,
                     .path = place.path,
                     .takes_name = place.takes_name,
                     .end = place.end,
                     .route = rule.route,
                     .needs = rule.needs});
    }
  }
  return all;
}

std::expected<Match, Problem> find_route(const Request& request) {
  if (request.method == Method::options) { return Match{Route::preflight, Needs::nothing, {}}; }
  if (request.method == Method::other) { return std::unexpected(unknown_method(request.method_text)); }
  const std::string_view path = request.path;
  if (path.size() > 1 && path.ends_with('/') && path != "/ui/") {
    const auto last = path.find_last_not_of('/');
    const std::string without(path.substr(0, last == std::string_view::npos ? 1 : last + 1));
    return std::unexpected(bad_request("the path ends in '/'; use " + without));
  }
  const Place* const place = find_place(path);
  if (place == nullptr) { return std::unexpected(no_such_route(request)); }
  const auto rule = std::ranges::find(place->rules, request.method, &Rule::method);
  if (rule == place->rules.end()) { return std::unexpected(method_not_allowed(request.method_text, allowed(*place))); }
  Match match{rule->route, rule->needs, {}};
  if (place->takes_name) {
    auto name = percent_decoded(path.substr(place->path.size(), path.size() - place->size()));
    if (!name) { return std::unexpected(bad_request("the path has a '%' that is not followed by two hex digits")); }
    match.name = std::move(*name);
    if (match.route == Route::console && match.name == kPlaygroundFile) { match.needs = Needs::token; }
  }
  return match;
}

}  // namespace weir::broker::http
