#include "broker/kafka/connection.hpp"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/runtime/hop.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// The buffer of a connection between large requests. The limit on connections bounds these.
constexpr std::size_t kInputBytesMin = std::size_t{4} << 10U;
/// Before authentication: room for the largest JWT.
constexpr std::size_t kStrangerFrameBytesMax = std::size_t{32} << 10U;
/// Kafka's own default, up to which franz-go and KafkaJS fill a Produce.
constexpr std::size_t kFrameBytesMax = std::size_t{100} << 20U;
/// Kafka's own default. Clients close idle connections a minute sooner.
constexpr std::uint32_t kIdleMs = 600'000;
/// Responses that are expected or unsent. A producer without idempotence may pipeline any number of requests.
constexpr std::size_t kSlotsMax = 1024;
/// Such responses are always queued, and share a write if they are ready together.
constexpr std::size_t kSmallResponseBytes = std::size_t{16} << 10U;
/// The response to a Produce of 100 MiB in batches of 1 MiB is kept whatever the budget says.
constexpr std::size_t kExpectedBytesGranted = std::size_t{32} << 10U;
/// Nothing tells a connection when others give capacity back.
constexpr std::chrono::milliseconds kCapacityPoll{25};

/// Far less than any client waits for a response.
constexpr std::chrono::milliseconds kPromptWithin{20};

[[nodiscard]] SteadyClock::time_point in_ms(std::uint32_t ms) {
  return SteadyClock::now() + std::chrono::milliseconds(ms);
}

/// The kernel applies the same limit (TCP_USER_TIMEOUT), and tells whichever read or write comes first.
void report_if_stalled(ClientSession& session, const boost::system::error_code& failed) {
  if (failed && failed == asio::error::timed_out) { session.report(Limit::stalled_write); }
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

/// The client's close may be hidden behind the rest of a streamed request. A response would have brought it to light.
ObservedStamps::Arrival Connection::arrival() {
  if (has_hung_up()) { return {}; }
  if (!is_streaming_) { return arrival_; }
  return {.connection = first_slot_ > 0 ? arrival_.connection : 0, .request = {}};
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

asio::awaitable<bool> Connection::next_frame() {
  is_streaming_ = false;
  release_input();
  while (!is_leaving_ && !may_read()) { co_await wait(); }
  set_read_deadline(in_ms(kIdleMs), Limit::kafka_idle);
  const bool has_size = co_await fill(kSizeBytes);
  if (!has_size) { co_return false; }
  set_read_deadline(SteadyClock::time_point::max(), Limit::body_timeout);
  frame_left_ = ByteReader(unread()).number<std::uint32_t>();
  begin_ += kSizeBytes;
  const bool is_admitted = session_->visitor().is_admitted();
  if (frame_left_ > (is_admitted ? kFrameBytesMax : kStrangerFrameBytesMax)) {
    close_at(is_admitted ? Limit::kafka_request_bytes : Limit::kafka_login_bytes,
             std::to_string(frame_left_) + " bytes");
    co_return false;
  }
  const auto timeouts = static_cast<std::int64_t>(1 + (frame_left_ / (kWholeFrameBytesMax + 1)));
  frame_time_left_ = timeouts * std::chrono::milliseconds(thread().limits().body_timeout_ms);
  co_return true;
}

asio::awaitable<std::optional<std::string_view>> Connection::peek(std::size_t bytes) {
  const std::size_t size = std::min(bytes, frame_left_);
  if (unread().size() < size) {
    const SteadyClock::time_point deadline = SteadyClock::now() + frame_time_left_;
    set_read_deadline(deadline, Limit::body_timeout);
    const bool is_open = co_await fill(size);
    if (!is_open) { co_return std::nullopt; }
    set_read_deadline(SteadyClock::time_point::max(), Limit::body_timeout);
    frame_time_left_ = deadline - SteadyClock::now();
  }
  if (!is_reading()) { co_return std::nullopt; }
  co_return unread().substr(0, size);
}

void Connection::consume(std::size_t bytes) {
  begin_ += bytes;
  frame_left_ -= bytes;
}

asio::awaitable<bool> Connection::skip(std::size_t bytes) {
  while (bytes > 0) {
    const std::optional<std::string_view> piece = co_await peek(std::min(bytes, kLookaheadBytesMax));
    if (!piece) { co_return false; }
    consume(piece->size());
    bytes -= piece->size();
  }
  co_return true;
}

/// Connections that wait for memory while they hold much of it would wait for each other.
asio::awaitable<bool> Connection::await_capacity(std::size_t bytes, SteadyClock::time_point deadline) {
  for (auto now = SteadyClock::now(); now < deadline && is_reading(); now = SteadyClock::now()) {
    if (!session_->is_saturated() && session_->fair().may_write()) {
      if (queued_.admits(std::min(bytes, thread().server().budget.bytes_max() / 2))) { co_return true; }
      if (input_.size() > kLookaheadBytesMax) { co_return false; }
    }
    co_await wait(std::min(deadline, now + kCapacityPoll));
  }
  co_return false;
}

bool Connection::may_read() const {
  return !session_->is_saturated() && responses_.size() < kSlotsMax &&
         queued_.bytes() < session_->thread()->limits().outbound_bytes_max;
}

void Connection::set_read_deadline(SteadyClock::time_point deadline, Limit limit) {
  if (!session_->visitor().was_admitted()) { return; }
  read_deadline_ = deadline;
  read_limit_ = limit;
}

/// Only a streamed frame can leave much unread. It is not copied again for each small batch in it.
void Connection::release_input() {
  if (unread().size() <= kInputBytesMin) {
    if (input_.size() > kInputBytesMin) {
      std::string rest(unread());
      input_.swap(rest);
      end_ -= std::exchange(begin_, 0);
    }
    share_.release();
  }
  reserved_ = 0;
  session_->release();
}

/// The buffer grows with what arrives, so a size that lies takes no memory.
bool Connection::grow_input(std::size_t size) {
  constexpr std::size_t kGrowth = 8;
  const std::size_t granted = std::max(input_.size(), kInputBytesMin);
  input_.erase(0, begin_);
  end_ -= std::exchange(begin_, 0);
  const std::size_t wanted = std::min(size, kGrowth * end_);
  input_.resize(wanted > granted && share_.hold(wanted) ? wanted : granted);
  return end_ < input_.size();
}

asio::awaitable<bool> Connection::fill(std::size_t size) {
  while (is_reading() && unread().size() < size) {
    if (end_ == input_.size() && !grow_input(size)) { break; }
    const auto space = asio::buffer(asio::buffer(input_) + end_, std::max(size, kInputBytesMin) - unread().size());
    // What has waited behind a slow request keeps the stamps of that one.
    const bool is_prompt = !is_streaming_ && (SteadyClock::now() < prompt_at_ + kPromptWithin || !stream_.has_unread());
    const auto [failed, count] = co_await stream_.async_read_some(space, kAwait);
    if (is_prompt) {
      arrival_.request = thread().gateway().stamps();
      prompt_at_ = SteadyClock::now();
    }
    end_ += count;
    thread().metrics().bytes_received.fetch_add(count, std::memory_order_relaxed);
    session_->traffic().bytes_in += count;
    report_if_stalled(*session_, failed);
    if (failed) { co_return false; }
  }
  co_return is_reading();
}

/// Small requests are served whatever the budget says, so that a group's heartbeats outlast an overload.
bool Connection::reserve(std::size_t bytes) {
  if (reserved_ + bytes > kInputBytesMin && !share_.hold(input_.size() + reserved_ + bytes)) { return false; }
  reserved_ += bytes;
  return true;
}

// --- responses

Connection::Slot Connection::expect_response() {
  ++open_slots_;
  responses_.emplace_back();
  return first_slot_ + responses_.size() - 1;
}

void Connection::expect_more(Slot slot, std::size_t bytes) {
  queued_.add(bytes);
  responses_[slot - first_slot_].expected_bytes += bytes;
}

bool Connection::exceeds_budget(Slot slot) const {
  return responses_[slot - first_slot_].expected_bytes > kExpectedBytesGranted && !queued_.admits(0);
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
      report_if_stalled(*self->session_, failed);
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
  if (!is_streaming_) { stream_.socket().shutdown(asio::socket_base::shutdown_receive, ignored); }
  has_output_.notify();
  wake();
}

void Connection::stop_reading() {
  is_streaming_ = false;
  leave();
}

void Connection::close_at(Limit limit, std::string_view detail) {
  if (is_reading()) { session_->report(limit, detail); }
  stop_reading();
}

void Connection::close_for(const RequestHeader& request, std::string_view why) {
  log_refusal("closed the connection of a Kafka client",
              "key " + std::to_string(request.key) + ", version " + std::to_string(request.version.number) +
                  ", client " + request.client_id,
              why);
  stop_reading();
}

void Connection::tick(SteadyClock::time_point now) {
  if (session_->visitor().has_to_leave(now)) { stop_reading(); }
  if (session_->must_yield()) { leave(); }
  if (now >= read_deadline_) { close_at(read_limit_); }
  if (now >= write_deadline_ && stream_.socket().is_open()) {
    session_->report(Limit::stalled_write);
    kill();
  }
}

void Connection::kill() {
  stop_reading();
  boost::system::error_code ignored;
  stream_.socket().close(ignored);
}

}  // namespace weir::broker::kafka
