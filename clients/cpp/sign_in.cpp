#include "clients/cpp/sign_in.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/token_source.hpp"
#include "clients/cpp/tries.hpp"
#include "values/base64.hpp"

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// A login service that restarts is asked less often than a broker.
constexpr milliseconds kSignInPauseMax{5'000};
/// A JWT is renewed a third of its remaining life early, and at most this.
constexpr milliseconds kRenewalLeadMax{60'000};
/// A token with less time left is used until it is rejected. It may only be this machine's clock that says so.
constexpr milliseconds kRenewableLifeMin{1'000};

SignIn::Clock::time_point renewal_time(std::string_view token) {
  const auto left = time_to_expiry(token);
  if (!left || *left < kRenewableLifeMin) { return SignIn::Clock::time_point::max(); }
  return SignIn::Clock::now() + *left - std::min(*left / 3, kRenewalLeadMax);
}

/// Empty for a token that is no JWT.
boost::json::object claims_of(std::string_view token) {
  if (std::ranges::count(token, '.') != 2) { return {}; }
  const std::size_t begin = token.find('.') + 1;
  auto claims = json_object(values::decode_any_base64(token.substr(begin, token.rfind('.') - begin)).value_or(""));
  return std::move(claims).value_or(boost::json::object());
}

/// The claims that a renewal keeps: who it is, and with which rights.
boost::json::object identity_of(std::string_view token) {
  boost::json::object claims = claims_of(token);
  for (const char* const name : {"exp", "iat", "nbf", "jti"}) { claims.erase(name); }
  return claims;
}

}  // namespace

std::optional<milliseconds> time_to_expiry(std::string_view token) {
  const boost::json::object claims = claims_of(token);
  const auto* const exp = json_at(claims, "exp");
  if (exp == nullptr || !exp->is_number()) { return std::nullopt; }
  using Seconds = std::chrono::duration<double>;
  const Seconds left = Seconds(exp->to_number<double>()) - std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<milliseconds>(std::clamp<Seconds>(left, Seconds::zero(), std::chrono::years(1)));
}

/// A token and its renewal, shared by the sign-ins to which the callback has given that token.
struct SignIn::Grant {
  std::string token = {};
  bool is_usable = false;
  Clock::time_point call_at = {};  // of the next renewal or retry
  std::size_t failure_count = 0;   // in a row
  Clock::time_point failing_since = {};
  std::string failure = {};

  /// Returns false if the time for retries is over.
  bool plan_retry(milliseconds retry_for) {
    const Clock::time_point now = Clock::now();
    const auto since = [now](Clock::time_point then) { return std::chrono::floor<milliseconds>(now - then); };
    // If nobody has needed a token for long, this is another outage.
    if (since(call_at) > std::max(retry_for, 2 * kSignInPauseMax)) { failure_count = 0; }
    if (failure_count == 0) { failing_since = now; }
    const milliseconds left = std::max(retry_for - since(failing_since), milliseconds(0));
    call_at = now + std::min(backoff(++failure_count, kSignInPauseMax), left);
    return left.count() > 0;
  }
};

SignIn::SignIn(std::shared_ptr<SharedCallback> callback)
    : callback_(std::move(callback)), grant_(std::make_shared<Grant>()) {}

std::optional<Result<std::string>> SignIn::poll(milliseconds retry_for) {
  std::unique_lock lock(callback_->mutex);
  std::optional<Creator>& caller = callback_->caller;
  if (Clock::now() >= grant_->call_at && (!caller || caller->is_another_process())) {
    caller = Creator();
    lock.unlock();
    Attempt attempt = call();
    lock.lock();
    caller.reset();
    if (attempt.token) {
      accept(*std::move(attempt.token));
    } else if (grant_->is_usable) {
      grant_->call_at = renewal_time(grant_->token);
    } else if (attempt.is_final || !grant_->plan_retry(retry_for)) {
      if (attempt.thrown) { std::rethrow_exception(attempt.thrown); }
      return grant_->token.empty() ? std::move(attempt.token) : Result<std::string>(grant_->token);
    } else {
      grant_->failure = std::move(attempt.token.error().text);
    }
  }
  if (!grant_->is_usable) { return std::nullopt; }
  return Result<std::string>(grant_->token);
}

void SignIn::reject(std::string_view token) {
  const std::scoped_lock lock(callback_->mutex);
  if (token == grant_->token && std::exchange(grant_->is_usable, false)) { grant_->call_at = {}; }
}

std::string SignIn::why_waiting() const {
  const std::scoped_lock lock(callback_->mutex);
  const std::string& why = grant_->failure;
  return why.empty() ? "the token callback has not returned" : "the token callback fails: " + why;
}

SignIn::Attempt SignIn::call() const {
  const auto thrown = [](const char* what) {
    return Attempt{.token = failure(errc::unreachable, what), .thrown = std::current_exception()};
  };
  try {
    auto token = callback_->function();
    if (token) { return {.token = parse_token(*token, "the result of the token callback"), .is_final = true}; }
    const bool is_refused = token.error().code == errc::refused;
    return {.token = std::move(token), .is_final = is_refused};
  } catch (const std::exception& error) { return thrown(error.what()); } catch (...) {
    return thrown("an exception");
  }
}

/// Only the renewal of a token reaches its other holders. Equal claims would not do as a proof: they may be forged, or
/// belong to a session that was signed out.
void SignIn::accept(std::string token) {
  if (grant_->token.empty() || identity_of(grant_->token) != identity_of(token)) {
    std::erase_if(callback_->grants, [](const auto& grant) { return grant.expired(); });
    for (const auto& known : callback_->grants) {
      if (auto grant = known.lock(); grant && grant->is_usable && grant->token == token) {
        grant_ = std::move(grant);
        return;
      }
    }
    grant_ = std::make_shared<Grant>();
    callback_->grants.emplace_back(grant_);
  }
  const Clock::time_point renew_at = renewal_time(token);
  *grant_ = {.token = std::move(token), .is_usable = true, .call_at = renew_at};
}

}  // namespace weir::client
