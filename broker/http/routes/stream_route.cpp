#include "broker/http/routes/stream_route.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/stream_text.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/connection/response_coding.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How much a stream reads and writes at a time: enough for a fast topic to need few system calls, and little enough to
/// keep the memory of each slow reader small.
constexpr ReadTurns::Size kPerWrite{.events = 1000, .bytes = std::size_t{256} << 10U};
/// How long an EventSource waits for the response's head at most.
constexpr std::uint32_t kHeadTimeoutMs = 1000;
/// The pause between attempts to begin a stream that this node cannot serve yet.
constexpr auto kOpenPause = std::chrono::seconds(1);

/// Decides when to send `caught-up`: once each time the stream catches up, and to renew the cursor.
class CaughtUp {
 public:
  [[nodiscard]] bool to_be_told(const Step& step) {
    const bool now = (step.caught_up && !was_) || step.renews_cursor;
    was_ = step.caught_up;
    return now;
  }

 private:
  bool was_ = false;
};

/// Counts a stream as open, and watches for its client to leave. A replay's client may close its sending side after the
/// request, so only a failed write shows that it has left.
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

enum class Ending : std::uint8_t {
  none = 0,
  whole = 1,  ///< the body ends here
  cut = 2,    ///< the connection ends, but the body does not: the client must see that something is missing
};

/// What is written next, and what follows it.
struct Piece {
  std::string text = {};
  bool caught_up = false;
  Ending ending = Ending::none;
  bool lacks_bucket = false;  ///< the next events are only in the bucket, which does not give them now
};

/// `left`: how many events a bounded stream has yet to send.
void append_gap(std::string& out, const Gap& gap, const StreamText& text, const std::string& epoch,
                std::optional<std::uint64_t> left) {
  text.append_control(out, "gap", gap_members(gap, epoch), format_cursor({epoch, gap.after, gap.context, left}));
}

void append_step(std::string& out, const Step& step, const StreamText& text, const HttpSubscription& subscription) {
  const auto left = subscription.delivery().left();
  std::uint64_t to_come = step.events.size();
  std::size_t bodies = 0;
  for (const ReadEvent& event : step.events) { bodies += event.body_bytes; }
  constexpr std::size_t kMembers = 256;
  out.reserve(out.size() + bodies + step.events.size() * kMembers);
  if (step.removal) {
    const std::string_view topic = *subscription.delivery().plan().single_topic();
    text.append_control(out, "removed", removed_members(topic, *step.removal), {});
  }
  if (step.gap) {
    const auto left_then = left.transform([&](std::uint64_t count) { return count + to_come; });
    append_gap(out, *step.gap, text, subscription.epoch(), left_then);
  }
  const CursorContext context = subscription.event_context();
  for (const ReadEvent& event : step.events) {
    --to_come;
    const bool is_last = step.finished && to_come == 0;
    const auto left_then = left.transform([&](std::uint64_t count) { return count + to_come; });
    text.append_event(out, event, context, is_last ? std::optional<std::uint64_t>(0) : left_then);
  }
}

/// Adds headers that say where a replay will end, as far as this is known before it is read.
void add_end_of_replay(Response& head, const HttpSubscription& subscription) {
  const ReadStart& start = subscription.start();
  const ReadPlan& plan = subscription.delivery().plan();
  const auto* const until = std::get_if<Offset>(&plan.until);
  const auto* const until_cursor = std::get_if<UntilCursor>(&plan.until);
  const bool reaches_all = !plan.has_until() || (until != nullptr && until->next() >= start.next_offset) ||
                           (until_cursor != nullptr && until_cursor->position >= start.last_position);
  if (reaches_all) {
    head.add_header("Weir-Cursor", format_cursor(subscription.epoch(), start.last_position));
  } else if (until_cursor != nullptr) {
    const CursorContext& context = subscription.delivery().context_at_start();
    head.add_header("Weir-Cursor", format_cursor(subscription.epoch(), until_cursor->position, context));
  }
  if (subscription.delivery().has_offsets() && (reaches_all || until != nullptr)) {
    head.add_header("Weir-Next", std::to_string(reaches_all ? start.next_offset.value : until->next().value));
  }
  if (start.lifecycle.is_closed()) { head.add_header("Weir-Closed", "true"); }
  head.add_header("Weir-Applied", std::to_string(start.last_position.value));
}

/// The head is written before a gap that may have been found already.
std::string head_cursor(const HttpSubscription& subscription) {
  CursorContext context = subscription.delivery().context_at_start();
  // The JavaScript client of 92a7117 makes the cursor behind a gap of this one, by replacing its last digits. Without
  // any, it would meet the gap again and again. A reader that has come with known losses needs no copy of them.
  const Rendering& rendering = subscription.rendering();
  const bool has_resumed = std::holds_alternative<FromCursor>(subscription.delivery().plan().from);
  if (rendering.format == Format::ndjson && rendering.cursor_form == CursorForm::plain && has_resumed) {
    context.known_losses = {};
  }
  return subscription.cursor(context);
}

Response stream_head(Format format, const NodeStatus& status) {
  Response head{.content_type = std::string(content_type_of(format))};
  head.add_header("X-Accel-Buffering", "no").add_header("Weir-Node", node_header(status));
  return head;
}

Response stream_head(const HttpSubscription& subscription, const NodeStatus& status) {
  const ReadPlan& plan = subscription.delivery().plan();
  Response head = stream_head(subscription.rendering().format, status);
  if (const auto partition = subscription.partition()) {
    head.add_header("Weir-Partition", std::to_string(*partition));
  }
  if (subscription.rendering().says_finished && subscription.rendering().format == Format::ndjson) {
    head.add_header("Preference-Applied", "finished");
  }
  if (plan.mode == Mode::replay) {
    add_end_of_replay(head, subscription);
  } else if (const std::string cursor = head_cursor(subscription); !cursor.empty()) {
    head.add_header("Weir-Cursor", cursor);
  }
  return head;
}

StreamText text_of(const HttpSubscription& subscription) {
  const Rendering& rendering = subscription.rendering();
  return {rendering.format, subscription.epoch(), rendering.data, rendering.cursor};
}

/// Ends a stream with a problem, as when its caller is no longer admitted. What was read is dropped, so no cursor is
/// sent: the client goes on after the last event that it got. A replay is left incomplete.
Piece last_piece(const HttpSubscription& subscription, const StreamText& text, const Failure& refusal) {
  const ReadPlan& plan = subscription.delivery().plan();
  const bool is_cut = plan.mode == Mode::replay || subscription.rendering().format == Format::text;
  Piece piece{.text = {}, .caught_up = false, .ending = is_cut ? Ending::cut : Ending::whole};
  const std::string failure = to_json(refusal);
  text.append_control(piece.text, "problem", std::string_view(failure).substr(1, failure.size() - 2), {});
  return piece;
}

/// The text of a step, and the control messages that follow it.
Piece piece_of(const Step& step, Connection& connection, const HttpSubscription& subscription, const StreamText& text,
               CaughtUp& caught_up) {
  if (!connection.visitor().is_admitted()) { return last_piece(subscription, text, connection.visitor().refusal()); }
  const ReadPlan& plan = subscription.delivery().plan();
  Piece piece{.text = {}, .caught_up = step.caught_up, .ending = step.finished ? Ending::whole : Ending::none};
  if (step.gap && subscription.rendering().format == Format::text) { return {.ending = Ending::cut}; }
  append_step(piece.text, step, text, subscription);
  if (plan.mode == Mode::replay) { return piece; }
  const std::string id = subscription.event_id();
  if (caught_up.to_be_told(step)) {
    text.append_control(piece.text, "caught-up", caught_up_members(subscription.cursor()), id);
  }
  if (step.finished && subscription.rendering().says_finished) {
    text.append_control(piece.text, "finished", caught_up_members(subscription.cursor()), id);
  }
  if (subscription.is_sent_away() && !step.finished) {
    const std::string& to = connection.thread_ptr()->goaway_to();
    text.append_control(piece.text, "goaway", goaway_members(to, subscription.cursor()), id);
    piece.ending = subscription.rendering().format == Format::text ? Ending::cut : Ending::whole;
  }
  return piece;
}

/// Releases the events before their text is written, so that a slow client keeps only the text in memory.
asio::awaitable<Piece> next_piece(std::shared_ptr<Connection> connection,
                                  std::shared_ptr<HttpSubscription> subscription, const StreamText* text,
                                  CaughtUp* caught_up) {
  const ReadTurns::Place place = co_await ReadTurns::take(connection->thread().turns(), subscription->turn());
  FindRoom room = [connection](const ReadBatch& /*batch*/) { return connection->queued().room(); };
  auto step = co_await result_of(*subscription, &Subscription::read, kPerWrite, BatchEnd::anywhere, std::move(room));
  if (!step && step.error().kind == FailureKind::bucket_unavailable) {
    Piece piece = piece_of(Step{}, *connection, *subscription, *text, *caught_up);
    piece.lacks_bucket = true;
    co_return piece;
  }
  // The client resumes on another node after its last event.
  if (!step) { co_return Piece{.ending = Ending::cut}; }
  co_return piece_of(*step, *connection, *subscription, *text, *caught_up);
}

/// A replay has no heartbeats, and so cannot tell whether its client is still there. It waits for the bucket only as
/// long as it would for the client.
bool ends_without_bucket(Connection& connection, Clock::time_point stalled_at) {
  const std::chrono::milliseconds patience(connection.thread().limits().stalled_write_ms);
  return connection.draining() || Clock::now() - stalled_at >= patience;
}

/// `bytes`: finished text that is written before `piece`. `coding` may be null.
asio::awaitable<void> write_stream(std::shared_ptr<Connection> connection, BodyWriter writer,
                                   std::shared_ptr<HttpSubscription> subscription, std::string bytes, Piece piece,
                                   CaughtUp caught_up, ResponseCoding* coding) {
  const StreamText text = text_of(*subscription);
  const bool is_replay = subscription->delivery().plan().mode == Mode::replay;
  auto heard_at = Clock::now();
  auto read_at = heard_at;
  while (!connection->gone()) {
    if (coding != nullptr && (!piece.text.empty() || piece.ending == Ending::whole)) {
      const auto rest = piece.ending == Ending::whole ? ResponseCoding::Rest::none : ResponseCoding::Rest::follows;
      piece.text = co_await coding->encode(connection, std::move(piece.text), rest);
    }
    bytes += writer.piece(std::move(piece.text));
    if (piece.ending == Ending::whole) { bytes += writer.end(); }
    const bool has_news = !bytes.empty();
    const bool written = co_await writer.write(std::exchange(bytes, {}));
    if (!written || piece.ending != Ending::none) { co_return; }
    if (has_news) { heard_at = Clock::now(); }
    std::string heartbeat;
    // Events with another key than this client wants end a pause, or take long to pass, but the client hears nothing.
    const auto due = heard_at + std::chrono::milliseconds(connection->thread().limits().heartbeat_ms);
    if (piece.caught_up) { co_await wait_for_events(connection, subscription, due); }
    if (piece.lacks_bucket) {
      const auto again_at = Clock::now() + kBucketPause;
      co_await connection->interrupted().wait(is_replay ? again_at : std::min(again_at, due));
    }
    if (const auto now = Clock::now(); now >= due && !is_replay) {
      heard_at = now;
      text.append_heartbeat(heartbeat);
    }
    piece = co_await next_piece(connection, subscription, &text, &caught_up);
    if (!piece.lacks_bucket) {
      read_at = Clock::now();
    } else if (is_replay && ends_without_bucket(*connection, read_at)) {
      piece = last_piece(*subscription, text, failure_of(ReadError::bucket_unavailable));
    }
    piece.text.insert(0, heartbeat);
  }
}

/// The beginning of a stream, with what was read before the head was written.
Piece first_piece(Connection& connection, const HttpSubscription& subscription, StreamBeginning beginning,
                  CaughtUp& caught_up) {
  const StreamText text = text_of(subscription);
  const Delivery& delivery = subscription.delivery();
  if (beginning.behind) {
    Piece piece = piece_of(*beginning.behind, connection, subscription, text, caught_up);
    piece.text.insert(0, beginning.text);
    return piece;
  }
  Piece piece{.text = std::move(beginning.text),
              .caught_up = beginning.caught_up,
              .ending = delivery.finished() ? Ending::whole : Ending::none};
  text.append_opening(piece.text, subscription.event_id());
  if (const auto& gap = delivery.gap_at_start()) {
    append_gap(piece.text, *gap, text, subscription.epoch(), delivery.left());
  }
  return piece;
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
  bool is_watched = false;
  const HasLeft has_left = [&connection, &is_watched] {
    if (!std::exchange(is_watched, true)) { connection->watch(); }
    return connection->gone();
  };
  auto opened = co_await HttpSubscription::open(connection->session(), std::move(plan), has_left);
  if (is_watched) { connection->end_watch(); }
  co_return opened;
}

asio::awaitable<void> wait_for_events(std::shared_ptr<Connection> connection,
                                      std::shared_ptr<HttpSubscription> subscription, Clock::time_point deadline) {
  Signal& signal = connection->interrupted();
  const Tail::Waiting watch = subscription->watch([&signal] { signal.notify(); });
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
  CaughtUp caught_up;
  Piece piece = first_piece(*connection, *subscription, std::move(beginning), caught_up);
  co_await write_stream(connection, writer, subscription, std::move(head), std::move(piece), caught_up, coding.get());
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
    CaughtUp caught_up;
    Piece piece = first_piece(*connection, **opened, {}, caught_up);
    std::string head_is_out;
    co_await write_stream(connection, writer, *opened, std::move(head_is_out), std::move(piece), caught_up, nullptr);
  } else if (!opened.error().is_transient()) {
    std::string last = "event: problem\nid: " + std::string(kNoMoreId) + "\ndata: " + to_json(opened.error()) + "\n\n";
    last = writer.piece(std::move(last)) + writer.end();
    co_await writer.write(std::move(last));
  }
  co_return already_sent();
}

}  // namespace weir::broker::http
