#include "broker/http/routes/ids_route.hpp"

#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/id_spelling.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/self_publish.hpp"
#include "broker/service/session/certain_refusal.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

struct IdRequest {
  wire::IdClaim claim;
  std::uint32_t timeout_ms = 0;
};

/// Reads `owner` and `lease`. Only the routes that change claims know them.
std::expected<void, Failure> parse_owner(const Request& request, const Query& query, wire::IdClaim& claim) {
  const auto owner = query.get_text("owner");
  const auto lease = query.get("lease");
  if (request.method == Method::get && (owner || lease)) {
    return std::unexpected(bad_request("owner and lease are for PUT, which claims an id, and DELETE"));
  }
  if (owner && (owner->empty() || owner->size() > wire::kOwnerBytesMax || !values::is_utf8(*owner))) {
    return std::unexpected(bad_request(
        values::over_limit("owner= must have 1 to " + std::to_string(wire::kOwnerBytesMax) + " bytes of UTF-8")));
  }
  claim.owner = owner.value_or("");
  if (request.method == Method::delete_) {
    claim.action = wire::ClaimAction::release;
    if (!lease) { return {}; }
    return std::unexpected(bad_request("DELETE takes no lease="));
  }
  if (!lease) { return {}; }
  const auto lease_ms = parse_lease_time(*lease, "lease");
  if (!lease_ms) { return std::unexpected(lease_ms.error()); }
  claim.lease_ms = *lease_ms;
  return {};
}

std::expected<IdRequest, Failure> parse_id_request(const Request& request, std::string topic, const HttpLimits& limits,
                                                   Plus plus = Plus::blank) {
  if (auto checked = check_topic(topic); !checked) { return std::unexpected(bad_request(std::move(checked.error()))); }
  auto query = Query::parse(request.query, {"id", "source", "timeout", "owner", "lease"});
  if (!query) { return std::unexpected(bad_request(query.error())); }
  if (plus == Plus::itself) {
    query->keep_plus("id");
    query->keep_plus("source");
  }
  const std::string_view id = query->get_text("id").value_or("");
  std::string_view own_source;
  if (publishes_as_self(request.caller, topic)) { own_source = request.caller->own_source; }
  const std::string_view source = query->get_text("source").value_or(own_source);
  if (id.empty() || id.size() > limits.id_bytes_max || !values::is_utf8(id)) {
    return std::unexpected(bad_request(
        values::over_limit("id= must have 1 to " + std::to_string(limits.id_bytes_max) + " bytes of UTF-8")));
  }
  if (source.size() > kSourceBytesMax || !values::is_utf8(source)) {
    return std::unexpected(bad_request(
        values::over_limit("source= must have at most " + std::to_string(kSourceBytesMax) + " bytes of UTF-8")));
  }
  const auto timeout = parse_timeout(query->get("timeout"), limits.publish_timeout_ms);
  if (!timeout) { return std::unexpected(timeout.error()); }
  IdRequest parsed{.claim = {.topic = std::move(topic), .source = std::string(source), .id = std::string(id)},
                   .timeout_ms = *timeout};
  if (auto claim = parse_owner(request, *query, parsed.claim); !claim) { return std::unexpected(claim.error()); }
  return parsed;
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
  const auto plus = co_await plus_in_id(thread, request->query, topic);
  if (!plus) { co_return to_response(plus.error()); }
  auto parsed = parse_id_request(*request, std::move(topic), thread->limits(), *plus);
  if (!parsed) { co_return to_response(parsed.error()); }
  const Written written = co_await write_for(*connection, parsed->claim, parsed->timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  wire::Outcome outcome = *written;
  if (auto* const claimed = std::get_if<wire::Claimed>(&outcome)) {
    *claimed = co_await mark_partitioned(thread, parsed->claim.topic, *claimed);
  }
  const auto status = co_await thread->status();
  Response response = claim_response(parsed->claim, outcome, status->epoch);
  add_write_headers(response, *status);
  co_return response;
}

Answer id_find_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto& thread = connection->thread_ptr();
  auto parsed = parse_id_request(*request, topic, thread->limits());
  if (!parsed) { co_return to_response(parsed.error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const auto plus = co_await plus_in_id(thread, request->query, topic);
  if (!plus) { co_return to_response(plus.error()); }
  if (*plus == Plus::itself) { parsed = parse_id_request(*request, std::move(topic), thread->limits(), *plus); }
  auto found = co_await thread->gateway().call(&Node::find_id, parsed->claim);
  if (!found) { co_return to_response(failure_of(found.error())); }
  if (!*found || is_over(**found, wall_clock_ms())) {
    co_return to_response(not_found("this id is not stored; after a 504, that proves nothing: publish again"));
  }
  const wire::Claimed claimed = co_await mark_partitioned(thread, parsed->claim.topic, **found);
  const auto status = co_await thread->status();
  Response response{.content_type = "application/json"};
  response.add_header("Weir-Node", node_header(*status));
  response.body = claim_json(parsed->claim, claimed, status->epoch) + '\n';
  co_return response;
}

}  // namespace

constexpr Operation kIdFindOperation{
    .handle = id_find_route,
    .description = R"json({
  "summary": "Was an event with this id stored?",
  "parameters": ["wanted_id", "source", "timeout"],
  "responses": {"200": {"description": "Yes, or the id is claimed.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundId"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kIdClaimOperation{
    .handle = write_claim,
    .description = R"json({
  "summary": "Claim an id without an event, or renew a claim",
  "parameters": ["new_id", "source", "owner", "claim_lease", "timeout"],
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
    .description = R"json({
  "summary": "Release an id that is claimed or, without an owner, cancel a delayed event",
  "parameters": ["free_id", "same_owner", "source", "timeout"],
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "The id is not claimed by this owner or scheduled, or no longer.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/FoundId"}}}}},
  "problems": [409, 504]
})json",
};

}  // namespace weir::broker::http
