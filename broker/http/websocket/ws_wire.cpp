#include "broker/http/websocket/ws_wire.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <iterator>
#include <utility>

#include "broker/runtime/hop.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// Frames share a write up to this size, as a larger one would gain nothing.
constexpr std::size_t kChunkBytes = std::size_t{64} << 10U;

}  // namespace

WsWire::WsWire(tls::Stream stream, std::string unread, std::shared_ptr<NetThread> thread)
    : thread_(std::move(thread)),
      stream_(std::move(stream)),
      unread_(std::move(unread)),
      queued_(thread_->server().budget, thread_->server().config.limits.outbound_bytes_max) {
  tls::Stream::Code ignored;
  stream_.socket().non_blocking(true, ignored);
}

// --- reading

asio::awaitable<bool> WsWire::readable() {
  if (is_closed_ || may_have_more_ || !unread_.empty()) {
    co_await asio::post(stream_.get_executor(), asio::use_awaitable);
  } else {
    co_await stream_.socket().async_wait(tls::Stream::Socket::wait_read, kAwait);
  }
  co_return !is_closed_;
}

std::optional<std::span<char>> WsWire::read(std::span<char> buffer) {
  if (!unread_.empty()) {
    const std::size_t count = unread_.copy(buffer.data(), buffer.size());
    unread_.erase(0, count).shrink_to_fit();
    return buffer.first(count);
  }
  tls::Stream::Code code;
  const std::size_t count = stream_.read_now(asio::buffer(buffer.data(), buffer.size()), code);
  note_error(code);
  if (code && code != asio::error::would_block) { return std::nullopt; }
  // The end of an encrypted stream may have left the socket already.
  may_have_more_ = count == buffer.size() || (count > 0 && stream_.is_encrypted());
  thread_->metrics().bytes_received.fetch_add(count, std::memory_order_relaxed);
  bytes_in_ += count;
  return buffer.first(count);
}

// --- writing

void WsWire::send(std::string_view frames, Content content, When when) {
  if (frames.empty() || is_finishing_ || is_closed_) { return; }
  if (chunks_.empty() && (when == When::now || frames.size() >= kChunkBytes)) {
    frames.remove_prefix(write_now(frames));
    if (frames.empty()) { return; }
    append(frames, content);
    write_when_ready();
    return;
  }
  append(frames, content);
  if (when == When::now || chunks_.size() > 1) {
    flush();
  } else {
    flush_later();
  }
}

void WsWire::finish(std::string_view frame) {
  if (is_closed_ || std::exchange(is_finishing_, true)) { return; }
  append(frame, Content::responses);
  flush();
}

void WsWire::drop_queued() {
  // The first may be the rest of a frame.
  for (; chunks_.size() > 1; chunks_.pop_back()) { forget(chunks_.back()); }
}

void WsWire::end_sending() {
  if (std::exchange(is_sending_, false)) { stream_.end_sending(); }
}

void WsWire::close() {
  is_closed_ = true;
  tls::Stream::Code ignored;
  stream_.socket().close(ignored);
}

std::size_t WsWire::write_now(std::string_view bytes) {
  tls::Stream::Code later;  // an error shows again when the rest is written
  const std::size_t count = stream_.write_now(asio::buffer(bytes), later);
  note_error(later);
  count_sent(count);
  return count;
}

void WsWire::note_error(const tls::Stream::Code& code) {
  if (code && code == asio::error::timed_out) { has_timed_out_ = true; }
}

void WsWire::count_sent(std::size_t bytes) {
  thread_->metrics().bytes_sent.fetch_add(bytes, std::memory_order_relaxed);
  bytes_out_ += bytes;
}

void WsWire::append(std::string_view frames, Content content) {
  const bool may_join =
      chunks_.size() > (is_writing_ ? 1U : 0U) && chunks_.back().bytes.size() + frames.size() <= kChunkBytes;
  Chunk& chunk = may_join ? chunks_.back() : chunks_.emplace_back();
  chunk.bytes += frames;
  queued_.add(frames.size());
  if (content == Content::responses) {
    chunk.response_bytes += frames.size();
    response_bytes_ += frames.size();
  }
}

void WsWire::flush_later() {
  if (is_writing_ || std::exchange(is_flush_due_, true)) { return; }
  auto task = [self = shared_from_this()] {
    self->is_flush_due_ = false;
    self->flush();
    if (self->changed_) { self->changed_(); }
  };
  // The lane ends its turn with such tasks, which saves a look at epoll while a publisher waits.
  if (PublishLane& lane = thread_->lane(); lane.hands_out()) {
    lane.after_answers(std::move(task));
  } else {
    asio::post(stream_.get_executor(), std::move(task));
  }
}

void WsWire::flush() {
  if (is_writing_ || is_closed_) { return; }
  for (; !chunks_.empty(); chunks_.pop_front()) {
    const std::string_view rest = std::string_view(chunks_.front().bytes).substr(sent_);
    const std::size_t count = rest.empty() ? 0 : write_now(rest);
    if (count < rest.size()) {
      sent_ += count;
      write_when_ready();
      return;
    }
    sent_ = 0;
    forget(chunks_.front());
    if (is_finishing_ && chunks_.size() == 1) { last_sent_ = Clock::now(); }
  }
}

void WsWire::write_when_ready() {
  is_writing_ = true;
  last_sent_ = Clock::now();
  const std::string& bytes = chunks_.front().bytes;
  stream_.async_write_some(asio::buffer(bytes.data() + sent_, bytes.size() - sent_),
                           [self = shared_from_this()](tls::Stream::Code code, std::size_t count) {
                             self->is_writing_ = false;
                             self->sent_ += count;
                             self->count_sent(count);
                             self->note_error(code);
                             code ? self->close() : self->flush();
                             if (self->changed_) { self->changed_(); }
                           });
}

void WsWire::forget(const Chunk& chunk) {
  queued_.remove(chunk.bytes.size());
  response_bytes_ -= chunk.response_bytes;
}

}  // namespace weir::broker::http
