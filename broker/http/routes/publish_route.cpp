// Publishes events to one topic (docs/api/publishing.md).
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/slack_challenge.hpp"
#include "broker/http/api/url_check.hpp"
#include "broker/http/routes/each_route.hpp"
#include "broker/http/routes/id_spelling.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/session/certain_refusal.hpp"
#include "broker/service/session/offload.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

Response accepted(const NodeStatus& status) {
  Response response{.status = 202, .content_type = "application/json"};
  response.body = "{\"accepted\":true}\n";
  response.add_header("Weir-Durability", "none").add_header("Weir-Node", node_header(status));
  return response;
}

Response empty_batch_response(const PublishRequest& publish, const NodeStatus& status) {
  Response response = publish_response(publish, wire::Published{}, status.epoch);
  add_write_headers(response, status);
  return response;
}

bool asks_for_trace(const Request& request) {
  return values::parse_bool(request.field("weir-trace").value_or("")).value_or(false) ||
         values::parse_bool(request.peek(in::kTrace.name).value_or("")).value_or(false);
}

/// While somebody watches, a publish is followed if it asks for that or is one of the sample (docs/watching.md#traces).
WriteOptions options_of(NetThread& thread, const Request& request, std::uint32_t timeout_ms,
                        Clock::time_point received) {
  WriteOptions options{.timeout_ms = timeout_ms};
  watch::View& consensus = thread.gateway().consensus();
  if (consensus.follows_writes() && (asks_for_trace(request) || consensus.takes_sample())) {
    const auto since = std::chrono::duration_cast<std::chrono::microseconds>(received.time_since_epoch());
    options.traced_since_us = static_cast<std::uint64_t>(since.count());
  }
  return options;
}

/// Requires a request that has valid events.
WriteContent take_events(PublishRequest& publish) {
  return WriteRequest(std::move(publish.events).value());
}

boost::asio::awaitable<Written> write_events(ClientSession& session, PublishRequest& publish, WriteOptions options) {
  if (!publish.event) { return result_of(session, &ClientSession::write, take_events(publish), options); }
  return result_of(session, &ClientSession::publish, publish.event->view(), std::nullopt, options);
}

/// ack=none: nobody waits for the outcome.
Answer publish_unacknowledged(std::shared_ptr<Connection> connection, PublishRequest publish,
                              std::shared_ptr<const NodeStatus> status) {
  // Only apply can tell whether an offset without its partition comes with a retry, which is not refused.
  bool lacks_partition = false;
  if (publish.expected_next && !publish.expected_partition) {
    lacks_partition = co_await connection->thread().gateway().call(&Node::has_partitions, publish.topic);
  }
  // A restricted caller must receive its 403 or 429, and must learn nothing about the ids of other sources. And when
  // writes pile up, the wait for the outcome is the only backpressure short of a refusal.
  if (lacks_partition || connection->session()->is_restricted() || !connection->fair().are_writes_unlimited()) {
    const Written written = co_await write_for(*connection, take_events(publish), publish.timeout_ms);
    if (!written) { co_return to_response(written.error()); }
    if (!std::holds_alternative<wire::Refused>(*written)) { co_return accepted(*status); }
    co_return publish_response(publish, *written, status->epoch);
  }
  const bool is_lone = publish.shape == Shape::single && !publish.ids.front().empty();
  UnacknowledgedPublish asked{.topic = std::move(publish.topic),
                              .expected_next = publish.expected_next,
                              .expected_partition = publish.expected_partition.value_or(0),
                              .lone_event = is_lone ? std::optional(publish.events->bytes()) : std::nullopt};
  const auto refused = co_await certain_refusal(connection->thread_ptr(), std::move(asked));
  if (refused) { co_return to_response(*refused); }
  if (!connection->visitor().is_admitted()) { co_return to_response(connection->visitor().refusal()); }
  connection->session()->write_unacknowledged(std::move(publish.events).value(), {.timeout_ms = publish.timeout_ms});
  co_return accepted(*status);
}

/// While this node does not know for certain what the topic says of lines, a body may be as long as if it had some.
std::size_t publish_bytes_max(const Request& request, const std::string& topic, NetThread& thread) {
  const wire::LineForm lines =
      thread.credentials().are_complete() ? thread.senders().in_force(topic).lines : wire::LineForm::data;
  return publish_body_bytes_max(request, thread.limits(), lines);
}

Answer publish_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string topic) {
  const auto& thread = connection->thread_ptr();
  if (!thread->credentials().are_complete()) {
    // This node has just started, and may not know yet what the topic says of its senders.
    const std::uint32_t timeout_ms = early_timeout_ms(*request, *thread);
    const Decision learnt = co_await learn_tokens(thread, timeout_ms);
    if (!learnt) { co_return to_response(learnt.error()); }
  }
  auto status = thread->known_status();
  if (!status) { status = co_await thread->status(); }
  const auto began = Clock::now();
  std::expected<Plus, Failure> plus = Plus::blank;
  if (has_plus_in_id(*request)) { plus = co_await plus_in_id(thread, request, topic); }
  if (!plus) { co_return to_response(plus.error()); }
  const wire::SenderSettings settings = thread->senders().in_force(topic);
  if (auto answer = answer_url_check(*request, topic)) { co_return *std::move(answer); }
  if (auto answer = answer_slack_challenge(*request, settings); answer && check_topic(topic)) {
    co_return *std::move(answer);
  }
  std::expected<PublishRequest, Failure> publish;
  if (request->body.size() < kLongTextBytes) {
    publish = parse_publish(*request, topic, status->epoch, thread->limits(), *plus, settings, Encoding::lazy);
  } else {
    auto parse = [&, limits = limits_for_later(*thread)] {
      return parse_publish(*request, topic, status->epoch, *limits, *plus, settings);
    };
    publish = co_await offload<std::expected<PublishRequest, Failure>>(*thread, std::move(parse));
  }
  if (!publish) { co_return to_response(publish.error()); }
  const bool wants_200 = publish->wants_200;
  Response response;
  if (publish->ids.empty()) {
    response = empty_batch_response(*publish, *status);
  } else if (publish->atomic == Atomic::no && publish->shape == Shape::batch) {
    response = co_await serve_each(connection, *std::move(publish));
  } else if (publish->ack == Ack::none) {
    response = co_await publish_unacknowledged(connection, *std::move(publish), status);
  } else {
    // The usual case has no coroutine of its own.
    const WriteOptions options = options_of(*thread, *request, publish->timeout_ms, began);
    const Written outcome = co_await write_events(*connection->session(), *publish, options);
    if (!outcome) { co_return to_response(outcome.error()); }
    thread->metrics().publish_took(std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began));
    // The first publish to a new node may have waited for the cluster to be founded, so read the epoch afterwards.
    if (status->epoch.empty()) { status = co_await thread->status(); }
    auto respond = [&] { return publish_response(*publish, *outcome, status->epoch); };
    if (publish->ids.size() < kLongAnswerEvents) {
      response = respond();
    } else {
      response = co_await offload<Response>(*thread, std::move(respond));
    }
    add_write_headers(response, *status);
  }
  if (wants_200 && (response.status == 201 || response.status == 202)) { response.status = 200; }
  co_return response;
}

}  // namespace

constexpr Operation kPublishOperation{
    .handle = publish_route,
    .inputs = kPublishInputs,
    .reading = Reading::by_handler,
    .description = R"json({
  "summary": "Publish an event, or many",
  "description": "The Content-Type decides how the body is read. A request that is repeated with the same ids stores nothing twice. Headers `ce-*` make the body the data of a CloudEvent, and headers `Weir-H-NAME` are stored with the event. The body may be compressed with gzip, deflate, zstd or snappy.",
  "requestBody": {"content": {
    "application/json": {"schema": {}, "example": {"sku": "A1", "n": 2}},
    "application/x-ndjson": {"schema": {"$ref": "#/components/schemas/NewEvent"}, "example": "{\"id\":\"o-1\",\"data\":{\"sku\":\"A1\"}}\n{\"id\":\"o-2\",\"key\":\"A7\",\"data\":{\"sku\":\"A7\"}}\n"},
    "application/cloudevents+json": {"schema": {"$ref": "#/components/schemas/CloudEvent"}, "example": {"specversion": "1.0", "id": "c-1", "source": "/shop", "type": "com.example.order", "data": {"sku": "A1"}}},
    "application/cloudevents-batch+json": {"schema": {"type": "array", "items": {"$ref": "#/components/schemas/CloudEvent"}}, "example": [{"specversion": "1.0", "id": "c-2", "source": "/shop", "type": "com.example.order", "data": {"sku": "A7"}}]},
    "text/plain": {"schema": {"type": "string"}, "example": "any text"},
    "application/octet-stream": {"schema": {"type": "string"}, "example": "any bytes"}
  }},
  "headers": ["Weir-Durability", "Weir-Partition", "Weir-Offset", "Weir-Duplicate"],
  "responses": {
    "200": {"description": "Stored before. Offset and time are those of the first time. With `atomic=false`: a result or a problem for each event.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Published"}}}},
    "201": {"description": "Stored now: on disk on a majority of the members.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Published"}}}},
    "202": {"description": "Scheduled: a delayed event is on disk on a majority of the members. Or accepted with `ack=none`: the event may be lost.", "content": {"application/json": {"schema": {"oneOf": [{"type": "object", "required": ["accepted"], "properties": {"accepted": {"const": true}}}, {"$ref": "#/components/schemas/Published"}]}}}}
  },
  "problems": [404, 409, 412, 422, 504, 507]
})json",
    .body_bytes_max = publish_bytes_max,
};

}  // namespace weir::broker::http
