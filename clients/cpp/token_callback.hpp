#pragma once

#include <concepts>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "clients/cpp/error.hpp"

namespace weir::client {

class SignIn;
struct SharedCallback;

/// A function that returns a token, or says why there is none. It may return a plain std::string.
///
/// Each object of the library calls it for a token of its own, so it may look up the user whom its thread serves.
/// Objects that got the same token share its renewals. Copies of a TokenCallback are one function, whose calls never
/// overlap.
///
/// After an error or an exception it is called again, for ClientOptions::token_retry_for. An error with errc::refused,
/// an empty token, and the token that a broker has just rejected are final.
class TokenCallback {
 public:
  using Function = std::function<Result<std::string>()>;

  TokenCallback() = default;
  template <class Callable>
    requires(!std::same_as<Callable, TokenCallback> && std::is_invocable_r_v<Result<std::string>, Callable&>)
  TokenCallback(Callable callable) : callback_(share(std::move(callable))) {}

  explicit operator bool() const { return callback_ != nullptr; }

  /// Returns a copy whose objects all use one token, whichever of them has fetched it.
  [[nodiscard]] TokenCallback for_one_user() const;

  /// The sign-in for one more object; null without a function.
  [[nodiscard]] std::shared_ptr<SignIn> sign_in() const;

 private:
  static std::shared_ptr<SharedCallback> share(Function function);

  std::shared_ptr<SharedCallback> callback_;
  std::shared_ptr<SignIn> one_user_;
};

}  // namespace weir::client
