#include "broker/http/websocket/ws_wire.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// Limit for gathered frames that are not sent yet: enough for large writes, and little for each slow client. The
/// session's own limit covers what waits beyond this.
constexpr std::size_t kGatheredBytesMax = std::size_t{256} << 10U;
/// Corked frames are sent early at this size, as a larger write would gain nothing.
constexpr std::size_t kCorkBytesMax = std::size_t{64} << 10U;

/// How much a client may still send after the end.
constexpr std::size_t kDrainedBytesMax = std::size_t{16} << 20U;
/// The largest buffer that a connection keeps while it has nothing to send.
constexpr std::size_t kKeptBytes = 4096;

void forget_buffer(std::string& buffer) {
  if (buffer.empty() && buffer.capacity() > kKeptBytes) { buffer.shrink_to_fit(); }
}

}  // namespace

WsWire::WsWire(tls::Stream stream, std::string input, NetThread& thread)
    : state_(std::make_shared<State>(std::move(stream), std::move(input), thread)) {}

WsWire::State::State(tls::Stream connection, std::string bytes, NetThread& thread)
    : stream(std::move(connection)),
      input(std::move(bytes)),
      server(thread.server_ptr()),
      metrics(server->metrics),
      queued(server->budget, server->config.limits.outbound_bytes_max),
      progress(stream.get_executor(), asio::steady_timer::time_point::max()),
      last_sent(Clock::now()),
      last_received(last_sent) {
  Code ignored;
  stream.socket().non_blocking(true, ignored);  // for write_now(): for its own operations, Asio does this itself
}

bool WsWire::State::has_room() const {
  return failure || finished || gathered.size() < kGatheredBytesMax;
}

void WsWire::State::append(std::string_view bytes) {
  if (failure || finished) { return; }
  gathered += bytes;
  queued.add(bytes.size());
}

void WsWire::State::flush() {
  if (writing || gathered.empty() || failure || (corked && gathered.size() < kCorkBytesMax)) { return; }
  under_way.swap(gathered);
  sent = 0;
  begin_writing();
}

void WsWire::State::begin_writing() {
  writing = true;
  last_sent = Clock::now();
  write_some();
}

std::size_t WsWire::State::write_now(std::string_view bytes) {
  if (!is_idle()) { return 0; }
  Code later;  // an error shows again when the rest is written
  const std::size_t taken = stream.write_now(asio::buffer(bytes), later);
  metrics.bytes_sent.fetch_add(taken, std::memory_order_relaxed);
  return taken;
}

void WsWire::State::write_some() {
  stream.async_write_some(asio::buffer(under_way.data() + sent, under_way.size() - sent),
                          [self = shared_from_this()](Code ec, std::size_t count) { self->sent_some(ec, count); });
}

void WsWire::State::sent_some(Code ec, std::size_t count) {
  sent += count;
  metrics.bytes_sent.fetch_add(count, std::memory_order_relaxed);
  if (count > 0) { last_sent = Clock::now(); }
  if (!ec && sent < under_way.size()) {
    write_some();
    return;
  }
  failure = ec;
  queued.remove(under_way.size());
  under_way.clear();
  writing = false;
  flush();
  if (!writing) {
    forget_buffer(under_way);
    forget_buffer(gathered);
  }
  progress.cancel();
  if (on_sent) { on_sent(); }
}

void WsWire::State::relabel(std::span<char> bytes) const {
  if (!compressed) { return; }
  compressed->relabel(bytes);
  if (client_done) { compressed->forget_messages(); }
}

void WsWire::State::received(std::size_t count, std::size_t capacity) {
  may_have_more = count == capacity;
  if (count > 0) { last_received = Clock::now(); }
  metrics.bytes_received.fetch_add(count, std::memory_order_relaxed);
}

void WsWire::State::finish_sending() {
  corked = false;
  flush();
  // What came from now on would be sent from the buffer that takes the client's last bytes.
  if (!writing) { finished = true; }
}

void WsWire::State::begin_draining() {
  stream.end_sending();
  draining = true;
  last_sent = Clock::now();
  under_way.resize(kCorkBytesMax);
}

bool WsWire::State::drained(Code ec, std::size_t count) {
  drained_bytes += count;
  return !ec && drained_bytes < kDrainedBytesMax;
}

std::optional<SimpleMessage> WsWire::take_message() {
  auto message = state_->input.take_message();
  if (message || !state_->may_have_more) { return message; }
  state_->input.read_ahead([this](std::span<char> room) {
    Code later;  // the end of the stream shows again when Beast reads
    const std::size_t count = state_->stream.read_now(asio::buffer(room.data(), room.size()), later);
    state_->received(count, room.size());
    return count;
  });
  return state_->input.take_message();
}

void WsWire::send(std::string_view frames) {
  const std::size_t taken = state_->write_now(frames);
  state_->append(frames.substr(taken));
  state_->flush();
}

void WsWire::send_own(std::string frames) {
  const std::size_t taken = state_->write_now(frames);
  if (taken == frames.size()) { return; }
  if (!state_->is_idle()) {
    state_->append(std::string_view(frames).substr(taken));
    state_->flush();
    return;
  }
  state_->queued.add(frames.size());
  state_->under_way = std::move(frames);
  state_->sent = taken;
  state_->begin_writing();
}

void WsWire::uncork() {
  state_->corked = false;
  state_->flush();
}

void WsWire::finish_with(std::string_view bytes) {
  state_->append(bytes);
  state_->finished = true;
  uncork();
}

void WsWire::close() {
  Code ignored;
  state_->stream.socket().close(ignored);
  if (!state_->failure) { state_->failure = asio::error::operation_aborted; }
  state_->progress.cancel();
}

void beast_close_socket(WsWire& wire) {
  wire.close();
}

}  // namespace weir::broker::http
