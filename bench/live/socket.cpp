#include "bench/live/socket.hpp"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace weir::bench::live {
namespace {

/// More than the generator has in flight, so that no connection waits for a retransmitted SYN.
constexpr int kListenBacklog = 4096;

void require(int result, const char* call) {
  if (result < 0) { throw std::system_error(errno, std::generic_category(), call); }
}

template <typename Value>
void set_option(const Descriptor& fd, int level, int name, const Value& value) {
  require(setsockopt(fd.get(), level, name, &value, sizeof value), "setsockopt");
}

Descriptor tcp_socket() {
  Descriptor fd(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), "socket");
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  return fd;
}

sockaddr_in loopback(std::uint16_t port) {
  return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
}

}  // namespace

Descriptor::Descriptor(int fd, const char* call) : fd_(fd) {
  require(fd, call);
}

Descriptor::Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

Descriptor::~Descriptor() {
  if (fd_ >= 0) { close(fd_); }
}

Descriptor listen_on(std::uint16_t port) {
  Descriptor fd = tcp_socket();
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  const sockaddr_in address = loopback(port);
  require(bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), "bind");
  require(listen(fd.get(), kListenBacklog), "listen");
  return fd;
}

Descriptor connect_to(std::uint16_t port) {
  Descriptor fd = tcp_socket();
  set_option(fd, SOL_SOCKET, SO_LINGER, linger{.l_onoff = 1, .l_linger = 0});
  const sockaddr_in address = loopback(port);
  const int result = connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address);
  if (result < 0 && errno != EINPROGRESS) { require(result, "connect"); }
  return fd;
}

void Poller::control(int operation, int fd, std::uint32_t events, void* owner) {
  epoll_event event{.events = events, .data = {.ptr = owner}};
  require(epoll_ctl(epoll_.get(), operation, fd, &event), "epoll_ctl");
}

std::span<const epoll_event> Poller::wait(int timeout_ms) {
  const int count = epoll_wait(epoll_.get(), ready_.data(), kReadyMax, timeout_ms);
  return {ready_.data(), count < 0 ? 0 : static_cast<std::size_t>(count)};
}

TlsContext make_tls_context() {
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  if (!context) { throw std::runtime_error("OpenSSL cannot create a context"); }
  SSL_CTX_set_mode(context.get(), SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  return context;
}

Socket::Socket(Descriptor fd, Poller* poller, void* owner, ssl_ctx_st* tls)
    : fd_(std::move(fd)), poller_(poller), owner_(owner), tls_(tls != nullptr ? SSL_new(tls) : nullptr, SSL_free) {
  if (tls != nullptr && (!tls_ || SSL_set_fd(tls_.get(), fd_.get()) != 1)) {
    throw std::runtime_error("OpenSSL cannot create a connection");
  }
  if (poller_ != nullptr) { poller_->control(EPOLL_CTL_ADD, fd_.get(), EPOLLIN | EPOLLOUT, owner_); }
}

Socket::Handshake Socket::handshake() {
  const int result = tls_ ? SSL_connect(tls_.get()) : 1;
  if (result == 1) { return Handshake::done; }
  return SSL_get_error(tls_.get(), result) == SSL_ERROR_WANT_READ ? Handshake::pending : Handshake::failed;
}

std::optional<std::string_view> Socket::read(std::span<char> buffer) {
  const ssize_t size = tls_ ? SSL_read(tls_.get(), buffer.data(), static_cast<int>(buffer.size()))
                            : recv(fd_.get(), buffer.data(), buffer.size(), 0);
  if (size > 0) { return std::string_view{buffer.data(), static_cast<std::size_t>(size)}; }
  const bool is_open =
      tls_ ? SSL_get_error(tls_.get(), static_cast<int>(size)) == SSL_ERROR_WANT_READ : size < 0 && errno == EAGAIN;
  return is_open ? std::optional{std::string_view{}} : std::nullopt;
}

void Socket::flush() {
  if (!output_.empty()) {
    const ssize_t size = tls_ ? SSL_write(tls_.get(), output_.data(), static_cast<int>(output_.size()))
                              : send(fd_.get(), output_.data(), output_.size(), 0);
    if (size > 0) { output_.erase(0, static_cast<std::size_t>(size)); }
  }
  const bool has_backlog = !output_.empty();
  if (std::exchange(awaits_writable_, has_backlog) != has_backlog && poller_ != nullptr) {
    poller_->control(EPOLL_CTL_MOD, fd_.get(), has_backlog ? EPOLLIN | EPOLLOUT : EPOLLIN, owner_);
  }
}

Traffic Socket::traffic() const {
  tcp_info info{};
  socklen_t size = sizeof info;
  require(getsockopt(fd_.get(), IPPROTO_TCP, TCP_INFO, &info, &size), "getsockopt");
  return {.bytes = info.tcpi_bytes_received, .segments = info.tcpi_data_segs_in};
}

}  // namespace weir::bench::live
