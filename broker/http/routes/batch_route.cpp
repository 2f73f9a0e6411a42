// Batches: events of several topics, with commits and expectations (docs/api/publishing.md#batches).
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/batch_request.hpp"
#include "broker/http/api/group_answers.hpp"
#include "broker/http/routes/claim_routes.hpp"
#include "broker/http/routes/each_route.hpp"
#include "broker/http/routes/known_ids.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/service/access/rights.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/session/offload.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker::http {

namespace {

std::size_t batch_bytes_max(const Request& /*request*/, const std::string& /*name*/, NetThread& thread) {
  return batch_body_bytes_max(thread.limits());
}

/// Only an admin could also raise the quotas.
Decision make_copy(BatchRequest& batch, const Caller& caller) {
  batch.copy->passes_quotas = allows(caller, wire::Verb::admin, {});
  const auto events = wire::PublishView::verify(std::move(batch.bytes));
  if (events) { batch.bytes = wire::as_copy(*events, *batch.copy); }
  if (events && batch.bytes.size() <= wire::kEntryBytesMax) { return {}; }
  return std::unexpected(too_large("the batch is too large as a copy; send fewer events"));
}

Answer batch_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  if (!thread->credentials().are_complete()) {
    // This node has just started, and may not know the epoch of cursors yet.
    const std::uint32_t timeout_ms = early_timeout_ms(*request, *thread);
    const Decision learnt = co_await learn_tokens(thread, timeout_ms);
    if (!learnt) { co_return to_response(learnt.error()); }
  }
  const auto before = co_await thread->status();
  std::expected<BatchRequest, Failure> batch;
  if (request->body.size() < kLongTextBytes) {
    batch = parse_batch(*request, lineage_of(*before), thread->limits());
  } else {
    auto parse = [&, limits = limits_for_later(*thread)] {
      return parse_batch(*request, lineage_of(*before), *limits);
    };
    batch = co_await offload<std::expected<BatchRequest, Failure>>(*thread, std::move(parse));
  }
  if (!batch) { co_return to_response(batch.error()); }
  if (batch->atomic == Atomic::no) {
    Response each = co_await serve_each(connection, *std::move(batch));
    co_return each;
  }
  if (batch->reports_known_ids) {
    auto report = co_await report_known_ids(connection, batch->bytes, batch->timeout_ms);
    if (report) { co_return *std::move(report); }
  }
  if (const Decision made = batch->copy ? make_copy(*batch, connection->session()->caller()) : Decision{}; !made) {
    co_return to_response(made.error());
  }
  const Written written = co_await write_for(*connection, batch->take_content(), batch->timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  const wire::Outcome& outcome = *written;
  // The first publish to a new node may have waited for the cluster to be founded, so read the epoch afterwards.
  const auto status = co_await thread->status();
  Response response;
  if (request->body.size() < kLongTextBytes) {
    response = batch_response(*batch, outcome, status->epoch);
  } else {
    auto write = [&] { return batch_response(*batch, outcome, status->epoch); };
    response = co_await offload<Response>(*thread, std::move(write));
  }
  add_write_headers(response, *status);
  if (batch->next) { response = co_await with_next(connection, std::move(response), *std::move(batch->next)); }
  co_return response;
}

}  // namespace

constexpr Operation kBatchOperation{
    .handle = batch_route,
    .inputs = kBatchInputs,
    .reading = Reading::by_handler,
    .description = R"json({
  "summary": "Store events of several topics and commit groups, all or nothing",
  "description": "With `atomic=false`, each event succeeds or fails by itself, and the body has only `publish`.",
  "example": {"publish": [{"topic": "invoices", "id": "i-1", "data": {"n": 1}}]},
  "headers": ["Weir-Durability"],
  "responses": {
    "200": {"description": "Stored before, or nothing but a commit. With `atomic=false`: a result or a problem for each event.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/BatchResult"}}}},
    "201": {"description": "Stored now.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/BatchResult"}}}},
    "202": {"description": "All new events are delayed, and scheduled now.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/BatchResult"}}}}
  },
  "problems": [404, 409, 410, 412, 422, 504, 507]
})json",
    .body_bytes_max = batch_bytes_max,
};

}  // namespace weir::broker::http
