#include "broker/http/router.hpp"

#include <algorithm>
#include <array>
#include <span>

#include "broker/http/inputs/reader.hpp"
#include "values/percent.hpp"
#include "values/text_file.hpp"

namespace weir::broker::http {

namespace {

struct KnownHeader {
  std::string_view name;
  Conditions condition = 0;  ///< 0 = no route honours it
};
/// A read changes nothing, so it may ignore these.
constexpr auto kConditionHeaders = std::to_array<KnownHeader>({
    {"If-Match", kIfMatch},
    {"If-None-Match", kIfNoneMatch},
    {"If-Unmodified-Since"},
    {"Weir-Expect", kExpect},
    {"Weir-Delay", kDelay},
    {"Weir-Deliver-At"},
    {"Weir-Dry-Run"},
    {"Weir-Replace"},
});
/// What weir itself sends about events and reads, and a sender may therefore expect it to take.
constexpr auto kDescribingHeaders = std::to_array<KnownHeader>({
    {"Weir-Id", kEventFields},
    {"Weir-Key", kEventFields},
    {"Weir-Source", kEventFields},
    {"Weir-Ttl", kMarks},
    {"Weir-Last", kMarks},
    {"Weir-Offset", kRelayed},
    {"Weir-Applied"},
    {"Weir-Batch"},
    {"Weir-Closed"},
    {"Weir-Content-Type"},
    {"Weir-Created"},
    {"Weir-Cursor"},
    {"Weir-Duplicate"},
    {"Weir-Durability"},
    {"Weir-Epoch"},
    {"Weir-Event-Id"},
    {"Weir-First"},
    {"Weir-More"},
    {"Weir-Next"},
    {"Weir-Node"},
    {"Weir-Partition"},
    {"Weir-Position"},
    {"Weir-Stale"},
    {"Weir-Time"},
    {"Weir-Topic"},
});
constexpr KnownHeader kStoredHeaders{"Weir-H-*", kEventFields};

const KnownHeader* find_header(std::span<const KnownHeader> headers, std::string_view name) {
  const auto found =
      std::ranges::find_if(headers, [name](const KnownHeader& known) { return equal_ignoring_case(known.name, name); });
  return found == headers.end() ? nullptr : &*found;
}

/// The field as an error names it; empty if the route does not ignore it.
std::string ignored_header(const Route& route, const Request& request, const Field& field) {
  if (!field.name.starts_with("weir-") && !field.name.starts_with("if-")) { return {}; }
  if (field.name == "weir-call-id") { return route.method == Method::delete_ ? "" : "Weir-Call-Id"; }
  if (const KnownHeader* const header = find_header(kConditionHeaders, field.name)) {
    const bool is_for_any = header->condition == kIfMatch && field.value == "*";
    const bool reads = route.method == Method::get || route.method == Method::head;
    if (reads || route.honours(is_for_any ? kIfExists : header->condition)) { return {}; }
    return std::string(header->name) + (is_for_any ? ": *" : "");
  }
  const KnownHeader* const header =
      field.name.starts_with("weir-h-") ? &kStoredHeaders : find_header(kDescribingHeaders, field.name);
  if (header == nullptr || route.honours(header->condition)) { return {}; }
  return route.honours(kRelayed) && request.field("weir-offset") ? std::string() : std::string(header->name);
}

/// Some libraries cannot send a POST without a body, and send an empty JSON value.
bool says_something(std::string_view body) {
  constexpr auto kEmptyValues = std::to_array<std::string_view>({"", "{}", "[]", "null", R"("")"});
  constexpr std::size_t kEmptyValueBytesMax = 4;
  std::string text;
  for (const char c : body.substr(values::mark_size(body))) {
    if (!std::string_view(" \t\r\n").contains(c)) { text += c; }
    if (text.size() > kEmptyValueBytesMax) { return true; }
  }
  return std::ranges::find(kEmptyValues, text) == kEmptyValues.end();
}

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

std::optional<Problem> refuse_ignored(const Route& route, const Request& request) {
  if (route.method == Method::options) { return std::nullopt; }
  for (const Field& field : request.fields) {
    if (const std::string name = ignored_header(route, request, field); !name.empty()) {
      return problem_of(bad_request("this route does not honour " + name + ", and nothing was changed"));
    }
  }
  if (route.is(kReadsBody) || !says_something(request.body)) { return std::nullopt; }
  const std::string example = route.honours(kDryRun) ? ", such as ?dry_run=true" : "";
  return problem_of(
      bad_request("this route takes no body, and nothing was changed; its parameters belong in the URL" + example));
}

}  // namespace weir::broker::http
