// Tokens: creates, changes, lists and removes them, and turns one into a cookie (docs/api/access.md#rights). A token's
// text is in no answer but the one that creates it.
#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/token_request.hpp"
#include "broker/http/message/bearer.hpp"
#include "broker/http/message/origin.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/principal.hpp"
#include "values/rate.hpp"
#include "values/secret.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How many tokens are written in one turn of the net thread.
constexpr std::size_t kTokensPerTurn = 500;

/// What a request asks for, and the token's text if it is made here.
struct NewToken {
  wire::TokenChange change;
  std::string text;
};

std::expected<NewToken, Failure> new_token(wire::TokenChange change) {
  NewToken token{.change = std::move(change), .text = {}};
  if (token.change.digest != wire::TokenDigest{}) { return token; }
  const auto secret = values::random_secret();
  if (!secret) { return std::unexpected(unfit(secret.error())); }
  token.text = values::token_text(token.change.name, *secret);
  token.change.digest = values::sha256(token.text);
  return token;
}

/// While there is no token, whoever is on the broker's machine may create the first one. Requests that a proxy or a
/// page of another site has sent only look as if they came from there.
std::expected<void, Failure> check_first(Connection& connection, const Request& request) {
  constexpr std::array<std::string_view, 4> kOfProxies = {"forwarded", "x-forwarded-for", "x-forwarded-proto", "via"};
  const bool is_passed_on =
      std::ranges::any_of(kOfProxies, [&request](std::string_view name) { return request.field(name).has_value(); });
  if (!is_passed_on && connection.comes_from_here() && check_access(request, {.origins = {}, .loopback_only = true})) {
    return {};
  }
  return std::unexpected(forbidden(
      "the first token is created on the broker's own machine, through localhost and without a proxy; or start "
      "the broker with --admin-token-file FILE"));
}

std::string grants_json(const std::vector<wire::Grant>& grants) {
  std::string allow;
  JsonArray elements(allow);
  for (const wire::Grant& grant : grants) { elements.text(broker::to_string(grant)); }
  elements.end();
  return allow;
}

void add_rate_members(JsonObject& object, const wire::PublishRate& rate) {
  if (rate.events_per_s != 0) { object.text("rate", values::show_event_rate(rate.events_per_s)); }
  if (rate.bytes_per_s != 0) { object.text("byte_rate", values::show_byte_rate(rate.bytes_per_s)); }
}

void add_token_options(JsonObject& object, const Token& token) {
  object.text_or_null("expires", token.expires_ms == 0 ? std::string{} : format_time(token.expires_ms));
  if (token.in_url) { object.raw("in_url", "true"); }
  add_rate_members(object, token.rate);
}

std::string token_json(const std::string& name, const Token& token, const std::string& text) {
  std::string json;
  JsonObject object(json);
  object.text("name", name).raw("allow", grants_json(token.grants)).text("created", format_time(token.created_ms));
  add_token_options(object, token);
  if (!text.empty()) { object.text("token", text); }
  object.end();
  return json;
}

std::string token_settings_json(const Token& token) {
  std::string json;
  JsonObject object(json);
  object.raw("allow", grants_json(token.grants));
  add_token_options(object, token);
  object.end();
  return json;
}

/// What a PUT asks for, beside the token that has its name.
struct TokenPut {
  wire::TokenChange change;
  std::optional<Token> known;

  [[nodiscard]] bool has_its_digest() const { return known && known->digest == change.digest; }
  [[nodiscard]] Token after() const {
    Token token = Token::of(change, known ? known->created_ms : wall_clock_ms());
    if (known && std::ranges::is_permutation(known->grants, token.grants)) { token.grants = known->grants; }
    return token;
  }
  [[nodiscard]] bool changes_nothing() const { return has_its_digest() && after() == *known; }
};

std::optional<Token> stored_token(NetThread& thread, const std::string& name) {
  const auto table = thread.credentials().table();
  const auto found = table->find(name);
  return found == table->end() ? std::nullopt : std::optional(found->second);
}

/// A token's text contains its name, so nobody could sign in with the digest of another one.
std::expected<void, Failure> check_digest_is_new(const TokenTable& stored, const wire::TokenChange& change) {
  for (const auto& [name, token] : stored) {
    if (name == change.name || token.digest != change.digest) { continue; }
    return std::unexpected(Failure{.kind = FailureKind::conflict,
                                   .detail = "this is the digest of token '" + name +
                                             "', whose text contains that name; a token cannot be renamed: make a new "
                                             "one with `weir token generate " +
                                             change.name + '`'});
  }
  return {};
}

/// Expired tokens make room for new ones.
CapacityUse token_capacity(const TokenTable& stored) {
  const auto is_valid = [now_ms = wall_clock_ms()](const auto& named) {
    return named.second.expires_ms == 0 || named.second.expires_ms > now_ms;
  };
  return {.of = "tokens",
          .used = static_cast<std::size_t>(std::count_if(stored.begin(), stored.end(), is_valid)),
          .limit = wire::kTokensMax};
}

/// Without a digest, it compares only the settings.
Response foresee_token(const TokenPut& put, const TokenTable& stored) {
  if (put.known && put.change.digest != wire::TokenDigest{} && !put.has_its_digest()) {
    return to_response(failure_of(token_exists(put.change.name), Retry::safe));
  }
  Response response = json_response({});
  JsonObject object(response.body);
  object.raw("dry_run", "true").raw("before", put.known ? token_settings_json(*put.known) : "null");
  object.raw("after", token_settings_json(put.after())).end();
  response.body += '\n';
  response.is_dry_run = true;
  if (!put.known) { add_capacity(response, {token_capacity(stored)}); }
  return response;
}

Failure refusal_of(const NewToken& token, const wire::Refused& refused) {
  Failure failure = failure_of(refused, token.text.empty() ? Retry::safe : Retry::unsafe);
  if (refused.kind == wire::RefusalKind::outcome_unknown && !token.text.empty()) {
    failure.detail = "the token '" + token.change.name +
                     "' may exist now, but nobody knows its text; remove it, then create it again";
  }
  return failure;
}

/// Changes a token and lets this node catch up, so that the next request to it sees the change.
asio::awaitable<Written> change_token(std::shared_ptr<Connection> connection, wire::TokenChange change,
                                      std::uint32_t timeout_ms) {
  Written written = co_await write_for(*connection, std::move(change), timeout_ms);
  // The change is committed even if the barrier times out.
  if (written && std::holds_alternative<wire::TokenChanged>(*written)) {
    static_cast<void>(co_await pass_barrier(connection->thread_ptr(), timeout_ms));
  }
  co_return written;
}

Response unexpected_answer() {
  return to_response(Failure{.detail = "the node returned an unexpected answer to a change of a token"});
}

/// A cookie that pages of other sites cannot use and scripts cannot read. Over HTTPS, browsers are told to never send
/// it in the clear.
Response session_cookie(Connection& connection, const Request& request, std::string_view token,
                        std::optional<std::uint64_t> max_age_s) {
  std::string cookie = std::string(kSessionCookie) + '=' + std::string(token) + "; Path=/; HttpOnly; SameSite=Strict";
  if (came_encrypted(request, connection.http().access())) { cookie += "; Secure"; }
  if (max_age_s) { cookie += "; Max-Age=" + std::to_string(*max_age_s); }
  Response response{.status = 204};
  response.add_header("Set-Cookie", cookie);
  return response;
}

Answer store_token(std::shared_ptr<Connection> connection, TokenPut put, std::uint32_t timeout_ms) {
  const auto token = new_token(put.change);
  if (!token) { co_return to_response(token.error()); }
  const Written written = co_await change_token(connection, token->change, timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  const wire::Outcome& outcome = *written;
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    co_return to_response(refusal_of(*token, *refused));
  }
  const auto* changed = std::get_if<wire::TokenChanged>(&outcome);
  if (changed == nullptr) { co_return unexpected_answer(); }
  Token stored = put.after();
  if (const auto applied = stored_token(connection->thread(), put.change.name)) {
    stored.created_ms = applied->created_ms;
  }
  Response response = json_response(token_json(put.change.name, stored, token->text) + '\n');
  response.status = changed->what == wire::TokenWhat::created ? 201 : 200;
  co_return response;
}

Answer token_put_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const auto thread = connection->thread_ptr();
  name = std::string(values::bare_token_name(name));
  const ChangeOptions options = change_options(*request, *thread);
  if (!request->caller) {
    if (const auto checked = check_first(*connection, *request); !checked) { co_return to_response(checked.error()); }
  }
  const auto passed = co_await pass_barrier(thread, options.timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  // Somebody without a token learns nothing of one that was created meanwhile.
  const auto known = request->caller ? stored_token(*thread, name) : std::nullopt;
  if (!known && request->field("if-match")) {
    co_return to_response(Failure{.kind = FailureKind::expectation_failed, .detail = "there is no token of this name"});
  }
  auto change = token_put_of(std::move(name), request->inputs, wall_clock_ms(), known ? known->expires_ms : 0);
  if (!change) { co_return to_response(change.error()); }
  TokenPut put{.change = *std::move(change), .known = known};
  const auto stored = thread->credentials().table();
  if (request->caller && !known) {
    if (const auto checked = check_digest_is_new(*stored, put.change); !checked) {
      co_return to_response(checked.error());
    }
  }
  if (options.is_dry_run) { co_return foresee_token(put, *stored); }
  if (put.changes_nothing()) { co_return json_response(token_json(put.change.name, *known, {}) + '\n'); }
  if (known && !put.has_its_digest()) { co_return to_response(failure_of(token_exists(put.change.name), Retry::safe)); }
  if (known) { put.change.action = wire::TokenAction::replace; }
  if (!request->caller) { put.change.action = wire::TokenAction::create_first; }
  co_return co_await store_token(connection, put, options.timeout_ms);
}

Answer token_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const auto& thread = connection->thread_ptr();
  name = std::string(values::bare_token_name(name));
  if (const auto checked = check_token_name(name); !checked) { co_return to_response(checked.error()); }
  wire::TokenChange change{.name = std::move(name), .action = wire::TokenAction::remove};
  const Written written = co_await change_token(connection, std::move(change), timeout_ms_of(*request, *thread));
  if (!written) { co_return to_response(written.error()); }
  const wire::Outcome& outcome = *written;
  if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
    co_return to_response(failure_of(*refused, Retry::safe));
  }
  co_return std::holds_alternative<wire::TokenChanged>(outcome) ? Response{.status = 204} : unexpected_answer();
}

Answer tokens_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  std::string json;
  JsonArray rows = JsonObject(json).array("tokens");
  const auto table = thread->credentials().table();
  for (std::size_t count = 0; const auto& [name, token] : *table) {
    rows.raw(token_json(name, token, {}));
    if (++count % kTokensPerTurn == 0) { co_await asio::post(thread->net(), asio::use_awaitable); }
  }
  rows.end();
  co_return json_response(json + "}\n");
}

Answer session_begin_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  if (!is_of_own_origin(*request, connection->http().access())) {
    co_return to_response(forbidden(
        "the cookie of a session counts only for pages of the broker's own origin; send the token in Authorization"));
  }
  if (request->has_url_token) { co_return to_response(bad_request("a session cannot begin with a token in the URL")); }
  const auto in_body = request->inputs[in::kSessionToken];
  const std::string token = in_body ? std::string(*in_body) : token_in(*request);
  if (token.empty()) { co_return to_response(unauthenticated()); }
  const auto owner = co_await find_owner(thread, token);
  if (!owner) { co_return to_response(owner.error()); }
  if (!*owner) { co_return to_response(invalid_token()); }
  std::optional<std::uint64_t> max_age_s;
  if (const std::uint64_t end_ms = (*owner)->expires_ms; end_ms > 0) {
    max_age_s = (end_ms - std::min(end_ms, wall_clock_ms())) / 1000;
  }
  co_return session_cookie(*connection, *request, token, max_age_s);
}

std::string withheld_json(const std::vector<WithheldRight>& rights) {
  std::string json;
  JsonArray elements(json);
  for (const WithheldRight& withheld : rights) {
    JsonObject(elements.next()).text("right", withheld.right).text("why", withheld.why).end();
  }
  elements.end();
  return json;
}

Answer session_route(std::shared_ptr<Connection> /*connection*/, SharedRequest request, std::string /*name*/) {
  const Identity anybody{
      .name = {}, .digest = {}, .grants = {{.verb = wire::Verb::admin, .pattern = {}}}, .expires_ms = 0};
  const Identity& caller = request->caller ? *request->caller : anybody;
  std::string json;
  JsonObject object(json);
  object.text_or_null("name", caller.name).raw("allow", grants_json(caller.grants));
  if (!caller.own_source.empty()) { object.text("source", caller.own_source); }
  add_rate_members(object, caller.rate);
  if (caller.burst != 0) { object.number("burst", caller.burst); }
  if (!caller.withheld.empty()) { object.raw("withheld", withheld_json(caller.withheld)); }
  object.text_or_null("expires", caller.expires_ms == 0 ? std::string{} : format_time(caller.expires_ms)).end();
  co_return json_response(json + '\n');
}

Answer session_end_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  // Other parameters, such as those that defeat caches, must not keep anybody signed in.
  const bool is_conditional = request->peek("dry_run") || request->peek("expect");
  if (is_conditional) { co_return to_response(bad_request("this route has no conditions and no dry run")); }
  co_return session_cookie(*connection, *request, {}, 0);
}

}  // namespace

constexpr Operation kTokensOperation{
    .handle = tokens_route,
    .inputs = {in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List tokens, without their texts",
  "responses": {"200": {"description": "Names and rights.", "content": {"application/json": {"schema": {"type": "object", "required": ["tokens"], "properties": {"tokens": {"type": "array", "items": {"$ref": "#/components/schemas/Token"}}}}}}}}
})json",
};

constexpr Operation kTokenPutOperation{
    .handle = token_put_route,
    .inputs = kTokenPutInputs,
    .description = R"json({
  "summary": "Create or change a token",
  "description": "The first one must be an admin's. From then on, every request needs a token. A PUT with a token's digest replaces its settings.",
  "example": {"allow": ["admin"]},
  "responses": {
    "200": {"description": "The token was there before, or a dry run.", "content": {"application/json": {"schema": {"oneOf": [{"$ref": "#/components/schemas/Token"}, {"$ref": "#/components/schemas/Foreseen"}]}}}},
    "201": {"description": "Created. `token` is shown only this once.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Token"}}}}
  },
  "problems": [404, 409, 412, 504, 507]
})json",
};

constexpr Operation kTokenRemoveOperation{
    .handle = token_remove_route,
    .inputs = {in::kTimeout},
    .description = R"json({
  "summary": "Remove a token",
  "responses": {"204": {"description": "Removed."}},
  "problems": [404, 409, 504, 507]
})json",
};

constexpr Operation kSessionOperation{
    .handle = session_route,
    .description = R"json({
  "summary": "Show the caller's token: its name and its rights",
  "responses": {"200": {"description": "`name` is null while the broker needs no token.", "content": {"application/json": {"schema": {"type": "object", "required": ["name", "allow", "expires"], "properties": {"name": {"type": ["string", "null"]}, "allow": {"type": "array", "items": {"type": "string"}}, "source": {"description": "The source of what it publishes with `pub-self:`.", "type": "string"}, "rate": {"type": "string"}, "byte_rate": {"type": "string"}, "burst": {"description": "The most events in one request.", "type": "integer"}, "withheld": {"description": "Rights that a JWT did not get.", "type": "array", "items": {"type": "object", "required": ["right", "why"], "properties": {"right": {"type": "string"}, "why": {"type": "string"}}}}, "expires": {"type": ["string", "null"]}}}}}}}
})json",
};

constexpr Operation kSessionBeginOperation{
    .handle = session_begin_route,
    .inputs = {in::kSessionToken},
    .description = R"json({
  "summary": "Turn a token into a cookie, for an EventSource",
  "example": {"token": "weir_ops_SECRET"},
  "responses": {"204": {"description": "The cookie is set."}},
  "problems": [401, 403]
})json",
};

constexpr Operation kSessionEndOperation{
    .handle = session_end_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "Delete the cookie",
  "responses": {"204": {"description": "Deleted."}}
})json",
};

}  // namespace weir::broker::http
