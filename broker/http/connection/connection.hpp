// One client's TCP connection while it speaks HTTP: bytes in, bytes out, and their deadlines.
// Runs on its net thread. Owned by the coroutine that serves it.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/http/connection/http_thread.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/session/client_session.hpp"
#include "tls/stream.hpp"

namespace weir::broker::http {

class Feeds;
class HttpSubscription;

enum class ReadEnd : std::uint8_t { more = 1, closed = 2, timed_out = 3 };

/// How a connection to a port that speaks HTTPS begins. `plain`: the client has sent something else than a handshake.
enum class Opening : std::uint8_t { encrypted = 1, plain = 2, failed = 3 };

/// `reset` tells the client that it has not got everything, and discards what was not sent yet.
enum class Closing : std::uint8_t { orderly = 1, reset = 2 };

class Connection : public Client, public std::enable_shared_from_this<Connection> {
 public:
  Connection(boost::asio::ip::tcp::socket socket, std::shared_ptr<ClientSession> session,
             std::shared_ptr<HttpThread> http);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// The first thing on a connection to a port that speaks HTTPS: its handshake, within the time for a header.
  boost::asio::awaitable<Opening> encrypt(tls::SharedContext context);

  /// Unread bytes; readers take from the front with consume().
  [[nodiscard]] std::string_view input() const {
    return {static_cast<const char*>(input_.cdata().data()), input_.size()};
  }
  void consume(std::size_t size) { input_.consume(size); }

  /// Cancels reads and writes that have not finished by then.
  void set_deadline(std::chrono::milliseconds from_now);
  void clear_deadline() { deadline_ = Clock::time_point::max(); }
  /// Appends what arrives to input().
  boost::asio::awaitable<ReadEnd> read();
  /// Sends as much as the socket takes without waiting, which is nearly always everything. Returns how much that was.
  std::size_t write_now(std::string_view bytes);
  /// Sends the rest of `bytes` after the first `sent`. Returns false if the client is gone, or has accepted no byte for
  /// stalled_write_ms.
  boost::asio::awaitable<bool> write(std::string bytes, std::size_t sent = 0);
  /// A response that its route writes by itself is complete, so another one can follow it.
  void note_stream_end() { has_stream_ended_ = true; }
  /// Whether that was noted since the last call.
  [[nodiscard]] bool take_stream_end() { return std::exchange(has_stream_ended_, false); }
  /// How the socket is closed from now on, also by the kernel if this process dies.
  void set_closing(Closing closing);
  /// Closes the sending side and discards what the client still sends, so that no reset destroys the last answer.
  boost::asio::awaitable<void> linger();
  /// For a connection that ends between two requests: an encrypted one would otherwise look as if it had been cut.
  void part();

  /// From now on, notifies interrupted() when the client closes the connection, which no read would notice meanwhile,
  /// or when streams are to end, all of them or those of this visitor.
  void watch();
  void end_watch();
  [[nodiscard]] Signal& interrupted() { return interrupted_; }
  [[nodiscard]] bool gone() const { return gone_; }
  [[nodiscard]] bool draining() const { return thread_->draining(); }
  /// Whether the stream that the present request has opened must end with a goaway.
  [[nodiscard]] bool is_sent_away() const { return is_sent_away_; }
  /// While they are set, these feeds are told of ticks. Null ends that.
  void carry(Feeds* feeds) { feeds_ = feeds; }
  /// For the list of connections, as long as this read lasts.
  void note_pull(const std::shared_ptr<HttpSubscription>& pull) { pull_ = pull; }
  /// For the same list: ConnectionInfo::agent.
  void note_agent(std::string_view agent) { agent_ = agent; }
  /// Who sent the request that is served.
  [[nodiscard]] Visitor& visitor() { return session_->visitor(); }
  /// True if the client is on this machine, or is a proxy there.
  [[nodiscard]] bool comes_from_here() const;
  /// Marks the connection as idle between requests: a draining server may then close it.
  void set_idle(bool idle);

  /// A request begins. What this connection uses is counted for its sender.
  void begin_request(const Caller& caller);
  [[nodiscard]] FairClient& fair() { return session_->fair(); }
  /// What this connection holds of the memory budget: share() for its request, queued() for answers not yet taken.
  [[nodiscard]] BudgetShare& share() { return share_; }
  [[nodiscard]] QueueShare& queued() { return queued_; }
  [[nodiscard]] NetThread& thread() { return *thread_; }
  [[nodiscard]] const std::shared_ptr<NetThread>& thread_ptr() const { return thread_; }
  [[nodiscard]] const std::shared_ptr<ClientSession>& session() const { return session_; }
  [[nodiscard]] HttpThread& http() { return *http_; }
  [[nodiscard]] const std::shared_ptr<HttpThread>& http_ptr() const { return http_; }
  /// Hands the stream over to a WebSocket. This connection has none afterwards.
  [[nodiscard]] tls::Stream release() { return std::move(stream_); }

  void tick(Clock::time_point now) override;
  void send_away() override;
  void drain() override;
  void kill() override;
  [[nodiscard]] std::uint64_t number() const override { return session_->number(); }
  [[nodiscard]] ConnectionInfo describe() const override;

 private:
  void count_sent(std::size_t bytes);
  /// Reports it if the kernel has given up a client that accepted nothing (TCP_USER_TIMEOUT).
  void note_error(const boost::system::error_code& code);
  void watch_once();
  /// Takes what the client sends while it is served. False, and notifies, if it has closed or sends without end.
  bool read_ahead();

  tls::Stream stream_;
  std::shared_ptr<NetThread> thread_;
  std::shared_ptr<ClientSession> session_;
  std::shared_ptr<HttpThread> http_;
  BudgetShare share_;
  QueueShare queued_;
  boost::beast::flat_buffer input_;
  Clock::time_point deadline_ = Clock::time_point::max();
  bool timed_out_ = false;
  bool idle_ = false;
  bool gone_ = false;
  bool watching_ = false;
  bool has_stream_ended_ = false;
  bool is_sent_away_ = false;
  Feeds* feeds_ = nullptr;
  std::weak_ptr<HttpSubscription> pull_;
  std::string_view agent_;
  Signal interrupted_;
};

}  // namespace weir::broker::http
