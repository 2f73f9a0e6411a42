// Adds, removes, compares, purges and drains members, hands leadership over, and gives up lost packs. What only the
// leader can do, other nodes forward to it.
#include <algorithm>
#include <utility>

#include "broker/core/features/admin/admin.hpp"
#include "broker/core/features/archive/archive.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/leader_route.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr auto kMemberNode = in::text("node", "n4", "The member's name.").at(kInBody).required();
constexpr auto kMemberAction = in::choice("action", "add add-learner promote", "`add` by default.").at(kInBody);
constexpr auto kRaftAddress = in::text("raft", "10.0.0.4:7401", "Its address for other members.").at(kInBody);
constexpr auto kHttpAddress = in::text("http", "10.0.0.4:7400", "Its address for clients.").at(kInBody);
constexpr auto kForce =
    in::flag("force", "Even if the members that can be reached would be no quorum.").like("false").otherwise(false);
constexpr auto kNewLeader = in::text("to", "n2", "The new leader. Without it, the leader chooses.").at(kInBody);
constexpr auto kPurgeTimeout = in::kTimeout.about("How long to wait for the members.").otherwise(kTimeoutMsMax);
constexpr auto kPurgeIndex =
    in::number("index", {}, "1", "Keep waiting for the purge that returned this index.").otherwise(0);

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

Answer change(std::shared_ptr<NetThread> thread, SharedRequest request, MemberChange change) {
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto changed =
      co_await thread->gateway().call(&Admin::change_members, change, timeout_ms_of(*request, *thread));
  if (!changed) { co_return to_response(problem_of_change(changed.error())); }
  const NodeStatus after = co_await thread->gateway().call(&Node::status);
  const Counters counters = co_await thread->gateway().counters();
  co_return node_response(cluster_json(after, counters), after);
}

Answer member_add_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const Inputs& given = request->inputs;
  MemberChange asked{.action = MemberAction::add,
                     .node = std::string(given[kMemberNode]),
                     .raft_address = std::string(given[kRaftAddress].value_or("")),
                     .http_address = std::string(given[kHttpAddress].value_or(""))};
  if (asked.node.empty()) { co_return to_response(missing_value(kMemberNode).error()); }
  if (given[kMemberAction] == "add-learner") { asked.action = MemberAction::add_learner; }
  if (given[kMemberAction] == "promote") { asked.action = MemberAction::promote; }
  co_return co_await change(thread, std::move(request), std::move(asked));
}

Answer member_remove_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string node) {
  const auto& thread = connection->thread_ptr();
  MemberChange asked{.action = MemberAction::remove, .node = std::move(node), .is_forced = request->inputs[kForce]};
  co_return co_await change(thread, std::move(request), std::move(asked));
}

Answer transfer_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const std::string to(request->inputs[kNewLeader].value_or(""));
  const auto asked = co_await thread->gateway().call(&Admin::transfer_leadership, to);
  if (!asked) { co_return to_response(problem_of_change(asked.error())); }
  Response response{.status = 202, .content_type = "application/json", .body = "{\"transfer\":true}\n"};
  response.add_header("Weir-Node", node_header(status));
  co_return response;
}

Answer verify_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto verified = co_await thread->gateway().call(&Admin::verify, timeout_ms_of(*request, *thread));
  if (!verified) { co_return to_response(problem_of_change(verified.error())); }
  co_return node_response(verified_json(*verified), status);
}

Answer purge_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const raft::Index up_to{request->inputs[kPurgeIndex]};
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (auto elsewhere = co_await pass_to_leader(thread, request, status)) { co_return *std::move(elsewhere); }
  const auto purged =
      co_await thread->gateway().call(&Node::purge, up_to, std::max(request->inputs[kPurgeTimeout], 1U));
  if (!purged) { co_return to_response(problem_of_change(purged.error())); }
  co_return node_response(purged_json(*purged), status);
}

Answer give_up_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string pack) {
  const auto& thread = connection->thread_ptr();
  const auto number = parse_unsigned(pack);
  if (!number) { co_return to_response(bad_request("name a pack by its number, as in bad_packs of GET /v1/cluster")); }
  const GiveUp how = request->inputs[in::kDryRun] ? GiveUp::look : GiveUp::go;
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
    .inputs = {kMemberNode, kMemberAction, kRaftAddress, kHttpAddress, in::kTimeout},
    .description = R"json({
  "summary": "Add or promote a member",
  "example": {"node": "n4"},
  "responses": {"200": {"description": "The cluster.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}},
  "problems": [404, 409, 504]
})json",
};

constexpr Operation kMemberRemoveOperation{
    .handle = member_remove_route,
    .inputs = {in::kTimeout, kForce},
    .description = R"json({
  "summary": "Remove a member",
  "responses": {"200": {"description": "The cluster.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}},
  "problems": [404, 409, 504]
})json",
};

constexpr Operation kTransferOperation{
    .handle = transfer_route,
    .inputs = {kNewLeader},
    .description = R"json({
  "summary": "Hand leadership over",
  "example": {},
  "responses": {"202": {"description": "The transfer follows.", "content": {"application/json": {"schema": {"type": "object"}}}}},
  "problems": [404, 409, 504]
})json",
};

constexpr Operation kVerifyOperation{
    .handle = verify_route,
    .inputs = {in::kTimeout},
    .description = R"json({
  "summary": "Compare the data of all members",
  "responses": {"200": {"description": "Who agrees, who differs, and who cannot be asked.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Verified"}}}}},
  "problems": [409, 504]
})json",
};

constexpr Operation kPurgeOperation{
    .handle = purge_route,
    .inputs = {kPurgeTimeout, kPurgeIndex},
    .description = R"json({
  "summary": "Erase what was removed from the disks of all members",
  "responses": {"200": {"description": "Who has erased it, who is still at work, and who cannot be asked.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Purged"}}}}},
  "problems": [504]
})json",
};

constexpr Operation kGiveUpOperation{
    .handle = give_up_route,
    .inputs = {in::kDryRun.about("Only report what would be lost.").like("true")},
    .description = R"json({
  "summary": "Give up a pack whose object in the bucket is lost",
  "description": "Each topic of the pack then begins behind it. This cannot be undone.",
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
