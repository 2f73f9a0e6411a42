#include "broker/http/router.hpp"

#include <algorithm>
#include <array>
#include <span>

#include "broker/http/message/query.hpp"

namespace weir::broker::http {

namespace {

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
  return not_found("there is no route " + request.path +
                   "; events are at /v1/events/{topic}, and /openapi.json lists all routes");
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
  auto name = percent_decoded(path.substr(begin, path.size() - begin - route->suffix().size()));
  if (!name) {
    return std::unexpected(problem_of(bad_request("the path has a '%' that is not followed by two hex digits")));
  }
  return Match{route, *std::move(name)};
}

std::optional<Problem> misplaced_dry_run(const Route& route, const Request& request) {
  if (request.body.empty() || route.operation->body_bytes_max != nullptr || !route.is(kByLeader | kAudited)) {
    return std::nullopt;
  }
  const std::string_view described = route.operation->description;
  constexpr std::array<std::string_view, 3> kSpellings = {"dry_run", "dry-run", "dryRun"};
  const auto is_in_body = [&request](std::string_view name) { return request.body.contains(name); };
  if (described.contains("\"requestBody\"") || std::ranges::none_of(kSpellings, is_in_body)) { return std::nullopt; }
  const std::string remedy = described.contains("dry_run") ? "use ?dry_run=true" : "it has no dry run";
  return problem_of(bad_request("this route reads no body, and nothing was changed; " + remedy));
}

}  // namespace weir::broker::http
