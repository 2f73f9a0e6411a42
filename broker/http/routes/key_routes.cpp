// /v1/keys: the latest event of a key, and its deletion (docs/api/reading.md#keys). Runs on the connection's net
// thread.
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/api/publish_inputs.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/stream_route.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/access/self_publish.hpp"
#include "broker/service/read/subscription.hpp"
#include "broker/service/session/barrier.hpp"
#include "broker/service/session/event_removal.hpp"

namespace weir::broker::http {

namespace {

/// The event is the first that is read, unless it has gone since it was found.
constexpr ReadTurns::Size kFoundEvent{.events = 1, .bytes = 1};
constexpr ReadTurns::Size kLaterEvents{.events = 1000, .bytes = std::size_t{1} << 20U};

/// Empty if the reader reaches the end without an event.
boost::asio::awaitable<std::expected<std::optional<ReadEvent>, Failure>> first_event(
    std::shared_ptr<Connection> connection, std::shared_ptr<Subscription> subscription) {
  for (ReadTurns::Size size = kFoundEvent;; size = kLaterEvents) {
    const ReadTurns::Place place = co_await ReadTurns::take(connection->thread().turns(), subscription->turn());
    FindRoom room = [connection](const ReadBatch& /*batch*/) { return connection->queued().room_for_answer(); };
    auto step = co_await result_of(*subscription, &Subscription::read, size, BatchEnd::anywhere, std::move(room));
    if (!step) { co_return std::unexpected(std::move(step.error())); }
    if (!step->events.empty()) { co_return step->events.front(); }
    if (step->full) {
      co_return std::unexpected(overloaded("too many answers wait for clients that do not read them"));
    }
    if (step->caught_up) { co_return std::nullopt; }
  }
}

Answer key_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  auto query = key_read_of(request->inputs, topic, connection->thread().limits());
  if (!query) { co_return to_response(query.error()); }
  const std::string key = *query->filter->single_key();
  const DataForm data = query->data;
  ReadPlan plan = *std::move(query);
  LateWatch watch(connection);
  const HasLeft has_left = watch.has_left();
  auto opened = co_await open_read(connection->session(), std::move(plan), has_left);
  watch.end();
  if (!opened) { co_return to_response(opened.error()); }
  const auto subscription = std::make_shared<Subscription>(*std::move(opened));
  const auto event = co_await first_event(connection, subscription);
  if (!event) { co_return to_response(event.error()); }
  if (!*event || wire::is_tombstone((*event)->view().content_type, (*event)->view().body)) {
    co_return to_response(not_found("topic '" + topic + "' has no current event " +
                                    (key.empty() ? std::string("without a key") : "with this key")));
  }
  Response response = json_response({});
  append_event_json(response.body, **event, {subscription->epoch(), data, ShowCursor::yes});
  response.body += '\n';
  response.add_header("Weir-Applied", std::to_string(subscription->applied().value));
  co_return response;
}

boost::asio::awaitable<std::expected<void, Failure>> remove_erased_events(std::shared_ptr<ClientSession> session,
                                                                          RemovalRequest asked) {
  while (true) {
    auto removed = co_await remove_events(session, asked);
    if (!removed && removed.error().kind == FailureKind::quota) {
      removed.error().detail =
          "the key has left the state, but too many removed events await their erasure; "
          "run `weir purge`, which takes the rest of its events";
    }
    if (!removed) { co_return std::unexpected(std::move(removed.error())); }
    if (!removed->next) { co_return std::expected<void, Failure>(); }
    asked.query.rest = std::move(removed->next);
  }
}

/// `refusal`: the response to the tombstone. It stands unless the topic is closed, and the caller may manage it.
Answer erase_key(std::shared_ptr<Connection> connection, std::string topic, std::string key, std::uint32_t timeout_ms,
                 Response refusal) {
  if (!allows(connection->session()->caller(), wire::Verb::topic, topic)) { co_return refusal; }
  if (key.empty()) {
    const auto known = co_await connection->thread().gateway().call(&Node::topic, topic);
    if (!known || !known->is_closed) { co_return refusal; }
    co_return to_response(
        bad_request("name the key to erase from this closed topic; remove an event without a key by its offset"));
  }
  wire::TopicChange erasure{.topic = topic, .action = wire::TopicAction::erase_key, .settings = {}};
  erasure.key = wire::key_hash(key);
  const Written written = co_await write_for(*connection, erasure, timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  if (const auto* const refused = std::get_if<wire::Refused>(&*written)) {
    const bool stands = refused->kind == wire::RefusalKind::conflict;
    co_return stands ? std::move(refusal) : to_response(failure_of(*refused, Retry::safe));
  }
  RemovalRequest asked{.query = {.topic = topic, .events = EventFilter{.keys = {std::move(key)}}},
                       .timeout_ms = timeout_ms,
                       .keeps_current = true};
  const auto removed = co_await remove_erased_events(connection->session(), std::move(asked));
  if (!removed) { co_return to_response(removed.error()); }
  std::string json;
  JsonObject(json).text("topic", topic).raw("erased", "true").end();
  co_return json_response(json + '\n');
}

/// A tombstone would create a mistyped topic, and store there the key that somebody wants to be rid of. An invalid name
/// is left to the publish.
boost::asio::awaitable<Decision> require_topic_of_key(std::shared_ptr<NetThread> thread, std::string topic,
                                                      std::uint32_t timeout_ms) {
  auto known = co_await thread->gateway().call(&Node::topic, topic);
  if (known || !check_topic(topic)) { co_return Decision{}; }
  const Decision passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return passed; }
  known = co_await thread->gateway().call(&Node::topic, topic);
  if (known) { co_return Decision{}; }
  co_return std::unexpected(not_found("topic '" + topic + "' not found"));
}

/// What the publish would say of a key that is not the caller's own, whether or not the topic exists.
Decision authorize_own_key(const Caller& caller, const std::string& topic, EventInput tombstone) {
  if (!publishes_as_self(caller, topic)) { return {}; }
  tombstone.content_type = wire::kTombstoneType;
  if (tombstone.source.empty()) { tombstone.source = caller->own_source; }
  return authorize_as_self(*caller, tombstone.view());
}

Answer key_delete_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const HttpLimits& limits = connection->thread().limits();
  const std::uint32_t timeout_ms = timeout_ms_of(request->inputs, limits);
  const auto shared = shared_fields(*request, request->inputs, limits);
  const Decision allowed = shared ? authorize_own_key(connection->session()->caller(), topic, *shared) : Decision{};
  if (!allowed) { co_return to_response(allowed.error()); }
  const Decision found = co_await require_topic_of_key(connection->thread_ptr(), topic, timeout_ms);
  if (!found) { co_return to_response(found.error()); }
  auto tombstone = std::make_shared<Request>(*request);
  tombstone->fields.set("content-type", std::string(wire::kTombstoneType));
  Response response = co_await kPublishOperation.handle(connection, std::move(tombstone), topic);
  const bool is_conditional = request->inputs.has(in::kExpected) || request->field("weir-expect") ||
                              request->field("if-match") || request->field("if-none-match");
  if (response.status != 409 || is_conditional || !shared) { co_return response; }
  std::string key(shared->key);
  response =
      co_await erase_key(std::move(connection), std::move(topic), std::move(key), timeout_ms, std::move(response));
  co_return response;
}

}  // namespace

constexpr Operation kKeyOperation{
    .handle = key_route,
    .inputs = kKeyInputs,
    .description = R"json({
  "summary": "Get the latest event of a key",
  "headers": ["Weir-Applied"],
  "responses": {"200": {"description": "The event.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Event"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kKeyDeleteOperation{
    .handle = key_delete_route,
    .inputs = {in::kCurrentKey, in::kId, in::kIdempotencyHeader, in::kSource, in::kExpected, in::kExpectedPartition,
               in::kTimeout, in::kLast},
    .description = R"json({
  "summary": "Delete a key",
  "description": "Publishes a tombstone, but creates no topic. The key of a closed topic is erased without one, which needs `topic:` and a key that is not empty.",
  "headers": ["Weir-Durability", "Weir-Partition", "Weir-Offset", "Weir-Duplicate"],
  "responses": {
    "200": {"description": "A tombstone with this id was stored before, or the key of a closed topic was erased.", "content": {"application/json": {"schema": {"anyOf": [{"$ref": "#/components/schemas/PublishedEvent"}, {"type": "object", "required": ["topic", "erased"], "properties": {"topic": {"type": "string"}, "erased": {"const": true}}}]}}}},
    "201": {"description": "Stored.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/PublishedEvent"}}}}
  },
  "problems": [404, 409, 412, 422, 504, 507]
})json",
};

}  // namespace weir::broker::http
