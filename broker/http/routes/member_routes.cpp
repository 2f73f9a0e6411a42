// Adds, removes, compares, purges and drains members, hands leadership over, and gives up lost packs. What only the
// leader can do, other nodes forward to it.
#include "broker/http/routes/member_routes.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/features/admin/admin.hpp"
#include "broker/core/features/archive/archive.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/json_body.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/routes/leader_route.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

/// One object of strings.
constexpr std::size_t kDepthMax = 2;

/// The string members of the body's object; an empty body has none.
std::expected<std::vector<std::pair<std::string, std::string>>, Failure> texts_of(
    const Request& request, const std::vector<std::string_view>& allowed) {
  std::vector<std::pair<std::string, std::string>> texts;
  auto members = members_of_body(request.body, kDepthMax);
  if (!members) { return std::unexpected(bad_request(std::move(members.error()))); }
  for (const JsonMember& member : *members) {
    if (std::ranges::find(allowed, member.name) == allowed.end() || json_kind(member.value) != JsonKind::string) {
      return std::unexpected(bad_request("the body's member '" + member.name + "' is unknown or not a string"));
    }
    texts.emplace_back(member.name, json_unquoted(member.value));
  }
  return texts;
}

std::string text_or(const std::vector<std::pair<std::string, std::string>>& texts, std::string_view name,
                    std::string_view otherwise) {
  const auto found = std::ranges::find(texts, name, [](const auto& text) { return std::string_view(text.first); });
  return found == texts.end() ? std::string(otherwise) : found->second;
}

Problem problem_of_change(const ChangeRefusal& refusal) {
  switch (refusal.kind) {
    case ChangeRefusalKind::not_leader:
      return problem_of(no_leader(refusal.detail));
    case ChangeRefusalKind::no_member:
      return problem_of(not_found(refusal.detail));
    case ChangeRefusalKind::conflict:
      return {.status = 409, .type = "conflict", .title = "The members stay as they are", .detail = refusal.detail};
    case ChangeRefusalKind::outcome_unknown:
      return {.status = 504, .type = "outcome-unknown", .title = "Outcome unknown", .detail = refusal.detail};
    case ChangeRefusalKind::not_connected:  // it may be starting
    case ChangeRefusalKind::busy:
      break;
  }
  return {.status = 503,
          .type = "overloaded",
          .title = "Not at the moment",
          .detail = refusal.detail,
          .retry = Retry::safe,
          .retry_after_ms = 500};
}

Response node_response(std::string body, const NodeStatus& status) {
  Response response = json_response(std::move(body));
  response.add_header("Weir-Node", node_header(status));
  return response;
}

Answer change(std::shared_ptr<NetThread> thread, SharedRequest request, MemberChange change,
              std::expected<std::uint32_t, Failure> timeout) {
  if (!timeout) { co_return to_response(timeout.error()); }
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto changed = co_await thread->gateway().call(&Admin::change_members, change, *timeout);
  if (!changed) { co_return to_response(problem_of_change(changed.error())); }
  const NodeStatus after = co_await thread->gateway().call(&Node::status);
  const Counters counters = co_await thread->gateway().counters();
  co_return node_response(cluster_json(after, counters), after);
}

Answer member_add_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto texts = texts_of(*request, {"node", "action", "raft", "http"});
  if (!texts) { co_return to_response(texts.error()); }
  MemberChange asked{.action = MemberAction::add,
                     .node = text_or(*texts, "node", ""),
                     .raft_address = text_or(*texts, "raft", ""),
                     .http_address = text_or(*texts, "http", "")};
  const std::string action = text_or(*texts, "action", "add");
  if (asked.node.empty()) { co_return to_response(bad_request("the body must name the member: {\"node\":\"n4\"}")); }
  if (action == "add-learner") {
    asked.action = MemberAction::add_learner;
  } else if (action == "promote") {
    asked.action = MemberAction::promote;
  } else if (action != "add") {
    co_return to_response(bad_request("action is 'add', 'add-learner' or 'promote'"));
  }
  auto timeout = timeout_of(*request, *thread);
  co_return co_await change(thread, std::move(request), std::move(asked), std::move(timeout));
}

Answer member_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string node) {
  const auto& thread = connection->thread_ptr();
  const auto query = Query::parse(request->query, {"timeout", "force"});
  if (!query) { co_return to_response(bad_request(query.error())); }
  const auto is_forced = values::parse_bool(query->get("force").value_or("false"));
  if (!is_forced) { co_return to_response(bad_request("force must be " + is_forced.error())); }
  auto timeout = parse_timeout(query->get("timeout"), thread->limits().publish_timeout_ms);
  MemberChange asked{.action = MemberAction::remove, .node = std::move(node), .is_forced = *is_forced};
  co_return co_await change(thread, std::move(request), std::move(asked), std::move(timeout));
}

Answer transfer_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  if (!request->query.empty()) {
    co_return to_response(bad_request("name the new leader in the body: {\"to\":\"n2\"}"));
  }
  const auto texts = texts_of(*request, {"to"});
  if (!texts) { co_return to_response(texts.error()); }
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const std::string to = text_or(*texts, "to", "");
  const auto asked = co_await thread->gateway().call(&Admin::transfer_leadership, to);
  if (!asked) { co_return to_response(problem_of_change(asked.error())); }
  Response response{.status = 202, .content_type = "application/json", .body = "{\"transfer\":true}\n"};
  response.add_header("Weir-Node", node_header(status));
  co_return response;
}

Answer verify_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto timeout = timeout_of(*request, *thread);
  if (!timeout) { co_return to_response(timeout.error()); }
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto verified = co_await thread->gateway().call(&Admin::verify, *timeout);
  if (!verified) { co_return to_response(problem_of_change(verified.error())); }
  co_return node_response(verified_json(*verified), status);
}

Answer purge_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto query = Query::parse(request->query, {"timeout", "index"});
  if (!query) { co_return to_response(bad_request(query.error())); }
  const auto timeout = parse_timeout(query->get("timeout"), kTimeoutMsMax);
  if (!timeout) { co_return to_response(timeout.error()); }
  const auto index = parse_unsigned(query->get("index").value_or("0"));
  if (!index) { co_return to_response(bad_request("index must be the log index that an earlier purge returned")); }
  const raft::Index up_to{*index};
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto purged = co_await thread->gateway().call(&Node::purge, up_to, *timeout);
  if (!purged) { co_return to_response(problem_of_change(purged.error())); }
  co_return node_response(purged_json(*purged), status);
}

Answer give_up_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string pack) {
  const auto& thread = connection->thread_ptr();
  const auto number = parse_unsigned(pack);
  if (!number) { co_return to_response(bad_request("name a pack by its number, as in bad_packs of GET /v1/cluster")); }
  const auto query = Query::parse(request->query, {"dry_run"});
  if (!query) { co_return to_response(bad_request(query.error())); }
  const auto is_dry_run = values::parse_bool(query->get("dry_run").value_or("false"));
  if (!is_dry_run) { co_return to_response(bad_request("dry_run must be " + is_dry_run.error())); }
  const GiveUp how = *is_dry_run ? GiveUp::look : GiveUp::go;
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto given_up = co_await thread->gateway().call(&Archive::give_up_pack, *number, how);
  if (given_up) { co_return node_response(given_up_json(*given_up, how), status); }
  Problem problem = problem_of_change(given_up.error());
  if (given_up.error().kind == ChangeRefusalKind::conflict) { problem.title = "The pack stays"; }
  co_return to_response(problem);
}

Answer drain_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  if (!request->query.empty()) { co_return to_response(bad_request("this route takes no parameters")); }
  const Duty duty = request->method == Method::delete_ ? Duty::normal : Duty::drained;
  const auto set = co_await thread->gateway().call(&Admin::set_duty, duty);
  if (!set) { co_return to_response(problem_of_change(set.error())); }
  const NodeStatus after = co_await thread->gateway().call(&Node::status);
  const Counters counters = co_await thread->gateway().counters();
  co_return node_response(cluster_json(after, counters), after);
}

}  // namespace

constexpr Operation kMemberAddOperation{
    .handle = member_add_route,
    .description = R"json({
  "summary": "Add or promote a member",
  "parameters": ["timeout"],
  "requestBody": {"required": true, "content": {"application/json": {"schema": {"type": "object", "required": ["node"], "properties": {
    "node": {"type": "string"}, "action": {"enum": ["add", "add-learner", "promote"]}, "raft": {"type": "string"}, "http": {"type": "string"}
  }}, "example": {"node": "n4"}}}},
  "responses": {"200": {"description": "The cluster.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}},
  "problems": [404, 409, 504]
})json",
};

constexpr Operation kMemberRemoveOperation{
    .handle = member_remove_route,
    .description = R"json({
  "summary": "Remove a member",
  "parameters": ["timeout", "remove_force"],
  "responses": {"200": {"description": "The cluster.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}},
  "problems": [404, 409, 504]
})json",
};

constexpr Operation kTransferOperation{
    .handle = transfer_route,
    .description = R"json({
  "summary": "Hand leadership over",
  "requestBody": {"content": {"application/json": {"schema": {"type": "object", "properties": {"to": {"type": "string"}}}, "example": {}}}},
  "responses": {"202": {"description": "The transfer follows.", "content": {"application/json": {"schema": {"type": "object"}}}}},
  "problems": [404, 409, 504]
})json",
};

constexpr Operation kVerifyOperation{
    .handle = verify_route,
    .description = R"json({
  "summary": "Compare the data of all members",
  "parameters": ["timeout"],
  "responses": {"200": {"description": "Who agrees, who differs, and who cannot be asked.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Verified"}}}}},
  "problems": [409, 504]
})json",
};

constexpr Operation kPurgeOperation{
    .handle = purge_route,
    .description = R"json({
  "summary": "Erase what was removed from the disks of all members",
  "parameters": ["purge_timeout", "purge_index"],
  "responses": {"200": {"description": "Who has erased it, who is still at work, and who cannot be asked.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Purged"}}}}},
  "problems": [504]
})json",
};

constexpr Operation kGiveUpOperation{
    .handle = give_up_route,
    .description = R"json({
  "summary": "Give up a pack whose object in the bucket is lost",
  "description": "Each topic of the pack then begins behind it. This cannot be undone.",
  "parameters": ["give_up_dry_run"],
  "responses": {"200": {"description": "What is lost, or would be.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/GivenUp"}}}}},
  "problems": [409, 504]
})json",
};

constexpr Operation kDrainOperation{
    .handle = drain_route,
    .description = R"json({
  "summary": "Take this node out of service",
  "responses": {"200": {"description": "It takes no writes until DELETE or a restart.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}},
  "problems": [409]
})json",
};

constexpr Operation kDrainEndOperation{
    .handle = drain_route,
    .description = R"json({
  "summary": "Put this node back into service",
  "responses": {"200": {"description": "It takes writes again.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}},
  "problems": [409]
})json",
};

}  // namespace weir::broker::http
