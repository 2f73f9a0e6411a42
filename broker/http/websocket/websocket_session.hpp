// One WebSocket connection (docs/api.md): its frames, its subscriptions, its queue. For the sources in this folder.
// Runs on its net thread; its coroutines keep it alive.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "broker/http/connection/http_subscription.hpp"
#include "broker/http/websocket/outbox.hpp"
#include "broker/http/websocket/websocket.hpp"
#include "broker/http/websocket/ws_claims.hpp"
#include "broker/http/websocket/ws_cloud.hpp"
#include "broker/http/websocket/ws_frame.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/http/websocket/ws_wire.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/quota/memory_budget.hpp"
#include "wire/client_message.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace ws = boost::beast::websocket;

/// Raises a count by one for as long as this object lives.
class OpenCount {
 public:
  explicit OpenCount(HttpMetrics::Count& count) : count_(count) { count_.fetch_add(1, std::memory_order_relaxed); }
  ~OpenCount() { count_.fetch_sub(1, std::memory_order_relaxed); }
  OpenCount(const OpenCount&) = delete;
  OpenCount& operator=(const OpenCount&) = delete;

 private:
  HttpMetrics::Count& count_;
};

/// One subscription: its place in the log, and what it may send. It continues (WebSocket::go_on) when there are new
/// events, new credit or free room. All subscriptions of a connection share one queue, and take turns to fill it.
struct Feed {
  explicit Feed(std::uint64_t number) : sid(number) {}
  void stop() {
    stopped = true;
    waiting.reset();
    pause.reset();
  }

  const std::uint64_t sid;
  std::optional<std::uint64_t> credit;             ///< events it may still send; none: only the queue limits it
  std::shared_ptr<HttpSubscription> subscription;  ///< null until it is open
  std::optional<OpenCount> counted;                ///< as long as it is open
  std::optional<Tail::Waiting> waiting;            ///< for more events, when it has caught up
  std::optional<asio::steady_timer> pause;         ///< while the bucket does not give the next events
  bool reading = false;
  bool lines_up = false;  ///< it is in WebSocket::waiting_feeds_
  bool was_caught_up = false;
  bool stopped = false;
};

/// What the handshake has settled besides the subprotocol.
struct Negotiated {
  Packing packing = Packing::none;
  CursorForm cursor_form = CursorForm::plain;  ///< for all subscriptions
};

struct Ping {
  Clock::time_point sent = Clock::time_point::min();
  bool is_due = false;
};

/// How long a client may take to send its token, and the longest message until then, besides a signed token.
inline constexpr std::chrono::seconds kSignInTime{5};
inline constexpr std::size_t kSignInBytesMax = std::size_t{4} << 10U;

/// The way in for a client whose request brought no token.
struct SignIn {
  /// Its token must have arrived by then. Whoever was admitted before has no such time left.
  Clock::time_point until;
  bool is_checked = false;               ///< until this node knows all tokens. Reading pauses
  std::move_only_function<void()> then;  ///< subscribes to what the URL names; may be empty
};

class WebSocket : public Client, public std::enable_shared_from_this<WebSocket> {
 public:
  /// Takes over the connection's stream, its unread input and its session.
  WebSocket(Connection& connection, std::shared_ptr<Encoders> encoders, Subprotocol subprotocol)
      : thread_(connection.thread_ptr()),
        session_(connection.session()),
        http_(connection.http_ptr()),
        encoders_(std::move(encoders)),
        subprotocol_(subprotocol),
        stream_(connection.release(), std::string(connection.input()), *thread_),
        message_share_(thread_->server().budget),
        feeds_share_(thread_->server().budget),
        sign_in_{.until = visitor().is_admitted() ? Clock::time_point::min() : Clock::now() + kSignInTime,
                 .is_checked = false,
                 .then = nullptr},
        claims_(session_,
                {.room = [this] { return queued().room_for_answer().bytes; }, .is_gone = [this] { return is_gone(); }}),
        outbox_(stream_.next_layer(), thread_->executor()),
        may_read_(thread_->executor()) {
    http_->metrics().websockets_open.fetch_add(1, std::memory_order_relaxed);
    thread_->add(this);
    session_->on_resume([this] { may_read_.notify(); });
  }
  ~WebSocket() override {
    http_->metrics().websockets_open.fetch_sub(1, std::memory_order_relaxed);
    thread_->remove(this);
    session_->on_resume(nullptr);
  }
  WebSocket(const WebSocket&) = delete;
  WebSocket& operator=(const WebSocket&) = delete;

  asio::awaitable<void> run(std::shared_ptr<const Request> request, std::optional<std::string> name);
  /// Runs a coroutine that keeps this object alive.
  void spawn(asio::awaitable<void> coroutine);

  void tick(Clock::time_point now) override;
  void send_away() override;
  void drain() override { send_away(); }
  void kill() override { end(); }

 private:
  using Self = std::shared_ptr<WebSocket>;

  void configure(const Request& request);
  /// Replaces a message that was read to its end by its original if it is compressed, or closes the connection.
  /// Returns its kind.
  FrameKind decompress(beast::flat_buffer& buffer);
  asio::awaitable<void> read_frames(Self self);
  [[nodiscard]] bool handle_waiting_messages();
  asio::awaitable<bool> read_message(Self self, beast::flat_buffer& buffer);
  asio::awaitable<void> write_frames(Self self);
  asio::awaitable<bool> write_queue(Self self);
  asio::awaitable<void> open_feed(Self self, std::shared_ptr<Feed> feed, ReadQuery plan);

  // --- the client's token (websocket_access.cpp)
  [[nodiscard]] Visitor& visitor() { return session_->visitor(); }
  /// All operations of all subprotocols come through here.
  void perform(WsOperation&& operation);
  /// Takes a token, and nothing else.
  [[nodiscard]] std::size_t sign_in_bytes_max() const;
  void handle_stranger(std::string_view message, FrameKind kind);
  /// Counts what this connection uses for its caller.
  void count_for_caller();
  void handle(WsAuth operation);
  asio::awaitable<void> sign_in(Self self, WsAuth operation);
  /// Ends the subscription if the caller may not read its topics. Returns whether it goes on.
  bool check_feed(const std::shared_ptr<Feed>& feed);
  /// Ends the connection if its caller's token has ended, or if none was sent in time.
  void check_visitor(Clock::time_point now);
  void turn_out();

  void handle(WsSubscribe operation);
  void handle(const WsCredit& operation);
  void handle(const WsPublish& operation);
  void handle(const WsCommit& operation);
  void handle(WsBatch operation);
  void handle(WsClaim operation) { begin_claim(std::move(operation), {}); }
  void handle(const WsUnsubscribe& operation);
  void handle(const WsRefused& operation);
  void handle_message(std::string_view message, FrameKind kind);
  void handle_binary(raft::Bytes message);
  void handle(const wire::PublishMessage& message);

  void subscribe_from_url(const Request& request, const std::string& name);
  /// True if the handshake has settled another form than that of weir.json.v1 or weir.bin.v1.
  [[nodiscard]] bool has_own_form() const { return cloud_ || negotiated_.packing != Packing::none; }
  /// Appends a frame with this message in the client's form, or nothing if this client does not get it.
  void append_message(std::string& out, std::string_view message, FrameKind kind = FrameKind::text);
  void answer(std::string_view message, FrameKind kind = FrameKind::text);
  /// Sends frames of a subscription, at once if nothing else waits to be written.
  void push(const std::shared_ptr<Feed>& feed, std::string frames);
  /// The same for frames that other clients get too. They are copied only if they have to wait.
  void push_shared(const std::shared_ptr<Feed>& feed, std::string_view frames);
  void enqueue(Frames frames);
  /// Writes the answers that have come together.
  void write_answers();
  /// Continues to read for this feed, unless it is reading already or has no credit.
  void go_on(const std::shared_ptr<Feed>& feed);
  /// Runs when it is the feed's turn. `feed` may be null by then.
  void read_on(const std::shared_ptr<Feed>& feed, ReadTurns::Place place);
  /// Queues the feed behind the others that have more to read.
  void line_up(const std::shared_ptr<Feed>& feed);
  /// Continues with the feeds in the queue. Called when the client has taken data or a read has ended.
  void go_on_with_waiting();
  void deliver(const std::shared_ptr<Feed>& feed, const std::expected<Step, Failure>& step);
  /// Reads again for this feed after a pause. The others go on.
  void wait_for_bucket(const std::shared_ptr<Feed>& feed);
  void remove(const std::shared_ptr<Feed>& feed);
  void stop_feeds();
  void push_events(const std::shared_ptr<Feed>& feed, const Step& step);
  /// Appends a frame for each event, if has_own_form().
  void append_own_events(std::string& out, const Feed& feed, std::span<const ReadEvent> events,
                         const EventShape& shape);
  /// Lets the core read on for this feed while `bytes` that it has got are sent, if both have room.
  void read_ahead(const std::shared_ptr<Feed>& feed, std::size_t bytes);
  /// How much of a batch that has arrived may be queued.
  [[nodiscard]] Room room_for(const ReadBatch& batch);
  void push_control(const std::shared_ptr<Feed>& feed, std::string_view message);
  /// Names the cursor from which each subscription continues on another node.
  [[nodiscard]] std::string goaway_frame() const;
  /// Returns what answers `operation` with the outcome of its write.
  template <class Operation>
  [[nodiscard]] ClientSession::Done responder(Operation operation);
  void acknowledge(const WsReceipt& operation, const wire::Outcome& outcome) {
    answer(ack_frame(operation, outcome, lineage_.epoch));
  }
  void acknowledge(const WsCommit& operation, const wire::Outcome& outcome) {
    acknowledge_with_next(ack_frame(operation, outcome, lineage_.epoch), outcome, operation.next);
  }
  void acknowledge(const WsBatch& operation, const wire::Outcome& outcome) {
    acknowledge_with_next(ack_frame(operation, outcome, lineage_.epoch), outcome, operation.batch.next);
  }
  void acknowledge(const wire::PublishMessage& message, const wire::Outcome& outcome);
  void acknowledge_with_next(std::string ack, const wire::Outcome& outcome, const std::optional<ClaimQuery>& next);
  void begin_claim(WsClaim operation, std::string ack);
  [[nodiscard]] bool is_gone() const { return ended_ || sent_away_ || close_code_ || stream_.next_layer().finishing(); }
  void written(const Frames& frames);
  [[nodiscard]] bool reading_pauses() const;
  asio::awaitable<void> refresh_status();
  [[nodiscard]] QueueShare& queued() { return stream_.next_layer().queued(); }
  /// Says goaway and closes, if this client is sent away and has all its answers.
  void leave_if_answered();
  /// Writes what is queued, then closes with this code.
  void close(ws::close_code code);
  /// Ends the connection immediately.
  void end();

  std::shared_ptr<NetThread> thread_;
  std::shared_ptr<ClientSession> session_;
  std::shared_ptr<HttpThread> http_;
  std::shared_ptr<Encoders> encoders_;
  const Subprotocol subprotocol_;
  ws::stream<WsWire, false> stream_;
  std::optional<CloudMessages> cloud_;  ///< for cloudevents.json
  Negotiated negotiated_;
  BudgetShare message_share_;  ///< holds memory for the message that is being read
  BudgetShare feeds_share_;    ///< holds memory for subscriptions; it never shrinks
  SignIn sign_in_;
  Lineage lineage_;
  struct NodeFacts {
    std::string name;
    wire::Level level = {};
    bool is_level_stale = false;  ///< it may have risen, as connections outlast an upgrade
  };
  NodeFacts node_;
  std::unordered_map<std::uint64_t, std::shared_ptr<Feed>> feeds_;
  WsClaims claims_;
  Outbox outbox_;
  std::deque<std::weak_ptr<Feed>> waiting_feeds_;  ///< have more to read; each is here once
  std::size_t reads_ = 0;                          ///< that feeds have in progress
  bool refused_ = false;  ///< a publish found no room: reading pauses until the next answer or tick
  bool sent_away_ = false;
  std::optional<ws::close_code> close_code_;
  Ping ping_;
  bool ended_ = false;
  bool discarding_ = false;  ///< a message was too large for the memory left: further input is read and dropped
  Signal may_read_;
};

}  // namespace weir::broker::http
