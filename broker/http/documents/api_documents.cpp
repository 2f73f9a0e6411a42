#include "broker/http/documents/api_documents.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <vector>

#include "broker/http/routes/route.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kComponents =
#include "broker/http/documents/components.inc"
    ;
constexpr std::string_view kSchemas =
#include "broker/http/documents/schemas.inc"
    ;
/// The text messages of WebSockets, by who sends them.
constexpr std::string_view kMessages =
#include "broker/http/documents/messages.inc"
    ;
/// The document is the same for every broker and every proxy in front of one, so the address is a variable.
constexpr std::string_view kServers = R"({
"broker": {"host": "{address}", "protocol": "ws", "variables": {"address": {"default": "localhost:7400"}},
  "description": "Once the broker has tokens, send one with the upgrade request, or in the message `auth`.",
  "security": [{"$ref": "#/components/securitySchemes/token"}]},
"encrypted": {"host": "{address}", "protocol": "wss", "variables": {"address": {"default": "localhost:7400"}},
  "description": "The same for a broker that speaks HTTPS.",
  "security": [{"$ref": "#/components/securitySchemes/token"}]}
})";
constexpr std::string_view kClientSchema =
#include "wire/client_fbs.inc"
    ;
constexpr std::string_view kEntrySchema =
#include "wire/entry_fbs.inc"
    ;

/// The component of the parameter that all requests to a path have: a name in it, or one in the query.
constexpr auto kPathParameters = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"/v1/events", "topics"}, {"/v1/tokens/", "token"}, {"/v1/schema/", "schema_file"}, {"/ui/", "console_file"}});

/// Unless kPathParameters names another, the component is called like the placeholder. Empty: there is none.
std::string_view parameter_of(const Route& rule) {
  for (const auto& [prefix, component] : kPathParameters) {
    if (prefix == rule.prefix()) { return component; }
  }
  if (!rule.takes_name()) { return {}; }
  const std::size_t begin = rule.prefix().size() + 1;
  return rule.path.substr(begin, rule.path.find('}') - begin);
}

std::string_view method_of(Method method) {
  constexpr std::array<std::pair<Method, std::string_view>, 6> kNames = {{{Method::get, "get"},
                                                                          {Method::head, "head"},
                                                                          {Method::post, "post"},
                                                                          {Method::put, "put"},
                                                                          {Method::patch, "patch"},
                                                                          {Method::delete_, "delete"}}};
  return std::ranges::find(kNames, method, &std::pair<Method, std::string_view>::first)->second;
}

/// Unique, as generated clients name their functions after it.
std::string operation_id(const Route& rule) {
  const bool is_of_get = rule.method == Method::head && rule.is(kWithHead);
  const bool is_of_several = rule.path == "/v1/events";
  return (is_of_get ? "head_" : "") + std::string(rule.name) + (is_of_several ? "_several" : "");
}

std::string reference(std::string_view kind, std::string_view name) {
  return R"({"$ref":"#/components/)" + std::string(kind) + '/' + std::string(name) + "\"}";
}

/// The verb that a token's right must have (docs/api/access.md#rights). A broker without tokens asks for none.
std::string security_of(Needs needs) {
  constexpr std::array<std::pair<Needs, std::string_view>, 8> kVerbs = {{{Needs::token, ""},
                                                                         {Needs::admin, "\"admin\""},
                                                                         {Needs::metrics, "\"metrics\""},
                                                                         {Needs::revoke, "\"revoke\""},
                                                                         {Needs::publish, "\"pub\""},
                                                                         {Needs::subscribe, "\"sub\""},
                                                                         {Needs::group, "\"group\""},
                                                                         {Needs::topic, "\"topic\""}}};
  const auto* const verb = std::ranges::find(kVerbs, needs, &std::pair<Needs, std::string_view>::first);
  if (verb == kVerbs.end()) { return "[]"; }
  return R"([{"token":[)" + std::string(verb->second) + "]},{}]";
}

std::string_view member_of(std::string_view object, std::string_view name) {
  for (const JsonMember& member : json_members(object)) {
    if (member.name == name) { return member.value; }
  }
  return "{}";
}

/// Appends the strings of an array that an operation's description may have.
void add_listed(std::vector<std::string>& names, std::string_view described, std::string_view list) {
  const std::string_view listed = member_of(described, list);
  if (json_kind(listed) != JsonKind::array) { return; }
  for (const std::string_view name : json_elements(listed)) { names.push_back(json_as_text(name)); }
}

std::string parameters_json(const Route& rule) {
  std::vector<std::string> names;
  add_listed(names, rule.operation->description, "parameters");
  if (rule.honours(kIfMatch)) { names.emplace_back("if_match"); }
  if (rule.honours(kIfNoneMatch)) { names.emplace_back("if_none_match"); }
  if (rule.honours(kExpect)) { names.emplace_back("expect_header"); }
  if (rule.honours(kDelay)) { names.emplace_back("delay_header"); }
  names.emplace_back("request_id");
  names.emplace_back("cluster_header");
  if (rule.is(kByLeader)) { names.emplace_back("prefer"); }
  if (rule.method == Method::delete_) { names.emplace_back("call_id"); }
  if (rule.is(kReadsState)) { names.emplace_back("consistency"); }
  if (rule.is(kReadsState) && !std::ranges::contains(names, "timeout")) { names.emplace_back("timeout"); }
  if (rule.is(kReadsEvents | kReadsState)) { names.emplace_back("min_cursor"); }
  std::string json;
  for (const std::string& name : names) { json += (json.empty() ? '[' : ',') + reference("parameters", name); }
  return json + ']';
}

std::string success_json(const Route& rule, std::string_view listed) {
  std::vector<std::string> names = {"Weir-Request-Id", "Weir-Node"};
  add_listed(names, rule.operation->description, "headers");
  if (rule.is(kReadsEvents | kReadsState)) { names.emplace_back("Weir-Stale"); }
  std::string json;
  JsonObject response(json);
  for (const JsonMember& member : json_members(listed)) {
    if (member.name != "content" || rule.method != Method::head) { response.raw(member.name, member.value); }
  }
  response.raw("headers", "");
  JsonObject headers(json);
  for (const std::string& name : names) { headers.raw(name, reference("headers", name)); }
  headers.end();
  response.end();
  return json;
}

std::string responses_json(const Route& rule) {
  const std::string_view described = rule.operation->description;
  // The origin, the client's quota and the node's state can refuse any request.
  std::vector<std::string> errors = {"400", "403", "429", "503"};
  if (rule.needs != Needs::nothing) { errors.emplace_back("401"); }
  if (member_of(described, "requestBody") != "{}") { errors.insert(errors.end(), {"413", "415"}); }
  if (rule.honours(kIfMatch)) { errors.emplace_back("412"); }
  add_listed(errors, described, "problems");
  std::string json;
  JsonObject responses(json);
  for (const JsonMember& response : json_members(member_of(described, "responses"))) {
    responses.raw(response.name, success_json(rule, response.value));
  }
  if (rule.is(kByLeader)) { responses.raw("307", reference("responses", "redirect")); }
  for (const std::string& status : std::set(errors.begin(), errors.end())) {
    responses.raw(status, reference("responses", status == "401"   ? "unauthenticated"
                                                 : status == "429" ? "quota"
                                                                   : "problem"));
  }
  responses.end();
  return json;
}

std::string operation_json(const Route& rule) {
  constexpr std::array<std::string_view, 4> kExpanded = {"parameters", "headers", "responses", "problems"};
  std::string json;
  JsonObject operation(json);
  operation.text("operationId", operation_id(rule));
  for (const JsonMember& member : json_members(rule.operation->description)) {
    if (std::ranges::find(kExpanded, member.name) == kExpanded.end()) { operation.raw(member.name, member.value); }
  }
  operation.raw("parameters", parameters_json(rule)).raw("responses", responses_json(rule));
  operation.raw("security", security_of(rule.needs)).end();
  return json;
}

std::string paths_json() {
  const std::vector<Route> rules = all_routes();
  std::string json;
  JsonObject paths(json);
  // The rules of a path stand together.
  for (auto rule = rules.begin(); rule != rules.end();) {
    const std::string_view path = rule->path;
    paths.raw(path, "");
    JsonObject operations(json);
    if (const std::string_view parameter = parameter_of(*rule); !parameter.empty()) {
      operations.raw("parameters", '[' + reference("parameters", parameter) + ']');
    }
    for (; rule != rules.end() && rule->path == path; ++rule) {
      operations.raw(method_of(rule->method), operation_json(*rule));
    }
    operations.end();
  }
  paths.end();
  return json;
}

std::string make_openapi() {
  std::string json;
  JsonObject document(json);
  document.text("openapi", "3.1.0");
  document.raw("info", R"({"title":"weir","version":")" WEIR_VERSION
                       R"(","description":"A replicated event broker. docs/api.md says what the parameters mean."})");
  document.raw("servers", R"([{"url":"/"}])").raw("paths", paths_json()).raw("components", "");
  JsonObject components(json);
  for (const std::string_view name : {"securitySchemes", "responses", "headers", "parameters"}) {
    components.raw(name, member_of(kComponents, name));
  }
  components.raw("schemas", kSchemas).end();
  document.end();
  return json += '\n';
}

std::string channel_json(const Route& rule) {
  std::string json;
  JsonObject channel(json);
  channel.text("address", rule.path);
  if (rule.takes_name()) {
    channel.raw("parameters", R"({"topic":{"description":"A topic or a pattern, to which the client is subscribed"}})");
  }
  channel.raw("messages", "");
  JsonObject messages(json);
  for (const std::string_view side : {"client", "broker", "both"}) {
    for (const JsonMember& message : json_members(member_of(kMessages, side))) {
      messages.raw(message.name, reference("messages", message.name));
    }
  }
  messages.end();
  channel.end();
  return json;
}

/// What one side sends over a channel.
std::string exchange_json(const std::string& channel, std::string_view side) {
  std::string references;
  for (const std::string_view sender : {side, std::string_view("both")}) {
    for (const JsonMember& message : json_members(member_of(kMessages, sender))) {
      references += (references.empty() ? "" : ",");
      references += R"({"$ref":"#/channels/)" + channel + "/messages/" + message.name + "\"}";
    }
  }
  return R"({"action":")" + std::string(side == "client" ? "receive" : "send") + R"(","channel":{"$ref":"#/channels/)" +
         channel + R"("},"messages":[)" + references + "]}";
}

std::string make_asyncapi() {
  std::string channels;
  std::string operations;
  std::string messages;
  JsonObject channel(channels);
  JsonObject operation(operations);
  JsonObject message(messages);
  for (const Route& rule : all_routes()) {
    if (!rule.is(kUpgrades)) { continue; }
    const std::string id = operation_id(rule);
    channel.raw(id, channel_json(rule));
    operation.raw(id + "_from_client", exchange_json(id, "client"));
    operation.raw(id + "_from_broker", exchange_json(id, "broker"));
  }
  for (const std::string_view side : {"client", "broker", "both"}) {
    for (const JsonMember& one : json_members(member_of(kMessages, side))) { message.raw(one.name, one.value); }
  }
  channel.end();
  operation.end();
  message.end();
  std::string json;
  JsonObject document(json);
  document.text("asyncapi", "3.0.0");
  document.raw("info",
               R"({"title":"weir","version":")" WEIR_VERSION
               R"(","description":"The text messages of the subprotocols weir.json.v1 and cloudevents.json."})");
  document.raw("servers", kServers);
  document.raw("defaultContentType", "\"application/json\"");
  document.raw("channels", channels).raw("operations", operations);
  document.raw("components", "");
  JsonObject components(json);
  components.raw("messages", messages).raw("schemas", kSchemas);
  components.raw("securitySchemes", member_of(kComponents, "securitySchemes")).end();
  document.end();
  return json += '\n';
}

}  // namespace

const std::string& openapi_document() {
  static const std::string kDocument = make_openapi();
  return kDocument;
}

const std::string& asyncapi_document() {
  static const std::string kDocument = make_asyncapi();
  return kDocument;
}

std::string_view schema_document(std::string_view name) {
  if (name == "client.fbs") { return kClientSchema; }
  return name == "entry.fbs" ? kEntrySchema : std::string_view{};
}

}  // namespace weir::broker::http
