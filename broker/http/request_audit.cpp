#include "broker/http/request_audit.hpp"

#include <string>

#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/leader_route.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/session/audit.hpp"
#include "values/json_slices.hpp"
#include "values/principal.hpp"
#include "values/secret.hpp"

namespace weir::broker::http {
namespace {

[[nodiscard]] std::string problem_detail(const Response& response) {
  if (response.content_type != "application/problem+json" || !response.body.starts_with('{')) { return {}; }
  const auto members = values::json_members(response.body);
  for (const auto& [name, value] : members.value_or(values::JsonMembers{})) {
    if (name == "detail" && value.starts_with('"')) { return json_unquoted(value); }
  }
  return {};
}

/// Without the white space between its tokens, with which a small change could fill the log.
[[nodiscard]] std::string compacted(std::string_view json) {
  std::string text;
  bool is_in_string = false;
  bool is_escaped = false;
  for (const char c : json) {
    if (is_in_string || !std::string_view(" \t\r\n").contains(c)) { text += c; }
    if (c == '"' && !is_escaped) { is_in_string = !is_in_string; }
    is_escaped = c == '\\' && !is_escaped;
  }
  return text;
}

/// What is no token's name may be a secret without its `weir_NAME_`, which the log would not recognise.
[[nodiscard]] std::string audited_path(const std::string& path) {
  constexpr std::string_view kTokens = "/v1/tokens/";
  const bool is_hidden =
      path.starts_with(kTokens) && !values::is_token_name(values::bare_token_name(path.substr(kTokens.size())));
  return is_hidden ? std::string(kTokens) + "<hidden>" : path;
}

/// A filter may name the person who is to be forgotten.
[[nodiscard]] std::string audited_query(const Request& request, const Route& route) {
  Query kept = request.query;
  std::erase_if(kept, [&route](const QueryParameter& parameter) {
    const std::string_view name = parameter.name();
    return route.is(kHidesFilter) && (name == "key" || name == "header" || name == "source");
  });
  return query_text(kept);
}

}  // namespace

void audit_request(Connection& connection, const Request& request, const Route* route, const Response& response) {
  constexpr unsigned kOutcomeUnknown = 504;
  const bool is_denied = response.status == 401 || response.status == 403;
  const bool is_redirected = response.status / 100 == 3;
  if (!is_denied && (route == nullptr || !route->is(kAudited) || is_redirected || response.is_dry_run)) { return; }
  ClientSession& session = *connection.session();
  const bool is_done = response.status < 300 || response.status == kOutcomeUnknown || !response.outcome.empty();
  // A query that was not accepted may hold a token under any name.
  const std::string query = is_done && route != nullptr ? audited_query(request, *route) : "";
  const std::string target =
      request.method_text + ' ' + audited_path(request.path) + (query.empty() ? "" : '?' + query);
  const std::string status = std::to_string(response.status);
  const std::string outcome = response.outcome.empty() ? problem_detail(response) : response.outcome;
  const bool has_body = is_done && route != nullptr && route->is(kReadsBody);
  const std::string body = has_body ? compacted(request.body) : "";
  const Audited what{.request = target,
                     .status = status,
                     .body = body,
                     .outcome = outcome,
                     .via = request.field(kForwardedBy).value_or("")};
  if (is_denied) {
    audit_denial(session, what);
  } else if (is_done) {
    audit_done(session, request.method == Method::get ? "sent to a client" : kChangedForClient, what);
  } else {
    audit_failure(session, what);
  }
}

}  // namespace weir::broker::http
