// The connection under a WebSocket. It gathers the frames that one turn produces and sends them in one write, so that a
// fast topic costs few system calls. It also records when the client last accepted and last sent data. Runs on one net
// thread.
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/asio/compose.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/buffers_prefix.hpp>
#include <boost/beast/core/role.hpp>
#include <boost/beast/core/stream_traits.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "broker/http/connection/http_thread.hpp"
#include "broker/http/websocket/permessage_deflate.hpp"
#include "broker/http/websocket/ws_input.hpp"
#include "broker/service/metrics/metrics.hpp"
#include "broker/service/quota/memory_budget.hpp"
#include "broker/service/thread/net_thread.hpp"
#include "tls/stream.hpp"

namespace weir::broker::http {

class WsWire {
 public:
  using Code = boost::system::error_code;
  using executor_type = tls::Stream::executor_type;
  using Clock = std::chrono::steady_clock;

  /// `input`: bytes that were already read from the stream. The first reads return them.
  WsWire(tls::Stream stream, std::string input, NetThread& thread);

  [[nodiscard]] executor_type get_executor() { return state_->stream.get_executor(); }

  template <class Buffers, class Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    const boost::asio::mutable_buffer first = boost::beast::buffers_front(buffers);
    ReadOperation operation{.state = state_, .buffer = {static_cast<char*>(first.data()), first.size()}};
    return boost::asio::async_compose<Token, void(Code, std::size_t)>(std::move(operation), token, state_->stream);
  }
  /// The next message, if it has arrived and Beast is not needed for it. Call it only between two messages, while Beast
  /// does not read. Valid until the next read.
  [[nodiscard]] std::optional<SimpleMessage> take_message();
  template <class Buffers, class Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_compose<Token, void(Code, std::size_t)>(WriteOperation<Buffers>{state_, buffers}, token,
                                                                      state_->stream);
  }
  /// Waits until everything is sent or sending fails, closes the sending side, and discards what still arrives. A reset
  /// would cost the client the last frame, which says why the connection ends.
  template <class Token>
  auto async_finish(Token&& token) {
    return boost::asio::async_compose<Token, void(Code)>(FinishOperation{state_}, token, state_->stream);
  }

  /// From here on, Beast reads compressed messages as binary ones. Call it before the first read.
  void accept_compressed() { state_->compressed = std::make_unique<CompressedFrames>(); }
  /// Call once for each message that was read. Returns its true kind if it is compressed.
  [[nodiscard]] std::optional<FrameKind> take_compressed() {
    return state_->compressed ? state_->compressed->take_message() : std::nullopt;
  }

  /// Between cork() and uncork(), frames are gathered up to a limit. uncork() sends them.
  void cork() { state_->corked = true; }
  void uncork();
  /// Appends whole frames. Requires has_room(); uncork() sends them.
  void append(std::string_view frames) { state_->append(frames); }
  /// Sends whole frames. Requires has_room() and no cork. Nearly always the socket takes everything at once, which
  /// costs one system call and no copy. The rest is sent later.
  void send(std::string_view frames);
  /// The same without a copy of what is sent later.
  void send_own(std::string frames);
  [[nodiscard]] bool has_room() const { return state_->has_room(); }
  /// Counts everything that waits for this client, here or in the session's queue.
  [[nodiscard]] QueueShare& queued() { return state_->queued; }
  /// `sent` runs each time the client has taken what was being sent.
  void on_sent(std::function<void()> sent) { state_->on_sent = std::move(sent); }
  /// Sends `bytes` as the last data of this connection.
  void finish_with(std::string_view bytes);
  void close();
  /// The client has announced that it sends no more, so async_finish() need not wait for its end.
  void client_is_done() { state_->client_done = true; }

  /// True while only the client's end of the connection is awaited.
  [[nodiscard]] bool finishing() const { return state_->draining; }
  [[nodiscard]] bool sending() const { return state_->writing; }
  [[nodiscard]] Clock::time_point last_sent() const { return state_->last_sent; }
  [[nodiscard]] Clock::time_point last_received() const { return state_->last_received; }

 private:
  struct State : std::enable_shared_from_this<State> {
    State(tls::Stream connection, std::string bytes, NetThread& thread);

    /// True if frames can be appended, or are dropped anyway.
    [[nodiscard]] bool has_room() const;
    void append(std::string_view bytes);
    void flush();
    /// Writes what the socket takes at once, if nothing else waits to be written. Returns how much that was.
    [[nodiscard]] std::size_t write_now(std::string_view bytes);
    [[nodiscard]] bool is_idle() const { return !writing && gathered.empty() && !failure && !finished; }
    /// Writes `under_way` from `sent` on.
    void begin_writing();
    void write_some();
    void sent_some(Code ec, std::size_t count);
    /// A read from the socket has put `count` bytes into a buffer of this `capacity`.
    void received(std::size_t count, std::size_t capacity);
    /// These bytes go to Beast.
    void relabel(std::span<char> bytes) const;
    void finish_sending();
    void begin_draining();
    /// Returns false if the client has closed, or has sent too much.
    bool drained(Code ec, std::size_t count);

    tls::Stream stream;
    WsInput input;
    bool may_have_more = false;                  ///< the last read from the socket filled its buffer
    const std::shared_ptr<ServiceState> server;  ///< what is still being sent may outlive the connection's thread
    ServiceMetrics& metrics;
    QueueShare queued;
    std::unique_ptr<CompressedFrames> compressed;  ///< null without permessage-deflate
    std::function<void()> on_sent;
    std::string gathered;
    std::string under_way;  ///< being written; `sent` bytes of it are
    std::size_t sent = 0;
    bool writing = false;
    bool corked = false;
    bool finished = false;  ///< further frames are dropped
    bool client_done = false;
    bool draining = false;
    std::size_t drained_bytes = 0;
    Code failure;
    boost::asio::steady_timer progress;  ///< cancelled whenever a write has ended
    Clock::time_point last_sent;
    Clock::time_point last_received;
  };

  struct ReadOperation {
    std::shared_ptr<State> state;
    std::span<char> buffer;
    enum class Stage : std::uint8_t { start, stashed, reading } stage = Stage::start;
    std::size_t count = 0;

    template <class Self>
    void operator()(Self& self, Code ec = {}, std::size_t transferred = 0) {
      if (stage == Stage::start) {
        const auto kept = state;  // moving `self` empties this object
        if (kept->input.empty()) {
          stage = Stage::reading;
          kept->input.release();
          const boost::asio::mutable_buffer target(buffer.data(), buffer.size());
          kept->stream.async_read_some(target, std::move(self));
          return;
        }
        stage = Stage::stashed;
        count = kept->input.give(buffer);
        boost::asio::post(kept->stream.get_executor(), std::move(self));
        return;
      }
      if (stage == Stage::reading) {
        state->received(transferred, buffer.size());
        count = state->input.keep_excess({buffer.data(), transferred});
      }
      state->relabel(buffer.first(count));
      const std::size_t result = count;
      self.complete(ec, result);
    }
  };

  template <class Buffers>
  struct WriteOperation {
    std::shared_ptr<State> state;
    Buffers buffers;
    bool taken = false;
    std::size_t count = 0;

    template <class Self>
    void operator()(Self& self, Code /*wait ended*/ = {}) {
      const auto kept = state;
      if (taken) {
        const std::size_t result = count;
        self.complete(kept->failure, result);
        return;
      }
      if (!kept->has_room()) {
        kept->progress.async_wait(std::move(self));
        return;
      }
      taken = true;
      for (auto it = boost::asio::buffer_sequence_begin(buffers); it != boost::asio::buffer_sequence_end(buffers);
           ++it) {
        const boost::asio::const_buffer part(*it);
        kept->append({static_cast<const char*>(part.data()), part.size()});
        count += part.size();
      }
      boost::asio::post(kept->stream.get_executor(), std::move(self));
      kept->flush();
    }
  };

  struct FinishOperation {
    std::shared_ptr<State> state;
    enum class Stage : std::uint8_t { sending, sent, reading } stage = Stage::sending;

    template <class Self>
    void operator()(Self& self, Code ec = {}, std::size_t transferred = 0) {
      const auto kept = state;
      if (stage == Stage::sending) {
        kept->finish_sending();
        if (kept->writing) {
          kept->progress.async_wait(std::move(self));
          return;
        }
        stage = Stage::sent;
        boost::asio::post(kept->stream.get_executor(), std::move(self));
        return;
      }
      if (stage == Stage::reading && !kept->drained(ec, transferred)) {
        self.complete(Code{});
        return;
      }
      if (stage == Stage::sent) {
        kept->begin_draining();
        if (kept->client_done) {
          self.complete(Code{});
          return;
        }
      }
      stage = Stage::reading;
      // Encrypted bytes need not be decrypted to be discarded.
      kept->stream.socket().async_read_some(boost::asio::buffer(kept->under_way), std::move(self));
    }
  };

  std::shared_ptr<State> state_;
};

/// Beast calls this to end a connection.
template <class Token>
void async_teardown(boost::beast::role_type /*role*/, WsWire& wire, Token&& token) {
  wire.async_finish(std::forward<Token>(token));
}
void beast_close_socket(WsWire& wire);

}  // namespace weir::broker::http
