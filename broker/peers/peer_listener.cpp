#include "broker/peers/peer_listener.hpp"

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>
#include <variant>

#include "broker/peers/peer_dialler.hpp"
#include "broker/runtime/hop.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

/// How many messages are passed to the core at once: as many of the smallest as one staging buffer holds.
constexpr std::size_t kBatchMessagesMax = 512;
/// Reading pauses when the core has this much left to take: two of the largest frames.
constexpr std::size_t kInboundBytesMax = 2 * wire::kFrameBytesMax;
/// How long to wait if no file descriptor is free (FAULTS 55).
constexpr std::chrono::milliseconds kAcceptPause{100};
/// The first byte of TLS. No frame begins with it: that is the low byte of its length, which is a multiple of 8.
constexpr std::uint8_t kTlsHandshake = 0x16;
/// Simultaneous connections under one member's name: the member, its wiped folder, and strangers who know the name.
constexpr std::ptrdiff_t kIncarnationsMax = 4;

[[nodiscard]] std::string text_of(const tcp::endpoint& endpoint) {
  return Endpoint{endpoint.address().to_string(), endpoint.port()}.text();
}

/// Checks what a member sends on a connection that it dialled. The error names what is not allowed.
[[nodiscard]] std::expected<void, std::string> check_message(raft::NodeId peer, const wire::PeerMessage& message) {
  if (std::holds_alternative<wire::Hello>(message)) { return std::unexpected("a second hello"); }
  if (std::holds_alternative<wire::Welcome>(message)) { return std::unexpected("a welcome without a hello"); }
  const auto* raft_message = std::get_if<raft::Message>(&message);
  if (raft_message != nullptr && raft_message->from != peer) {
    return std::unexpected("a message in another member's name");
  }
  return {};
}

}  // namespace

PeerListener::PeerListener(std::shared_ptr<PeerPort> port)
    : port_(std::move(port)), acceptor_(port_->io), pause_(port_->io) {}

std::expected<void, std::string> PeerListener::listen() {
  const Endpoint& at = port_->config.listen;
  boost::system::error_code code;
  const tcp::endpoint endpoint(asio::ip::make_address(at.host, code), at.port);
  if (!code) { acceptor_.open(endpoint.protocol(), code); }
  if (!code) { acceptor_.set_option(tcp::acceptor::reuse_address(true), code); }
  if (!code) { acceptor_.bind(endpoint, code); }
  if (!code) { acceptor_.listen(asio::socket_base::max_listen_connections, code); }
  if (!code) { return {}; }
  const std::string cure =
      code == asio::error::address_in_use ? "; is another weir running here? choose another address with --raft" : "";
  return std::unexpected("cannot listen for members on " + at.text() + ": " + code.message() + cure);
}

std::uint16_t PeerListener::port() const {
  boost::system::error_code code;
  return acceptor_.local_endpoint(code).port();
}

void PeerListener::start() {
  port_->spawn(accept(shared_from_this()), "peer listener");
}

void PeerListener::stop() {
  boost::system::error_code ignored;
  acceptor_.close(ignored);
  pause_.cancel();
  for (const Stranger& stranger : strangers_) { stranger.socket->close("this node is stopping"); }
  for (const auto& [id, socket] : members_) { socket->close("this node is stopping"); }
}

void PeerListener::hang_up(raft::NodeId node, const std::string& why) {
  for (const auto& [caller, socket] : members_) {
    if (caller.node == node) { socket->close(why); }
  }
}

asio::awaitable<void> PeerListener::accept(std::shared_ptr<PeerListener> self) {
  while (!self->port_->stopping) {
    tcp::endpoint from;
    auto [code, socket] = co_await self->acceptor_.async_accept(from, kAwait);
    if (self->port_->stopping) { break; }
    if (code) {
      if (code == asio::error::no_descriptors) { self->port_->config.limit_log->report(Limit::open_files, {}); }
      self->port_->log.warn("cannot accept a member's connection", {{"why", code.message()}});
      self->pause_.expires_after(kAcceptPause);
      co_await self->pause_.async_wait(kAwait);
      continue;
    }
    if (self->strangers_.size() >= self->port_->config.handshakes_max) { self->turn_one_away(); }
    auto accepted = std::make_shared<PeerSocket>(std::move(socket));
    accepted->tune(self->port_->config.silence_max);
    self->strangers_.push_back({accepted, self->port_->handshakes.expects(from.address())});
    self->port_->spawn(serve(self, accepted, text_of(from)), "peer connection");
  }
}

// Members shake hands within a few round trips, so whoever has waited longest is hardly one. But strangers may come
// faster than a member's round trips, so those from other addresses go first.
void PeerListener::turn_one_away() {
  const auto elsewhere = std::ranges::find(strangers_, false, &Stranger::is_expected);
  const auto one = elsewhere == strangers_.end() ? strangers_.begin() : elsewhere;
  one->socket->close("too many connections wait for their handshake", Limit::peer_handshakes);
  strangers_.erase(one);
}

asio::awaitable<void> PeerListener::serve(std::shared_ptr<PeerListener> self, std::shared_ptr<PeerSocket> socket,
                                          std::string address) {
  socket->close_after(self->port_->config.handshake_timeout);
  const auto peer = co_await handshake(self, socket);
  std::erase_if(self->strangers_, [&socket](const Stranger& stranger) { return stranger.socket == socket; });
  if (!peer) {
    if (!self->port_->stopping && !peer.error().text.empty()) { self->log_refused(address, peer.error()); }
    socket->close(peer.error().text);
    co_return;
  }
  socket->lift_deadline();
  const raft::NodeId id = wire::node_id(peer->node);
  const Channel channel = socket->channel();
  const bool is_admitted = self->admit(*peer, socket);
  if (!is_admitted) {
    self->log_refused(address,
                      {PeerFault::Kind::bad, "'" + peer->node + "' is already connected, with several data folders",
                       Limit::peer_copies});
    socket->close("too many connections under one name");
    asio::post(self->port_->core, [port = self->port_, id, channel] { port->lose_caller(id, channel); });
    co_return;
  }
  self->port_->log.debug("connection from peer", {{"peer", peer->node}, {"address", address}});
  // The peer is running, so dial it now instead of waiting for the next attempt.
  asio::post(self->port_->core, [port = self->port_, id, channel] {
    const auto known = port->outlets.find(id);
    if (known == port->outlets.end()) { return; }
    asio::post(port->io, [dialler = known->second.dialler, channel] {
      if (channel == Channel::proved) { dialler->end_plain(); }
      dialler->dial_now();
    });
  });
  const PeerFault end = co_await receive(self, socket, *peer);
  self->log_end(address, peer->node, end);
  socket->close(end.text);
  asio::post(self->port_->core, [port = self->port_, id, channel] { port->lose_caller(id, channel); });
  const auto current = self->members_.find({id, peer->incarnation});
  if (current != self->members_.end() && current->second == socket) { self->members_.erase(current); }
}

asio::awaitable<std::expected<tls::SharedProof, PeerFault>> PeerListener::prove(std::shared_ptr<PeerListener> self,
                                                                                std::shared_ptr<PeerSocket> socket) {
  const tls::SharedProof proof = self->port_->proof;
  if (!proof) { co_return tls::SharedProof{}; }
  const auto first = co_await PeerSocket::peek(socket);
  if (!first) { co_return std::unexpected(first.error()); }
  if (*first != kTlsHandshake) {
    if (self->port_->config.proof_rule == ProofRule::accept) { co_return tls::SharedProof{}; }
    co_return std::unexpected(PeerFault{PeerFault::Kind::bad, "it shows no proof that it is a member"});
  }
  boost::system::error_code gone;
  const asio::ip::address from = socket->socket().remote_endpoint(gone).address();
  if (!self->port_->handshakes.begin(from, std::chrono::steady_clock::now())) {
    co_return std::unexpected(PeerFault{
        PeerFault::Kind::bad, "too many have just failed to prove that they are members", Limit::peer_authentication});
  }
  proof->encrypt_as_callee(socket->stream(), self->port_->config.name);
  const auto shaken = co_await PeerSocket::shake_hands(socket, proof);
  if (!shaken) { co_return std::unexpected(shaken.error()); }
  self->port_->handshakes.succeeded(from);
  co_return proof;
}

asio::awaitable<std::expected<wire::Hello, PeerFault>> PeerListener::handshake(std::shared_ptr<PeerListener> self,
                                                                               std::shared_ptr<PeerSocket> socket) {
  const auto proof = co_await prove(self, socket);
  if (!proof) { co_return std::unexpected(proof.error()); }
  auto first = co_await PeerSocket::read(socket, wire::kHandshakeBytesMax);
  if (!first) {
    PeerFault fault = first.error();
    // A member that only wanted to know whether its proof is taken (PeerDialler::ask_for_proof): no refusal to log.
    if (*proof && fault.kind == PeerFault::Kind::gone && socket->closed_why().empty()) { fault.text.clear(); }
    co_return std::unexpected(std::move(fault));
  }
  auto* hello = std::get_if<wire::Hello>(&*first);
  if (hello == nullptr) { co_return std::unexpected(PeerFault{PeerFault::Kind::bad, "it did not begin with a hello"}); }
  if (*proof) {
    if (const auto proved = (*proof)->proves(socket->stream(), hello->node); !proved) {
      co_return std::unexpected(PeerFault{PeerFault::Kind::bad, proved.error()});
    }
  }
  const std::shared_ptr<PeerPort> port = self->port_;
  const Channel channel = socket->channel();
  auto admit = [port, channel, caller = *hello] { return port->admit_caller(caller, channel); };
  auto welcome = co_await hop<std::optional<wire::Welcome>>(port->core, std::move(admit));
  if (!welcome) { co_return std::unexpected(PeerFault{PeerFault::Kind::gone, "this node is stopping"}); }
  const std::string refusal = welcome->refusal;
  wire::PeerMessage answer = std::move(*welcome);
  const auto sent = co_await PeerSocket::write(socket, std::move(answer));
  if (!refusal.empty()) {
    co_return std::unexpected(PeerFault{PeerFault::Kind::bad, "'" + hello->node + "' is refused: " + refusal});
  }
  if (!sent) {
    asio::post(port->core, [port, channel, id = wire::node_id(hello->node)] { port->lose_caller(id, channel); });
    co_return std::unexpected(sent.error());
  }
  co_return std::move(*hello);
}

asio::awaitable<PeerFault> PeerListener::receive(std::shared_ptr<PeerListener> self, std::shared_ptr<PeerSocket> socket,
                                                 wire::Hello peer) {
  const raft::NodeId id = wire::node_id(peer.node);
  socket->on_progress([port = self->port_, id](wire::FrameType type) {
    asio::dispatch(port->core, [port, id, type] {
      if (port->handler != nullptr) { port->handler->peer_is_sending(id, type); }
    });
  });
  std::vector<wire::PeerMessage> batch;
  std::size_t handed_over = 0;
  for (;;) {
    auto message = co_await PeerSocket::read(socket, wire::kFrameBytesMax);
    if (!message) { co_return message.error(); }
    if (auto checked = check_message(id, *message); !checked) {
      co_return PeerFault{PeerFault::Kind::bad, checked.error()};
    }
    handed_over += outbound_cost(*message);
    batch.push_back(std::move(*message));
    if (socket->has_frame() && batch.size() < kBatchMessagesMax) { continue; }
    self->hand_over(id, {.incarnation = peer.incarnation, .boot_nonce = peer.boot_nonce}, std::exchange(batch, {}));
    if (handed_over < kInboundBytesMax) { continue; }
    // Passes once through the core's queue: the core has then taken everything that was handed over before.
    co_await asio::post(self->port_->core, asio::use_awaitable);
    handed_over = 0;
  }
}

void PeerListener::hand_over(raft::NodeId peer, PeerLife life, std::vector<wire::PeerMessage> messages) {
  asio::dispatch(port_->core, [port = port_, peer, life, messages = std::move(messages)]() mutable {
    for (wire::PeerMessage& message : messages) {
      if (port->handler != nullptr) { port->handler->peer_message(peer, life, std::move(message)); }
    }
  });
}

bool PeerListener::admit(const wire::Hello& peer, const std::shared_ptr<PeerSocket>& socket) {
  const raft::NodeId node = wire::node_id(peer.node);
  const auto first = members_.lower_bound({node, 0});
  const auto last = members_.upper_bound({node, std::numeric_limits<std::uint64_t>::max()});
  auto current = members_.find({node, peer.incarnation});
  if (current == members_.end()) {
    if (std::distance(first, last) >= kIncarnationsMax) { return false; }
    current = members_.try_emplace({node, peer.incarnation}).first;
  } else {
    current->second->close("the peer has connected again");
  }
  current->second = socket;
  return true;
}

void PeerListener::log_refused(const std::string& address, const PeerFault& fault) {
  if (fault.limit) { port_->config.limit_log->report(*fault.limit, {.from = address, .detail = fault.text}); }
  if (const auto unlogged = refusal_lines_.admit()) {
    port_->log.warn("connection to the peer port refused",
                    {{"address", address}, {"why", fault.text}, {"unlogged_before", *unlogged}});
  }
}

void PeerListener::log_end(const std::string& address, const std::string& peer, const PeerFault& fault) {
  if (fault.limit) {
    port_->config.limit_log->report(*fault.limit, {.from = address, .by = peer, .detail = fault.text});
  }
  if (fault.kind != PeerFault::Kind::bad) {
    port_->log.debug("connection from peer ended", {{"peer", peer}, {"why", fault.text}});
  } else if (violation_lines_.admit()) {
    port_->log.warn("peer sent what no member sends; connection closed",
                    {{"peer", peer}, {"address", address}, {"why", fault.text}});
  }
}

}  // namespace weir::broker
