// The token of one callback, for all objects that use it. It calls the callback one at a time, before a JWT expires and
// after a rejection, and retries it with backoff. It has no thread: whoever needs a token makes the call. Any thread.
#pragma once

#include <chrono>
#include <exception>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/process_local.hpp"
#include "clients/cpp/token_callback.hpp"

namespace weir::client {

/// How long it is until the `exp` of a JWT, by this machine's clock; nothing for another token.
[[nodiscard]] std::optional<std::chrono::milliseconds> time_to_expiry(std::string_view token);

class SignIn {
 public:
  using Clock = std::chrono::steady_clock;

  explicit SignIn(TokenCallback callback);

  /// Returns the token, and first renews it if that is due. Returns nothing while there is none and the caller should
  /// ask again: another thread is signing in, or a retry is pending. Once the callback has failed for `retry_for`, the
  /// result is the last token, which a broker will refuse; without one, the callback's error. An exception is rethrown.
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
  /// Returns false if the time for retries is over.
  bool plan_retry(std::chrono::milliseconds retry_for);

  TokenCallback callback_;
  mutable std::mutex mutex_;  ///< for all that follows; not held during a call
  std::string token_;
  bool is_usable_ = false;
  Clock::time_point call_at_;      ///< of the next renewal or retry
  std::optional<Creator> caller_;  ///< a call is in flight. In a child of fork(), it never returns.
  std::optional<Clock::time_point> failing_since_;
  Clock::time_point failed_at_;
  std::string failure_;
};

}  // namespace weir::client
