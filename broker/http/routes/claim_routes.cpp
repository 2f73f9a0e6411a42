#include "broker/http/routes/claim_routes.hpp"

#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/group_answers.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/wall_clock.hpp"

namespace weir::broker::http {
namespace {

Claimant claimant_of(const std::shared_ptr<Connection>& connection, std::shared_ptr<Signal> interrupted) {
  return {.session = connection->session(),
          .room = [connection] { return connection->queued().room_for_answer().bytes; },
          .interrupted = std::move(interrupted),
          .is_gone = [connection] { return connection->gone(); }};
}

Answer group_claim_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  const auto status = co_await connection->thread().status();
  const auto asked =
      claim_of(std::move(group), request->inputs, lineage_of(*status), connection->thread().limits(), wall_clock_ms());
  if (!asked) { co_return to_response(asked.error()); }
  Claimant claimant = claimant_of(connection, std::shared_ptr<Signal>(connection, &connection->interrupted()));
  ClaimRequest claim = *asked;
  // The service follows the rights that a claim needs.
  connection->visitor().require([](const Caller& /*caller*/) { return Decision{}; });
  connection->watch();
  const Claimed leased = co_await claim_events(std::move(claimant), std::move(claim));
  connection->end_watch();
  if (!leased) { co_return to_response(leased.error()); }
  Response response{.status = 204};
  if (*leased) { response = json_response(claimed_json(*asked, leased, status->epoch) + '\n'); }
  response.add_header("Weir-Node", node_header(*status));
  co_return response;
}

Answer group_replay_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string group) {
  auto asked = replay_of(group, request->inputs, connection->thread().limits());
  if (!asked) { co_return to_response(asked.error()); }
  const auto replayed = co_await replay_letters(connection->session(), *std::move(asked));
  if (!replayed) { co_return to_response(replayed.error()); }
  const auto status = co_await connection->thread().status();
  Response response = json_response(replayed_json(group, *replayed));
  response.add_header("Weir-Node", node_header(*status));
  co_return response;
}

}  // namespace

Answer with_next(std::shared_ptr<Connection> connection, Response response, ClaimQuery next) {
  if (response.status >= 300) { co_return response; }
  Claimant claimant = claimant_of(connection, std::make_shared<Signal>(connection->thread().executor()));
  ClaimRequest claim = next;
  const Claimed leased = co_await claim_events(std::move(claimant), std::move(claim));
  const auto status = co_await connection->thread().status();
  add_last_member(response.body, "next", claimed_json(next, leased, status->epoch));
  co_return response;
}

constexpr Operation kGroupClaimOperation{
    .handle = group_claim_route,
    .inputs = kClaimInputs,
    .description = R"json({
  "summary": "Take events to work on, for a limited time",
  "responses": {
    "200": {"description": "Commit `cursor` with `lease` when the events are done.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Claim"}}}},
    "204": {"description": "There is nothing to do."}
  },
  "problems": [404, 409, 410, 504, 507]
})json",
};

constexpr Operation kGroupReplayOperation{
    .handle = group_replay_route,
    .inputs = kReplayInputs,
    .description = R"json({
  "summary": "Hand a group's dead letters to that group again, each once",
  "responses": {"200": {"description": "Repeat with `from=next` and `until` until `next` is null.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Replayed"}}}}},
  "problems": [404, 409, 504, 507]
})json",
};

}  // namespace weir::broker::http
