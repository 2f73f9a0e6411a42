#include "broker/service/session/authentication.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <utility>

#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

constexpr std::chrono::milliseconds kKeyPollInterval{50};

/// Waits while the token's key may still be fetched, so that a WebSocket that renews with a new key stays open.
asio::awaitable<Caller> owner_after_key_fetch(std::shared_ptr<NetThread> thread, std::string token) {
  const Credentials& credentials = thread->credentials();
  const auto deadline = SteadyClock::now() + std::chrono::milliseconds(thread->limits().publish_timeout_ms);
  asio::steady_timer timer(thread->executor());
  Caller owner;
  while (!owner && credentials.refusal_of(token, wall_clock_ms()).is_transient()) {
    for (const std::uint64_t version = credentials.version(); version == credentials.version();) {
      if (thread->draining() || SteadyClock::now() >= deadline) { co_return nullptr; }
      timer.expires_after(kKeyPollInterval);
      co_await timer.async_wait(asio::use_awaitable);
    }
    owner = credentials.owner_of(token, wall_clock_ms());
  }
  co_return owner;
}

}  // namespace

Authentication authenticate(Visitor& visitor, const Credentials& credentials, std::string_view token, Purpose purpose) {
  visitor.leave();
  if (credentials.are_needed()) {
    if (token.empty()) { return Authentication::refused; }
    if (visitor.sign_in(token)) { return Authentication::admitted; }
    // The log can only revoke signed tokens.
    return is_jwt(token) ? Authentication::refused : Authentication::unsure;
  }
  if (!credentials.are_complete() && (!token.empty() || purpose == Purpose::writing)) { return Authentication::unsure; }
  visitor.admit(nullptr);
  return Authentication::admitted;
}

asio::awaitable<std::expected<Caller, Failure>> find_owner(std::shared_ptr<NetThread> thread, std::string token) {
  const Credentials& credentials = thread->credentials();
  Caller owner = credentials.owner_of(token, wall_clock_ms());
  if (!owner && is_jwt(token) && credentials.are_needed()) {
    owner = co_await owner_after_key_fetch(thread, token);
  } else if (!owner) {
    Decision learnt = co_await learn_tokens(thread, thread->limits().publish_timeout_ms);
    if (!learnt) { co_return std::unexpected(std::move(learnt.error())); }
    owner = credentials.owner_of(token, wall_clock_ms());
  }
  if (!owner && credentials.are_needed()) { co_return std::unexpected(credentials.refusal_of(token, wall_clock_ms())); }
  co_return owner;
}

asio::awaitable<Decision> learn_tokens(std::shared_ptr<NetThread> thread, std::uint32_t timeout_ms, Purpose purpose) {
  Decision passed = co_await pass_barrier(thread, timeout_ms);
  if (passed) {
    thread->credentials().complete();
  } else if (purpose == Purpose::writing) {
    passed.error().detail += "; this request stored nothing, but an earlier try of it may have";
  }
  co_return passed;
}

}  // namespace weir::broker
