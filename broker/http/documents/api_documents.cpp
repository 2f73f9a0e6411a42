#include "broker/http/documents/api_documents.hpp"

#include <algorithm>
#include <array>
#include <format>
#include <optional>
#include <set>
#include <vector>

#include "broker/http/documents/input_schemas.hpp"
#include "broker/http/routes/route.hpp"
#include "broker/http/text/json_text.hpp"
#include "raft/check.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kComponents =
#include "broker/http/documents/components.inc"
    ;
constexpr std::string_view kSchemas =
#include "broker/http/documents/schemas.inc"
    ;
/// The text messages of WebSockets that the broker sends, and those that both sides do.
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

/// By the placeholder of a path.
constexpr InputList kPathParameters = {
    in::text("topic", "orders/new",
             "Levels separated by `/`, which may be written as %2F. Reading also takes patterns: `*` is one level, "
             "`**` the rest."),
    in::text("pattern", "tenants/*/**", "A pattern that has a quota."),
    in::kGroup,
    in::text("node", "n4", "A member's name."),
    in::number("pack", {}, "7", "A number from `bucket.bad_packs` of GET /v1/cluster."),
    in::text("name", "ops", "1 to 32 of a-z, 0-9 and '-'."),
    in::text("connection", "n1-1798761600000042", "Its `id` in the list."),
    in::text("file", "style.css", "A file of the console.")};

/// The headers that the session reads, for the routes with a condition or a trait.
struct SessionHeader {
  InputRow row;
  Conditions condition = 0;
  Traits traits = 0;
};
constexpr auto kSessionHeaders = std::to_array<SessionHeader>({
    {in::header("If-Match", R"("e22qpnbaw-0")",
                "Only if the topic has had no event since a HEAD request returned this ETag."),
     kIfMatch},
    {in::choice("If-None-Match", "*", "Never change what exists. For events, the same as `expect=0`."), kIfNoneMatch},
    {in::number("Weir-Expect", {}, "0", "The same as `expect`."), kExpect},
    {in::header("Weir-Delay", "10m", "The same as `delay`."), kDelay},
    {in::header("Weir-Request-Id", "r-1", "1 to 64 visible ASCII characters, which the response repeats.")},
    {in::header("Weir-Cluster", "0123456789abcdef",
                "The `cluster_id` of GET /v1/cluster. A node of another cluster responds with 503.")},
    {in::header("Prefer", "redirect",
                "`redirect`: a follower responds with 307 instead of forwarding the request to the leader. "
                "`own-traces`: the request's `traceparent` and `tracestate` are not stored with its events."),
     0, kByLeader},
    {in::header("Weir-Min-Cursor", "eaaaaaaaa.0",
                "With `consistency=stale`: wait up to a second until this node has reached this cursor."),
     0, kReadsEvents | kReadsState},
});
constexpr auto kCallIdHeader =
    in::header(
        "Weir-Call-Id", "c-7f3a9b",
        "Random for each call. For a minute, the node repeats its response to a request with the same id and target.")
        .bytes({1, 64});

/// The parameter that all requests to a path must have: the name in it, or for /v1/events one in the query.
std::optional<InputRow> parameter_of(const Route& rule) {
  if (rule.path == "/v1/events") { return in::kTopics.with(kRequired); }
  if (rule.prefix() == "/v1/schema/") { return in::choice("file", "client.fbs entry.fbs", "The schema.").required(); }
  if (!rule.takes_name()) { return std::nullopt; }
  const std::size_t begin = rule.prefix().size() + 1;
  const auto* const found =
      std::ranges::find(kPathParameters, rule.path.substr(begin, rule.path.find('}') - begin), &InputRow::name);
  WEIR_CHECK(found != kPathParameters.end());
  InputRow row = *found;
  row.traits |= kRequired;
  return row;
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
  const std::string_view of_path = parameter_of(rule).value_or(InputRow{}).name;
  std::string json;
  JsonArray parameters(json);
  for (const InputRow& row : rule.operation->inputs) {
    if (!row.stands(kInUrl | kInHeader) || row.is(kUnlisted) || row.name == of_path) { continue; }
    // A browser's WebSocket can send no headers.
    if (row.stands(kInHeader) && rule.is(kUpgrades) && !rule.is(kReadsEvents)) { continue; }
    parameters.raw(parameter_json(row, row.stands(kInUrl) ? "query" : "header"));
  }
  for (const auto& [row, condition, traits] : kSessionHeaders) {
    if ((condition | traits) == 0 || rule.honours(condition) || rule.is(traits)) {
      parameters.raw(parameter_json(row, "header"));
    }
  }
  if (rule.method == Method::delete_) { parameters.raw(parameter_json(kCallIdHeader, "header")); }
  parameters.end();
  return json;
}

/// For an operation whose body is made of its inputs.
std::string body_json(const Operation& operation) {
  std::string json;
  JsonObject schema(json);
  JsonArray required = schema.text("type", "object").array("required");
  add_required(required, operation.inputs, kInBody);
  required.end();
  schema.raw("properties", "");
  JsonObject properties(json);
  add_properties(properties, operation.inputs, kInBody);
  properties.end();
  schema.end();
  const bool is_required = std::ranges::any_of(operation.inputs, [](const InputRow& row) {
    return row.stands(kInBody) && !row.stands(kInUrl) && row.is(kRequired);
  });
  return std::format(R"({{"required":{},"content":{{"application/json":{{"schema":{},"example":{}}}}}}})", is_required,
                     json, member_of(operation.description, "example"));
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
  if (rule.is(kReadsBody)) { errors.insert(errors.end(), {"413", "415"}); }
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
  constexpr std::array<std::string_view, 4> kExpanded = {"example", "headers", "responses", "problems"};
  std::string json;
  JsonObject operation(json);
  operation.text("operationId", operation_id(rule));
  for (const JsonMember& member : json_members(rule.operation->description)) {
    if (std::ranges::find(kExpanded, member.name) == kExpanded.end()) { operation.raw(member.name, member.value); }
  }
  if (std::ranges::any_of(rule.operation->inputs, [](const InputRow& row) { return row.stands(kInBody); })) {
    operation.raw("requestBody", body_json(*rule.operation));
  }
  if (rule.operation->reading == Reading::lenient) { operation.text("x-unknown-parameters", "ignored"); }
  operation.raw("parameters", parameters_json(rule)).raw("responses", responses_json(rule));
  operation.raw("security", security_of(rule.needs)).end();
  return json;
}

std::string paths_json(std::span<const Route> rules) {
  std::string json;
  JsonObject paths(json);
  // The rules of a path stand together.
  for (auto rule = rules.begin(); rule != rules.end();) {
    const std::string_view path = rule->path;
    paths.raw(path, "");
    JsonObject operations(json);
    if (const auto parameter = parameter_of(*rule)) {
      operations.array("parameters").raw(parameter_json(*parameter, rule->takes_name() ? "path" : "query")).end();
    }
    for (; rule != rules.end() && rule->path == path; ++rule) {
      operations.raw(method_of(rule->method), operation_json(*rule));
    }
    operations.end();
  }
  paths.end();
  return json;
}

std::string message_json(const WsMessageType& type) {
  std::string json;
  JsonObject payload(json);
  JsonArray required = payload.text("type", "object").array("required");
  required.text("op");
  if (type.has_event) { required.text("topic"); }
  add_required(required, type.inputs, kInMessage);
  required.end();
  payload.raw("properties", "");
  JsonObject properties(json);
  properties.raw("op", std::format(R"({{"const":"{}"}})", type.op));
  properties.raw("rid", R"({"type":"integer","description":"A number of your choice, which the response repeats."})");
  add_properties(properties, type.inputs, kInMessage);
  const std::string_view event = type.has_event ? member_of(member_of(kSchemas, "NewEvent"), "properties") : "{}";
  for (const auto& [name, schema] : json_members(event)) {
    if (name != "to_partition" && !std::ranges::contains(type.inputs, name, &InputRow::name)) {
      properties.raw(name, schema);
    }
  }
  properties.end();
  payload.end();
  return std::format(R"({{"summary":"{}","payload":{},"examples":[{{"payload":{{"op":"{}",{}}}}}]}})", type.summary,
                     json, type.op, type.example);
}

/// The descriptions of all messages, by who sends them.
std::string messages_json(std::span<const WsMessageType> types) {
  std::string of_client;
  JsonObject messages(of_client);
  for (const WsMessageType& type : types) { messages.raw(type.op, message_json(type)); }
  messages.end();
  std::string json(kMessages);
  add_last_member(json, "client", of_client);
  return json;
}

std::string channel_json(const Route& rule, std::string_view all_messages) {
  std::string json;
  JsonObject channel(json);
  channel.text("address", rule.path);
  if (rule.takes_name()) {
    channel.raw("parameters", R"({"topic":{"description":"A topic or a pattern, to which the client is subscribed"}})");
  }
  channel.raw("messages", "");
  JsonObject messages(json);
  for (const std::string_view side : {"client", "broker", "both"}) {
    for (const JsonMember& message : json_members(member_of(all_messages, side))) {
      messages.raw(message.name, reference("messages", message.name));
    }
  }
  messages.end();
  channel.end();
  return json;
}

/// What one side sends over a channel.
std::string exchange_json(const std::string& channel, std::string_view side, std::string_view all_messages) {
  std::string json;
  JsonObject exchange(json);
  exchange.text("action", side == "client" ? "receive" : "send");
  JsonArray references = exchange.raw("channel", R"({"$ref":"#/channels/)" + channel + "\"}").array("messages");
  for (const std::string_view sender : {side, std::string_view("both")}) {
    for (const JsonMember& message : json_members(member_of(all_messages, sender))) {
      references.raw(R"({"$ref":"#/channels/)" + channel + "/messages/" + message.name + "\"}");
    }
  }
  references.end();
  exchange.end();
  return json;
}

}  // namespace

std::string openapi_of(std::span<const Route> routes) {
  std::string json;
  JsonObject document(json);
  document.text("openapi", "3.1.0");
  document.raw("info", R"({"title":"weir","version":")" WEIR_VERSION
                       R"(","description":"A replicated event broker. docs/api.md says what the parameters mean."})");
  document.raw("servers", R"([{"url":"/"}])").raw("paths", paths_json(routes)).raw("components", "");
  JsonObject components(json);
  for (const std::string_view name : {"securitySchemes", "responses", "headers"}) {
    components.raw(name, member_of(kComponents, name));
  }
  components.raw("schemas", kSchemas).end();
  document.end();
  return json += '\n';
}

std::string asyncapi_of(std::span<const Route> routes, std::span<const WsMessageType> types) {
  const std::string all_messages = messages_json(types);
  std::string channels;
  std::string operations;
  std::string messages;
  JsonObject channel(channels);
  JsonObject operation(operations);
  JsonObject message(messages);
  for (const Route& rule : routes) {
    if (!rule.is(kUpgrades)) { continue; }
    const std::string id = operation_id(rule);
    channel.raw(id, channel_json(rule, all_messages));
    operation.raw(id + "_from_client", exchange_json(id, "client", all_messages));
    operation.raw(id + "_from_broker", exchange_json(id, "broker", all_messages));
  }
  for (const std::string_view side : {"client", "broker", "both"}) {
    for (const JsonMember& one : json_members(member_of(all_messages, side))) { message.raw(one.name, one.value); }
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

const std::string& openapi_document() {
  static const std::string kDocument = openapi_of(all_routes());
  return kDocument;
}

const std::string& asyncapi_document() {
  static const std::string kDocument = asyncapi_of(all_routes(), ws_message_types());
  return kDocument;
}

std::string_view schema_document(std::string_view name) {
  if (name == "client.fbs") { return kClientSchema; }
  return name == "entry.fbs" ? kEntrySchema : std::string_view{};
}

}  // namespace weir::broker::http
