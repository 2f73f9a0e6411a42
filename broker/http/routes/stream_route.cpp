#include "broker/http/routes/stream_route.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/stream_text.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/connection/response_coding.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How long an EventSource waits for the response's head at most.
constexpr std::uint32_t kHeadTimeoutMs = 1000;
/// The pause between attempts to begin a stream that this node cannot serve yet.
constexpr auto kOpenPause = std::chrono::seconds(1);

/// Counts a stream as open, and watches for its client to leave. A replay's client may close its sending side after the
/// request, so it is watched only once the replay has nothing to write (StreamBody::watch_if_silent).
class OpenStream {
 public:
  OpenStream(std::shared_ptr<Connection> connection, Mode mode) : connection_(std::move(connection)) {
    connection_->http().metrics().streams_open.fetch_add(1, std::memory_order_relaxed);
    if (mode != Mode::replay) { connection_->watch(); }
  }
  ~OpenStream() {
    connection_->end_watch();
    connection_->http().metrics().streams_open.fetch_sub(1, std::memory_order_relaxed);
  }
  OpenStream(const OpenStream&) = delete;
  OpenStream& operator=(const OpenStream&) = delete;

 private:
  std::shared_ptr<Connection> connection_;
};

/// Adds headers that say where a replay will end, as far as this is known before it is read.
void add_end_of_replay(Response& head, const HttpSubscription& subscription) {
  const ReadStart& start = subscription.start();
  const ReadScope& plan = subscription.delivery().plan();
  const auto* const until = std::get_if<Offset>(&plan.until);
  const auto* const until_cursor = std::get_if<UntilCursor>(&plan.until);
  const bool reaches_all = !plan.has_until() || (until != nullptr && until->next() >= start.next_offset) ||
                           (until_cursor != nullptr && until_cursor->position >= start.last_position);
  if (reaches_all) {
    head.add_header("Weir-Cursor", format_cursor(subscription.epoch(), start.last_position));
  } else if (until_cursor != nullptr) {
    const CursorContext& context = subscription.context_at_start();
    head.add_header("Weir-Cursor", format_cursor(subscription.epoch(), until_cursor->position, context));
  }
  if (subscription.delivery().has_offsets() && (reaches_all || until != nullptr)) {
    head.add_header("Weir-Next", std::to_string(reaches_all ? start.next_offset.value : until->next().value));
  }
  if (start.lifecycle.is_closed()) { head.add_header("Weir-Closed", "true"); }
  head.add_header("Weir-Applied", std::to_string(start.last_position.value));
}

Response stream_head(const Rendering& rendering, const NodeStatus& status) {
  Response head{.content_type = std::string(content_type_of(rendering.format))};
  head.add_header("X-Accel-Buffering", "no").add_header("Weir-Node", node_header(status));
  if (rendering.says_finished && rendering.format == Format::ndjson) {
    head.add_header("Preference-Applied", "finished");
  }
  return head;
}

Response stream_head(const HttpSubscription& subscription, const NodeStatus& status) {
  const ReadScope& plan = subscription.delivery().plan();
  Response head = stream_head(subscription.rendering(), status);
  if (const auto partition = subscription.partition()) {
    head.add_header("Weir-Partition", std::to_string(*partition));
  }
  if (plan.mode == Mode::replay) {
    add_end_of_replay(head, subscription);
  } else if (const std::string cursor = subscription.cursor(subscription.context_at_start()); !cursor.empty()) {
    // The head is written before a gap that may have been found already.
    head.add_header("Weir-Cursor", cursor);
  }
  return head;
}

/// The whole body of a stream that has not passed its barrier. It has a cursor only if it began with one.
std::string early_goaway(NetThread& thread, const ReadQuery& plan) {
  std::string cursor;
  std::string id;
  if (const auto* const from = std::get_if<FromCursor>(&plan.from)) {
    Cursor resumed = cursor_of(*from);
    cursor = format_cursor(resumed);
    resumed.left = plan.left;
    id = format_cursor(resumed);
  }
  const StreamText text(plan.format, {}, plan.data, plan.cursor);
  std::string body;
  text.append_opening(body, id);
  text.append_control(body, "goaway", goaway_members(thread.departures().take_destination(), cursor), id);
  return body;
}

/// Retries until opening succeeds or fails for good, and waits for the barrier until `deadline`. After that, or if the
/// client leaves or the server drains, the failure stays transient.
asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> open_patiently(
    std::shared_ptr<Connection> connection, BodyWriter* writer, ReadQuery plan, Failure failure,
    Clock::time_point deadline) {
  std::expected<std::shared_ptr<HttpSubscription>, Failure> opened = std::unexpected(std::move(failure));
  const HasLeft has_left = [connection] { return connection->gone(); };
  while (!opened && opened.error().is_transient()) {
    std::string comment = writer->piece(":\n\n");
    const bool written = co_await writer->write(std::move(comment));
    const bool leaves = connection->gone() || connection->draining() || !connection->visitor().is_admitted();
    if (!written || leaves) { break; }
    if (asks_for_goaway(opened.error())) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
      if (left.count() <= 0) { break; }
      plan.timeout_ms = static_cast<std::uint32_t>(left.count());
    } else {
      co_await connection->interrupted().wait(Clock::now() + kOpenPause);
    }
    opened = co_await HttpSubscription::open(connection->session(), plan, has_left);
  }
  co_return opened;
}

}  // namespace

asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> open_subscription(
    std::shared_ptr<Connection> connection, ReadQuery plan) {
  if (connection->visitor().caller()) {
    connection->visitor().require([selector = plan.selector](const Caller& caller) {
      ReadScope scope;
      scope.selector = selector;
      return authorize(caller, scope);
    });
  }
  LateWatch watch(connection);
  const HasLeft has_left = watch.has_left();
  auto opened = co_await HttpSubscription::open(connection->session(), std::move(plan), has_left);
  watch.end();
  co_return opened;
}

asio::awaitable<void> wait_for_events(std::shared_ptr<Connection> connection,
                                      std::shared_ptr<HttpSubscription> subscription, Clock::time_point deadline) {
  Signal& signal = connection->interrupted();
  const Gateway::Watch watch = subscription->watch([&signal] { signal.notify(); });
  co_await signal.wait(deadline);
}

asio::awaitable<void> serve_stream(std::shared_ptr<Connection> connection, SharedRequest request,
                                   std::shared_ptr<HttpSubscription> subscription, StreamBeginning beginning) {
  const auto status = co_await connection->thread().status();
  const BodyWriter writer(connection, request);
  const Mode mode = subscription->delivery().plan().mode;
  std::unique_ptr<ResponseCoding> coding;
  std::string head = [&] {
    Response response = stream_head(*subscription, *status);
    // A stream without end would hold its compressor for good.
    if (mode == Mode::replay) { coding = ResponseCoding::begin(*request, response); }
    return writer.head(response);
  }();
  const OpenStream open(connection, mode);
  StreamBody body(connection, writer, std::move(subscription), std::move(head), std::move(coding));
  co_await body.run(std::move(beginning));
}

asio::awaitable<void> send_stream_away(std::shared_ptr<Connection> connection, SharedRequest request, ReadQuery plan) {
  const auto status = co_await connection->thread().status();
  BodyWriter writer(connection, request);
  std::string text = writer.head(stream_head(plan, *status));
  text += writer.piece(early_goaway(connection->thread(), plan)) + writer.end();
  co_await writer.write(std::move(text));
}

Answer serve_event_source(std::shared_ptr<Connection> connection, SharedRequest request, ReadQuery plan) {
  const auto deadline = Clock::now() + std::chrono::milliseconds(plan.timeout_ms);
  plan.timeout_ms = std::min(plan.timeout_ms, kHeadTimeoutMs);
  auto opened = co_await open_subscription(connection, plan);
  if (opened) {
    StreamBeginning nothing_yet;
    co_await serve_stream(connection, request, *opened, std::move(nothing_yet));
    co_return already_sent();
  }
  if (!opened.error().is_transient() && opened.error().kind != FailureKind::epoch_changed) {
    co_return to_response(opened.error());
  }
  const auto status = co_await connection->thread().status();
  BodyWriter writer(connection, request);
  const OpenStream open(connection, plan.mode);
  std::string head = writer.head(stream_head(plan, *status));
  const bool begun = co_await writer.write(std::move(head));
  if (!begun) { co_return already_sent(); }
  Failure failure = opened.error();
  opened = co_await open_patiently(connection, &writer, plan, std::move(failure), deadline);
  if (opened) {
    StreamBody body(connection, writer, *std::move(opened), {}, nullptr);
    StreamBeginning nothing_yet;
    co_await body.run(std::move(nothing_yet));
  } else if (asks_for_goaway(opened.error())) {
    std::string last = writer.piece(early_goaway(connection->thread(), plan)) + writer.end();
    co_await writer.write(std::move(last));
  } else if (!opened.error().is_transient()) {
    std::string last = "event: problem\nid: " + std::string(kNoMoreId) + "\ndata: " + to_json(opened.error()) + "\n\n";
    last = writer.piece(std::move(last)) + writer.end();
    co_await writer.write(std::move(last));
  }
  co_return already_sent();
}

}  // namespace weir::broker::http
