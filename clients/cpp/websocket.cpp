#include "clients/cpp/websocket.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/compose.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <utility>

#include "clients/cpp/frame_buffer.hpp"
#include "clients/cpp/process_local.hpp"
#include "clients/cpp/transport.hpp"

namespace weir::client {
namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
namespace ws = beast::websocket;
using beast::error_code;
using tcp = asio::ip::tcp;

namespace {

/// How often a call that waits looks for progress.
constexpr std::chrono::milliseconds kProgressInterval{250};
/// Longer messages are sent piece by piece, each in a frame of its own: as much as fits, with the frame's header of 8
/// bytes, into a record of TLS.
constexpr std::size_t kWriteBytes = (std::size_t{16} << 10U) - 8;
constexpr const char* kOfParent = "the connection belongs to the parent process";

}  // namespace

/// The stream below Beast, which reads through a FrameBuffer.
class ReadAhead {
 public:
  using executor_type = tls::Stream::executor_type;

  explicit ReadAhead(tcp::socket socket) : stream_(std::move(socket)) {}

  executor_type get_executor() { return stream_.get_executor(); }
  tls::Stream& next_layer() { return stream_; }
  FrameBuffer& frames() { return frames_; }

  template <class Buffers, class Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    return asio::async_compose<Token, void(error_code, std::size_t)>(Read<Buffers>{this, buffers}, token,
                                                                     stream_.socket());
  }
  template <class Buffers, class Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return stream_.async_write_some(buffers, std::forward<Token>(token));
  }
  template <class Handler>
  friend void async_teardown(beast::role_type role, ReadAhead& self, Handler&& handler) {
    tls::async_teardown(role, self.stream_, std::forward<Handler>(handler));
  }

 private:
  template <class Buffers>
  struct Read {
    ReadAhead* layer;
    Buffers wanted;
    bool has_waited = false;
    std::size_t copied = 0;

    template <class Self>
    void operator()(Self& self, error_code error = {}, std::size_t received = 0) {
      FrameBuffer& frames = layer->frames_;
      frames.add(received);
      const std::size_t size_max = asio::buffer_size(wanted);
      if (copied == 0) {
        const std::string_view piece = frames.take_piece(size_max);
        copied = asio::buffer_copy(wanted, asio::buffer(piece.data(), piece.size()));
      }
      const bool may_complete = std::exchange(has_waited, true);
      if (copied == 0 && size_max > 0 && !error) {
        const std::span<char> space = frames.space();
        layer->stream_.async_read_some(asio::buffer(space.data(), space.size()), std::move(self));
      } else if (may_complete) {
        const std::size_t size = copied;
        self.complete(error, size);
      } else {
        // Asio never calls a handler from within the call that began the operation.
        asio::post(layer->get_executor(), std::move(self));
      }
    }
  };

  tls::Stream stream_;
  FrameBuffer frames_;
};

struct WebSocket::Impl {
  /// Runs until `done()` or the deadline.
  template <class Done>
  bool run_until(Deadline deadline, Done done) {
    io.restart();
    while (!done()) {
      // Handlers that are ready run even after the deadline: a deadline of now means "look, do not wait".
      if (io.poll_one() == 0 && io.run_one_until(deadline) == 0) { return done(); }
    }
    return true;
  }

  Deadline last_progress() { return watch.look(stream.next_layer().next_layer().socket().native_handle()); }

  /// Pings a silent server. Returns false if it stays silent.
  bool keep_alive() {
    const Deadline now = Clock::now();
    if (now < last_progress() + idle_timeout / 2) {
      pinged_at.reset();
    } else if (!pinged_at) {
      pinged_at = now;
      if (std::exchange(is_ping_sent, false)) { stream.async_ping({}, Finished{&ping_error, &is_ping_sent}); }
    }
    return !pinged_at || now < *pinged_at + idle_timeout / 2;
  }

  void start_reading() {
    reading = true;
    stream.async_read(buffer, [this](error_code error, std::size_t) {
      reading = false;
      arrived = true;
      read_error = error;
    });
  }

  std::string why(error_code error) {
    if (error == ws::error::closed && stream.reason().code != ws::close_code::none) {
      std::string text = "closed by the server, " + std::to_string(stream.reason().code);
      const std::string_view reason(stream.reason().reason.data(), stream.reason().reason.size());
      if (!reason.empty()) { text.append(" ").append(reason); }
      return text;
    }
    return error.message();
  }

  Creator creator;
  asio::io_context io{1};
  ws::stream<ReadAhead, false> stream{tcp::socket(io)};  // false: it offers no compression
  beast::flat_buffer buffer;
  error_code read_error;
  bool reading = false;  // an async_read is under way
  bool arrived = false;  // the read has finished, and its message or error is not taken yet
  bool writing = false;
  MessageKind last_kind = MessageKind::text;
  ProgressWatch watch{kProgressInterval};
  std::chrono::milliseconds idle_timeout = kIdleTimeout;
  std::optional<Deadline> pinged_at;  // in the present silence
  bool is_ping_sent = true;           // false while one is being written
  error_code ping_error;              // the read reports it too
};

void WebSocket::Delete::operator()(Impl* impl) const {
  delete_if_own(impl);
}

WebSocket::WebSocket(std::unique_ptr<Impl, Delete> impl) : impl_(std::move(impl)) {}
WebSocket::~WebSocket() = default;
WebSocket::WebSocket(WebSocket&&) noexcept = default;
WebSocket& WebSocket::operator=(WebSocket&&) noexcept = default;

std::expected<WebSocket, WebSocket::ConnectError> WebSocket::connect(const Endpoint& endpoint, std::string_view target,
                                                                     std::string_view subprotocol, Deadline deadline,
                                                                     std::string_view token, const Trust& trust,
                                                                     std::chrono::milliseconds silence_max,
                                                                     std::string_view cluster_id) {
  std::unique_ptr<Impl, Delete> impl(new Impl);
  tls::Stream& connection = impl->stream.next_layer().next_layer();
  if (auto connected = connect_to(endpoint, trust, impl->io, connection, {deadline, silence_max}); !connected) {
    TransportError& error = connected.error();
    return std::unexpected(ConnectError{std::move(error.text), std::nullopt, error.certificate_refused});
  }
  impl->stream.set_option(ws::stream_base::decorator([subprotocol, token, cluster_id](ws::request_type& request) {
    request.set(http::field::sec_websocket_protocol, std::string(subprotocol));
    request.set(http::field::user_agent, "weir-client");
    if (!cluster_id.empty()) { request.set(kClusterHeader, std::string(cluster_id)); }
    if (const std::string access = authorization(token); !access.empty()) {
      request.set(http::field::authorization, access);
    }
  }));
  impl->stream.read_message_max(kMessageBytesMax);
  impl->stream.write_buffer_bytes(kWriteBytes);
  ws::response_type response;
  const error_code error = finish(impl->io, connection, {deadline, silence_max}, [&](Finished done) {
    impl->stream.async_handshake(response, endpoint.address(), endpoint.path + std::string(target), done);
  });
  if (error == ws::error::upgrade_declined) {
    return std::unexpected(
        ConnectError{endpoint.text() + ": " + error.message(), response_of(response, response.body())});
  }
  if (error) { return std::unexpected(ConnectError{endpoint.text() + ": " + error.message(), std::nullopt}); }
  impl->stream.next_layer().frames().begin_frames();
  return WebSocket(std::move(impl));
}

std::expected<void, std::string> WebSocket::send(std::string_view message, Deadline deadline, MessageKind kind,
                                                 std::chrono::milliseconds silence_max) {
  if (impl_->creator.is_another_process()) { return std::unexpected(kOfParent); }
  // A write that missed its deadline has ended the connection, so none is under way here.
  error_code result;
  impl_->writing = true;
  impl_->stream.text(kind == MessageKind::text);
  impl_->stream.async_write(asio::buffer(message.data(), message.size()), [&](error_code error, std::size_t) {
    result = error;
    impl_->writing = false;
  });
  const Deadline began = Clock::now();
  while (!impl_->run_until(std::min(deadline, impl_->watch.next_look()), [&] { return !impl_->writing; })) {
    if (Clock::now() < std::min(deadline, std::max(began, impl_->last_progress()) + silence_max)) { continue; }
    beast_close_socket(impl_->stream.next_layer().next_layer());
    impl_->run_until(Clock::now() + std::chrono::seconds(1), [&] { return !impl_->writing; });
    return std::unexpected("sending took too long");
  }
  if (result) { return std::unexpected(impl_->why(result)); }
  return {};
}

std::expected<std::optional<std::string>, std::string> WebSocket::receive(Deadline deadline) {
  const bool is_between_messages = !impl_->reading && !impl_->arrived;
  if (const auto whole = is_between_messages ? impl_->stream.next_layer().frames().take_message() : std::nullopt) {
    impl_->last_kind = whole->kind;
    return std::string(whole->payload);
  }
  if (impl_->creator.is_another_process()) { return std::unexpected(kOfParent); }
  if (is_between_messages) { impl_->start_reading(); }
  while (!impl_->run_until(std::min(deadline, impl_->watch.next_look()), [&] { return impl_->arrived; })) {
    if (Clock::now() >= impl_->watch.next_look() && !impl_->keep_alive()) {
      beast_close_socket(impl_->stream.next_layer().next_layer());
      return std::unexpected("no response to a ping");
    }
    if (Clock::now() >= deadline) { return std::nullopt; }
  }
  impl_->arrived = false;
  impl_->last_kind = impl_->stream.got_text() ? MessageKind::text : MessageKind::binary;
  if (impl_->read_error) { return std::unexpected(impl_->why(impl_->read_error)); }
  std::string message = beast::buffers_to_string(impl_->buffer.data());
  impl_->buffer.clear();
  return message;
}

void WebSocket::set_idle_timeout(std::chrono::milliseconds timeout) {
  impl_->idle_timeout = std::min(timeout, kAnySilence);
}

Deadline WebSocket::last_progress() {
  return impl_->last_progress();
}

MessageKind WebSocket::last_kind() const {
  return impl_->last_kind;
}

}  // namespace weir::client
