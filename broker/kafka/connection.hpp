// One connection of a Kafka client: frames in, responses out in the order of their requests, and its deadlines.
// Runs on its net thread. One coroutine reads and waits; the object has its own for writing. Owned by a shared_ptr.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/features/kafka/observed_stamps.hpp"
#include "broker/core/writing/unconfirmed_batches.hpp"
#include "broker/kafka/newest_connections.hpp"
#include "broker/kafka/protocol/frame.hpp"
#include "broker/runtime/limit_log.hpp"
#include "broker/runtime/log_rate.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/session/client_session.hpp"
#include "tls/stream.hpp"

namespace weir::broker::kafka {

/// Of a request that is held whole: twice the largest batch. Only Produce may be larger.
inline constexpr std::size_t kWholeFrameBytesMax = 2 * wire::kBatchBytesMax;
/// Enough for a request's header, or any other part with one text.
inline constexpr std::size_t kLookaheadBytesMax = std::size_t{33} << 10U;

/// Where the last fetch of a partition has ended. Finding an offset anew may mean searching packs.
struct FetchCursor {
  std::shared_ptr<const Selector> selector;
  ReadState state;
  Offset next;
  std::size_t record_bytes = 0;  ///< the mean size of the last records; 0 = not known
  bool is_on_disk = false;
};

/// What requests leave behind for later ones.
struct ClientState {
  std::string mechanism;            ///< of the SASL exchange in progress; empty = none is
  bool expects_bare_token = false;  ///< after SaslHandshake 0, the next frame is no request
  std::map<std::string, FetchCursor, std::less<>> cursors;
  std::vector<SubscriptionInfo> fetched;  ///< the partitions of the last Fetch, for the list of connections
  UnconfirmedBatches unconfirmed;
  ObservedStamps stamps;
  raft::Term coordinator_term;      ///< the first in which the client can have taken this node for its coordinator
  bool has_logged_refusal = false;  ///< of invalid records: one line for a connection is enough
};

/// What the connections of the port share. Thread-safe.
struct Port {
  NewestConnections newest;
  LogRate refusals;
};

class Connection : public Client, public std::enable_shared_from_this<Connection> {
 public:
  /// The place of a response among all others.
  using Slot = std::uint64_t;

  Connection(boost::asio::ip::tcp::socket socket, std::shared_ptr<ClientSession> session, std::shared_ptr<Port> port);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  [[nodiscard]] NetThread& thread() { return *session_->thread(); }
  [[nodiscard]] ClientSession& session() { return *session_; }
  [[nodiscard]] Port& port() { return *port_; }
  [[nodiscard]] ClientState& state() { return state_; }
  /// The client's address, as Kafka shows it: "/127.0.0.1".
  [[nodiscard]] std::string host() const;
  /// Whether the client has closed its side, even if requests are unread.
  [[nodiscard]] bool has_hung_up();
  /// Records that this connection serves the purpose. False: a newer one has, so the request may be late.
  [[nodiscard]] bool is_newest_for(std::initializer_list<std::string_view> purpose) {
    return port_->newest.take(purpose, number());
  }
  /// Of the request that is being served.
  [[nodiscard]] ObservedStamps::Arrival arrival();
  /// For a refusal whose reason the client cannot be told. Such lines have a bounded rate.
  void log_refusal(std::string_view text, std::string_view subject, std::string_view why);
  /// From now on, it is served, and counted, as this principal.
  void admit(const Caller& caller);

  // --- requests
  /// Makes the TLS handshake if the port has a certificate. False: the connection ends.
  boost::asio::awaitable<bool> open();
  /// Waits for the size of the next frame. It is not read while the client has too much in flight or unread. False: the
  /// connection ends, as it does for a frame that is too large.
  boost::asio::awaitable<bool> next_frame();
  /// What has not been consumed of the frame.
  [[nodiscard]] std::size_t frame_left() const { return frame_left_; }
  /// The next bytes of the frame, valid until the next read or release_input(). They are fewer at its end, and if there
  /// is no memory for more than 4 KiB. Empty: the connection ends, as it does for a frame that is too slow.
  boost::asio::awaitable<std::optional<std::string_view>> peek(std::size_t bytes);
  /// Requires that peek() has returned as many.
  void consume(std::size_t bytes);
  /// Consumes bytes that may not have arrived yet. False: the connection ends.
  boost::asio::awaitable<bool> skip(std::size_t bytes);
  /// Gives back the memory and the quota that what was consumed has taken.
  void release_input();
  /// This frame is served while it arrives. From now on, leave() lets it be read to its end: without the response, its
  /// client would send it all again.
  void begin_streaming() { is_streaming_ = true; }
  /// Waits until the client may write, and the budget has room for `bytes`. False: not by the deadline.
  boost::asio::awaitable<bool> await_capacity(std::size_t bytes, SteadyClock::time_point deadline);
  /// Takes that much more of the memory budget, until release_input(). One thread at a time.
  [[nodiscard]] bool reserve(std::size_t bytes);

  // --- responses
  [[nodiscard]] Slot expect_response();
  /// `bytes` more count as queued until the response is given.
  void expect_more(Slot slot, std::size_t bytes);
  /// Whether what is expected for the slot is more than the budget can keep.
  [[nodiscard]] bool exceeds_budget(Slot slot) const;
  /// An empty frame stands for no response.
  void respond(Slot slot, std::string frame);
  /// Whether a response is expected that has not been given.
  [[nodiscard]] bool has_open_slots() const { return open_slots_ > 0; }
  /// Gives back what the request has reserved. False: the budget has no room for a response of this size.
  [[nodiscard]] bool make_room_for(std::size_t bytes);
  /// How large the next response may be.
  [[nodiscard]] Room room() const { return queued_.room_for_answer(); }

  /// Returns after wake(), after a response was given or sent, when the connection begins to leave, or at `deadline`.
  boost::asio::awaitable<void> wait(SteadyClock::time_point deadline = SteadyClock::time_point::max()) {
    return changed_.wait(deadline);
  }
  void wake() { changed_.notify(); }
  /// No further request is read. The connection closes once all responses are sent.
  void leave();
  /// The same, and nothing more of this request is read either.
  void stop_reading();
  /// Reports the limit, and stops reading.
  void close_at(Limit limit, std::string_view detail = {});
  /// Logs what is wrong with the request, and stops reading.
  void close_for(const RequestHeader& request, std::string_view why);
  [[nodiscard]] bool is_leaving() const { return is_leaving_; }

  void tick(SteadyClock::time_point now) override;
  void send_away() override { wake(); }
  void drain() override { leave(); }
  void kill() override;
  [[nodiscard]] std::uint64_t number() const override { return session_->number(); }
  [[nodiscard]] ConnectionInfo describe() const override;

 private:
  struct Response {
    std::size_t expected_bytes = 0;
    std::optional<std::string> frame = {};
  };

  static boost::asio::awaitable<void> write_responses(std::shared_ptr<Connection> self);
  /// Reads until `size` bytes are unread, or the buffer is full and cannot grow. False: the connection ends.
  boost::asio::awaitable<bool> fill(std::size_t size);
  /// Makes space behind the unread bytes, towards `size` of them. False: there is no memory for that.
  [[nodiscard]] bool grow_input(std::size_t size);
  [[nodiscard]] bool is_reading() const { return !is_leaving_ || is_streaming_; }
  [[nodiscard]] std::string_view unread() const { return std::string_view(input_).substr(begin_, end_ - begin_); }
  [[nodiscard]] bool may_read() const;
  /// Unless the client has yet to authenticate: that has one deadline for all its frames.
  void set_read_deadline(SteadyClock::time_point deadline, Limit limit);

  std::shared_ptr<ClientSession> session_;
  std::shared_ptr<Port> port_;
  tls::Stream stream_;
  ObservedStamps::Arrival arrival_;
  SteadyClock::time_point prompt_at_;  ///< when arrival_ was last renewed
  ClientState state_;
  std::string input_;
  std::size_t begin_ = 0;  ///< of what is unread in input_
  std::size_t end_ = 0;
  std::size_t frame_left_ = 0;
  SteadyClock::duration frame_time_left_{};  ///< for waiting on the client
  BudgetShare share_;
  std::size_t reserved_ = 0;  ///< of the share, besides input_
  QueueShare queued_;
  std::deque<Response> responses_;
  Slot first_slot_ = 0;
  std::size_t open_slots_ = 0;
  Signal changed_;
  Signal has_output_;
  SteadyClock::time_point read_deadline_;
  Limit read_limit_ = Limit::header_timeout;  ///< that has set read_deadline_
  SteadyClock::time_point write_deadline_ = SteadyClock::time_point::max();
  bool is_leaving_ = false;
  bool is_streaming_ = false;
};

}  // namespace weir::broker::kafka
