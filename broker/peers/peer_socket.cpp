#include "broker/peers/peer_socket.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <cstring>
#include <utility>

#include "broker/runtime/hop.hpp"
#include "broker/runtime/tcp_options.hpp"
#include "tls/tls_error.hpp"

namespace weir::broker {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

/// Holds several hundred heartbeats or replies: what a busy member sends between two reads.
constexpr std::size_t kStagingBytes = std::size_t{64} << 10U;
/// The largest read of a frame's remainder: about a quarter of a millisecond of copying, so that others get a turn.
constexpr std::size_t kReadBytesMax = std::size_t{1} << 20U;

/// An owned buffer, aligned so that FlatBuffers and entries can be read in place.
struct FrameBuffer {
  explicit FrameBuffer(std::size_t bytes)
      : words(std::make_shared_for_overwrite<std::uint64_t[]>((bytes + sizeof(std::uint64_t) - 1) /
                                                              sizeof(std::uint64_t))),
        size(bytes) {}
  [[nodiscard]] char* data() const { return reinterpret_cast<char*>(words.get()); }
  [[nodiscard]] raft::Bytes bytes() const { return {words, {data(), size}}; }

  std::shared_ptr<std::uint64_t[]> words;
  std::size_t size;
};

}  // namespace

PeerSocket::PeerSocket(tcp::socket socket) : stream_(std::move(socket)), deadline_(stream_.get_executor()) {}

void PeerSocket::tune(std::chrono::milliseconds silence_max) {
  boost::system::error_code ignored;
  socket().non_blocking(true, ignored);  // for write_now(): for its own operations, Asio does this itself
  socket().set_option(tcp::no_delay(true), ignored);
  socket().set_option(asio::socket_base::keep_alive(true), ignored);
  const int silence_ms = static_cast<int>(silence_max.count());
  // The kernel gives up unacknowledged data after silence_max. Without data, probes every second detect a dead peer.
  set_tcp_option(socket().native_handle(), TCP_USER_TIMEOUT, silence_ms);
  set_tcp_option(socket().native_handle(), TCP_KEEPIDLE, 1);
  set_tcp_option(socket().native_handle(), TCP_KEEPINTVL, 1);
  set_tcp_option(socket().native_handle(), TCP_KEEPCNT, std::max(1, silence_ms / 1000));
}

void PeerSocket::close_after(std::chrono::milliseconds time) {
  deadline_.expires_after(time);
  deadline_.async_wait([weak = weak_from_this(), time](const boost::system::error_code& code) {
    const auto self = weak.lock();
    // If the deadline was moved after the timer had fired, it lies in the future again.
    if (!self || code || self->deadline_.expiry() > asio::steady_timer::clock_type::now()) { return; }
    self->close("no answer within " + std::to_string(time.count()) + " ms", Limit::peer_handshake_timeout);
  });
}

void PeerSocket::lift_deadline() {
  deadline_.expires_at(asio::steady_timer::time_point::max());
}

void PeerSocket::close(std::string why, std::optional<Limit> limit) {
  if (closed_why_.empty()) {
    closed_why_ = std::move(why);
    closed_at_ = limit;
  }
  boost::system::error_code ignored;
  deadline_.cancel();
  // If close fails, nothing is left to do: the descriptor is released either way.
  socket().close(ignored);
}

PeerFault PeerSocket::gone(const boost::system::error_code& code) const {
  if (!closed_why_.empty()) { return {PeerFault::Kind::gone, closed_why_, closed_at_}; }
  if (code == asio::error::timed_out) { return {PeerFault::Kind::gone, code.message(), Limit::peer_silence}; }
  // Members hang up without TLS's goodbye. Frames say themselves whether they are whole.
  const bool has_ended = code == asio::error::eof || code == tls::truncated();
  return {PeerFault::Kind::gone, has_ended ? "closed by the peer" : code.message()};
}

asio::awaitable<std::expected<std::uint8_t, PeerFault>> PeerSocket::peek(std::shared_ptr<PeerSocket> self) {
  std::uint8_t first = 0;
  const auto [code, count] =
      co_await self->socket().async_receive(asio::buffer(&first, 1), asio::socket_base::message_peek, kAwait);
  if (code) { co_return std::unexpected(self->gone(code)); }
  co_return first;
}

asio::awaitable<std::expected<void, PeerFault>> PeerSocket::shake_hands(std::shared_ptr<PeerSocket> self,
                                                                        tls::SharedProof proof) {
  const auto [code] = co_await self->stream_.async_handshake(kAwait);
  if (!code) { co_return std::expected<void, PeerFault>{}; }
  PeerFault fault = self->gone(code);
  if (!self->closed_why_.empty() || !tls::is_refusal(code)) {
    fault.text += " during the TLS handshake";
  } else {
    fault = {PeerFault::Kind::bad, proof->why_refused(self->stream_, code)};
  }
  co_return std::unexpected(std::move(fault));
}

bool PeerSocket::has_frame() const {
  if (staged().size() < wire::kFrameHeaderBytes) { return false; }
  const auto header = wire::decode_header(staged().substr(0, wire::kFrameHeaderBytes), wire::kFrameBytesMax);
  // A bad header counts as a frame: reading it gives the error at once.
  return !header || staged().size() - wire::kFrameHeaderBytes >= header->length;
}

asio::awaitable<std::expected<void, PeerFault>> PeerSocket::fill(std::shared_ptr<PeerSocket> self) {
  if (self->staging_.empty()) { self->staging_.resize(kStagingBytes); }
  std::memmove(self->staging_.data(), self->staging_.data() + self->begin_, self->end_ - self->begin_);
  self->end_ -= std::exchange(self->begin_, 0);
  const auto room = asio::buffer(self->staging_.data() + self->end_, self->staging_.size() - self->end_);
  const auto [code, count] = co_await self->stream_.async_read_some(room, kAwait);
  if (code) { co_return std::unexpected(self->gone(code)); }
  self->end_ += count;
  co_return std::expected<void, PeerFault>{};
}

asio::awaitable<std::expected<wire::PeerMessage, PeerFault>> PeerSocket::read(std::shared_ptr<PeerSocket> self,
                                                                              std::size_t length_max) {
  while (self->staged().size() < wire::kFrameHeaderBytes) {
    const auto filled = co_await fill(self);
    if (!filled) { co_return std::unexpected(filled.error()); }
  }
  const auto header = wire::decode_header(self->staged().substr(0, wire::kFrameHeaderBytes), length_max);
  if (!header) {
    PeerFault fault{PeerFault::Kind::bad, header.error().text};
    if (header.error().code == wire::Errc::too_large) { fault.limit = Limit::peer_frame; }
    co_return std::unexpected(std::move(fault));
  }
  self->begin_ += wire::kFrameHeaderBytes;

  const FrameBuffer buffer(header->length);
  const std::size_t here = std::min(self->staged().size(), buffer.size);
  std::memcpy(buffer.data(), self->staged().data(), here);
  self->begin_ += here;
  if (here < buffer.size) {
    // Asio's own conditions read at most 64 KiB at a time, which would mean 64 wake-ups for a large frame.
    const auto rest = [self, type = header->type](const boost::system::error_code& code, std::size_t) {
      if (!code && self->progress_) { self->progress_(type); }
      return code ? 0 : kReadBytesMax;
    };
    const auto [code, count] =
        co_await asio::async_read(self->stream_, asio::buffer(buffer.data() + here, buffer.size - here), rest, kAwait);
    if (code) { co_return std::unexpected(self->gone(code)); }
  }
  auto message = wire::decode(*header, buffer.bytes());
  if (!message) { co_return std::unexpected(PeerFault{PeerFault::Kind::bad, message.error().text}); }
  co_return std::move(*message);
}

asio::awaitable<std::expected<void, PeerFault>> PeerSocket::write(std::shared_ptr<PeerSocket> self,
                                                                  wire::PeerMessage message) {
  const wire::EncodedFrame frame = wire::encode(message);
  std::vector<asio::const_buffer> buffers;
  buffers.reserve(frame.parts.size());
  for (const raft::Bytes& part : frame.parts) { buffers.emplace_back(part.data(), part.size()); }
  const auto [code, count] = co_await asio::async_write(self->stream_, buffers, kAwait);
  if (code) { co_return std::unexpected(self->gone(code)); }
  co_return std::expected<void, PeerFault>{};
}

}  // namespace weir::broker
