// Keeps a temporary access key fresh. A thread of its own fetches the next key long before the current one expires, so
// that no request waits for it. Any thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <expected>
#include <functional>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "broker/s3/credentials.hpp"
#include "tls/outgoing/timer.hpp"

namespace weir::broker::s3 {

struct IssuedKey {
  Credentials credentials;
  std::optional<std::uint64_t> expires_ms;  ///< since 1970
};

/// Blocks until it has a key or the token is stopped. Its errors hold no secret.
using KeyIssuer = std::function<std::expected<IssuedKey, std::string>(const std::stop_token&)>;

/// Checks what an issuer has sent. `expiration` may be empty. The error continues "its output".
[[nodiscard]] std::expected<IssuedKey, std::string> issued_key(Credentials credentials, const std::string& expiration);

class KeyRenewal {
 public:
  /// It asks for no key before the first replace().
  explicit KeyRenewal(KeyIssuer issuer, RenewalReport report = {})
      : issuer_(std::move(issuer)), report_(std::move(report)) {}

  /// The latest key, also if it has expired: the server's clock decides. Empty before the first one.
  [[nodiscard]] Credentials current() const;
  /// Waits for one renewal, unless current() is another key than `unusable` already. Returns whether it is now.
  [[nodiscard]] bool replace(const Credentials& unusable, const outgoing::Timer& timer);
  /// The key may have been revoked, so the next renewal comes within 15 s. It does not wait.
  void renew_soon();
  /// Why the last renewal failed; empty if it did not.
  [[nodiscard]] std::string complaint() const;

 private:
  using Clock = std::chrono::steady_clock;

  void run(const std::stop_token& stop);

  KeyIssuer issuer_;
  RenewalReport report_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  Credentials credentials_;
  std::string complaint_;
  std::uint64_t renewal_count_ = 0;  ///< of those that have ended, also failed ones
  bool is_wanted_ = false;           ///< a request waits for the next renewal
  bool is_doubted_ = false;          ///< see renew_soon()
  std::jthread thread_;              ///< last, so that it ends first
};

}  // namespace weir::broker::s3
