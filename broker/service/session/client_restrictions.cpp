// The part of ClientSession for callers with `pub-self:` or a rate limit.
#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/state/tables/transactions/staging.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/access/self_publish.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/session/client_session.hpp"
#include "broker/service/write/event_bundler.hpp"
#include "values/rate.hpp"

namespace weir::broker {
namespace {

std::vector<std::uint32_t> keyless_self_events(const Caller& caller, const wire::PublishView& events) {
  std::vector<std::uint32_t> ordinals = self_events(caller, events);
  std::erase_if(ordinals, [&events](std::uint32_t ordinal) { return !events.key(ordinal).empty(); });
  return ordinals;
}

/// Those of keyless_self_events() whose topics are compacted, or will be when they are created.
boost::asio::awaitable<std::vector<std::uint32_t>> events_lacking_keys(std::shared_ptr<NetThread> thread, Caller caller,
                                                                       wire::PublishView events) {
  std::vector<std::uint32_t> ordinals = keyless_self_events(caller, events);
  std::map<std::string_view, bool> is_compacted;
  for (const std::uint32_t ordinal : ordinals) { is_compacted.try_emplace(destination(events, ordinal)); }
  for (auto& row : is_compacted) {
    std::string name(row.first);
    const auto topic = co_await thread->gateway().call(&Node::topic, std::move(name));
    const wire::TopicSettings own = topic ? topic->settings : wire::TopicSettings{};
    row.second = thread->senders().defaults.in_force(row.first, own).compact.value_or(false);
  }
  std::erase_if(ordinals, [&](std::uint32_t ordinal) { return !is_compacted.at(destination(events, ordinal)); });
  co_return ordinals;
}

RateLimiter::Cost rate_cost(const wire::PublishView& events) {
  RateLimiter::Cost cost{.events = events.event_count(), .bytes = 0};
  wire::EventView event;
  for (std::uint32_t ordinal = 0; ordinal < events.event_count(); ++ordinal) {
    events.read_event(ordinal, event);
    cost.bytes += unencoded_bytes(event);
  }
  return cost;
}

/// A transaction's batch costs what its records do, not what their envelope does.
RateLimiter::Cost record_batch_cost(const wire::PublishView& batch) {
  const auto staged = batch.topics().front() == kStagingTopic ? open_staged(batch.event(0)) : std::nullopt;
  return rate_cost(staged ? staged->records : batch);
}

Failure above_rate(const Identity& principal, SteadyClock::duration wait) {
  const wire::PublishRate& rate = principal.rate;
  std::string limit = rate.events_per_s == 0 ? "" : "rate " + values::show_event_rate(rate.events_per_s);
  if (rate.bytes_per_s != 0) {
    limit.append(limit.empty() ? "" : ", ").append("byte_rate ").append(values::show_byte_rate(rate.bytes_per_s));
  }
  const auto wait_ms = std::min<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(wait).count(), INT32_MAX);
  return rate_limited("the token '" + principal.name + "' publishes faster than it may (" + limit +
                          "); nothing was stored, retry later",
                      static_cast<std::uint32_t>(wait_ms));
}

/// Waiting would not help: the bucket never holds that many.
Decision check_burst(const Identity& principal, RateLimiter::Cost cost) {
  if (principal.burst == 0 || cost.events <= principal.burst) { return {}; }
  return std::unexpected(too_large("the token '" + principal.name + "' may publish " + std::to_string(principal.burst) +
                                   " events at once, not " + std::to_string(cost.events) +
                                   "; nothing was stored, send smaller requests")
                             .with("reason", "burst-exceeded")
                             .with("burst", principal.burst));
}

}  // namespace

bool ClientSession::is_restricted() const {
  return has_own_source(caller()) || has_rate();
}

boost::asio::awaitable<std::expected<ClientSession::Screened, Failure>> ClientSession::screen(
    std::shared_ptr<ClientSession> self, wire::PublishView events, std::uint32_t timeout_ms) {
  const Caller caller = self->caller();
  if (has_own_source(caller) && !self->thread_->credentials().are_complete()) {
    Decision learnt = co_await learn_tokens(self->thread_, timeout_ms);
    if (!learnt) { co_return std::unexpected(std::move(learnt.error())); }
  }
  auto own = with_own_source(caller, events);
  if (!own) { co_return std::unexpected(std::move(own.error())); }
  if (auto paid = self->pay_rate(*own); !paid) { co_return std::unexpected(std::move(paid.error())); }
  Screened screened{.events = *own, .forbidden = forbidden_events(caller, *own)};
  const std::vector<std::uint32_t> lacking = co_await events_lacking_keys(self->thread_, caller, *own);
  for (const std::uint32_t ordinal : lacking) {
    screened.forbidden.try_emplace(ordinal, own_key_required(*caller, destination(*own, ordinal)));
  }
  self->is_screened_ = true;
  co_return screened;
}

// --- publishing as oneself

bool ClientSession::may_lack_keys(const WriteRequest& request) const {
  if (!has_own_source(caller()) || is_screened_) { return false; }
  const auto* const events = std::get_if<wire::PublishView>(&request);
  return events != nullptr && !keyless_self_events(caller(), *events).empty();
}

boost::asio::awaitable<Decision> ClientSession::require_keys(std::shared_ptr<ClientSession> self,
                                                             wire::PublishView events) {
  // A sign-in that began earlier may end during the look-up.
  for (Caller checked; checked != self->caller();) {
    checked = self->caller();
    const std::vector<std::uint32_t> lacking = co_await events_lacking_keys(self->thread_, checked, events);
    if (!lacking.empty()) {
      co_return std::unexpected(own_key_required(*checked, destination(events, lacking.front())));
    }
  }
  co_return Decision{};
}

Decision ClientSession::set_own_source(WriteRequest& request) const {
  auto* const events = std::get_if<wire::PublishView>(&request);
  if (events == nullptr) { return {}; }
  auto own = with_own_source(caller(), *events);
  if (!own) { return std::unexpected(std::move(own.error())); }
  *events = *std::move(own);
  return {};
}

// --- rate limits

SteadyClock::duration ClientSession::rate_wait() const {
  return has_rate() ? thread_->server().rates.wait(*caller(), {}, SteadyClock::now()) : SteadyClock::duration::zero();
}

Decision ClientSession::check_rate() const {
  const SteadyClock::duration wait = rate_wait();
  if (wait == SteadyClock::duration::zero()) { return {}; }
  return std::unexpected(above_rate(*caller(), wait));
}

Decision ClientSession::pay_rate(RateLimiter::Cost cost) {
  if (!has_rate()) { return {}; }
  if (auto fits = check_burst(*caller(), cost); !fits) { return fits; }
  const SteadyClock::duration wait = thread_->server().rates.take(*caller(), cost, SteadyClock::now());
  if (wait == SteadyClock::duration::zero()) { return {}; }
  Failure failure = above_rate(*caller(), wait);
  rate_refusal_ms_ = failure.retry_after_ms.value_or(0);
  return std::unexpected(std::move(failure));
}

Decision ClientSession::pay_rate(const wire::PublishView& events) {
  if (!has_rate() || is_screened_) { return {}; }
  if (!events.has_producers()) { return pay_rate(rate_cost(events)); }
  const RateLimiter::Cost cost = record_batch_cost(events);
  if (auto fits = check_burst(*caller(), cost); !fits) { return fits; }
  // announce() has admitted the Produce request. If a record batch had to wait until it fits, the smaller ones behind
  // it would use up the allowance at each retry, only to be refused as out of sequence.
  thread_->server().rates.charge(*caller(), cost, SteadyClock::now());
  is_paced_ = true;
  if (rate_wait() > SteadyClock::duration::zero()) { pause_reading(); }
  return {};
}

}  // namespace weir::broker
