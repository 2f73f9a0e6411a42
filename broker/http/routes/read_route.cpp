// Reads events: a page, a replay or a stream (docs/api/reading.md).
#include <algorithm>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/entity_tag.hpp"
#include "broker/http/api/gap_text.hpp"
#include "broker/http/api/pull_body.hpp"
#include "broker/http/api/url_check.hpp"
#include "broker/http/connection/response_coding.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/stream_route.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How many reads one pull may take if few events match its filter. After that, it returns what it has, and a cursor.
constexpr int kBatchesPerPullMax = 64;
constexpr std::uint64_t kEventsPerRead = 1000;
constexpr std::size_t kBytesPerRead = std::size_t{1} << 20U;
/// A shorter page fits into a packet as it is.
constexpr std::size_t kCompressedPageBytesMin = 1024;

/// What belongs to one answer besides its body.
struct Page {
  explicit Page(const HttpSubscription& subscription) { end_here(subscription); }
  void end_here(const HttpSubscription& subscription) {
    cursor = subscription.cursor();
    next = subscription.delivery().next_offset();
  }

  std::string cursor;  ///< where the next page begins; empty if no cursor can tell
  Offset next;         ///< the same as an offset, for a single topic
  bool up_to_date = false;
  std::optional<Step> behind = std::nullopt;  ///< a gap that ends the page, and what was read after it
};

/// Reads into `body` until the plan is fulfilled, the log has no more events for now, or there is no more room. In the
/// last case, the page ends early, and the client continues with the next one.
asio::awaitable<std::expected<Page, Failure>> collect(std::shared_ptr<Connection> connection,
                                                      std::shared_ptr<HttpSubscription> subscription, PullBody* body) {
  QueuedText held(connection->queued(), body->text_bytes());
  const ReadScope& plan = subscription->delivery().plan();
  Page page(*subscription);
  connection->note_pull(subscription);
  for (int batch = 0; batch < kBatchesPerPullMax; ++batch) {
    const std::size_t left = plan.bytes_max - std::min(plan.bytes_max, body->bytes());
    if (left == 0) { break; }
    const ReadTurns::Place place = co_await ReadTurns::take(connection->thread().turns(), subscription->turn());
    const ReadTurns::Size size{.events = kEventsPerRead, .bytes = std::min(left, kBytesPerRead)};
    FindRoom room = [connection](const ReadBatch& /*batch*/) { return connection->queued().room_for_answer(); };
    auto step = co_await result_of(*subscription, &Subscription::read, size, BatchEnd::anywhere, std::move(room));
    if (!step) { co_return std::unexpected(std::move(step.error())); }
    if (step->full && step->events.empty()) {
      if (body->count() > 0) { break; }
      co_return std::unexpected(overloaded("too many answers wait for clients that do not read them"));
    }
    if (step->gap && body->count() == 0) { co_return std::unexpected(gap_failure(*step->gap, subscription->epoch())); }
    if (step->gap) {
      page.behind = *std::move(step);
      break;
    }
    const CursorContext context = subscription->delivery().context();
    for (const ReadEvent& event : step->events) { body->add(event, context); }
    connection->session()->traffic().events_out += step->events.size();
    held.grow_to(body->text_bytes());
    page.end_here(*subscription);
    page.up_to_date = step->caught_up;
    // After its first page, a replay continues as a stream.
    const bool is_full = body->count() >= kPullEventsDefault && plan.limit == kNoLimit;
    if (step->finished || step->caught_up || is_full) { break; }
  }
  co_return page;
}

Response finished_pull(const Request& request, const HttpSubscription& subscription, PullBody& body, const Page& page,
                       const NodeStatus& status) {
  const Delivery& delivery = subscription.delivery();
  const bool single = delivery.has_offsets();
  const bool nothing = body.count() == 0;
  const bool no_content =
      nothing && (delivery.plan().mode == Mode::long_poll || is_for_one(subscription.rendering().format));
  Response response{.status = no_content ? 204U : 200U};
  if (!page.cursor.empty()) { response.add_header("Weir-Cursor", page.cursor); }
  if (single) { response.add_header("Weir-Next", std::to_string(page.next.value)); }
  const auto partition = subscription.partition();
  // The exact bytes of an event come with its own partition.
  if (partition && (nothing || subscription.rendering().format != Format::octets)) {
    response.add_header("Weir-Partition", std::to_string(*partition));
  }
  if (page.behind || !(page.up_to_date || delivery.is_complete())) { response.add_header("Weir-More", "true"); }
  response.add_header("Weir-Applied", std::to_string(subscription.applied().value));
  if (delivery.is_closed()) { response.add_header("Weir-Closed", "true"); }
  response.add_header("Weir-Node", node_header(status));
  if (no_content) { return response; }
  body.finish(response, {.cursor = page.cursor,
                         .next = single ? std::optional(page.next) : std::nullopt,
                         .partition = partition,
                         .up_to_date = page.up_to_date,
                         .is_stale = request.is_stale});
  return response;
}

Answer pull(std::shared_ptr<Connection> connection, SharedRequest request,
            std::shared_ptr<HttpSubscription> subscription) {
  const ReadScope& plan = subscription->delivery().plan();
  const auto deadline = Clock::now() + std::chrono::milliseconds(plan.wait_ms);
  PullBody body(subscription->rendering(), subscription->epoch());
  auto page = co_await collect(connection, subscription, &body);
  if (plan.mode == Mode::long_poll && page && body.count() == 0) {
    connection->watch();
    while (page && body.count() == 0 && !subscription->delivery().finished() && Clock::now() < deadline &&
           !connection->gone() && !connection->draining() && connection->visitor().is_admitted()) {
      co_await wait_for_events(connection, subscription, deadline);
      // That nothing has arrived at a stale node says nothing.
      if (!request->accepts_stale && connection->thread().gateway().is_stale()) {
        Decision current =
            co_await pass_read_barrier(connection->thread_ptr(), connection->thread().limits().publish_timeout_ms);
        if (!current) {
          page = std::unexpected(std::move(current.error()));
          break;
        }
      }
      page = co_await collect(connection, subscription, &body);
    }
    connection->end_watch();
  }
  // An empty page backward means the beginning, so the search for a rare match goes on while its client waits.
  const auto is_searching = [&] { return plan.is_backward() && page && body.count() == 0 && !page->up_to_date; };
  if (is_searching()) {
    connection->watch();
    while (is_searching() && !connection->gone() && !connection->draining()) {
      page = co_await collect(connection, subscription, &body);
    }
    connection->end_watch();
    if (is_searching()) { co_return to_response(failure_of(ReadError::stopping)); }
  }
  if (!page) { co_return to_response(page.error()); }
  const auto status = co_await connection->thread().status();
  co_return finished_pull(*request, *subscription, body, *page, *status);
}

/// In HTTP/1.0, only a Content-Length tells a complete body from one that was cut off, and a transfer knows none.
Failure transfer_needs_chunks() {
  return bad_request(
      {values::Reason::needs_http_1_1,
       "these events exceed one page, and HTTP/1.0 cannot show whether a longer response is complete; "
       "use HTTP/1.1 (in nginx: proxy_http_version 1.1), or read pages with limit= and from=after:CURSOR"});
}

/// Reads the first page before anything is written, so that an error can still be the answer. A replay that ends with
/// this page becomes an ordinary response.
Answer pull_then_stream(std::shared_ptr<Connection> connection, SharedRequest request,
                        std::shared_ptr<HttpSubscription> subscription) {
  const ReadScope& plan = subscription->delivery().plan();
  PullBody body(subscription->rendering(), subscription->epoch());
  auto page = co_await collect(connection, subscription, &body);
  if (!page) { co_return to_response(page.error()); }
  if (plan.mode == Mode::replay && subscription->delivery().finished() && !page->behind) {
    const auto status = co_await connection->thread().status();
    co_return finished_pull(*request, *subscription, body, *page, *status);
  }
  if (plan.mode == Mode::replay && request->version == Version::http_1_0) {
    co_return to_response(page->behind ? gap_failure(*page->behind->gap, subscription->epoch())
                                       : transfer_needs_chunks());
  }
  StreamBeginning beginning{.text = body.take_text(), .behind = std::move(page->behind)};
  co_await serve_stream(connection, request, subscription, std::move(beginning));
  co_return already_sent();
}

Failure no_topic(std::string_view topic) {
  return not_found("topic '" + std::string(topic) +
                   "' not found; the first publish creates it; to wait for that, use wait= or follow=1");
}

Answer read_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  if (auto answer = answer_url_check(*request, name)) { co_return *std::move(answer); }
  auto plan = parse_read(*request, name, connection->thread().limits(), wall_clock_ms());
  if (!plan) { co_return to_response(plan.error()); }
  if (plan->limit == 0) { co_return Response{.status = 204}; }
  const Mode mode = plan->mode;
  const Format format = plan->format;
  if (format == Format::sse) {
    auto refused = co_await serve_event_source(connection, request, std::move(*plan));
    co_return refused;
  }
  const bool has_controls = mode == Mode::stream && format != Format::text;
  auto subscription = co_await open_subscription(connection, *plan);
  if (!subscription && has_controls && asks_for_goaway(subscription.error())) {
    co_await send_stream_away(connection, request, std::move(*plan));
    co_return already_sent();
  }
  if (!subscription) { co_return to_response(subscription.error()); }
  if (has_controls) {
    StreamBeginning nothing_yet;
    co_await serve_stream(connection, request, *subscription, std::move(nothing_yet));
    co_return already_sent();
  }
  const Delivery& delivery = (*subscription)->delivery();
  const auto topic = delivery.plan().single_topic();
  const bool needs_topic = mode != Mode::stream && mode != Mode::long_poll && delivery.plan().missing == Missing::error;
  if (topic && !(*subscription)->start().topic_exists && needs_topic) { co_return to_response(no_topic(*topic)); }
  if (const Gap* const gap = delivery.gap_at_start()) {
    co_return to_response(gap_failure(*gap, (*subscription)->epoch()));
  }
  Response response;
  if (mode == Mode::pull || mode == Mode::long_poll) {
    response = co_await pull(connection, request, *subscription);
  } else {
    response = co_await pull_then_stream(connection, request, *subscription);
  }
  // The exact bytes of an event are often compressed already.
  if (response.status != 200 || response.body.size() < kCompressedPageBytesMin || format == Format::octets) {
    co_return response;
  }
  if (const auto coding = ResponseCoding::begin(*request, response)) {
    response.body = co_await coding->encode(connection, std::move(response.body), ResponseCoding::Rest::none);
  }
  co_return response;
}

Answer head_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const auto& thread = connection->thread_ptr();
  auto plan = parse_read(*request, name, thread->limits(), wall_clock_ms());
  if (!plan) { co_return to_response(plan.error()); }
  plan->from = FromLatest{};
  plan->direction = Direction::forward;
  auto opened = co_await open_subscription(connection, std::move(*plan));
  if (!opened) { co_return to_response(opened.error()); }
  const HttpSubscription& subscription = **opened;
  const ReadStart& start = subscription.start();
  const auto topic = subscription.delivery().plan().single_topic();
  const bool needs_topic = subscription.delivery().plan().missing == Missing::error;
  Response response = topic && !start.topic_exists && needs_topic ? to_response(no_topic(*topic)) : Response{};
  if (subscription.delivery().has_offsets()) {
    response.add_header("Weir-First", std::to_string(start.first_offset.value));
    response.add_header("Weir-Next", std::to_string(start.next_offset.value));
    response.add_header("ETag", format_etag(subscription.epoch(), start.next_offset, start.incarnation));
  }
  if (const auto partition = subscription.partition()) {
    response.add_header("Weir-Partition", std::to_string(*partition));
  }
  response.add_header("Weir-Cursor", format_cursor(subscription.epoch(), start.last_position));
  if (start.lifecycle.is_closed()) { response.add_header("Weir-Closed", "true"); }
  response.add_header("Weir-Epoch", subscription.epoch());
  response.add_header("Weir-Applied", std::to_string(start.last_position.value));
  co_return response;
}

}  // namespace

constexpr Operation kReadOperation{
    .handle = read_route,
    .inputs = kReadInputs,
    .reading = Reading::by_handler,
    .description = R"json({
  "summary": "Read events: a page, everything, or a stream",
  "description": "`Accept` chooses the format, and `Accept-Encoding` the compression of all but streams. Without `limit`, `max_bytes` or `wait`, lines return all events that are stored now; beyond one page, that needs HTTP/1.1. An upgrade to a WebSocket subscribes (see /asyncapi.json).",
  "headers": ["Weir-Cursor", "Weir-Next", "Weir-More", "Weir-Applied", "Weir-Closed", "Weir-Partition", "Weir-Offset", "Weir-Position", "Weir-Time", "Weir-Created", "Weir-Topic", "Weir-Id", "Weir-Key", "Weir-Last", "Weir-Ttl", "Weir-Batch", "Weir-Content-Type", "Preference-Applied"],
  "responses": {
    "200": {"description": "Events, in order.", "content": {
      "application/json": {"schema": {"$ref": "#/components/schemas/Page"}},
      "application/x-ndjson": {"schema": {"anyOf": [{"$ref": "#/components/schemas/Event"}, {"$ref": "#/components/schemas/Control"}, {"$ref": "#/components/schemas/Problem"}]}},
      "text/event-stream": {"schema": {"type": "string"}},
      "text/plain": {"schema": {"type": "string"}},
      "application/cloudevents-batch+json": {"schema": {"type": "array", "items": {"$ref": "#/components/schemas/CloudEvent"}}},
      "application/cloudevents+json": {"schema": {"$ref": "#/components/schemas/CloudEvent"}},
      "application/octet-stream": {"schema": {"type": "string"}}
    }},
    "101": {"description": "The connection is a WebSocket."},
    "204": {"description": "Nothing arrived within `wait`, the topic is closed, or a stream with an end is complete."}
  },
  "problems": [404, 406, 410, 416, 426]
})json",
};

constexpr Operation kHeadOperation{
    .handle = head_route,
    .inputs = kReadInputs,
    .reading = Reading::by_handler,
    .description = R"json({
  "summary": "Get the end of a topic, in headers",
  "headers": ["Weir-First", "Weir-Next", "Weir-Partition", "Weir-Cursor", "Weir-Epoch", "Weir-Applied", "Weir-Closed", "ETag"],
  "responses": {"200": {"description": "Weir-First and Weir-Next are the first and the next offset; ETag is for If-Match."}},
  "problems": [404, 406]
})json",
};

}  // namespace weir::broker::http
