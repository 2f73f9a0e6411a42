#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "clients/cpp/error.hpp"
#include "clients/cpp/token_callback.hpp"

namespace weir::client {

/// How long a token callback that fails is retried by default: enough for a restart of a login service.
inline constexpr std::chrono::milliseconds kTokenRetryFor{60'000};

/// Returns the token in `text`, without blanks around it. Errors begin with `origin` and never contain the text.
[[nodiscard]] Result<std::string> parse_token(std::string_view text, const std::string& origin);
/// Returns the text of a small file with `what`, such as "a token", without a byte order mark. Errors begin with the
/// path.
[[nodiscard]] Result<std::string> read_credential_file(const std::string& path, std::string_view what);
/// Returns the token in a file. Errors begin with the path.
[[nodiscard]] Result<std::string> read_token_file(const std::string& path);

/// Where a client's token comes from: a callback, else a file, else a fixed text. If the callback or the file fails
/// after it has given a token, that one is kept: a file may be half written. One thread at a time.
class TokenSource {
 public:
  /// `token`: the fixed one, or the one to use until `file` or `callback` gives another.
  TokenSource(std::string token, std::string file, const TokenCallback& callback,
              std::chrono::milliseconds retry_for = kTokenRetryFor);

  /// The token to send; empty: none. Rereads a file that has changed, and calls the callback if that is due. While the
  /// callback has no token yet, it waits until `deadline`; then the error is errc::unreachable, and is_waiting().
  [[nodiscard]] Result<std::string> current(std::chrono::steady_clock::time_point deadline = {});
  /// Whether the last error of current() may pass.
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }
  /// Call this when a broker has answered `refused` with 401. Returns true if another token is there, or may come.
  [[nodiscard]] bool replace(std::string_view refused);
  /// Like replace(), but false if the replacement itself was refused, with no forgive() in between.
  [[nodiscard]] bool replace_once(std::string_view refused);
  /// Call this after any outcome but a 401.
  void forgive() { replacement_count_ = 0; }
  /// False if requests carry no token.
  [[nodiscard]] bool is_set() const { return !token_.empty() || can_change(); }
  [[nodiscard]] bool can_change() const { return !file_.empty() || sign_in_ != nullptr; }

 private:
  /// The file's inode, size, and time of change in seconds and nanoseconds.
  using FileVersion = std::tuple<std::uint64_t, std::int64_t, std::int64_t, std::int64_t>;

  Result<void> ask_sign_in(std::chrono::steady_clock::time_point deadline);
  Result<void> reread_file();

  std::string token_;
  std::string file_;
  std::shared_ptr<SignIn> sign_in_;
  std::chrono::milliseconds retry_for_;
  bool is_waiting_ = false;
  unsigned replacement_count_ = 0;
  bool is_fresh_ = false;  // read from the file, and not refused since
  FileVersion version_;
};

}  // namespace weir::client
