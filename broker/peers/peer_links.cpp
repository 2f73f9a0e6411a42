#include "broker/peers/peer_links.hpp"

#include <boost/asio/post.hpp>
#include <utility>

#include "broker/peers/peer_dialler.hpp"
#include "broker/peers/peer_listener.hpp"
#include "broker/peers/peer_port.hpp"

namespace weir::broker {

namespace asio = boost::asio;

class PeerLinks::Impl {
 public:
  Impl(PeerLinksConfig config, asio::any_io_executor io, asio::any_io_executor core, const Log& log,
       AfterTurn after_turn)
      : port(std::make_shared<PeerPort>(std::move(config), std::move(io), std::move(core), log, std::move(after_turn))),
        listener(std::make_shared<PeerListener>(port)) {
    for (const Peer& peer : port->config.peers) { port->add_outlet(peer); }
  }
  // Diallers and port own each other, so break the cycle.
  ~Impl() { port->outlets.clear(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  std::shared_ptr<PeerPort> port;
  std::shared_ptr<PeerListener> listener;
};

PeerLinks::PeerLinks(PeerLinksConfig config, asio::any_io_executor io, asio::any_io_executor core, const Log& log,
                     AfterTurn after_turn)
    : impl_(std::make_shared<Impl>(std::move(config), std::move(io), std::move(core), log, std::move(after_turn))) {}

PeerLinks::~PeerLinks() = default;

std::expected<void, std::string> PeerLinks::listen() {
  return impl_->listener->listen();
}

std::uint16_t PeerLinks::port() const {
  return impl_->listener->port();
}

void PeerLinks::start(PeerHandler& handler) {
  impl_->port->handler = &handler;
  std::vector<std::shared_ptr<PeerDialler>> diallers;
  for (const auto& [id, outlet] : impl_->port->outlets) { diallers.push_back(outlet.dialler); }
  asio::post(impl_->port->io, [impl = impl_, diallers = std::move(diallers)] {
    impl->listener->start();
    for (const auto& dialler : diallers) { dialler->start(); }
  });
}

void PeerLinks::dial(const std::string& node, const std::vector<std::string>& addresses) {
  std::vector<Endpoint> endpoints;
  for (const std::string& address : addresses) {
    if (auto endpoint = values::parse_address(address)) { endpoints.push_back(*std::move(endpoint)); }
  }
  impl_->port->dial(node, std::move(endpoints));
}

void PeerLinks::disconnect(raft::NodeId node) {
  const auto known = impl_->port->outlets.find(node);
  const bool is_up = known != impl_->port->outlets.end() && known->second.up;
  asio::post(impl_->port->io, [impl = impl_, node, dialler = is_up ? known->second.dialler : nullptr] {
    const std::string why = "its data must be checked in a new handshake";
    impl->listener->hang_up(node, why);
    if (dialler) { dialler->end_session(why); }
  });
}

std::string PeerLinks::reached_at(raft::NodeId node) const {
  const auto known = impl_->port->outlets.find(node);
  return known != impl_->port->outlets.end() && known->second.up ? known->second.address : std::string();
}

void PeerLinks::set_proof(tls::SharedProof proof) {
  if (!proof) { return; }
  impl_->port->has_proof = true;
  asio::post(impl_->port->io, [port = impl_->port, proof = std::move(proof)] { port->proof = proof; });
}

std::vector<std::string> PeerLinks::plain_peers() const {
  return impl_->port->plain_peers();
}

std::vector<Unreached> PeerLinks::unreached() const {
  return impl_->port->unreached();
}

Sent PeerLinks::send(raft::NodeId to, wire::PeerMessage message) {
  PeerPort& port = *impl_->port;
  const auto found = port.outlets.find(to);
  if (found == port.outlets.end() || !found->second.up || port.handler == nullptr) { return Sent::dropped; }
  PeerPort::Outlet& outlet = found->second;
  const std::size_t cost = outbound_cost(message);
  // Bulk leaves the last part of the queue to heartbeats and their replies.
  constexpr std::size_t kKeptShare = 64;
  const std::size_t kept = is_bulk(message) ? port.config.queue_bytes_max / kKeptShare : 0;
  if (outlet.queued_bytes->load(std::memory_order_relaxed) + cost + kept > port.config.queue_bytes_max) {
    return Sent::dropped;
  }
  outlet.queued_bytes->fetch_add(cost, std::memory_order_relaxed);
  outlet.outbox.push_back({std::move(message), cost});
  port.flush_after_turn();
  return Sent::queued;
}

void PeerLinks::stop(std::move_only_function<void()> stopped) {
  impl_->port->handler = nullptr;
  asio::post(impl_->port->io, [impl = impl_, stopped = std::move(stopped)]() mutable {
    impl->port->stopping = true;
    impl->listener->stop();
    for (const auto& [id, outlet] : impl->port->outlets) { outlet.dialler->stop(); }
    impl->port->when_idle(std::move(stopped));
  });
}

}  // namespace weir::broker
