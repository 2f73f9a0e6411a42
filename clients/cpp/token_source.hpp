#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <tuple>

#include "clients/cpp/error.hpp"

namespace weir::client {

/// Returns a token, or says why there is none. It may return a plain std::string.
using TokenCallback = std::function<Result<std::string>()>;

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
  TokenSource(std::string token, std::string file, TokenCallback callback);

  /// The token to send; empty: none. Rereads a file that has changed, and calls the callback the first time.
  [[nodiscard]] Result<std::string> current();
  /// Call this when a broker has answered `refused` with 401. Returns true if there is another token to try.
  [[nodiscard]] bool replace(std::string_view refused);
  /// False if requests carry no token.
  [[nodiscard]] bool is_set() const { return !token_.empty() || !file_.empty() || callback_; }

 private:
  /// The file's inode, size, and time of change in seconds and nanoseconds.
  using FileVersion = std::tuple<std::uint64_t, std::int64_t, std::int64_t, std::int64_t>;

  Result<void> fetch();

  std::string token_;
  std::string file_;
  TokenCallback callback_;
  bool is_fresh_ = false;  // fetched, and not refused since
  FileVersion version_;
};

}  // namespace weir::client
