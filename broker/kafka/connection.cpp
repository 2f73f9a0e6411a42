#include "broker/kafka/connection.hpp"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/kafka/protocol/frame.hpp"
#include "broker/runtime/hop.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// The buffer of a connection between large requests. The limit on connections bounds these.
constexpr std::size_t kInputBytesMin = std::size_t{4} << 10U;
/// Before authentication: room for the largest JWT.
constexpr std::size_t kStrangerFrameBytesMax = std::size_t{32} << 10U;
/// Twice the largest batch. Clients send at most 1 MiB by default.
constexpr std::size_t kFrameBytesMax = 2 * wire::kBatchBytesMax;
/// Kafka's own default. Clients close idle connections a minute sooner.
constexpr std::uint32_t kIdleMs = 600'000;
/// Responses that are expected or unsent. A producer without idempotence may pipeline any number of requests.
constexpr std::size_t kSlotsMax = 1024;
/// Such responses are always queued, and share a write if they are ready together.
constexpr std::size_t kSmallResponseBytes = std::size_t{16} << 10U;

/// Far less than any client waits for a response.
constexpr std::chrono::milliseconds kPromptWithin{20};

[[nodiscard]] SteadyClock::time_point in_ms(std::uint32_t ms) {
  return SteadyClock::now() + std::chrono::milliseconds(ms);
}

}  // namespace

Connection::Connection(asio::ip::tcp::socket socket, std::shared_ptr<ClientSession> session, std::shared_ptr<Port> port)
    : session_(std::move(session)),
      port_(std::move(port)),
      stream_(std::move(socket)),
      share_(thread().server().budget),
      queued_(thread().server().budget, thread().limits().outbound_bytes_max),
      changed_(thread().executor()),
      has_output_(thread().executor()),
      read_deadline_(in_ms(session_->fair().header_timeout_ms())) {
  arrival_.request = thread().gateway().stamps();
  arrival_.connection = arrival_.request.applied;
  share_.belongs_to(session_->fair().place());
  queued_.belongs_to(session_->fair().place());
  thread().add(this);
  session_->on_resume([this] { wake(); });
}

Connection::~Connection() {
  thread().remove(this);
  session_->on_resume(nullptr);
}

std::string Connection::host() const {
  boost::system::error_code unknown;
  return '/' + stream_.socket().remote_endpoint(unknown).address().to_string();
}

ConnectionInfo Connection::describe() const {
  ConnectionInfo info = session_->describe("kafka", queued_.bytes());
  info.subscriptions = state_.fetched;
  return info;
}

bool Connection::has_hung_up() {
  pollfd socket{.fd = stream_.socket().native_handle(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&socket, 1, 0) > 0;
}

void Connection::log_refusal(std::string_view text, std::string_view subject, std::string_view why) {
  const Log* const log = thread().log();
  if (const auto left_out = log == nullptr ? std::nullopt : port_->refusals.admit()) {
    log->warn(text, {{"request", subject}, {"from", host().substr(1)}, {"why", why}, {"lines_left_out", *left_out}});
  }
}

void Connection::admit(const Caller& caller) {
  session_->visitor().admit(caller);
  session_->fair().serves(caller);
  share_.belongs_to(session_->fair().place());
  queued_.belongs_to(session_->fair().place());
}

// --- requests

asio::awaitable<bool> Connection::open() {
  if (const tls::SharedContext context = thread().encryption().clients) {
    boost::system::error_code ignored;
    stream_.socket().non_blocking(true, ignored);
    stream_.encrypt_as_server(*context);
    const auto [failed] = co_await stream_.async_handshake(kAwait);
    if (failed) {
      thread().metrics().handshakes_failed.fetch_add(1, std::memory_order_relaxed);
      co_return false;
    }
  }
  spawn(thread().executor(), write_responses(shared_from_this()));
  co_return true;
}

asio::awaitable<std::optional<std::string_view>> Connection::read_frame() {
  forget_frame();
  while (!is_leaving_ && !may_read()) { co_await wait(); }
  expect_input(kIdleMs);
  const bool has_size = co_await fill(kSizeBytes);
  if (!has_size) { co_return std::nullopt; }
  const auto size = ByteReader(unread()).number<std::uint32_t>();
  if (size > (session_->visitor().is_admitted() ? kFrameBytesMax : kStrangerFrameBytesMax)) { co_return std::nullopt; }
  expect_input(thread().limits().body_timeout_ms);
  const bool has_frame = co_await fill(kSizeBytes + size);
  if (!has_frame) { co_return std::nullopt; }
  if (session_->visitor().is_admitted()) { read_deadline_ = SteadyClock::time_point::max(); }
  const std::string_view frame = unread().substr(kSizeBytes, size);
  begin_ += kSizeBytes + size;
  co_return frame;
}

bool Connection::may_read() const {
  return !session_->is_saturated() && responses_.size() < kSlotsMax &&
         queued_.bytes() < session_->thread()->limits().outbound_bytes_max;
}

void Connection::expect_input(std::uint32_t within_ms) {
  if (session_->visitor().is_admitted()) { read_deadline_ = in_ms(within_ms); }
}

void Connection::forget_frame() {
  if (input_.size() > kInputBytesMin) {
    std::string rest(unread());
    input_.swap(rest);
    end_ -= std::exchange(begin_, 0);
  }
  share_.release();
  reserved_ = 0;
  session_->release();
}

/// The buffer grows with what arrives, so a size that lies takes no memory.
asio::awaitable<bool> Connection::fill(std::size_t size) {
  constexpr std::size_t kGrowth = 8;
  while (!is_leaving_ && end_ - begin_ < size) {
    if (end_ == input_.size()) {
      input_.erase(0, begin_);
      end_ -= std::exchange(begin_, 0);
      const std::size_t wanted = std::max(kInputBytesMin, std::min(size, kGrowth * end_));
      if (wanted > kInputBytesMin && !share_.hold(wanted)) { co_return false; }
      input_.resize(wanted);
    }
    // What has waited behind a slow request keeps the stamps of that one.
    const bool is_prompt = SteadyClock::now() < prompt_at_ + kPromptWithin || !stream_.has_unread();
    const auto [failed, count] = co_await stream_.async_read_some(asio::buffer(input_) + end_, kAwait);
    if (is_prompt) {
      arrival_.request = thread().gateway().stamps();
      prompt_at_ = SteadyClock::now();
    }
    end_ += count;
    thread().metrics().bytes_received.fetch_add(count, std::memory_order_relaxed);
    session_->traffic().bytes_in += count;
    if (failed) { co_return false; }
  }
  co_return !is_leaving_;
}

/// Small requests are served whatever the budget says, so that a group's heartbeats outlast an overload.
bool Connection::reserve(std::size_t bytes) {
  if (reserved_ + bytes > kInputBytesMin && !share_.hold(input_.size() + reserved_ + bytes)) { return false; }
  reserved_ += bytes;
  return true;
}

// --- responses

Connection::Slot Connection::expect_response(std::size_t bytes) {
  ++open_slots_;
  queued_.add(bytes);
  responses_.push_back({.expected_bytes = bytes});
  return first_slot_ + responses_.size() - 1;
}

void Connection::respond(Slot slot, std::string frame) {
  --open_slots_;
  Response& response = responses_[slot - first_slot_];
  queued_.remove(response.expected_bytes);
  queued_.add(frame.size());
  response.frame = std::move(frame);
  has_output_.notify();
  wake();
}

bool Connection::make_room_for(std::size_t bytes) {
  share_.release();
  reserved_ = 0;
  return bytes <= kSmallResponseBytes || queued_.admits(bytes);
}

asio::awaitable<void> Connection::write_responses(std::shared_ptr<Connection> self) {
  auto& responses = self->responses_;
  while (self->stream_.socket().is_open() && !(self->is_leaving_ && responses.empty())) {
    if (responses.empty() || !responses.front().frame) {
      co_await self->has_output_.wait();
      continue;
    }
    std::string bytes;
    do {
      bytes = bytes.empty() ? *std::move(responses.front().frame) : std::move(bytes) + *responses.front().frame;
      responses.pop_front();
      ++self->first_slot_;
    } while (!responses.empty() && responses.front().frame &&
             bytes.size() + responses.front().frame->size() < kSmallResponseBytes);
    for (std::size_t sent = 0; sent < bytes.size() && self->stream_.socket().is_open();) {
      self->write_deadline_ = in_ms(self->thread().limits().stalled_write_ms);
      const auto [failed, count] = co_await self->stream_.async_write_some(asio::buffer(bytes) + sent, kAwait);
      sent += count;
      self->thread().metrics().bytes_sent.fetch_add(count, std::memory_order_relaxed);
      self->session_->traffic().bytes_out += count;
      if (failed) { self->kill(); }
    }
    self->write_deadline_ = SteadyClock::time_point::max();
    self->queued_.remove(bytes.size());
    self->wake();
  }
  if (self->stream_.socket().is_open()) { self->stream_.end_sending(); }
  self->kill();
}

// --- the end

void Connection::leave() {
  is_leaving_ = true;
  // Ends a read that waits, and no write.
  boost::system::error_code ignored;
  stream_.socket().shutdown(asio::socket_base::shutdown_receive, ignored);
  has_output_.notify();
  wake();
}

void Connection::tick(SteadyClock::time_point now) {
  if (session_->visitor().has_to_leave(now) || now >= read_deadline_) { leave(); }
  if (now >= write_deadline_) { kill(); }
}

void Connection::kill() {
  leave();
  boost::system::error_code ignored;
  stream_.socket().close(ignored);
}

}  // namespace weir::broker::kafka
