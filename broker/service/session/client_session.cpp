#include "broker/service/session/client_session.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <chrono>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/access/batch_principal.hpp"
#include "broker/service/access/self_publish.hpp"
#include "broker/service/quota/fair_refusal.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/write/event_bundler.hpp"

namespace weir::broker {

namespace {

/// Enough to keep the log busy from one connection.
constexpr std::size_t kInFlightMax = 4096;
/// Deferred writes take no quota yet. At this many the session is saturated, and further ones fail as overloaded.
constexpr std::size_t kDeferredMax = 2;
/// A throttled connection looks again after this time at the latest, as the rate and the other publishers change.
constexpr std::chrono::milliseconds kThrottleLookMax{250};

/// A deleter that only empties its container.
struct ClearContainer {
  void operator()(auto* container) const { container->clear(); }
};

/// What a write counts for in its client's quota.
std::size_t quota_bytes(const WriteRequest& request) {
  const auto* events = std::get_if<wire::PublishView>(&request);
  return std::max(events == nullptr ? 0 : events->bytes().size(), kWriteBytesMin);
}

/// The event, if the request is nothing but one.
std::optional<wire::EventView> lone_event(const wire::PublishView* request) {
  if (request == nullptr || request->event_count() != 1 || !request->has_only_single_events()) { return std::nullopt; }
  return request->event(0);
}

/// Which table is full if the cluster has no capacity for this write. The Kafka port reports its groups and
/// transactions.
struct TableOf {
  using Table = std::optional<Limit>;
  Table operator()(const wire::PublishView& events) const {
    return !events.topics().empty() && events.topics().front() == kStagingTopic ? Limit::kafka_transactions
                                                                                : Limit::ids;
  }
  Table operator()(const wire::IdClaim& /*claim*/) const { return Limit::ids; }
  Table operator()(const wire::TopicChange& change) const {
    return change.action == wire::TopicAction::remove_events ? Limit::removed_events : Limit::topic_settings;
  }
  Table operator()(const wire::GroupChange& /*change*/) const { return Limit::groups; }
  Table operator()(const wire::TokenChange& /*change*/) const { return Limit::tokens; }
  Table operator()(const wire::KafkaChange& change) const {
    const bool is_of_topic = change.action == wire::KafkaAction::configure ||
                             change.action == wire::KafkaAction::truncate ||
                             change.action == wire::KafkaAction::open_topic;
    return is_of_topic ? std::optional(Limit::topic_settings) : std::nullopt;
  }
};

}  // namespace

ClientSession::ClientSession(std::shared_ptr<NetThread> thread, const boost::asio::ip::tcp::socket& socket)
    : thread_(std::move(thread)), visitor_(thread_->credentials()), fair_(thread_->server(), socket) {
  boost::system::error_code gone;
  origin_ = {.number = thread_->server().connection_numbers.fetch_add(1, std::memory_order_relaxed),
             .since_ms = wall_clock_ms(),
             .address = socket.remote_endpoint(gone)};
}

ClientSession::~ClientSession() {
  thread_->metrics().connections_open.fetch_sub(1, std::memory_order_relaxed);
}

ConnectionInfo ClientSession::describe(std::string_view protocol, std::uint64_t queued_bytes) const {
  return {.number = origin_.number,
          .protocol = protocol,
          .address = origin_.address,
          .principal = visitor_.was_admitted() ? caller() : nullptr,
          .since_ms = origin_.since_ms,
          .traffic = traffic_,
          .queued_bytes = queued_bytes};
}

void ClientSession::report(Limit limit, std::string_view detail) {
  const std::string_view by = visitor_.was_admitted() && caller() ? caller()->name : std::string_view();
  thread_->server().config.limit_log->report(limit, {.from = address_text(address()), .by = by, .detail = detail});
}

void ClientSession::report(const Failure& failure) {
  if (failure.limit) { report(*failure.limit, failure.detail); }
}

void ClientSession::report(const wire::Refused& refused, Limit table) {
  if (refused.kind == wire::RefusalKind::quota) {
    report(refused.names_no_event ? Limit::schedule : table, refused.detail);
  } else if (refused.kind == wire::RefusalKind::quota_exceeded) {
    report(table == Limit::kafka_transactions ? table : Limit::quota, refused.detail);
  } else if (refused.kind == wire::RefusalKind::too_large) {
    report(Limit::request_size, refused.detail);
  }
}

Failure ClientSession::refuse_connection() {
  thread_->metrics().connections_refused.fetch_add(1, std::memory_order_relaxed);
  report(Limit::connections, fair_.connection_counts());
  return too_many_connections();
}

bool ClientSession::must_yield() {
  if (!fair_.yield_connection()) { return false; }
  report(Limit::connection_share, fair_.connection_counts());
  return true;
}

void ClientSession::write(WriteContent content, WriteOptions options, Done done) {
  ++in_flight_;
  if (auto* bytes = std::get_if<raft::Bytes>(&content)) {
    auto events = to_write_request(std::move(*bytes));
    if (!events) {
      fail(failure_of(events.error(), Retry::unsafe), std::move(done));
      return;
    }
    content = *std::move(events);
  }
  auto& request = std::get<WriteRequest>(content);
  if (const auto* const events = std::get_if<wire::PublishView>(&request)) {
    traffic_.events_in += events->event_count();
  }
  if (must_defer() || may_lack_keys(request)) {
    defer({std::move(request), options, std::move(done)});
  } else {
    submit(std::move(request), options, std::move(done));
  }
}

void ClientSession::publish(const wire::EventView& event, std::optional<Offset> expected, WriteOptions options,
                            Done done) {
  if (expected || has_own_source(caller()) || must_defer() || !EventBundler::suits(event, options)) {
    wire::PublishBuilder builder;
    builder.add(event);
    if (expected) { builder.expect(destination(event), *expected); }
    auto request = builder.finish_view();
    write(request ? WriteContent(WriteRequest(*std::move(request))) : raft::Bytes{}, options, std::move(done));
    return;
  }
  ++in_flight_;
  ++traffic_.events_in;
  if (auto admitted = admit(event); !admitted) {
    fail(std::move(admitted.error()), std::move(done));
    return;
  }
  const std::size_t bytes = fair_.has_reserved() ? 0 : std::max(unencoded_bytes(event), kWriteBytesMin);
  thread_->lane().publish(sender(), event, options, holding_quota(bytes, Limit::ids, std::move(done)));
}

void ClientSession::write_unacknowledged(WriteRequest request, WriteOptions options) {
  const WriteQuota quota = fair_.begin_write(fair_.has_reserved() ? quota_bytes(request) : 0);
  write(std::move(request), options, [quota](const Written& /*written*/) { quota.give_back(); });
}

void ClientSession::write_for_claim(wire::GroupChange change, WriteOptions options, PublishLane::Done done) {
  thread_->lane().write(origin_.number, std::move(change), options, std::move(done));
}

/// A node that has just started may not know all tokens and revocations yet, so their absence is no permission.
bool ClientSession::must_defer() const {
  return !deferred_.empty() || ((!caller() || caller()->is_signed) && !thread_->credentials().are_complete());
}

void ClientSession::defer(Deferred write) {
  if (deferred_.size() >= kDeferredMax) {
    fail(overloaded("this node has just started; nothing of this request was stored"), std::move(write.done));
    return;
  }
  deferred_.push_back(std::move(write));
  if (deferred_.size() == 1) {
    spawn(thread_->net().get_executor(), resume(shared_from_this(), deferred_.front().options.timeout_ms));
  }
}

boost::asio::awaitable<void> ClientSession::resume(std::shared_ptr<ClientSession> self, std::uint32_t timeout_ms) {
  // Their callbacks own the connection, which owns this session. If the thread stops first, this breaks the cycle.
  std::unique_ptr<std::vector<Deferred>, ClearContainer> waiting(&self->deferred_);
  Decision learnt;
  if (!self->thread_->credentials().are_complete()) { learnt = co_await learn_tokens(self->thread_, timeout_ms); }
  while (!waiting->empty()) {
    Decision ready = learnt;
    if (ready && self->may_lack_keys(waiting->front().request)) {
      ready = co_await require_keys(self, std::get<wire::PublishView>(waiting->front().request));
    }
    Deferred write = std::move(waiting->front());
    waiting->erase(waiting->begin());
    if (ready) {
      self->submit(std::move(write.request), write.options, std::move(write.done));
    } else {
      self->fail(std::move(ready.error()), std::move(write.done));
    }
  }
  waiting.reset();
  if (self->resume_) { self->resume_(); }
}

Decision ClientSession::admit(WriteRequest& request) {
  if (!visitor_.is_admitted()) { return std::unexpected(visitor_.refusal()); }
  if (has_own_source(caller())) {
    if (auto own = set_own_source(request); !own) { return own; }
  }
  if (auto allowed = authorize_write(caller(), request); !allowed) { return allowed; }
  if (const auto* const claim = std::get_if<wire::IdClaim>(&request)) {
    return pay_rate(
        RateLimiter::Cost{.events = 1, .bytes = claim->topic.size() + claim->source.size() + claim->id.size()});
  }
  // Only events are refused for their quota: commits and removals are how clients make room.
  auto* const events = std::get_if<wire::PublishView>(&request);
  if (events == nullptr) { return {}; }
  if (auto named = set_principal(caller(), *events); !named) { return named; }
  if (auto admitted = fair_.has_reserved() ? Decision{} : fair_.admit_write(); !admitted) { return admitted; }
  if (auto paid = pay_rate(*events); !paid) { return paid; }
  return pay(events->bytes().size());
}

Decision ClientSession::admit(const wire::EventView& event) {
  if (!visitor_.is_admitted()) { return std::unexpected(visitor_.refusal()); }
  if (auto allowed = authorize(caller(), wire::Verb::publish, destination(event)); !allowed) { return allowed; }
  if (auto admitted = fair_.has_reserved() ? Decision{} : fair_.admit_write(); !admitted) { return admitted; }
  const std::size_t bytes = unencoded_bytes(event);
  if (auto paid = pay_rate(RateLimiter::Cost{.events = 1, .bytes = bytes}); !paid) { return paid; }
  return pay(bytes);
}

void ClientSession::submit(WriteRequest request, WriteOptions options, Done done) {
  if (auto admitted = admit(request); !admitted) {
    fail(std::move(admitted.error()), std::move(done));
    return;
  }
  auto counted =
      holding_quota(fair_.has_reserved() ? 0 : quota_bytes(request), std::visit(TableOf{}, request), std::move(done));
  const auto* const events = std::get_if<wire::PublishView>(&request);
  if (events != nullptr && events->has_producers()) {
    if (!pipeline_) { pipeline_ = std::make_shared<Pipeline>(); }
    thread_->lane().write(origin_.number, std::move(request), options, std::move(counted), pipeline_);
  } else if (const auto event = lone_event(events); event && EventBundler::suits(*event, options)) {
    thread_->lane().publish(sender(), *event, options, std::move(counted));
  } else {
    thread_->lane().write(origin_.number, std::move(request), options, std::move(counted));
  }
}

PublishLane::Done ClientSession::holding_quota(std::size_t bytes, std::optional<Limit> table, Done done) {
  const auto sent_at = window_.sent(bytes) ? SteadyClock::now() : SteadyClock::time_point();
  return [weak = weak_from_this(), quota = fair_.begin_write(bytes), table, sent_at,
          done = std::move(done)](wire::Outcome outcome) mutable {
    quota.give_back();
    if (const auto self = weak.lock()) {
      --self->in_flight_;
      if (sent_at == SteadyClock::time_point()) {
        self->window_.answered(quota.bytes);
      } else {
        self->window_.answered(quota.bytes, outcome, sent_at, SteadyClock::now());
      }
      if (const auto* refused = std::get_if<wire::Refused>(&outcome); refused != nullptr && table) {
        self->report(*refused, *table);
      }
    }
    done(std::move(outcome));
  };
}

void ClientSession::fail(Failure failure, Done done) {
  boost::asio::post(thread_->net(),
                    [weak = weak_from_this(), failure = std::move(failure), done = std::move(done)]() mutable {
                      if (const auto self = weak.lock()) { --self->in_flight_; }
                      done(std::unexpected(std::move(failure)));
                    });
}

Decision ClientSession::reserve(std::size_t bytes) {
  fair_.reserve(0);
  Decision admitted = fair_.admit_write();
  if (admitted) { fair_.reserve(std::max(bytes, kWriteBytesMin)); }
  return admitted;
}

void ClientSession::release() {
  announced_bytes_.reset();
  is_screened_ = false;
  fair_.reserve(0);
}

bool ClientSession::is_saturated() const {
  // The next message may be another sign-in, and a deferred write must not get that source.
  if (!deferred_.empty() && has_own_source(caller())) { return true; }
  return deferred_.size() >= kDeferredMax || in_flight_ >= kInFlightMax || window_.is_full() ||
         (in_flight_ > 0 && !fair_.may_write()) || (is_throttled_ && resume_ && !announced_bytes_);
}

// --- the throttle

Decision ClientSession::announce(std::size_t bytes) {
  const std::size_t known = announced_bytes_.value_or(0);
  if (announced_bytes_ && bytes <= known) { return {}; }
  if (has_rate() && !announced_bytes_) {
    if (auto within = check_rate(); !within) { return within; }
  }
  if (throttle().is_on()) {
    if (auto open = throttle().admit_any(); !open) { return refuse_for_throttle(std::move(open.error())); }
    if (auto charged = admit_and_charge(bytes - known); !charged) { return charged; }
  }
  announced_bytes_ = bytes;
  return {};
}

/// A request that is parsed already costs little more if it is the core that refuses it at the bound.
Decision ClientSession::pay(std::size_t bytes) {
  if (!throttle().is_on()) { return {}; }
  if (!announced_bytes_) { return admit_and_charge(bytes); }
  const std::size_t covered = std::min(bytes, *announced_bytes_);
  *announced_bytes_ -= covered;
  if (bytes > covered) { charge(bytes - covered); }
  return {};
}

Decision ClientSession::admit_and_charge(std::size_t bytes) {
  Decision admitted = throttle().admit(account_, fair_.place(), bytes, SteadyClock::now());
  if (!admitted) { return refuse_for_throttle(std::move(admitted.error())); }
  charge(bytes);
  return {};
}

Decision ClientSession::refuse_for_throttle(Failure failure) {
  thread_->metrics().throttle_refusals.fetch_add(1, std::memory_order_relaxed);
  return std::unexpected(std::move(failure));
}

void ClientSession::charge(std::size_t bytes) {
  const Throttle::Seconds wait = throttle().charge(account_, fair_.place(), bytes, SteadyClock::now());
  if (wait <= Throttle::kLead || is_throttled_) { return; }
  thread_->metrics().throttle_pauses.fetch_add(1, std::memory_order_relaxed);
  pause_reading();
}

void ClientSession::pause_reading() {
  if (!std::exchange(is_throttled_, true) && resume_) { spawn(thread_->executor(), wait_for_turn(weak_from_this())); }
}

void ClientSession::on_resume(std::function<void()> resume) {
  resume_ = std::move(resume);
  is_throttled_ = false;  // nobody would end a pause that has begun without `resume`
}

SteadyClock::duration ClientSession::next_pause(SteadyClock::time_point began) {
  const auto now = SteadyClock::now();
  Throttle::Seconds wait = throttle().wait(account_, now);
  if (const auto for_rate = is_paced_ ? rate_wait() : SteadyClock::duration::zero(); for_rate.count() > 0) {
    wait = std::max<Throttle::Seconds>(wait, for_rate + Throttle::kLead);  // a rate limit allows no lead
  }
  const Throttle::Seconds left = began + Throttle::kWaitMax - now;
  if (wait <= Throttle::kLead || left <= Throttle::Seconds::zero() || thread_->draining()) { return {}; }
  // It goes on with a little debt left, so that the rate is used while it reads.
  const Throttle::Seconds pause = std::min<Throttle::Seconds>({wait - (Throttle::kLead / 2), left, kThrottleLookMax});
  return std::chrono::ceil<SteadyClock::duration>(pause);
}

boost::asio::awaitable<void> ClientSession::wait_for_turn(std::weak_ptr<ClientSession> session) {
  const auto executor = co_await boost::asio::this_coro::executor;
  boost::asio::steady_timer timer(executor);
  const auto began = SteadyClock::now();
  // The session is not held during a pause: a connection that closes must not count against the limits.
  for (auto self = session.lock(); self; self = session.lock()) {
    const SteadyClock::duration pause = self->next_pause(began);
    if (pause == SteadyClock::duration::zero()) {
      self->is_throttled_ = false;
      if (self->resume_) { self->resume_(); }
      co_return;
    }
    self.reset();
    timer.expires_after(pause);
    co_await timer.async_wait(kAwait);
  }
}

}  // namespace weir::broker
