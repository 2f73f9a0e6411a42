#include "broker/http/connection/connection.hpp"

#include <sys/socket.h>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "broker/http/connection/feeds.hpp"
#include "broker/http/message/request_parser.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;
using Code = boost::system::error_code;

namespace {

/// Large enough for nearly every head and small event, small enough for ten thousand idle connections.
constexpr std::size_t kReadBytes = std::size_t{8} << 10U;
/// The size of a read while a body arrives.
constexpr std::size_t kReadBytesMax = std::size_t{64} << 10U;
/// How much a client may still send after an answer that ended the connection.
constexpr std::size_t kLingerBytesMax = std::size_t{16} << 20U;
constexpr auto kLingerTime = std::chrono::milliseconds(2000);
/// How much a client may send ahead while its stream is being served.
constexpr std::size_t kAheadBytesMax = std::size_t{64} << 10U;

}  // namespace

Connection::Connection(asio::ip::tcp::socket socket, std::shared_ptr<ClientSession> session,
                       std::shared_ptr<HttpThread> http)
    : stream_(std::move(socket)),
      thread_(session->thread()),
      session_(std::move(session)),
      http_(std::move(http)),
      share_(thread_->server().budget),
      queued_(thread_->server().budget, thread_->limits().outbound_bytes_max),
      interrupted_(stream_.get_executor()) {
  Code ignored;
  stream_.socket().non_blocking(true, ignored);  // for write(): for its own operations, Asio does this itself
  thread_->add(this);
}

Connection::~Connection() {
  thread_->remove(this);
}

bool Connection::comes_from_here() const {
  Code unknown;
  const auto peer = stream_.socket().remote_endpoint(unknown).address();
  if (unknown) { return false; }
  return peer.is_v6() && peer.to_v6().is_v4_mapped()
             ? asio::ip::make_address_v4(asio::ip::v4_mapped, peer.to_v6()).is_loopback()
             : peer.is_loopback();
}

void Connection::begin_request(const Caller& caller) {
  is_sent_away_ = draining();
  fair().serves(caller);
  share_.belongs_to(fair().place());
  queued_.belongs_to(fair().place());
}

void Connection::set_deadline(std::chrono::milliseconds from_now) {
  deadline_ = Clock::now() + from_now;
  timed_out_ = false;
}

asio::awaitable<Opening> Connection::encrypt(tls::SharedContext context) {
  set_deadline(std::chrono::milliseconds(fair().header_timeout_ms()));
  char first = 0;
  set_idle(true);  // a server that stops does not wait for a client that says nothing
  const auto [unread, count] = co_await stream_.socket().async_receive(
      asio::buffer(&first, 1), asio::socket_base::message_peek, asio::as_tuple(asio::use_awaitable));
  set_idle(false);
  if (timed_out_) { session_->report(Limit::idle_timeout); }
  if (unread || timed_out_) { co_return Opening::failed; }
  if (first != kTlsFirstByte) { co_return Opening::plain; }
  stream_.encrypt_as_server(*context);
  const auto [refused] = co_await stream_.async_handshake(asio::as_tuple(asio::use_awaitable));
  if (!refused) { co_return Opening::encrypted; }
  if (timed_out_) { session_->report(Limit::header_timeout, "in the TLS handshake"); }
  thread_->metrics().handshakes_failed.fetch_add(1, std::memory_order_relaxed);
  co_return Opening::failed;
}

asio::awaitable<ReadEnd> Connection::read() {
  if (timed_out_) { co_return ReadEnd::timed_out; }
  const auto room = input_.prepare(input_.size() < kReadBytes ? kReadBytes : kReadBytesMax);
  const auto [ec, count] = co_await stream_.async_read_some(room, asio::as_tuple(asio::use_awaitable));
  input_.commit(count);
  thread_->metrics().bytes_received.fetch_add(count, std::memory_order_relaxed);
  session_->traffic().bytes_in += count;
  if (!ec) { co_return ReadEnd::more; }
  co_return timed_out_ ? ReadEnd::timed_out : ReadEnd::closed;
}

void Connection::set_idle(bool idle) {
  idle_ = idle;
  // Frees the buffer of a large request when the connection becomes idle.
  if (idle && input_.size() == 0 && input_.capacity() > kReadBytes) { input_.shrink_to_fit(); }
}

void Connection::count_sent(std::size_t bytes) {
  thread_->metrics().bytes_sent.fetch_add(bytes, std::memory_order_relaxed);
  session_->traffic().bytes_out += bytes;
}

void Connection::note_error(const Code& code) {
  if (code && code == asio::error::timed_out) { session_->report(Limit::stalled_write); }
}

std::size_t Connection::write_now(std::string_view bytes) {
  Code code;  // write() fails too
  const std::size_t sent = stream_.write_now(asio::buffer(bytes), code);
  note_error(code);
  count_sent(sent);
  return sent;
}

asio::awaitable<bool> Connection::write(std::string bytes, std::size_t sent) {
  if (sent == 0) { sent = write_now(bytes); }
  const QueuedText waits(queued_, sent < bytes.size() ? bytes.capacity() : 0);
  while (sent < bytes.size()) {
    set_deadline(std::chrono::milliseconds(thread_->limits().stalled_write_ms));
    const auto [ec, count] = co_await stream_.async_write_some(asio::buffer(bytes.data() + sent, bytes.size() - sent),
                                                               asio::as_tuple(asio::use_awaitable));
    sent += count;
    count_sent(count);
    if (ec) {
      note_error(timed_out_ ? Code(asio::error::timed_out) : ec);
      gone_ = true;
      co_return false;
    }
  }
  deadline_ = Clock::time_point::max();
  co_return true;
}

void Connection::set_closing(Closing closing) {
  // Not by set_option(): Asio would undo that when it destroys the socket.
  const ::linger option{.l_onoff = closing == Closing::reset ? 1 : 0, .l_linger = 0};
  ::setsockopt(stream_.socket().native_handle(), SOL_SOCKET, SO_LINGER, &option, sizeof option);
}

asio::awaitable<void> Connection::linger() {
  stream_.end_sending();
  set_deadline(kLingerTime);
  std::string sink(kReadBytes, '\0');
  for (std::size_t taken = 0; taken < kLingerBytesMax;) {
    // Encrypted bytes need not be decrypted to be discarded.
    const auto [ec, count] =
        co_await stream_.socket().async_read_some(asio::buffer(sink), asio::as_tuple(asio::use_awaitable));
    if (ec) { co_return; }
    taken += count;
  }
}

void Connection::part() {
  if (stream_.is_encrypted()) { stream_.end_sending(); }
}

void Connection::watch() {
  watching_ = true;
  watch_once();
}

void Connection::end_watch() {
  watching_ = false;
  Code ignored;
  stream_.socket().cancel(ignored);
}

void Connection::watch_once() {
  // Bytes of an encrypted connection may have left the socket already, so look before waiting for it.
  if (stream_.is_encrypted() && !read_ahead()) { return; }
  stream_.socket().async_wait(asio::ip::tcp::socket::wait_read, [self = shared_from_this()](Code ec) {
    if (ec || !self->watching_) { return; }
    if (self->stream_.is_encrypted() || self->read_ahead()) { self->watch_once(); }
  });
}

bool Connection::read_ahead() {
  Code code;
  bool goes_on = false;
  if (stream_.is_encrypted()) {
    while (!code && input_.size() < kAheadBytesMax) {
      input_.commit(stream_.read_now(input_.prepare(kReadBytes), code));
    }
    goes_on = code == asio::error::would_block;
  } else {
    // A readable socket without data: the connection has ended, and the read says why.
    const std::size_t available = stream_.socket().available(code);
    goes_on = available > 0 && input_.size() < kAheadBytesMax;
    if (input_.size() < kAheadBytesMax) {
      const auto room = input_.prepare(std::clamp<std::size_t>(available, 1, kAheadBytesMax));
      input_.commit(stream_.socket().read_some(room, code));
    }
  }
  if (goes_on) { return true; }
  note_error(code);
  if (input_.size() >= kAheadBytesMax) { session_->report(Limit::pipelined_bytes); }
  gone_ = true;
  interrupted_.notify();
  return false;
}

void Connection::tick(Clock::time_point now) {
  if (visitor().has_to_leave(now)) { interrupted_.notify(); }
  if (feeds_ != nullptr && feeds_->watch_staleness(now)) { send_away(); }
  // An upgraded connection has no socket: its WebSocket yields in its place.
  if (stream_.socket().is_open() && session_->must_yield()) { drain(); }
  if (now < deadline_) { return; }
  timed_out_ = true;
  // An encrypted connection waits for its socket several times within one operation. Between two of these waits there
  // is nothing to cancel, so the next tick tries again.
  if (!stream_.is_encrypted()) { deadline_ = Clock::time_point::max(); }
  Code ignored;
  stream_.socket().cancel(ignored);
}

void Connection::send_away() {
  is_sent_away_ = true;
  interrupted_.notify();
}

void Connection::drain() {
  send_away();
  Code ignored;
  if (idle_) { stream_.socket().cancel(ignored); }
}

void Connection::kill() {
  gone_ = true;
  interrupted_.notify();
  Code ignored;
  stream_.socket().close(ignored);
}

ConnectionInfo Connection::describe() const {
  ConnectionInfo info = session_->describe("http", queued_.bytes());
  info.agent = agent_;
  if (feeds_ != nullptr) {
    info.subscriptions = feeds_->describe();
  } else if (const auto pull = pull_.lock()) {
    info.subscriptions.push_back(pull->describe(pull->turn() == ReadTurn::none));
  }
  return info;
}

}  // namespace weir::broker::http
