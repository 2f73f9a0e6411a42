// Finds, claims and releases event ids (docs/api/publishing.md).
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_inputs.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/id_spelling.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/self_publish.hpp"
#include "broker/service/session/certain_refusal.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

constexpr auto kIdOwner =
    in::text("owner", "worker-1", "Who claims the id. Only this owner can renew the claim or release it.")
        .bytes({1, wire::kOwnerBytesMax})
        .with(kSpaced | kUtf8);
constexpr auto kIdLease =
    in::duration("lease", kLeaseMs, "30s", "How long the claim lasts. Without it, the claim is permanent.");
constexpr auto kIdSource = in::kSource.bytes({0, kSourceBytesMax}).with(kUtf8);
constexpr auto kNamedId = in::kId.about("The id.").required();

std::expected<wire::IdClaim, Failure> id_claim_of(const Request& request, std::string topic, const HttpLimits& limits,
                                                  Plus plus = Plus::blank) {
  if (auto checked = check_topic(topic); !checked) { return refuse(std::move(checked.error())); }
  Inputs given = request.inputs;
  if (plus == Plus::itself) { keep_plus_in_id(given); }
  const std::string_view id = given[kNamedId];
  if (id.empty() || id.size() > limits.id_bytes_max || !values::is_utf8(id)) {
    return refuse(values::over_limit("id= must have 1 to " + std::to_string(limits.id_bytes_max) + " bytes of UTF-8"));
  }
  std::string_view own_source;
  if (publishes_as_self(request.caller, topic)) { own_source = request.caller->own_source; }
  wire::IdClaim claim{
      .topic = std::move(topic), .source = std::string(given[kIdSource].value_or(own_source)), .id = std::string(id)};
  claim.owner = given[kIdOwner].value_or("");
  claim.lease_ms = given[kIdLease].value_or(0);
  if (request.method == Method::delete_) { claim.action = wire::ClaimAction::release; }
  return claim;
}

boost::asio::awaitable<wire::Claimed> mark_partitioned(std::shared_ptr<NetThread> thread, std::string topic,
                                                       wire::Claimed claimed) {
  if (claimed.state == wire::ClaimState::published_before) {
    claimed.original.has_partitions = co_await thread->gateway().call(&Node::has_partitions, std::move(topic));
  }
  co_return claimed;
}

/// Carries out what the request asks, on the leader.
Answer write_claim(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto& thread = connection->thread_ptr();
  const auto plus = co_await plus_in_id(thread, request, topic);
  if (!plus) { co_return to_response(plus.error()); }
  auto parsed = id_claim_of(*request, std::move(topic), thread->limits(), *plus);
  if (!parsed) { co_return to_response(parsed.error()); }
  const Written written = co_await write_for(*connection, *parsed, timeout_ms_of(*request, *thread));
  if (!written) { co_return to_response(written.error()); }
  wire::Outcome outcome = *written;
  if (auto* const claimed = std::get_if<wire::Claimed>(&outcome)) {
    *claimed = co_await mark_partitioned(thread, parsed->topic, *claimed);
  }
  const auto status = co_await thread->status();
  Response response = claim_response(*parsed, outcome, status->epoch);
  add_write_headers(response, *status);
  co_return response;
}

Answer id_find_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto& thread = connection->thread_ptr();
  auto parsed = id_claim_of(*request, topic, thread->limits());
  if (!parsed) { co_return to_response(parsed.error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const auto plus = co_await plus_in_id(thread, request, topic);
  if (!plus) { co_return to_response(plus.error()); }
  if (*plus == Plus::itself) { parsed = id_claim_of(*request, std::move(topic), thread->limits(), *plus); }
  auto found = co_await thread->gateway().call(&Node::find_id, *parsed);
  if (!found) { co_return to_response(failure_of(found.error())); }
  if (!*found || is_over(**found, wall_clock_ms())) {
    co_return to_response(not_found("this id is not stored; after a 504, that proves nothing: publish again"));
  }
  const wire::Claimed claimed = co_await mark_partitioned(thread, parsed->topic, **found);
  const auto status = co_await thread->status();
  Response response{.content_type = "application/json"};
  response.add_header("Weir-Node", node_header(*status));
  response.body = claim_json(*parsed, claimed, status->epoch) + '\n';
  co_return response;
}

}  // namespace

constexpr Operation kIdFindOperation{
    .handle = id_find_route,
    .inputs = {kNamedId.like("o-1"), kIdSource, in::kTimeout, in::kConsistency},
    .description = R"json({
  "summary": "Was an event with this id stored?",
  "responses": {"200": {"description": "Yes, or the id is claimed.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundId"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kIdClaimOperation{
    .handle = write_claim,
    .inputs = {kNamedId.like("o-4"), kIdSource, kIdOwner, kIdLease, in::kTimeout},
    .description = R"json({
  "summary": "Claim an id without an event, or renew a claim",
  "headers": ["Weir-Durability"],
  "responses": {
    "200": {"description": "Claimed or published before: `owner` says by whom.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundId"}}}},
    "201": {"description": "Claimed now.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundId"}}}}
  },
  "problems": [404, 409, 504, 507]
})json",
};

constexpr Operation kIdReleaseOperation{
    .handle = write_claim,
    .inputs = {kNamedId.like("o-5"),
               kIdOwner.about("Who claimed the id. Without it, the request cancels a delayed event."), kIdSource,
               in::kTimeout},
    .description = R"json({
  "summary": "Release an id that is claimed or, without an owner, cancel a delayed event",
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "The id is not claimed by this owner or scheduled, or no longer.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundId"}}}}},
  "problems": [409, 504]
})json",
};

}  // namespace weir::broker::http
