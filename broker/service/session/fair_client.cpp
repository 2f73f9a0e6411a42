#include "broker/service/session/fair_client.hpp"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <string>

#include "broker/service/quota/fair_refusal.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// The time for a health check to arrive. Others find their place sooner.
constexpr std::uint32_t kHealthCheckMs = 1000;
/// The longest that a refusal is held back. A connection then brings no more than one a second.
constexpr std::chrono::seconds kHeldBackMax{1};

ClientPlace place_of(const ServiceState& server, const asio::ip::tcp::socket& socket) {
  boost::system::error_code gone;
  const auto peer = socket.remote_endpoint(gone);
  return server.budget.places().of(gone ? std::string{} : client_text(peer.address()));
}

}  // namespace

std::string client_text(const asio::ip::address& address) {
  const auto text = [](const auto& bytes, std::size_t size) {
    return std::string(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(size));
  };
  constexpr std::size_t kNetworkBytes = 8;
  if (address.is_v4()) { return text(address.to_v4().to_bytes(), 4); }
  const auto v6 = address.to_v6();
  if (v6.is_v4_mapped()) { return text(asio::ip::make_address_v4(asio::ip::v4_mapped, v6).to_bytes(), 4); }
  return text(v6.to_bytes(), kNetworkBytes);
}

FairClient::FairClient(ServiceState& server, const asio::ip::tcp::socket& socket)
    : server_(server),
      address_(place_of(server, socket)),
      connection_(server.budget.connections()),
      authenticated_(server.budget.authenticated()),
      writes_(server.budget.writes()) {
  writes_.belongs_to(address_);
  connection_.belongs_to(address_);
  connection_.add(1);
  const FairPool& open = server.budget.connections();
  const std::size_t connections_max = server.config.limits.connections_max;
  seat_ = seat_of(open.held(), open.held_by(address_), connections_max);
  may_await_token_ = may_await_token(open.held(), open.held_by(address_), connections_max);
}

std::uint32_t FairClient::header_timeout_ms() const {
  const std::uint32_t usual_ms = server_.config.limits.header_timeout_ms;
  return seat_ == Seat::normal ? usual_ms : std::min(usual_ms, kHealthCheckMs);
}

void FairClient::serves(const Caller& caller) {
  writes_.belongs_to(caller ? server_.budget.places().of(caller->name) : address_);
  const bool is_counted = authenticated_.held() > 0 && authenticated_.client() == place();
  if (caller && !is_counted && seat_ != Seat::none) { take_seat(caller); }
}

void FairClient::take_seat(const Caller& caller) {
  const FairPool& principals = server_.budget.authenticated();
  // Clients without a token must not cost a principal the seat that its connection has already.
  const bool has_seat = seat_ == Seat::normal;
  const std::size_t free =
      free_beside(has_seat ? principals.held() - authenticated_.held() : server_.budget.connections().held() - 1);
  const auto is_granted_to = [&](Rank rank) {
    return grants_connection(rank, principals.held_by(place()), free, server_.config.limits.connections_max);
  };
  if (!is_granted_to(Rank::user) && !(allows(caller, wire::Verb::admin, {}) && is_granted_to(Rank::admin))) {
    seat_ = Seat::health_checks;
    return;
  }
  // The last tenth does not count for the address, which is the same for everybody behind a proxy.
  if (!has_seat) { connection_.belongs_to(place()); }
  seat_ = Seat::normal;
  authenticated_.belongs_to(place());
  if (authenticated_.held() == 0) { authenticated_.add(1); }
}

bool FairClient::yield_connection() {
  if (authenticated_.held() == 0) { return false; }
  const FairPool& principals = server_.budget.authenticated();
  if (!exceeds_connection_quota(principals.held_by(authenticated_.client()), free_beside(principals.held()))) {
    return false;
  }
  authenticated_.clear();  // at once, or the principal's other connections would yield too
  seat_ = Seat::none;
  return true;
}

std::size_t FairClient::free_beside(std::size_t taken) const {
  const std::size_t connections_max = server_.config.limits.connections_max;
  return connections_max - std::min(connections_max, taken);
}

std::string FairClient::connection_counts() const {
  const FairPool& open = server_.budget.connections();
  return std::to_string(open.held()) + " of " + std::to_string(server_.config.limits.connections_max) + " are open, " +
         std::to_string(open.held_by(address_)) + " from this address, " +
         std::to_string(server_.budget.authenticated().held_by(place())) + " of this principal";
}

Decision FairClient::admit_write() const {
  const FairPool::Ruling ruling = rule();
  if (ruling.admission == Admission::granted) { return {}; }
  return std::unexpected(refusal(ruling));
}

asio::awaitable<void> FairClient::hold_back(std::uint32_t retry_after_ms) {
  const auto now = std::chrono::steady_clock::now();
  if (now < expected_) {
    const auto executor = co_await asio::this_coro::executor;
    asio::steady_timer timer(executor, std::min(expected_, now + kHeldBackMax));
    co_await timer.async_wait(asio::as_tuple(asio::use_awaitable));
  }
  expected_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(retry_after_ms);
}

}  // namespace weir::broker
