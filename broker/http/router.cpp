#include "broker/http/router.hpp"

#include <algorithm>
#include <array>
#include <span>

#include "broker/http/message/query.hpp"
#include "values/percent.hpp"

namespace weir::broker::http {

namespace {

struct ConditionHeader {
  std::string_view name;
  std::string_view shown;
  Conditions condition;  ///< 0 = no route honours it
};
constexpr auto kConditionHeaders = std::to_array<ConditionHeader>({
    {"if-match", "If-Match", kIfMatch},
    {"if-none-match", "If-None-Match", kIfNoneMatch},
    {"if-unmodified-since", "If-Unmodified-Since", 0},
    {"weir-expect", "Weir-Expect", kExpect},
    {"weir-delay", "Weir-Delay", kDelay},
    {"weir-deliver-at", "Weir-Deliver-At", 0},
    {"weir-dry-run", "Weir-Dry-Run", 0},
});

bool matches(const Route& route, std::string_view path) {
  if (!route.takes_name()) { return path == route.path; }
  const std::string_view prefix = route.prefix();
  const std::string_view suffix = route.suffix();
  // A name at the end may be empty, as in /ui/.
  const std::size_t shortest = prefix.size() + (suffix.empty() ? 0 : suffix.size() + 1);
  return path.size() >= shortest && path.starts_with(prefix) && path.ends_with(suffix);
}

/// The rows of the first path that matches.
std::span<const Route> routes_of(std::string_view path) {
  const std::span<const Route> table = route_table().first(route_table().size() - 1);
  const auto first = std::ranges::find_if(table, [path](const Route& route) { return matches(route, path); });
  return {first, std::find_if(first, table.end(), [first](const Route& route) { return route.path != first->path; })};
}

const Route* route_for(std::span<const Route> routes, Method method) {
  const auto found = std::ranges::find_if(routes, [method](const Route& route) { return route.takes(method); });
  return found == routes.end() ? nullptr : &*found;
}

std::string allowed(std::span<const Route> routes) {
  constexpr std::array<std::pair<Method, std::string_view>, 6> kNames = {{{Method::get, "GET"},
                                                                          {Method::head, "HEAD"},
                                                                          {Method::post, "POST"},
                                                                          {Method::put, "PUT"},
                                                                          {Method::patch, "PATCH"},
                                                                          {Method::delete_, "DELETE"}}};
  std::string text;
  for (const auto& [method, name] : kNames) {
    if (route_for(routes, method) == nullptr) { continue; }
    if (!text.empty()) { text += ", "; }
    text += name;
  }
  return text;
}

Failure no_such_route(const Request& request) {
  return {.kind = FailureKind::not_found,
          .detail = "there is no route " + request.path +
                    "; events are at /v1/events/{topic}, and /openapi.json lists all routes",
          .reason = values::Reason::unknown_route};
}

}  // namespace

std::expected<Match, Problem> find_route(const Request& request) {
  if (request.method == Method::options) { return Match{&route_table().back(), {}}; }
  if (request.method == Method::other) { return std::unexpected(unknown_method(request.method_text)); }
  const std::string_view path = request.path;
  if (path.size() > 1 && path.ends_with('/') && path != "/ui/") {
    const auto last = path.find_last_not_of('/');
    const std::string without(path.substr(0, last == std::string_view::npos ? 1 : last + 1));
    return std::unexpected(problem_of(bad_request("the path ends in '/'; use " + without)));
  }
  const std::span<const Route> routes = routes_of(path);
  if (routes.empty()) { return std::unexpected(problem_of(no_such_route(request))); }
  const Route* const route = route_for(routes, request.method);
  if (route == nullptr) { return std::unexpected(method_not_allowed(request.method_text, allowed(routes))); }
  if (!route->takes_name()) { return Match{route, {}}; }
  const std::size_t begin = route->prefix().size();
  auto name = values::percent_decoded(path.substr(begin, path.size() - begin - route->suffix().size()));
  if (!name) {
    return std::unexpected(problem_of(bad_request("the path has a '%' that is not followed by two hex digits")));
  }
  return Match{route, *std::move(name)};
}

std::optional<Problem> refuse_conditions(const Route& route, const Request& request) {
  if (route.method == Method::get || route.method == Method::head || route.method == Method::options) {
    return std::nullopt;
  }
  for (const Field& field : request.fields) {
    const auto* const header = std::ranges::find(kConditionHeaders, field.name, &ConditionHeader::name);
    if (header == kConditionHeaders.end()) { continue; }
    const bool is_for_any = header->condition == kIfMatch && field.value == "*";
    if (route.honours(is_for_any ? kIfExists : header->condition)) { continue; }
    return problem_of(bad_request("this route does not honour " + std::string(header->shown) +
                                  (is_for_any ? ": *" : "") + ", and nothing was changed"));
  }
  constexpr std::array<std::string_view, 3> kSpellings = {"dry_run", "dry-run", "dryRun"};
  const auto is_in_body = [&request](std::string_view name) { return request.body.contains(name); };
  if (route.is(kReadsBody) || !route.is(kByLeader | kAudited) || std::ranges::none_of(kSpellings, is_in_body)) {
    return std::nullopt;
  }
  const std::string remedy = route.honours(kDryRun) ? "use ?dry_run=true" : "it has no dry run";
  return problem_of(bad_request("this route reads no body, and nothing was changed; " + remedy));
}

}  // namespace weir::broker::http
