#include "broker/http/routes/stream_route.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/connection/response_coding.hpp"
#include "broker/service/read/cursor.hpp"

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

Response stream_head(Format format, const NodeStatus& status) {
  Response head{.content_type = std::string(content_type_of(format))};
  head.add_header("X-Accel-Buffering", "no").add_header("Weir-Node", node_header(status));
  return head;
}

Response stream_head(const HttpSubscription& subscription, const NodeStatus& status) {
  const ReadScope& plan = subscription.delivery().plan();
  Response head = stream_head(subscription.rendering().format, status);
  if (const auto partition = subscription.partition()) {
    head.add_header("Weir-Partition", std::to_string(*partition));
  }
  if (subscription.rendering().says_finished && subscription.rendering().format == Format::ndjson) {
    head.add_header("Preference-Applied", "finished");
  }
  if (plan.mode == Mode::replay) {
    add_end_of_replay(head, subscription);
  } else if (const std::string cursor = subscription.cursor(subscription.context_at_start()); !cursor.empty()) {
    // The head is written before a gap that may have been found already.
    head.add_header("Weir-Cursor", cursor);
  }
  return head;
}

/// Waits before the next attempt to open the stream.
/// Retries until opening succeeds or fails for good. If the client leaves or the server drains, the failure stays
/// transient.
asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> open_patiently(
    std::shared_ptr<Connection> connection, BodyWriter* writer, ReadQuery plan, Failure failure) {
  std::expected<std::shared_ptr<HttpSubscription>, Failure> opened = std::unexpected(std::move(failure));
  const HasLeft has_left = [connection] { return connection->gone(); };
  while (!opened && opened.error().is_transient()) {
    std::string comment = writer->piece(":\n\n");
    const bool written = co_await writer->write(std::move(comment));
    const bool leaves = connection->gone() || connection->draining() || !connection->visitor().is_admitted();
    if (!written || leaves) { break; }
    co_await connection->interrupted().wait(Clock::now() + kOpenPause);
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

Answer serve_event_source(std::shared_ptr<Connection> connection, SharedRequest request, ReadQuery plan) {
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
  std::string head = writer.head(stream_head(plan.format, *status));
  const bool begun = co_await writer.write(std::move(head));
  if (!begun) { co_return already_sent(); }
  Failure failure = opened.error();
  opened = co_await open_patiently(connection, &writer, std::move(plan), std::move(failure));
  if (opened) {
    StreamBody body(connection, writer, *std::move(opened), {}, nullptr);
    StreamBeginning nothing_yet;
    co_await body.run(std::move(nothing_yet));
  } else if (!opened.error().is_transient()) {
    std::string last = "event: problem\nid: " + std::string(kNoMoreId) + "\ndata: " + to_json(opened.error()) + "\n\n";
    last = writer.piece(std::move(last)) + writer.end();
    co_await writer.write(std::move(last));
  }
  co_return already_sent();
}

}  // namespace weir::broker::http
