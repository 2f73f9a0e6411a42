// The token of one identity. It calls the callback for the first token, before a JWT expires and after a rejection, and
// retries it with backoff. It has no thread: whoever needs a token makes the call. Any thread.
#pragma once

#include <chrono>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/process_local.hpp"
#include "clients/cpp/token_callback.hpp"

namespace weir::client {

/// How long it is until the `exp` of a JWT, by this machine's clock; nothing for another token.
[[nodiscard]] std::optional<std::chrono::milliseconds> time_to_expiry(std::string_view token);

class SignIn {
 public:
  using Clock = std::chrono::steady_clock;

  struct Grant;

  explicit SignIn(std::shared_ptr<SharedCallback> callback);

  /// Returns the token, and first renews it if that is due. Returns nothing while there is none and the caller should
  /// ask again: another thread is in the callback, or a retry is pending. Once the callback has failed for `retry_for`,
  /// the result is the last token, which a broker will refuse; without one, the callback's error or exception.
  [[nodiscard]] std::optional<Result<std::string>> poll(std::chrono::milliseconds retry_for);
  /// Does nothing if `token` has been replaced already.
  void reject(std::string_view token);
  /// Why poll() returns nothing.
  [[nodiscard]] std::string why_waiting() const;

 private:
  struct Attempt {
    Result<std::string> token = {};
    bool is_final = false;  // if it has failed
    std::exception_ptr thrown = {};
  };

  [[nodiscard]] Attempt call() const;
  void accept(std::string token);

  std::shared_ptr<SharedCallback> callback_;
  std::shared_ptr<Grant> grant_;
};

/// What the sign-ins of one function have in common.
struct SharedCallback {
  TokenCallback::Function function;
  std::mutex mutex;               ///< for what follows, and for those sign-ins; not held during a call
  std::optional<Creator> caller;  ///< a call is in flight. In a child of fork(), it never returns.
  std::vector<std::weak_ptr<SignIn::Grant>> grants;
};

}  // namespace weir::client
