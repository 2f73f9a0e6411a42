#include "clients/cpp/sign_in.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/token_source.hpp"
#include "values/base64.hpp"

namespace weir::client {
namespace {

using std::chrono::milliseconds;

/// The pause before a retry is as long as the callback has been failing, within these bounds.
constexpr milliseconds kSignInPauseMin{100};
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

}  // namespace

std::optional<milliseconds> time_to_expiry(std::string_view token) {
  if (std::ranges::count(token, '.') != 2) { return std::nullopt; }
  const std::size_t begin = token.find('.') + 1;
  std::string digits(token.substr(begin, token.rfind('.') - begin));
  std::ranges::replace(digits, '-', '+');
  std::ranges::replace(digits, '_', '/');
  digits.append((4 - digits.size() % 4) % 4, '=');
  const auto claims = json_object(values::decode_base64(digits, values::SpareBits::ignored).value_or(""));
  const auto* const exp = claims ? json_at(*claims, "exp") : nullptr;
  if (exp == nullptr || !exp->is_number()) { return std::nullopt; }
  using Seconds = std::chrono::duration<double>;
  const Seconds left = Seconds(exp->to_number<double>()) - std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<milliseconds>(std::clamp<Seconds>(left, Seconds::zero(), std::chrono::years(1)));
}

SignIn::SignIn(TokenCallback callback) : callback_(std::move(callback)) {}

std::optional<Result<std::string>> SignIn::poll(milliseconds retry_for) {
  std::unique_lock lock(mutex_);
  if ((!caller_ || caller_->is_another_process()) && Clock::now() >= call_at_) {
    caller_ = Creator();
    lock.unlock();
    Attempt attempt = call();
    lock.lock();
    caller_.reset();
    if (attempt.token) {
      accept(*std::move(attempt.token));
    } else if (is_usable_) {
      call_at_ = renewal_time(token_);
    } else if (attempt.is_final || !plan_retry(retry_for)) {
      if (attempt.thrown) { std::rethrow_exception(attempt.thrown); }
      return token_.empty() ? std::move(attempt.token) : Result<std::string>(token_);
    } else {
      failure_ = std::move(attempt.token.error().text);
    }
  }
  if (!is_usable_) { return std::nullopt; }
  return Result<std::string>(token_);
}

void SignIn::reject(std::string_view token) {
  const std::scoped_lock lock(mutex_);
  if (token == token_ && std::exchange(is_usable_, false)) { call_at_ = {}; }
}

std::string SignIn::why_waiting() const {
  const std::scoped_lock lock(mutex_);
  return failure_.empty() ? "the token callback has not returned" : "the token callback fails: " + failure_;
}

SignIn::Attempt SignIn::call() const {
  const auto thrown = [](const char* what) {
    return Attempt{.token = failure(errc::unreachable, what), .thrown = std::current_exception()};
  };
  try {
    auto token = callback_();
    if (token) { return {.token = parse_token(*token, "the result of the token callback"), .is_final = true}; }
    const bool is_refused = token.error().code == errc::refused;
    return {.token = std::move(token), .is_final = is_refused};
  } catch (const std::exception& error) { return thrown(error.what()); } catch (...) {
    return thrown("an exception");
  }
}

void SignIn::accept(std::string token) {
  token_ = std::move(token);
  is_usable_ = true;
  call_at_ = renewal_time(token_);
  failing_since_.reset();
  failure_.clear();
}

bool SignIn::plan_retry(milliseconds retry_for) {
  const Clock::time_point now = Clock::now();
  const auto since = [now](Clock::time_point then) { return std::chrono::floor<milliseconds>(now - then); };
  // If nobody has needed a token for long, this is another outage.
  if (!failing_since_ || since(failed_at_) > std::max(retry_for, 2 * kSignInPauseMax)) { failing_since_ = now; }
  failed_at_ = now;
  const milliseconds failing_for = since(*failing_since_);
  if (failing_for >= retry_for) { return false; }
  call_at_ = now + std::min(std::clamp(failing_for, kSignInPauseMin, kSignInPauseMax), retry_for - failing_for);
  return true;
}

}  // namespace weir::client
