// One WebSocket connection (docs/api/websocket.md): it reads frames with a FrameReader, carries out their operations,
// and is the transport of its subscriptions. Everything that it sends goes through WsWire::send. For the sources in
// this folder. Runs on its net thread; its coroutines keep it alive.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/http/connection/feeds.hpp"
#include "broker/http/websocket/frame_reader.hpp"
#include "broker/http/websocket/liveness.hpp"
#include "broker/http/websocket/websocket.hpp"
#include "broker/http/websocket/ws_claims.hpp"
#include "broker/http/websocket/ws_cloud.hpp"
#include "broker/http/websocket/ws_frame.hpp"
#include "broker/http/websocket/ws_holds.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/http/websocket/ws_wire.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/quota/memory_budget.hpp"
#include "wire/client_message.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

/// What the handshake has settled.
struct Negotiated {
  Subprotocol subprotocol = Subprotocol::unnamed;
  Packing packing = Packing::none;
};

/// How long a client may take to send its token, and the longest message until then, besides a signed token.
inline constexpr std::chrono::seconds kSignInTime{5};
inline constexpr std::size_t kSignInBytesMax = std::size_t{4} << 10U;

/// The way in for a client whose request brought no token.
struct SignIn {
  /// Its token must have arrived by then. Whoever was admitted before has no such time left.
  Clock::time_point until;
  bool is_checked = false;                      ///< until this node knows all tokens. Reading pauses
  std::unique_ptr<WsOperation> then = nullptr;  ///< what the URL asks for
};

/// A write that follows a subscription from `latest` waits until that has its start, which must not lie behind it.
struct DeferredMessage {
  std::string payload;
  FrameKind kind = FrameKind::text;
};

class WebSocket final : public Client, private FeedTransport, public std::enable_shared_from_this<WebSocket> {
 public:
  /// Takes over the connection's stream, its unread input and its session.
  WebSocket(Connection& connection, std::shared_ptr<Encoders> encoders, Subprotocol subprotocol);
  ~WebSocket() override;
  WebSocket(const WebSocket&) = delete;
  WebSocket& operator=(const WebSocket&) = delete;

  /// Accepts the handshake, and serves the connection to its end.
  void start(const Request& request, const std::optional<std::string>& name);

  void tick(Clock::time_point now) override;
  void send_away() override;
  void drain() override { send_away(); }
  void kill() override { end(); }
  [[nodiscard]] std::uint64_t number() const override { return session_->number(); }
  [[nodiscard]] ConnectionInfo describe() const override;

 private:
  enum class Stage : std::uint8_t {
    open = 1,
    leaving = 2,  ///< goaway follows the responses that are due
    closing = 3,  ///< this side's close frame is queued or sent
    ended = 4,
  };

  // --- frames in, and the life of the connection (websocket.cpp)
  /// Runs a coroutine that keeps this object alive.
  void spawn(asio::awaitable<void> coroutine);
  asio::awaitable<void> run();
  asio::awaitable<void> refresh_status();
  [[nodiscard]] bool reading_pauses() const;
  [[nodiscard]] std::size_t message_bytes_max();
  /// Handles what has arrived, for one turn. False: the client has gone.
  [[nodiscard]] bool read_frames();
  void receive(std::monostate /*nothing*/) {}
  void receive(WsMessage message);
  void receive(WsPingFrame ping);
  void receive(WsPongFrame pong);
  void receive(WsCloseFrame frame);
  void receive(WsViolation violation);
  [[nodiscard]] std::optional<std::string> decompress(const WsMessage& message);
  /// Frames have left the queue, or the socket has failed.
  void wire_changed();
  void drop(Liveness::Action why);
  /// Says goaway and closes, if this client is sent away and has all its answers.
  void leave_if_answered();
  /// Writes what is queued, then a close frame with this code.
  void close(CloseCode code, std::string_view reason);
  /// The closing handshake, whichever side began it. Returns when the client has ended the connection, or tick() has.
  asio::awaitable<void> finish_closing();
  void end_sending_if_due();
  /// Ends subscriptions, claims and holds.
  void stop_serving();
  /// Ends the connection immediately.
  void end();
  [[nodiscard]] bool is_closing() const { return stage_ >= Stage::closing; }

  // --- messages out
  /// Appends a frame with this message in the client's form, or nothing if this client does not get it.
  void append_message(std::string& out, std::string_view message, FrameKind kind = FrameKind::text);
  void answer(std::string_view message, FrameKind kind = FrameKind::text);

  // --- requests (websocket_requests.cpp)
  void handle_message(std::string_view message, FrameKind kind);
  /// Call when no subscription from `latest` is opening any more.
  void handle_deferred();
  /// For a message that is long.
  asio::awaitable<void> handle_later(std::string text);
  void handle_binary(raft::Bytes message);
  /// All operations of all subprotocols come through here.
  void perform(WsOperation&& operation);
  void handle(const WsPublish& operation);
  /// Call before a publish that asks for a hold.
  [[nodiscard]] Decision admit_hold(const WsPublish& operation);
  void handle(const WsCommit& operation);
  void handle(WsBatch operation);
  void handle(WsClaim operation) { begin_claim(std::move(operation), {}); }
  void handle(const WsPing& operation) { answer(ack_frame(operation.rid)); }
  void handle(const WsRefused& operation);
  void handle(const wire::PublishMessage& message);
  /// Returns what answers `operation` with the outcome of its write.
  template <class Operation>
  [[nodiscard]] ClientSession::Done responder(Operation operation);
  void acknowledge(const WsReceipt& operation, const wire::Outcome& outcome) {
    answer(ack_frame(operation, outcome, node_.lineage.epoch));
  }
  void acknowledge(const WsCommit& operation, const wire::Outcome& outcome) {
    acknowledge_with_next(ack_frame(operation, outcome, node_.lineage.epoch), outcome, operation.next);
  }
  void acknowledge(const WsBatch& operation, const wire::Outcome& outcome) {
    acknowledge_with_next(ack_frame(operation, outcome, node_.lineage.epoch), outcome, operation.batch.next);
  }
  void acknowledge(const wire::PublishMessage& message, const wire::Outcome& outcome);
  void acknowledge_with_next(std::string ack, const wire::Outcome& outcome, const std::optional<ClaimQuery>& next);
  void begin_claim(WsClaim operation, std::string ack);

  // --- the client's token (websocket_requests.cpp)
  [[nodiscard]] Visitor& visitor() { return session_->visitor(); }
  [[nodiscard]] std::size_t sign_in_bytes_max() const;
  /// Takes a token, and nothing else.
  void handle_stranger(std::string_view message, FrameKind kind);
  /// Counts what this connection uses for its caller.
  void count_for_caller();
  void handle(WsAuth operation);
  asio::awaitable<void> sign_in(WsAuth operation);
  /// Does what the URL asks for, once the client is admitted.
  void follow_url();
  /// Ends the connection if its caller's token has ended, or if none was sent in time.
  void check_visitor(Clock::time_point now);
  /// Ends the subscriptions and holds that the caller may no longer have.
  void check_rights();
  void turn_out();
  /// The connection is beyond the limits, and no token has changed that.
  void refuse_connection(std::optional<std::uint64_t> rid);

  // --- subscriptions (websocket_feeds.cpp)
  [[nodiscard]] static Feeds::StepLimits step_limits(Subprotocol subprotocol);
  void handle(WsSubscribe operation);
  void handle(const WsCredit& operation);
  void handle(const WsUnsubscribe& operation);
  asio::awaitable<void> open_feed(std::shared_ptr<Feed> feed, WsSubscribe operation);
  asio::awaitable<void> open_latest_feed(std::shared_ptr<Feed> feed, WsSubscribe operation);
  /// Ends the subscriptions whose topics the caller may not read.
  void check_feeds();
  /// Call when feeds were opened or removed.
  void count_feeds(std::size_t open_count);
  void stop_feeds();
  [[nodiscard]] QueueShare& queued() override { return wire_->queued(); }
  [[nodiscard]] Room room_for(std::span<const ReadEvent> events) override;
  void send(const Feed& feed, const Step& step) override;
  void fail(const Feed& feed, const Failure& failure) override;
  void prefetch() const override;
  /// The frames of these events: in `buffer`, or in a cache that other clients share, until the next call.
  [[nodiscard]] std::string_view encode(const Feed& feed, std::span<const ReadEvent> events, std::string& buffer);
  /// Names the cursor from which each subscription continues on another node.
  [[nodiscard]] std::string goaway_frame();

  struct NodeFacts {
    std::string name = {};
    Lineage lineage = {};
  };

  std::shared_ptr<NetThread> thread_;
  std::shared_ptr<ClientSession> session_;
  std::shared_ptr<HttpThread> http_;
  std::shared_ptr<Encoders> encoders_;
  std::shared_ptr<WsWire> wire_;
  Negotiated negotiated_;
  std::unique_ptr<CloudMessages> cloud_;  ///< for cloudevents.json
  FrameReader reader_;
  BudgetShare message_share_;  ///< holds memory for the message that is being read
  Liveness liveness_;
  SignIn sign_in_;
  NodeFacts node_;
  Feeds feeds_;
  std::size_t counted_feeds_ = 0;              ///< in the metrics
  Clock::time_point renewed_at_;               ///< Feeds::renew_cursors
  std::size_t starting_count_ = 0;             ///< feeds from `latest` that are not open yet
  std::unique_ptr<DeferredMessage> deferred_;  ///< reading pauses while there is one
  WsClaims claims_;
  std::shared_ptr<WsHolds> holds_;  ///< null until the client asks for one
  Stage stage_ = Stage::open;
  bool refused_ = false;     ///< a publish found no room: reading pauses until the next answer or tick
  bool is_parsing_ = false;  ///< handle_later() has a message, and reading pauses
  Signal may_read_;
};

}  // namespace weir::broker::http
