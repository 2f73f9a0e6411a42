#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include "clients/cpp/error.hpp"

namespace weir::client {

class SignIn;

/// A function that returns a token, or says why there is none. It may return a plain std::string.
///
/// Objects of the library that have copies of one TokenCallback share its token for as long as one of them lives, and
/// call it one at a time. So give each user a callback of their own.
///
/// After an error or an exception it is called again, for ClientOptions::token_retry_for. An error with errc::refused,
/// an empty token, and the token that a broker has just rejected are final.
class TokenCallback {
 public:
  using Function = std::function<Result<std::string>()>;

  TokenCallback() = default;
  TokenCallback(std::nullptr_t) {}
  template <class Callable>
    requires(!std::same_as<Callable, TokenCallback> && std::is_invocable_r_v<Result<std::string>, Callable&>)
  TokenCallback(Callable callable) : shared_(share(std::move(callable))) {}

  explicit operator bool() const { return shared_ != nullptr; }
  bool operator==(std::nullptr_t) const { return shared_ == nullptr; }
  /// Calls the function itself.
  Result<std::string> operator()() const;

  /// The sign-in of all copies; null without a function.
  [[nodiscard]] std::shared_ptr<SignIn> sign_in() const;

 private:
  struct Shared;
  static std::shared_ptr<Shared> share(Function function);

  std::shared_ptr<Shared> shared_;
};

}  // namespace weir::client
