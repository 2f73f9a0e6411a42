// The connection under a WebSocket: bytes in, and one queue of frames out. While it is idle, it holds no buffer. Runs
// on one net thread. Must be owned by a shared_ptr.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/service/quota/memory_budget.hpp"
#include "broker/service/thread/net_thread.hpp"
#include "tls/stream.hpp"

namespace weir::broker::http {

class WsWire : public std::enable_shared_from_this<WsWire> {
 public:
  using Clock = std::chrono::steady_clock;
  /// Only responses make reading pause: a client that is behind with events must still be able to unsubscribe.
  enum class Content : std::uint8_t { events = 1, responses = 2 };
  /// `with_others`: more frames are likely to follow in this turn of the thread, and share the write.
  enum class When : std::uint8_t { now = 1, with_others = 2 };

  /// `unread`: bytes that were already read from the stream. The first read returns them.
  WsWire(tls::Stream stream, std::string unread, std::shared_ptr<NetThread> thread);

  // --- reading
  /// Returns in a later turn, when read() may have something. False: the connection is closed.
  boost::asio::awaitable<bool> readable();
  /// Fills the front of `buffer` with what has arrived, which may be nothing. nullopt: the client has gone.
  [[nodiscard]] std::optional<std::span<char>> read(std::span<char> buffer);
  /// False: the last read has emptied the socket.
  [[nodiscard]] bool may_have_more() const { return may_have_more_; }
  /// The end of what read() gave, for the next call.
  void unread(std::span<const char> bytes) { unread_.insert(0, bytes.data(), bytes.size()); }

  // --- writing
  /// Sends whole frames, after all earlier ones. If the socket takes them at once, they are not copied.
  void send(std::string_view frames, Content content, When when);
  /// `frame` is the last that is sent.
  void finish(std::string_view frame);
  /// Drops the frames of which nothing is sent yet.
  void drop_queued();
  /// Closes the sending side, unless it is closed already. Requires is_finished().
  void end_sending();
  void close();
  /// `changed` runs when frames that had to wait are sent, or cannot be. It may be empty.
  void on_change(std::function<void()> changed) { changed_ = std::move(changed); }

  /// Counts everything that waits for this client.
  [[nodiscard]] QueueShare& queued() { return queued_; }
  [[nodiscard]] std::size_t response_bytes() const { return response_bytes_; }
  [[nodiscard]] std::uint64_t bytes_in() const { return bytes_in_; }
  [[nodiscard]] std::uint64_t bytes_out() const { return bytes_out_; }
  /// The socket is full.
  [[nodiscard]] bool is_blocked() const { return is_writing_; }
  [[nodiscard]] bool is_finished() const { return is_finishing_ && chunks_.empty(); }
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  /// The kernel has given up a client that accepted nothing (TCP_USER_TIMEOUT).
  [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }
  /// When the socket last took bytes that had to wait, or when they began to wait.
  [[nodiscard]] Clock::time_point last_sent() const { return last_sent_; }

 private:
  struct Chunk {
    std::string bytes = {};
    std::size_t response_bytes = 0;
  };

  [[nodiscard]] std::size_t write_now(std::string_view bytes);
  void count_sent(std::size_t bytes);
  void note_error(const tls::Stream::Code& code);
  void append(std::string_view frames, Content content);
  void flush_later();
  /// Writes until the queue is empty or the socket is full.
  void flush();
  void write_when_ready();
  void forget(const Chunk& chunk);

  std::shared_ptr<NetThread> thread_;
  tls::Stream stream_;
  std::string unread_;
  QueueShare queued_;
  std::function<void()> changed_;
  std::list<Chunk> chunks_;  ///< bounded: events by `queued_`, responses because reading pauses
  std::size_t sent_ = 0;     ///< of the first chunk
  std::size_t response_bytes_ = 0;
  std::uint64_t bytes_in_ = 0;
  std::uint64_t bytes_out_ = 0;
  Clock::time_point last_sent_ = Clock::now();
  bool may_have_more_ = true;  ///< to read, without a wait for the socket
  bool is_writing_ = false;    ///< the first chunk must not change
  bool is_flush_due_ = false;
  bool is_finishing_ = false;
  bool is_sending_ = true;  ///< until end_sending()
  bool is_closed_ = false;
  bool has_timed_out_ = false;
};

}  // namespace weir::broker::http
