// The console: the files of broker/console/, compiled in. They use only this broker's own routes.
#include <algorithm>
#include <array>
#include <string_view>

#include "broker/http/api/problem.hpp"
#include "broker/http/message/loopback_alias.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"

namespace weir::broker::http {

namespace {

struct ConsoleFile {
  std::string_view name;
  std::string_view etag;
  std::string_view text;
};

constexpr auto kConsoleFiles = std::to_array<ConsoleFile>({
#include "broker/console/files.inc"  // written by embed.cmake, which is there too
});

std::string_view type_of_file(std::string_view name) {
  if (name.ends_with(".html")) { return "text/html; charset=utf-8"; }
  if (name.ends_with(".css")) { return "text/css; charset=utf-8"; }
  return "text/javascript; charset=utf-8";
}

/// What stops nodes and cuts links for the console (docs/playground.md). Both are empty if there is none.
struct Playground {
  std::string address;
  std::string secret;
};

Playground playground_of(const HttpConfig& config) {
  const std::size_t blank = config.playground.find(' ');
  if (blank == std::string::npos) { return {}; }
  return {.address = config.playground.substr(0, blank), .secret = config.playground.substr(blank + 1)};
}

/// Where the page may connect. The manual's examples name localhost, and people run them in the developer tools of a
/// console at either name. In a policy, http and ws include their encrypted forms.
std::string connect_sources(const Request& request, const Playground& playground) {
  std::string sources = "'self'";
  if (const auto alias = loopback_alias(request.field("host").value_or(""))) {
    sources += " http://" + *alias + " ws://" + *alias;
  }
  return playground.address.empty() ? sources : sources + ' ' + playground.address;
}

Response console_answer(std::string_view name, std::string_view etag, std::string_view text,
                        const std::string& sources) {
  Response response{
      .content_type = std::string(type_of_file(name)), .body = std::string(text), .caching = Caching::revalidate};
  response.add_header("ETag", etag);
  // Allows no inline scripts and no other origins, so that a displayed payload stays text.
  response.add_header("Content-Security-Policy",
                      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src " + sources +
                          "; form-action 'none'; frame-ancestors 'none'; base-uri 'none'");
  response.add_header("Referrer-Policy", "no-referrer");
  return response;
}

Answer root_route(std::shared_ptr<Connection> /*connection*/, SharedRequest /*request*/, std::string /*name*/) {
  Response response{.status = 302};
  response.add_header("Location", "/ui/");
  co_return response;
}

Answer console_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const std::string_view wanted = name.empty() ? "index.html" : std::string_view(name);
  const auto* const file = std::ranges::find(kConsoleFiles, wanted, &ConsoleFile::name);
  if (file == kConsoleFiles.end()) { co_return to_response(not_found("the console is at /ui/")); }
  const std::string sources = connect_sources(*request, playground_of(connection->http().config()));
  Response answer = console_answer(file->name, file->etag, file->text, sources);
  if (request->field("if-none-match") == file->etag) {
    answer.status = 304;
    answer.body = {};
  }
  co_return answer;
}

Answer playground_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const Playground playground = playground_of(connection->http().config());
  // A browser would report a 404 as an error of the page.
  if (playground.address.empty() || !allows(request->caller, wire::Verb::admin, {})) {
    const bool is_dev = connection->http().config().playground == "off";
    co_return json_response(is_dev ? "{\"address\":null,\"dev\":true}\n" : "{\"address\":null}\n");
  }
  co_return json_response(R"({"address":")" + playground.address + R"(","secret":")" + playground.secret + "\"}\n");
}

}  // namespace

constexpr Operation kRootOperation{
    .handle = root_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "Redirects to the console",
  "headers": ["Location"],
  "responses": {"302": {"description": "The console is at /ui/."}}
})json",
};

constexpr Operation kPlaygroundOperation{
    .handle = playground_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "Where the playground of `weir dev` is",
  "responses": {"200": {"description": "Its address and secret. The address is null without a playground, and for a token that is no admin's. `dev` marks a node of `weir dev` without a playground.", "content": {"application/json": {"schema": {"type": "object"}}}}}
})json",
};

constexpr Operation kConsoleOperation{
    .handle = console_route,
    .inputs = {in::header("If-None-Match", R"("0")", "The ETag of a cached copy.")},
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "The console",
  "headers": ["ETag"],
  "responses": {"304": {"description": "The cached copy is current."}, "200": {"description": "Its page, style or script.", "content": {"text/html": {"schema": {"type": "string"}}, "text/css": {"schema": {"type": "string"}}, "text/javascript": {"schema": {"type": "string"}}}}},
  "problems": [404]
})json",
};

}  // namespace weir::broker::http
