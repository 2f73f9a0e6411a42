#include "broker/service/listener.hpp"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

#include "broker/runtime/hop.hpp"
#include "broker/runtime/tcp_options.hpp"
#include "broker/service/quota/fair_refusal.hpp"

namespace weir::broker {

namespace asio = boost::asio;
using asio::ip::tcp;
using Code = boost::system::error_code;

namespace {

/// The usual cause is a lack of file descriptors, so give open connections time to end.
constexpr auto kAcceptPause = std::chrono::milliseconds(100);

std::unexpected<std::string> cannot(const char* what, const Port& port, const Code& ec) {
  const bool is_elsewhere = ec == boost::system::errc::address_not_available;
  return std::unexpected("cannot " + std::string(what) + " " + port.name + " " + port.address + ":" +
                         std::to_string(port.number) + ": " + ec.message() +
                         (is_elsewhere ? "; set --" + port.name + " to an address of this machine"
                                       : "; stop what uses it, or set another --" + port.name + " HOST:PORT"));
}

/// What the kernel buffers for a client that does not read. By default, this could be megabytes for each.
constexpr int kUnsentBytesMax = 128 << 10;

/// Best effort: the client may be gone, and nobody waits for it.
void turn_away(tcp::socket socket, const std::string& bytes) {
  Code ignored;
  socket.non_blocking(true, ignored);
  socket.write_some(asio::buffer(bytes), ignored);
  socket.shutdown(tcp::socket::shutdown_send, ignored);
}

/// Every socket that is accepted has these options, without system calls of its own.
void set_inherited_options(tcp::acceptor& acceptor, const ServiceConfig& config) {
  Code ignored;
  acceptor.set_option(tcp::no_delay(true), ignored);
  // A client that vanished without closing acknowledges nothing (FAULTS 79). One that accepts no data has the same time
  // limit.
  set_tcp_option(acceptor.native_handle(), TCP_USER_TIMEOUT, static_cast<int>(config.limits.stalled_write_ms));
  // A stream of bare payloads has no heartbeats that would need acknowledgement, so the kernel probes the client.
  const int silence_s = std::max(1, static_cast<int>(config.limits.heartbeat_ms / 1000));
  acceptor.set_option(asio::socket_base::keep_alive(true), ignored);
  set_tcp_option(acceptor.native_handle(), TCP_KEEPIDLE, silence_s);
  set_tcp_option(acceptor.native_handle(), TCP_KEEPINTVL, silence_s);
  set_tcp_option(acceptor.native_handle(), TCP_NOTSENT_LOWAT, kUnsentBytesMax);
}

}  // namespace

Listener::Listener(Port port, std::vector<std::shared_ptr<NetThread>> threads)
    : port_(std::move(port)),
      server_(threads.front()->server_ptr()),
      threads_(std::move(threads)),
      acceptor_(threads_.front()->net()) {}

std::expected<std::uint16_t, std::string> Listener::start() {
  Code ec;
  const auto address = asio::ip::make_address(port_.address, ec);
  if (ec) { return cannot("understand the address of", port_, ec); }
  const tcp::endpoint endpoint(address, port_.number);
  acceptor_.open(endpoint.protocol(), ec);
  if (!ec) { acceptor_.set_option(asio::socket_base::reuse_address(true), ec); }
  if (!ec) { set_inherited_options(acceptor_, server_->config); }
  if (!ec) { acceptor_.bind(endpoint, ec); }
  if (!ec) { acceptor_.listen(asio::socket_base::max_listen_connections, ec); }
  const std::uint16_t number = ec ? std::uint16_t{0} : acceptor_.local_endpoint(ec).port();
  if (ec) { return cannot("listen on", port_, ec); }
  spawn(acceptor_.get_executor(), accept(shared_from_this()));
  return number;
}

void Listener::stop() {
  asio::post(acceptor_.get_executor(), [self = shared_from_this()] {
    Code ignored;
    self->acceptor_.close(ignored);
  });
}

bool Listener::full() const {
  // The last ones may only ask for the node's health, see seat_of().
  const std::size_t most = server_->config.limits.connections_max + kHealthSeats;
  return server_->metrics.connections_open.load(std::memory_order_relaxed) >= most;
}

void Listener::hand_over(tcp::socket socket, std::size_t number) {
  // Counted before the next connection is accepted, so that the limit is exact.
  server_->metrics.connections_open.fetch_add(1, std::memory_order_relaxed);
  const auto& thread = threads_[number % threads_.size()];
  asio::post(thread->net(), [self = shared_from_this(), thread, socket = std::move(socket)]() mutable {
    auto session = std::make_shared<ClientSession>(thread, socket);
    self->port_.serve(std::move(socket), std::move(session));
  });
}

asio::awaitable<void> Listener::accept(std::shared_ptr<Listener> self) {
  asio::steady_timer pause(self->acceptor_.get_executor());
  for (std::size_t number = 0; self->acceptor_.is_open(); ++number) {
    // The socket runs on its net thread from the start.
    tcp::socket socket(self->threads_[number % self->threads_.size()]->net());
    const auto [ec] = co_await self->acceptor_.async_accept(socket, asio::as_tuple(asio::use_awaitable));
    if (ec == asio::error::operation_aborted) { co_return; }
    LimitLog& limit_log = *self->server_->config.limit_log;
    if (ec) {
      if (ec == asio::error::no_descriptors || ec == boost::system::errc::too_many_files_open_in_system) {
        limit_log.report(Limit::open_files, {.detail = ec.message()});
      }
      pause.expires_after(kAcceptPause);
      co_await pause.async_wait(asio::as_tuple(asio::use_awaitable));
      continue;
    }
    if (self->full()) {
      self->server_->metrics.connections_refused.fetch_add(1, std::memory_order_relaxed);
      Code gone;
      limit_log.report(Limit::connections, {.from = address_text(socket.remote_endpoint(gone)),
                                            .detail = "those for health checks are taken too"});
      // Without a handshake, the client of an encrypted port could not read the reason.
      if (!self->threads_.front()->encryption().clients) {
        turn_away(std::move(socket), self->port_.refusal_text(too_many_connections()));
      }
      continue;
    }
    self->hand_over(std::move(socket), number);
  }
}

}  // namespace weir::broker
