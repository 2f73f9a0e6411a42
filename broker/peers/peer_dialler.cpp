#include "broker/peers/peer_dialler.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <functional>
#include <optional>
#include <utility>
#include <variant>

#include "broker/runtime/hop.hpp"
#include "broker/runtime/member_names.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

/// The size of one gather write: enough to make a system call worthwhile, and short enough not to delay heartbeats.
constexpr std::size_t kGatherBytesMax = std::size_t{1} << 20U;
/// The number of buffers that Asio passes to one system call.
constexpr std::size_t kGatherPartsMax = 64;
/// Up to this size, copying frames together costs less than an operation of Asio. TLS puts as much into one record.
constexpr std::size_t kSmallWriteBytes = std::size_t{16} << 10U;
/// How long a connection may stay plain between two tries to encrypt it.
constexpr std::chrono::hours kPlainTimeMax{1};

}  // namespace

PeerDialler::PeerDialler(std::shared_ptr<PeerPort> port, Peer peer, std::shared_ptr<QueuedBytes> queued_bytes)
    : port_(std::move(port)),
      peer_(std::move(peer)),
      addresses_{peer_.raft},
      id_(wire::node_id(peer_.name)),
      queued_bytes_(std::move(queued_bytes)),
      pause_(port_->io),
      plain_time_(port_->io),
      jitter_(static_cast<std::minstd_rand::result_type>(port_->config.seed ^ id_.value)),
      backoff_(port_->config.backoff_min),
      choice_(port_->config.proof_rule) {}

void PeerDialler::start() {
  port_->spawn(run(shared_from_this()), "dialler of " + peer_.name);
}

void PeerDialler::stop() {
  pause_.cancel();
  end_session("this node is stopping");
}

void PeerDialler::end_session(const std::string& why) {
  plain_time_.cancel();
  for (const auto& socket : {socket_, trial_}) {
    if (socket) { socket->close(why); }
  }
}

void PeerDialler::dial_now() {
  backoff_ = port_->config.backoff_min;
  pause_.cancel();
}

void PeerDialler::end_plain() {
  if (!is_up_ || !port_->proof || socket_->channel() == Channel::proved) { return; }
  socket_->close("it can prove that it is a member; it is called again with proof");
}

void PeerDialler::dial_at(const std::vector<Endpoint>& addresses) {
  const std::vector<Endpoint> before = std::exchange(addresses_, addresses);
  if (addresses_.empty()) {
    pause_.cancel();
    end_session("it is no longer dialled");
    return;
  }
  // An address that has come to the front is news, which need not wait for an attempt to time out.
  const bool has_news = before.empty() || before.front() != addresses_.front();
  if (std::ranges::count(addresses_, peer_.raft) > 0 && (is_up_ || !has_news)) { return; }
  if (std::exchange(peer_.raft, addresses_.front()) != addresses_.front()) {
    end_session("the member has moved to " + peer_.raft.text());
  }
  dial_now();
}

bool PeerDialler::is_dialling(const Endpoint& address) const {
  return !port_->stopping && !addresses_.empty() && peer_.raft == address;
}

void PeerDialler::take_next_address() {
  const auto place = static_cast<std::size_t>(std::ranges::find(addresses_, peer_.raft) - addresses_.begin());
  peer_.raft = addresses_[(place + 1) % addresses_.size()];
}

asio::awaitable<void> PeerDialler::run(std::shared_ptr<PeerDialler> self) {
  while (!self->port_->stopping && !self->addresses_.empty()) {
    const Endpoint address = self->peer_.raft;
    self->socket_ = std::make_shared<PeerSocket>(tcp::socket(self->port_->io));
    self->choice_.begin(self->port_->proof);
    const std::size_t turn = self->choice_.turn();
    const auto began = std::chrono::steady_clock::now();
    const std::string why = co_await session(self);
    self->end_session(why);
    if (self->port_->stopping) { break; }
    if (self->is_up_ || self->is_dialling(address)) { self->log_end(turn, why); }
    // All proofs are tried at one address before the next.
    if (!self->is_up_ && self->is_dialling(address) && self->choice_.turn() == 0) { self->take_next_address(); }
    // A connection that lasted resets the backoff; one that was cut at once does not.
    const bool held = self->is_up_ && std::chrono::steady_clock::now() - began > self->port_->config.backoff_max;
    if (held) { self->backoff_ = self->port_->config.backoff_min; }
    self->is_up_ = false;
    self->drop_queue();
    if (self->addresses_.empty()) { break; }
    self->pause_.expires_after(self->next_pause());
    co_await self->pause_.async_wait(kAwait);
  }
  self->drop_queue();
  asio::post(self->port_->core, [port = self->port_, id = self->id_] { port->remove_outlet(id); });
}

asio::awaitable<std::string> PeerDialler::session(std::shared_ptr<PeerDialler> self) {
  const std::shared_ptr<PeerSocket> socket = self->socket_;
  const auto connected = co_await connect(self, socket);
  if (!connected) {
    self->choice_.found_nobody();
    co_return connected.error();
  }
  const auto welcomed = co_await handshake(self, socket);
  if (!welcomed) { co_return welcomed.error(); }
  self->last_failures_.clear();
  self->port_->log.info("connected to peer", {{"peer", self->peer_.name},
                                              {"address", self->peer_.raft.text()},
                                              {"encrypted", socket->channel() == Channel::proved ? "yes" : "no"}});
  if (socket->channel() == Channel::plain && self->port_->proof) {
    self->port_->spawn(ask_for_proof(self, socket), "asking " + self->peer_.name + " for its proof");
  }
  const std::string why = co_await watch(socket);
  asio::post(self->port_->core, [port = self->port_, id = self->id_] { port->lose_callee(id); });
  co_return why;
}

asio::awaitable<std::expected<void, std::string>> PeerDialler::connect(std::shared_ptr<PeerDialler> self,
                                                                       std::shared_ptr<PeerSocket> socket) {
  const Endpoint address = self->peer_.raft;
  const std::function<bool()> is_wanted = [self, address] { return self->is_dialling(address); };
  const auto endpoints = co_await resolve_member(address, is_wanted);
  if (!endpoints) { co_return std::unexpected(endpoints.error()); }
  if (!is_wanted()) { co_return std::unexpected("it is no longer dialled there"); }
  // When all members restart at once, none has proved itself yet, and strangers could keep them apart.
  for (const tcp::endpoint& endpoint : *endpoints) { self->port_->handshakes.expect(endpoint.address()); }
  socket->close_after(self->port_->config.connect_timeout);
  const auto [code, endpoint] = co_await asio::async_connect(socket->socket(), *endpoints, kAwait);
  if (code) { co_return std::unexpected(socket->closed_why().empty() ? code.message() : socket->closed_why()); }
  socket->tune(self->port_->config.silence_max);
  co_return std::expected<void, std::string>{};
}

asio::awaitable<std::expected<void, std::string>> PeerDialler::handshake(std::shared_ptr<PeerDialler> self,
                                                                         std::shared_ptr<PeerSocket> socket) {
  const std::shared_ptr<PeerPort> port = self->port_;
  socket->close_after(port->config.handshake_timeout);
  const auto welcome = co_await greet(self, socket);
  if (!welcome) {
    self->choice_.failed();
    co_return std::unexpected(welcome.error());
  }
  self->choice_.worked();
  if (!welcome->refusal.empty()) {
    asio::post(port->core, [port, id = self->id_, refusal = *welcome] { port->refused_by(id, refusal); });
    co_return std::unexpected("it refused this node: " + welcome->refusal);
  }
  if (welcome->hello.node != self->peer_.name) {
    co_return std::unexpected("its address " + self->peer_.raft.text() + " is answered by '" + welcome->hello.node +
                              "'; check the peers list");
  }
  // Its address may have changed since the welcome arrived.
  if (!socket->closed_why().empty()) { co_return std::unexpected(socket->closed_why()); }
  socket->lift_deadline();
  auto admit = [port, id = self->id_, callee = welcome->hello, address = self->peer_.raft,
                channel = socket->channel()] { return port->admit_callee(id, callee, address, channel); };
  // The core may send from within peer_up(), before it has answered.
  self->is_up_ = true;
  auto admitted = co_await hop<std::expected<void, std::string>>(port->core, std::move(admit));
  if (!admitted) {
    self->is_up_ = false;
    co_return std::unexpected("refused: " + admitted.error());
  }
  co_return admitted;
}

asio::awaitable<std::expected<void, std::string>> PeerDialler::prove(std::shared_ptr<PeerDialler> self,
                                                                     std::shared_ptr<PeerSocket> socket,
                                                                     tls::SharedProof proof, std::size_t which) {
  if (!proof) { co_return std::expected<void, std::string>{}; }
  proof->encrypt_as_caller(socket->stream(), self->port_->config.name, self->peer_.name, which);
  const auto shaken = co_await PeerSocket::shake_hands(socket, proof);
  if (!shaken) { co_return std::unexpected(shaken.error().text); }
  if (const auto proved = proof->proves(socket->stream(), self->peer_.name); !proved) {
    co_return std::unexpected(self->peer_.raft.text() + " is answered by another: " + proved.error());
  }
  co_return std::expected<void, std::string>{};
}

asio::awaitable<void> PeerDialler::ask_for_proof(std::shared_ptr<PeerDialler> self, std::shared_ptr<PeerSocket> plain) {
  std::chrono::milliseconds pause = self->port_->config.plain_time;
  for (std::size_t tries = 0; plain->socket().is_open(); ++tries) {
    self->plain_time_.expires_after(pause);
    pause = std::min<std::chrono::milliseconds>(2 * pause, kPlainTimeMax);
    co_await self->plain_time_.async_wait(kAwait);
    if (!plain->socket().is_open()) { break; }
    const auto trial = std::make_shared<PeerSocket>(tcp::socket(self->port_->io));
    self->trial_ = trial;
    const bool is_taken = co_await takes_proof(self, trial, tries);
    self->trial_.reset();
    if (is_taken && plain->socket().is_open()) { self->end_plain(); }
  }
}

asio::awaitable<bool> PeerDialler::takes_proof(std::shared_ptr<PeerDialler> self, std::shared_ptr<PeerSocket> trial,
                                               std::size_t which) {
  const auto connected = co_await connect(self, trial);
  if (!connected) { co_return false; }
  const std::shared_ptr<PeerPort> port = self->port_;
  trial->close_after(port->config.handshake_timeout);
  const auto proved = co_await prove(self, trial, port->proof, which % port->proof->count());
  if (!proved) { co_return false; }
  // A member that does not take the proof hangs up. One that does waits for a hello, and this side hangs up.
  trial->close_after(port->config.connect_timeout);
  char byte = 0;
  co_await trial->stream().async_read_some(asio::buffer(&byte, 1), kAwait);
  co_return !trial->closed_why().empty();
}

asio::awaitable<std::expected<wire::Welcome, std::string>> PeerDialler::greet(std::shared_ptr<PeerDialler> self,
                                                                              std::shared_ptr<PeerSocket> socket) {
  const tls::SharedProof proof = self->choice_.proof();
  const std::size_t which = proof ? self->choice_.which() : 0;
  const auto proved = co_await prove(self, socket, proof, which);
  if (!proved) { co_return std::unexpected(proved.error()); }
  const std::shared_ptr<PeerPort> port = self->port_;
  auto say_hello = [port] { return port->handler == nullptr ? std::optional<wire::Hello>{} : port->handler->hello(); };
  auto hello = co_await hop<std::optional<wire::Hello>>(port->core, std::move(say_hello));
  if (!hello) { co_return std::unexpected("this node is stopping"); }
  wire::PeerMessage greeting = std::move(*hello);
  const auto sent = co_await PeerSocket::write(socket, std::move(greeting));
  if (!sent) { co_return std::unexpected(sent.error().text); }
  auto answer = co_await PeerSocket::read(socket, wire::kHandshakeBytesMax);
  if (!answer) { co_return std::unexpected(answer.error().text); }
  auto* welcome = std::get_if<wire::Welcome>(&*answer);
  if (welcome == nullptr) { co_return std::unexpected("it did not answer a hello with a welcome"); }
  co_return std::move(*welcome);
}

asio::awaitable<std::string> PeerDialler::watch(std::shared_ptr<PeerSocket> socket) {
  char byte = 0;
  const auto [code, count] = co_await socket->stream().async_read_some(asio::buffer(&byte, 1), kAwait);
  if (!code && socket->closed_why().empty()) { co_return "it sent data on a connection on which it may only receive"; }
  co_return socket->gone(code).text;
}

void PeerDialler::send(const std::vector<OutboundMessage>& messages) {
  for (const OutboundMessage& message : messages) {
    if (!is_up_) {
      give_up(message.cost);
      continue;
    }
    wire::EncodedFrame frame = wire::encode(message.message);
    if (frame.size > wire::kFrameHeaderBytes + wire::kFrameBytesMax) {
      port_->log.error("message too large for a frame", {{"peer", peer_.name}, {"bytes", frame.size}});
      give_up(message.cost);
      continue;
    }
    const bool may_wait = is_bulk(message.message);
    (may_wait ? bulk_ : queue_).push_back({std::move(frame), message.cost, may_wait});
  }
  write_next();
}

void PeerDialler::admit_bulk() {
  if (bulk_.empty() || std::ranges::any_of(queue_, &QueuedFrame::is_bulk)) { return; }
  for (std::size_t bytes = 0; !bulk_.empty() && bytes < kGatherBytesMax; bulk_.pop_front()) {
    bytes += bulk_.front().frame.size;
    queue_.push_back(std::move(bulk_.front()));
  }
}

void PeerDialler::write_next() {
  if (writing_ > 0 || !is_up_) { return; }
  admit_bulk();
  if (queue_.empty()) { return; }
  std::vector<asio::const_buffer> buffers;
  buffers.reserve(queue_.front().frame.parts.size());
  std::size_t bytes = 0;
  while (writing_ < queue_.size()) {
    const wire::EncodedFrame& frame = queue_[writing_].frame;
    const bool is_full = bytes + frame.size > kGatherBytesMax || buffers.size() + frame.parts.size() > kGatherPartsMax;
    if (writing_ > 0 && is_full) { break; }
    for (const raft::Bytes& part : frame.parts) { buffers.emplace_back(part.data(), part.size()); }
    bytes += frame.size;
    ++writing_;
  }
  if (bytes <= kSmallWriteBytes && writing_ == queue_.size() && bulk_.empty()) {
    const asio::const_buffer rest = write_now(buffers);
    if (rest.size() == 0) {
      forget_written();
      return;
    }
    buffers.assign(1, rest);
  }
  const auto in_large_pieces = [](const boost::system::error_code& code, std::size_t) {
    return code ? 0 : kGatherBytesMax;
  };
  asio::async_write(socket_->stream(), buffers, in_large_pieces,
                    [self = shared_from_this(), socket = socket_](const boost::system::error_code& code, std::size_t) {
                      self->written(socket, code);
                    });
}

asio::const_buffer PeerDialler::write_now(const std::vector<asio::const_buffer>& buffers) {
  small_write_.resize(asio::buffer_size(buffers));
  asio::buffer_copy(asio::buffer(small_write_), buffers);
  boost::system::error_code later;  // an error shows again when the rest is written
  const std::size_t sent = socket_->stream().write_now(asio::buffer(small_write_), later);
  return asio::buffer(small_write_) + sent;
}

void PeerDialler::written(const std::shared_ptr<PeerSocket>& socket, const boost::system::error_code& code) {
  forget_written();
  if (code) {
    socket->close(socket->gone(code).text);
    drop_queue();
    return;
  }
  write_next();
}

void PeerDialler::forget_written() {
  for (; writing_ > 0; --writing_) {
    give_up(queue_.front().cost);
    queue_.pop_front();
  }
}

void PeerDialler::give_up(std::size_t cost) {
  queued_bytes_->fetch_sub(cost, std::memory_order_relaxed);
}

/// Drops all frames except those that are being written, which written() removes.
void PeerDialler::drop_queue() {
  for (; !bulk_.empty(); bulk_.pop_front()) { give_up(bulk_.front().cost); }
  while (queue_.size() > writing_) {
    give_up(queue_.back().cost);
    queue_.pop_back();
  }
}

void PeerDialler::log_end(std::size_t turn, const std::string& why) {
  if (is_up_) {
    port_->log.warn("connection to peer lost", {{"peer", peer_.name}, {"why", why}});
  } else if (std::string& last = last_failures_[{peer_.raft.text(), turn}]; why != last) {
    last = why;
    port_->log.warn("cannot reach peer; still trying",
                    {{"peer", peer_.name}, {"address", peer_.raft.text()}, {"why", why}});
    asio::post(port_->core, [port = port_, id = id_, why] { port->miss_callee(id, why); });
  }
}

/// Doubles up to the maximum, and is shortened by up to half, so that members that lost each other do not dial in step.
std::chrono::milliseconds PeerDialler::next_pause() {
  const auto full = static_cast<unsigned>(backoff_.count());
  backoff_ = std::min(backoff_ * 2, port_->config.backoff_max);
  return std::chrono::milliseconds(full - jitter_() % (full / 2 + 1));
}

}  // namespace weir::broker
