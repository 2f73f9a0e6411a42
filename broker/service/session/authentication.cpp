#include "broker/service/session/authentication.hpp"

#include <utility>

#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker {

namespace asio = boost::asio;

Authentication authenticate(Visitor& visitor, const Credentials& credentials, std::string_view token, Purpose purpose) {
  visitor.leave();
  if (credentials.are_needed()) {
    if (token.empty()) { return Authentication::refused; }
    if (visitor.sign_in(token)) { return Authentication::admitted; }
    // The log knows nothing of signed tokens.
    return is_jwt(token) ? Authentication::refused : Authentication::unsure;
  }
  if (!credentials.are_complete() && (!token.empty() || purpose == Purpose::writing)) { return Authentication::unsure; }
  visitor.admit(nullptr);
  return Authentication::admitted;
}

asio::awaitable<std::expected<Caller, Failure>> find_owner(std::shared_ptr<NetThread> thread, std::string token) {
  const Credentials& credentials = thread->credentials();
  Caller owner = credentials.owner_of(token, wall_clock_ms());
  const bool is_decided = owner || (is_jwt(token) && credentials.are_needed());
  if (!is_decided) {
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
