#include "tls/stream.hpp"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/address.hpp>
#include <cerrno>
#include <climits>
#include <new>
#include <utility>

#include "tls/tls_error.hpp"

namespace weir::tls {
namespace {

namespace asio = boost::asio;

// OpenSSL's own way to a socket raises SIGPIPE when the other side is gone, which would end a program that only uses
// the client library.

/// What those functions know of the socket. It belongs to the BIO, and does not move with the Stream.
struct Wire {
  int descriptor;
  bool more_follows = false;  ///< what is being sent is not the end of a write, so the kernel may gather it
  bool is_emptied = false;    ///< the socket had less than was asked for
};

Wire& wire_of(BIO* bio) {
  return *static_cast<Wire*>(BIO_get_data(bio));
}

Wire& wire_of(const SSL* session) {
  return wire_of(SSL_get_rbio(session));
}

int finish_call(BIO* bio, ssize_t result, int retry_flag) {
  BIO_clear_retry_flags(bio);
  if (result < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) {
    BIO_set_flags(bio, retry_flag | BIO_FLAGS_SHOULD_RETRY);
  }
  return static_cast<int>(result);
}

int receive_bytes(BIO* bio, char* data, int size) {
  Wire& wire = wire_of(bio);
  const ssize_t count = ::recv(wire.descriptor, data, static_cast<std::size_t>(size), 0);
  wire.is_emptied = count < size;
  return finish_call(bio, count, BIO_FLAGS_READ);
}

int send_bytes(BIO* bio, const char* data, int size) {
  const Wire& wire = wire_of(bio);
  // The other side would otherwise be woken for each record.
  const int flags = MSG_NOSIGNAL | (wire.more_follows ? MSG_MORE : 0);
  return finish_call(bio, ::send(wire.descriptor, data, static_cast<std::size_t>(size), flags), BIO_FLAGS_WRITE);
}

long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

int destroy(BIO* bio) {
  delete static_cast<Wire*>(BIO_get_data(bio));
  return 1;
}

BIO* new_socket_bio(int descriptor) {
  static const auto method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "weir socket");
    if (made == nullptr) { throw std::bad_alloc(); }
    BIO_meth_set_read(made, receive_bytes);
    BIO_meth_set_write(made, send_bytes);
    BIO_meth_set_ctrl(made, control);
    BIO_meth_set_destroy(made, destroy);
    return std::unique_ptr<BIO_METHOD, decltype([](BIO_METHOD* old) { BIO_meth_free(old); })>(made);
  }();
  auto wire = std::make_unique<Wire>(Wire{.descriptor = descriptor});
  BIO* bio = BIO_new(method.get());
  if (bio == nullptr) { throw std::bad_alloc(); }
  BIO_set_data(bio, wire.release());
  BIO_set_init(bio, 1);
  return bio;
}

/// Plain text that is encrypted at once: a record's most.
constexpr std::size_t kRecordBytesMax = std::size_t{16} << 10U;
/// The most that one turn encrypts: it takes less than a millisecond.
constexpr std::size_t kTurnBytesMax = std::size_t{1} << 20U;

/// Cuts what is written into records. A repeated write is cut alike, as OpenSSL requires.
class Records {
 public:
  explicit Records(std::span<const asio::const_buffer> parts)
      : parts_(parts), left_(std::min(asio::buffer_size(parts), kTurnBytesMax)) {}

  /// Bytes that are not in a record yet.
  [[nodiscard]] std::size_t left() const { return left_; }
  /// The next record: where it lies, or in `room` if it has to be gathered from several parts.
  [[nodiscard]] asio::const_buffer next(std::span<char, kRecordBytesMax> room) {
    const std::size_t size = std::min(left_, room.size());
    left_ -= size;
    const asio::const_buffer first = take(size);
    if (first.size() == size) { return first; }
    std::size_t gathered = asio::buffer_copy(asio::buffer(room), first);
    while (gathered < size) { gathered += asio::buffer_copy(asio::buffer(room) + gathered, take(size - gathered)); }
    return asio::buffer(room.data(), size);
  }

 private:
  /// Takes up to `size` bytes that lie together.
  asio::const_buffer take(std::size_t size) {
    const asio::const_buffer taken = asio::buffer(parts_.front() + taken_, size);
    taken_ += taken.size();
    if (taken_ == parts_.front().size()) {
      parts_ = parts_.subspan(1);
      taken_ = 0;
    }
    return taken;
  }

  std::span<const asio::const_buffer> parts_;
  std::size_t taken_ = 0;  ///< of the first part
  std::size_t left_;
};

/// AES-GCM stays safe for 24 million records with one key (RFC 8446 §5.5), and members stay connected for months.
constexpr std::uint64_t kRecordsPerKey = std::uint64_t{1} << 23U;

/// Has the certificate checked for an address. The zone of an IPv6 address names an interface of this machine, and
/// stands in no certificate.
int expect_address(X509_VERIFY_PARAM* rules, const asio::ip::address& address) {
  const auto expect = [rules](const auto& bytes) {
    return X509_VERIFY_PARAM_set1_ip(rules, bytes.data(), bytes.size());
  };
  return address.is_v4() ? expect(address.to_v4().to_bytes()) : expect(address.to_v6().to_bytes());
}

/// judge() looks at both, and not every call that fails sets them.
void forget_errors() {
  ERR_clear_error();
  errno = 0;
}

int clamped(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, INT_MAX));
}

}  // namespace

void Stream::FreeSession::operator()(ssl_st* session) const {
  SSL_free(session);
}

void Stream::begin(const Context& context) {
  session_.reset(SSL_new(context.native()));
  if (!session_) { throw std::bad_alloc(); }
  BIO* bio = new_socket_bio(socket_.native_handle());
  SSL_set_bio(session_.get(), bio, bio);
  Code ignored;  // a socket that is gone says so when it is read
  socket_.native_non_blocking(true, ignored);
  // The socket may have had another connection before.
  records_sent_ = 0;
  is_emptied_ = false;
  read_end_ = {};
}

void Stream::encrypt_as_server(const Context& context) {
  begin(context);
  SSL_set_accept_state(session_.get());
}

void Stream::encrypt_as_unnamed_client(const Context& context) {
  begin(context);
  SSL_set_connect_state(session_.get());
}

void Stream::encrypt_as_client(const Context& context, const std::string& name) {
  encrypt_as_unnamed_client(context);
  SSL* session = session_.get();
  Code not_an_address;
  const auto address = asio::ip::make_address(name, not_an_address);
  if (not_an_address) { SSL_set_tlsext_host_name(session, name.c_str()); }
  X509_VERIFY_PARAM* checks = SSL_get0_param(session);
  const int is_expected =
      not_an_address ? X509_VERIFY_PARAM_set1_host(checks, name.c_str(), 0) : expect_address(checks, address);
  // Without a name to expect, any host's certificate would do.
  if (is_expected != 1) { throw std::bad_alloc(); }
}

Stream::Attempt Stream::judge(int result) const {
  if (result > 0) { return {}; }
  const int system_error = errno;
  const SSL* session = session_.get();
  switch (SSL_get_error(session, result)) {
    case SSL_ERROR_WANT_READ:
      return {.code = asio::error::would_block, .wait = Socket::wait_read};
    case SSL_ERROR_WANT_WRITE:
      return {.code = asio::error::would_block, .wait = Socket::wait_write};
    case SSL_ERROR_ZERO_RETURN:
      return {.code = asio::error::eof};
    case SSL_ERROR_SYSCALL:
      ERR_clear_error();
      return {.code =
                  result < 0 && system_error != 0 ? Code(system_error, boost::system::system_category()) : truncated()};
    default:
      return {.code = take_error(SSL_is_init_finished(session) != 0 ? X509_V_OK : SSL_get_verify_result(session))};
  }
}

// Each attempt checks that the socket is open: the descriptor of a closed one may belong to another connection.

Stream::Attempt Stream::attempt_handshake() {
  if (!socket_.is_open()) { return {.code = asio::error::operation_aborted}; }
  forget_errors();
  return judge(SSL_do_handshake(session_.get()));
}

Stream::Attempt Stream::attempt_read(asio::mutable_buffer buffer) {
  if (!socket_.is_open()) { return {.code = asio::error::operation_aborted}; }
  is_emptied_ = false;
  Attempt end{.code = read_end_};
  std::size_t taken = 0;
  while (taken < buffer.size() && !end.code && !is_emptied_) {
    const asio::mutable_buffer room = buffer + taken;
    forget_errors();
    const int count = SSL_read(session_.get(), room.data(), clamped(room.size()));
    end = judge(count);
    taken += static_cast<std::size_t>(std::max(count, 0));
    is_emptied_ = wire_of(session_.get()).is_emptied && SSL_has_pending(session_.get()) == 0;
  }
  if (taken == 0) {
    is_emptied_ = false;  // the caller waits by itself
    return end;
  }
  if (end.code == asio::error::would_block) {
    is_emptied_ = end.wait == Socket::wait_read;
  } else if (end.code) {
    read_end_ = end.code;
    is_emptied_ = false;  // nothing more arrives: the next read is told at once
  }
  return {.code = {}, .bytes = taken};
}

Stream::Attempt Stream::attempt_next_read(asio::mutable_buffer buffer) {
  const bool is_emptied = std::exchange(is_emptied_, false);
  // Whatever arrives meanwhile, or has arrived since, ends the wait.
  if (is_emptied && buffer.size() > 0 && socket_.is_open()) {
    return {.code = asio::error::would_block, .wait = Socket::wait_read};
  }
  return attempt_read(buffer);
}

Stream::Attempt Stream::attempt_write(std::span<const asio::const_buffer> parts) {
  if (!socket_.is_open()) { return {.code = asio::error::operation_aborted}; }
  SSL* session = session_.get();
  Records records(parts);
  std::array<char, kRecordBytesMax> room;  // NOLINT(cppcoreguidelines-pro-type-member-init): written before it is read
  std::size_t sent = 0;
  while (records.left() > 0) {
    const asio::const_buffer record = records.next(room);
    forget_errors();
    wire_of(session).more_follows = records.left() > 0;
    const int count = SSL_write(session, record.data(), clamped(record.size()));
    wire_of(session).more_follows = false;
    if (const Attempt end = judge(count); end.code) {
      // After bytes, the next write meets the error again.
      return sent > 0 ? Attempt{.code = {}, .bytes = sent} : end;
    }
    sent += static_cast<std::size_t>(count);
    if (++records_sent_ % kRecordsPerKey == 0) {
      // TLS 1.2 cannot change its keys, and refuses.
      SSL_key_update(session, SSL_KEY_UPDATE_NOT_REQUESTED);
    }
    // A client may have asked for shorter records (RFC 6066 §4). The next write begins with what this one did not hold.
    if (static_cast<std::size_t>(count) < record.size()) { break; }
  }
  return {.code = {}, .bytes = sent};
}

std::size_t Stream::read_now(asio::mutable_buffer buffer, Code& code) {
  if (!is_encrypted()) { return socket_.read_some(asio::buffer(buffer), code); }
  const Attempt attempt = attempt_read(buffer);
  code = attempt.code;
  return attempt.bytes;
}

std::size_t Stream::write_now(asio::const_buffer buffer, Code& code) {
  if (!is_encrypted()) {
    // Once for each live delivery, so it bypasses Asio's layers.
    const ssize_t sent = ::send(socket_.native_handle(), buffer.data(), buffer.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    code = sent < 0 ? Code(errno, boost::system::system_category()) : Code();
    return sent < 0 ? 0 : static_cast<std::size_t>(sent);
  }
  const Attempt attempt = attempt_write({&buffer, buffer.size() > 0 ? std::size_t{1} : std::size_t{0}});
  code = attempt.code;
  return attempt.bytes;
}

bool Stream::has_unread() const {
  Code unknown;
  return (is_encrypted() && SSL_has_pending(session_.get()) == 1) || socket_.available(unknown) > 0;
}

void Stream::end_sending() {
  if (is_encrypted() && socket_.is_open() && SSL_is_init_finished(session_.get()) != 0) {
    SSL_shutdown(session_.get());
    ERR_clear_error();
  }
  Code ignored;
  socket_.shutdown(Socket::shutdown_send, ignored);
}

void beast_close_socket(Stream& stream) {
  Stream::Code ignored;
  stream.socket().close(ignored);
}

}  // namespace weir::tls
